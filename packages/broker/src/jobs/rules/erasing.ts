// The operation `erase`: deletes the rows of groups, keys or ids (invariant ERASE-1). A cursor is
// the key with which a scan goes on: through the schedulers, the jobs and the timers. The last
// cursor has the sequence of the messages that must leave the outbox.

import type { EraseProgress, EraseRequest, StoreMessages } from '@klamm/protocol/job-erasure'
import { givenIdHeader, type JobOperation } from '@klamm/protocol/jobs'
import { resetGroup } from '../state/groups.ts'
import { deleteFact, readFact } from '../state/id-facts.ts'
import { endReservation, expireReservation, findJob } from '../state/ids.ts'
import { groupOf, type Job, never, readJob } from '../state/job.ts'
import { changeState } from '../state/key-state.ts'
import { kinds } from '../state/keys.ts'
import { demandReclaim, saveMeta } from '../state/meta.ts'
import { hasGot, messagesFor, outboxTargets, postToOtherPartitions } from '../state/outbox.ts'
import { keyAndHeadersOf } from '../state/payloads.ts'
import { deleteReader, type ResultReader } from '../state/result-readers.ts'
import { hasTime, type Store } from '../state/store.ts'
import { clearTimer } from '../state/timers.ts'
import { after, digitCount, digits, end, numberAt, quoted } from '../table/core/key-parts.ts'
import type { Row } from '../table/core/rows.ts'
import { cancelJob, deleteJob } from './endings.ts'
import { eraseLastError } from './last-error.ts'
import { keepRelated } from './related-jobs.ts'
import { removeScheduler, type Scheduler } from './schedulers.ts'
import { freeKey } from './stopping-keys.ts'

/** What one request may read. It may exceed the length by one row. */
const maxRead = { rows: 500, length: 256 * 1024 }
/** What reading a row counts towards the work of one request. */
const readCost = 100
/** The other facts are about schedulers, or about an `add` that is in progress. */
const idFacts = [
  'cancelled',
  'earlier',
  'keptCancel',
  'keptSignals',
  'removed',
  'retry',
  'scheduled',
] as const

export function eraseJobs(store: Store, given: EraseRequest): EraseProgress {
  const { by, offset, cursor = by === 'id' ? kinds.job : kinds.scheduler } = given
  const values = new Set(given.values)
  if (store.meta.intakeOffset < offset) {
    return { count: 0, cursor, waitsFor: 'produced records to become jobs' }
  }
  const lastCursor = (): string => kinds.outbox + digits(store.meta.message)
  const afterReaders = (): string => (by === 'id' ? kinds.timer : lastCursor())
  if (cursor[0] === kinds.scheduler) {
    const next = scanRows(store, cursor, (_, text) => {
      const { id, rules } = (JSON.parse(text) as Scheduler).definition
      if (values.has(rules?.group ?? '')) removeScheduler(store, id)
    })
    return { count: 0, cursor: next ?? kinds.job }
  }
  if (cursor[0] === kinds.job) {
    let count = 0
    const next = scanRows(store, cursor, key => {
      const job = readJob(store, numberAt(key))
      const name = job && erasedName(store, job, by, values)
      if (job === undefined || name === undefined) return
      keepRelated(store, job, by, name)
      eraseJob(store, job)
      count += 1
    })
    if (next !== undefined) return { count, cursor: next }
    // In the commit that deletes the last job, so that none can store state again.
    for (const value of values) (by === 'id' ? forgetId : forgetGroup)(store, value)
    eraseLastError(store)
    saveMeta(store)
    return { count, cursor: store.rows.first(kinds.reader) ? kinds.reader : afterReaders() }
  }
  if (cursor[0] === kinds.reader) {
    // A result goes with its last reader, also if its job has left the history before.
    const next = scanRows(store, cursor, (key, text) => {
      const [id, group] = (JSON.parse(text) as ResultReader).of
      if (values.has(by === 'id' ? id : group)) deleteReader(store, key)
    })
    return { count: 0, cursor: next ?? afterReaders() }
  }
  if (cursor[0] === kinds.timer) {
    // The reservation of a job that was deleted earlier has a timer, whose value has the id.
    const keys = new Set(given.values.map(id => kinds.id + quoted(id)))
    const next = scanRows(store, cursor, (timer, key) => {
      if (!keys.has(key)) return
      expireReservation(store, key)
      if (store.rows.get(key) !== undefined) return
      clearTimer(store, numberAt(timer, 1), timer.slice(1 + digitCount))
    })
    return { count: 0, cursor: next ?? lastCursor() }
  }
  const waitsFor = unfinishedWork(store, numberAt(cursor))
  return waitsFor === undefined ? { count: 0 } : { count: 0, cursor, waitsFor }
}

/** What an erasure in the queue `to` must know of this partition. */
export function describeMessages(store: Store, { to }: { readonly to: string }): StoreMessages {
  const { rows, meta, rules } = store
  // A source is `"topic id:partition"`. Other kinds of rows begin with the same letter.
  const sources = rows.under(`${kinds.inbox}"`).map(([key]) => key.slice(2, key.indexOf(':')))
  const oldest = outboxTargets(store)
    .flatMap(target => (target.topic === to ? messagesFor(store, target, 0) : []))
    .map(({ sequence }) => sequence)
  return {
    senders: [...new Set(sources)],
    pending: oldest.length > 0 ? { oldest: Math.min(...oldest), last: meta.message } : undefined,
    hasRetention: rules.retention.ms !== 0,
    isSubscription: meta.subscription !== undefined,
  }
}

const removals: readonly string[] = ['remove', 'removeUnprocessedChildren', 'clean', 'obliterate']

/** Call with each operation. One that finds no job counts, because that may be in `Q.later`. */
export function noteRemoval({ meta }: Store, operation: JobOperation): void {
  let name: string = operation.op
  if (operation.op === 'bulk' || operation.op === 'change') name = operation.action
  else if (operation.op === 'bullmq') name = operation.command.do
  if (removals.includes(name)) meta.hasRemoved = true
}

/**
 * Call now and then. A log with little garbage is never reclaimed for its size, and would keep
 * removed jobs for ever. This ends them within twice `ageMs`, or twice the retention if longer.
 */
export function limitLogAge(store: Store, logEndOffset: number, ageMs: number): void {
  const { meta, rules, nowMs } = store
  // `retention.bytes` alone keeps records without a time limit.
  if (rules.retention.ms < 0 || (meta.aging ?? meta.hasRemoved) === undefined) return
  const [atMs, offset = 0] = meta.aging ?? []
  // A time far in the future is from a clock that was ahead, and starts again.
  const isTimed = atMs !== undefined && atMs <= nowMs + ageMs
  if (isTimed) {
    if (nowMs - atMs < Math.max(ageMs, rules.retention.ms)) return
    demandReclaim(store, offset)
    meta.agedAt = nowMs
  }
  meta.aging = isTimed && !meta.hasRemoved ? undefined : [nowMs, logEndOffset]
  meta.hasRemoved = undefined
  saveMeta(store)
}

/** Visits some rows of one kind. Returns the key to go on with, or undefined after the last. */
export function scanRows(
  store: Store,
  from: string,
  visit: (key: string, value: string) => void,
): string | undefined {
  const found: Row[] = []
  let length = 0
  const isFull = (): boolean => found.length >= maxRead.rows || length >= maxRead.length
  store.rows.tree.scan(from, from.slice(0, 1) + end, (key, value) => {
    length += value.length
    found.push([key, value])
    return !isFull()
  })
  store.rows.charge(found.length * readCost)
  for (const [i, [key, value]] of found.entries()) {
    visit(key, value)
    if (!hasTime(store) || (i + 1 === found.length && isFull())) return after(key)
  }
  return undefined
}

/** The value that selects the job, if any does. */
function erasedName(
  store: Store,
  job: Job,
  by: EraseRequest['by'],
  values: Set<string>,
): string | undefined {
  const own = by === 'id' ? job.id : groupOf(job)
  if (values.has(own)) return own
  const ofDead = job.extras?.failureOf?.[by === 'id' ? 'id' : 'group']
  if (ofDead !== undefined && values.has(ofDead)) return ofDead
  if (by === 'group') return undefined
  const other =
    by === 'id' ? givenIdOf(store, job) : store.textOf(keyAndHeadersOf(store, job).key ?? '')
  return values.has(other) ? other : undefined
}

/** A record with wrong options is named by its position, in place of the id that it gives. */
function givenIdOf(store: Store, job: Job): string {
  if (!job.id.startsWith(store.address.topic)) return ''
  const { headers } = keyAndHeadersOf(store, job)
  return store.textOf(headers?.findLast(([key]) => key === givenIdHeader)?.[1] ?? '')
}

function eraseJob(store: Store, job: Job): void {
  // A later job of another group may have taken the id.
  if ((findJob(store, job.id) ?? job).number === job.number) forgetId(store, job.id)
  // An undo would need the data that is being erased.
  if (job.extras !== undefined) job.extras.undo = undefined
  const worker = store.workers.of(job.number)
  if (job.state === 'active' && !store.kind.hasOwnWorkers) cancelJob(store, job)
  // The row of a key that stays taken would outlast the erasure.
  freeKey(store, worker, [job.number, job.start], job)
  // With its reservation, a completed job would leave its id in a timer.
  deleteJob(store, { ...job, reservedMs: 0 })
}

function forgetId(store: Store, id: string): void {
  if (readFact(store, 'keptSignals', id) !== undefined) {
    postToOtherPartitions(store, { kind: 'signalled', id, from: 0, to: never })
  }
  for (const fact of idFacts) deleteFact(store, fact, id)
  endReservation(store, id)
}

function forgetGroup(store: Store, group: string): void {
  changeState(store, group, { value: null }, 0)
  resetGroup(store, group)
}

/** Messages carry data, results and errors, and timers delete the rest of a long output. */
function unfinishedWork(store: Store, sequence: number): string | undefined {
  const target = outboxTargets(store).find(each => !hasGot(store, each, sequence))
  if (target?.topic === '') return 'the delivery of dead letters and events'
  if (target !== undefined) return `the delivery of messages to ${target.topic}-${target.partition}`
  const [timer] = store.rows.first(kinds.timer) ?? []
  return timer !== undefined && numberAt(timer, 1) <= store.nowMs
    ? 'timers that are due'
    : undefined
}
