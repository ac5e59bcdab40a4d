// Determines where to start reading a newly assigned partition. The first of these that applies
// wins:
// 1. A pending seek.
// 2. The committed offset.
// 3. The start of the log, if the partition has appeared after the group's first start.
// 4. The reset policy.

import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import { isOtherTopic } from '../../metadata/topic-info.ts'
import { checkNonNegativeInteger } from '../../option-checks.ts'
import { actionFor, type GroupError } from '../group/core/error-actions.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import type { PendingSeek, SeekTarget } from '../partition-overrides.ts'
import type { ResetPolicy } from './core/effects.ts'
import { earliestTimestamp, type FetchPartition, latestTimestamp } from './core/fetch-partition.ts'
import type { Fetcher } from './core/fetcher.ts'
import type { NewPartitions } from './new-partitions.ts'
import { type CommittedOffset, committedOffsets, shouldRetry } from './offset-requests.ts'

/** The fields of an assigned partition that `StartOffsets` uses. */
type StartingPartition = Pick<OwnedPartition<unknown, unknown>, 'earlierPosition' | 'committed'>

interface StartOffsetsOptions {
  readonly core: ClientCore
  readonly groupId: string | undefined
  readonly isMember: boolean
  /**
   * True if the consumer is configured with `partitions: 'all'`. Such a consumer reads new
   * partitions even if the reset policy is `none`.
   */
  readonly readsAll: boolean
  readonly resetPolicy: (topic: string) => ResetPolicy
  /** Pending seeks by `topic-partition`. Each is applied once. */
  readonly seeks: Map<string, PendingSeek>
  readonly fetcher: Fetcher
  readonly newPartitions: NewPartitions
  /** Undefined when the partition is no longer assigned. */
  readonly ownedOf: (partition: FetchPartition) => StartingPartition | undefined
  /**
   * Called when a partition has no committed offset and the reset policy is not `earliest`. The
   * callback should commit the offset at which this consumer starts. Without that commit, the
   * partition's next owner could start at a later offset and skip records.
   */
  readonly onUncommitted: (partition: FetchPartition) => void
  readonly onProgress: (partition: FetchPartition) => void
  readonly onDone: () => void
  readonly onFailed: (error: KafkaError) => void
}

export class StartOffsets {
  readonly #options: StartOffsetsOptions

  constructor(options: StartOffsetsOptions) {
    this.#options = options
  }

  /** Sets the start offsets, fetching committed offsets in the background where needed. */
  position(partitions: readonly FetchPartition[]): void {
    const { groupId, isMember, seeks, core, onProgress } = this.#options
    const open: FetchPartition[] = []
    for (const fetch of partitions) {
      const seek = seeks.get(fetch.key)
      const isPlainSeek = seek !== undefined && seek.topicId === undefined
      if (!isPlainSeek && core.metadata.cached(fetch.topic) === undefined) {
        // Load the metadata first. Without the topic id, we cannot tell whether an offset belongs
        // to the current topic or to a deleted topic of the same name.
        core.metadata.invalidate(fetch.topic)
        this.#retryLookup(fetch, fetch.version)
        continue
      }
      seeks.delete(fetch.key)
      const earlier = this.#earlierPosition(fetch)
      if (seek !== undefined && !isOtherTopic(seek.topicId, fetch.topicId)) applySeek(fetch, seek)
      else if (!isMember && earlier >= 0) fetch.seek(earlier)
      else if (groupId === undefined) this.#startWithoutCommit(fetch)
      else open.push(fetch)
      if (fetch.hasPosition) onProgress(fetch)
    }
    if (open.length === 0 || groupId === undefined) return
    core.scope.spawn('committed offsets', signal => this.#fetchCommitted(groupId, open, signal))
  }

  /**
   * Returns the position that this consumer had reached when it last stopped owning the partition,
   * or -1 if it never owned the partition or the topic has been re-created.
   */
  #earlierPosition(fetch: FetchPartition): number {
    return fetch.isRecreated ? -1 : (this.#options.ownedOf(fetch)?.earlierPosition ?? -1)
  }

  #startWithoutCommit(fetch: FetchPartition): void {
    const { fetcher, newPartitions, readsAll, resetPolicy, onUncommitted } = this.#options
    const policy = resetPolicy(fetch.topic)
    const earlier = this.#earlierPosition(fetch)
    const mayReset = policy !== 'none' || readsAll
    if (policy === 'latest' && earlier >= 0) fetch.seek(earlier)
    else if (mayReset && newPartitions.has(fetch)) fetch.reset(earliestTimestamp)
    else fetcher.positions.committed(fetch, fetch.version, -1, -1)
    if (policy !== 'earliest') onUncommitted(fetch)
  }

  async #fetchCommitted(
    groupId: string,
    partitions: readonly FetchPartition[],
    signal: AbortSignal,
  ): Promise<void> {
    const { core, onProgress, onDone } = this.#options
    const versions = partitions.map(({ version }) => version)
    try {
      const { offsets, isByTopicId } = await committedOffsets(core, groupId, partitions, signal)
      partitions.forEach((fetch, index) => {
        this.#applyCommittedOffset(
          fetch,
          versions[index] ?? -1,
          offsets.get(fetch.key) ?? missingOffset,
          isByTopicId,
        )
      })
    } catch (error) {
      if (signal.aborted) return
      if (!KafkaError.is(error)) throw error
      if (isFatalLookupError(error, partitions[0]?.failures ?? 0)) this.#options.onFailed(error)
      partitions.forEach((fetch, index) => {
        core.problem.of('reading committed offsets').failed(error, fetch.key)
        this.#retryLookup(fetch, versions[index] ?? -1)
      })
    }
    for (const fetch of partitions) onProgress(fetch)
    onDone()
  }

  #applyCommittedOffset(
    fetch: FetchPartition,
    version: number,
    committed: CommittedOffset,
    isByTopicId: boolean,
  ): void {
    const { core, fetcher, ownedOf, onFailed } = this.#options
    const { error, offset, leaderEpoch } = committed
    core.problem.of('reading committed offsets').answered(error, fetch.key)
    const action = actionFor('fetchOffsets', error)
    if (action === 'succeed') {
      const owned = ownedOf(fetch)
      if (owned !== undefined) owned.committed = offset
      if (fetch.version !== version) return
      // An offset that was looked up by topic name may belong to a deleted topic of the same name.
      // So if the topic was re-created, use the offset only if it was looked up by topic id.
      if (offset < 0 || (fetch.isRecreated && !isByTopicId)) this.#startWithoutCommit(fetch)
      else fetcher.positions.committed(fetch, version, offset, leaderEpoch)
    } else if (action === 'fail') {
      const where = { topic: fetch.topic, partition: fetch.partition, fatal: true }
      const message = `OffsetFetch of ${fetch.key} failed: ${error}`
      onFailed(new KafkaError(error, message, where))
    } else {
      if (error === 'UNKNOWN_TOPIC_ID') core.metadata.invalidate(fetch.topic)
      this.#retryLookup(fetch, version)
    }
  }

  #retryLookup(fetch: FetchPartition, version: number): void {
    const { core, fetcher } = this.#options
    fetcher.positions.retryLookup(fetch, version, core.env.clock.monotonicMs())
  }
}

/**
 * The result for a partition that is missing from the OffsetFetch response. It has a retriable
 * error, because treating the partition as having no committed offset would reprocess or skip all
 * of its records.
 */
const missingOffset: CommittedOffset = {
  error: 'COORDINATOR_NOT_AVAILABLE',
  offset: -1,
  leaderEpoch: -1,
}

function isFatalLookupError(error: KafkaError, failures: number): boolean {
  // Errors raised by the client have no `errno`; the others come from the coordinator.
  if (error.errno === undefined) return !shouldRetry(error, failures)
  return actionFor('fetchOffsets', error.code as GroupError) === 'fail'
}

/** Throws ERR_INVALID_ARGUMENT for an invalid offset or timestamp. */
export function checkTarget(target: SeekTarget): void {
  const place = 'timestamp' in target ? target.timestamp : target.offset
  if (place === 'beginning' || place === 'end') return
  checkNonNegativeInteger('timestamp' in target ? 'timestamp' : 'offset', place)
}

export function applySeek(fetch: FetchPartition, target: SeekTarget): void {
  if ('timestamp' in target) fetch.reset(target.timestamp)
  else if (target.offset === 'beginning') fetch.reset(earliestTimestamp)
  else if (target.offset === 'end') fetch.reset(latestTimestamp)
  else {
    fetch.seek(target.offset)
    fetch.soughtOffset = target.offset
  }
}
