// Why the waiting jobs of a job store do not start. This file imports nothing, because the
// console's page also knows its types.

/** `groups`: each group with a waiting job is at its limit or paused. */
export type QueueHold = 'pause' | 'concurrency' | 'rate' | 'groups' | 'version' | 'state' | 'outbox'

/**
 * The reasons for which jobs wait until somebody acts; of several, the first is reported.
 * - `paused`, `no_workers`: the queue is paused, or no worker is connected.
 * - `state`, `version`: no worker has the option `state`, or a version that is high enough.
 * - `full_disk`: the disk has no room for the jobs that handlers have enqueued or invoked.
 * - `quorum`: the jobs may have killed an instance, and the cluster cannot lose another one.
 * - `outbox`: enqueued jobs do not reach their queues.
 * - `hanging`: all running jobs are overdue.
 * - `unclaimed`: workers are connected, but take no jobs.
 * - `group_hanging`, `group_failing`, `group_paused`: the running jobs of a tenant or key are
 *   overdue, the first job of a key fails again and again, or a tenant or key is paused.
 * - `no_handler`: no worker has a handler for the jobs' names. Brokers send `unhandled` in its
 *   place.
 * - `replay`: the workers cannot replay the jobs. Brokers send `held` in its place.
 */
export const stuckReasons = [
  'paused',
  'no_workers',
  'state',
  'full_disk',
  'quorum',
  'outbox',
  'hanging',
  'unclaimed',
  'version',
  'group_hanging',
  'group_failing',
  'group_paused',
  'no_handler',
  'replay',
] as const

export type StuckReason = (typeof stuckReasons)[number]

/** Most reasons that `evidentlyStuck` does not find apply once a job has waited this long. */
export const stuckAfterMs: number = 5 * 60_000

export interface Stuck {
  readonly reason: StuckReason
  /** The jobs that wait for this reason. */
  readonly jobs: number
  /** The tenant or key; of several, one. Left out for a user who may not read the topic. */
  readonly group?: string | undefined
  /** For `version`: the id of the job that has waited longest. Left out like `group`. */
  readonly jobId?: string | undefined
  /** For `no_handler`. */
  readonly names?: UnhandledJobs['names'] | undefined
  /** For `replay`. */
  readonly steps?: HeldJobs['steps'] | undefined
}

/** A job that may have killed an instance, and waits for one that the cluster can lose. */
export interface CrashHold {
  readonly id: string
  readonly name: string
  /** When it runs on any instance, in ms since the epoch. */
  readonly until: number
}

/** How many of them a summary names. */
export const maxCrashHolds = 5

/**
 * - `missing`: the job has stored the step, but its handler has not begun it again.
 * - `added`: the job has not stored the step, and its handler does not reach an undo without it.
 */
export const holdReasons = ['missing', 'added'] as const
export type HoldReason = (typeof holdReasons)[number]

export interface StepHold {
  readonly step: string
  readonly reason: HoldReason
  /** With `missing`: the first step that the handler waits for, and the job has not stored. */
  readonly newStep?: string | undefined
  /** With `missing`: the replay has failed with this error. */
  readonly error?: string | undefined
}

export const holdErrorLength = 200

/** `old_workers`: the job has steps, and only batch workers or share consumers are connected. */
export interface JobHold {
  readonly step?: string | undefined
  readonly reason: HoldReason | 'old_workers'
  readonly newStep?: string | undefined
  readonly error?: string | undefined
}

/** A hold with an error is offered to its workers again, which notice when that time is over. */
export const trialHoldError = 'it may have won a race, so the other steps wait up to 15 minutes'

/** `cause` is a clause, and `remedy` a sentence. */
export function holdText({ step, reason, newStep, error }: JobHold): {
  cause: string
  remedy: string
} {
  if (reason === 'old_workers') {
    return {
      cause: 'no connected worker can replay steps',
      remedy: 'Start a worker that is not a batch worker or a share consumer.',
    }
  }
  const name = JSON.stringify(step)
  if (error === trialHoldError) {
    return {
      cause: `the retry has not yet called the stored step ${name}, which may have won a race`,
      remedy: 'Wait: the job continues when the handler calls the step, or within 20 minutes.',
    }
  }
  if (error !== undefined) {
    return {
      cause: `the replay fails at the stored step ${name} with ${JSON.stringify(error)}`,
      remedy:
        'Deploy a correction, or the build that has stored the step. If the error has passed, ' +
        'retry the job or wait up to an hour. If a signal was wrong, cancel the job, retry it from ' +
        'that step, and send the right one. To give the job up, cancel it; ' +
        'to skip an undo, retry it with force.',
    }
  }
  if (reason === 'added') {
    return {
      cause: `the new step ${name} keeps the handler from reaching an undo`,
      remedy:
        'Put the new step behind step.patched, or start a worker of the build that has run the job.',
    }
  }
  const waits = newStep ? `, and waits for the new step ${JSON.stringify(newStep)}` : ''
  return {
    cause: `the handler has not called the stored step ${name} again${waits}`,
    remedy:
      'Start a worker of the build that has stored the step, or keep both paths with step.patched. ' +
      'If other jobs have taken the new path, name one of its steps in the option impliedBy. ' +
      'List the step in removedSteps only if it is gone or has moved: a renamed one would run again. ' +
      "If the worker's log says that the replay fails, correct that error instead. " +
      'If the handler is only slow in an await outside steps, the job goes on by itself.',
  }
}

/** The waiting jobs that workers cannot replay. */
export interface HeldJobs {
  readonly jobs: number
  /** Up to 10, the most frequent first. Empty for a user who may not read the queue. */
  readonly steps: readonly (JobHold & { readonly name: string; readonly jobs: number })[]
}

/** Undefined if there is no such job. */
export function mergedHeld(all: readonly (HeldJobs | undefined)[]): HeldJobs | undefined {
  const jobs = all.reduce((sum, each) => sum + (each?.jobs ?? 0), 0)
  if (jobs === 0) return undefined
  const steps = new Map<string, HeldJobs['steps'][number]>()
  for (const each of all.flatMap(part => part?.steps ?? [])) {
    const key = JSON.stringify([each.name, each.step, each.reason, each.newStep, each.error])
    steps.set(key, { ...each, jobs: each.jobs + (steps.get(key)?.jobs ?? 0) })
  }
  return { jobs, steps: [...steps.values()].sort((a, b) => b.jobs - a.jobs).slice(0, maxListed) }
}

export function stuckInReplay(summaries: readonly Pick<Judged, 'held'>[]): Stuck | undefined {
  const held = mergedHeld(summaries.map(each => each.held))
  return held && { reason: 'replay', ...held }
}

/** The waiting jobs for whose names no connected worker has a handler. */
export interface UnhandledJobs {
  readonly jobs: number
  /** Up to 10, the most frequent first. Empty for a user who may not read the queue. */
  readonly names: readonly { readonly name: string; readonly jobs: number }[]
}

/** The jobs that a schema has rejected: those that wait for another one, and the dead letters. */
export type InvalidJobs = Readonly<Record<'waiting' | 'dead', number>>

const maxListed = 10

/** Undefined if there is no such job. */
export function mergedUnhandled(
  all: readonly (UnhandledJobs | undefined)[],
): UnhandledJobs | undefined {
  const jobs = all.reduce((sum, each) => sum + (each?.jobs ?? 0), 0)
  if (jobs === 0) return undefined
  const counts = new Map<string, number>()
  for (const each of all.flatMap(part => part?.names ?? [])) {
    counts.set(each.name, (counts.get(each.name) ?? 0) + each.jobs)
  }
  const most = [...counts].sort((a, b) => b[1] - a[1]).slice(0, maxListed)
  return { jobs, names: most.map(([name, count]) => ({ name, jobs: count })) }
}

export function stuckWithoutHandler(
  summaries: readonly Pick<Judged, 'unhandled'>[],
): Stuck | undefined {
  const unhandled = mergedUnhandled(summaries.map(each => each.unhandled))
  return unhandled && { reason: 'no_handler', ...unhandled }
}

interface Evidence {
  readonly isPaused: boolean
  readonly heldBy?: QueueHold | undefined
  readonly tooNew?: { readonly jobs: number } | undefined
  readonly workers: readonly unknown[]
}

/** What a summary shows by itself. `jobs` are the due ones. */
export function evidentlyStuck(summary: Evidence, jobs: number): Stuck | undefined {
  if (jobs === 0) return undefined
  if (summary.isPaused) return { reason: 'paused', jobs }
  if (summary.workers.length === 0) return { reason: 'no_workers', jobs }
  if (summary.heldBy === 'state') return { reason: 'state', jobs }
  return summary.tooNew && { reason: 'version', jobs: summary.tooNew.jobs }
}

/** The first reason among them, with all jobs that wait for it. */
export function firstStuck(all: readonly Stuck[]): Stuck | undefined {
  const reason = stuckReasons.find(each => all.some(stuck => stuck.reason === each))
  const same = all.filter(stuck => stuck.reason === reason)
  return same[0] && { ...same[0], jobs: same.reduce((sum, { jobs }) => sum + jobs, 0) }
}

/** The verdict on a queue, from the summaries of all its partitions. */
export function stuckAcross(partitions: readonly Judged[], nowMs: number): Stuck | undefined {
  const hasWorkers = partitions.some(({ workers }) => workers.length > 0)
  const hasActive = partitions.some(({ counts }) => counts.active > 0)
  const isBusy = partitions.some(({ counts, overdue = 0 }) => counts.active > overdue)
  const first = firstStuck(
    partitions.flatMap((each): Stuck | [] => {
      const stuck = each.stuck ?? evidentlyStuck(each, each.counts.waiting)
      const isRecent = nowMs - (each.oldestWaitingAt ?? nowMs) < stuckAfterMs
      // A worker reaches a partition's new leader later than the others.
      if (stuck?.reason === 'no_workers' && hasWorkers && isRecent) return []
      const lacksSlots = stuck?.reason === 'unclaimed' || stuck?.reason === 'hanging'
      if (!lacksSlots || each.heldBy === 'concurrency') return stuck ?? []
      // The jobs of other partitions may have the workers' slots.
      if (isBusy) return []
      return hasActive ? { ...stuck, reason: 'hanging' } : stuck
    }),
  )
  return first ?? stuckWithoutHandler(partitions) ?? stuckInReplay(partitions)
}

interface Judged extends Evidence {
  readonly counts: { readonly waiting: number; readonly active: number }
  readonly oldestWaitingAt?: number | undefined
  readonly stuck?: Stuck | undefined
  readonly unhandled?: UnhandledJobs | undefined
  readonly held?: HeldJobs | undefined
  readonly overdue?: number | undefined
}
