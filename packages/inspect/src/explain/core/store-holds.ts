// Finds the settings of a job store that keep its jobs from starting: a pause, a limit of the queue
// or of a group, the order of a key, and the dependencies of a flow.

import {
  type StuckReason,
  stuckAcross,
  stuckInReplay,
  stuckWithoutHandler,
} from '@klamm/protocol/job-holds'
import { describeOverdue, describeStuck } from '../../state/core/stuck-text.ts'
import type { Finding } from './explanation.ts'
import { first, last, sum } from './measures.ts'
import type { HeldGroup, Observations, ObservedStore } from './observations.ts'
import { countOf, countsOf, growthOf, isBullmq, isHeldBy } from './store-measures.ts'
import {
  capitalized,
  counted,
  durationText,
  numberText,
  sentences,
  shellWord,
  subjectText,
} from './text.ts'

export function throughputText({ windowMs }: Observations, store: ObservedStore): string {
  const [added, completed] = [growthOf(store, 'added'), growthOf(store, 'completed')]
  const waiting = numberText(countOf(store, 'waiting'))
  return `In ${durationText(windowMs)}, ${counted(added, 'job')} arrived and ${numberText(completed)} completed. Waiting: ${waiting}, running: ${numberText(countOf(store, 'active'))}.`
}

export function pausedQueue(observed: Observations, store: ObservedStore): Finding | undefined {
  const partitions = last(store.samples)
  const paused = partitions.filter(({ isPaused }) => isPaused).length
  if (paused === 0) return undefined
  const part =
    paused < partitions.length ? ` in ${paused} of its ${partitions.length} partitions` : ''
  return {
    code: 'paused',
    severity: 'warning',
    summary: `${capitalized(subjectText(observed))} is paused${part}, so no job starts.`,
    evidence: [throughputText(observed, store)],
    nextStep: `\`klamm queue resume ${shellWord(observed.name)}\` lets the workers start jobs again.`,
  }
}

/** After a rollback, or while a deploy has replaced the producers but no worker. */
export function tooNewJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const partitions = last(store.samples)
  const jobs = sum(partitions, ({ tooNew }) => tooNew?.jobs ?? 0)
  if (jobs === 0) return undefined
  const needed = Math.max(...partitions.map(({ tooNew }) => tooNew?.version ?? 0))
  const versions = partitions.flatMap(({ workers }) => workers.map(({ version = 0 }) => version))
  const highest = versions.reduce((a, b) => Math.max(a, b), 0)
  return {
    code: 'no_members',
    severity: 'problem',
    summary: `${counted(jobs, 'job')} of ${subjectText(observed)} ${jobs === 1 ? 'waits' : 'wait'} for a worker of a higher version.`,
    evidence: [
      `The jobs have versions up to ${needed}, and the workers ${highest === 0 ? 'have none' : `up to ${highest}`}.`,
      ...partitions
        .flatMap(({ stuck }) => stuck?.jobId ?? [])
        .slice(0, 1)
        .map(id => `Job ${JSON.stringify(id)} is one of them.`),
      throughputText(observed, store),
    ],
    nextStep: `Deploy a worker whose queue has the option \`version: ${needed}\` or higher. The jobs use no attempt until then.`,
  }
}

/** After a deploy that has deleted or renamed a job of a definition. */
export function unhandledJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const stuck = stuckWithoutHandler(last(store.samples))
  if (stuck === undefined) return undefined
  const { text, remedy, jobs, names } = describeStuck(stuck)
  const name = shellWord(names?.[0]?.name ?? 'NAME')
  return {
    code: 'no_members',
    severity: 'problem',
    summary: `${counted(jobs, 'job')} of ${subjectText(observed)} ${jobs === 1 ? 'waits' : 'wait'} for a worker with a handler.`,
    evidence: [text, throughputText(observed, store)],
    nextStep: `${remedy} \`klamm queue remove ${shellWord(observed.name)} --state waiting --name ${name} --yes\` removes the jobs of one name.`,
  }
}

/** While a deploy has replaced the producers but no worker, or after a rollback. */
export function rejectedJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const jobs = sum(last(store.samples), ({ invalid }) => invalid?.waiting ?? 0)
  if (jobs === 0) return undefined
  return {
    code: 'no_members',
    severity: 'problem',
    summary: `The workers' schemas reject ${counted(jobs, 'job')} of ${subjectText(observed)}.`,
    evidence: [throughputText(observed, store)],
    nextStep: 'Deploy a worker that accepts the data before schemaWait ends, or remove the jobs.',
  }
}

/** After a deploy that has changed the steps of a handler. */
export function heldInReplay(observed: Observations, store: ObservedStore): Finding | undefined {
  const stuck = stuckInReplay(last(store.samples))
  if (stuck === undefined) return undefined
  const { text, remedy, jobs } = describeStuck(stuck)
  return {
    code: 'no_members',
    severity: 'problem',
    summary: `Workers cannot replay ${counted(jobs, 'job')} of ${subjectText(observed)}.`,
    evidence: [text, throughputText(observed, store)],
    nextStep: remedy,
  }
}

/** After a rollback to a build without the option `state`. */
export function statelessWorkers(
  observed: Observations,
  store: ObservedStore,
): Finding | undefined {
  if (!isHeldBy(store, 'state')) return undefined
  return {
    code: 'no_members',
    severity: 'problem',
    summary: `${capitalized(subjectText(observed))} has state, but its workers do not, so they get no jobs.`,
    evidence: [throughputText(observed, store)],
    nextStep:
      'Deploy a worker whose queue has the option `state`. The jobs use no attempt until then.',
  }
}

/** The reasons of the brokers' verdict that no other finding has. */
const stuckCodes: Partial<Record<StuckReason, Finding['code']>> = {
  full_disk: 'blocked',
  quorum: 'blocked',
  hanging: 'stalled',
  unclaimed: 'stalled',
  group_hanging: 'stalled',
  group_failing: 'ordered',
}

export function stuckJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const stuck = stuckAcross(last(store.samples), observed.nowMs)
  const code = stuck && stuckCodes[stuck.reason]
  if (stuck === undefined || code === undefined) return undefined
  const held = last(store.samples).find(each => each.heldAfterCrash)?.heldAfterCrash
  const { label, text, remedy } = describeStuck(stuck, held)
  const running = stuck.reason === 'hanging' ? longestRunningText(observed, store) : []
  return {
    code,
    severity: 'problem',
    summary: `${capitalized(subjectText(observed))} is stuck: ${label}.`,
    evidence: [text, ...running, throughputText(observed, store)],
    nextStep: remedy,
  }
}

export function hangingJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const partitions = last(store.samples)
  const overdue = describeOverdue({
    overdue: partitions.reduce((jobs, each) => jobs + (each.overdue ?? 0), 0),
    stuck: stuckAcross(partitions, observed.nowMs),
  })
  if (overdue === undefined) return undefined
  return {
    code: 'stalled',
    severity: 'problem',
    summary: `${capitalized(subjectText(observed))} has ${overdue.label}.`,
    evidence: [
      overdue.text,
      ...longestRunningText(observed, store),
      throughputText(observed, store),
    ],
    nextStep: overdue.remedy,
  }
}

export function fullOutbox(observed: Observations, store: ObservedStore): Finding | undefined {
  if (!isHeldBy(store, 'outbox')) return undefined
  const messages = sum(last(store.samples), ({ outbox }) => outbox)
  const isStuck = stuckAcross(last(store.samples), observed.nowMs)?.reason === 'outbox'
  return {
    code: 'blocked',
    severity: isStuck ? 'problem' : 'warning',
    summary: `Jobs of ${subjectText(observed)} do not start because its outbox is full: the jobs that it has enqueued have not reached their queues.`,
    evidence: [`The outbox has ${counted(messages, 'message')}.`, throughputText(observed, store)],
    nextStep:
      'Run `klamm cluster health`: the queues that its jobs enqueue to must be writable. More workers do not help.',
  }
}

const bullmqChanges = {
  rate: "raise it with `setGlobalRateLimit`, or the workers' option `limiter`",
  concurrency: 'raise it with `setGlobalConcurrency`, or `klamm queue alter` if that has set it',
}

export function queueLimit(observed: Observations, store: ObservedStore): Finding | undefined {
  const reason = (['rate', 'concurrency'] as const).find(each => isHeldBy(store, each))
  if (reason === undefined) return undefined
  const own = last(store.samples)[0]?.limits
  const { limiter, concurrency } = own
    ? { ...own, limiter: own.rate && { max: own.rate.max, duration: own.rate.windowMs } }
    : (store.limits ?? {})
  const [option, limit] =
    reason === 'rate'
      ? ['limiter', `rate limit${limiter ? ` of ${rateText(limiter)}` : ''}`]
      : ['concurrency', `concurrency${concurrency ? ` of ${numberText(concurrency)}` : ''}`]
  const running = reason === 'rate' ? [] : longestRunningText(observed, store)
  const change = isBullmq(store)
    ? bullmqChanges[reason]
    : `raise the \`${option}\` option of the queue`
  return {
    code: 'quota',
    severity: 'warning',
    summary: `Jobs of ${subjectText(observed)} are delayed by its ${limit}.`,
    evidence: [throughputText(observed, store), ...running],
    nextStep: `If the limit is not intended, ${change}. More workers do not help.`,
  }
}

export function longestRunningText({ nowMs }: Observations, store: ObservedStore): string[] {
  const job = store.oldestActive
  if (job === undefined) return []
  const ms = Math.max(0, nowMs - job.startedAt)
  return [`Job ${job.id} has been running on worker ${job.worker} for ${durationText(ms)}.`]
}

/**
 * Groups that are at their limits while other jobs keep the workers busy are normal. A paused group
 * is always reported, because its jobs never start on their own.
 */
export function heldGroups(observed: Observations, store: ObservedStore): Finding[] {
  const queue = shellWord(observed.name)
  const subject = subjectText(observed)
  const having = (...reasons: HeldGroup['heldBy'][]): HeldGroup[] =>
    store.heldGroups.filter(({ heldBy }) => reasons.includes(heldBy))
  const paused = having('pause')
  const found: Finding[] = []
  if (paused.length > 0) {
    found.push({
      code: 'paused',
      severity: 'warning',
      summary: `Jobs of ${subject} do not start because their tenant is paused.`,
      evidence: sentences(paused, groupText),
      nextStep: `\`klamm queue resume ${queue} --tenant TENANT\` lets the jobs of a tenant start again.`,
    })
  }
  if (!isHeldBy(store, 'groups')) return found
  const held = having('concurrency', 'rate', 'order')
  if (held.length === 0 && found.length > 0) return found
  const evidence = [throughputText(observed, store), ...sentences(held, groupText)]
  const limited: Finding =
    store.limits?.ordered || having('order').length > 0
      ? {
          code: 'ordered',
          severity: 'warning',
          summary: `Each waiting job of ${subject} is behind an unfinished job with the same key.`,
          evidence: [...evidence, ...longestRunningText(observed, store)],
          nextStep: `\`klamm queue jobs ${queue} --group KEY\` shows the jobs of a key. More workers do not help.`,
        }
      : {
          code: 'quota',
          severity: 'warning',
          summary: `Jobs of ${subject} are delayed by the limits of their tenants.`,
          evidence,
          nextStep: `\`klamm queue tenants ${queue}\` shows the limits, and \`klamm queue set-tenant\` changes them. More workers do not help.`,
        }
  return [...found, limited]
}

function groupText({ id, waiting, active, heldBy }: HeldGroup): string {
  const jobs = counted(waiting, 'waiting job')
  return {
    pause: `Tenant ${id} is paused, with ${jobs}.`,
    concurrency: `Tenant ${id} is at its concurrency, with ${numberText(active)} running and ${jobs}.`,
    rate: `Tenant ${id} is at its rate limit, with ${jobs}.`,
    order: `Key ${id} has ${jobs} behind one that ${active > 0 ? 'is running' : 'waits for a retry or a step'}.`,
    version: `Tenant ${id} has ${jobs}, of which the next needs a newer worker.`,
  }[heldBy]
}

/** Reported if jobs were blocked for the whole window, and the oldest is still the same. */
export function blockedJobs(observed: Observations, store: ObservedStore): Finding | undefined {
  const blocked = countsOf(store, 'blocked')
  const job = store.oldestBlocked
  if (job === undefined || first(blocked) === 0) return undefined
  const ageMs = observed.nowMs - job.addedAt
  const [dependency] = job.waitsFor
  if (ageMs < observed.windowMs || dependency === undefined) return undefined
  const count = last(blocked)
  return {
    code: 'blocked',
    severity: 'warning',
    summary: `${counted(count, 'job')} of ${subjectText(observed)} ${count === 1 ? 'waits' : 'wait'} for dependencies.`,
    evidence: [
      `The oldest, ${job.id}, was added ${durationText(ageMs)} ago.`,
      ...sentences(job.waitsFor, ({ id, queue }) => `It waits for job ${id} of queue ${queue}.`),
    ],
    nextStep: `\`klamm queue flow ${shellWord(observed.name)} JOB\` shows the flow of a job, and \`klamm explain queue ${shellWord(dependency.queue)}\` why the dependency has not finished.`,
  }
}

function rateText({ max, duration }: { max: number; duration: number }): string {
  return `${counted(max, 'job')} in ${durationText(duration)}`
}
