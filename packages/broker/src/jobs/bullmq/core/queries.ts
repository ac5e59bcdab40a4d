// The queries of BullMQ's backend.

import type {
  BullmqChild,
  BullmqFailure,
  BullmqJob,
  BullmqJobState,
  BullmqQueries,
  BullmqQuery,
  BullmqResult,
  Claimer,
} from '@klamm/protocol/bullmq'
import { errorOf } from '../../rules/endings.ts'
import { findJob } from '../../state/ids.ts'
import { type Job, readJob } from '../../state/job.ts'
import { detailKey, kinds } from '../../state/keys.ts'
import { outboxTargets } from '../../state/outbox.ts'
import { payloadOf, resultOf } from '../../state/payloads.ts'
import type { Store } from '../../state/store.ts'
import { digits, end } from '../../table/core/key-parts.ts'
import { limiterOf } from './claiming.ts'
import { readKey } from './deduplication.ts'
import { fieldsOf, metaOf, pendingOf } from './fields.ts'
import { idsIn } from './lists.ts'
import { stateOf, tokenOf } from './moves.ts'
import { waitingWith } from './priorities.ts'
import { childCount, childrenPrefix, readScheduler } from './relations.ts'

type Name = keyof BullmqQueries

/** What one request may read. It may exceed this by one answer. */
const maxReadLength = 2 * 1024 * 1024

/** There may be fewer answers than queries, but at least one. */
export function answerAll(store: Store, queries: readonly BullmqQuery[]): unknown[] {
  const answers: unknown[] = []
  let length = 0
  for (const query of queries) {
    const answer = answerOne(store, query)
    answers.push(answer)
    // A walk can pass over many rows for a short answer.
    const isWalk = query.get === 'range' || query.get === 'children'
    length += isWalk ? maxReadLength / 16 : 0
    length += JSON.stringify(answer).length
    if (length >= maxReadLength) break
  }
  return answers
}

function answerOne<N extends Name>(store: Store, query: BullmqQuery<N>): BullmqQueries[N][1] {
  return answerers[(query as { get: N }).get](store, query as BullmqQueries[N][0])
}

const answerers: {
  readonly [N in Name]: (store: Store, query: BullmqQueries[N][0]) => BullmqQueries[N][1]
} = {
  job(store, { id }) {
    const job = findJob(store, id)
    return job === undefined ? null : describe(store, job)
  },
  state(store, { id }) {
    const job = findJob(store, id)
    return job === undefined ? null : briefOf(store, job)
  },
  overview(store) {
    const { counts, schedulers, isPaused } = store.meta
    const { prioritized, fields } = metaOf(store)
    const { waiting, active, delayed, blocked, completed, dead: failed } = counts
    const unfinished = { wait: waiting - prioritized, prioritized, active, delayed }
    return {
      counts: { ...unfinished, 'waiting-children': blocked, completed, failed, schedulers },
      ...{ fields, isPaused, lastMessage: store.meta.message, limiter: limiterOf(store) },
    }
  },
  outbox: store => outboxTargets(store).map(({ topic }) => topic),
  priority: (store, { priority }) => waitingWith(store, priority),
  range: idsIn,
  logs(store, { id, skip, limit }) {
    const job = findJob(store, id)
    if (job === undefined) return { items: [], count: 0 }
    const first = fieldsOf(job).firstLog ?? 0
    const from = detailKey(job.number, 'log', digits(first + skip))
    const lines = sliceOf<[number, string]>(store, from, detailKey(job.number, 'log'), 0, limit)
    return { items: lines.map(([, text]) => text), count: (job.extras?.logLines ?? 0) - first }
  },
  children(store, { id, set, key, skip, limit }) {
    const job = findJob(store, id)
    if (job === undefined) return { items: [], count: 0 }
    const prefix = childrenPrefix(job, set, key)
    const items = sliceOf<BullmqChild>(store, prefix, prefix, skip, limit)
    return { items, count: childCount(job, set) }
  },
  deduplicated: (store, { id }) => readKey(store, id)?.job ?? null,
  scheduler: (store, { id }) => readScheduler(store, id) ?? null,
  metrics(store, { state }) {
    const metrics = metaOf(store).metrics?.[state]
    return metrics
      ? { ...metrics, points: store.rows.read(kinds.bullmqMetrics + state) ?? [] }
      : null
  },
}

function sliceOf<T>(store: Store, from: string, prefix: string, skip: number, limit: number): T[] {
  const items: T[] = []
  let [skipped, length] = [0, 0]
  store.rows.tree.scan(from, prefix + end, (_, value) => {
    if (skipped++ < skip) return true
    length += value.length
    return items.push(JSON.parse(value) as T) < limit && length < maxReadLength
  })
  return items
}

function briefOf(store: Store, job: Job): BullmqJobState {
  const { parent, children } = fieldsOf(job)
  const isLocked = tokenOf(store, job) !== undefined || undefined
  return { state: stateOf(job), isLocked, parent, children }
}

function describe(store: Store, job: Job): BullmqJob {
  const { rows } = store
  const { number, state } = job
  const fields = fieldsOf(job)
  const failure = fields.hasDetails && rows.read<BullmqFailure>(detailKey(number, 'failure'))
  return {
    id: job.id,
    name: job.name,
    state: stateOf(job),
    data: payloadOf(store, job).data,
    options: fields.options,
    timestamp: fields.timestamp,
    delay: fields.delay,
    priority: job.rules?.priority ?? 0,
    attemptsMade: job.attemptsMade,
    attemptsStarted: fields.started,
    stalls: fields.stalls,
    processedOn: fields.processedOn,
    processedBy: fields.processedBy,
    finishedOn: fields.finishedOn,
    deferredFailure: fields.deferredFailure,
    deduplicationId: fields.deduplicationId,
    schedulerId: fields.schedulerId,
    firstDelay: fields.firstDelay,
    parent: fields.parent,
    progress: fields.hasDetails ? rows.read<string>(detailKey(number, 'progress')) : undefined,
    result: state === 'completed' ? resultOf(store, job) : undefined,
    failure: failure || (state === 'dead' ? { reason: errorOf(store, job)?.error } : undefined),
  }
}

/**
 * Replaces the number of a claimed job in a result with the job. By the time of a repeated request,
 * that may have stalled, and another worker may have it.
 */
export function withClaimedJob<T>(store: Store, result: T, operation: unknown): T | BullmqResult {
  const { claimed } = (result ?? {}) as Partial<BullmqResult<unknown, number>>
  if (claimed?.job === undefined) return result
  // The request may be a repeat, or a later command of it may have ended the attempt.
  const fresh = store.workers.of(claimed.job) && pendingOf(store).claimed.get(claimed.job)
  const job = fresh ?? readJob(store, claimed.job)
  const token = (operation as { command?: { claimer?: Claimer } })?.command?.claimer?.token
  const isHeld = job?.state === 'active' && fieldsOf(job).lock?.[0] === token
  const described = isHeld ? describe(store, job) : undefined
  pendingOf(store).claimed.delete(claimed.job)
  const { value, sent } = result as BullmqResult
  return { value, claimed: { job: described }, sent }
}
