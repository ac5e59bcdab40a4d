// One write queue for all logs, with group commit. Writes that arrive during an LMDB write
// transaction share the next transaction, so transactions grow with the load.

import { assert, transient } from '@klamm/base'
import type { Clock, Logger } from '@klamm/base/env'
import { StorageError } from '@klamm/base/env'
import type { DiskThrottle } from '../disk/disk-throttle.ts'
import { BatchIndex } from './batch-index.ts'
import type { Commit, CommitBuilder } from './commit-builder.ts'
import { Fifo } from './fifo.ts'
import type { Appended, LogState } from './log-state.ts'
import type { Change, Queued, Replacement } from './queue-entries.ts'
import { SegmentFlusher } from './segment-flusher.ts'
import { type Segment, type Segments, segmentName } from './segments.ts'

/**
 * The maximum number of LMDB write transactions in flight. A second transaction starts only if at
 * least `commitBytes` are queued. Until then, the queue collects more writes.
 */
const maxCommitsInFlight = 2

/**
 * The maximum number of queued writes in one LMDB transaction. Each transaction stores a list of
 * its writes, and this limit keeps the list small. `whenEmpty` may exceed the limit.
 */
const maxCommitItems = 16_384

/**
 * The next segment is opened in advance once the active segment has reached this fraction of
 * `#rollBytes`, because opening a segment takes a few milliseconds.
 */
const preopenThreshold = 0.75

/**
 * An LMDB transaction may occupy twice its size on disk. The queue pauses unless that much space
 * plus this margin is free, because running out of space would stop the broker.
 */
const spareBytes = 1024 * 1024

export interface CommitQueueOptions {
  readonly builder: CommitBuilder
  readonly segments: Segments
  readonly log: Logger
  readonly commitBytes: number
  /** Queuing more bytes than this fails an assertion, so apply backpressure well below it. */
  readonly maxQueuedBytes: number
  /** The recovered segment to continue writing to, if any. */
  readonly active: Segment | undefined
  /** The id of an empty segment file that the previous run of the broker created but never used. */
  readonly ahead: number | undefined
  readonly nextSegmentId: number
  /** Returns the free disk space in bytes. */
  readonly freeBytes: () => number
  /** Called with each storage commit before it is written to disk. Must not change any log. */
  readonly onBuilt: (commit: Commit) => void
  /** Called when batches have become durable and may be evicted from memory. */
  readonly onCommitted: () => void
  /** See `SegmentStoreOptions`. */
  readonly onSegmentFlushed: ((endSequence: number) => Promise<void>) | undefined
  readonly onFailure: (error: unknown) => void
  /** Throttles the writes to disk. By default they run at the speed of the disk. */
  readonly pace?: DiskThrottle | undefined
  /** True if `durability` is 'os'. The queue then flushes the segment files in the background. */
  readonly flushesLater: boolean
  readonly clock: Pick<Clock, 'setTimer'> | undefined
}

export class CommitQueue {
  readonly #options: CommitQueueOptions
  readonly #flusher: SegmentFlusher | undefined
  readonly #queue = new Fifo<Queued>()
  /** Bytes of batches in `#queue`. */
  #waitingBytes = 0
  /** Bytes of batches that are in `#queue` or are being written to disk. */
  #queuedBytes = 0
  /** Total bytes of batches queued since the store was opened. */
  #appendedBytes = -0 // See `BufferPool.takenBytes`.
  #inFlight = 0
  #isScheduled = false
  /** Whether to roll to a new segment file at the next write to disk, even if nothing is queued. */
  #isSealing = false
  #lacksSpace = false
  #failure: StorageError | undefined
  #whenIdle: PromiseWithResolvers<void> | undefined
  #active: Segment | undefined
  /** The size at which the active segment is rolled. */
  #rollBytes: number
  #checkpointed = -1
  #preopenedId: number | undefined
  /** The pending callback of `whenEmpty`. */
  #onEmpty: (() => void) | undefined
  /** Resolves when the latest storage commit is durable or has failed. */
  #written: Promise<void> = Promise.resolve()
  #nextSegmentId: number
  /**
   * Queued writes (items) are numbered consecutively. These are the numbers of the last item
   * queued, the last item added to a storage commit, and the last durable item.
   */
  #lastItem = 0
  #takenItem = 0
  #durableItem = 0
  /** The last segment for which `onSegmentFlushed` was called, and the result. Never rejects. */
  #reportedSegment: number
  #reported: Promise<void> | undefined

  constructor(options: CommitQueueOptions) {
    this.#options = options
    this.#active = options.active
    this.#rollBytes = options.segments.rollBytes()
    this.#checkpointed = options.active?.id ?? -1
    this.#reportedSegment = this.#checkpointed
    this.#preopenedId = options.ahead
    this.#nextSegmentId = options.nextSegmentId
    if (!options.flushesLater) return
    this.#flusher = new SegmentFlusher({
      clock: options.clock,
      onFlushed: ({ segmentId, item }) => this.#flushed(segmentId, item),
      onFailure: error => this.fail(error),
    })
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  get appendedBytes(): number {
    return this.#appendedBytes
  }

  /**
   * The serial number of the most recently queued write. If that write removes batches, as a
   * truncation does, the batches must stay on disk until the write with this number is durable.
   */
  get lastItem(): number {
    return this.#lastItem
  }

  get durableItem(): number {
    return this.#durableItem
  }

  /** No file with this id or a higher one exists yet. */
  get nextSegmentId(): number {
    return this.#nextSegmentId
  }

  /** The id of the newest segment file with a durable write. Earlier files get no more writes. */
  get checkpointedSegment(): number {
    return this.#checkpointed
  }

  get failure(): StorageError | undefined {
    return this.#failure
  }

  append(item: Appended): void {
    this.#addQueuedBytes(item.bytes.length)
    this.#push(item)
  }

  /** Queues a change and resolves when it is durable. The caller need not handle a rejection. */
  change(
    kind: Change['kind'],
    state: LogState,
    offset: number,
    more: Partial<Change> = {},
  ): Promise<void> {
    const { removed = 0, retainedHeaders = emptyIndex, replaced, cleanEndOffset = 0 } = more
    const done = newDone()
    this.#push({ kind, state, offset, removed, retainedHeaders, replaced, cleanEndOffset, done })
    return done.promise
  }

  /** Queues batches that replace an offset range, as in compaction. Resolves once durable. */
  replace(replacement: Omit<Replacement, 'kind' | 'done'>): Promise<void> {
    const done = newDone()
    this.#addQueuedBytes(bytesOf(replacement.batches))
    this.#push({ kind: 'replace', ...replacement, done })
    return done.promise
  }

  /** Retries storage commits that are waiting for free disk space. */
  resume(): void {
    this.#pump()
  }

  /** Rolls the active segment if it matches the predicate. Returns whether a roll was started. */
  sealIf(predicate: (active: Segment) => boolean): boolean {
    if (this.#isSealing || this.#active === undefined || !predicate(this.#active)) return false
    this.#isSealing = true
    this.#pump()
    return true
  }

  /**
   * Resolves when the queue is empty and no write is in flight, or when the queue has failed. If
   * the disk is full during this wait, the queue fails instead of waiting for free space.
   */
  async idle(): Promise<void> {
    if (this.#isIdle) return
    this.#whenIdle ??= Promise.withResolvers()
    this.#pump()
    await this.#whenIdle.promise
  }

  /**
   * Calls `capture` once every queued write has been passed to LMDB. Rejects if the queue fails.
   * `capture` runs in a microtask, so it never interrupts another operation on the store. If the
   * disk has room, the next LMDB transaction ignores its size limits and takes the whole queue.
   */
  whenEmpty<T>(capture: () => T): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    this.#onEmpty = transient(() => {
      if (this.#failure !== undefined) reject(this.#failure)
      else resolve(Promise.try(capture))
    })
    void Promise.resolve().then(() => this.#notifyIfEmpty())
    return promise
  }

  /** Resolves when all storage commits so far would survive a power cut. Rejects on failure. */
  async whenFlushed(): Promise<void> {
    await this.#written
    await this.#flusher?.flush()
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Removes unused segment files without waiting for the next write to trigger the removal. */
  dropReleased(): void {
    if (this.#active === undefined || this.#failure !== undefined) return
    this.#dropWhenFlushed(false, this.#active)
  }

  /** Waits for `idle`, then flushes all storage commits to disk. */
  async close(): Promise<void> {
    await this.idle()
    await this.#flusher?.flush()
    await this.#reported
  }

  #addQueuedBytes(bytes: number): void {
    this.#waitingBytes += bytes
    this.#queuedBytes += bytes
    this.#appendedBytes += bytes
    const { maxQueuedBytes } = this.#options
    assert(this.#queuedBytes <= maxQueuedBytes, 'queued bytes must not exceed maxQueuedBytes')
  }

  #push(item: Queued): void {
    this.#queue.push(item)
    this.#lastItem += 1
    if (this.#isScheduled || this.#inFlight > 0) {
      this.#pump()
      return
    }
    // Defer to a microtask, so that writes queued synchronously share one storage commit.
    this.#isScheduled = true
    Promise.resolve().then(() => {
      this.#isScheduled = false
      this.#pump()
      this.#notifyIfEmpty()
    })
  }

  #notifyIfEmpty(): void {
    const onEmpty = this.#onEmpty
    if (onEmpty === undefined || (this.#queue.size > 0 && this.#failure === undefined)) return
    this.#onEmpty = undefined
    onEmpty()
  }

  #pump(): void {
    if (this.#isScheduled) return
    try {
      this.#commitWaiting()
    } catch (error) {
      this.fail(error)
    }
  }

  #commitWaiting(): void {
    const { commitBytes } = this.#options
    while (this.#failure === undefined && (this.#queue.size > 0 || this.#isSealing)) {
      // While a `whenEmpty` call is pending, allow only one LMDB transaction in flight. Otherwise
      // the queue may never be empty just after a transaction completes, when that call checks.
      const isFull = this.#waitingBytes >= commitBytes && this.#onEmpty === undefined
      if (this.#inFlight >= (isFull ? maxCommitsInFlight : 1)) return
      if (this.#mustWait()) return
      const active = this.#active
      if (active === undefined || this.#isSealing || this.#mustRoll(active)) {
        // Writes must become durable in order, so wait for the writes in flight before rolling.
        if (this.#inFlight > 0) return
        this.#roll(active)
        this.#isSealing = false
      }
      this.#commit()
    }
  }

  /** A full segment grows on, up to twice its size, while no new one can be opened. */
  #mustRoll({ bytes }: Segment): boolean {
    if (bytes < this.#rollBytes) return false
    if (this.#preopenedId !== undefined || bytes >= 2 * this.#rollBytes) return true
    return this.#options.segments.canCreate()
  }

  /** Whether the disk lacks the free space to write the next group of queued batches. */
  #mustWait(): boolean {
    const { commitBytes, freeBytes, log } = this.#options
    const bytes = 2 * Math.min(this.#waitingBytes, commitBytes) + spareBytes
    const lacksSpace = freeBytes() < bytes
    if (lacksSpace && !this.#lacksSpace) log.error('disk is full: log writes are paused', { bytes })
    this.#lacksSpace = lacksSpace
    if (lacksSpace && this.#whenIdle !== undefined && this.#inFlight === 0) {
      this.fail(new StorageError('full', 'the disk is full: queued writes are lost'))
    }
    return lacksSpace
  }

  #roll(sealed: Segment | undefined): void {
    const { segments, builder, log } = this.#options
    if (sealed !== undefined) {
      segments.sealed(sealed)
      // Without a background flusher, flush each segment file as soon as it is finished. A graceful
      // shutdown then has less data left to flush.
      if (this.#flusher === undefined) {
        segments
          .environment(sealed.id)
          .sync()
          .catch((error: unknown) => this.fail(error))
      }
    }
    const id = this.#preopenedId ?? this.#openNext()
    this.#preopenedId = undefined
    this.#active = segments.add(id, builder.sequence)
    this.#rollBytes = segments.rollBytes()
    log.debug('rolled a new segment', { segment: segmentName(id) })
  }

  #openNext(): number {
    const id = this.#nextSegmentId
    this.#nextSegmentId += 1
    this.#options.segments.environment(id)
    return id
  }

  #commit(): void {
    const segment = this.#active
    assert(segment !== undefined, 'cannot write to storage: there is no active segment')
    const isCheckpoint = segment.bytes === 0
    const commit = this.#options.builder.build(this.#dequeueForCommit(), segment, isCheckpoint)
    this.#inFlight += 1
    this.#options.onBuilt(commit)
    const committed = this.#options.segments.environment(segment.id).commit(commit.puts)
    const written = this.#options.pace?.written(committed, commit.queuedBytes) ?? committed
    this.#written = written.then(
      () => this.#committed(commit, segment),
      (error: unknown) => {
        this.fail(error)
        rejectChanges(commit.queued, error)
      },
    )
  }

  /** Dequeues the writes for the next LMDB transaction, normally up to `commitBytes` in total. */
  #dequeueForCommit(): Queued[] {
    const taken: Queued[] = []
    let bytes = 0
    /** Queued writes up to this serial number must be dequeued, even beyond the size limits. */
    let upTo = this.#takesAll() ? this.#lastItem : 0
    for (;;) {
      const next = this.#queue.peek()
      if (next === undefined) break
      const length = bytesIn(next)
      const isFull = bytes > 0 && length > 0 && bytes + length > this.#options.commitBytes
      if ((isFull || taken.length >= maxCommitItems) && this.#takenItem >= upTo) break
      bytes += length
      taken.push(next)
      this.#queue.shift()
      this.#takenItem += 1
      upTo = Math.max(upTo, undoneBy(next))
    }
    this.#waitingBytes -= bytes
    return taken
  }

  #takesAll(): boolean {
    if (this.#onEmpty === undefined) return false
    return this.#options.freeBytes() >= 2 * this.#waitingBytes + spareBytes
  }

  #committed(commit: Commit, segment: Segment): void {
    if (this.#failure !== undefined) {
      // An earlier storage commit failed, so reject this one, which depends on it.
      rejectChanges(commit.queued, this.#failure)
      return
    }
    this.#inFlight -= 1
    this.#queuedBytes -= commit.queuedBytes
    this.#durableItem += commit.queued.length
    if (commit.isCheckpoint) this.#checkpointed = segment.id
    try {
      notify(commit.queued)
      this.#options.onCommitted()
      this.#dropWhenFlushed(commit.isCheckpoint, segment)
      this.#preopenNextSegment(segment)
      this.#pump()
    } catch (error) {
      this.fail(error)
    }
    this.#notifyIfEmpty()
    this.#settleIfIdle()
  }

  /** A segment is removed only when the changes that made it obsolete would survive a power cut. */
  #dropWhenFlushed(isCheckpoint: boolean, { id }: Segment): void {
    const { segments } = this.#options
    const [segmentId, item] = [this.#checkpointed, this.#durableItem]
    if (this.#flusher === undefined) this.#flushed(segmentId, item)
    else {
      // Flush at once if an unused segment file is waiting for this flush before it can be removed.
      // Also flush at once after the first write to a new segment file, which `isCheckpoint` marks.
      const isUrgent = isCheckpoint || segments.hasReleased(segmentId, item)
      this.#flusher.committed(segments.environment(id), { segmentId, item }, isUrgent)
    }
  }

  #flushed(segmentId: number, item: number): void {
    const { segments, onSegmentFlushed } = this.#options
    segments.dropReleased(segmentId, item)
    if (segmentId <= this.#reportedSegment) return
    this.#reportedSegment = segmentId
    const reported = onSegmentFlushed?.(segments.get(segmentId).firstSequence + 1)
    this.#reported = reported?.catch((error: unknown) => this.fail(error))
  }

  #preopenNextSegment({ bytes }: Segment): void {
    if (this.#preopenedId !== undefined || bytes < this.#rollBytes * preopenThreshold) return
    if (this.#options.freeBytes() < 2 * spareBytes || !this.#options.segments.canCreate()) return
    this.#preopenedId = this.#openNext()
  }

  /** Stops the queue permanently, and reports the error unless the queue has already failed. */
  fail(error: unknown): void {
    if (this.#failure !== undefined) return
    const failure =
      error instanceof StorageError
        ? error
        : new StorageError('io', 'the segment store stopped after an error', { cause: error })
    this.#failure = failure
    const waiting: Queued[] = []
    for (let item = this.#queue.shift(); item !== undefined; item = this.#queue.shift()) {
      waiting.push(item)
    }
    rejectChanges(waiting, failure)
    this.#whenIdle?.resolve()
    this.#notifyIfEmpty()
    this.#options.onFailure(error)
  }

  get #isIdle(): boolean {
    return this.#failure !== undefined || (this.#queue.size === 0 && this.#inFlight === 0)
  }

  #settleIfIdle(): void {
    if (!this.#isIdle) return
    this.#whenIdle?.resolve()
    this.#whenIdle = undefined
  }
}

/** A shared empty index; never modified. */
const emptyIndex = new BatchIndex()

function newDone(): PromiseWithResolvers<void> {
  const done = Promise.withResolvers<void>()
  // Avoid an unhandled rejection. The failure is reported once, through `onFailure`.
  done.promise.catch(() => {})
  return done
}

/**
 * Returns the serial number of the last queued write that must share an LMDB transaction with
 * `item`, or 0. That write is a deletion of the log, or a truncation that removes batches of
 * `item`. Both cancel queued batches, so `item` alone could refer to data that is never written.
 * For example, `item` may move the log start offset past the canceled batches.
 */
function undoneBy(item: Queued): number {
  if (item.kind === 'batch' || item.kind === 'create' || item.kind === 'delete') return 0
  let number = item.state.deletedBy
  if (item.kind === 'replace') for (const b of item.batches) number = Math.max(number, b.undoneBy)
  return number
}

/** Total size of the batches in a queued write. */
function bytesIn(item: Queued): number {
  if (item.kind === 'batch') return item.bytes.length
  return item.kind === 'replace' ? bytesOf(item.batches) : 0
}

function bytesOf(batches: readonly Appended[]): number {
  let sum = 0
  for (const { bytes } of batches) sum += bytes.length
  return sum
}

function rejectChanges(queued: readonly Queued[], error: unknown): void {
  for (const item of queued) if (item.kind !== 'batch') item.done.reject(error)
}

/** Marks queued writes as durable. Calls listeners last, so that they see every log up to date. */
function notify(queued: readonly Queued[]): void {
  const grown = new Set<LogState>()
  for (const item of queued) {
    if (item.kind === 'batch') {
      item.isDurable = true
      if (item.state.becameDurable(item)) grown.add(item.state)
    } else if (item.kind === 'replace') replaced(item)
    else if (item.kind === 'start' && item.state.startBecameDurable(item.offset)) {
      grown.add(item.state)
    }
  }
  for (const item of queued) if (item.kind !== 'batch') item.done.resolve()
  for (const state of grown) state.notifyDurable()
}

/** Batches rewritten by compaction or space reclamation are rarely read soon, so evict them now. */
function replaced({ state, batches }: Replacement): void {
  for (const batch of batches) {
    batch.isDurable = true
    batch.evict()
  }
  state.trim()
}
