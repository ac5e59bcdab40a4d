// One reader of a job's output. It reads a page only when it is asked for one, so a slow reader
// holds no more than that. A watch only wakes it: the values always come from a read after its
// cursor, so a lost event or a new leader causes no gap and no repeat (invariant OUT-1).

import type { Clock } from '@klamm/base/env'
import type { OutputAnswer, OutputPage } from '@klamm/protocol/job-output'
import type { JobEvent } from '@klamm/protocol/jobs'
import { abortedError, invalid, isHandedOver, KafkaError } from '../../errors.ts'
import { formatValue } from '../../option-checks.ts'
import { whenPrepared } from '../backend/preparing.ts'
import { shortPollMs } from '../common/limits.ts'
import { hasCode } from '../errors/errors.ts'
import { isFinished } from '../finding/job-reader.ts'
import type { Follower } from '../finding/watch-session.ts'
import { bytesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { OutputEntry, OutputOptions } from '../types/output-types.ts'
import type { OutputFeed } from './output-feed.ts'
import { type Void, VoidFilter } from './void-filter.ts'

/** What a reader needs of the others of its queue. */
export interface ReaderHost {
  readonly store: Store
  /** Counts the reader as active. Throws if there are too many, or the queue is closed. */
  admit(reader: OutputReader): void
  release(reader: OutputReader): void
  /** The partition of the job; undefined while it has not got there. Rejects if it is unknown. */
  locate(id: string, isAwaited: boolean): Promise<number | undefined>
  feedOf(partition: number): OutputFeed
}

export type ReaderOptions = Omit<OutputOptions, 'onVoid'> & { readonly dropsVoid: boolean }

export interface OutputBatch {
  /** Values of earlier batches that have become void. */
  readonly voids?: readonly Void[] | undefined
  readonly entries: readonly OutputEntry[]
  /** Set if no value follows. */
  readonly end?: Pick<OutputPage, 'state' | 'error'> | undefined
}

export class OutputReader implements Follower, Disposable {
  readonly #host: ReaderHost
  readonly #id: string
  readonly #options: ReaderOptions
  readonly #filter: VoidFilter | undefined
  /** Until when an unknown id is looked up again. Undefined unless the job is still awaited. */
  #awaitedUntilMs: number | undefined
  #partition: number | undefined
  /** Undefined until the first value. So long, a job that takes the id takes the reader too. */
  #number: number | undefined
  #after = 0
  #followed: OutputFeed | undefined
  /** The watch has reported an end, which may be that of another job with the id. */
  #hasWatchEnded = false
  #isFirst = true
  #mayHaveNews = true
  /** Whether `next` is running, and whether it has been called since the last `review`. */
  #isReading = false
  #wasUsed = false
  #failure: { readonly error: unknown } | undefined
  #wake: (() => void) | undefined
  /** Ends what `next` is waiting for. */
  #interrupt: ((error: unknown) => void) | undefined
  /** Ends the wait for a schema. */
  #preparing: AbortController | undefined

  constructor(host: ReaderHost, id: string, options: ReaderOptions, waitMs: number) {
    this.#host = host
    this.#id = id
    this.#options = options
    this.#filter = options.dropsVoid ? new VoidFilter() : undefined
    const { after, follow = true } = options
    if (after === undefined && follow) this.#awaitedUntilMs = this.#clock.monotonicMs() + waitMs
    if (after === undefined) return
    const parts = typeof after === 'string' && /^(\d{1,9})-(\d{1,14})-(\d{1,9})$/.exec(after)
    if (!parts) throw this.#badCursor()
    this.#partition = Number(parts[1])
    this.#number = Number(parts[2])
    this.#after = Number(parts[3])
  }

  /**
   * The first call resolves as soon as the job is found, and fails if no broker answers. Later ones
   * wait for a value or the end, however long an outage lasts.
   */
  async next(): Promise<OutputBatch> {
    const { signal } = this.#options
    if (signal?.aborted) throw abortedError(signal)
    this.#host.admit(this)
    this.#isReading = this.#wasUsed = true
    signal?.addEventListener('abort', this.#onAbort)
    try {
      for (;;) {
        const batch = await this.#read().catch((error: unknown) => this.#outlast(error))
        if (batch === undefined) continue
        if (batch.voids?.length) return batch
        if (this.#isFirst || batch.end !== undefined || batch.entries.length > 0) return batch
      }
    } finally {
      this.#isReading = this.#isFirst = false
      signal?.removeEventListener('abort', this.#onAbort)
    }
  }

  onEvent({ state }: JobEvent): void {
    if (isFinished(state)) {
      this.#followed = undefined
      this.#hasWatchEnded = true
    }
    this.#mayHaveNews = true
    this.#wake?.()
  }

  onFailure(error: unknown): void {
    this.#failure ??= { error }
    this.#interrupt?.(error)
    this.#preparing?.abort(error)
  }

  /**
   * Call regularly. A reader that nobody reads from may have been dropped, so it gives up its
   * place. One that waits reads again, because no event tells that its job has been replaced.
   */
  review(): void {
    if (!this.#isReading && !this.#wasUsed) this.#leave()
    this.#wasUsed = false
    this.#mayHaveNews = true
    this.#wake?.()
  }

  [Symbol.dispose](): void {
    this.onFailure(new KafkaError('ERR_CLOSED', 'the reader was closed'))
    this.#leave()
  }

  readonly #onAbort = (): void => this.onFailure(abortedError(this.#options.signal as AbortSignal))

  async #read(): Promise<OutputBatch> {
    const { follow = true } = this.#options
    if (!this.#mayHaveNews && this.#hasWatchEnded) {
      await this.#pause()
      this.#hasWatchEnded = false
    } else if (!this.#mayHaveNews) {
      await this.#wait(resolve => {
        this.#wake = resolve
      })
    }
    const partition = await this.#locate()
    if (partition === undefined) {
      if (follow && !this.#isFirst) await this.#pause()
      return { entries: [], end: follow ? undefined : {} }
    }
    const feed = this.#host.feedOf(partition)
    const voids = this.#filter?.count
    const read = { id: this.#id, number: this.#number, after: this.#after, voids }
    this.#mayHaveNews = false
    const page = await this.#wait<OutputAnswer>((resolve, reject) =>
      feed.read({ read, resolve, reject }),
    )
    if (page === 'invalid') throw this.#badCursor()
    if (page === null) {
      if (this.#number !== undefined) throw unknownJob(this.#host.store.context.name, this.#id)
      this.#unfollow()
      this.#partition = undefined
      this.#mayHaveNews = true
      return await this.#read()
    }
    const isLast = !page.hasMore && (page.state !== undefined || !follow)
    const entries = await this.#entriesOf(page)
    const batch = this.#filter?.take(page, read.after, entries) ?? { entries }
    if (page.voids?.length) this.#number = page.number
    if (this.#failure !== undefined) return batch
    if (page.hasMore) this.#mayHaveNews = true
    else if (!isLast && this.#followed === undefined && !this.#hasWatchEnded) {
      // The watch begins with an event, so nothing is missed since the read.
      this.#followed = feed
      feed.watch.follow(this.#id, this)
    }
    return { ...batch, end: isLast ? { state: page.state, error: page.error } : undefined }
  }

  async #locate(): Promise<number | undefined> {
    const { leaders } = this.#host.store
    if (this.#partition !== undefined && this.#partition < leaders.count) return this.#partition
    // This also learns of new partitions.
    const found = await this.#wait<number | undefined>((resolve, reject) => {
      this.#host.locate(this.#id, this.#awaitedUntilMs !== undefined).then(resolve, reject)
    })
    if (found !== undefined) this.#awaitedUntilMs = undefined
    this.#partition ??= found
    if ((this.#partition ?? 0) >= leaders.count) throw this.#badCursor()
    return this.#partition
  }

  async #entriesOf({ number, pieces }: OutputPage): Promise<OutputEntry[]> {
    const { context, format } = this.#host.store
    const entries: OutputEntry[] = []
    for (const [end, attempt, step, values] of pieces) {
      for (const [i, text] of values.entries()) {
        const bytes = bytesOf(text)
        if (format.output.preparesDecoding) {
          this.#preparing ??= new AbortController()
          if (this.#failure !== undefined) return entries
          await whenPrepared(context, () => format.output.prepareDecoding(bytes), this.#preparing)
        }
        const cursor = `${this.#partition}-${number}-${end - values.length + i + 1}`
        let value: unknown
        try {
          value = format.output.decode(bytes, this.#id)
        } catch (error) {
          // The values before it are still good.
          this.#failure ??= { error }
          return entries
        }
        entries.push(step === null ? { cursor, attempt, value } : { cursor, attempt, step, value })
      }
      this.#number = number
      this.#after = end
    }
    return entries
  }

  async #outlast(error: unknown): Promise<undefined> {
    const isOutage = KafkaError.is(error) && error.retriable && !isHandedOver(error)
    const isDeleted = hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')
    const mayArrive =
      hasCode(error, 'ERR_JOB_NOT_FOUND') && this.#clock.monotonicMs() < (this.#awaitedUntilMs ?? 0)
    if (!mayArrive && (!isOutage || isDeleted || this.#isFirst)) throw error
    this.#mayHaveNews = true
    await this.#pause()
  }

  get #clock(): Clock {
    return this.#host.store.context.core.env.clock
  }

  #pause(): Promise<void> {
    return this.#wait(resolve => {
      const timer = this.#clock.setTimer(shortPollMs, resolve)
      return () => timer.cancel()
    })
  }

  /** Like a new promise, but it rejects when the reader fails. `start` may return what stops it. */
  #wait<T = void>(
    start: (resolve: (value: T) => void, reject: (error: unknown) => void) => unknown,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) return reject(this.#failure.error)
      const stop = start(resolve, reject) as (() => void) | undefined
      this.#interrupt = error => {
        stop?.()
        reject(error)
      }
    })
  }

  #leave(): void {
    this.#unfollow()
    this.#host.release(this)
  }

  #unfollow(): void {
    this.#followed?.watch.unfollow(this.#id, this)
    this.#followed = undefined
  }

  #badCursor(): KafkaError {
    const rule = `must be the cursor of a value in the output of job ${this.#id}`
    return invalid(`after ${rule}, got ${formatValue(this.#options.after)}`)
  }
}

export function unknownJob(queue: string, id: string): KafkaError {
  const why = 'it was never added, was removed, or has finished and left the history'
  return new KafkaError('ERR_JOB_NOT_FOUND', `job ${id} is not in queue ${queue}: ${why}`)
}
