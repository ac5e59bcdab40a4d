// Empties one partition of a job store's schedule topic into the store, during one leader epoch
// (invariant JOB-31). Jobs move when they are committed, and only cron schedules stay:
// 1. In one batch, the leader overwrites the jobs and appends a move record with a copy of them.
// 2. Once that is committed, it sends them to the store, which takes each move record once.
// 3. It deletes the move record. There is one at a time, so jobs arrive in order.
// See docs/internals/design/share-groups.md#schedule-topics.

import { assert, Backoff } from '@klamm/base'
import { Notifier, TaskScope } from '@klamm/base/env'
import type { NewRecord } from '@klamm/protocol'
import type { Pacer } from '../background/pacer.ts'
import { maxInboxWaitMs } from '../metadata/image/inboxes.ts'
import type { Partition } from '../partition/partition.ts'
import { batchBytesOf } from '../produce/batch-size.ts'
import type { KeyUse } from './core/batch-admission.ts'
import { isMovable, type ListedEntry } from './core/schedule-index.ts'
import { appendOwnRecords, type DueJobsOptions, whenCommitted } from './due-jobs.ts'
import { type InboxRecord, inboxMoveRecord, inboxRecordsOf, remainderOf } from './inbox-records.ts'
import { readEntries, readEntry } from './log-reads.ts'
import { idOf, inboxMoveId, type KeyedRecord, tombstone } from './schedule-records.ts'

export interface Place {
  /** The partition of the store that a job belongs in. */
  readonly partition: number
  /** Its due time by `klamm.options`, which the index does not read, if it needs a note. */
  readonly dueMs: number | undefined
}

/** The way from an inbox to its store, for one leader epoch. */
export interface StoreFeed {
  usesOf(keys: readonly Uint8Array[], signal: AbortSignal): Promise<KeyUse[]>
  placeOf(record: KeyedRecord, wallMs: number): Place
  /** Tells the store to catch up with the inbox from now on. Gives up after a short time. */
  announce(signal: AbortSignal): Promise<void>
  /** Resolves with whether every partition has committed the move record at `offset`. */
  deliver(offset: number, records: readonly InboxRecord[], signal: AbortSignal): Promise<boolean>
}

export interface InboxServices {
  readonly pacer: Pacer
  readonly feedOf: (partition: Partition) => StoreFeed
}

/** The limits of one move, which the store applies in one step. One job may exceed `bytes`. */
const moveLimits = { jobs: 500, bytes: 256 * 1024, readBytes: 4 * 1024 * 1024 }
const retryBackoff = { initialMs: 10, maxMs: 500 }
/** An inbox counts as in use for this long after a write, so that few writes announce it. */
const inUseMs = 10_000
/** How long jobs wait for those that were being produced to the store when the inbox started. */
const earlierMovesMs = 5_000
/** A move that takes this long is logged. */
const stuckMs = 60_000

export class Inbox implements AsyncDisposable {
  movedCount = 0
  readonly #options: DueJobsOptions & InboxServices
  readonly #feed: StoreFeed
  readonly #scope: TaskScope
  readonly #stepped: Notifier
  readonly #start: { readonly offset: number; readonly ms: number }
  /** The ids that requests wait for. They go ahead of a backlog. */
  readonly #wanted = new Set<readonly string[]>()
  /** True once the store has been told that the inbox is in use. */
  #announced: Promise<void> | boolean = false
  #writtenMs = Number.NEGATIVE_INFINITY
  #hasTask = false

  constructor(options: DueJobsOptions & InboxServices) {
    const { partition, clock } = options
    this.#options = options
    this.#feed = options.feedOf(partition)
    this.#scope = new TaskScope((_task, error) => options.onError(error))
    this.#stepped = new Notifier(clock)
    this.#start = { offset: partition.log.logEndOffset, ms: clock.monotonicMs() }
  }

  /** Starts or continues a move. Returns the number of records that it has read. */
  step(): number {
    const { indexer, clock } = this.#options
    assert(indexer.isCurrent, 'an inbox must decide on an index that covers the whole log')
    this.#stepped.notify()
    if (this.#hasTask) return 0
    const move = indexer.index.get(inboxMoveId)
    if (move.kind === 'move') {
      this.#spawn(signal => this.#finishMove({ ...move, id: inboxMoveId }, signal))
      return 0
    }
    const entries = indexer.index.movable(moveLimits.jobs, [...this.#wanted].flat())
    if (entries.length === 0) return 0
    if (!this.#mayMove || !this.#startMove(entries)) {
      this.#spawn(signal => clock.sleep(retryBackoff.maxMs, signal))
    }
    return entries.length
  }

  /** Call before a client's batch is appended, and wait for the result. */
  beforeWrite(): Promise<void> | undefined {
    this.#writtenMs = this.#options.clock.monotonicMs()
    const done = (): void => {
      this.#announced = true
    }
    this.#announced ||= this.#feed.announce(this.#scope.signal).then(done, done)
    return this.#announced === true ? undefined : this.#announced
  }

  /** Like `StoreFeed.usesOf`, once the store has the earlier records. Never rejects. */
  async usesOf(keys: readonly Uint8Array[]): Promise<KeyUse[]> {
    try {
      if (await this.whenMoved(keys.map(idOf))) {
        return await this.#feed.usesOf(keys, this.#scope.signal)
      }
    } catch (error) {
      this.#options.onError(error)
    }
    return keys.map(() => 'unknown')
  }

  /** Whether the store may stop catching up. If so, the next write is announced to it. */
  reportIdle(): boolean {
    const { indexer, partition, clock } = this.#options
    const isIdle =
      this.#count === 0 &&
      indexer.index.get(inboxMoveId).kind === 'none' &&
      partition.log.transactions.firstOpenOffset === undefined &&
      clock.monotonicMs() >= this.#writtenMs + inUseMs
    if (isIdle) this.#announced = false
    return isIdle
  }

  /**
   * Resolves with whether the store has got the jobs that are committed now. While there is a
   * backlog, a caller with `ids` waits only for those and for the records without a due time.
   */
  async whenMoved(ids: readonly string[]): Promise<boolean> {
    const { indexer, partition, clock } = this.#options
    const endMs = clock.monotonicMs() + maxInboxWaitMs
    const until = async (isDone: (endOffset: number) => boolean): Promise<boolean> => {
      const { logEndOffset } = partition.log
      while (!this.#scope.signal.aborted) {
        if (indexer.isCurrent && isDone(logEndOffset)) return true
        const leftMs = Math.ceil(endMs - clock.monotonicMs())
        if (leftMs <= 0) break
        await this.#stepped.wait(leftMs)
      }
      return false
    }
    const isMoveDone = (endOffset: number): boolean => {
      const { kind, offset } = indexer.index.get(inboxMoveId)
      return kind === 'none' || offset >= endOffset
    }
    this.#wanted.add(ids)
    try {
      return (await until(end => this.#haveLeft(ids, end))) && (await until(isMoveDone))
    } catch (error) {
      this.#options.onError(error)
      return false
    } finally {
      this.#wanted.delete(ids)
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    const disposed = this.#scope[Symbol.asyncDispose]()
    this.#stepped.notify()
    return disposed
  }

  get #count(): number {
    const { jobs, cron } = this.#options.indexer.index.counts
    return jobs - cron
  }

  get #hasBacklog(): boolean {
    return this.#count > moveLimits.jobs
  }

  get #mayMove(): boolean {
    const { indexer, partition, clock } = this.#options
    // A backlog must not use the space that jobs need to end.
    if (this.#hasBacklog && partition.diskRejection('client') !== undefined) return false
    const [earlier] = indexer.index.list('move', 1)
    if (earlier === undefined || earlier.offset >= this.#start.offset) return true
    return clock.monotonicMs() >= this.#start.ms + earlierMovesMs
  }

  #haveLeft(ids: readonly string[], endOffset: number): boolean {
    const { index } = this.#options.indexer
    if (this.#hasBacklog && ids.length > 0) {
      const entries = [...ids.map(id => index.get(id)), ...index.list('waiting', 1, 0)]
      return entries.every(entry => !isMovable(entry) || entry.offset >= endOffset)
    }
    const entries = index.movable(moveLimits.jobs, [])
    if (entries.some(({ offset }) => offset < endOffset)) return false
    // Records without a due time are listed by offset. Others may be older than the listed ones.
    const from = { dueMs: 1, offset: 0 }
    const timed = entries.length < moveLimits.jobs ? [] : index.movable(moveLimits.jobs, [], from)
    return timed.length < moveLimits.jobs && timed.every(({ offset }) => offset >= endOffset)
  }

  #startMove(entries: readonly ListedEntry[]): boolean {
    const { partition, clock } = this.#options
    const wallMs = Math.floor(clock.wallMs())
    const budget = { readBytes: moveLimits.readBytes, recordBytes: moveLimits.bytes }
    const remainders: NewRecord[] = []
    const moved: InboxRecord[] = []
    let bytes = 0
    for (const { entry, record, followsSkippedEntry } of readEntries(partition, entries, budget)) {
      // A job that is due must not overtake another. The store sorts the others by their time.
      if (followsSkippedEntry && entry.dueMs <= wallMs) break
      bytes += batchBytesOf(record)
      if (bytes > moveLimits.bytes && moved.length > 0) break
      const place = entry.kind === 'job' ? this.#feed.placeOf(record, wallMs) : undefined
      const dueMs = place?.dueMs ?? entry.dueMs
      moved.push({
        record,
        partition: place?.partition,
        noteOffset: dueMs > wallMs ? partition.log.logEndOffset + moved.length : undefined,
      })
      remainders.push(remainderOf(record, { ...entry, dueMs }, wallMs))
    }
    return appendOwnRecords(partition, [...remainders, inboxMoveRecord(moved)], -1, wallMs)
  }

  async #finishMove(entry: ListedEntry, signal: AbortSignal): Promise<void> {
    const { clock, random, pacer, log, warnings, partition } = this.#options
    const backoff = new Backoff(retryBackoff, random)
    const warnAtMs = clock.monotonicMs() + stuckMs
    while (!(await this.#attempt(entry, signal))) {
      await clock.sleep(backoff.failed(), signal)
      if (clock.monotonicMs() < warnAtMs) continue
      const message = 'scheduled jobs cannot move into their queue; run klamm cluster health'
      warnings.log(suppressed => log.warn(message, { topic: partition.topicName, suppressed }))
    }
    if (this.#hasBacklog) await pacer.run(() => pacer.charge(moveLimits.bytes), signal)
  }

  async #attempt(entry: ListedEntry, signal: AbortSignal): Promise<boolean> {
    const { partition, clock, inFlight, maxInFlightBytes } = this.#options
    // The next leader would move the jobs of a truncated record again.
    const committed = await whenCommitted(partition, entry.offset + 1, signal)
    signal.throwIfAborted()
    if (committed !== 'NONE' || inFlight.bytes >= maxInFlightBytes) return false
    const move = readEntry(partition, entry)
    const records = inboxRecordsOf(move)
    inFlight.bytes += move.value?.length ?? 0
    try {
      if (!(await this.#feed.deliver(entry.offset, records, signal))) return false
    } finally {
      inFlight.bytes -= move.value?.length ?? 0
    }
    signal.throwIfAborted()
    if (!appendOwnRecords(partition, [tombstone(move.key)], 1, clock.wallMs())) return false
    this.movedCount += records.filter(each => each.partition !== undefined).length
    return true
  }

  #spawn(task: (signal: AbortSignal) => Promise<void>): void {
    this.#hasTask = true
    this.#scope.spawn('move scheduled jobs into their store', async signal => {
      await task(signal)
      this.#hasTask = false
      this.#options.wake()
    })
  }
}
