// ListTransactions (66, KIP-664): the transactional ids that this broker coordinates. v1 filters by
// duration (KIP-994), v2 by a pattern (KIP-1152).

import { errorCodes, KafkaError, ListTransactions } from '@klamm/protocol'
import { compilePattern, type TopicPattern } from '../coordinator/group/topic-pattern.ts'
import type { ShardEpoch } from '../coordinator/transaction/core/hanging.ts'
import { transactionStates } from '../coordinator/transaction/core/transaction.ts'
import type { ListedTransaction } from '../coordinator/transaction/core/types.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'transactions' | 'clock'>

/**
 * The state names that a request may filter by. `Dead` and `PrepareEpochFence` are accepted because
 * Kafka defines them, although Klamm never stores a transaction in those states.
 */
const stateNames: ReadonlySet<string> = new Set([...transactionStates, 'Dead', 'PrepareEpochFence'])

/** Pattern matching yields to the event loop after this many steps, a few ms at worst. */
const maxMatchStepsPerTurn = 200_000

export const listTransactions = handler({
  schema: ListTransactions,
  versions: [0, 2],
  async handle(needs: Needs, { access, signal }, request) {
    const { stateFilters, producerIdFilters, durationFilter, transactionalIdPattern } = request
    const pattern = transactionalIdPattern ? compilePattern(transactionalIdPattern) : undefined
    if (typeof pattern === 'string') throw new KafkaError('INVALID_REGULAR_EXPRESSION', pattern)
    const { klammTopic: topic, klammPartition: partition } = request
    const before = topic ? needs.transactions.shards() : undefined
    const filter = {
      states: stateFilters.length === 0 ? undefined : new Set(stateFilters),
      producerIds: producerIdFilters.length === 0 ? undefined : new Set(producerIdFilters),
      minDurationMs: durationFilter,
      containing: topic ? { topic, partition } : undefined,
    }
    const allowed = (await needs.transactions.list(filter, signal)).filter(({ transactionalId }) =>
      access.may('describe', 'transactionalId', transactionalId),
    )
    const listed = pattern === undefined ? allowed : await matching(needs, allowed, pattern, signal)
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      unknownStateFilters: [...(filter.states ?? [])].filter(name => !stateNames.has(name)),
      transactionStates: listed.map(({ state, ...ids }) => ({ ...ids, transactionState: state })),
      klammShards: before ? searchedShards(before, needs.transactions.shards()) : [],
    }
  },
})

type Shards = ReturnType<Needs['transactions']['shards']>

/** A shard that resigned during the request has listed nothing. */
function searchedShards(before: Shards, after: Shards): ShardEpoch[] {
  return [...before]
    .filter(([partition, machine]) => after.get(partition) === machine)
    .map(([partition, { coordinatorEpoch }]) => ({ partition, coordinatorEpoch }))
}

async function matching(
  { clock }: Needs,
  listed: readonly ListedTransaction[],
  pattern: TopicPattern,
  signal: AbortSignal,
): Promise<ListedTransaction[]> {
  const found: ListedTransaction[] = []
  let steps = 0
  for (const each of listed) {
    if (pattern.matches(each.transactionalId)) found.push(each)
    steps += pattern.size * each.transactionalId.length
    if (steps < maxMatchStepsPerTurn) continue
    steps = 0
    await clock.sleep(0, signal)
  }
  return found
}
