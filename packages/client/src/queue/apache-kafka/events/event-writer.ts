// Writes the progress and the results of a worker's jobs.

import type { Timer } from '@klamm/base/env'
import { within } from '../../../network/with-timeout.ts'
import type { ProducerMessage } from '../../../producer/messages.ts'
import type { Producer } from '../../../producer/producer.ts'
import type { QueueContext } from '../../cluster/stored-queue.ts'
import { isDenied } from '../../errors/errors.ts'
import { completedMessage, eventMessage, type NewEvent } from '../../topic-records/job-event.ts'
import { completionLingerMs } from '../limits.ts'

/**
 * The ids of completed jobs are collected, and sent as one record when their total length reaches
 * this limit. That keeps the record far below 1 MiB.
 */
const maxIdsLength = 64 * 1024

const flushMs = 2_000

export class EventWriter {
  readonly #context: QueueContext
  readonly #producer: Producer
  readonly #onError: (error: unknown) => void
  readonly #pending = new Set<Promise<void>>()
  #completed: string[] = []
  #idsLength = 0
  #timer: Timer | undefined
  #isDenied = false

  constructor(context: QueueContext, producer: Producer, onError: (error: unknown) => void) {
    this.#context = context
    this.#producer = producer
    this.#onError = onError
  }

  /** Never rejects: a failure to store an event must not make the job fail and run again. */
  write(event: NewEvent): Promise<void> {
    return this.#send(eventMessage(event))
  }

  /**
   * Reports that a job completed without a return value. Such completions are collected for a short
   * time and then written as one record.
   */
  completed(id: string): void {
    this.#completed.push(id)
    this.#idsLength += id.length + 20
    if (this.#idsLength >= maxIdsLength) this.#sendCompleted()
    else
      this.#timer ??= this.#context.core.env.clock.setTimer(completionLingerMs, this.#sendCompleted)
  }

  /**
   * Waits up to `flushMs` for pending events to be stored. If storing them takes longer, the
   * queue's producer continues to deliver them in the background.
   */
  async flush(): Promise<void> {
    this.#sendCompleted()
    const { clock } = this.#context.core.env
    await within(Promise.all(this.#pending), clock, flushMs, 'storing events').catch(
      () => undefined,
    )
  }

  readonly #sendCompleted = (): void => {
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#completed.length > 0) void this.#send(completedMessage(this.#completed))
    this.#completed = []
    this.#idsLength = 0
  }

  #send(message: ProducerMessage): Promise<void> {
    if (this.#isDenied) return Promise.resolve()
    const sent: Promise<void> = this.#producer
      .send({ topic: this.#context.topics.events, messages: [message] })
      .catch((error: unknown) => {
        if (!this.#isDenied) this.#onError(error)
        this.#isDenied ||= isDenied(error)
      })
      .then(() => void this.#pending.delete(sent))
    this.#pending.add(sent)
    return sent
  }
}
