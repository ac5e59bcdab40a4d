// Group commit: one queue for all logs. While a commit is under way everything that arrives waits,
// and the next commit takes it together, so commits grow with the load by themselves.

import { assert } from '@klamm/base'
import type { Clock, Environment, Logger } from '@klamm/base/env'
import { StorageError } from '@klamm/base/env'
import type { Appended, Change, Queued, Replacement } from './appended.ts'
import { BatchIndex } from './batch-index.ts'
import type { Commit, CommitMaker } from './commit-maker.ts'
import type { DiskPace } from './disk-pace.ts'
import { Fifo } from './fifo.ts'
import type { LogState } from './log-state.ts'
import { SegmentFlusher } from './segment-flusher.ts'
import type { Segment, Segments } from './segments.ts'

/** A second commit is under way only when it is full: a small one had better wait and grow. */
const maxCommitsInFlight = 2

/** Rows of one commit: bounds the index record. */
const maxCommitItems = 16_384

/** The next segment is opened when so much of the present one is full: opening takes a few ms. */
const openAheadShare = 0.75

/**
 * What has to be free on the disk beyond twice the bytes of a commit, which its pages may take. A
 * commit that finds no room fails, and that ends the broker; so it waits.
 */
const spareBytes = 1024 * 1024

export interface CommitQueueOptions {
  readonly maker: CommitMaker
  readonly segments: Segments
  readonly log: Logger
  readonly segmentBytes: number
  readonly commitBytes: number
  /** More than this must never wait: the caller holds appends back long before. */
  readonly maxQueuedBytes: number
  /** The segment to go on with, or none. */
  readonly active: Segment | undefined
  /** An empty one, opened ahead before a crash. */
  readonly ahead: { readonly id: number; readonly environment: Environment } | undefined
  readonly nextSegmentId: number
  /** On the disk. */
  readonly freeBytes: () => number
  /** Batches are durable: they may leave memory. */
  readonly onCommitted: () => void
  readonly onFailure: (error: unknown) => void
  /** How long commits take at least; left out, as long as the disk needs. */
  readonly pace?: DiskPace | undefined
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
  /** Bytes of batches in `#queue` and in commits under way. */
  #queuedBytes = 0
  /** Bytes of batches that were ever queued. */
  #appendedBytes = 0
  #inFlight = 0
  #isScheduled = false
  /** The next commit begins a segment, even if it has nothing else to say. */
  #isSealing = false
  #lacksRoom = false
  #failure: StorageError | undefined
  #whenIdle: PromiseWithResolvers<void> | undefined
  #active: Segment | undefined
  #checkpointed = -1
  #ahead: { readonly id: number; readonly environment: Environment } | undefined
  #nextSegmentId: number
  /** Numbers of the last item queued, of the last one in a commit, and of the last durable one. */
  #lastItem = 0
  #takenItem = 0
  #durableItem = 0

  constructor(options: CommitQueueOptions) {
    this.#options = options
    this.#active = options.active
    this.#checkpointed = options.active?.id ?? -1
    this.#ahead = options.ahead
    this.#nextSegmentId = options.nextSegmentId
    if (!options.flushesLater) return
    this.#flusher = new SegmentFlusher({
      clock: options.clock,
      onFlushed: ({ segmentId, item }) => options.segments.dropReleased(segmentId, item),
      onFailure: error => this.#fail(error),
    })
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  get appendedBytes(): number {
    return this.#appendedBytes
  }

  /** The number of the last item queued: what it undoes is kept until it is durable. */
  get lastItem(): number {
    return this.#lastItem
  }

  /** The newest segment whose checkpoint is durable: nobody writes to those before it. */
  get checkpointedSegment(): number {
    return this.#checkpointed
  }

  get failure(): StorageError | undefined {
    return this.#failure
  }

  append(item: Appended): void {
    this.#waiting(item.bytes.length)
    this.#push(item)
  }

  /** Resolves when the change is durable. A rejection that nobody waits for is harmless. */
  change(
    kind: Change['kind'],
    state: LogState,
    offset: number,
    more: Partial<Change> = {},
  ): Promise<void> {
    const { removed = 0, remembered = nothing, replaced, cleanEndOffset = 0 } = more
    const done = newDone()
    this.#push({ kind, state, offset, removed, remembered, replaced, cleanEndOffset, done })
    return done.promise
  }

  /** As `change`. */
  replace(replacement: Omit<Replacement, 'kind' | 'done'>): Promise<void> {
    const done = newDone()
    this.#waiting(bytesOf(replacement.batches))
    this.#push({ kind: 'replace', ...replacement, done })
    return done.promise
  }

  /** Commits that waited for room on the disk are made if there is some. */
  resume(): void {
    this.#pump()
  }

  /** Has the segment that is written to end here, if it is like that. True: it does. */
  sealIf(isSo: (active: Segment) => boolean): boolean {
    if (this.#isSealing || this.#active === undefined || !isSo(this.#active)) return false
    this.#isSealing = true
    this.#pump()
    return true
  }

  /**
   * Resolves when nothing waits any more, also when that is because of a failure. Whoever wants
   * this does not wait until somebody makes room: without any it is a failure.
   */
  async idle(): Promise<void> {
    if (this.#isIdle) return
    this.#whenIdle ??= Promise.withResolvers()
    this.#pump()
    await this.#whenIdle.promise
  }

  /** As `idle`, and all commits are flushed then. */
  async close(): Promise<void> {
    await this.idle()
    await this.#flusher?.flush()
  }

  #waiting(bytes: number): void {
    this.#waitingBytes += bytes
    this.#queuedBytes += bytes
    this.#appendedBytes += bytes
    const { maxQueuedBytes } = this.#options
    assert(this.#queuedBytes <= maxQueuedBytes, 'appends are held back when the disk is slow')
  }

  #push(item: Queued): void {
    this.#queue.push(item)
    this.#lastItem += 1
    if (this.#isScheduled || this.#inFlight > 0) {
      this.#pump()
      return
    }
    // Not now: what is queued in the same stretch of code goes into the same commit.
    this.#isScheduled = true
    Promise.resolve().then(() => {
      this.#isScheduled = false
      this.#pump()
    })
  }

  #pump(): void {
    if (this.#isScheduled) return
    try {
      this.#commitWaiting()
    } catch (error) {
      this.#fail(error)
    }
  }

  #commitWaiting(): void {
    const { segmentBytes, commitBytes } = this.#options
    while (this.#failure === undefined && (this.#queue.size > 0 || this.#isSealing)) {
      const isFull = this.#waitingBytes >= commitBytes
      if (this.#inFlight >= (isFull ? maxCommitsInFlight : 1)) return
      if (this.#mustWait()) return
      const active = this.#active
      if (active === undefined || active.bytes >= segmentBytes || this.#isSealing) {
        // Durable in order: the next segment must not have what this one may still lose.
        if (this.#inFlight > 0) return
        this.#roll(active)
        this.#isSealing = false
      }
      this.#commit()
    }
  }

  /** The disk has no room for the next commit. */
  #mustWait(): boolean {
    const { commitBytes, freeBytes, log } = this.#options
    const bytes = 2 * Math.min(this.#waitingBytes, commitBytes) + spareBytes
    const lacksRoom = freeBytes() < bytes
    if (lacksRoom && !this.#lacksRoom) log.error('commits wait for room on the disk', { bytes })
    this.#lacksRoom = lacksRoom
    if (lacksRoom && this.#whenIdle !== undefined && this.#inFlight === 0) {
      this.#fail(new StorageError('full', 'the disk is full: what was not written yet is lost'))
    }
    return lacksRoom
  }

  #roll(sealed: Segment | undefined): void {
    const { segments, maker, log } = this.#options
    if (sealed !== undefined) {
      segments.sealed(sealed)
      // Without flushes per commit this bounds what the last flush has to do at a clean close.
      if (this.#flusher === undefined) {
        sealed.environment.sync().catch((error: unknown) => this.#fail(error))
      }
    }
    const { id, environment } = this.#ahead ?? this.#openNext()
    this.#ahead = undefined
    this.#active = segments.add(id, environment, maker.sequence)
    log.debug('began a segment', { segment: environment.name })
  }

  #openNext(): { readonly id: number; readonly environment: Environment } {
    const id = this.#nextSegmentId
    this.#nextSegmentId += 1
    return { id, environment: this.#options.segments.openEnvironment(id) }
  }

  #commit(): void {
    const segment = this.#active
    assert(segment !== undefined, 'a commit goes to a segment')
    const isCheckpoint = segment.bytes === 0
    const commit = this.#options.maker.make(this.#take(), segment, isCheckpoint)
    this.#inFlight += 1
    const committed = segment.environment.commit(commit.puts)
    const written = this.#options.pace?.written(committed, commit.queuedBytes) ?? committed
    written.then(
      () => this.#committed(commit, segment),
      (error: unknown) => {
        this.#fail(error)
        rejectChanges(commit.queued, error)
      },
    )
  }

  /** The next items, up to the size of a commit. */
  #take(): Queued[] {
    const taken: Queued[] = []
    let bytes = 0
    /** Up to this item all belongs together. */
    let upTo = 0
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

  #committed(commit: Commit, segment: Segment): void {
    if (this.#failure !== undefined) {
      // An earlier one failed, and this one rests on it.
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
      this.#dropWhenFlushed(commit, segment)
      this.#openAhead(segment)
      this.#pump()
    } catch (error) {
      this.#fail(error)
    }
    this.#settleIfIdle()
  }

  /** A segment is removed only when the changes that replace it would survive a power cut. */
  #dropWhenFlushed({ isCheckpoint }: Commit, { environment }: Segment): void {
    const { segments } = this.#options
    const [segmentId, item] = [this.#checkpointed, this.#durableItem]
    if (this.#flusher === undefined) segments.dropReleased(segmentId, item)
    else {
      // A checkpoint follows a segment that has just been sealed.
      const isUrgent = isCheckpoint || segments.hasReleased(segmentId, item)
      this.#flusher.committed(environment, { segmentId, item }, isUrgent)
    }
  }

  #openAhead({ bytes }: Segment): void {
    if (this.#ahead !== undefined || bytes < this.#options.segmentBytes * openAheadShare) return
    if (this.#options.freeBytes() < 2 * spareBytes) return
    this.#ahead = this.#openNext()
  }

  #fail(error: unknown): void {
    if (this.#failure !== undefined) return
    const failure =
      error instanceof StorageError
        ? error
        : new StorageError('io', 'the segment store stopped', { cause: error })
    this.#failure = failure
    const waiting: Queued[] = []
    for (let item = this.#queue.shift(); item !== undefined; item = this.#queue.shift()) {
      waiting.push(item)
    }
    rejectChanges(waiting, failure)
    this.#whenIdle?.resolve()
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

/** Never changed. */
const nothing = new BatchIndex()

function newDone(): PromiseWithResolvers<void> {
  const done = Promise.withResolvers<void>()
  // The failure is reported once, by `onFailure`.
  done.promise.catch(() => {})
  return done
}

/**
 * A change may rest on batches that were undone while all were queued, and so are never recorded:
 * it goes into the same commit as what has undone them, which has this number. 0: it does not.
 */
function undoneBy(item: Queued): number {
  if (item.kind === 'batch' || item.kind === 'create' || item.kind === 'delete') return 0
  let number = item.state.deletedBy
  if (item.kind === 'replace') for (const b of item.batches) number = Math.max(number, b.undoneBy)
  return number
}

/** Of the batches that come with an item. */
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

/** First all states, then all listeners: a listener sees every log as it is. */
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
  for (const state of grown) state.tellDurable()
}

/** Nobody reads these soon: they need not stay in memory. */
function replaced({ state, batches }: Replacement): void {
  for (const batch of batches) {
    batch.isDurable = true
    batch.leaveMemory()
  }
  state.trim()
}
