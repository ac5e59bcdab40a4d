// The operations of AlterJobs. `JobOperations` in protocol/jobs.ts says what each one does.

import { assert } from '@klamm/base'
import type {
  JobAction,
  JobOperation,
  JobOperations,
  JobRefusal,
  JobState,
} from '@klamm/protocol/jobs'
import type { OperationResult } from '../state/adapters.ts'
import { setGroupRules } from '../state/groups.ts'
import { deleteFact } from '../state/id-facts.ts'
import {
  currentJob,
  endReservation,
  findJob,
  holdId,
  intendId,
  isReserved,
  latestInQueue,
  latestUse,
  unfinishedJobs,
  yieldId,
} from '../state/ids.ts'
import { groupOf, isFinal, type Job, readJob, saveJob, versionOf } from '../state/job.ts'
import { listed } from '../state/listing.ts'
import { demandReclaim, saveMeta, setPaused } from '../state/meta.ts'
import { appendOutput } from '../state/output.ts'
import { payloadOf, replacePayload } from '../state/payloads.ts'
import { lengthChanged, moveJob, raiseVersion } from '../state/states.ts'
import { hasRoom, hasTime, type Store } from '../state/store.ts'
import { isStopping, isUndoing } from '../state/undo-rows.ts'
import { deleteValidations, keepValidation } from '../state/validation-rows.ts'
import { sizeRefusal } from './adding.ts'
import { admit } from './admission.ts'
import { cancelWithChildren } from './children.ts'
import { declareSchedulers } from './declared-schedulers.ts'
import { cancelJob, deleteJob } from './endings.ts'
import { eraseJobs, noteRemoval } from './erasing.ts'
import { addFlow } from './flows.ts'
import { takeIntent } from './id-checks.ts'
import { receive } from './inbox.ts'
import { cancelById, signalById } from './kept-changes.ts'
import { keepRemoval } from './kept-removals.ts'
import { settlePassedOver } from './late-events.ts'
import { claimedJob } from './outcomes.ts'
import { addLogLine, setProgress } from './progress.ts'
import { retryJob, wrongState } from './redriving.ts'
import { forgetRelated } from './related-jobs.ts'
import { replaceUpTo } from './reused-ids.ts'
import { pauseScheduler, removeOnRequest } from './scheduler-overrides.ts'
import { placeScheduler, runSchedulerNow, setScheduler } from './schedulers.ts'
import { bulkLimitOf, candidates, costOf, isFound, isKept, maxRead } from './selection.ts'
import { endStep, saveStep } from './steps.ts'
import { replay, subscribe } from './subscribing.ts'
import { endUndo, registerUndo } from './undoing.ts'
import { startWaits, wakeJob } from './waits.ts'

type Result<N extends keyof JobOperations> = JobOperations[N][1] | JobRefusal

/** What reading a job, and evaluating a cron pattern, count towards the work of one request. */
const [readCost, patternCost] = [100, 20_000]

/** The operations that show that a job's handler does not hang. */
const reports: readonly (keyof JobOperations)[] = [
  'progress',
  'log',
  'write',
  'step',
  'endStep',
  'endUndo',
]

/** `noSpace` is set while the disk is too full for new jobs. */
export function applyOperation<N extends keyof JobOperations>(
  store: Store,
  operation: JobOperation<N>,
  noSpace?: JobRefusal,
): OperationResult {
  const given = operation as JobOperation
  if ('claim' in given && reports.includes(given.op))
    store.workers.reported(given.claim[0], store.nowMs)
  const result = store.kind.apply(store, given)
  noteRemoval(store, given)
  return result === undefined ? appliers[operation.op](store, operation, noSpace) : result
}

const appliers: {
  readonly [N in keyof JobOperations]: (
    store: Store,
    given: JobOperations[N][0],
    noSpace?: JobRefusal,
  ) => Result<N>
} = {
  add(store, { job, partitions, intent }) {
    const { partitionCount } = store.rules
    // The client has chosen this partition by an old count, and others would look elsewhere.
    if (partitions !== undefined && partitions < partitionCount) {
      const message = `the queue has ${partitionCount} partitions now, not ${partitions}`
      return { refused: 'INVALID_PARTITIONS', message }
    }
    const tooLarge = sizeRefusal(store, job)
    if (tooLarge !== undefined) return tooLarge
    if (intent !== undefined && !takeIntent(store, job.id, intent)) return null
    return admit(store, { job, placedBy: 'sender' }) !== undefined
  },
  hold: holdId,
  intend: intendId,
  contest(store, { ids, partitions }) {
    if (partitions > store.rules.partitionCount) {
      const message = `this broker does not know of all ${partitions} partitions yet`
      return { refused: 'INVALID_PARTITIONS', message }
    }
    store.rows.charge(ids.length * readCost)
    for (const id of ids) deleteFact(store, 'intent', id)
    const isUsed = (id: string) => latestInQueue(store, id) !== undefined
    return ids.map(id => isReserved(store, id, false) || (isUsed(id) ? null : false))
  },
  unfinished(store, { ids, orLatest }) {
    store.rows.charge(ids.length * readCost)
    return ids.map(
      id => ((orLatest && latestUse(store, id)) || unfinishedJobs(store, id, 1)[0])?.number ?? 0,
    )
  },
  locate(store, { id }) {
    const [latest, unfinished] = [latestInQueue(store, id), ...unfinishedJobs(store, id, 1)].map(
      job => job && { number: job.number, addedAt: job.addedAt },
    )
    return { latest, unfinished }
  },
  yieldId(store, { id, number }) {
    yieldId(store, id, number)
    return true
  },
  replace: (store, { id, number, at }) => replaceUpTo(store, id, number, at),
  flow(store, { id, nodes }) {
    const result = addFlow(store, id, nodes)
    const isRouted = result === true && nodes.some(({ partitions }) => partitions !== undefined)
    return isRouted ? nodes.map(({ partition }) => partition) : result
  },
  cancel: (store, given) => (given.children ? cancelWithChildren : cancelById)(store, given),
  remove(store, { id, only, addedAt, ifLatest, number }) {
    const named = ifLatest ? latestInQueue(store, id) : findIn(store, id, only)
    const job = number === undefined ? named : jobToChange(store, { id, number })
    if (job?.state === 'active') return wrongState(job, 'removed; cancel it first')
    // A reservation outlasts a job that has left the history. With `number`, the request with
    // `ifLatest` has ended it, so any that is left belongs to a later job.
    if (number === undefined && (job !== undefined || only === undefined)) endReservation(store, id)
    if (job === undefined) return false
    keepRemoval(store, job, addedAt)
    return removeJob(store, job)
  },
  retry(store, { id, only, from, force }) {
    const job = findIn(store, id, only)
    return job !== undefined && retryJob(store, job, from, force)
  },
  promote(store, given) {
    const job = jobToChange(store, given)
    if (job?.state !== 'delayed') return false
    moveJob(store, job, 'waiting')
    return true
  },
  update: updateJob,
  bulk,
  change: changeSelected,
  erase: eraseJobs,
  forgetRelated,
  reclaim(store, { offset }) {
    demandReclaim(store, offset)
    return { deadLetterTopic: store.rules.deadLetterTopic }
  },
  pause(store, { isPaused }) {
    setPaused(store, isPaused)
    saveMeta(store)
    return true
  },
  setGroup: setGroupRules,
  subscribe,
  replay,
  passedOver: settlePassedOver,
  setScheduler(store, { scheduler }) {
    if (scheduler.pattern !== undefined) store.rows.charge(patternCost)
    return setScheduler(store, scheduler)
  },
  placeScheduler(store, { scheduler }) {
    if (scheduler.pattern !== undefined) store.rows.charge(patternCost)
    return placeScheduler(store, scheduler)
  },
  removeScheduler: removeOnRequest,
  declareSchedulers(store, given) {
    store.rows.charge((given.schedulers?.length ?? 0) * patternCost)
    return declareSchedulers(store, given)
  },
  pauseScheduler,
  runScheduler: (store, { id, jobId }) => runSchedulerNow(store, id, jobId),
  signal: signalById,
  progress(store, { claim, value }) {
    const job = claimedJob(store, claim)
    if (job === undefined) return false
    setProgress(store, job, value)
    store.otherTopics.progressed(store, job, value)
    return true
  },
  keepValidation(store, given) {
    const job = claimedJob(store, given.claim)
    return job !== undefined && keepValidation(store, job, given)
  },
  log(store, { claim, text }) {
    const job = claimedJob(store, claim)
    return job !== undefined && addLogLine(store, job, text)
  },
  write(store, write) {
    const job = claimedJob(store, write.claim)
    return job !== undefined && appendOutput(store, job, write)
  },
  step(store, step) {
    const job = claimedJob(store, step.claim)
    return job !== undefined && saveStep(store, job, step)
  },
  endStep(store, step) {
    const job = claimedJob(store, step.claim)
    return job !== undefined && (!isUndoing(job) || isStopping(job)) && endStep(store, job, step)
  },
  startWaits(store, { claim, waits }, noSpace) {
    const job = claimedJob(store, claim)
    return job !== undefined && !isUndoing(job) && startWaits(store, job, waits, noSpace)
  },
  registerUndo(store, given) {
    const job = claimedJob(store, given.claim)
    return job !== undefined && registerUndo(store, job, given)
  },
  endUndo(store, { claim, name }) {
    const job = claimedJob(store, claim)
    return job !== undefined && endUndo(store, job, name)
  },
  wake: wakeJob,
  importDead: (store, given) => store.otherTopics.migration.importDead(store, given),
  importEnded: (store, given) => store.otherTopics.migration.importEnded(store, given),
  endMigration: store => store.otherTopics.migration.endMigration(store),
  feed: (store, given) => store.otherTopics.applyForwarded(store, given),
  // A queue of that kind has taken the operation.
  bullmq({ address }) {
    const message = `the queue with the topic ${address.topic} was not created for BullMQ`
    return { refused: 'INVALID_REQUEST', message }
  },
  deliver(store, outgoing) {
    receive(store, outgoing.source, outgoing)
    return true
  },
}

function findIn(store: Store, id: string, state: JobState | undefined): Job | undefined {
  const job = (state === undefined ? latestInQueue : findJob)(store, id) ?? currentJob(store, id)
  return state === undefined || job?.state === state ? job : undefined
}

function jobToChange(
  store: Store,
  { id, ifLatest, number }: JobOperations['promote'][0],
): Job | undefined {
  if (number !== undefined) {
    const job = readJob(store, number)
    return job?.id === id ? job : undefined
  }
  if (!ifLatest) return currentJob(store, id)
  const job = latestInQueue(store, id)
  return job === undefined || isFinal(job.state) ? undefined : job
}

function removeJob(store: Store, job: Job): boolean {
  assert(job.state !== 'active', 'a running job must be cancelled before it is removed')
  const isRemoved = store.kind.remove(store, job)
  if (isRemoved !== undefined) return isRemoved
  deleteJob(store, job)
  return true
}

function updateJob(store: Store, given: JobOperations['update'][0]): Result<'update'> {
  const { id, data, rules, runAt } = given
  const job = jobToChange(store, given)
  if (job === undefined) return false
  const isQueued = job.state === 'waiting' || job.state === 'delayed'
  if (runAt !== undefined && !isQueued) return wrongState(job, 'given a new due time')
  if (data !== undefined) {
    const payload = { ...payloadOf(store, job), data }
    const tooLarge = sizeRefusal(store, { ...payload, id, name: job.name })
    if (tooLarge !== undefined) return tooLarge
    const { length } = job
    replacePayload(store, job, payload)
    deleteValidations(store, job)
    lengthChanged(store, job, length)
  }
  raiseVersion(store, job, rules?.version)
  // The version describes the new data, unless steps may rest on the old one.
  if (job.extras?.ownVersion !== undefined && !(job.start > 0 && job.extras.steps)) {
    const own = Math.max(job.extras.ownVersion, rules?.version ?? 0)
    job.extras.ownVersion = own < versionOf(job) ? own : undefined
  }
  if (rules !== undefined) job.rules = { ...job.rules, ...rules, version: job.rules?.version }
  if (runAt !== undefined && runAt > store.nowMs) {
    if (job.extras !== undefined) job.extras.backoffMs = undefined
    if (!job.hasRecord) job.timestamp = runAt
    moveJob(store, job, 'delayed', runAt)
    // A job that waits again joins the order anew, unless it holds up its key.
    if (job.extras?.holdsKey !== true) job.sequence = 0
  } else if (job.state === 'waiting') {
    // It is listed again, because its priority may have changed.
    moveJob(store, job, 'waiting', job.at)
  } else if (runAt !== undefined) moveJob(store, job, 'waiting')
  saveJob(store, job)
  return true
}

/** `until` keeps the jobs out that enter the state while the client repeats the operation. */
function bulk(store: Store, given: JobOperations['bulk'][0]): Result<'bulk'> {
  const { action, state, group, until = store.nowMs } = given
  const jobs = listed(store, given, bulkLimitOf(given))
  store.rows.charge(jobs.length * readCost)
  let count = 0
  let reason: string | undefined
  for (const [i, { number, cursor }] of jobs.entries()) {
    const job = readJob(store, number)
    const isChosen =
      job?.state === state &&
      (isFinal(state) ? job.at : job.addedAt) <= until &&
      (group === undefined || groupOf(job) === group)
    if (isChosen && action === 'remove') {
      freeId(store, job)
      if (removeJob(store, job)) count += 1
    } else if (isChosen) {
      const result = retryJob(store, job)
      if (result === true) count += 1
      else if (result !== false && given.explains) reason ??= result.message
    }
    if (i + 1 === bulkLimitOf(given) || mustStop(store, given, jobs.length))
      return { count, until, cursor, reason }
  }
  return { count, until, reason }
}

/** An action that fits in one request stays atomic, even if it waits for the disk. */
function mustStop(
  store: Store,
  given: { readonly cursor?: string | undefined },
  jobCount: number,
): boolean {
  const isSingle = given.cursor === undefined && jobCount < bulkLimitOf(given)
  return !(isSingle ? hasRoom(store) : hasTime(store))
}

function changeSelected(store: Store, given: JobOperations['change'][0]): Result<'change'> {
  const { action, selection } = given
  const page = candidates(store, selection, given, bulkLimitOf(given))
  store.rows.charge(page.length * readCost)
  let [done, failed, length] = [0, 0, 0]
  let reason: string | undefined
  for (const [i, { number, cursor }] of page.entries()) {
    const job = readJob(store, number)
    if (job !== undefined && isKept(job, selection)) {
      length += costOf(job, selection.search !== undefined)
      const result = isFound(store, job, selection) && changeJob(store, job, action)
      if (result === true) done += 1
      else if (result !== false) {
        failed += 1
        reason ??= result.message
      }
    }
    const isFull = length >= maxRead.length || mustStop(store, given, page.length)
    if (i + 1 === bulkLimitOf(given) || isFull) return { done, failed, reason, cursor }
  }
  return { done, failed, reason }
}

/** Changes this very job, even if a later one has its id. False if the action does not fit. */
function changeJob(store: Store, job: Job, action: JobAction): boolean | JobRefusal {
  if (action === 'retry') return retryJob(store, job)
  if (action === 'remove') {
    if (job.state === 'active') return false
    freeId(store, job)
    return removeJob(store, job)
  }
  if (action === 'promote' ? job.state !== 'delayed' : isFinal(job.state)) return false
  // A kind that takes these operations has one job with each id.
  const own = store.kind.apply(store, { op: action, id: job.id })
  if (own !== undefined) return typeof own === 'object' ? (own as JobRefusal) : true
  if (action === 'promote') moveJob(store, job, 'waiting')
  else {
    freeId(store, job)
    cancelJob(store, job)
  }
  return true
}

function freeId(store: Store, { id, number }: Job): void {
  if (findJob(store, id)?.number === number) endReservation(store, id)
}
