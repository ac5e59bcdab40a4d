// A job's steps, waits and undos in the requests of a job store.

import type { Base64, JobAddress, JobBackoff, NewJob } from './job-fields.ts'

/** Where a handler was when it began a step. A replay keeps to that. */
export interface StepStart {
  readonly name: string
  /** The `order` of the last end that the handler had got, or 0. An inserted step has none. */
  readonly after?: number | undefined
  /** The time since then, which the handler has spent outside steps, or a wait for a winner. */
  readonly gapMs?: number | undefined
  /** A hash of the handler's source, by which a replay sees a deploy. */
  readonly code?: number | undefined
  /** In place of those three: the step whose function has begun it. */
  readonly outer?: string | undefined
  /** With `outer`: the `after` of the outermost step, which has no row until it ends. */
  readonly outerAfter?: number | undefined
  /** The steps around `outer`, if any, innermost first. */
  readonly around?: readonly string[] | undefined
  /**
   * Notes for the races of a retry, which the store does not read: after a failure, the steps that
   * had no row at the end `after`, and `klamm.caughtUp` if the run has called all movable steps.
   * Earlier releases refuse a new field, and use this one only for errors in unmarked jobs.
   */
  readonly namesakes?: readonly string[] | undefined
  /** Sets `ClaimedJob.replay`, and is not stored with the step. */
  readonly replay?: 'exact' | undefined
}

export function stepStartOf(step: StepStart): StepStart {
  const { name, after, gapMs, code, outer, outerAfter, around, namesakes } = step
  return { name, after, gapMs, code, outer, outerAfter, around, namesakes }
}

/**
 * The `error` of a `StepFailure` whose `backoff` is the delay of a `DelayedError`, and uses none of
 * the step's attempts. It is no field of its own, because earlier releases refuse unknown ones.
 */
export const delayedStepError = 'the step has asked to run later'

export interface StepFailure {
  readonly error: string
  /** What the worker needs to throw the error again. The store does not read it. */
  readonly thrown?: string | undefined
  /** With `backoff`: the error's causes and stack trace, for searches. */
  readonly stack?: string | undefined
  /** A retry of the job does not repeat the step. */
  readonly isFinal?: boolean | undefined
  /** For a step with an undo: the function itself has thrown, so this call needs none. */
  readonly needsNoUndo?: boolean | undefined
  /** If set, the step has not ended: it is tried again after this back-off. */
  readonly backoff?: JobBackoff | undefined
}

/** What a job waits for. The first request with a name fixes its deadline or child. */
export type StepWait = StepStart &
  (
    | {
        readonly kind: 'sleep'
        readonly ms: number
        /** A time that takes the place of `ms`. */
        readonly until?: number | undefined
      }
    | {
        readonly kind: 'event'
        readonly ms?: number | undefined
        /** It takes the next signal of this name, in place of its own name. */
        readonly event?: string | undefined
        /** Removed waits. It takes the place of those that share an event with it. */
        readonly replaces?: readonly string[] | undefined
        /** In place of `event`: it takes the next signal with any of these names. */
        readonly events?: readonly string[] | undefined
      }
    | {
        readonly kind: 'invoke'
        readonly topic: string
        readonly partition: number
        /** As in `FlowNode`. */
        readonly partitions?: number | undefined
        readonly job: NewJob
      }
    /** A wait that has started, or the back-off of a step. */
    | { readonly kind: 'stored' }
  )

/** A repeated failure that other steps have followed. A worker replays its attempt with this. */
export interface FollowedFailure extends Pick<StepStart, 'after'>, Pick<StepFailure, 'thrown'> {
  readonly order: number
  /** The `order` of the job's last end when that attempt was over. */
  readonly lastEnd: number
  /** As the handler has seen it in that attempt. */
  readonly attemptsMade: number
  /** The refused waits and children that the retry repeats too. Their own rows are deleted. */
  readonly refused?: readonly JobStep[] | undefined
}

/** An end that has waited in vain for steps which a retry has not called again. */
export interface Overtaking {
  readonly end: string
  readonly uncalled: readonly string[]
}

/** A name occurs once for each failure that the handler has got, and at most once otherwise. */
export interface JobStep extends StepStart {
  readonly kind: 'run' | 'sleep' | 'event' | 'invoke'
  readonly startedAt: number
  /** Missing while the job waits for the step, and if it has `failedAt`. */
  readonly endedAt?: number | undefined
  /** When its function failed for good. */
  readonly failedAt?: number | undefined
  /** The number of its end or failure among those of the job, from 1. */
  readonly order?: number | undefined
  /** It began after a failure that a retry repeats, so a replay may begin it later, or never. */
  readonly mayMove?: boolean | undefined
  /** The `order` of its failure, if other steps have followed that and a retry repeats it. */
  readonly firstOrder?: number | undefined
  /** The first such failures, oldest first. */
  readonly followed?: readonly FollowedFailure[] | undefined
  /** See `StepWait`. With `events`, `event` is the one that has ended the wait. */
  readonly event?: string | undefined
  readonly events?: readonly string[] | undefined
  readonly until?: number | undefined
  /** Missing for a sleep, a wait that timed out, and a child without a result. */
  readonly value?: Base64 | undefined
  /** Why the step has failed, or why the child is dead or cancelled. */
  readonly error?: string | undefined
  readonly thrown?: StepFailure['thrown']
  readonly stack?: StepFailure['stack']
  readonly isFinal?: StepFailure['isFinal']
  /** The last failures of its function, oldest first. */
  readonly errors?: readonly { readonly at: number; readonly error: string }[] | undefined
  /** How many of its own attempts have failed, and when the next one is due. */
  readonly attemptsMade?: number | undefined
  readonly retryAt?: number | undefined
  /** The time until `retryAt`, by the leader's clock. */
  readonly retryInMs?: number | undefined
  readonly child?: JobAddress | undefined
}

/** A step that a job waits for. A `run` waits for its next attempt. */
export type JobWait = Pick<
  JobStep,
  'name' | 'kind' | 'startedAt' | 'until' | 'retryAt' | 'attemptsMade' | 'error' | 'child'
>

/** A step that is undone if its job is cancelled or fails for good. */
export interface StepUndo {
  readonly name: string
  /** The `order` of its result. Without one: 0.5 above that of the last end before its call. */
  readonly rank: number
  /** Counts the attempts of the undo, from 1. */
  readonly attempt: number
}

export interface DescribedUndo {
  readonly state: 'running' | 'done' | 'failed'
  readonly cause: 'cancelled' | 'failed'
  /** With the part `steps`, in the order in which they are undone. */
  readonly steps?:
    | readonly {
        readonly name: string
        readonly state: 'pending' | 'done' | 'failed' | 'skipped'
      }[]
    | undefined
}
