// Waits for jobs to finish and reports their status, by reading the queue's events topic and dead
// letter topic. Both topics are read only while callers are waiting, and for a short time
// afterwards.

import type { Timer } from '@klamm/base/env'
import { eventRetentionMs } from '@klamm/protocol/jobs'
import { abortedError } from '../../../errors.ts'
import type { Wait } from '../../backend/backend.ts'
import { type Limit, whenPrepared } from '../../backend/preparing.ts'
import type { QueueContext } from '../../cluster/stored-queue.ts'
import { closedError, endError, waitTimeoutError } from '../../errors/errors.ts'
import { Payloads, timeOfId } from '../../payloads/records.ts'
import {
  eventsIn,
  eventsOfDeadLetter,
  finalEvent,
  type JobEvent,
  type JobEvents,
} from '../../topic-records/job-event.ts'
import type { JobStatus } from '../../types/types.ts'
import { idleReaderMs } from '../limits.ts'
import { EventReader } from './event-reader.ts'

/**
 * How far the events topic and the dead letter topic had been read when a job was added. All events
 * for that job are at or after these offsets.
 */
export interface ReaderPositions {
  readonly events: number | undefined
  readonly dead: number | undefined
}

export interface WatchedJob {
  readonly id: string
  readonly positions?: ReaderPositions | undefined
}

interface Readers {
  readonly events: EventReader
  readonly dead: EventReader
}

/**
 * The state of one caller that is watching a job. It holds its own copy of the job's events,
 * because each `EventReader` evicts old events from its cache.
 */
interface Watch {
  readonly events: JobEvents
  onChange: () => void
  readonly fail: (error: unknown) => void
}

export class JobWatcher<Result> {
  readonly #context: QueueContext
  readonly #results: Payloads<Result>
  readonly #progress: Payloads<unknown>
  readonly #watches = new Map<string, Set<Watch>>()
  #readers: Readers | undefined
  #idleTimer: Timer | undefined
  #isClosed = false

  constructor(context: QueueContext, results: Payloads<Result>) {
    this.#context = context
    this.#results = results
    this.#progress = new Payloads('progress', context.topics.events, undefined)
  }

  positions(): ReaderPositions | undefined {
    const readers = this.#readers
    return readers && { events: readers.events.position, dead: readers.dead.position }
  }

  async wait(job: WatchedJob, options: Wait): Promise<Result> {
    const { timeoutMs, signal, onProgress } = options
    const { id } = job
    const final = await this.#watching(id, timeoutMs, signal, async (watch, readers) => {
      await this.#catchUp(job, readers)
      let reported: JobEvent | undefined
      for (;;) {
        const changed = Promise.withResolvers<void>()
        const report = (): void => {
          const { progress } = watch.events
          if (progress !== undefined && progress !== reported)
            onProgress?.(this.#progressIn(progress))
          reported = progress
        }
        watch.onChange = () => {
          report()
          changed.resolve()
        }
        report()
        const final = finalEvent(watch.events)
        if (final !== undefined) return final
        await changed.promise
      }
    })
    return await this.#resultOf(final, options)
  }

  async status(id: string): Promise<JobStatus<Result>> {
    const timeoutMs = this.#context.core.options.requestTimeoutMs
    return await this.#watching(id, timeoutMs, undefined, async (watch, readers) => {
      const sinceMs = this.#sinceMs(timeOfId(id))
      await readers.dead.cover(sinceMs)
      await readers.events.cover(sinceMs)
      const [final, { progress }] = [finalEvent(watch.events), watch.events]
      const status = progress === undefined ? {} : { progress: this.#progressIn(progress) }
      if (final === undefined) return { state: 'pending', ...status }
      if (final.type === 'cancelled') return { state: 'cancelled', ...status }
      const { error, attemptsMade = 0 } = final
      if (final.type === 'dead')
        return { state: 'dead', ...status, error: `${error}`, attemptsMade }
      if (final.value === undefined) return { state: 'completed', ...status }
      return { state: 'completed', ...status, result: await this.#resultOf(final, { timeoutMs }) }
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#stop(closedError(this.#context.name))
  }

  /** Reads far enough back to find all events of the job. */
  async #catchUp(job: WatchedJob, readers: Readers): Promise<void> {
    const addedAt = timeOfId(job.id)
    const sinceMs = this.#sinceMs(addedAt)
    const covering = (['events', 'dead'] as const).map(async name => {
      const isCovered = readers[name].covers(sinceMs, job.positions?.[name])
      if (!isCovered || addedAt === undefined) await readers[name].cover(sinceMs)
    })
    await Promise.all(covering)
  }

  #sinceMs(addedAt: number | undefined): number {
    const { clock } = this.#context.core.env
    return Math.max(addedAt ?? 0, clock.wallMs() - (clock.skippedMs?.() ?? 0) - eventRetentionMs)
  }

  /**
   * Runs `work` while collecting the job's events in a `Watch`. Rejects early if the timeout
   * expires, the signal aborts or `close()` is called.
   */
  async #watching<T>(
    id: string,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    work: (watch: Watch, readers: Readers) => Promise<T>,
  ): Promise<T> {
    const { core, name } = this.#context
    if (this.#isClosed) throw closedError(name)
    if (signal?.aborted === true) throw abortedError(signal)
    const readers = this.#start()
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const events = { ...readers.events.get(id), ...readers.dead.get(id) }
    const watch: Watch = { events, onChange: () => {}, fail: reject }
    const watches = (this.#watches.get(id) ?? new Set()).add(watch)
    this.#watches.set(id, watches)
    const timer = core.env.clock.setTimer(timeoutMs, () => {
      reject(waitTimeoutError(name, id, timeoutMs))
    })
    const onAbort = (): void => reject(abortedError(signal as AbortSignal))
    signal?.addEventListener('abort', onAbort)
    work(watch, readers).then(resolve, reject)
    try {
      return await promise
    } finally {
      timer.cancel()
      signal?.removeEventListener('abort', onAbort)
      watches.delete(watch)
      if (watches.size === 0) this.#watches.delete(id)
      if (this.#watches.size === 0 && this.#readers !== undefined) {
        this.#idleTimer = core.env.clock.setTimer(idleReaderMs, () => void this.#stop(undefined))
      }
    }
  }

  #start(): Readers {
    this.#idleTimer?.cancel()
    const { events, dead } = this.#context.topics
    const common = {
      onEvent: (event: JobEvent) => this.#dispatch(event),
      onFailure: (error: unknown) => void this.#stop(error),
    }
    const readerOf = (topic: string, parse: typeof eventsIn): EventReader =>
      new EventReader(this.#context, { ...common, at: { topic, partition: 0 }, parse })
    this.#readers ??= {
      events: readerOf(events, eventsIn),
      dead: readerOf(dead, eventsOfDeadLetter),
    }
    return this.#readers
  }

  async #stop(error: unknown): Promise<void> {
    const readers = this.#readers
    this.#readers = undefined
    this.#idleTimer?.cancel()
    for (const watches of this.#watches.values()) for (const watch of watches) watch.fail(error)
    await Promise.all([readers?.events.close(), readers?.dead.close()])
  }

  #dispatch(event: JobEvent): void {
    for (const watch of this.#watches.get(event.id) ?? []) {
      if ((watch.events[event.type]?.offset ?? -1) >= event.offset) continue
      watch.events[event.type] = event
      try {
        watch.onChange()
      } catch (error) {
        watch.fail(error)
      }
    }
  }

  #progressIn({ value, id }: JobEvent): unknown {
    return this.#progress.decode(value ?? null, id)
  }

  async #resultOf({ type, id, value, error }: JobEvent, limit: Limit): Promise<Result> {
    const failure = endError(`job ${id} in queue ${this.#context.name}`, type, error)
    if (failure !== undefined) throw failure
    if (value === undefined) return undefined as Result
    await whenPrepared(this.#context, () => this.#results.prepareDecoding(value), limit)
    return this.#results.decode(value, id)
  }
}
