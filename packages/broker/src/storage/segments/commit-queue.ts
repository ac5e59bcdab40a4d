// Group commit, with one queue for all logs. Entries that arrive while a commit is in flight wait
// and go into the next commit together, so commits grow with the load.

import { assert } from '@klamm/base'
import type { Clock, Logger } from '@klamm/base/env'
import { StorageError } from '@klamm/base/env'
import type { DiskThrottle } from '../disk/disk-throttle.ts'
import { BatchIndex } from './batch-index.ts'
import type { Commit, CommitBuilder } from './commit-builder.ts'
import { Fifo } from './fifo.ts'
import type { LogState } from './log-state.ts'
import type { Appended, Change, Queued, Replacement } from './queue-entries.ts'
import { SegmentFlusher } from './segment-flusher.ts'
import { type Segment, type Segments, segmentName } from './segments.ts'

/**
 * While one commit is in flight, a second one starts only if enough data is queued to fill it.
 * Otherwise the second commit waits and collects more entries.
 */
const maxCommitsInFlight = 2

/**
 * The maximum number of queue entries in one commit, which limits the size of its index record. The
 * limit is lifted while a `whenEmpty` call is waiting for the queue to drain.
 */
const maxCommitItems = 16_384

/**
 * The next segment is opened in advance once the active segment has reached this fraction of
 * `segmentBytes`, because opening a segment takes a few milliseconds.
 */
const preopenThreshold = 0.75

/**
 * A commit needs free disk space of twice its size (its pages may occupy that much), plus this
 * margin. Running out of space would fail the commit and stop the broker, so the commit waits
 * instead.
 */
const spareBytes = 1024 * 1024

export interface CommitQueueOptions {
  readonly builder: CommitBuilder
  readonly segments: Segments
  readonly log: Logger
  readonly segmentBytes: number
  readonly commitBytes: number
  /**
   * Queuing more than this many bytes fails an assertion. The caller must apply backpressure well
   * before this limit is reached.
   */
  readonly maxQueuedBytes: number
  /** The recovered segment to continue writing to, if any. */
  readonly active: Segment | undefined
  /** The id of an empty segment that had been opened in advance when the broker last stopped. */
  readonly ahead: number | undefined
  readonly nextSegmentId: number
  /** Returns the free disk space in bytes. */
  readonly freeBytes: () => number
  /** Called with each commit before it is written. Must not change any log. */
  readonly onBuilt: (commit: Commit) => void
  /** Called when batches have become durable and may be evicted from memory. */
  readonly onCommitted: () => void
  readonly onFailure: (error: unknown) => void
  /** Throttles commits. By default they run at the speed of the disk. */
  readonly pace?: DiskThrottle | undefined
  /** Whether commits are acknowledged before they are flushed, and have to be flushed later. */
  readonly flushesLater: boolean
  readonly clock: Pick<Clock, 'setTimer'> | undefined
}

export class CommitQueue {
  readonly #options: CommitQueueOptions
  readonly #flusher: SegmentFlusher | undefined
  readonly #queue = new Fifo<Queued>()
  /** Bytes of batches in `#queue`. */
  #waitingBytes = 0
  /** Bytes of batches in `#queue` and in commits in flight. */
  #queuedBytes = 0
  /** Total bytes of batches queued since the store was opened. */
  #appendedBytes = 0
  #inFlight = 0
  #isScheduled = false
  /** Whether the next commit must roll to a new segment, even if the queue is empty. */
  #isSealing = false
  #lacksSpace = false
  #failure: StorageError | undefined
  #whenIdle: PromiseWithResolvers<void> | undefined
  #active: Segment | undefined
  #checkpointed = -1
  #preopenedId: number | undefined
  /** The pending callback of `whenEmpty`. */
  #onEmpty: (() => void) | undefined
  /** Resolves when the last commit is durable or has failed. */
  #written: Promise<void> = Promise.resolve()
  #nextSegmentId: number
  /**
   * Queue items are numbered consecutively. These are the numbers of the last item queued, the last
   * item added to a commit, and the last durable item.
   */
  #lastItem = 0
  #takenItem = 0
  #durableItem = 0

  constructor(options: CommitQueueOptions) {
    this.#options = options
    this.#active = options.active
    this.#checkpointed = options.active?.id ?? -1
    this.#preopenedId = options.ahead
    this.#nextSegmentId = options.nextSegmentId
    if (!options.flushesLater) return
    this.#flusher = new SegmentFlusher({
      clock: options.clock,
      onFlushed: ({ segmentId, item }) => options.segments.dropReleased(segmentId, item),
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
   * The number of the last item queued. A batch that has been removed from a log by now must stay
   * on disk until that item is durable, because the removal itself may still be in the queue.
   */
  get lastItem(): number {
    return this.#lastItem
  }

  /** The newest segment whose checkpoint is durable. Earlier segments are no longer written to. */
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

  /** Queues a replacement of batches. The returned promise behaves like that of `change`. */
  replace(replacement: Omit<Replacement, 'kind' | 'done'>): Promise<void> {
    const done = newDone()
    this.#addQueuedBytes(bytesOf(replacement.batches))
    this.#push({ kind: 'replace', ...replacement, done })
    return done.promise
  }

  /** Retries commits that are waiting for free disk space. */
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
   * Resolves when the queue is drained or has failed. Does not wait for disk space to be freed: a
   * full disk fails the queue.
   */
  async idle(): Promise<void> {
    if (this.#isIdle) return
    this.#whenIdle ??= Promise.withResolvers()
    this.#pump()
    await this.#whenIdle.promise
  }

  /**
   * Calls `capture` as soon as every queued change has been added to a commit and no code that uses
   * the store is on the call stack. Until then, each commit includes all queued items, regardless
   * of the size limits. Rejects if the queue fails.
   */
  whenEmpty<T>(capture: () => T): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    this.#onEmpty = () => {
      if (this.#failure !== undefined) reject(this.#failure)
      else resolve(Promise.try(capture))
    }
    void Promise.resolve().then(() => this.#notifyIfEmpty())
    return promise
  }

  /** Resolves when the commits so far would survive a power cut. Rejects if the queue fails. */
  async whenFlushed(): Promise<void> {
    await this.#written
    await this.#flusher?.flush()
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Removes the segments whose last remaining batches were deleted since the last commit. */
  dropReleased(): void {
    if (this.#active === undefined || this.#failure !== undefined) return
    this.#dropWhenFlushed(false, this.#active)
  }

  /** Waits for `idle`, then flushes all commits. */
  async close(): Promise<void> {
    await this.idle()
    await this.#flusher?.flush()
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
    // Defer to a microtask, so that entries queued synchronously share one commit.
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
    const { segmentBytes, commitBytes } = this.#options
    while (this.#failure === undefined && (this.#queue.size > 0 || this.#isSealing)) {
      // While `whenEmpty` is pending, run one commit at a time, so that its callback can run.
      const isFull = this.#waitingBytes >= commitBytes && this.#onEmpty === undefined
      if (this.#inFlight >= (isFull ? maxCommitsInFlight : 1)) return
      if (this.#mustWait()) return
      const active = this.#active
      if (active === undefined || active.bytes >= segmentBytes || this.#isSealing) {
        // Commits must become durable in order, so finish this segment's commits before rolling.
        if (this.#inFlight > 0) return
        this.#roll(active)
        this.#isSealing = false
      }
      this.#commit()
    }
  }

  /** Whether the disk lacks space for the next commit. */
  #mustWait(): boolean {
    const { commitBytes, freeBytes, log } = this.#options
    const bytes = 2 * Math.min(this.#waitingBytes, commitBytes) + spareBytes
    const lacksSpace = freeBytes() < bytes
    if (lacksSpace && !this.#lacksSpace) log.error('disk is full: commits are paused', { bytes })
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
      // Flush the sealed segment now. If commits are not flushed individually, this limits the
      // amount of data that remains to be flushed at a clean shutdown.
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
    assert(segment !== undefined, 'cannot commit: there is no active segment')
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

  /** Dequeues the items of the next commit, up to the commit size. */
  #dequeueForCommit(): Queued[] {
    const taken: Queued[] = []
    let bytes = 0
    /** All items up to this item number must be included in this commit, even if it is full. */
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
      // An earlier commit failed, so reject this commit, which depends on it.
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
    if (this.#flusher === undefined) segments.dropReleased(segmentId, item)
    else {
      // Only a segment's first commit is a checkpoint, so the previous segment was just sealed.
      const isUrgent = isCheckpoint || segments.hasReleased(segmentId, item)
      this.#flusher.committed(segments.environment(id), { segmentId, item }, isUrgent)
    }
  }

  #preopenNextSegment({ bytes }: Segment): void {
    if (this.#preopenedId !== undefined || bytes < this.#options.segmentBytes * preopenThreshold)
      return
    if (this.#options.freeBytes() < 2 * spareBytes) return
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
 * Returns the number of the later item that removed queued batches on which `item` depends, or 0.
 * Those batches are never written, so `item` and the later item must be in the same commit.
 */
function undoneBy(item: Queued): number {
  if (item.kind === 'batch' || item.kind === 'create' || item.kind === 'delete') return 0
  let number = item.state.deletedBy
  if (item.kind === 'replace') for (const b of item.batches) number = Math.max(number, b.undoneBy)
  return number
}

/** Total size of the batches in an item. */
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

/** Marks items durable. Listeners are called last, so that they see every log up to date. */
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

/** Batches written by a replacement are unlikely to be read soon, so evict them immediately. */
function replaced({ state, batches }: Replacement): void {
  for (const batch of batches) {
    batch.isDurable = true
    batch.evict()
  }
  state.trim()
}
