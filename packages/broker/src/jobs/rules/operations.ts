// The operations of AlterJobs, and the sessions that make a repeated request take effect once
// (invariant JOB-4).

import {
  type AlterJobsResult,
  type GroupRules,
  type JobOperation,
  type JobOperations,
  type JobRefusal,
  type JobState,
  jobLimits,
} from '@klamm/protocol/jobs'
import { runCommand } from '../bullmq/core/commands.ts'
import { applyAsBullmq, removeAsBullmq, retryAsBullmq } from '../bullmq/core/operators.ts'
import { noteCancellation, writeEvent } from '../old-clients/core/events.ts'
import { applyFeed, type Feed } from '../old-clients/core/forwarded.ts'
import { openGroup, settleGroup } from '../state/groups.ts'
import { endReservation, findJob, holdId } from '../state/ids.ts'
import {
  deleteOwned,
  extrasOf,
  groupOf,
  isFinal,
  type Job,
  readJob,
  saveJob,
  writeOwned,
} from '../state/job.ts'
import { detailKey, digits, kinds, quoted } from '../state/keys.ts'
import { listed } from '../state/listing.ts'
import { listJob, moveJob, payloadOf, payloadText, unlistJob } from '../state/states.ts'
import { commitLength, hasRoom, type Store, setTimer } from '../state/store.ts'
import { addJob, sizeRefusal } from './adding.ts'
import { importDead } from './arrivals.ts'
import { cancelJob, deleteJob } from './endings.ts'
import { addFlow, deletedDependency, reopenDependencies } from './flows.ts'
import { receive } from './inbox.ts'
import { claimedJob } from './outcomes.ts'
import { removeScheduler, setScheduler } from './schedulers.ts'
import { reopenSteps, saveStep, signalJob } from './steps.ts'

type Result<N extends keyof JobOperations> = JobOperations[N][1] | JobRefusal
type Session = [sequence: number, endMs: number, results: AlterJobsResult]

const sessionMs = 15 * 60_000
const bulkJobs = 1_000
/** What reading a job, and evaluating a cron pattern, count towards the work of one request. */
const [readCost, patternCost] = [100, 20_000]

export interface Alteration {
  readonly session?: string | undefined
  readonly sequence?: number | undefined
  /** An operation that is invalid has been replaced by its refusal. */
  readonly operations: readonly (JobOperation | JobRefusal)[]
}

/** Returns undefined for a request that a later one of its session has overtaken. */
export function alterJobs(store: Store, request: Alteration): AlterJobsResult | undefined {
  const { session, sequence = 0, operations } = request
  const key = session === undefined ? undefined : kinds.session + quoted(session)
  const last = key === undefined ? undefined : store.rows.read<Session>(key)
  if (last !== undefined && sequence <= last[0]) return sequence === last[0] ? last[2] : undefined
  const results: AlterJobsResult[number][] = []
  const fullLength = store.rows.changedLength + 4 * commitLength
  for (const operation of operations) {
    results.push('refused' in operation ? operation : apply(store, operation))
    if (store.rows.changedLength >= fullLength) break
  }
  if (key === undefined) return results
  store.rows.write(key, [sequence, store.nowMs + sessionMs, results])
  if (last === undefined) setTimer(store, store.nowMs + sessionMs, key)
  return results
}

/** Handles the timer of a session. After a jump of the clock, its client may still be retrying. */
export function expireSession(store: Store, key: string): void {
  const endMs = store.rows.read<Session>(key)?.[1] ?? 0
  if (endMs > store.nowMs) setTimer(store, endMs, key)
  else if (store.monotonicMs - store.jumpedMs < sessionMs)
    setTimer(store, store.nowMs + sessionMs, key)
  else store.rows.delete(key)
}

function apply<N extends keyof JobOperations>(store: Store, operation: JobOperation<N>): Result<N> {
  const result = store.bullmq && applyAsBullmq(store, operation as JobOperation)
  return result === undefined ? appliers[operation.op](store, operation) : result
}

const appliers: {
  readonly [N in keyof JobOperations]: (store: Store, given: JobOperations[N][0]) => Result<N>
} = {
  add(store, { job, partitions }) {
    const { partitionCount } = store.rules
    if (partitions !== undefined && partitions < partitionCount) {
      const message = `the queue has ${partitionCount} partitions now, not ${partitions}`
      return { refused: 'INVALID_PARTITIONS', message }
    }
    return sizeRefusal(store, job) ?? addJob(store, job)
  },
  hold: holdId,
  flow: (store, { id, nodes }) => addFlow(store, id, nodes),
  cancel(store, { id }) {
    const job = findJob(store, id)
    const state = job?.state ?? null
    endReservation(store, id)
    if (job !== undefined && !isFinal(job.state)) cancelJob(store, job)
    // An older client's job, or a retry from before the upgrade, may still be on its way.
    else if (store.meta.events !== undefined)
      noteCancellation(store, id, store.nowMs - 1, store.nowMs - 1)
    return state
  },
  remove(store, { id, only }) {
    const job = findIn(store, id, only)
    if (job?.state === 'active') return wrongState(job, 'removed; cancel it first')
    if (job === undefined) return false
    endReservation(store, id)
    return removeJob(store, job)
  },
  retry(store, { id, only }) {
    const job = findIn(store, id, only)
    return job !== undefined && retryJob(store, job)
  },
  promote(store, { id }) {
    const job = findIn(store, id, 'delayed')
    if (job !== undefined) moveJob(store, job, 'waiting')
    return job !== undefined
  },
  update: updateJob,
  bulk,
  pause(store, { isPaused }) {
    store.meta.isPaused = isPaused
    store.rows.write(kinds.meta, store.meta)
    return true
  },
  setGroup(store, { group: name, rules: given, keeps = [] }) {
    const group = openGroup(store, name)
    const kept: GroupRules = Object.fromEntries(keeps.map(rule => [rule, group.rules?.[rule]]))
    const rules = { ...given, ...kept }
    const isDefault = !rules.isPaused && rules.concurrency === undefined && rules.rate === undefined
    group.rules = isDefault ? undefined : rules
    settleGroup(store, group)
    return true
  },
  setScheduler(store, { scheduler }) {
    if (scheduler.pattern !== undefined) store.rows.charge(patternCost)
    return setScheduler(store, scheduler)
  },
  removeScheduler: (store, { id }) => removeScheduler(store, id),
  signal(store, { id, name, value }) {
    const job = findJob(store, id)
    return job !== undefined && signalJob(store, job, name, value)
  },
  progress(store, { claim, value }) {
    const job = claimedJob(store, claim)
    if (job === undefined) return false
    extrasOf(job)
    writeOwned(store.rows, job, detailKey(job.number, 'progress'), value)
    saveJob(store.rows, job)
    store.watchers.emit({ id: job.id, state: 'active', progress: value }, false)
    writeEvent(store, job, { type: 'progress', value })
    return true
  },
  log(store, { claim, text }) {
    const job = claimedJob(store, claim)
    if (job === undefined) return false
    const line = job.extras?.logLines ?? 0
    if (line >= jobLimits.logLines) {
      const message = `the log of job ${job.id} is full: the limit is ${jobLimits.logLines} lines`
      return { refused: 'MESSAGE_TOO_LARGE', message }
    }
    extrasOf(job).logLines = line + 1
    writeOwned(store.rows, job, detailKey(job.number, 'log', digits(line)), [store.nowMs, text])
    saveJob(store.rows, job)
    return true
  },
  step(store, step) {
    const job = claimedJob(store, step.claim)
    return job !== undefined && saveStep(store, job, step)
  },
  importDead,
  bullmq: (store, { command }) => runCommand(store, command),
  feed: (store, { source, message }) => applyFeed(store, source, JSON.parse(message) as Feed),
  deliver(store, outgoing) {
    receive(store, outgoing.source, outgoing)
    return true
  },
}

function findIn(store: Store, id: string, state: JobState | undefined): Job | undefined {
  const job = findJob(store, id)
  return state === undefined || job?.state === state ? job : undefined
}

function wrongState({ id, state }: Job, what: string): JobRefusal {
  return { refused: 'INVALID_RECORD_STATE', message: `job ${id} is ${state} and cannot be ${what}` }
}

function removeJob(store: Store, job: Job): boolean {
  if (store.bullmq !== undefined) return removeAsBullmq(store, job)
  deleteJob(store, job)
  return true
}

function retryJob(store: Store, job: Job): Result<'retry'> {
  if (!isFinal(job.state)) return false
  if (store.bullmq !== undefined && job.extras?.pending === undefined) {
    retryAsBullmq(store, job)
    return true
  }
  const ref = deletedDependency(store, job)
  if (ref !== undefined) {
    return wrongState(job, `retried: its dependency ${quoted(ref)} has failed and was deleted`)
  }
  unlistJob(store, job)
  deleteOwned(store.rows, job, kinds.result + digits(job.number))
  reopenSteps(store, job, job.state === 'completed')
  job.state = reopenDependencies(store, job) > 0 ? 'blocked' : 'waiting'
  Object.assign(job, { at: store.nowMs, sequence: 0, attemptsMade: 0, suspicion: 0 })
  job.timestamp = Math.min(job.isAnnounced ? job.timestamp : job.addedAt, store.nowMs)
  listJob(store, job)
  return true
}

function updateJob(store: Store, given: JobOperations['update'][0]): Result<'update'> {
  const { id, data, rules, runAt } = given
  const job = findJob(store, id)
  if (job === undefined) return false
  const isQueued = job.state === 'waiting' || job.state === 'delayed'
  if (runAt !== undefined && !isQueued) return wrongState(job, 'given a new due time')
  if (data !== undefined) {
    const payload = { ...payloadOf(store, job), data }
    const tooLarge = sizeRefusal(store, { ...payload, id, name: job.name })
    if (tooLarge !== undefined) return tooLarge
    const [key, text] = [kinds.payload + digits(job.number), payloadText(payload)]
    const growth = text.length - (store.rows.get(key)?.length ?? 0)
    job.length += growth
    if (job.state === 'completed' || job.state === 'cancelled') store.meta.historyLength += growth
    store.rows.set(key, text)
  }
  if (rules !== undefined) job.rules = { ...job.rules, ...rules }
  if (runAt !== undefined && runAt > store.nowMs) {
    if (job.extras !== undefined) job.extras.backoffMs = undefined
    if (!job.isAnnounced) job.timestamp = runAt
    moveJob(store, job, 'delayed', runAt)
    // A job that waits again joins the order anew, unless it holds up its key.
    if (job.extras?.holdsKey !== true) job.sequence = 0
  } else if (job.state === 'waiting') moveJob(store, job, 'waiting', job.at)
  else if (runAt !== undefined) moveJob(store, job, 'waiting')
  saveJob(store.rows, job)
  return true
}

function bulk(store: Store, given: JobOperations['bulk'][0]): Result<'bulk'> {
  const { action, state, group, until = store.nowMs } = given
  const jobs = listed(store, given, bulkJobs)
  store.rows.charge(jobs.length * readCost)
  let count = 0
  for (const [i, { number, cursor }] of jobs.entries()) {
    const job = readJob(store.rows, number)
    const isChosen =
      job?.state === state &&
      (isFinal(state) ? job.at : job.addedAt) <= until &&
      (group === undefined || groupOf(job) === group)
    if (isChosen && action === 'remove') {
      if (findJob(store, job.id)?.number === number) endReservation(store, job.id)
      if (removeJob(store, job)) count += 1
    } else if (isChosen && retryJob(store, job) === true) count += 1
    if (i + 1 === bulkJobs || !hasRoom(store)) return { count, until, cursor }
  }
  return { count, until }
}
