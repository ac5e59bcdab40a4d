// The backend of a queue on Apache Kafka, which has no job stores. The queue is a share group on an
// ordinary topic, and clients keep results and cancellations in further topics.

import type { JobReceipt, QueueParts, Wait } from '../backend/backend.ts'
import type { JobSelector } from '../backend/selector.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { needsKlamm } from '../errors/errors.ts'
import type { AddOptions, BulkJob, JobScheduler } from '../types/types.ts'
import type { Backend, JobSource, WorkerParts } from '../working/job-source.ts'
import { DeadLetterSelector } from './dead-letter-selector.ts'
import { DeadLetterLog } from './dead-letters.ts'
import { countJobs, listDueJobs } from './due-jobs.ts'
import { JobWatcher, type WatchedJob } from './events/job-watcher.ts'
import { JobCanceller } from './job-canceller.ts'
import { JobProducer } from './job-producer.ts'
import { ShareSource } from './share-source.ts'

export class KafkaQueue<Data, Result> implements Backend<Data, Result> {
  readonly deadLetters: DeadLetterLog<Data>
  readonly reader: Backend<Data, Result>['reader']
  readonly #parts: QueueParts<Data, Result>
  readonly #context: QueueContext
  readonly #jobs: JobProducer<Data>
  readonly #canceller: JobCanceller
  readonly #watcher: JobWatcher<Result>

  constructor(parts: QueueParts<Data, Result>) {
    const { context, data, results } = parts
    const producer = parts.producer()
    this.deadLetters = new DeadLetterLog(context, producer, data)
    this.#parts = parts
    this.#context = context
    this.#jobs = new JobProducer(parts)
    this.#canceller = new JobCanceller(context, producer)
    this.#watcher = new JobWatcher(context, results)
    this.reader = {
      status: id => this.#watcher.status(id),
      counts: () => countJobs(context),
      waiting: limit => listDueJobs(context, data, limit),
      delayed: async () => [],
    }
  }

  selector(): JobSelector<Data, Result> {
    return new DeadLetterSelector(this.#context, this.deadLetters)
  }

  async add(
    jobs: readonly BulkJob<Data>[],
    options: AddOptions,
  ): Promise<(JobReceipt & WatchedJob)[]> {
    const positions = this.#watcher.positions()
    return (await this.#jobs.send(jobs, options)).map(id => ({ id, duplicate: false, positions }))
  }

  cancel(id: string): Promise<'removed' | 'requested'> {
    return this.#canceller.cancel(id)
  }

  wait(job: WatchedJob, options: Wait): Promise<Result> {
    return this.#watcher.wait(job, options)
  }

  setScheduler(): Promise<void> {
    return Promise.reject(needsKlamm('a job scheduler'))
  }

  removeScheduler(): Promise<boolean> {
    return Promise.resolve(false)
  }

  schedulers(): Promise<JobScheduler[]> {
    return Promise.resolve([])
  }

  source(worker: WorkerParts<Data, Result>): JobSource {
    if (worker.onFailure !== undefined) throw needsKlamm('the option onFailure')
    return new ShareSource(this.#parts, worker)
  }

  /** The `Queue` closes the producer, which stores the last jobs. */
  close(): Promise<void> {
    return this.#watcher.close()
  }
}
