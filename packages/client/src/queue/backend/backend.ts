// What a `Queue` needs of the place where its jobs are kept. `StoreQueue` implements this on a job
// store, and `KafkaQueue` on a share group of Apache Kafka.

import type { Producer } from '../../producer/producer.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import type { Payloads } from '../payloads/records.ts'
import type {
  AddOptions,
  BulkJob,
  DelayedJob,
  JobCounts,
  JobScheduler,
  JobStatus,
  JobTemplate,
  RepeatOptions,
  WaitingJob,
  WaitOptions,
} from '../types/types.ts'
import type { DeadLetterSource } from './dead-letters.ts'
import type { JobSelector } from './selector.ts'

/** What a `Queue` gives its backend. */
export interface QueueParts<Data, Result> {
  readonly context: QueueContext
  readonly data: Payloads<Data>
  readonly results: Payloads<Result>
  readonly output: Payloads<unknown>
  readonly stepValues?: Payloads<unknown> | undefined
  /** Undefined without the queue option `state`. */
  readonly state: Payloads<unknown> | undefined
  /** Creates the producer on first use. */
  producer(): Producer
}

/** A backend may add fields that help its `wait` to find the job. */
export interface JobReceipt {
  readonly id: string
  readonly duplicate: boolean
}

export type Wait = WaitOptions & { readonly timeoutMs: number }

/** `Queue` has validated the arguments, apart from what only some backends allow. */
export interface QueueBackend<Data, Result> {
  readonly deadLetters: DeadLetterSource<Data>
  selector(): JobSelector<Data, Result>
  /** Sends nothing if any job is invalid. */
  add(jobs: readonly BulkJob<Data>[], options: AddOptions): Promise<JobReceipt[]>
  cancel(id: string): Promise<'removed' | 'requested'>
  /** `job` is a receipt from this backend, or has only an id. */
  wait(job: Pick<JobReceipt, 'id'>, options: Wait): Promise<Result>
  readonly reader: {
    status(id: string): Promise<JobStatus<Result>>
    counts(): Promise<JobCounts>
    waiting(limit: number): Promise<WaitingJob<Data>[]>
    delayed(limit: number): Promise<DelayedJob<Data>[]>
  }
  setScheduler(id: string, repeat: RepeatOptions, template: JobTemplate<Data>): Promise<void>
  removeScheduler(id: string, force?: boolean): Promise<boolean>
  schedulers(limit: number, withRemoved?: boolean): Promise<JobScheduler[]>
  /** Rejects the pending waits, and gives the jobs that are being added this long to be stored. */
  close(timeoutMs: number): Promise<void>
}
