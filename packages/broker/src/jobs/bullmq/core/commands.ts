// The commands of BullMQ's backend, which AlterJobs carries.

import {
  type BullmqCommand,
  type BullmqCommands,
  type BullmqDenial,
  type BullmqResult,
  bullmqLimits,
  type Claimed,
  type Claimer,
} from '@klamm/protocol/bullmq'
import type { JobRefusal } from '@klamm/protocol/jobs'
import { sizeRefusal } from '../../rules/adding.ts'
import { findJob } from '../../state/ids.ts'
import { deleteDetail, extrasOf, type Job, never, writeDetail } from '../../state/job.ts'
import { detailKey } from '../../state/keys.ts'
import { setPaused } from '../../state/meta.ts'
import { payloadOf, replacePayload } from '../../state/payloads.ts'
import { listJob, unlistJob } from '../../state/states.ts'
import type { Store } from '../../state/store.ts'
import { digits } from '../../table/core/key-parts.ts'
import { addFlow, addJob, refusalFor } from './adding.ts'
import { finish, revive, reviveAll, unlock, useAttempt, waitForChildren } from './attempts.ts'
import { claimNext, extendLocks, limiterOf, promote, promoteDue, sweep } from './claiming.ts'
import { readKey, writeKey } from './deduplication.ts'
import { emit, emitFields, saveEvents, trimEvents } from './events.ts'
import { fieldsOf, metaOf, pendingOf } from './fields.ts'
import { importJob, importKey, importQueue, importScheduler } from './importing.ts'
import { applyMessages } from './messages.ts'
import { amend, asChild, putDelayed, putWaiting, stateOf, tellParent } from './moves.ts'
import { obliterate } from './obliterate.ts'
import { clean, removeChildren, removeJob } from './removal.ts'
import { advanceScheduler, removeScheduler, setScheduler } from './schedulers.ts'

type Name = keyof BullmqCommands
type Given<N extends Name> = BullmqCommands[N][0]
type Outcome<N extends Name> = BullmqCommands[N][1] | BullmqDenial | JobRefusal | undefined

/** A claimed job is given by its number, so that the session's row stays small. */
export type StoredResult = BullmqResult<unknown, number> | BullmqDenial | JobRefusal

export function runCommand<N extends Name>(store: Store, command: BullmqCommand<N>): StoredResult {
  const { topics } = pendingOf(store)
  if (topics.size > 0) topics.clear()
  const { do: name, claimer, now = 0 } = command as { do: N; claimer?: Claimer; now?: number }
  const value = runners[name](store, command as Given<N>) ?? null
  if (typeof value === 'object' && value !== null && ('denied' in value || 'refused' in value)) {
    return value
  }
  applyMessages(store)
  const claimed = claimer && claimNext(store, claimer, now)
  if (name === 'finish') emitIfDrained(store, claimed)
  const sent = topics.size === 0 ? undefined : { sequence: store.meta.message, topics: [...topics] }
  return { value, claimed, sent }
}

function emitIfDrained(store: Store, claimed: Claimed<number> | undefined): void {
  const { waiting, active } = store.meta.counts
  if (waiting + active > 0 || (claimed?.dueAt ?? claimed?.limitedMs) !== undefined) return
  emitFields(store, ['event', 'drained'])
}

/** Makes the runner of a command that needs its job. */
function onJob<G extends { readonly id: string }, R>(
  run: (store: Store, job: Job, given: G) => R,
): (store: Store, given: G) => R | BullmqDenial {
  return (store, given) => {
    const job = findJob(store, given.id)
    return job === undefined ? { denied: 'noJob' } : run(store, job, given)
  }
}

/** Takes an active job out of its list, if the caller holds it. */
function takeBack(
  store: Store,
  job: Job,
  { token, failure }: Pick<Given<'delay'>, 'token' | 'failure'>,
): BullmqDenial | undefined {
  const denial = unlock(store, job, token)
  if (denial !== undefined) return denial
  if (failure !== undefined) {
    store.tally.released += 1
    useAttempt(store, job, failure)
  }
  unlistJob(store, job)
  return undefined
}

const otherState: BullmqDenial = { denied: 'otherState' }

const runners: { readonly [N in Name]: (store: Store, given: Given<N>) => Outcome<N> } = {
  add: (store, { job, past }) =>
    refusalFor(store, job) ??
    (past?.next && refusalFor(store, past.next)) ??
    (past ? importJob(store, job, past) : addJob(store, job)),
  flow(store, { nodes }) {
    for (const { job } of nodes) {
      const refusal = refusalFor(store, job)
      if (refusal !== undefined) return refusal
    }
    return addFlow(store, nodes)
  },
  claim: () => null,
  finish: onJob(finish),
  delay: onJob((store, job, given) => {
    const denial = takeBack(store, job, given)
    if (denial === undefined) putDelayed(store, job, given.now, given.delay)
    return denial
  }),
  retry: onJob((store, job, given) => {
    const denial = takeBack(store, job, given)
    if (denial !== undefined) return denial
    promoteDue(store, given.now)
    putWaiting(store, job, given.lifo === true && !job.rules?.priority, 'active')
    return null
  }),
  release: onJob((store, job, given) => {
    const denial = takeBack(store, job, given)
    if (denial === undefined) putWaiting(store, job, true, 'active')
    else if (denial.denied !== 'otherState') return denial
    return limiterOf(store)?.leftMs ?? 0
  }),
  waitForChildren: onJob(waitForChildren),
  extend: extendLocks,
  sweep,
  revive: onJob((store, job, given) =>
    stateOf(job) === given.state ? void revive(store, job, given) : otherState,
  ),
  reviveAll,
  promote(store, { id }) {
    const job = findJob(store, id)
    return job?.state === 'delayed' ? void promote(store, job) : otherState
  },
  changeDelay: onJob((store, job, { now, delay }) => {
    if (job.state !== 'delayed') return otherState
    unlistJob(store, job)
    putDelayed(store, job, now, delay)
    return null
  }),
  changePriority: onJob((store, job, { priority, lifo }) => {
    const isWaiting = job.state === 'waiting'
    if (isWaiting) unlistJob(store, job)
    job.rules = { ...job.rules, priority }
    if (!isWaiting) return void amend(store, job, () => {})
    job.sequence = lifo ? --metaOf(store).front : 0
    listJob(store, job)
    return null
  }),
  updateData: onJob((store, job, { data }) => {
    const payload = { ...payloadOf(store, job), data }
    const refusal = sizeRefusal(store, { ...payload, id: job.id, name: job.name })
    if (refusal !== undefined) return refusal
    amend(store, job, () => replacePayload(store, job, payload))
    return null
  }),
  progress: onJob((store, job, { value }) => {
    fieldsOf(job).hasDetails = true
    store.workers.reported(job.number, store.nowMs)
    amend(store, job, () => writeDetail(store.rows, job, detailKey(job.number, 'progress'), value))
    store.watchers.emit({ id: job.id, state: job.state, progress: value }, false)
    emit(store, 'progress', job.id, 'data', store.textOf(value))
    return null
  }),
  log: onJob(changeLog),
  remove: removeJob,
  removeUnprocessedChildren(store, { id }) {
    const job = findJob(store, id)
    if (job !== undefined) removeChildren(store, job, true)
    return null
  },
  detach: onJob((store, job) => {
    tellParent(store, asChild(job), 'removed')
    amend(store, job, () => Object.assign(fieldsOf(job), { parent: undefined }))
    return null
  }),
  clean,
  obliterate: (store, { force }) => obliterate(store, force),
  pause: (store, { isPaused }) => void pause(store, isPaused),
  setMeta,
  holdLimiter(store, { ms }) {
    const wasOpen = limiterOf(store) !== undefined
    const untilMs = Math.min(store.nowMs + Math.ceil(ms), never)
    metaOf(store).limiter = ms > 0 ? [Number.MAX_SAFE_INTEGER, untilMs] : undefined
    store.rows.charge(1)
    return wasOpen
  },
  removeDeduplication(store, { id, jobId }) {
    const key = readKey(store, id)
    if (key === undefined || (jobId ?? key.job) !== key.job) return false
    writeKey(store, id, undefined)
    return true
  },
  setScheduler: (store, given) => sizeRefusal(store, given.scheduler) ?? setScheduler(store, given),
  advanceScheduler,
  importQueue,
  importKey,
  importScheduler: (store, given) =>
    sizeRefusal(store, given.scheduler) ?? importScheduler(store, given),
  removeScheduler: (store, { id }) => removeScheduler(store, id),
  publish(store, { fields, keep }) {
    const length = fields.reduce((sum, each) => sum + each.length, 0)
    if (length > bullmqLimits.eventLength) {
      return tooLarge(`the event has ${length} characters`, bullmqLimits.eventLength)
    }
    emitFields(store, fields)
    const id = saveEvents(store)
    if (keep !== undefined) trimEvents(store, keep)
    return id
  },
  trimEvents(store, { keep }) {
    saveEvents(store)
    return trimEvents(store, keep)
  },
  listen: saveEvents,
}

function tooLarge(what: string, limit: number | string): JobRefusal {
  return { refused: 'MESSAGE_TOO_LARGE', message: `${what}, but the limit is ${limit}` }
}

export function pause(store: Store, isPaused: boolean): void {
  setPaused(store, isPaused)
  emitFields(store, ['event', isPaused ? 'paused' : 'resumed'])
}

function changeLog(store: Store, job: Job, { text, keep }: Given<'log'>): number | JobRefusal {
  const [fields, extras] = [fieldsOf(job), extrasOf(job)]
  const keyOf = (line: number): string => detailKey(job.number, 'log', digits(line))
  let [first, next] = [fields.firstLog ?? 0, extras.logLines ?? 0]
  if (text !== undefined) {
    store.workers.reported(job.number, store.nowMs)
    const { logLines, jobLength } = bullmqLimits
    const lines = Math.min(next - first + 1, keep ?? Number.POSITIVE_INFINITY)
    const isTrimmed = lines <= next - first
    if (lines > logLines || (job.length > jobLength && !isTrimmed) || job.length > 2 * jobLength) {
      const what = `job ${job.id} has ${next - first} log lines and ${job.length} characters`
      return tooLarge(what, `${logLines} and ${jobLength}; set keepLogs`)
    }
  }
  amend(store, job, () => {
    if (text !== undefined) writeDetail(store.rows, job, keyOf(next++), [store.nowMs, text])
    while (next - first > (keep ?? Number.POSITIVE_INFINITY)) {
      deleteDetail(store.rows, job, keyOf(first++))
    }
    fields.firstLog = first
    extras.logLines = next
  })
  return next - first
}

function setMeta(store: Store, given: Given<'setMeta'>): number | JobRefusal {
  const meta = metaOf(store)
  const fields = new Map(meta.fields)
  let count = 0
  for (const [name, value] of given.fields) {
    if (fields.has(name) === (value === null)) count += 1
    if (value === null) fields.delete(name)
    else fields.set(name, value)
  }
  const { length } = JSON.stringify([...fields])
  if (length > bullmqLimits.metaLength) {
    return tooLarge(`the metadata would have ${length} characters`, bullmqLimits.metaLength)
  }
  meta.fields = [...fields]
  store.rows.charge(1)
  return count
}
