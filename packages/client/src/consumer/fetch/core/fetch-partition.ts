// The fetch state of one assigned partition: its offsets, buffered batches, leader and end offsets.
//
// Records before `position` are processed. Records from there to `takenOffset` are being processed.
// Records from `takenOffset` to `fetchOffset` are buffered. Later records are not fetched yet.

import { assert, zeroUuid } from '@klamm/base'
import type { FetchedBatch } from './fetched-batches.ts'

/**
 * - `positioning`: the start offset is not known yet.
 * - `resetting`: the offset is being looked up by timestamp.
 * - `validating`: the leader changed, and its log is being checked for truncation (KIP-320).
 * - `fetching`: the position is known and valid.
 */
export type FetchPhase = 'positioning' | 'resetting' | 'validating' | 'fetching'

/** Special ListOffsets timestamps for the end and the start of the log. */
export const latestTimestamp = -1
export const earliestTimestamp = -2

/**
 * The consumer's fetch state for one partition. Two invariants hold:
 * - `position <= takenOffset <= fetchOffset`
 * - `bufferedBytes` includes the batches that are being processed, not only those still buffered.
 */
export class FetchPartition {
  readonly topic: string
  readonly partition: number
  /** The topic name and partition index, in the form `topic-partition`. */
  readonly key: string
  phase: FetchPhase = 'positioning'
  /** The next offset to process; all earlier offsets are processed. -1 while unknown. */
  position = -1
  /** Leader epoch of the record before `position`, sent with commits; -1 if unknown. */
  positionEpoch = -1
  /** The offset after the last batch that was taken from the buffer for processing. */
  takenOffset = -1
  /** The next offset to fetch. */
  fetchOffset = -1
  /** Leader epoch of the record before `fetchOffset`; -1 if unknown. */
  fetchEpoch = -1
  /**
   * The timestamp to look up in the `resetting` phase: ms since the Unix epoch, `latestTimestamp`
   * or `earliestTimestamp`.
   */
  resetTimestamp = latestTimestamp
  /** In the `resetting` phase, the invalid offset that has caused the reset; otherwise -1. */
  invalidOffset = -1
  /** The offset of the application's last `seek`; -1 if there is none. */
  soughtOffset = -1
  /** The id of the topic being read. It changes when the topic is re-created. */
  topicId = zeroUuid
  /**
   * True if the topic was re-created and no record of the new topic has been delivered yet. Any
   * offset that the application holds then belongs to the deleted topic.
   */
  isRecreated = false
  /** -1 if there is no leader. */
  leaderId = -1
  leaderEpoch = -1
  /** The preferred read replica (KIP-392); -1 to fetch from the leader. */
  readReplicaId = -1
  readReplicaUntilMs = 0
  /** After a read replica fails, the partition is fetched only from the leader until this time. */
  leaderOnlyUntilMs = 0
  isPaused = false
  /** Until `onPartitionsAssigned` has returned, no offset is looked up or record delivered. */
  isHeld = false
  /** No request is sent for the partition before this time. */
  retryAtMs = 0
  failures = 0
  /** Whether an offset request is in flight. */
  isLookupInFlight = false
  /** The id of the in-flight fetch that includes this partition, if any. */
  inFlightFetchId: number | undefined
  /**
   * The id of the long-polling fetch that was in flight when this partition ran out of new records.
   * During a long poll, the consumer sends the same broker extra fetches that return immediately.
   * The extra fetches leave out this partition until the long poll with this id completes.
   */
  caughtUpDuring: number | undefined
  /** The size of the next batch, if it did not fit in the last fetch. */
  nextBatchBytes = 0
  /** -1 until the first Fetch response. */
  highWatermark = -1
  lastStableOffset = -1
  bufferedBytes = 0
  /** Buffer space beyond the partition's share, which idle partitions do not use. */
  borrowedBytes = 0
  /** Multiplies `maxBytesPerPartition`. It doubles when a backlog waits for the network. */
  fetchGrowth = 1
  /** The records from `takenOffset` to `fetchOffset`. */
  #untakenRecords = 0
  #version = 0
  #seekEpoch = 0
  #batches: FetchedBatch[] = []
  #head = 0
  #takenBytes = 0

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
    this.key = `${topic}-${partition}`
  }

  /**
   * Incremented by every seek, reset and rewind, so that stale responses and reads are detected.
   */
  get version(): number {
    return this.#version
  }

  /**
   * Incremented by every seek and offset reset, but not by `rewind`. A processed message advances
   * the position only if this counter has not changed since the message was read.
   */
  get seekEpoch(): number {
    return this.#seekEpoch
  }

  /** The fetched records that are not processed. Too high within a partly read, compacted batch. */
  get bufferedRecords(): number {
    return this.hasPosition ? this.#untakenRecords + this.takenOffset - this.position : 0
  }

  get hasBatches(): boolean {
    return this.#head < this.#batches.length
  }

  /** Whether the position is known. */
  get hasPosition(): boolean {
    return this.phase === 'fetching' || this.phase === 'validating'
  }

  /** Returns the id of the broker to fetch from. */
  fetchBrokerId(nowMs: number): number {
    if (this.readReplicaId >= 0 && nowMs >= this.readReplicaUntilMs) this.readReplicaId = -1
    return this.readReplicaId >= 0 ? this.readReplicaId : this.leaderId
  }

  /** Moves the position to `offset` and drops the buffered batches. */
  seek(offset: number, leaderEpoch = -1): void {
    this.#seekEpoch += 1
    this.phase = 'fetching'
    this.#goTo(offset, leaderEpoch)
  }

  /** Goes back to `position`, so that unprocessed records are redelivered. */
  rewind(): void {
    if (this.hasPosition) this.#goTo(this.position, this.positionEpoch)
  }

  /**
   * Moves the position to the first record at or after `timestamp`. The position is unknown until a
   * ListOffsets request has returned that record's offset.
   */
  reset(timestamp: number, invalidOffset = -1): void {
    this.invalidOffset = invalidOffset
    this.#seekEpoch += 1
    this.#drop()
    this.phase = 'resetting'
    this.resetTimestamp = timestamp
    this.position = -1
  }

  /**
   * Forgets the current position, so that the consumer looks up the committed offset and resumes
   * from there.
   */
  reposition(): void {
    this.#seekEpoch += 1
    this.#drop()
    this.phase = 'positioning'
    this.position = -1
  }

  /**
   * Drops the buffered batches that are not being processed yet; they will be fetched again.
   * Returns the bytes freed.
   */
  evict(): number {
    const droppedBytes = this.bufferedBytes - this.#takenBytes
    this.#batches = []
    this.#head = 0
    this.#untakenRecords = 0
    this.bufferedBytes = this.#takenBytes
    if (this.hasPosition) this.#fetchFrom(this.takenOffset, -1)
    return droppedBytes
  }

  fetched(batches: readonly FetchedBatch[], leaderEpoch: number): void {
    for (const batch of batches) {
      this.#batches.push(batch)
      this.bufferedBytes += batch.bytes?.length ?? 0
      this.#untakenRecords += recordsFrom(this.fetchOffset, batch)
      this.fetchOffset = batch.nextOffset
    }
    if (leaderEpoch >= 0) this.fetchEpoch = leaderEpoch
  }

  /**
   * Removes the next batch from the buffer and returns it. Its size remains part of `bufferedBytes`
   * until `release` is called.
   */
  take(): FetchedBatch | undefined {
    const batch = this.#batches[this.#head]
    if (batch === undefined) return undefined
    this.#head += 1
    if (this.#head >= 32 && this.#head * 2 >= this.#batches.length) {
      this.#batches = this.#batches.slice(this.#head)
      this.#head = 0
    }
    this.isRecreated = false
    this.#untakenRecords -= recordsFrom(this.takenOffset, batch)
    this.takenOffset = batch.nextOffset
    this.#takenBytes += batch.bytes?.length ?? 0
    return batch
  }

  /** Frees the batches that `take` has returned, except for `keptBytes` still being read. */
  release(keptBytes = 0): void {
    this.bufferedBytes -= this.#takenBytes - keptBytes
    this.#takenBytes = keptBytes
    assert(this.bufferedBytes >= 0, 'bufferedBytes must not be negative', () => this.key)
  }

  /** Marks all offsets before `offset` as processed. */
  done(offset: number, leaderEpoch: number): void {
    if (!this.hasPosition || offset < this.position) return
    // The application may commit a message after `rewind` has moved the position back to redeliver
    // that message. Redelivery is then unnecessary, so skip ahead to `offset`.
    if (offset > this.takenOffset) this.#goTo(offset, leaderEpoch)
    this.position = offset
    this.positionEpoch = leaderEpoch
  }

  #goTo(offset: number, leaderEpoch: number): void {
    this.#drop()
    this.position = offset
    this.positionEpoch = leaderEpoch
    this.takenOffset = offset
    this.#fetchFrom(offset, leaderEpoch)
  }

  #fetchFrom(offset: number, leaderEpoch: number): void {
    this.fetchOffset = offset
    this.fetchEpoch = leaderEpoch
    if (leaderEpoch >= 0 || this.phase !== 'validating') return
    // The check for log truncation needs a leader epoch, and none is known, so skip the check. If
    // the consumer ran the check anyway, the leader would report an unknown epoch, and the consumer
    // would reset its offset.
    this.phase = 'fetching'
    this.isLookupInFlight = false
  }

  #drop(): void {
    this.#version += 1
    this.#batches = []
    this.#head = 0
    this.#takenBytes = 0
    this.#untakenRecords = 0
    this.bufferedBytes = 0
    this.inFlightFetchId = undefined
    this.caughtUpDuring = undefined
    this.nextBatchBytes = 0
    this.fetchGrowth = 1
    this.isLookupInFlight = false
    this.retryAtMs = 0
    this.failures = 0
  }
}

function recordsFrom(offset: number, { header, nextOffset }: FetchedBatch): number {
  return Math.min(header?.recordCount ?? 0, nextOffset - offset)
}
