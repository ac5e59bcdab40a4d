// Cancels jobs. A delayed job is deleted from the schedule topic. Any other job cannot be deleted
// from its log, so its id is written to the queue's control topic, which every worker reads
// continuously.

import { KafkaError } from '../../errors.ts'
import type { Producer } from '../../producer/producer.ts'
import { offsetAt } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { countDueJobs } from './due-jobs.ts'
import { eventMessage, type NewEvent } from './events/job-event.ts'
import { rememberedJobs } from './limits.ts'
import { controlPartitions } from './records.ts'
import { removeScheduled } from './schedule.ts'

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

  async cancel(id: string, nowMs: number): Promise<'removed' | 'requested'> {
    const { topics, isKlamm } = this.#context
    const event = { type: 'cancelled', id, addedAt: nowMs } as const
    const isRemoved = isKlamm && (await removeScheduled(this.#context, this.#producer, id))
    if (!isRemoved) await this.#request(event)
    await this.#producer.enqueue({ topic: topics.events, ...eventMessage(event) })
    return isRemoved ? 'removed' : 'requested'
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
    const { oldestWaitingAt } = await countDueJobs(this.#context)
    const first = oldestWaitingAt === undefined ? -1 : await offsetAt(core, at, oldestWaitingAt)
    this.#firstNeeded = first === -1 ? this.#end : first
  }
}
