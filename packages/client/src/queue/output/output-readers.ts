// The readers of output of one `Queue`: limits their number, finds their jobs, and closes them.

import type { Timer } from '@klamm/base/env'
import { exiting } from '../../diagnostics.ts'
import { KafkaError } from '../../errors.ts'
import type { JobAdder } from '../adding/job-adder.ts'
import { earlyJobMs, longPollMs, maxOutputReaders, unknownJobMs } from '../common/limits.ts'
import { closedError, endError } from '../errors/errors.ts'
import type { JobReader } from '../finding/job-reader.ts'
import { timeOfId } from '../payloads/records.ts'
import type { Store } from '../store/store.ts'
import type { OutputEntry, OutputOptions } from '../types/output-types.ts'
import { OutputFeed } from './output-feed.ts'
import { OutputReader, type ReaderHost, type ReaderOptions, unknownJob } from './output-reader.ts'
import { isVoid } from './void-filter.ts'

type KnownIds = Pick<JobAdder<unknown>, 'ids' | 'earlyIds'>

export class OutputReaders implements ReaderHost {
  readonly store: Store
  readonly #jobs: JobReader<unknown, unknown>
  readonly #adder: KnownIds
  readonly #feeds = new Map<number, OutputFeed>()
  readonly #active = new Set<OutputReader>()
  #review: Timer | undefined
  #isClosed = false
  /** The readers whose clients reconnect. Undefined until there is one. */
  #resumable: WeakSet<OutputReader> | undefined
  #isExiting = false

  constructor(store: Store, jobs: JobReader<unknown, unknown>, adder: KnownIds) {
    this.store = store
    this.#jobs = jobs
    this.#adder = adder
  }

  async open(id: string, options: ReaderOptions, isBrowser = false): Promise<OutputReader> {
    const isChosen = this.#adder.ids.kindOf(id) === undefined
    const waitMs = isChosen ? unknownJobMs[isBrowser ? 'browser' : 'program'] : 0
    return new OutputReader(this, id, options, waitMs)
  }

  async *entries(id: string, options: OutputOptions): AsyncGenerator<OutputEntry, void> {
    using reader = await this.open(id, { ...options, dropsVoid: options.onVoid !== undefined })
    for (;;) {
      const { entries, voids, end } = await reader.next()
      if (voids?.length) options.onVoid?.(entry => isVoid(entry, voids))
      for (const entry of entries) if (!options.signal?.aborted) yield entry
      if (end === undefined || options.signal?.aborted) continue
      const job = `job ${id} in queue ${this.store.context.name}`
      const failure = endError(job, end.state ?? null, end.error)
      if (failure !== undefined && options.follow !== false) throw failure
      return
    }
  }

  /** Closes the reader as soon as the process begins to shut down. */
  closeOnExit(reader: OutputReader): void {
    if (this.#resumable === undefined && !this.#isClosed) exiting.subscribe(this.#onExiting)
    this.#resumable ??= new WeakSet()
    this.#resumable.add(reader)
  }

  readonly #onExiting = (): void => {
    this.#isExiting = true
    for (const reader of this.#active) if (this.#resumable?.has(reader)) reader[Symbol.dispose]()
  }

  admit(reader: OutputReader): void {
    const { name, core } = this.store.context
    if (this.#isClosed || (this.#isExiting && this.#resumable?.has(reader))) throw closedError(name)
    if (this.#active.has(reader)) return
    if (this.#active.size >= maxOutputReaders) {
      const message = `queue ${name} has ${maxOutputReaders} readers of output in this process, which is the limit`
      throw new KafkaError('ERR_BUFFER_FULL', message, { retriable: true })
    }
    this.#active.add(reader)
    const review = (): void => {
      this.#review = core.env.clock.setTimer(longPollMs, review)
      for (const each of this.#active) each.review()
    }
    this.#review ??= core.env.clock.setTimer(longPollMs, review)
  }

  release(reader: OutputReader): void {
    this.#active.delete(reader)
    if (this.#active.size > 0) return
    this.#review?.cancel()
    this.#review = undefined
  }

  async locate(id: string, isAwaited: boolean): Promise<number | undefined> {
    const { name, core } = this.store.context
    const found = await this.#jobs.find(id)
    if (found !== undefined) return found.partition
    const { ids, earlyIds } = this.#adder
    const addedAt = ids.kindOf(id) === 'early' ? timeOfId(id) : isAwaited && earlyIds.timeOf(id)
    if (addedAt && core.env.clock.wallMs() - addedAt < earlyJobMs) return undefined
    throw unknownJob(name, id)
  }

  feedOf(partition: number): OutputFeed {
    if (this.#isClosed) throw closedError(this.store.context.name)
    const feed = this.#feeds.get(partition) ?? new OutputFeed(this.store.leaders, partition)
    this.#feeds.set(partition, feed)
    return feed
  }

  close(): void {
    this.#isClosed = true
    exiting.unsubscribe(this.#onExiting)
    this.#review?.cancel()
    for (const { watch } of this.#feeds.values()) watch[Symbol.dispose]()
    this.#feeds.clear()
    for (const reader of this.#active) reader.onFailure(closedError(this.store.context.name))
  }
}
