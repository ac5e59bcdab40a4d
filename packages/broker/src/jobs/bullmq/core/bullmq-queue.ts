// The kind of BullMQ's queues: all the ways in which they depart from the queue's rules.

import type { QueueKind } from '../../state/adapters.ts'
import { findJob } from '../../state/ids.ts'
import { startSequencesAt } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { compactOf, readCompact } from './compact.ts'
import { expireKey } from './deduplication.ts'
import { describeAsBullmq, schedulersAsBullmq, summarizeAsBullmq } from './descriptions.ts'
import {
  type BullmqKind,
  type BullmqMessage,
  firstBullmqMeta,
  type MetaWithBullmq,
  metaOf,
  middleSequence,
  storedFieldsOf,
} from './fields.ts'
import { bounceMessage, receiveMessage } from './messages.ts'
import { applyAsBullmq, removeAsBullmq, retryAsBullmq } from './operators.ts'
import { countPriority } from './priorities.ts'
import { answerAll, withClaimedJob } from './queries.ts'

/**
 * Undefined unless the store is a BullMQ queue. `isConfigured` makes a new store one. Each leader
 * needs a result of its own.
 */
export function bullmqQueueOf(meta: MetaWithBullmq, isConfigured: boolean): BullmqKind | undefined {
  if (isConfigured && meta.bullmq === undefined) {
    meta.bullmq = firstBullmqMeta()
    startSequencesAt(meta, middleSequence)
  }
  if (meta.bullmq === undefined) return undefined
  return {
    ...bullmqQueue,
    pending: { sinceMs: 0, events: [], messages: [], topics: new Set(), claimed: new Map() },
  }
}

const bullmqQueue: QueueKind<Store> = {
  hasOwnWorkers: true,
  compactOf,
  readCompact,
  parentOf: job => storedFieldsOf(job)?.parent,
  // BullMQ's workers name a job by its id, so of two with one id they could end only one.
  isIdTaken: (store, id) => findJob(store, id) !== undefined,
  // BullMQ has no groups, and no priority before 0.
  rulesWhenAdded: rules => rules && { ...rules, group: undefined },
  rulesWhenWaiting: rules => ((rules?.priority ?? 0) < 0 ? { ...rules, priority: 0 } : rules),
  countPriority,
  apply: applyAsBullmq,
  remove: removeAsBullmq,
  retry: retryAsBullmq,
  answer(store, query) {
    if (query.op === 'bullmq') return answerAll(store, query.queries)
    return query.op === 'schedulers' ? schedulersAsBullmq(store, query) : undefined
  },
  respond: (store, results, operations) =>
    results.map((each, i) => withClaimedJob(store, each, operations[i])),
  summarize: summarizeAsBullmq,
  describe: describeAsBullmq,
  receive: (store, message) => receiveMessage(store, message as BullmqMessage),
  bounce: (store, message) => bounceMessage(store, message as BullmqMessage),
  runTimer: expireKey,
  clockWentBack(store, ms) {
    // The window of the rate limit keeps what was left of it.
    const { limiter } = metaOf(store)
    if (limiter !== undefined) limiter[1] -= ms
  },
  resetCounts(store) {
    metaOf(store).prioritized = 0
  },
}
