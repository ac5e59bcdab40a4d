// Finds and aborts hanging transactions: those that are open in a partition but unknown to their
// coordinator, so that no marker will ever end them (KIP-664).

import { WriteTxnMarkers } from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { describeTopics, eachTopic } from './describe-topics.ts'
import { requestLeaders, type TopicPartition } from './leaders.ts'
import { describeProducers } from './records.ts'
import { errorOf, unique } from './results.ts'
import { type AdminCallOptions, settleMany } from './retry-loop.ts'
import { describeTransactions, listTransactions } from './transactions.ts'

/** Identifies an open transaction in one partition. */
export interface TransactionToAbort extends TopicPartition {
  /** The offset of the transaction's first record in the partition. */
  readonly startOffset: number
}

/** An open transaction in a partition, as `Admin.findHangingTransactions` reports it. */
export interface HangingTransaction extends TransactionToAbort {
  readonly producerId: number
  readonly producerEpoch: number
  /** Coordinator epoch of the producer's last marker in the partition; -1 if there is none. */
  readonly coordinatorEpoch: number
  /** The timestamp of the producer's last record, in ms since the epoch. */
  readonly lastTimestamp: number
}

/** Options of `Admin.findHangingTransactions`. */
export interface FindHangingOptions extends AdminCallOptions {
  /** Default: all topics, internal ones included. */
  readonly topics?: readonly string[] | undefined
}

/**
 * The maximum number of partitions examined in one batch, which bounds request size and memory use.
 */
const partitionsPerRound = 1_000

/**
 * Finds hanging transactions. `timeoutMs` applies separately to each step of the search, not to the
 * search as a whole. A transactional id that the user is not authorized to describe is treated as
 * unknown to its coordinator.
 */
export async function findHangingTransactions(
  core: ClientCore,
  { topics, signal, timeoutMs }: FindHangingOptions = {},
): Promise<HangingTransaction[]> {
  const options = { signal, timeoutMs }
  const described =
    topics === undefined
      ? { [Symbol.asyncIterator]: () => eachTopic(core, { ...options, includeInternal: true }) }
      : await describeTopics(core, topics, options)
  const hanging: HangingTransaction[] = []
  const round: TopicPartition[] = []
  const examine = async (): Promise<void> => {
    const open = await openTransactions(core, round.splice(0), options)
    hanging.push(...(await hangingOf(core, open, options)))
  }
  for await (const { topic, partitions } of described) {
    for (const { partition } of partitions) {
      if (round.push({ topic, partition }) >= partitionsPerRound) await examine()
    }
  }
  await examine()
  return hanging
}

/**
 * Aborts a hanging transaction by writing an abort marker to the partition. If the transaction is
 * not hanging, the call rejects with INVALID_TXN_STATE. Aborting would then be unsafe, because the
 * coordinator could still commit the transaction in other partitions.
 */
export async function abortTransaction(
  core: ClientCore,
  { topic, partition, startOffset }: TransactionToAbort,
  { signal, timeoutMs }: AdminCallOptions = {},
): Promise<HangingTransaction> {
  const options = { signal, timeoutMs }
  const name = `aborting the transaction at offset ${startOffset} of ${topic}-${partition}`
  const refusal = (why: string): KafkaError =>
    new KafkaError('INVALID_TXN_STATE', `${name}: ${why}`, { topic, partition })
  const all = await openTransactions(core, [{ topic, partition }], options)
  const open = all.filter(each => each.startOffset === startOffset)
  if (open.length === 0) throw refusal('no open transaction starts at this offset')
  const [hanging] = await hangingOf(core, open, options)
  if (hanging === undefined) {
    throw refusal(
      'the transaction is not hanging; to abort it, fence the producer of its transactional id',
    )
  }
  const marker = {
    producerId: hanging.producerId,
    producerEpoch: hanging.producerEpoch,
    transactionResult: false,
    topics: [{ name: topic, partitionIndexes: [partition] }],
    coordinatorEpoch: Math.max(0, hanging.coordinatorEpoch),
    transactionVersion: 0,
  }
  await settleMany(core, [hanging], options, { name: () => name }, (pending, deadline) =>
    requestLeaders(core, pending, deadline, async brokerId => {
      const { markers } = await deadline.send(brokerId, WriteTxnMarkers, { markers: [marker] })
      const results = markers[0]?.topics[0]?.partitions ?? []
      const where = { topic, partition, brokerId }
      return new Map(
        results.map(({ errorCode }) => [hanging, errorOf(errorCode, null, name, where) ?? hanging]),
      )
    }),
  )
  return hanging
}

async function openTransactions(
  core: ClientCore,
  partitions: readonly TopicPartition[],
  options: AdminCallOptions,
): Promise<HangingTransaction[]> {
  const described = await describeProducers(core, partitions, options)
  return described.flatMap(({ topic, partition, producers }) =>
    producers.flatMap(({ currentTxnStartOffset: startOffset, lastSequence, ...producer }) =>
      startOffset < 0 ? [] : [{ topic, partition, startOffset, ...producer }],
    ),
  )
}

/**
 * Returns those of the `open` transactions that are unknown to every coordinator and are still open
 * after the coordinators were queried.
 */
async function hangingOf(
  core: ClientCore,
  open: readonly HangingTransaction[],
  options: AdminCallOptions,
): Promise<HangingTransaction[]> {
  if (open.length === 0) return []
  const producerIds = unique(open.map(({ producerId }) => producerId))
  const listed = await listTransactions(core, { ...options, producerIds })
  const ids = listed.map(({ transactionalId }) => transactionalId)
  const known = new Set(
    (await describeTransactions(core, ids, options)).flatMap(({ producerId, partitions }) =>
      partitions.map(each => keyOf({ ...each, producerId })),
    ),
  )
  const suspects = open.filter(each => !known.has(keyOf(each)))
  const partitions = new Map(suspects.map(each => [`${each.topic}-${each.partition}`, each]))
  const again = await openTransactions(core, [...partitions.values()], options)
  const startOffsets = new Map(again.map(each => [keyOf(each), each.startOffset]))
  return suspects.filter(each => startOffsets.get(keyOf(each)) === each.startOffset)
}

function keyOf(at: TopicPartition & { readonly producerId: number }): string {
  return `${at.producerId} ${at.topic}-${at.partition}`
}
