// The backend of a queue that is not a job store: on Apache Kafka, on a cluster below
// `klamm.version` 4, and until `klamm queue upgrade`. The queue is a share group, and clients keep
// results and cancellations in topics. This path gets no new features.

import { invalid } from '../../errors.ts'
import type { JobReceipt, QueueParts, Wait } from '../backend/backend.ts'
import type { JobSelector } from '../backend/selector.ts'
import { listCronRecords } from '../cluster/cron-records.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { needsKlamm } from '../errors/errors.ts'
import { schedulerPrefix } from '../payloads/records.ts'
import type { OpenedQueue } from '../setup/setup.ts'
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
} from '../types/types.ts'
import type { Backend, JobSource, WorkerParts } from '../working/job-source.ts'
import { DeadLetterSelector } from './dead-letter-selector.ts'
import { countDeadLetters, DeadLetterLog } from './dead-letters.ts'
import { countDueJobs, listDueJobs } from './due-jobs.ts'
import { JobWatcher, type WatchedJob } from './events/job-watcher.ts'
import { JobCanceller } from './job-canceller.ts'
import { JobProducer } from './job-producer.ts'
import { countDelayed, listDelayed, removeScheduled } from './schedule.ts'
import { ShareSource } from './share-source.ts'

export class LegacyQueue<Data, Result> implements Backend<Data, Result> {
  readonly deadLetters: DeadLetterLog<Data>
  readonly reader: Backend<Data, Result>['reader'] = this
  readonly #parts: QueueParts<Data, Result>
  readonly #context: QueueContext
  readonly #subscription: readonly string[]
  readonly #jobs: JobProducer<Data>
  readonly #canceller: JobCanceller
  readonly #watcher: JobWatcher<Result>

  constructor(parts: QueueParts<Data, Result>, opened: OpenedQueue) {
    const { context, data, results } = parts
    const producer = parts.producer()
    this.deadLetters = new DeadLetterLog(context, producer, data, () => this.#jobs.stamp(false))
    this.#parts = parts
    this.#context = context
    this.#subscription = opened.subscription
    this.#jobs = new JobProducer(context, producer, data, opened)
    this.#canceller = new JobCanceller(context, producer)
    this.#watcher = new JobWatcher(context, results)
  }

  selector(): JobSelector<Data, Result> {
    return new DeadLetterSelector(this.#context, this.deadLetters)
  }

  async add(
    jobs: readonly BulkJob<Data>[],
    options: AddOptions,
  ): Promise<(JobReceipt & WatchedJob)[]> {
    const outgoing = jobs.map(({ name, data, opts }) => this.#jobs.prepare(name, data, opts))
    if (options.transaction && jobs.some(({ opts }) => opts?.jobId && opts.dedupFor !== 0)) {
      const problem =
        'jobs added in a transaction cannot be deduplicated, because the transaction may be aborted'
      throw invalid(`${problem}; omit jobId or set dedupFor: 0`)
    }
    const positions = this.#watcher.positions()
    const [only] = outgoing
    const stored = await (outgoing.length === 1 && only !== undefined
      ? this.#jobs.send(only.topic, [only.message], options)
      : this.#jobs.sendAll(outgoing, options))
    return outgoing.map(({ id, addedAt }, i) =>
      stored[i]?.isDropped ? { id, duplicate: true } : { id, duplicate: false, addedAt, positions },
    )
  }

  cancel(id: string): Promise<'removed' | 'requested'> {
    return this.#canceller.cancel(id, this.#jobs.stamp(true))
  }

  wait(job: WatchedJob, options: Wait): Promise<Result> {
    return this.#watcher.wait(job, options)
  }

  status(id: string): Promise<JobStatus<Result>> {
    return this.#watcher.status(id)
  }

  counts(): Promise<JobCounts> {
    return countJobs(this.#context)
  }

  waiting(limit: number): Promise<WaitingJob<Data>[]> {
    return listDueJobs(this.#context, this.#parts.data, limit)
  }

  async delayed(limit: number): Promise<DelayedJob<Data>[]> {
    return this.#context.isKlamm ? await listDelayed(this.#context, this.#parts.data, limit) : []
  }

  async setScheduler(id: string, repeat: RepeatOptions, job: JobTemplate<Data>): Promise<void> {
    const { isKlamm, topics } = this.#context
    if (!isKlamm) throw needsKlamm('a job scheduler')
    await this.#jobs.send(topics.later, [this.#jobs.scheduler(id, repeat, job)], {})
  }

  async removeScheduler(id: string): Promise<boolean> {
    if (!this.#context.isKlamm) return false
    return await removeScheduled(this.#context, this.#parts.producer(), `${schedulerPrefix}${id}`)
  }

  async schedulers(limit: number): Promise<JobScheduler[]> {
    return this.#context.isKlamm ? await listCronRecords(this.#context, limit) : []
  }

  source(worker: WorkerParts<Data, Result>): JobSource {
    return new ShareSource(this.#parts, this.#subscription, worker)
  }

  /** The `Queue` closes the producer, which stores the last jobs. */
  close(): Promise<void> {
    return this.#watcher.close()
  }
}

export async function countJobs(context: QueueContext): Promise<JobCounts> {
  // Count the jobs in each state, in the order in which jobs usually pass through the states, so
  // that a job that changes state is counted twice rather than missed.
  const delayed = context.isKlamm ? await countDelayed(context) : 0
  const { backingOff, ...due } = await countDueJobs(context)
  return { ...due, delayed: delayed + backingOff, dead: await countDeadLetters(context) }
}
