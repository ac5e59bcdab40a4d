// Judges the changes that a store makes outside of AlterJobs: each needs a cause that the model
// knows of. The model then makes the change in its own way.

import { murmur2, partitionOfHash } from '@klamm/base'
import type {
  JobAddress,
  JobOutcome,
  JobRate,
  JobStep,
  NewJob,
  StepWait,
} from '@klamm/protocol/jobs'
import { demand } from '../violation.ts'
import {
  type Ending,
  groupOf,
  isFinal,
  type Job,
  type Model,
  type Step,
  versionOf,
} from './model.ts'
import { nameOf, places } from './scenario.ts'
import type { JobRow, StoredRows } from './stored-rows.ts'

/** What a worker has sent and received. Times are virtual. */
export interface WorkerRecord {
  /** By `${claim}`. */
  readonly outcomes: Map<string, JobOutcome>
  readonly received: Set<string>
  /** When it sent the last request that a leader has certainly seen. */
  renewedMs: number
  /** Set once it has left, or has sent a list of its claims that may arrive late. */
  mayRelease: boolean
}

export interface Evidence {
  readonly rows: StoredRows
  readonly workers: Map<string, WorkerRecord>
  /** The committed records of producers that are not jobs yet, in order. */
  readonly produced: (NewJob & { readonly orderKey: string | undefined })[]
  readonly visibleIds: Set<string>
  readonly virtualMs: () => number
  readonly hasClockJumps: boolean
}

/** The retention of the simulation's dead letter topic. */
export const deadMs = 600_000

function must(invariant: string, holds: boolean, model: Model, id: string, what: string): void {
  demand(invariant, holds, () => `${nameOf(model.place)} at ${model.nowMs}: job ${id} ${what}`)
}

function takeProduced(model: Model, produced: Evidence['produced']): NewJob {
  const [{ orderKey, ...job }] = produced.splice(0, 1) as [Evidence['produced'][number]]
  const key = model.settings.isOrdered && orderKey !== undefined ? { group: orderKey } : {}
  return { ...job, rules: { ...key, ...job.rules } }
}

/** The name of the store that a job's group belongs to. */
function homeOf({ place }: Model, { rules }: NewJob): string {
  if (rules?.group === undefined) return nameOf(place)
  const count = places.filter(({ topic }) => topic === place.topic).length
  return nameOf({ ...place, partition: partitionOfHash(murmur2(Buffer.from(rules.group)), count) })
}

export function jobPassedOn(model: Model, { produced }: Evidence, id: string): void {
  must('JOB-45', produced[0]?.id === id, model, id, 'was passed on twice, or out of order')
  const job = takeProduced(model, produced)
  const [{ passedOn }, home] = [model.mail, homeOf(model, job)]
  passedOn.set(home, [...(passedOn.get(home) ?? []), job])
}

export function jobAppeared(
  model: Model,
  { produced, visibleIds }: Evidence,
  { id }: JobRow,
): void {
  const linked = model.mail.linked.get(id)
  const [schedulerId = '', tick] = id.split(':')
  const scheduler = model.schedulers.get(schedulerId)
  const passedOn = model.mail.passedOn.get(nameOf(model.place))
  if (produced[0]?.id === id || passedOn?.[0]?.id === id) {
    const job =
      produced[0]?.id === id ? takeProduced(model, produced) : (passedOn?.shift() as NewJob)
    const isAhead = (other: Job) => !isFinal(other.state) && groupOf(other) === job.rules?.group
    const mayStay = model.settings.isOrdered && [...model.jobs.values()].some(isAhead)
    const isPlaced = mayStay || homeOf(model, job) === nameOf(model.place)
    must('JOB-45', isPlaced, model, id, 'is not in the partition of its group')
    // Its record may be in the partition that has passed it on.
    visibleIds.add(id)
    model.makeWayFor(id, false)
    model.create(job)
  } else if (scheduler !== undefined) {
    const { definition, ticks, last } = scheduler
    const { everyMs = 0, missed, skipsOverlap, name, data, rules } = definition
    const tickMs = Number(tick)
    must('JOB-5', tickMs <= model.nowMs && tickMs % everyMs === 0, model, id, 'is not a due tick')
    must('JOB-7', !ticks.includes(tickMs), model, id, 'repeats a tick')
    const isGap = missed === 'all' && tickMs > (ticks.at(-1) ?? tickMs) + everyMs
    must('JOB-8', !isGap, model, id, 'follows a tick that was left out')
    const overlaps = skipsOverlap === true && last !== undefined && !isFinal(last.state)
    must(
      'JOB-5',
      !overlaps || model.mayBeTooNew(last, rules),
      model,
      id,
      'overlaps the previous one',
    )
    const isWaiting = last?.state === 'waiting' && last.start === 0 && model.jobs.has(last.number)
    const pilesUp = missed === 'once' && isWaiting && !model.mayBeTooNew(last, rules)
    must('JOB-63', !pilesUp, model, id, 'was added beside a run that has not started')
    ticks.push(tickMs)
    scheduler.last = model.create({ id, name, data, rules })
    scheduler.last.isSkippable = missed === 'skip'
  } else {
    const isExpected = linked !== undefined && nameOf(linked) === nameOf(model.place)
    must('JOB-7', isExpected, model, id, 'has appeared twice, or without a cause')
    model.mail.linked.delete(id)
    if (linked !== undefined) model.create(linked.job, linked)
  }
}

export function jobVanished(model: Model, job: Job): void {
  const { settings, counts, nowMs } = model
  const { id, state, at } = job
  if (!isFinal(state) && job.start === 0) {
    // The scheduler's option may have changed since it added the job.
    const skips = model.schedulers.get(id.split(':')[0] ?? '')?.definition.missed === 'skip'
    if (job.isSkippable || skips) {
      model.delete(job)
      return
    }
  }
  must('JOB-2', isFinal(state), model, id, `was deleted while ${state}`)
  const isKept = (other: Job) => other.state === 'completed' || other.state === 'cancelled'
  const isExcess =
    isKept(job) &&
    counts.completed + counts.cancelled > settings.historyJobs &&
    ![...model.jobs.values()].some(other => isKept(other) && other.at < at)
  const isExpired = at + (state === 'dead' ? deadMs : settings.historyMs) <= nowMs
  must('JOB-2', isExcess || isExpired, model, id, `is ${state}, and was deleted too soon`)
  model.delete(job)
}

export function jobChanged(model: Model, evidence: Evidence, job: Job, row: JobRow): void {
  const { id } = job
  model.touched.add(job)
  takeBackJump(model, job)
  for (const [name, step] of job.steps) {
    if (step.child === undefined || step.end !== undefined) continue
    const stored = evidence.rows.step(job.number, name)
    // A cancelled job adds no child in place of its former one.
    if (stored === undefined && step.fresh && job.state === 'cancelled') job.steps.delete(name)
    if (stored?.endedAt === undefined) continue
    const [first, ...later] = model.mail.endings.get(step.child) ?? []
    const fits = ({ state, result }: Ending) =>
      (state === 'completed') === !stored.error && result === stored.value
    const ending = step.fresh ? later.find(fits) : first
    must('JOB-7', ending !== undefined, model, id, `has the end of ${step.child} too early`)
    model.endWait(job, step, { value: ending?.result, hasFailed: ending?.state !== 'completed' })
  }
  const { state } = job
  if (state === 'delayed' && row.state === state && job.isBackingOff && evidence.hasClockJumps) {
    job.at = Math.min(job.at, row.at)
  }
  if (row.state === state && row.start === job.start) return
  const change = `went from ${state} to ${row.state}`
  if (row.state === 'active') start(model, job, evidence.rows.worker(job.number) ?? '')
  else if (state === 'active') endAttempt(model, evidence, job, row)
  else if (row.state === 'waiting' && (state === 'delayed' || state === 'suspended')) {
    const at = state === 'suspended' ? Math.min(job.at, job.checkAt ?? job.at) : job.at
    must('JOB-5', at <= model.nowMs, model, id, `${change} before ${at}`)
    if (state === 'delayed') model.move(job, 'waiting')
    else model.resume(job)
  } else if (job.behind !== undefined) {
    must('JOB-21', model.mayBeTooNew(job.behind, job.rules), model, id, `${change} too early`)
    job.behind = undefined
    model.unblock(job)
  } else if (row.state === 'dead' && model.mail.deadlocked.has(id)) {
    const isHeld = model
      .jobsOf(groupOf(job))
      .some(each => each.holdsKey && each.state === 'suspended')
    must('JOB-3', isHeld && !isFinal(state), model, id, `${change} without a deadlock`)
    model.finish(job, 'dead')
  } else must(state === 'blocked' ? 'JOB-5' : 'JOB-3', false, model, id, `${change} for no reason`)
}

/** The store of a child has told its retried parent to add another one. */
export function childSuperseded(model: Model, id: string): void {
  const job = model.current(id)
  if (job === undefined) return
  const hasFailed = job.state === 'dead' || job.state === 'cancelled'
  must('STEP-21', hasFailed, model, id, `is ${job.state}, but is invoked again`)
  job.isSuperseded = true
}

export function stepChanged(model: Model, job: Job, { name, child }: JobStep): void {
  const step = job.steps.get(name)
  if (step?.fresh === undefined || step.fresh.job.id !== child?.id) return
  model.mail.linked.set(child.id, step.fresh)
  Object.assign(step, { child: child.id, fresh: undefined })
}

export function formerChildCompleted(model: Model, job: Job, value: string): void {
  const { child, completed } = JSON.parse(value) as { child: JobAddress; completed?: Step['end'] }
  const isSame = ({ state, result }: Ending) => state === 'completed' && result === completed?.value
  const hasEnded = model.mail.endings.get(child.id)?.some(isSame) === true
  must('JOB-7', hasEnded, model, job.id, `has a result of ${child.id} without a cause`)
  job.former = { child: child.id, topic: child.topic, completed }
}

/** A wait that counts from a jump of the clock is shortened by it if the clock is outvoted. */
export function takeBackJump(model: Model, job: Job): void {
  for (const [name, step] of job.steps) {
    const { end, earliest, retry, until = retry?.at } = step
    if (end || until === earliest || earliest === undefined) continue
    if (model.storedDueMs(job, name) !== earliest) continue
    if (retry === undefined) step.until = earliest
    else retry.at = earliest
    if (job.state === 'suspended') job.checkAt = model.nowMs
  }
}

export function dependencyChanged(model: Model, job: Job, ref: string, ending: Ending): void {
  const dependency = job.dependencies.get(ref) ?? { taken: 0 }
  const index = (model.mail.endings.get(ref) ?? []).findIndex(
    ({ state, result, isDeleted }, i) =>
      i >= dependency.taken &&
      state === ending.state &&
      result === ending.result &&
      isDeleted === ending.isDeleted,
  )
  must('JOB-7', index >= 0, model, job.id, `has got an end of ${ref} twice, or without a cause`)
  const isUntold = dependency.ending !== undefined && !dependency.isRetried
  const followsRetry = model.mail.retries.get(ref)?.includes(index) === true
  must('JOB-5', !(isUntold && followsRetry), model, job.id, `was not told of the retry of ${ref}`)
  Object.assign(dependency, { ending, taken: index + 1, isReopened: false, isRetried: false })
  model.touched.add(job)
  if (job.state !== 'blocked') return
  if (ending.state !== 'completed' && !job.runsAfterFailure) model.finish(job, 'dead')
  else if ([...job.dependencies.values()].every(each => each.ending)) model.unblock(job)
}

/** A job that has never started must wait for the dependency again. */
export function dependencyRetried(model: Model, job: Job, ref: string): void {
  const dependency = job.dependencies.get(ref)
  if (dependency?.ending === undefined) return
  const isRetried = model.mail.retries.get(ref)?.some(count => count >= dependency.taken) === true
  must('JOB-7', isRetried, model, job.id, `has lost the end of ${ref} without a retry`)
  model.touched.add(job)
  const isQueued = job.state === 'waiting' || (job.state === 'delayed' && !job.wasDue)
  if (job.state === 'blocked' || (isQueued && job.start === 0)) {
    dependency.ending = undefined
    if (job.state === 'waiting') job.runAt = undefined
    model.move(job, 'blocked')
  } else dependency.isRetried = true
}

function start(model: Model, job: Job, worker: string): void {
  const { settings, counts, passedBy } = model
  const { id, state } = job
  const group = groupOf(job)
  const others = model.jobsOf(group)
  must('JOB-21', !(state === 'blocked' && job.behind), model, id, 'runs beside the job before it')
  must(state === 'active' ? 'JOB-3' : 'JOB-5', state === 'waiting', model, id, `started ${state}`)
  const version = model.versions.get(worker) ?? 0
  must('JOB-20', versionOf(job) <= version, model, id, `went to a worker of version ${version}`)
  const isFull = settings.concurrency > 0 && counts.active >= settings.concurrency
  const obstacle = model.isPaused
    ? 'the queue is paused'
    : isFull
      ? `${counts.active} jobs run`
      : model.obstacleOf(group, others)
  must('JOB-5', obstacle === undefined, model, id, `started although ${obstacle}`)
  if (!job.continues) {
    countStart(model, id, undefined, settings.rate)
    countStart(model, id, group, model.rateOf(group))
  }
  // A job that continues passes those that a rate limit may be holding.
  const passesGroups = job.continues && settings.rate.max > 0
  const passesJobs = passesGroups || (job.continues && model.rateOf(group) !== undefined)
  const ahead = others
    .filter(each => each.state === 'waiting' && (!each.isSuspect || model.isOrderKey(group)))
    .filter(each => each.continues || !passesJobs)
    .filter(each => versionOf(each) <= version || model.isOrderKey(group))
    .find(({ priority, order }) => (priority - job.priority || order - job.order) < 0)
  must('JOB-6', ahead === undefined, model, id, `has overtaken ${ahead?.id}`)
  const waiting = [...model.jobs.values()].filter(each => each.state === 'waiting')
  passedBy.delete(group)
  for (const other of new Set(passesGroups ? [] : waiting.map(groupOf))) {
    if (other === group || !model.mayStart(other, version)) continue
    const passers = passedBy.get(other) ?? new Set()
    must('JOB-6', !passers.has(group), model, id, `is its group's second while "${other}" waits`)
    passedBy.set(other, passers.add(group))
  }
  job.start += 1
  job.worker = worker
  model.move(job, 'active')
}

function countStart(model: Model, id: string, group: string | undefined, rate?: JobRate): void {
  if (!rate?.max) return
  const recent = (model.starts.get(group) ?? []).filter(ms => ms > model.nowMs - rate.windowMs)
  must('JOB-5', recent.length < rate.max, model, id, `exceeds the rate of ${group ?? 'the queue'}`)
  model.starts.set(group, [...recent, model.nowMs])
}

function endAttempt(model: Model, evidence: Evidence, job: Job, row: JobRow): void {
  const { id } = job
  const claim = `${[job.number, job.start]}`
  const worker = evidence.workers.get(job.worker)
  const attempts = job.rules.attempts ?? model.settings.attempts
  if (row.settled === job.start) {
    const outcome = worker?.outcomes.get(claim)
    must('JOB-3', outcome !== undefined, model, id, 'has an outcome that its worker did not send')
    if (outcome !== undefined) applyOutcome(model, job, row, outcome, attempts)
  } else if (row.attemptsMade > job.attemptsMade) {
    const silentMs = evidence.virtualMs() - (worker?.renewedMs ?? 0)
    must('JOB-3', silentMs >= 2_000, model, id, `lost its claim ${silentMs} ms after a renewal`)
    fail(model, job)
    job.isSuspect = true
    const spare = Math.max(2, attempts) - job.attemptsMade
    if (spare < 0 || (spare === 0 && row.state === 'dead')) model.finish(job, 'dead')
    else if (job.isReplaced) model.finish(job, 'cancelled')
    else if (row.state === 'delayed') backOff(model, job, row)
    else model.move(job, 'waiting')
  } else {
    const isHeld = worker?.received.has(claim) === true && !worker.mayRelease
    must('JOB-3', row.state === 'waiting' && !isHeld, model, id, 'was taken from its worker')
    model.move(job, 'waiting')
  }
}

function applyOutcome(
  model: Model,
  job: Job,
  row: JobRow,
  outcome: JobOutcome,
  attempts: number,
): void {
  job.isSuspect &&= outcome.is === 'released'
  if (outcome.is === 'released') {
    if (job.isReplaced && !outcome.isUnstarted) model.finish(job, 'cancelled')
    else model.move(job, 'waiting')
  } else if (outcome.is === 'completed') model.finish(job, 'completed', outcome.result)
  else if (outcome.is === 'suspended') suspend(model, job, outcome.waits)
  else {
    fail(model, job)
    const isLast = outcome.isFinal || job.attemptsMade >= attempts
    repeatSteps(job, outcome.repeats ?? [], isLast)
    if (isLast) model.finish(job, 'dead')
    else if (job.isReplaced) model.finish(job, 'cancelled')
    else backOff(model, job, row)
  }
}

function fail(model: Model, job: Job): void {
  job.attemptsMade += 1
  job.continues = false
  model.totals.failed += 1
}

function backOff(model: Model, job: Job, row: JobRow): void {
  const own = job.rules.backoff
  const delayMs = own
    ? Math.min(own.maxDelayMs, own.delayMs * 2 ** (job.attemptsMade - 1))
    : model.settings.backoffMs
  // Before the verdict on a jump of its clock, a leader counts from the new time.
  const fromMs = Math.max(model.nowMs, delayMs > 0 ? Math.min(row.at - delayMs, model.clockMs) : 0)
  model.move(job, delayMs > 0 ? 'delayed' : 'waiting', fromMs + delayMs)
  job.isBackingOff = delayMs > 0
}

/** The failed steps that the next attempt runs again. Each stays visible under its name. */
function repeatSteps(job: Job, orders: readonly number[], isLast: boolean): void {
  const repeated = job.failures.filter(
    each => orders.includes(each.order) && (isLast || !each.isFinal),
  )
  job.failures = job.failures.filter(each => !repeated.includes(each))
  for (const { name } of repeated) {
    if (!job.steps.has(name)) job.steps.set(name, { kind: 'run', retry: { attemptsMade: 0 } })
  }
}

function suspend(model: Model, job: Job, waits: readonly StepWait[]): void {
  if (waits.some(({ after }) => after !== undefined)) job.ends ??= 0
  model.startWaits(job, waits)
  job.continues = job.ends !== undefined
  job.checkAt = job.continues ? model.nowMs + 10_000 : undefined
  const deadlines = waits.map(({ name }) => {
    const step = job.steps.get(name)
    return !step || step.end ? 0 : (step.until ?? step.retry?.at ?? Number.POSITIVE_INFINITY)
  })
  if (Math.min(...deadlines) <= model.nowMs || job.wokenStart === job.start) model.resume(job)
  else model.move(job, 'suspended', Math.min(...deadlines))
}
