// Predicts the result and the effect of each operation of AlterJobs on the model.

import type { Claim, JobOperation, JobState, NewJob } from '@klamm/protocol/jobs'
import { groupOf, isFinal, type Job, type Model } from './model.ts'
import { nameOf } from './scenario.ts'

/** Stands for any refusal. */
export const refused = 'refused'

type Import = JobOperation<'importDead' | 'importEnded' | 'endMigration'>

function isImport(operation: JobOperation): operation is Import {
  return ['importDead', 'importEnded', 'endMigration'].includes(operation.op)
}

export function predict(model: Model, operation: JobOperation): unknown {
  if (isImport(operation)) return refused
  switch (operation.op) {
    case 'add':
      return add(model, operation.job)
    case 'flow':
      return addFlow(model, operation)
    case 'bulk':
      return bulk(model, operation)
    case 'change':
      return change(model, operation)
    case 'pause':
      model.isPaused = operation.isPaused
      return true
    case 'setGroup':
      return setGroup(model, operation)
    case 'setScheduler': {
      const { scheduler: definition } = operation
      const before = model.schedulers.get(definition.id)
      const ticks = before?.definition.everyMs === definition.everyMs ? before?.ticks : undefined
      // Another policy may have skipped ticks.
      if (before?.definition.missed !== definition.missed) ticks?.push(Number.NaN)
      model.schedulers.set(definition.id, { definition, ticks: ticks ?? [], last: before?.last })
      return true
    }
    case 'removeScheduler':
      return model.schedulers.delete(operation.id)
    case 'progress':
    case 'log':
      return claimed(model, operation.claim) !== undefined
    case 'step': {
      const job = claimed(model, operation.claim)
      if (job !== undefined && !job.steps.get(operation.name)?.end) endRun(model, job, operation)
      return job !== undefined
    }
    case 'endStep':
    case 'startWaits':
      return onNumberedSteps(model, operation)
    case 'wake':
      return wake(model, operation.claim)
    case 'hold':
    case 'intend':
    case 'contest':
    case 'unfinished':
    case 'locate':
    case 'yieldId':
    case 'replace':
    case 'placeScheduler':
    case 'declareSchedulers':
    case 'pauseScheduler':
    case 'subscribe':
    case 'replay':
    case 'passedOver':
    case 'runScheduler':
    case 'bullmq':
    case 'deliver':
    case 'feed':
    case 'erase':
    case 'forgetRelated':
    case 'reclaim':
    case 'registerUndo':
    case 'keepValidation':
    case 'endUndo':
    case 'write':
      return refused
    default:
      return onJob(model, operation)
  }
}

function setGroup(model: Model, { group, rules }: JobOperation<'setGroup'>): true {
  model.groupRules.set(group, rules)
  model.starts.delete(group)
  model.groupChanged(group)
  return true
}

function onNumberedSteps(model: Model, operation: JobOperation<'endStep' | 'startWaits'>) {
  const job = claimed(model, operation.claim)
  if (job === undefined) return false
  const earlier = operation.op === 'endStep' ? job.steps.get(operation.name) : undefined
  if (earlier?.end) return { order: earlier.orders?.[0] }
  job.ends ??= 0
  if (operation.op === 'endStep') return endRun(model, job, operation)
  model.startWaits(job, operation.waits)
  return { ends: job.ends }
}

type RunEnd = Pick<JobOperation<'endStep'>, 'name' | 'value' | 'failure'>

function endRun(model: Model, job: Job, { name, value, failure }: RunEnd) {
  if (job.ends !== undefined) model.endDueWaits(job)
  if (failure?.backoff !== undefined) {
    const { delayMs, maxDelayMs } = failure.backoff
    const made = job.steps.get(name)?.retry?.attemptsMade ?? 0
    const retryInMs = Math.min(maxDelayMs, delayMs * 2 ** made)
    const retry = { attemptsMade: made + 1, at: model.stepDueMs(job, name, retryInMs) }
    job.steps.set(name, { kind: 'run', retry, earliest: model.nowMs + retryInMs })
    model.totals.failed += 1
    return { retryInMs }
  }
  job.steps.set(name, model.ended(job, { kind: 'run' }, { value }))
  if (failure === undefined) {
    job.attemptsMade = 0
    model.raise(job, model.versions.get(job.worker))
  } else {
    job.steps.delete(name)
    job.failures.push({ name, order: job.ends ?? 0, isFinal: failure.isFinal === true })
  }
  return { order: job.ends }
}

function wake(model: Model, [number, start]: Claim): boolean {
  const job = model.jobs.get(number)
  if (job?.start !== start || isFinal(job.state)) return false
  job.wokenStart = start
  if (job.state === 'suspended') model.resume(job)
  return true
}

type ById = JobOperation<'cancel' | 'remove' | 'retry' | 'promote' | 'update' | 'signal'>

function onJob(model: Model, operation: ById): JobState | typeof refused | boolean | null {
  const { op, id } = operation
  const latest = op === 'remove' || op === 'retry' ? model.latest.get(id) : undefined
  const job = latest ?? model.current(id)
  if (operation.op === 'cancel') model.reservations.delete(operation.id)
  if (job === undefined) return operation.op === 'cancel' ? null : false
  const { state } = job
  model.touched.add(job)
  if ('only' in operation && (operation.only ?? state) !== state) return false
  switch (operation.op) {
    case 'cancel':
      for (const each of model.unfinished(id)) model.finish(each, 'cancelled')
      return state
    case 'remove':
      return state === 'active' ? refused : remove(model, job)
    case 'retry':
      return retry(model, job)
    case 'promote':
      if (state === 'delayed') model.move(job, 'waiting')
      return state === 'delayed'
    case 'update':
      return update(model, job, operation)
    case 'signal':
      return model.unfinished(id).filter(each => signal(model, each, operation)).length > 0
  }
}

function signal(model: Model, job: Job, { name, value }: JobOperation<'signal'>): boolean {
  const step = job.steps.get(name)
  if (job.signals.has(name) || step?.end !== undefined) return false
  if (job.ends !== undefined && step?.until !== undefined && step.until <= model.nowMs) return false
  model.touched.add(job)
  if (step === undefined) job.signals.set(name, value)
  else model.endWait(job, step, { value })
  return true
}

function claimed(model: Model, [number, start]: Claim): Job | undefined {
  const job = model.jobs.get(number)
  if (job !== undefined) model.touched.add(job)
  return job?.state === 'active' && job.start === start ? job : undefined
}

function add(model: Model, given: NewJob): boolean {
  const earlier = model.latest.get(given.id)
  const reservation = model.reservations.get(given.id)
  if (given.dedup && reservation !== undefined) {
    const { window } = reservation
    reservation.sinceMs = Math.min(reservation.sinceMs, model.nowMs)
    if (window !== 'finished' && model.nowMs < reservation.sinceMs + window) return false
    if (earlier !== undefined && !isFinal(earlier.state)) return false
  }
  if (given.debounce !== undefined) {
    model.addDebounced(given, given.debounce)
    return true
  }
  if (given.dedup !== undefined) model.makeWayFor(given.id, given.dedup === 0)
  model.create(given)
  return true
}

function addFlow(model: Model, { nodes }: JobOperation<'flow'>): true {
  for (const { topic, partition, job, runsAfterFailure, ...node } of nodes) {
    const links = { runsAfterFailure, dependsOn: node.dependsOn.map(i => nodes[i]?.job.id ?? '') }
    if (nameOf({ topic, partition }) === nameOf(model.place)) model.create(job, links)
    else model.mail.linked.set(job.id, { topic, partition, job, ...links })
  }
  return true
}

function remove(model: Model, job: Job): true {
  if (model.latest.get(job.id) === job) model.reservations.delete(job.id)
  model.delete(job)
  return true
}

function retry(model: Model, job: Job): boolean | typeof refused {
  if (!isFinal(job.state)) return false
  if (job.debouncedAt !== undefined && model.latest.get(job.id) !== job) return refused
  if (job.isSuperseded) return refused
  const dependencies = [...job.dependencies.values()]
  if (!job.runsAfterFailure && dependencies.some(({ ending }) => ending?.isDeleted)) return refused
  for (const [name, { end, child, topic }] of job.steps) {
    if (child !== undefined && end?.hasFailed) job.former ??= { child, topic }
    if (job.state === 'completed' || end?.hasFailed) job.steps.delete(name)
  }
  if (job.state === 'completed') Object.assign(job, { failures: [], former: undefined })
  for (const each of dependencies) {
    const suffices = job.runsAfterFailure || (each.ending?.state ?? 'completed') === 'completed'
    if (suffices && !each.isRetried) continue
    Object.assign(each, { ending: undefined, isReopened: true, isRetried: false })
  }
  const { retries, endings } = model.mail
  retries.set(job.id, [...(retries.get(job.id) ?? []), endings.get(job.id)?.length ?? 0])
  Object.assign(job, { order: 0, attemptsMade: 0, isSuspect: false, continues: false })
  Object.assign(job, { result: undefined, runAt: undefined, isReplaced: false, behind: undefined })
  job.isEarlier ||= model.latest.get(job.id) !== job
  if (job.hasWindow && model.latest.get(job.id) === job && !model.reservations.has(job.id))
    model.reservations.set(job.id, { window: 'finished', sinceMs: job.addedAt })
  model.move(job, dependencies.every(({ ending }) => ending) ? 'waiting' : 'blocked')
  return true
}

function update(model: Model, job: Job, { data, rules, runAt }: JobOperation<'update'>) {
  if (runAt !== undefined && job.state !== 'waiting' && job.state !== 'delayed') return refused
  job.data = data ?? job.data
  model.raise(job, rules?.version)
  job.rules = { ...job.rules, ...rules, version: job.rules.version }
  if (runAt !== undefined && runAt > model.nowMs) {
    model.move(job, 'delayed', runAt)
    job.isBackingOff = false
    if (!job.holdsKey) job.order = 0
  } else if (runAt !== undefined || job.state === 'waiting') model.move(job, 'waiting')
  return true
}

function bulk(model: Model, { action, state, group, until = model.nowMs }: JobOperation<'bulk'>) {
  const chosen = [...model.jobs.values()]
    .filter(job => job.state === state && (group ?? groupOf(job)) === groupOf(job))
    .filter(job => (isFinal(state) ? job.at : job.addedAt) <= until)
    .sort((a, b) => a.at - b.at)
  // Removing a job can unblock the next one.
  const count = chosen.filter(
    job => job.state === state && (action === 'remove' ? remove : retry)(model, job) === true,
  ).length
  return { count, until }
}

/** The requests give a time only for finished jobs, and cancel only jobs with given numbers. */
function change(model: Model, { action, selection }: JobOperation<'change'>) {
  const { states, group, numbers, mark: [until, lastNumber] = [Infinity, Infinity] } = selection
  const listed = [...model.jobs.values()].filter(
    job => numbers?.includes(job.number) ?? states.includes(job.state),
  )
  listed.sort((a, b) => (numbers ? 0 : a.at - b.at) || a.number - b.number)
  const results = listed.map(job => {
    const { state, number, at } = job
    const isLate = number > lastNumber || (numbers === undefined && isFinal(state) && at > until)
    if (isLate || !states.includes(state) || (group ?? groupOf(job)) !== groupOf(job)) return false
    model.touched.add(job)
    if (action === 'retry') return retry(model, job)
    if (action === 'remove') return state !== 'active' && remove(model, job)
    if (action === 'promote' ? state !== 'delayed' : isFinal(state)) return false
    if (action === 'promote') model.move(job, 'waiting')
    else {
      if (model.latest.get(job.id) === job) model.reservations.delete(job.id)
      model.finish(job, 'cancelled')
    }
    return true
  })
  const count = (result: unknown): number => results.filter(each => each === result).length
  return { done: count(true), failed: count(refused) }
}
