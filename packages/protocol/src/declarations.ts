// Which process decides a queue's settings and declared schedulers. Clients apply this rule to the
// settings, and the leader of partition 0 to the schedulers. Times are by that leader's clock. See
// docs/internals/design/job-store.md#declared-settings.

import { defaultDeadLetterRetentionMs } from './job-fields.ts'

export const declarationLimits = {
  /** How often a process with an open definition reports that its build is running. */
  heartbeatMs: 15_000,
  /** A build that has been silent for this long has ended. */
  sessionMs: 60_000,
  /** The builds that a leader tracks for one queue. */
  builds: 100,
  /** The declared schedulers of one queue, which change in one commit. */
  schedulers: 100,
  /** A start that is further in the future was recorded by a wrong clock. */
  clockToleranceMs: 60_000,
  /** How long a removed scheduler's pending tick is kept, and health names its removal. */
  removedMs: 7 * 86_400_000,
} as const

/** The process that has declared something. */
export interface Declarer {
  readonly process: string
  /** When it started, changed its own definition, or called `kafka.queue`. */
  readonly since: number
  /** A hash of its definition. Missing for `kafka.queue`, which sends no heartbeats. */
  readonly build?: string | undefined
  /** If the process has a worker: its start, in place of `since`. */
  readonly workerSince?: number | undefined
  /**
   * Whether only a process with a worker may replace this. `since` is then the time of the
   * declaration, and `workerSince` has the start.
   */
  readonly isOwner?: boolean | undefined
}

/** The builds that are running, as the leader of partition 0 knows them. */
export interface RunningBuilds {
  readonly now: number
  /** Those with a heartbeat within `sessionMs`, and its time. */
  readonly builds: readonly (readonly [build: string, seenAt: number])[]
  /** Whether the caller's own heartbeats have arrived for `sessionMs`, so that others' could. */
  readonly isComplete: boolean
}

export interface Declarations extends RunningBuilds {
  /** The `revision` of the queue's settings; 0 if none are recorded. */
  readonly revision: number
  readonly schedulers?: SchedulerDeclaration | undefined
  /** Those of the query's `ids` that have a scheduler in this partition. */
  readonly existing: readonly (readonly [id: string, isDeclared: boolean])[]
}

/** The declaration of a queue's schedulers that is in effect. Stored as JSON. */
export interface SchedulerDeclaration {
  readonly by: Declarer
  readonly ids: readonly string[]
  /** Why some of them could not be set. */
  readonly problems: readonly SchedulerProblem[]
  /** Whether a process of that build has had a worker. */
  readonly hadWorker?: boolean | undefined
  /** When a newer definition was opened that has no `schedulers`. */
  readonly omittedAt?: number | undefined
  /** The schedulers that were replaced or removed have added no job for a later tick. */
  readonly tickedAt: number
}

export type SchedulerProblem = readonly [id: string, problem: string]
export type SchedulerChange = readonly [id: string, change: 'added' | 'changed' | 'removed']

/** What brokers read of the JSON in the group config `klamm.declared`, besides `deadLetterMs`. */
export interface SettingsHead {
  /** Each change must raise it by 1. */
  readonly revision: number
  /** The configs of overridden settings, which change only together with the revision. */
  readonly overridden: readonly string[]
}

export const declaredConfig = 'klamm.declared'

/** Undefined for a missing or malformed value. */
export function parseSettingsHead(text: string | undefined): SettingsHead | undefined {
  if (!text) return undefined
  try {
    const head = JSON.parse(text) as SettingsHead
    const isValid = head.overridden.every(name => typeof name === 'string')
    return isValid && Number.isSafeInteger(head.revision) ? head : undefined
  } catch {
    return undefined
  }
}

/**
 * How long a job store keeps dead letters; undefined until they are removed. `retention` is the own
 * `retention.ms` of the dead letter topic. Clients create that with a default, which limits only
 * copies unless `declared`, the group config `klamm.declared`, shows that somebody has chosen it.
 */
export function deadLetterMs(
  retention: string | null | undefined,
  declared: string | null | undefined,
): number | undefined {
  const ms = Number(retention ?? -1)
  const head = Object(parseSettingsHead(declared ?? undefined))
  const isChosen = Boolean(
    head.declared?.deadLetterRetention ?? head.overrides?.deadLetterRetention,
  )
  return ms < 0 || (ms === defaultDeadLetterRetentionMs && !isChosen) ? undefined : ms
}

/** Whether a declaration by `next` replaces that by `stored`. */
export function mayReplace(
  stored: Declarer | undefined,
  next: Declarer,
  running: RunningBuilds,
): boolean {
  if (stored === undefined || stored.process === next.process) return true
  if (outranks(stored, next)) return false
  const since = stored.workerSince ?? stored.since
  return (
    outranks(next, stored) ||
    since < (next.workerSince ?? next.since) ||
    since > running.now + declarationLimits.clockToleranceMs ||
    hasEnded(stored, running)
  )
}

/** Whether `owner` decides whenever the two have started, and also while it is down. */
export function outranks(owner: Declarer | undefined, other: Declarer): boolean {
  return owner?.isOwner === true && other.workerSince === undefined
}

/** Whether no process is left of the declarer's build. False where that is unknown. */
export function hasEnded({ build }: Declarer, { builds, isComplete }: RunningBuilds): boolean {
  return isComplete && build !== undefined && !builds.some(([each]) => each === build)
}

/** Whether the declarer's build is running, and has shown that after `time`. */
export function runsAfter(by: Declarer, time: number, { builds }: RunningBuilds): boolean {
  return builds.some(([build, seenAt]) => build === by.build && seenAt > time)
}
