// Cancels jobs. A job cannot be deleted from its log, so its id is written to the queue's control
// topic, which every worker reads continuously.

import { KafkaError } from '../../errors.ts'
import type { Producer } from '../../producer/producer.ts'
import { offsetAt } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { eventMessage, type NewEvent } from '../topic-records/job-event.ts'
import { controlPartitions } from '../topic-records/job-record.ts'
import { oldestJobTime } from './due-jobs.ts'
import { rememberedJobs } from './limits.ts'

export class JobCanceller {
  readonly #context: QueueContext
  readonly #producer: Producer
  /**
   * Each job cancellation is a record in the queue's `.job-control` topic. The records below this
   * offset are older than every waiting job, so workers no longer need them.
   */
  #firstNeeded = 0
  /** The last known end offset of the partition that stores job cancellations. */
  #end: number | undefined
  /** The number of cancellations that have been sent but not acknowledged yet. */
  #unwritten = 0
  /** The offset lookup in progress, shared by concurrent cancellations. */
  #lookup: Promise<void> | undefined

  constructor(context: QueueContext, producer: Producer) {
    this.#context = context
    this.#producer = producer
  }

  async cancel(id: string): Promise<'requested'> {
    const event = { type: 'cancelled', id } as const
    await this.#request(event)
    await this.#producer.enqueue({ topic: this.#context.topics.events, ...eventMessage(event) })
    return 'requested'
  }

  /**
   * Writes a job cancellation to the queue's `.job-control` topic.
   *
   * Rejects if the new cancellation would overflow the workers' cache of cancellations. A worker
   * must know every cancellation that is newer than the oldest waiting job. With an overflowing
   * cache, the worker would have to reread the topic before starting each job.
   */
  async #request(event: NewEvent): Promise<void> {
    const { name, topics } = this.#context
    if (this.#end === undefined || this.#isFull) {
      this.#lookup ??= this.#lookUp().finally(() => {
        this.#lookup = undefined
      })
      await this.#lookup
    }
    if (this.#isFull) {
      const problem =
        `the limit of ${rememberedJobs} cancellations since the oldest waiting job was added ` +
        'has been reached'
      const message =
        `cannot cancel more jobs of queue ${name}: ${problem}; ` +
        'run a worker to process the waiting jobs and discard the cancelled jobs'
      throw new KafkaError('ERR_BUFFER_FULL', message)
    }
    this.#unwritten += 1
    try {
      const message = eventMessage(event, controlPartitions.cancellations)
      const { offset } = await this.#producer.enqueue({ topic: topics.control, ...message })
      this.#end = Math.max(this.#end ?? 0, offset + 1)
    } finally {
      this.#unwritten -= 1
    }
  }

  get #isFull(): boolean {
    return (this.#end ?? 0) + this.#unwritten - this.#firstNeeded >= rememberedJobs
  }

  async #lookUp(): Promise<void> {
    const { core, topics } = this.#context
    const at = { topic: topics.control, partition: controlPartitions.cancellations }
    const end = await offsetAt(core, at, 'latest')
    this.#end = Math.max(this.#end ?? 0, end)
    if (!this.#isFull) return
    // The queue seems to have reached its maximum number of cancellations. But cancellations that
    // are older than the oldest waiting job do not count, so look for that job now. The search is
    // left until this point because it is expensive and needs more permissions than cancelling.
    const oldestWaitingAt = await oldestJobTime(this.#context)
    const first =
      oldestWaitingAt === undefined ? -1 : await offsetAt(core, at, Math.max(0, oldestWaitingAt))
    this.#firstNeeded = first === -1 ? this.#end : first
  }
}
