// Cancels jobs. A delayed job is deleted from the schedule topic. Any other job cannot be deleted
// from its log, so its id is written to the queue's control topic, which every worker reads
// continuously.

import { KafkaError } from '../errors.ts'
import type { Producer } from '../producer/producer.ts'
import { countDueJobs } from './due-jobs.ts'
import { eventMessage, type NewEvent } from './events/job-event.ts'
import { rememberedJobs } from './limits.ts'
import { offsetAt } from './log-reader.ts'
import type { QueueContext } from './stored-queue.ts'
import { controlPartitions } from './topics.ts'

export class JobCanceller {
  readonly #context: QueueContext
  readonly #producer: Producer
  /**
   * Each job cancellation is a record in the queue's `.job-control` topic. The records below this
   * offset are older than every waiting job, so workers no longer need them.
   */
  #firstNeeded = 0
  /** The offset after the last cancellation that this object knows of. */
  #end: number | undefined
  /** The number of cancellations that have been sent but not acknowledged yet. */
  #unwritten = 0
  /** The offset lookup in progress, shared by concurrent cancellations. */
  #lookup: Promise<void> | undefined

  constructor(context: QueueContext, producer: Producer) {
    this.#context = context
    this.#producer = producer
  }

  /**
   * Deletes a delayed job or a job scheduler. Both are stored as keyed records in a topic, so this
   * method writes a tombstone. Resolves with false if no record had this key.
   */
  async removeScheduled(key: string): Promise<boolean> {
    const tombstone = { topic: this.#context.topics.later, partition: 0, key, value: null }
    return (await this.#producer.enqueue(tombstone)).isDropped !== true
  }

  async cancel(id: string, nowMs: number): Promise<'removed' | 'requested'> {
    const { topics, isKlamm } = this.#context
    const event = { type: 'cancelled', id, addedAt: nowMs } as const
    const isRemoved = isKlamm && (await this.removeScheduled(id))
    if (!isRemoved) await this.#request(event)
    await this.#producer.enqueue({ topic: topics.events, ...eventMessage(event) })
    return isRemoved ? 'removed' : 'requested'
  }

  /**
   * Writes a job cancellation to the queue's `.job-control` topic. Rejects if there are too many
   * cancellations.
   *
   * Workers cache a limited number of cancellations, and need every cancellation that is newer than
   * the oldest waiting job. If those did not fit, a worker would have to reread the topic before
   * starting each job.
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
        `at most ${rememberedJobs} jobs can be cancelled while a job that was added before ` +
        'those cancellations is still waiting'
      const message =
        `cannot cancel more jobs of queue ${name}: ${problem}; ` +
        'run a worker so that the cancelled jobs are removed'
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
    // Only cancellations that are newer than the oldest waiting job count toward the limit. Finding
    // that job with `countDueJobs` is expensive and needs more permissions than cancelling does. So
    // do it only when the limit seems to be reached.
    const { oldestWaitingAt } = await countDueJobs(this.#context)
    const first = oldestWaitingAt === undefined ? -1 : await offsetAt(core, at, oldestWaitingAt)
    this.#firstNeeded = first === -1 ? this.#end : first
  }
}
