// Determines fetch positions: from committed offsets, by timestamp lookup, and by checking a new
// leader's log for truncation (KIP-320).

import { type Uuid, zeroUuid } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type {
  FetcherEffect,
  OffsetRequest,
  OffsetRequestEntry,
  PartitionLeader,
  ResetPolicy,
} from './effects.ts'
import { fetchActionFor } from './error-actions.ts'
import { earliestTimestamp, type FetchPartition, latestTimestamp } from './fetch-partition.ts'

/**
 * How many times the consumer refreshes metadata that has a lower leader epoch than the consumer's
 * position. Such metadata is usually stale. But the topic may have been deleted and re-created, so
 * that the position still has an epoch of the old topic. No refresh can fix that, so the consumer
 * accepts the metadata after this many attempts.
 */
const maxStaleLeaderRetries = 10

interface PositionsHost {
  readonly resetPolicy: (topic: string) => ResetPolicy
  readonly partitions: () => Iterable<FetchPartition>
  readonly onEffect: (effect: FetcherEffect) => void
  readonly backOff: (partition: FetchPartition, nowMs: number) => void
}

export class Positions {
  readonly #host: PositionsHost

  constructor(host: PositionsHost) {
    this.#host = host
  }

  /**
   * Returns the partitions whose committed offsets must be looked up now, and sets
   * `isLookupInFlight` on each of them.
   */
  takeUnpositioned(nowMs: number): readonly FetchPartition[] {
    const taken: FetchPartition[] = []
    for (const partition of this.#host.partitions()) {
      if (partition.phase !== 'positioning' || partition.isLookupInFlight) continue
      if (partition.isHeld || nowMs < partition.retryAtMs) continue
      partition.isLookupInFlight = true
      taken.push(partition)
    }
    return taken
  }

  /** Applies a committed offset: the next offset to read, or -1 if there is none. */
  committed(partition: FetchPartition, version: number, offset: number, leaderEpoch: number): void {
    if (partition.version !== version) return
    if (offset < 0) {
      if (partition.isRecreated) partition.reset(earliestTimestamp)
      else this.#reset(partition, 'NO_OFFSET', `${partition.key} has no committed offset`)
      return
    }
    partition.seek(offset, leaderEpoch)
    // The log may have been truncated since this offset was committed.
    this.#validate(partition)
  }

  /** Schedules a retry after the lookup of a committed offset failed. */
  retryLookup(partition: FetchPartition, version: number, nowMs: number): void {
    if (partition.version !== version) return
    partition.isLookupInFlight = false
    this.#host.backOff(partition, nowMs)
  }

  /**
   * Records the partition's topic id. A changed id means that the topic was re-created and has a
   * new log, so the start offset must be looked up again.
   */
  updateTopic(partition: FetchPartition, topicId: Uuid): void {
    const before = partition.topicId
    partition.topicId = topicId
    if (before === topicId || before === zeroUuid || topicId === zeroUuid) return
    partition.leaderEpoch = -1
    partition.highWatermark = -1
    partition.isRecreated = true
    partition.reposition()
    this.#warn(
      `topic ${partition.topic} was re-created: resetting the position of ${partition.key}`,
    )
  }

  /**
   * Applies a partition's leader from metadata. `leader` is undefined if the partition no longer
   * exists.
   */
  updateLeader(partition: FetchPartition, leader: PartitionLeader | undefined): void {
    const leaderId = leader?.leaderId ?? -1
    const leaderEpoch = leader?.leaderEpoch ?? -1
    const isNew = leaderId !== partition.leaderId || leaderEpoch !== partition.leaderEpoch
    if (!isNew || (leaderId >= 0 && leaderEpoch < partition.leaderEpoch)) return
    const isNewEpoch = leaderEpoch > partition.leaderEpoch
    partition.leaderId = leaderId
    if (leaderEpoch >= 0) partition.leaderEpoch = leaderEpoch
    partition.readReplicaId = -1
    // The earlier failures occurred with the previous leader, so cancel the backoff.
    if (partition.retryAtMs < Number.POSITIVE_INFINITY) partition.retryAtMs = 0
    if (isNewEpoch) this.#validate(partition)
  }

  /** Returns the offset requests to send now, one per leader and kind. */
  takeRequests(nowMs: number): readonly OffsetRequest[] {
    const requests = new Map<string, { request: OffsetRequest; entries: OffsetRequestEntry[] }>()
    for (const partition of this.#host.partitions()) {
      const { phase } = partition
      if (phase !== 'resetting' && phase !== 'validating') continue
      if (partition.isLookupInFlight || nowMs < partition.retryAtMs) continue
      if (partition.leaderId < 0) {
        this.#host.backOff(partition, nowMs)
        this.#host.onEffect({ kind: 'refresh', topic: partition.topic })
        continue
      }
      if (phase === 'validating' && hasStaleLeader(partition)) {
        this.#host.backOff(partition, nowMs)
        this.#host.onEffect({ kind: 'distrust', topic: partition.topic })
        continue
      }
      partition.isLookupInFlight = true
      const kind = phase === 'resetting' ? 'listOffsets' : 'validate'
      const key = `${partition.leaderId} ${kind}`
      let known = requests.get(key)
      if (known === undefined) {
        const entries: OffsetRequestEntry[] = []
        known = { request: { kind, brokerId: partition.leaderId, entries }, entries }
        requests.set(key, known)
      }
      known.entries.push(entryOf(partition))
    }
    return [...requests.values()].map(({ request }) => request)
  }

  /** Handles one partition of a ListOffsets response. */
  onListOffsets(
    { partition, version, timestamp }: OffsetRequestEntry,
    error: ErrorName,
    offset: number,
    leaderEpoch: number,
    nowMs: number,
  ): void {
    if (partition.version !== version || partition.phase !== 'resetting') return
    partition.isLookupInFlight = false
    const action = fetchActionFor('listOffsets', error)
    if (action === 'succeed' && offset >= 0 && this.#hasSoughtBeyondEnd(partition, offset)) {
      partition.reset(latestTimestamp)
    } else if (action === 'succeed' && offset >= 0) {
      partition.seek(offset, leaderEpoch)
    } else if ((action === 'succeed' || action === 'reset') && timestamp >= 0) {
      // No record is at or after the timestamp, so start at the end.
      partition.reset(latestTimestamp)
    } else {
      this.#onError(partition, 'ListOffsets', error, nowMs)
    }
  }

  /** Handles one partition of an OffsetForLeaderEpoch response. */
  onEpochEndOffset(
    { partition, version, leaderEpoch: requestedEpoch }: OffsetRequestEntry,
    error: ErrorName,
    leaderEpoch: number,
    endOffset: number,
    nowMs: number,
  ): void {
    if (partition.version !== version || partition.phase !== 'validating') return
    partition.isLookupInFlight = false
    const action = fetchActionFor('validate', error)
    if (action !== 'succeed' && action !== 'pass') {
      this.#onError(partition, 'OffsetForLeaderEpoch', error, nowMs)
      return
    }
    partition.phase = 'fetching'
    partition.failures = 0
    // Defensive: `fetchEpoch` should not change, since nothing is fetched during validation.
    if (action === 'pass' || partition.fetchEpoch !== requestedEpoch) return
    const isUnknown = endOffset < 0 || leaderEpoch < 0
    if (!isUnknown && endOffset >= partition.fetchOffset) return
    this.#truncated(partition, isUnknown ? undefined : { endOffset, leaderEpoch })
  }

  /** Schedules a retry for entries that got no response. */
  onNoResponse(entries: readonly OffsetRequestEntry[], nowMs: number): void {
    for (const { partition, version } of entries) {
      if (partition.version !== version) continue
      partition.isLookupInFlight = false
      this.#host.backOff(partition, nowMs)
      this.#host.onEffect({ kind: 'refresh', topic: partition.topic })
    }
  }

  /** Handles a fetch offset outside the leader's log. */
  outOfRange(partition: FetchPartition): void {
    const text = `offset ${partition.fetchOffset} of ${partition.key} is out of range`
    this.#reset(partition, 'OFFSET_OUT_OF_RANGE', text)
  }

  /**
   * Handles a partition whose log was truncated. `end` is the leader's end offset for the leader
   * epoch of the last fetched record. An end offset below the fetch offset means that the consumer
   * has fetched records that the leader does not have.
   */
  #truncated(
    partition: FetchPartition,
    end: { readonly endOffset: number; readonly leaderEpoch: number } | undefined,
  ): void {
    const { key, fetchOffset, position } = partition
    if (end !== undefined && end.endOffset >= position && partition.positionEpoch >= 0) {
      // The truncation may have removed or replaced buffered records, so drop the buffer. Then
      // check for truncation again. The first check used the leader epoch of the last fetched
      // record. The last processed record may belong to an older epoch, and the log may have lost
      // records of that older epoch too.
      partition.rewind()
      this.#validate(partition)
      return
    }
    const text = `the log of ${key} was truncated: offset ${fetchOffset} is no longer valid`
    if (end === undefined || this.#host.resetPolicy(partition.topic) === 'none') {
      this.#reset(partition, 'OFFSET_OUT_OF_RANGE', text)
      return
    }
    partition.seek(end.endOffset, end.leaderEpoch)
    this.#warn(`${text}; resuming at offset ${end.endOffset}, where the logs diverge`)
  }

  #reset(
    partition: FetchPartition,
    error: 'NO_OFFSET' | 'OFFSET_OUT_OF_RANGE',
    message: string,
  ): void {
    const resetPolicy = this.#host.resetPolicy(partition.topic)
    if (resetPolicy === 'none') {
      partition.retryAtMs = Number.POSITIVE_INFINITY
      partition.isLookupInFlight = true
      this.#host.onEffect({ kind: 'failed', partition, error, message })
      return
    }
    if (error === 'NO_OFFSET') {
      partition.reset(resetPolicy === 'earliest' ? earliestTimestamp : latestTimestamp)
      return
    }
    // Any record of the log may be unread, also if the offset is beyond its end.
    partition.reset(earliestTimestamp, partition.fetchOffset)
    this.#warn(`${message}; resetting to the earliest offset`)
  }

  /** An application that seeks beyond the end has asked to pass the existing records. */
  #hasSoughtBeyondEnd(partition: FetchPartition, logStartOffset: number): boolean {
    const { topic, invalidOffset, soughtOffset } = partition
    const isBeyond = invalidOffset === soughtOffset && soughtOffset > logStartOffset
    return isBeyond && this.#host.resetPolicy(topic) === 'latest'
  }

  #validate(partition: FetchPartition): void {
    const isKnown = partition.fetchEpoch >= 0 && partition.leaderEpoch >= 0
    if (partition.phase !== 'fetching' || !isKnown) return
    // At offset 0 there is nothing that could have been truncated.
    if (partition.fetchEpoch === partition.leaderEpoch || partition.fetchOffset === 0) return
    partition.phase = 'validating'
    partition.isLookupInFlight = false
  }

  #onError(partition: FetchPartition, api: string, error: ErrorName, nowMs: number): void {
    if (fetchActionFor(api === 'ListOffsets' ? 'listOffsets' : 'validate', error) === 'fail') {
      const message = `${api} of ${partition.key} failed: ${error}`
      partition.retryAtMs = Number.POSITIVE_INFINITY
      this.#host.onEffect({ kind: 'failed', partition, error, message })
      return
    }
    this.#host.backOff(partition, nowMs)
    this.#host.onEffect({ kind: 'refresh', topic: partition.topic })
  }

  #warn(message: string): void {
    this.#host.onEffect({ kind: 'warning', message })
  }
}

/**
 * Whether the leader epoch in the cached metadata is lower than the leader epoch of the records
 * already read. The cached leader is then out of date and cannot validate the position.
 */
function hasStaleLeader({ fetchEpoch, leaderEpoch, failures }: FetchPartition): boolean {
  return fetchEpoch > leaderEpoch && failures < maxStaleLeaderRetries
}

function entryOf(partition: FetchPartition): OffsetRequestEntry {
  return {
    partition,
    version: partition.version,
    currentLeaderEpoch: partition.leaderEpoch,
    timestamp: partition.resetTimestamp,
    leaderEpoch: partition.fetchEpoch,
  }
}
