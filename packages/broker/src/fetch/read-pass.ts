// Reads each partition of a fetch once, in request order. The pass pauses for the disk and for
// other requests, and then goes on where it was, so its work grows only with what it returns. See
// docs/internals/design/storage.md#reading-old-records.

import type { BufferOwner } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import { type AbortedTransaction, abortedTransactionsOf } from '../log/core/aborted-transactions.ts'
import type { EpochEnd } from '../log/core/epoch-cache.ts'
import { noLeader } from '../metadata/index.ts'
import type { Located } from '../partition/lookup.ts'
import type { Partition } from '../partition/partition.ts'
import { readRemote } from '../partition/remote-log.ts'
import { type CachedRead, type ReadRequest, turnBytes } from '../storage/segments/store-api.ts'
import type { FetchPartition } from './core/fetch-session.ts'
import { ReadPlan } from './core/read-plan.ts'
import { preferredReadReplica } from './core/read-replica.ts'
import type { FetchedData, FetchReaderOptions } from './fetch-types.ts'
import { withoutStoreBatches } from './store-batches.ts'

type Batches = Pick<CachedRead, 'chunks' | 'sizeBytes'>

/** What the turns so far have read of a partition. */
interface Begun extends CachedRead {
  readonly truncationCount: number
  /** Found in the same turn as their records, because compaction may remove both in a pause. */
  readonly aborted: readonly AbortedTransaction[]
  readonly listed: Set<number> | undefined
}

export interface PartitionRead {
  readonly request: FetchPartition
  readonly located: Located
  /**
   * The error or diverging epoch to return to a follower instead of data. It is determined once,
   * when the request arrives.
   */
  readonly verdict: { readonly error: ErrorName; readonly end: EpochEnd | undefined } | undefined
}

/** How much of the following partitions a miss has loaded. Other readers wait behind that. */
const lookAheadBytes = 8 * 1024 * 1024

export class ReadPass {
  /** The results so far, in request order. */
  readonly data: FetchedData[] = []
  /** Time until a throttled follower may receive data again. */
  throttleWaitMs = Number.POSITIVE_INFINITY
  readonly #options: FetchReaderOptions
  readonly #reads: readonly PartitionRead[]
  readonly #owner: BufferOwner
  readonly #plan: ReadPlan
  #hasMemory = true
  /** Whether a result has an error, or other news for the client. */
  #hasNews = false
  /** The loads of the partitions before this position have been started. 0 until a miss. */
  #loadedEnd = 0
  #turnBytes = 0
  #begun: Begun | undefined

  /** `reads` may grow while the pass is paused. */
  constructor(options: FetchReaderOptions, reads: readonly PartitionRead[], owner: BufferOwner) {
    this.#options = options
    this.#reads = reads
    this.#owner = owner
    this.#plan = new ReadPlan(options.limits)
  }

  get readBytes(): number {
    return this.#plan.readBytes + (this.#begun?.sizeBytes ?? 0)
  }

  /** Whether the response must not wait for more records. */
  get isSatisfied(): boolean {
    return this.#hasNews || this.#plan.isSatisfied
  }

  /**
   * Reads until the pass is `done`, has used its `turn`, or needs the `disk`. Then `onLoad` is
   * called when it can go on. Without `onLoad`, a partition that needs the disk stays empty, and
   * its load wakes the partition's subscribers.
   */
  advance(onLoad: (() => void) | undefined): 'done' | 'turn' | 'disk' {
    const { memory } = this.#options
    const availableBytes = memory === undefined ? Number.POSITIVE_INFINITY : memory.availableBytes
    this.#hasMemory = availableBytes !== undefined
    this.#plan.limitTo(availableBytes ?? 0)
    this.#turnBytes = 0
    while (this.data.length < this.#reads.length) {
      if (this.#turnBytes >= turnBytes) return 'turn'
      const reading = this.#reads[this.data.length] as PartitionRead
      const fetched = this.#read(reading, this.#hasNews ? undefined : onLoad)
      if (typeof fetched === 'string') return fetched
      this.#begun = undefined
      const { error, divergingEpoch, preferredReadReplica } = fetched
      if (error !== 'NONE' || divergingEpoch !== undefined) this.#hasNews = true
      if (preferredReadReplica >= 0) this.#hasNews = true
      if (this.#owesHighWatermark(reading.located.partition)) this.#hasNews = true
      this.data.push(this.#withStart(fetched))
    }
    return 'done'
  }

  #read(
    { request, located, verdict }: PartitionRead,
    onLoad: (() => void) | undefined,
  ): FetchedData | 'turn' | 'disk' {
    const { partition } = located
    const refusal = this.#refusal(request, located)
    // A refusal reveals nothing about the partition, not even that it is on another broker.
    if (refusal !== undefined) return { ...emptyResult(located, refusal), logStartOffset: -1 }
    if (partition === undefined) return emptyResult(located, located.error)
    if (verdict !== undefined) return emptyResult(located, verdict.error, verdict.end)
    const log = partition.readable()
    if (log === undefined || (this.#options.leaderOnly && !log.isLeader)) {
      return emptyResult(located, 'NOT_LEADER_OR_FOLLOWER')
    }
    const preferred = this.#preferredReplica(partition, request.fetchOffset)
    if (preferred !== undefined) {
      return { ...found(located, partition), preferredReadReplica: preferred }
    }
    const step = this.#plan.next(request, log)
    if (step.kind === 'error') return emptyResult(located, step.error)
    if (step.kind === 'askLeader') return this.#redirectToLeader(request, partition)
    if (step.kind === 'nothing' || !this.#hasMemory || this.#isThrottled(partition)) {
      return found(located, partition)
    }
    const { fromOffset } = step
    if (fromOffset < log.logStartOffset) return this.#readRemote(step, located, partition)
    // A pass that does not wait would otherwise start loads for all its partitions.
    const isBeyondLoads = this.#loadedEnd > 0 && this.data.length >= this.#loadedEnd
    if (isBeyondLoads && !this.#begun && !onLoad && !partition.log.isInMemory(fromOffset)) {
      this.#plan.read(0, true)
      return found(located, partition)
    }
    if (this.#begun?.truncationCount !== partition.log.truncationCount) this.#begun = undefined
    const takenBytes = this.#begun?.sizeBytes ?? 0
    const result = this.#readOn(partition, step, onLoad)
    if (result === undefined) return emptyResult(located, 'KAFKA_STORAGE_ERROR')
    if (result.stop === 'disk') this.#lookAhead()
    // `onLoad` is registered only by a read that has returned nothing.
    if (result.stop === 'disk' && onLoad) return result.sizeBytes === takenBytes ? 'disk' : 'turn'
    if (result.stop === 'cost') return 'turn'
    const mayGoOn = result.costBytes === 0 || partition.log.allowance.mayRead(true)
    this.#turnBytes += mayGoOn ? result.costBytes : turnBytes
    const taken = this.#take(step, partition, result, result.stop !== 'end')
    const { follower, throttle } = this.#options
    if (follower !== undefined) throttle.recordBytes(partition, follower.replicaId, taken.sizeBytes)
    this.#recordHighWatermarkSent(partition)
    return found(located, partition, taken, taken.sizeBytes > 0 ? this.#begun?.aborted : undefined)
  }

  /** Goes on with the read that an earlier turn has begun, or begins one. */
  #readOn(
    partition: Partition,
    step: ReadRequest,
    onLoad: (() => void) | undefined,
  ): CachedRead | undefined {
    const [begun, { log }] = [this.#begun, partition]
    const { nextOffset: fromOffset = step.fromOffset, sizeBytes: takenBytes = 0 } = begun ?? {}
    // A spread would be slow here; see docs/internals/design/runtime.md#hot-paths.
    const { maxBytes, endOffset } = step
    const rest = begun ? { fromOffset, maxBytes, endOffset, takenBytes, atLeastOne: false } : step
    const read = partition.readCached(rest, this.#owner, onLoad)
    if (read === undefined || (read.sizeBytes === 0 && begun === undefined)) return read
    const isCommitted = this.#options.limits.isolation === 'readCommitted'
    const listed = begun?.listed ?? (isCommitted ? new Set() : undefined)
    const aborted = listed ? log.abortedIn(fromOffset, read.nextOffset, listed) : none
    this.#begun = {
      nextOffset: read.nextOffset,
      stop: read.stop,
      costBytes: read.costBytes,
      chunks: begun ? [...begun.chunks, ...read.chunks] : read.chunks,
      sizeBytes: takenBytes + read.sizeBytes,
      truncationCount: log.truncationCount,
      aborted: begun ? [...begun.aborted, ...aborted] : aborted,
      listed,
    }
    return this.#begun
  }

  /** After a miss, has the following partitions loaded too, so that the disk gets them together. */
  #lookAhead(): void {
    if (this.data.length < this.#loadedEnd) return
    const maxBytes = Math.min(lookAheadBytes, this.#plan.remainingBytes)
    const plan = new ReadPlan({ ...this.#options.limits, maxBytes })
    this.#loadedEnd = this.data.length + 1
    while (plan.remainingBytes > 0 && this.#loadedEnd < this.#reads.length) {
      const { request, located, verdict } = this.#reads[this.#loadedEnd++] as PartitionRead
      const { partition } = located
      const log = verdict === undefined ? partition?.readable() : undefined
      if (partition === undefined || log === undefined) continue
      const step = plan.next(request, log)
      if (step.kind !== 'read' || step.fromOffset < log.logStartOffset) continue
      if (this.#refusal(request, located) !== undefined || this.#isThrottled(partition)) continue
      plan.read(partition.log.loadAhead(step))
    }
  }

  #refusal({ topicName, partitionIndex }: FetchPartition, located: Located): ErrorName | undefined {
    const name = topicName ?? located.topic?.name
    return name === undefined ? undefined : this.#options.refusal(name, partitionIndex)
  }

  /**
   * While the records are loading or the store is down, the partition has no data. An error would
   * fail the whole fetch of some clients.
   */
  #readRemote(step: ReadRequest, located: Located, partition: Partition): FetchedData {
    const { fromOffset, maxBytes, atLeastOne } = step
    const { remote, log } = partition
    const read =
      remote &&
      readRemote(remote, fromOffset, maxBytes, log.logStartOffset, atLeastOne, this.#owner)
    if (typeof read !== 'object') return emptyResult(located, 'KAFKA_STORAGE_ERROR')
    // The records may not be in memory for long, so the response does not wait for more.
    const taken = this.#take(step, partition, read, true)
    const isCommitted = this.#options.limits.isolation === 'readCommitted'
    return found(
      located,
      partition,
      taken,
      isCommitted ? abortedTransactionsOf(read.batches) : none,
    )
  }

  /** Counts a read against the request's limits, and returns the batches that the client gets. */
  #take(
    { fromOffset, endOffset }: ReadRequest,
    partition: Partition,
    read: Batches,
    hasMore: boolean,
  ): Batches {
    const { follower, leaderOnly: isOldConsumer } = this.#options
    if (follower !== undefined || !partition.config.hasPrivateBatches) {
      this.#plan.read(read.sizeBytes, hasMore)
      return read
    }
    const bytes = withoutStoreBatches(read.chunks, { fromOffset, endOffset, isOldConsumer })
    // The omitted bytes count too, so that the limits bound the work.
    this.#plan.read(bytes.length === 0 ? 0 : read.sizeBytes, hasMore)
    return { chunks: bytes.length === 0 ? none : [bytes], sizeBytes: bytes.length }
  }

  /** Followers are told where the log starts on disk, and consumers where its tier starts. */
  #withStart(data: FetchedData): FetchedData {
    const { partition } = data.located
    if (partition?.tier === undefined || this.#options.follower !== undefined) return data
    return data.logStartOffset < 0 ? data : { ...data, logStartOffset: partition.startOffset }
  }

  /**
   * Redirects the client to the leader, by naming the leader as the preferred read replica
   * (KIP-392). Returning an error would work less well. After an error, many clients keep fetching
   * from the same broker for minutes, and KafkaJS resets its offset.
   */
  #redirectToLeader({ topicId, topicName, partitionIndex }: FetchPartition, partition: Partition) {
    // The leader may have changed since the fetch arrived.
    const located = this.#options.lookup.find(topicId, topicName, partitionIndex)
    const leader = located.image?.leader ?? noLeader
    if (leader === noLeader || leader === partition.brokerId) {
      return emptyResult(located, 'NOT_LEADER_OR_FOLLOWER')
    }
    return { ...found(located, partition), preferredReadReplica: leader }
  }

  #isThrottled(partition: Partition): boolean {
    const { follower, throttle } = this.#options
    if (follower === undefined) return false
    const waitMs = throttle.waitMs(partition, follower.replicaId)
    if (waitMs > 0) this.throttleWaitMs = Math.min(this.throttleWaitMs, waitMs)
    return waitMs > 0
  }

  #preferredReplica(
    { leader, mustSeeEveryFetch }: Partition,
    fetchOffset: number,
  ): number | undefined {
    const { consumerZone, follower } = this.#options
    if (consumerZone === undefined || leader === undefined || follower !== undefined)
      return undefined
    if (mustSeeEveryFetch) return undefined
    const { name, zoneOf } = consumerZone
    const preferred = preferredReadReplica(leader, name, fetchOffset, zoneOf)
    if (preferred !== undefined) leader.consumersSentTo(preferred)
    return preferred
  }

  /**
   * Whether the follower needs a newer high watermark. If so, the response is sent immediately to
   * deliver it.
   */
  #owesHighWatermark(partition: Partition | undefined): boolean {
    const { follower } = this.#options
    if (follower === undefined || partition?.leader === undefined) return false
    const owes = partition.leader.followerLacksHighWatermark(follower.replicaId)
    if (owes) this.#recordHighWatermarkSent(partition)
    return owes
  }

  #recordHighWatermarkSent(partition: Partition): void {
    const { follower } = this.#options
    if (follower === undefined) return
    partition.leader?.highWatermarkSent(follower.replicaId, partition.highWatermark)
  }
}

const none: readonly never[] = []

function emptyResult(located: Located, error: ErrorName, end?: EpochEnd): FetchedData {
  return {
    located,
    error,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: located.partition?.log.logStartOffset ?? -1,
    divergingEpoch: end,
    chunks: none,
    sizeInBytes: 0,
    abortedTransactions: none,
    preferredReadReplica: -1,
  }
}

function found(
  located: Located,
  { highWatermark, lastStableOffset }: Partition,
  { chunks, sizeBytes: sizeInBytes }: Batches = { chunks: none, sizeBytes: 0 },
  abortedTransactions: readonly AbortedTransaction[] = none,
): FetchedData {
  const empty = emptyResult(located, 'NONE')
  return { ...empty, highWatermark, lastStableOffset, chunks, sizeInBytes, abortedTransactions }
}
