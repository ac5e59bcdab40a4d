// The interface between a `Worker` and the part of a queue's backend that gets and runs its jobs.

import type { EventHub } from '../../consumer/events.ts'
import type { QueueBackend } from '../backend/backend.ts'
import type { FailureLink } from '../definitions/definitions.ts'
import type { ReplaySettings } from '../options/replay-options.ts'
import type { BatchHandler, Job } from '../types/types.ts'
import type { Runner } from './job-run.ts'
import type { JobScope } from './job-scope.ts'
import type { JobWarnings } from './job-warnings.ts'

/** The events that a worker emits, each with the arguments that its listeners receive. */
export interface WorkerEvents<Data = unknown, Result = unknown> {
  /** The broker has confirmed that the job is finished. */
  completed: [job: Job<Data>, result: Result]
  /** An attempt has failed, timed out (ERR_JOB_TIMEOUT) or lost its lock (ERR_LOCK_LOST). */
  failed: [job: Job<Data>, error: Error]
  /** A cancelled job was aborted, or was skipped after it had been due. */
  cancelled: [job: Job<Data>]
  /** An error occurred outside a job handler. If the error is `fatal`, the worker has stopped. */
  error: [error: Error]
}

export interface Batching<Data, Result> {
  readonly handler: BatchHandler<Data, Result>
  readonly size: number
  readonly maxWaitMs: number
}

export interface WorkerParts<Data, Result> {
  readonly name: string | undefined
  readonly runner: Runner<Data, Result>
  /** For the worker of a definition: the job names that it has handlers for, and their hash. */
  handled?: { readonly names: ReadonlySet<string>; readonly build: number }
  readonly onFailure?: FailureLink | undefined
  /** The option `schemaWait`. */
  schemaWaitMs?: number | undefined
  readonly inScope: JobScope
  /** If set, its handler runs instead of `runner`. */
  readonly batching: Batching<Data, Result> | undefined
  readonly timeoutMs: number | undefined
  readonly stopsBetweenSteps: boolean
  readonly completionDelayMs: number | undefined
  readonly replay: ReplaySettings
  readonly events: EventHub<WorkerEvents<Data, Result>>
  readonly warnings: JobWarnings
  readonly onError: (error: unknown) => void
  /** The source can receive jobs. */
  readonly onReady: () => void
}

export interface Backend<Data, Result> extends QueueBackend<Data, Result> {
  source(worker: WorkerParts<Data, Result>): JobSource
}

export interface JobSource {
  /** Whether it has stopped before a broker confirmed how some of its jobs ended. */
  readonly hasUnconfirmedResults?: boolean
  /** Runs jobs until the source is closed. Rejects with an error that stops it. */
  run(): Promise<void>
  setConcurrency(concurrency: number): void
  listenerAdded?(): void
  setPaused(isPaused: boolean): void
  /** Aborts the running jobs. They return to the queue, and the aborted attempt is not counted. */
  abortAll(): void
  /**
   * Takes no more jobs, and waits this long for the running ones. A later call can shorten the
   * wait. Afterwards no job has a pending timer or emits an event.
   */
  close(timeoutMs: number): Promise<void>
  /** Stops without waiting for brokers. */
  destroy(): Promise<void>
}
