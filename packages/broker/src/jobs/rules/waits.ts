// The steps for which a job waits: sleeps, signals and invoked jobs. They end whether the job is
// suspended or its handler is running.

import {
  type JobOperations,
  type JobRefusal,
  jobLimits,
  type StepWait,
  stepStartOf,
} from '@klamm/protocol/jobs'
import { deleteFormerChild, readFormerChild } from '../state/former-children.ts'
import { extrasOf, isFinal, type Job, never, readJob, saveJob } from '../state/job.ts'
import { post } from '../state/outbox.ts'
import {
  countSignals,
  firstSignalled,
  isResendable,
  keepSignal,
  takeSignal,
  type UnreadSignal,
} from '../state/signal-rows.ts'
import { endStepHold, moveJob, raiseVersion } from '../state/states.ts'
import {
  addDeadline,
  charge,
  deleteStep,
  endDueWaits,
  endWait,
  isNumbered,
  isOpen,
  isRetrying,
  keepMode,
  lengthOfEvents,
  limitRefusal,
  maxNamedWaits,
  nextOrder,
  numberEnds,
  putStep,
  readStep,
  renewAttempts,
  type StepRow,
  stepRowsOf,
} from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { isUndoing } from '../state/undo-rows.ts'
import type { Worker } from '../state/workers.ts'
import { quoted } from '../table/core/key-parts.ts'
import { sizeRefusal } from './adding.ts'
import { deadlockRefusal } from './effects.ts'
import { noteProgress } from './last-error.ts'
import { checkJump, stepDueMs } from './step-times.ts'

/**
 * A handler that seemed to wait may be awaiting something else, and go on after its job was
 * suspended. Its worker then wakes the job. If that worker is gone within `watchMs`, another one
 * has to find out. The first check comes after `firstCheckMs`, and each next one 4 times as late.
 */
const [firstCheckMs, watchMs] = [10_000, 160_000]

/** Why an active job cannot start these waits. */
export function waitsRefusal(
  store: Store,
  job: Job,
  waits: readonly StepWait[],
): JobRefusal | undefined {
  const added = waits.filter(({ name }) => readStep(store, job, name) === undefined)
  let length = 0
  for (const wait of added) {
    if (wait.kind === 'event') length += lengthOfEvents(wait.events)
    const tooLarge = wait.kind === 'invoke' ? sizeRefusal(store, wait.job) : undefined
    const refusal = tooLarge ?? deadlockRefusal(store, job, wait)
    if (refusal !== undefined) return refusal
  }
  return limitRefusal(job, added.length, length)
}

/** Whether one of these waits would add a job. */
export function invokesJob(store: Store, job: Job, waits: readonly StepWait[]): boolean {
  return waits.some(({ kind, name }) => kind === 'invoke' && !readStep(store, job, name))
}

/** With `diskRefusal`, only the waits that add no job start. */
export function startWaits(
  store: Store,
  job: Job,
  given: readonly StepWait[],
  diskRefusal?: JobRefusal,
): JobOperations['startWaits'][1] | JobRefusal {
  const refusal = waitsRefusal(store, job, given)
  if (refusal !== undefined) return refusal
  const invokes = invokesJob(store, job, given)
  const noSpace = invokes ? diskRefusal : undefined
  const waits = noSpace === undefined ? given : given.filter(({ kind }) => kind !== 'invoke')
  if (noSpace !== undefined) store.workers.needSpace.add(job.number)
  else if (invokes) store.workers.needSpace.delete(job.number)
  numberEnds(job)
  const ended = endDueWaits(store, job)
  startAll(store, job, waits, store.workers.of(job.number))
  ended.push(...endDueWaits(store, job))
  saveJob(store, job)
  const { stepEnds: ends = 0, stepsDueAt } = extrasOf(job)
  const due = ended.slice(0, maxNamedWaits).map(({ name, order = 0 }) => [name, order] as const)
  return { ends, dueInMs: stepsDueAt && stepsDueAt - store.nowMs, due, noSpace }
}

/** Starts the waits that are new. If one has ended meanwhile, the job is waiting at once. */
export function suspendJob(
  store: Store,
  job: Job,
  waits: readonly StepWait[],
  worker: Worker,
): void {
  const { nowMs } = store
  const extras = extrasOf(job)
  if (waits.some(({ after }) => after !== undefined)) numberEnds(job)
  const deadline = startAll(store, job, waits, worker)
  if (isNumbered(job)) extras.hasSuspended = true
  const isBackOff = ({ kind, name }: StepWait): boolean =>
    kind === 'stored' && isRetrying(readStep(store, job, name))
  extras.retriesStep = waits.some(isBackOff) || undefined
  if (deadline <= nowMs || extras.wake?.[0] === job.start) resumeJob(store, job)
  else {
    const at = isNumbered(job) ? Math.min(deadline, nowMs + firstCheckMs) : deadline
    extras.watch = at < deadline ? [worker.id, nowMs, deadline] : undefined
    moveJob(store, job, 'suspended', at)
  }
}

/** Handles the timer of a suspended job: its deadline, or a check of the worker that had it. */
export function runJobTimer(store: Store, job: Job): void {
  const { nowMs, workers } = store
  const extras = extrasOf(job)
  const [worker = '', suspendedAt = 0, deadline = 0] = extras.watch ?? []
  const isConnected = (each: Worker | undefined): boolean => each?.isDisconnected === false
  const isWatched = isConnected(workers.byId.get(worker))
  if (deadline <= nowMs || (!isWatched && [...workers.byId.values()].some(isConnected))) {
    resumeJob(store, job)
    return
  }
  const ageMs = Math.max(firstCheckMs, nowMs - suspendedAt)
  const at = isWatched && ageMs >= watchMs ? deadline : Math.min(deadline, nowMs + 3 * ageMs)
  if (at === deadline) extras.watch = undefined
  moveJob(store, job, 'suspended', at)
}

/** Handles the timer of a step. A job whose deadline has moved is replayed, and waits again. */
export function runStepTimer(store: Store, key: string, value: string): void {
  const job = checkJump(store, key, value)
  if (job?.state === 'suspended') resumeJob(store, job)
  else if (job !== undefined) saveJob(store, job)
}

/** The request may overtake the outcome that suspends or holds the job. */
export function wakeJob(store: Store, given: JobOperations['wake'][0]): boolean {
  const [number, start] = given.claim
  const job = readJob(store, number)
  if (job === undefined || isFinal(job.state)) return false
  // Other workers may have tried a held job since.
  if (job.start !== start && job.extras?.stepHold === undefined) return false
  const { patienceMs, overtaking } = given
  extrasOf(job).wake = overtaking ? [job.start, patienceMs, overtaking] : [job.start, patienceMs]
  endStepHold(store, job)
  if (job.state === 'suspended') resumeJob(store, job)
  else saveJob(store, job)
  return true
}

/**
 * Ends the oldest open wait for the signal, or keeps the signal for a later one. A name is accepted
 * once, unless the sender `repeats` it or a wait has had it as its `event` or among its `events`.
 */
export function signalJob(
  store: Store,
  job: Job,
  name: string,
  value: string,
  repeats: boolean,
): boolean | JobRefusal {
  if (isFinal(job.state) || isUndoing(job)) return false
  const steps = stepsOfSignal(store, job, name)
  const isLate = ({ until = never }: StepRow): boolean => isNumbered(job) && until <= store.nowMs
  const step = steps.find(each => each.kind === 'event' && isOpen(each) && !isLate(each))
  const unread = step === undefined ? countSignals(store, job, name) : 0
  const isOnlyOne = unread === 1 && steps.length === 0 && !repeats && !job.extras?.eventWaits
  const replaces = isOnlyOne && isResendable(store, job, name)
  const isUsed = !replaces && step === undefined && unread + steps.length > 0
  if (isUsed && !repeats && !steps.some(({ event, events }) => events || event === name))
    return false
  if (unread >= jobLimits.unreadSignals) {
    const problem = `has reached the limit of ${unread} unread signals named ${quoted(name)}`
    const message = `job ${job.id} ${problem}; send this one again when the job has read some`
    return { refused: 'MESSAGE_TOO_LARGE', message }
  }
  const refusal = limitRefusal(job, step === undefined ? 1 : 0, value.length)
  if (refusal !== undefined) return refusal
  if (step !== undefined) deliver(store, job, step, signalEnd(step, name, value))
  else {
    if (replaces) charge(job, -1, -(takeSignal(store, job, name)?.value.length ?? 0))
    keepSignal(store, job, name, value)
    saveJob(store, job)
  }
  return true
}

function signalEnd(
  { events }: StepRow,
  event: string,
  value: string,
): Pick<StepRow, 'value' | 'event'> {
  return events === undefined ? { value } : { value, event }
}

/** Removes the unread signal that ends this new wait, if there is one. */
function takeSignalFor(
  store: Store,
  job: Job,
  wait: StepWait & { kind: 'event' },
): UnreadSignal | undefined {
  const inherited = replaceWaits(store, job, wait)
  if (inherited !== undefined) return inherited
  const name = wait.events ? firstSignalled(store, job, wait.events) : (wait.event ?? wait.name)
  return name === undefined ? undefined : takeSignal(store, job, name)
}

/** Deletes the open waits that this one replaces, and returns the first signal of the others. */
function replaceWaits(
  store: Store,
  job: Job,
  wait: StepWait & { kind: 'event' },
): UnreadSignal | undefined {
  if (!wait.replaces?.length) return undefined
  const wanted = wait.events ?? [wait.event ?? wait.name]
  let signal: UnreadSignal | undefined
  for (const removed of wait.replaces) {
    const step = readStep(store, job, removed)
    if (step?.kind !== 'event' || step.isReplaced) continue
    const events = step.event === undefined ? (step.events ?? [step.name]) : [step.event]
    const name = events.find(each => wanted.includes(each))
    if (name === undefined) continue
    if (isOpen(step)) deleteStep(store, job, step)
    else if (step.value !== undefined && signal === undefined) {
      // It is older than all unread signals, and is charged like one.
      signal = { name, number: (step.order ?? 0) - never, value: step.value }
      charge(job, 1, step.value.length)
      putStep(store, job, { ...step, isReplaced: true }, step)
    }
  }
  return signal
}

/** The steps that have this event or, without an event, this name. Oldest first. */
function stepsOfSignal(store: Store, job: Job, name: string): StepRow[] {
  if (!job.extras?.eventWaits) return [readStep(store, job, name) ?? []].flat()
  store.rows.charge(job.length)
  return stepRowsOf(store, job)
    .filter(step => step.events?.includes(name) ?? (step.event ?? step.name) === name)
    .filter(step => step.failedAt === undefined)
    .sort((a, b) => (a.turn ?? 0) - (b.turn ?? 0))
}

/** Ends a wait from outside the job. */
export function deliver(
  store: Store,
  job: Job,
  step: StepRow,
  end: Pick<StepRow, 'value' | 'error' | 'thrown' | 'event' | 'isUncounted'>,
): void {
  if (isNumbered(job)) {
    endDueWaits(store, job)
    store.workers.notifyOfStep(job.number)
  }
  endWait(store, job, step, end)
  if (job.state === 'suspended') resumeJob(store, job)
  else saveJob(store, job)
}

function resumeJob(store: Store, job: Job): void {
  endDueWaits(store, job)
  extrasOf(job).watch = undefined
  moveJob(store, job, 'waiting')
}

/** Returns the first time at which one of the waits is over, as far as that is known. */
function startAll(
  store: Store,
  job: Job,
  waits: readonly StepWait[],
  worker: Worker | undefined,
): number {
  if (isNumbered(job)) endDueWaits(store, job)
  let deadline = never
  const signalled: (UnreadSignal & { readonly step: StepRow })[] = []
  for (const wait of waits) {
    const stored = readStep(store, job, wait.name)
    const isNewEvent = stored === undefined && wait.kind === 'event'
    const signal = isNewEvent ? takeSignalFor(store, job, wait) : undefined
    const started = isNewEvent && signal !== undefined ? { ...wait, ms: undefined } : wait
    const step = stored ?? startWait(store, job, started, worker?.version)
    if (step === undefined || !isOpen(step)) deadline = 0
    else if (signal !== undefined) signalled.push({ ...signal, step })
    else deadline = Math.min(deadline, step.until ?? step.retryAt ?? never)
  }
  // The earlier signal wins a race, as it would have if the job had been waiting already.
  signalled.sort((a, b) => a.number - b.number)
  for (const { step, name, value } of signalled) {
    charge(job, -1, -value.length)
    endWait(store, job, step, signalEnd(step, name, value))
  }
  return signalled.length > 0 ? 0 : deadline
}

function startWait(store: Store, job: Job, wait: StepWait, version = 0): StepRow | undefined {
  if (wait.kind === 'stored') return undefined
  const { nowMs } = store
  const { name, kind } = wait
  const step = { ...stepStartOf(wait), kind, startedAt: nowMs }
  renewAttempts(job)
  noteProgress(store, job)
  raiseVersion(store, job, version)
  keepMode(job, wait)
  if (wait.kind === 'invoke') return putStep(store, job, { ...step, ...invoke(store, job, wait) })
  if (wait.kind === 'event' && (wait.event ?? wait.events) !== undefined) {
    const extras = extrasOf(job)
    extras.eventWaits = (extras.eventWaits ?? 0) + 1
    Object.assign(step, { event: wait.event, events: wait.events, turn: extras.eventWaits })
  }
  if (wait.ms === undefined) return putStep(store, job, step)
  const dueMs = (wait.kind === 'sleep' && wait.until) || stepDueMs(store, job, name, wait.ms)
  const until = Math.min(dueMs, never)
  addDeadline(job, name, until)
  return putStep(store, job, { ...step, until })
}

/** Adds the child, or goes back to the one that the step had before the job was retried. */
function invoke(store: Store, job: Job, wait: StepWait & { kind: 'invoke' }): Partial<StepRow> {
  const { name, topic, partition, job: given } = wait
  const parent = { ...store.address, id: job.id, number: job.number, step: name }
  if (given.dedup !== undefined) extrasOf(job).invokesChosenIds = true
  const { child, completed } = readFormerChild(store, job, name) ?? {}
  if (child !== undefined) deleteFormerChild(store, job, name)
  if (child?.topic !== topic || (given.dedup !== undefined && given.id !== child.id)) {
    post(store, wait, { kind: 'job', job: given, links: { parent } })
    return { child: { topic, partition, id: given.id } }
  }
  if (completed !== undefined) {
    return { child, ...completed, isUncounted: true, endedAt: store.nowMs, order: nextOrder(job) }
  }
  const fresh = { topic, partition, job: given }
  post(store, child, { kind: 'resumeChild', parent, id: child.id, fresh })
  return { child }
}
