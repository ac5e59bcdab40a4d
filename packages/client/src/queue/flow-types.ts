// The public types of flows and durable steps. Durations are in ms.

import type { AddedJob, JobOptions } from './types.ts'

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
  readonly opts?: Omit<JobOptions, 'jobId' | 'dedupFor'> | undefined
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
export interface InvokeOptions extends Omit<JobOptions, 'jobId' | 'dedupFor'> {
  /** The name of the new job. Default: the name of the step. */
  readonly name?: string | undefined
}

/**
 * The durable steps of a job. A step is known by its name, which must be unique in the job. While a
 * job waits for a step it holds no slot and uses no attempt; then its handler starts from the top.
 */
export interface Steps {
  /**
   * Calls `work` and stores its result as JSON. Once that is stored, later runs of the handler get
   * the result without a call. If `work` throws, nothing is stored.
   */
  run<T>(name: string, work: () => T | PromiseLike<T>): Promise<T>
  /** Waits until `ms` after the first call with this name. */
  sleep(name: string, ms: number): Promise<void>
  /**
   * Resolves with the value of `queue.signal(id, name, value)`, also if the signal came earlier.
   * Resolves with undefined after `timeout`; by default it waits without a limit.
   */
  waitForEvent<T = unknown>(
    name: string,
    options?: { readonly timeout?: number | undefined },
  ): Promise<T | undefined>
  /**
   * Adds one job to a queue, and resolves with its result. Rejects with ERR_JOB_FAILED if that job
   * becomes a dead letter or is cancelled.
   */
  invoke<T = unknown>(
    name: string,
    queue: QueueReference,
    data?: unknown,
    options?: InvokeOptions,
  ): Promise<T>
}
