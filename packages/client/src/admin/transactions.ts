// Lists and describes transactions at their coordinators, and fences producers (KIP-664).

import { DescribeTransactions, InitProducerId, ListTransactions } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { requestCoordinators } from './coordinator-requests.ts'
import { requestBrokers } from './each-broker.ts'
import type { TopicPartition } from './leaders.ts'
import { errorOf, unique } from './results.ts'
import { type AdminCallOptions, type ManyOptions, type Results, settleMany } from './retry-loop.ts'

/** A transactional id, as `Admin.listTransactions` reports it. */
export interface TransactionOverview {
  readonly transactionalId: string
  readonly producerId: number
  /** `Empty`, `Ongoing`, `PrepareCommit`, `PrepareAbort`, `CompleteCommit`, `CompleteAbort` … */
  readonly state: string
  /** The id of the coordinator's broker. */
  readonly coordinatorId: number
}

/** Options of `Admin.listTransactions`. */
export interface ListTransactionsOptions extends AdminCallOptions {
  /** Only transactional ids in one of these states. */
  readonly states?: readonly string[] | undefined
  /** Only transactional ids with one of these producer ids. */
  readonly producerIds?: readonly number[] | undefined
}

/** Lists the transactional ids of all brokers, sorted. Rejects if any broker fails. */
export async function listTransactions(
  core: ClientCore,
  { states = [], producerIds = [], signal, timeoutMs }: ListTransactionsOptions = {},
): Promise<TransactionOverview[]> {
  const body = {
    stateFilters: states,
    producerIdFilters: producerIds,
    durationFilter: -1,
    transactionalIdPattern: null,
    klammTopic: null,
    klammPartition: 0,
  }
  const lists = await requestBrokers(
    core,
    { signal, timeoutMs },
    {
      name: 'transactions',
      async ask(brokerId, { send }) {
        const response = await send(brokerId, ListTransactions, body)
        const error = errorOf(response.errorCode, null, `transactions of broker ${brokerId}`, {
          brokerId,
        })
        return error ?? { brokerId, response }
      },
    },
  )
  const byId = new Map<string, TransactionOverview>()
  for (const { brokerId: coordinatorId, response } of lists) {
    const [unknown] = response.unknownStateFilters
    if (unknown !== undefined) {
      const rule = 'must be transaction states such as Ongoing or CompleteCommit'
      throw new KafkaError('ERR_INVALID_ARGUMENT', `states ${rule}, got '${unknown}'`)
    }
    for (const { transactionalId, producerId, transactionState } of response.transactionStates) {
      byId.set(transactionalId, {
        transactionalId,
        producerId,
        state: transactionState,
        coordinatorId,
      })
    }
  }
  return [...byId.values()].sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
}

/** A transactional id, as `Admin.describeTransactions` reports it. */
export interface TransactionDescription extends TransactionOverview {
  readonly producerEpoch: number
  readonly timeoutMs: number
  /** When the latest transaction started, in ms since the epoch; -1 if there is none. */
  readonly startTimeMs: number
  /** The partitions of the current transaction that have no marker yet. */
  readonly partitions: readonly TopicPartition[]
}

export function describeTransactions<O extends ManyOptions>(
  core: ClientCore,
  transactionalIds: readonly string[],
  options?: O,
): Promise<Results<O, string, TransactionDescription>> {
  const name = (id: string): string => `describing transactional id ${id}`
  return settleMany(core, unique(transactionalIds), options, { name }, (pending, deadline) => {
    const ask = async (brokerId: number, share: readonly string[]) => {
      const body = { transactionalIds: share }
      const response = await deadline.send(brokerId, DescribeTransactions, body)
      const results = new Map<string, TransactionDescription | KafkaError>()
      for (const each of response.transactionStates) {
        const { transactionalId, producerId, producerEpoch } = each
        const error = errorOf(each.errorCode, null, name(transactionalId), { brokerId })
        results.set(
          transactionalId,
          error ?? {
            transactionalId,
            producerId,
            producerEpoch,
            state: each.transactionState,
            coordinatorId: brokerId,
            timeoutMs: each.transactionTimeoutMs,
            startTimeMs: each.transactionStartTimeMs,
            partitions: each.topics.flatMap(({ topic, partitions }) =>
              partitions.map(partition => ({ topic, partition })),
            ),
          },
        )
      }
      return results
    }
    return requestCoordinators(core, pending, deadline, ask, 'transaction')
  })
}

/** The result of `Admin.fenceProducers` for one transactional id. */
export interface FencedProducer {
  readonly transactionalId: string
  readonly producerId: number
  /** The new epoch; producers with a lower one are fenced. */
  readonly producerEpoch: number
}

/**
 * The transaction timeout sent when fencing a producer. No transaction runs under the new epoch, so
 * any value that brokers accept will do.
 */
const fencingTimeoutMs = 1_000

export function fenceProducers<O extends ManyOptions>(
  core: ClientCore,
  transactionalIds: readonly string[],
  options?: O,
): Promise<Results<O, string, FencedProducer>> {
  const name = (id: string): string => `fencing transactional id ${id}`
  return settleMany(core, unique(transactionalIds), options, { name }, (pending, deadline) => {
    const ask = async (brokerId: number, share: readonly string[]) => {
      const results = new Map<string, FencedProducer | KafkaError>()
      for (const transactionalId of share) {
        const body = {
          transactionalId,
          transactionTimeoutMs: fencingTimeoutMs,
          producerId: -1,
          producerEpoch: -1,
        }
        const response = await deadline.send(brokerId, InitProducerId, body)
        const { errorCode, producerId, producerEpoch } = response
        const error = errorOf(errorCode, null, name(transactionalId), { brokerId })
        results.set(transactionalId, error ?? { transactionalId, producerId, producerEpoch })
      }
      return results
    }
    return requestCoordinators(core, pending, deadline, ask, 'transaction')
  })
}
