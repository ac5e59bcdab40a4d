// The interface between the `step` object of a handler, which is in the handler's thread, and the
// attempt that stores its steps. All arguments and results can be copied between threads.

import type { StepHold } from '@klamm/protocol/job-holds'
import type { JobStep, Overtaking, StepStart, StepUndo } from '@klamm/protocol/jobs'
import type { ErrorFields } from '../errors/thrown.ts'
import type { WritePlace } from '../output/write-place.ts'
import type { QueueReference, StepOptions, Steps } from '../types/flow-types.ts'
import type { ErrorList, ReplayOptions } from '../types/replay-types.ts'
import type { Job } from '../types/types.ts'
import type { TrialResult } from './core/order-trial.ts'

/** The arguments are the user's, and not validated yet. */
export type StepRequest = StepStart & {
  /** The `WritePlace.turn` in which the handler has called the step. */
  turn?: number
} & (
    | { readonly kind: 'run'; readonly options: StepOptions | undefined }
    | { readonly kind: 'sleep'; readonly ms: number }
    | { readonly kind: 'sleep'; readonly time: Date | number }
    | {
        readonly kind: 'event'
        /** Only `step.waitForAnyEvent` has this key. */
        readonly events?: readonly string[]
        replaces?: readonly string[] | undefined
        readonly options: Parameters<Steps['waitForEvent']>[1]
      }
    | {
        readonly kind: 'invoke'
        readonly queue: QueueReference
        /** Why the data is invalid. It fails the step only if its job has not been added yet. */
        readonly dataError?: string
        readonly data: unknown
        readonly options: Parameters<Steps['invoke']>[3]
      }
  )

/** What a handler starts with. */
export interface StepHistory {
  /** See docs/internals/design/steps.md#unmarked-jobs. */
  readonly isUnmarked?: boolean
  /** The steps are those of a failed attempt, and none starts. See `failed-attempts.ts`. */
  readonly isRehearsal?: boolean | undefined
  /** Set if that rehearsal is an `OrderTrial`. */
  readonly trial?: Overtaking | undefined
  /** Of the trial before this run. Undefined if the run cannot ask for one. */
  readonly tried?: TrialResult | 'not yet' | undefined
  readonly removedSteps?: ReplayOptions['removedSteps']
  /** Without their values. */
  readonly steps: readonly JobStep[]
  /** See `ClaimedJob`. */
  readonly interrupted?: readonly string[] | undefined
  /** How long a handler that seems to wait may be busy with something else. */
  readonly patienceMs: number
  /** Set if this run undoes the job. */
  readonly undo?: readonly StepUndo[] | undefined
  /** The queue has a serializer for steps, which may keep more of a value than JSON does. */
  readonly hasSerializer?: boolean | undefined
  /** The job's timeout. */
  readonly timeoutMs?: number | undefined
}

export interface FailedTry {
  readonly error: string
  readonly thrown: string
  /** Unlike `thrown`, it has the causes also of a very long error. */
  readonly fields: ErrorFields
  readonly isFinal: boolean
  /** Whether the step has attempts left. */
  readonly isRetried: boolean
}

/** What the store learns of a handler that has thrown. */
export interface Verdict {
  /** The `order` of each failure that a retry repeats. */
  readonly repeats: readonly number[]
  /** No retry can change the error. */
  readonly isFinal: boolean
  /** The error comes from a call of `step`. */
  readonly isFromStep?: boolean | undefined
}

/** The methods of a job, as the `step` object of the handler calls them. */
export interface JobMethods extends Pick<Job, 'dependencies'> {
  updateProgress(progress: unknown, place?: WritePlace): Promise<void>
  log(text: string, place?: WritePlace): Promise<void>
  write(value: unknown, place?: WritePlace): Promise<void>
}

export interface StepHost {
  /** The option `errors`, with the classes of the handler's thread. */
  readonly errors?: ErrorList | undefined
  /**
   * Call first in each run of the handler. `onEnd` then gets each new end once it is stored, in the
   * order of their numbers.
   */
  open(onEnd: (step: JobStep) => void): StepHistory
  /** For a step that has not ended. Rejects if the request is invalid. */
  begin(request: StepRequest): Promise<void>
  /** For a wait, right after `begin`. Rejects if its queue is missing, for example. */
  prepare(name: string): Promise<void>
  /** Call before each call of the function of a step with an undo. */
  registerUndo(name: string): Promise<void>
  endUndo(name: string): Promise<void>
  /** Rejects for a value that cannot be stored and, like `fail`, if the attempt is over. */
  save(name: string, value: unknown): Promise<void>
  /** Stores the marker of a patch before any later step starts, or else fails the attempt. */
  savePatch(marker: StepStart): Promise<void>
  /** Resolves with the back-off, if the step is retried. */
  fail(name: string, failure: FailedTry): Promise<number | undefined>
  /** The value of a step that has ended. Rejects for a child that has failed. */
  read(name: string, queue: QueueReference | undefined): Promise<unknown>
  /** For a dry run. If this returns a promise, the handler never gets that end. */
  withhold?(step: JobStep, request: StepRequest): Promise<void> | undefined
  trace<T>(name: string, work: () => Promise<T>): Promise<T>
  /** Starts the waits that have begun, and has their ends reported while the attempt goes on. */
  watch(): void
  /** Ends the attempt until one of these steps can go on. */
  suspend(names: readonly string[]): void
  /** Ends the run, and returns the job to the queue without using an attempt. */
  release(): void
  /** Like `release`, but the job waits for another worker, or for `wake`. */
  hold(hold: StepHold): void
  /** Names the step or undo that a failure of the run would now leave unreached, if any. */
  setUnreached(step: string | undefined): void
  /** Moves the job's timeout, also back. */
  extendTimeout(ms: number): void
  /** The handler has gone on after `suspend` or `hold`. */
  wake(patienceMs: number): void
  /** Call before `suspend`, so that the job runs again at once. */
  rerun(patienceMs: number, overtaking?: Overtaking): Promise<void>
  /** Fails the attempt for good, whatever the handler does. */
  halt(message: string): void
  /** Call before the handler's error ends the attempt. */
  judge(verdict: Verdict): void
}

/** Names a suspended attempt, so that its job can be woken without keeping anything in memory. */
export type WakeToken = readonly [partition: number, job: number, start: number]

/** The host as the worker's own thread has it. */
export interface AttemptSteps extends StepHost {
  readonly token: WakeToken
  /** What the methods of the job call, also those that the handler has taken from it before. */
  methods?: JobMethods | undefined
  /** The same function for all attempts of a worker. */
  readonly wakeJob: (token: WakeToken, patienceMs: number) => void
}
