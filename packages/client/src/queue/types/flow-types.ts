// The public types of flows and durable steps. Durations are in ms.

import type { DurationIn, WithDurations } from './duration-types.ts'
import type { AsJson, DataOf, NameIfChanged, Provided, ResultOf } from './inferred-types.ts'
import type { PatchStep } from './patch-types.ts'
import type { AddedJob, BackoffOptions, JobOptions } from './types.ts'

/**
 * An open `Queue`, or the name of a queue that exists. For a name, the serializers are those of the
 * open `Queue` of that name on the same `Kafka` object, or JSON if there is none.
 */
export type QueueReference = string | { readonly name: string }

/** One job of `Kafka.addFlow`. */
export interface FlowJob<Ref extends string = string> {
  /** Names the job within its flow. */
  readonly ref: Ref
  readonly queue: QueueReference
  /** Default: `ref`. */
  readonly name?: string | undefined
  readonly data?: unknown
  /** The refs of the jobs that must finish first. */
  readonly dependsOn?: readonly string[] | undefined
  /**
   * What happens if a dependency becomes a dead letter or is cancelled. With `fail`, this job
   * becomes a dead letter too. With `run`, it runs once all dependencies have ended. Default:
   * `fail`.
   */
  readonly onDependencyFailure?: 'fail' | 'run' | undefined
  readonly opts?: JobOptions | undefined
}

/** The result of `Kafka.addFlow`. */
export interface AddedFlow<Ref extends string = string> {
  readonly id: string
  readonly jobs: Readonly<Record<Ref, AddedJob>>
}

/** Names a job in any queue. */
export interface JobReference {
  readonly queue: string
  readonly id: string
}

/** A job of a flow that another job depends on. */
export interface JobDependency extends JobReference {
  readonly ref: string
  /** Missing until the job has finished. */
  readonly state?: 'completed' | 'dead' | 'cancelled' | undefined
  readonly result?: unknown
  /** Why the job is dead, or why the result of a completed job is missing. */
  readonly error?: string | undefined
}

/** Options of `Steps.invoke`. */
export interface InvokeOptions extends JobOptions {
  /** The name of the new job. Default: the name of the step. */
  readonly name?: string | undefined
}

/** Options of `Steps.run`. */
export interface StepOptions<T = unknown> {
  /**
   * How often the function is called before the handler gets its error. A retry of the job does not
   * repeat a step that has used up its own attempts.
   */
  readonly attempts?: number | undefined
  /** The wait between `attempts`, in which the job holds no slot. Default: exponential from 1 s. */
  readonly backoff?: BackoffOptions | false | undefined
  /** After this long, a call of the function fails with ERR_JOB_TIMEOUT. */
  readonly timeout?: number | undefined
  /**
   * Compensates the step if the job is cancelled or fails for good. Undos run in reverse order, at
   * least once, and are retried. `result` is undefined if the step was interrupted, so that it may
   * or may not have taken effect. By default, a step whose function has thrown is not undone.
   */
  readonly undo?: ((result: T | undefined, context: StepContext) => unknown) | undefined
  /**
   * Undoes the step also if its function has thrown, as for a charge whose client has timed out.
   * `undo` then gets undefined. A job that catches the error and completes undoes nothing.
   */
  readonly undoOnError?: boolean | undefined
}

/** The argument of a step's function. */
export interface StepContext {
  /** Aborts at the step's timeout, and when the job's attempt is aborted. */
  readonly signal: AbortSignal
  /** Counts the step's own attempts, from 1. */
  readonly attempt: number
}

type AnyEventStep = {
  /**
   * Takes the next signal that has one of these names, and leaves the others for later waits.
   * Resolves with its name and value, or with undefined after `timeout`.
   */
  waitForAnyEvent<Name extends string, Form extends string = 'text'>(
    name: string,
    events: readonly Name[],
    options?: { readonly timeout?: DurationIn<Form> | undefined },
  ): Promise<{ readonly event: Name; readonly value: unknown } | undefined>
}

export type RunEndHook = {
  /**
   * Calls `cleanup` when this run of the handler ends in any way, also by a suspension, after which
   * no `finally` block runs. Use it to return a lock or a connection. The last function is called
   * first, and none is awaited. If the run has already ended, `cleanup` is called at once.
   */
  onRunEnd(cleanup: () => unknown): void
}

/** The members of `Steps` that a test double may omit. */
export type FurtherSteps = {
  /** Waits until a time, which may have passed. The first call with this name fixes it. */
  sleepUntil(name: string, time: Date | number): Promise<void>
  /**
   * Calls `work` through a limiter or a lock that jobs share, such as one of `p-limit`. Unlike
   * `limit(work)`, it returns the slot when the job is suspended, so `work` may contain waits.
   * Other jobs get the slot meanwhile. To exclude them across a wait, give them the same `key`.
   */
  withLimit<T>(
    limit: (task: () => Promise<void>) => unknown,
    work: () => T | PromiseLike<T>,
  ): Promise<T>
}

/**
 * The durable steps of a job. A step is known by its name, which must be unique in the job. While a
 * job waits for a step it holds no slot and uses no attempt; then its handler starts from the top.
 */
export interface Steps
  extends Provided<FurtherSteps>,
    Provided<AnyEventStep>,
    Provided<PatchStep>,
    Provided<RunEndHook> {
  /**
   * Calls `work` and stores its result as JSON, or its error. Later runs of the handler get that
   * without a call. A retry of the job repeats a failed step, unless the handler has caught the
   * error and gone on to another step.
   */
  run<T, _Form extends string = 'text'>(
    name: NameIfChanged<T>,
    work: () => T | PromiseLike<T>,
  ): Promise<AsJson<T>>
  /** For a value that JSON does not change. */
  run<T, _Form extends string = 'text'>(name: string, work: () => T | PromiseLike<T>): Promise<T>
  /** Gives the step an undo, or attempts or a timeout of its own. */
  run<T, Form extends string = 'text'>(
    name: NameIfChanged<T>,
    work: (...context: StepContext[]) => T | PromiseLike<T>,
    options: WithDurations<StepOptions<NoInfer<AsJson<T>>>, Form>,
  ): Promise<AsJson<T>>
  /** For a value that JSON does not change. */
  run<T, Form extends string = 'text'>(
    name: string,
    work: (...context: StepContext[]) => T | PromiseLike<T>,
    options: WithDurations<StepOptions<NoInfer<T>>, Form>,
  ): Promise<T>
  /** Waits until `ms` after the first call with this name. */
  sleep<Form extends string = 'text'>(name: string, ms: DurationIn<Form>): Promise<void>
  /**
   * Resolves with the value of `queue.signal(id, name, value)`, also if the signal came earlier.
   * That is `true` for a signal without a value. Resolves with undefined after `timeout`; by
   * default it waits without a limit.
   *
   * With `event`, it takes the next signal of that name. So several steps can read one event: in
   * the order in which it was sent, and each signal once.
   */
  waitForEvent<T = unknown, Form extends string = 'text'>(
    name: unknown extends T ? never : NameIfChanged<T>,
    options?: {
      readonly timeout?: DurationIn<Form> | undefined
      readonly event?: string | undefined
    },
  ): Promise<AsJson<T> | undefined>
  /** For a value that JSON does not change. */
  waitForEvent<T = unknown, Form extends string = 'text'>(
    name: string,
    options?: {
      readonly timeout?: DurationIn<Form> | undefined
      readonly event?: string | undefined
    },
  ): Promise<T | undefined>
  /**
   * Adds one job to a queue, and resolves with its result. Rejects with ERR_JOB_FAILED if that job
   * becomes a dead letter or is cancelled. The `cause` is a copy of what its handler has thrown.
   */
  invoke<
    T = unknown,
    Q extends QueueReference = QueueReference,
    Given = never,
    Form extends string = 'text',
  >(
    name: string,
    queue: Q & QueueReference,
    data?: DataOf<Q> | (unknown extends Given ? Given : never),
    options?: WithDurations<InvokeOptions, Form>,
  ): Promise<unknown extends ResultOf<Q> ? T : ResultOf<Q>>
}
