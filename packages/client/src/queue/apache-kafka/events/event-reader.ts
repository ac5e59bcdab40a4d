// Reads the job events of one partition, only as far back as a caller needs, and caches the recent
// events by job id. Evicted events are read again when a caller needs them.

import type { StoredRecord } from '@klamm/protocol'
import type { TopicPartition } from '../../../admin/leaders.ts'
import { retrying } from '../../../network/retry.ts'
import { offsetAt } from '../../cluster/log-reader.ts'
import type { QueueContext } from '../../cluster/stored-queue.ts'
import { maxLabelLength } from '../../common/limits.ts'
import { closedError } from '../../errors/errors.ts'
import type { JobEvent, JobEvents } from '../../topic-records/job-event.ts'
import { offsetRange } from '../../topic-records/offset-ranges.ts'
import { clockSkewMs, rememberedBytes, rememberedJobs } from '../limits.ts'
import { Tail } from './tail.ts'

export interface EventReaderOptions {
  readonly at: TopicPartition
  readonly parse: (record: StoredRecord) => readonly JobEvent[]
  /** Called in offset order. After the reader rewinds, it is called again for the same events. */
  readonly onEvent: (event: JobEvent) => void
  readonly onFailure: (error: unknown) => void
}

/** A group of cached events that are evicted from memory together. */
class Generation {
  readonly jobs = new Map<string, JobEvents>()
  bytes = 0
}

const never = Number.POSITIVE_INFINITY

export class EventReader {
  readonly #context: QueueContext
  readonly #options: EventReaderOptions
  readonly #closed = new AbortController()
  #tail: Tail | undefined
  #current = new Generation()
  #previous = new Generation()
  /**
   * The offset and time at which `#current` begins. Events are cached in two generations,
   * `#previous` and `#current`. When `#previous` is evicted, this value becomes the start of the
   * cache.
   */
  #currentStart = { offset: 0, timeMs: 0 }
  /**
   * The start of the event cache, given both as an offset and as a time. The cache holds every
   * event that has been read since that point.
   */
  #from = { offset: never, timeMs: never }
  #isRewinding = false
  #wantedMs = never
  /**
   * The next read of the log, which is queued behind the read in progress. All waiting `cover()`
   * calls share this promise, because one read to the end of the log serves them all.
   */
  #next: Promise<void> | undefined
  #last: Promise<unknown> = Promise.resolve()

  constructor(context: QueueContext, options: EventReaderOptions) {
    this.#context = context
    this.#options = options
  }

  /** The read position. Any event that is written from now on has at least this offset. */
  get position(): number | undefined {
    return this.#tail?.position
  }

  /** Whether the events since this time, or since this offset, have been read. */
  covers(sinceMs: number, offset = -1): boolean {
    if (this.#isRewinding) return false
    return sinceMs - clockSkewMs >= this.#from.timeMs || offset >= this.#from.offset
  }

  /** Resolves when all events from `sinceMs` until now have been read. Retries until `close`. */
  cover(sinceMs = never): Promise<void> {
    this.#wantedMs = Math.min(this.#wantedMs, sinceMs - clockSkewMs)
    if (this.#next !== undefined) return this.#next
    const next = this.#last.then(() => {
      const wantedMs = this.#wantedMs
      this.#wantedMs = never
      this.#next = undefined
      const options = { closed: this.#closed.signal }
      return retrying(this.#context.core.env, options, () => this.#catchUp(wantedMs))
    })
    this.#last = next.catch(() => undefined) // The caller of `next` gets the error.
    this.#next = next
    return next
  }

  get(id: string): JobEvents | undefined {
    const current = this.#current.jobs.get(id)
    const previous = this.#previous.jobs.get(id)
    return previous === undefined ? current : { ...previous, ...current }
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#tail?.[Symbol.asyncDispose]()
  }

  async #catchUp(wantedMs: number): Promise<void> {
    const { core, name } = this.#context
    const { at } = this.#options
    const { start, end } = await offsetRange(core, at)
    if (this.#tail === undefined || wantedMs < this.#from.timeMs) {
      // Start a little earlier than the requested time, `wantedMs`. Another caller may soon need
      // slightly older events, and the reader would otherwise have to rewind and read everything
      // again.
      const timeMs = Math.max(0, Math.floor(wantedMs) - clockSkewMs)
      const found = start === end || timeMs === never ? -1 : await offsetAt(core, at, timeMs)
      const offset = found === -1 ? end : Math.min(found, end)
      if (this.#closed.signal.aborted) throw closedError(name)
      if (offset < this.#from.offset) this.#rewind(offset)
      this.#from.timeMs = offset <= start ? -never : timeMs
    }
    await this.#tail?.reached(end)
    this.#isRewinding = false
  }

  #rewind(offset: number): void {
    const { at, onFailure } = this.#options
    void this.#tail?.[Symbol.asyncDispose]()
    this.#isRewinding = true
    this.#current = new Generation()
    this.#previous = new Generation()
    this.#from = { offset, timeMs: never }
    const onRecord = (record: StoredRecord): void => this.#remember(record)
    this.#tail = new Tail(this.#context.openCore(), at, offset, { onRecord, onFailure })
    this.#tail.start()
  }

  #remember(record: StoredRecord): void {
    const { parse, onEvent } = this.#options
    if (this.#current.jobs.size >= rememberedJobs || this.#current.bytes >= rememberedBytes) {
      if (this.#previous.jobs.size > 0) this.#from = this.#currentStart
      this.#previous = this.#current
      this.#current = new Generation()
      this.#currentStart = { offset: record.offset, timeMs: record.timestamp + 1 }
    }
    const generation = this.#current
    for (const event of parse(record)) {
      const events = generation.jobs.get(event.id) ?? {}
      events[event.type] = event
      generation.jobs.set(event.id, events)
      // Count only the part of the job id beyond `maxLabelLength`. The memory for ids up to that
      // length is already bounded by the limit on the number of cached jobs.
      generation.bytes += Math.max(0, event.id.length - maxLabelLength)
      generation.bytes += (event.value?.length ?? 0) + (event.error?.length ?? 0)
      onEvent(event)
    }
  }
}
