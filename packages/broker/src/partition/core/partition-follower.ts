// The follower of one partition during one leader epoch: decides what to fetch, how to apply the
// leader's response, and when to advance the high watermark.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { EpochCache, EpochEnd } from '../../log/core/epoch-cache.ts'
import { truncationOffset } from './truncation.ts'
import { checkLogOffsets, type LogOffsets } from './watermarks.ts'

export interface FollowerOptions {
  readonly leaderEpoch: number
  readonly offsets: LogOffsets
  /**
   * The log's own epoch cache, which is truncated with the log. It is the same object for the life
   * of the log, and the follower only reads it.
   */
  readonly epochs: EpochCache
  /**
   * Whether the loss of committed records is tolerated, as it must be after an unclean election. If
   * true, the follower truncates records that the leader lacks, even below its own high watermark.
   * If false, the follower fails instead.
   */
  readonly lossIsAccepted: boolean
  /** The first offset of the oldest transaction that is open in the log; undefined if none is. */
  readonly firstOpenOffset?: () => number | undefined
  /**
   * Whether the leader deletes records only after it has appended what replaces them, as that of a
   * job store does. The follower then keeps them until it has the replacements too.
   */
  readonly awaitsReplacements?: () => boolean
}

/** The fetch parameters for this partition. */
export interface FollowerFetch {
  readonly fetchOffset: number
  /** Epoch of the record before `fetchOffset`; -1 if unknown. */
  readonly lastFetchedEpoch: number
  readonly currentLeaderEpoch: number
  readonly logStartOffset: number
}

/** The part of a Fetch response for this partition. */
export interface FetchedPartition {
  readonly error: ErrorName
  /** The leader's high watermark, or -1 if the response does not include it. */
  readonly highWatermark: number
  /** The leader's log start offset, or -1 if the response does not include it. */
  readonly logStartOffset: number
  readonly divergingEpoch: EpochEnd | undefined
  /** The headers of the fetched batches, in order. The caller has already checked their CRCs. */
  readonly batches: readonly ReplicatedBatch[]
}

/** The header fields that the follower checks in a fetched batch. */
export interface ReplicatedBatch {
  readonly baseOffset: number
  readonly lastOffsetDelta: number
  readonly partitionLeaderEpoch: number
}

/**
 * What the caller must do to apply a fetch response:
 *
 * - `append`: append the first `batchCount` batches and call `appended`. Once they are flushed,
 *   call `durable`. If `restartAt` is set, first restart the log at that offset, which is the first
 *   batch's base offset. That batch's records before the leader's log start offset stay invisible.
 * - `truncate`: truncate the log durably to `toOffset`, then call `truncated`.
 * - `restart`: delete the whole log, start a new one at `logStartOffset`, then call `restarted`.
 * - `idle`: there is nothing to apply; fetch again.
 * - `ignored`: do nothing, because the response belongs to an outdated fetch.
 * - `retry`: fetch again after the backoff.
 * - `fail`: stop following the leader; an operator must intervene.
 */
export type FollowerAction =
  | { readonly kind: 'append'; readonly batchCount: number; readonly restartAt: number | undefined }
  | { readonly kind: 'truncate'; readonly toOffset: number }
  | { readonly kind: 'restart'; readonly logStartOffset: number }
  | { readonly kind: 'idle' }
  | { readonly kind: 'ignored' }
  | { readonly kind: 'retry'; readonly error: ErrorName }
  | { readonly kind: 'fail'; readonly reason: string }

export type FollowerState = 'fetching' | 'appending' | 'truncating' | 'failed'

/** Actions that the caller of the state machine must perform, in order. */
export type FollowerEffect =
  | { readonly kind: 'highWatermarkAdvanced'; readonly highWatermark: number }
  /** Records before this offset may be deleted, because the leader deleted them. */
  | { readonly kind: 'logStartAdvanced'; readonly logStartOffset: number }

const idle: FollowerAction = { kind: 'idle' }
const ignored: FollowerAction = { kind: 'ignored' }

/**
 * Invariants: logStartOffset <= highWatermark <= durableEndOffset <= logEndOffset; the high
 * watermark never decreases unless committed records were lost; no fetch is sent while the log has
 * an unflushed tail, so a fetch offset always acknowledges that all earlier records are durable, as
 * the acknowledgement of a push does.
 */
export class PartitionFollower {
  readonly leaderEpoch: number
  readonly #epochs: EpochCache
  readonly #lossIsAccepted: boolean
  readonly #firstOpenOffset: FollowerOptions['firstOpenOffset']
  readonly #awaitsReplacements: FollowerOptions['awaitsReplacements']
  /** A log start of the leader, and the high watermark that it had by then. */
  #deletion: { readonly logStartOffset: number; readonly afterOffset: number } | undefined
  /** The records from this offset on were fetched from the current leader. */
  #fetchedFrom: number
  #logStartOffset: number
  #highWatermark: number
  #durableEndOffset: number
  #logEndOffset: number
  /**
   * The leader's high watermark, from the last response without a diverging epoch; initially -1.
   */
  #leaderHighWatermark = -1
  #leaderLogStartOffset = -1
  #state: FollowerState = 'fetching'
  #effects: FollowerEffect[] = []

  constructor(options: FollowerOptions) {
    const { offsets } = options
    checkLogOffsets(offsets)
    this.leaderEpoch = options.leaderEpoch
    this.#epochs = options.epochs
    this.#lossIsAccepted = options.lossIsAccepted
    this.#firstOpenOffset = options.firstOpenOffset
    this.#awaitsReplacements = options.awaitsReplacements
    this.#fetchedFrom = offsets.logEndOffset
    this.#logStartOffset = offsets.logStartOffset
    this.#highWatermark = offsets.highWatermark
    this.#durableEndOffset = offsets.durableEndOffset
    this.#logEndOffset = offsets.logEndOffset
  }

  get state(): FollowerState {
    return this.#state
  }

  get logStartOffset(): number {
    return this.#logStartOffset
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  get durableEndOffset(): number {
    return this.#durableEndOffset
  }

  get logEndOffset(): number {
    return this.#logEndOffset
  }

  /** Returns and clears the effects that have accumulated since the last call. */
  takeEffects(): readonly FollowerEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /**
   * The next fetch. Undefined while the last response is being processed, while the log's tail is
   * not durable, and permanently after a failure.
   */
  nextFetch(): FollowerFetch | undefined {
    if (this.#state !== 'fetching' || this.#durableEndOffset < this.#logEndOffset) return undefined
    return {
      fetchOffset: this.#logEndOffset,
      lastFetchedEpoch: this.#epochs.latestEpoch ?? this.#epochs.epochBeforeStart ?? -1,
      currentLeaderEpoch: this.leaderEpoch,
      logStartOffset: this.#logStartOffset,
    }
  }

  /** Handles the leader's response to `fetch`. */
  fetched(fetch: FollowerFetch, answer: FetchedPartition): FollowerAction {
    const now = this.nextFetch()
    if (now === undefined) return ignored
    if (fetch.currentLeaderEpoch !== now.currentLeaderEpoch) return ignored
    if (fetch.fetchOffset !== now.fetchOffset) return ignored
    if (fetch.lastFetchedEpoch !== now.lastFetchedEpoch) return ignored
    if (answer.error === 'OFFSET_OUT_OF_RANGE') return this.#outOfRange(answer)
    if (answer.error !== 'NONE') return { kind: 'retry', error: answer.error }
    if (answer.divergingEpoch !== undefined) return this.#diverged(answer.divergingEpoch)
    return this.#handleMatchingLog(answer)
  }

  /**
   * Handles batches that the leader has pushed, after it has found that this log matches its own.
   * Unlike fetched ones, they may follow a tail that is not durable yet. Returns true if the caller
   * must append them all; otherwise nothing has changed.
   */
  pushed(fromOffset: number, highWatermark: number, batches: readonly ReplicatedBatch[]): boolean {
    if (this.#state !== 'fetching' && this.#state !== 'appending') return false
    if (fromOffset !== this.#logEndOffset) return false
    if ((batches[0]?.baseOffset ?? fromOffset) !== fromOffset) return false
    if (this.#appendableCount(batches) < batches.length) return false
    this.#leaderHighWatermark = Math.max(this.#leaderHighWatermark, highWatermark)
    this.#adoptLeaderOffsets()
    if (batches.length > 0) this.#state = 'appending'
    return true
  }

  /** What to tell the leader of pushed batches: only the durable ones count (invariant REP-4). */
  acknowledgement(): Pick<FollowerFetch, 'fetchOffset' | 'lastFetchedEpoch'> {
    const fetchOffset = this.#durableEndOffset
    const epoch = this.#epochs.epochAt(fetchOffset - 1) ?? this.#epochs.epochBeforeStart
    return { fetchOffset, lastFetchedEpoch: epoch ?? -1 }
  }

  /** Call after appending the batches of the last response or push. */
  appended(logEndOffset: number): void {
    assert(this.#state === 'appending', 'appended() requires the appending state')
    assert(logEndOffset >= this.#logEndOffset, 'an append must not shorten the log')
    this.#logEndOffset = logEndOffset
  }

  /**
   * Whether the caller may call `durable()` now to report that the log is flushed up to
   * `durableEndOffset`. Returns false while the log is being truncated or reset, because this
   * object does not know the new log end offset yet.
   */
  mayBecomeDurable(durableEndOffset: number): boolean {
    return this.#state !== 'truncating' && durableEndOffset <= this.#logEndOffset
  }

  durable(durableEndOffset: number): void {
    assert(durableEndOffset >= this.#durableEndOffset, 'the durable end offset must not decrease')
    assert(
      durableEndOffset <= this.#logEndOffset,
      'the durable end offset must not exceed the log end offset',
    )
    this.#durableEndOffset = durableEndOffset
    if (this.#state === 'appending' && durableEndOffset === this.#logEndOffset) {
      this.#state = 'fetching'
    }
    this.#adoptLeaderOffsets()
  }

  /** Call once the log is durably truncated to `toOffset`. */
  truncated(toOffset: number): void {
    assert(this.#state === 'truncating', 'truncated() requires the truncating state')
    assert(toOffset <= this.#logEndOffset, 'truncation must not extend the log')
    assert(
      toOffset >= this.#highWatermark || this.#lossIsAccepted,
      'committed records must not be truncated',
      () => `${toOffset} ${this.#highWatermark}`,
    )
    this.#finishTruncation(toOffset)
  }

  /** Call once the log is empty and starts at `logStartOffset`. */
  restarted(logStartOffset: number): void {
    assert(this.#state === 'truncating', 'restarted() requires the truncating state')
    assert(
      logStartOffset >= this.#highWatermark || this.#lossIsAccepted,
      'a log must not be reset to an offset below its high watermark',
    )
    this.#logStartOffset = logStartOffset
    this.#highWatermark = logStartOffset
    this.#finishTruncation(logStartOffset)
  }

  #finishTruncation(logEndOffset: number): void {
    const lastStart = this.#epochs.entries.at(-1)?.startOffset ?? -1
    assert(lastStart < logEndOffset, 'the epoch cache must be truncated together with the log')
    this.#logEndOffset = logEndOffset
    this.#durableEndOffset = logEndOffset
    this.#highWatermark = Math.min(this.#highWatermark, logEndOffset)
    this.#logStartOffset = Math.min(this.#logStartOffset, logEndOffset)
    this.#fetchedFrom = Math.min(this.#fetchedFrom, logEndOffset)
    this.#leaderHighWatermark = -1
    this.#leaderLogStartOffset = -1
    this.#deletion = undefined
    this.#state = 'fetching'
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE. The leader returns this error if it has already deleted the
   * records at the fetch offset. It does the same if it has deleted the records needed to compare
   * the two logs. This replica's records are then obsolete, so the replica discards its log and
   * starts again at the leader's log start offset.
   *
   * The replica fails instead if the new log would start below the local high watermark, unless
   * `#lossIsAccepted` is set.
   */
  #outOfRange(answer: FetchedPartition): FollowerAction {
    const { logStartOffset } = answer
    if (logStartOffset < 0) return { kind: 'retry', error: answer.error }
    if (logStartOffset >= this.#highWatermark || this.#lossIsAccepted) {
      return this.#restart(logStartOffset)
    }
    return this.#fail('the leader is missing committed records that this replica has')
  }

  /**
   * Handles a diverging epoch. Ignores the high watermark in the response, because that offset
   * describes the *leader's* log, and this replica's log is about to be truncated below that offset
   * (KAFKA-14704).
   */
  #diverged(end: EpochEnd): FollowerAction {
    const toOffset = truncationOffset(this.#epochs, this.#logEndOffset, end)
    if (toOffset >= this.#logEndOffset) {
      // If the log is empty, the diverging records are already deleted, but their epoch is still in
      // the epoch cache. The next fetch would send that epoch and diverge again. So reset the log,
      // which clears the epoch cache.
      if (this.#logEndOffset === this.#logStartOffset) return this.#restart(this.#logEndOffset)
      return { kind: 'retry', error: 'UNKNOWN_SERVER_ERROR' }
    }
    if (toOffset < this.#highWatermark && !this.#lossIsAccepted) {
      return this.#fail(`the leader is missing committed records, starting at offset ${toOffset}`)
    }
    if (toOffset < this.#logStartOffset) return this.#restart(toOffset)
    this.#state = 'truncating'
    return { kind: 'truncate', toOffset }
  }

  /**
   * Whether this replica might never receive the commit or abort marker of a transaction that is
   * open in its log, because the leader has removed the marker by compaction.
   *
   * A leader keeps its markers while a replica is out of sync. So the risk exists only for a
   * transaction that this replica fetched before it began to follow this leader. Such a transaction
   * may have come from another leader. Or this replica may have been in sync and had the marker,
   * and then lost the end of its log.
   */
  #mayMissMarker(): boolean {
    if (!this.#lossIsAccepted) return false
    return (this.#firstOpenOffset?.() ?? this.#fetchedFrom) < this.#fetchedFrom
  }

  #handleMatchingLog(answer: FetchedPartition): FollowerAction {
    const isGapNext = (answer.batches[0]?.baseOffset ?? -1) > this.#logEndOffset
    if (isGapNext && this.#mayMissMarker()) {
      return this.#restart(Math.max(this.#logStartOffset, answer.logStartOffset))
    }
    this.#leaderHighWatermark = answer.highWatermark
    this.#leaderLogStartOffset = answer.logStartOffset
    this.#adoptLeaderOffsets()
    if (answer.batches.length === 0) return idle
    const batchCount = this.#appendableCount(answer.batches)
    if (batchCount === 0) return { kind: 'retry', error: 'CORRUPT_MESSAGE' }
    this.#state = 'appending'
    const first = answer.batches[0] as ReplicatedBatch
    const restartAt = first.baseOffset < this.#logEndOffset ? first.baseOffset : undefined
    return { kind: 'append', batchCount, restartAt }
  }

  /**
   * Returns how many of the fetched batches can be appended to this log. Gaps between offsets are
   * normally allowed, because the leader's log may be compacted.
   *
   * If this log is empty, the first batch may start before the log end offset. The reason is that
   * the leader's log start offset can lie inside a batch, and the leader always sends whole
   * batches.
   */
  #appendableCount(batches: readonly ReplicatedBatch[]): number {
    let nextOffset = this.#logEndOffset
    let epoch = this.#epochs.latestEpoch ?? 0
    let count = 0
    const stopsAtGap = this.#mayMissMarker()
    for (const { baseOffset, lastOffsetDelta, partitionLeaderEpoch } of batches) {
      const isSplit = count === 0 && this.#logEndOffset === this.#logStartOffset
      if (baseOffset < nextOffset && !isSplit) break
      if (baseOffset > nextOffset && stopsAtGap) break
      if (lastOffsetDelta < 0 || baseOffset + lastOffsetDelta < nextOffset) break
      if (partitionLeaderEpoch < epoch || partitionLeaderEpoch > this.leaderEpoch) break
      nextOffset = baseOffset + lastOffsetDelta + 1
      epoch = partitionLeaderEpoch
      count += 1
    }
    return count
  }

  #restart(logStartOffset: number): FollowerAction {
    this.#state = 'truncating'
    return { kind: 'restart', logStartOffset }
  }

  #fail(reason: string): FollowerAction {
    this.#state = 'failed'
    return { kind: 'fail', reason }
  }

  /**
   * Advances this replica's high watermark and log start offset toward the leader's values. The
   * high watermark never passes the end of the flushed records, and the log start offset never
   * passes the high watermark. Call only when this log is a prefix of the leader's log.
   */
  #adoptLeaderOffsets(): void {
    const highWatermark = Math.min(this.#leaderHighWatermark, this.#durableEndOffset)
    if (highWatermark > this.#highWatermark) {
      this.#highWatermark = highWatermark
      this.#effects.push({ kind: 'highWatermarkAdvanced', highWatermark })
    }
    const logStartOffset = Math.min(this.#deletableOffset(), this.#highWatermark)
    if (logStartOffset > this.#logStartOffset) {
      this.#logStartOffset = logStartOffset
      this.#effects.push({ kind: 'logStartAdvanced', logStartOffset })
    }
  }

  #deletableOffset(): number {
    const logStartOffset = this.#leaderLogStartOffset
    if (logStartOffset <= this.#logStartOffset || this.#awaitsReplacements?.() !== true) {
      return logStartOffset
    }
    const deletion = this.#deletion ?? { logStartOffset, afterOffset: this.#leaderHighWatermark }
    const isDue = this.#highWatermark >= deletion.afterOffset
    this.#deletion = isDue ? undefined : deletion
    return isDue ? deletion.logStartOffset : this.#logStartOffset
  }
}
