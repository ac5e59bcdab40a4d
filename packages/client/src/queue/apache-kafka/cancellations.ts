// Tracks which jobs are cancelled, for one worker.
//
// The worker does not read the whole history of cancellations. When it receives a job, it reads
// back only to the time when that job was added, because no earlier cancellation can apply to it.

import type { Timer } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { eventsIn, type JobEvent } from '../topic-records/job-event.ts'
import { controlPartitions } from '../topic-records/job-record.ts'
import { EventReader } from './events/event-reader.ts'
import { cancellationWaitMs } from './limits.ts'

export interface CancellationListener {
  onCancel(event: JobEvent): void
  /** Called when the job cancellations cannot be read, temporarily or permanently. */
  onError(error: unknown): void
}

export class Cancellations {
  readonly #context: QueueContext
  readonly #reader: EventReader
  readonly #listener: CancellationListener
  /**
   * 'late' means that reading the cancellations has timed out. 'stopped' means that reading has
   * ended permanently. In both states, jobs start without waiting for cancellations to be read.
   */
  #state: 'available' | 'late' | 'stopped' = 'available'

  constructor(context: QueueContext, listener: CancellationListener) {
    this.#context = context
    this.#listener = listener
    this.#reader = new EventReader(context, {
      at: { topic: context.topics.control, partition: controlPartitions.cancellations },
      parse: eventsIn,
      onEvent: event => listener.onCancel(event),
      onFailure: error => this.#fail(error),
    })
  }

  /**
   * Reads the job cancellations that were written since `sinceMs`. Returns a promise that never
   * rejects, or undefined if there is nothing to wait for.
   *
   * The caller must handle these cancellations in `onCancel`. Checking `has()` afterwards could
   * miss a cancellation, because `has()` uses a cache that evicts entries.
   */
  catchUp(sinceMs: number): Promise<void> | undefined {
    if (this.#state !== 'available' || this.#reader.covers(sinceMs)) return undefined
    const { promise, resolve } = Promise.withResolvers<void>()
    const { clock } = this.#context.core.env
    let timer: Timer | undefined
    const waitWhileAdvancing = (): void => {
      const { position } = this.#reader
      timer = clock.setTimer(cancellationWaitMs, () => {
        if (this.#reader.position !== position) return waitWhileAdvancing()
        if (this.#state === 'available') this.#giveUpWaiting()
        resolve()
      })
    }
    waitWhileAdvancing()
    const onCovered = (): void => {
      if (this.#state === 'late') this.#state = 'available'
    }
    void this.#reader
      .cover(sinceMs)
      .then(onCovered, (error: unknown) => this.#fail(error))
      .then(() => {
        timer?.cancel()
        resolve()
      })
    return promise
  }

  has(id: string): boolean {
    return this.#reader.get(id)?.cancelled !== undefined
  }

  close(): Promise<void> {
    this.#state = 'stopped'
    return this.#reader.close()
  }

  #giveUpWaiting(): void {
    const topic = this.#context.topics.control
    this.#state = 'late'
    const message =
      `cannot read cancellations from topic ${topic}; ` +
      'cancelled jobs may still run until the topic is available again'
    this.#listener.onError(new KafkaError('ERR_REQUEST_TIMEOUT', message, { topic }))
  }

  #fail(error: unknown): void {
    if (this.#state === 'stopped') return
    this.#state = 'stopped'
    this.#listener.onError(error)
  }
}
