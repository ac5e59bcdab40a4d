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
interface Begun extends Batches {
  readonly nextOffset: number
  readonly truncationCount: number
  /** Found in the same turn as their records, because compaction may remove both in a pause. */
  readonly aborted: readonly AbortedTransaction[]
  readonly listed: Set<number> | undefined
}

/** Why a pass has paused: it has used its turn, or a partition needs the disk. */
export type Pause = 'turn' | 'disk'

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
  readonly #onLoad: () => void
  readonly #plan: ReadPlan
  #hasMemory = true
  /** Whether a result has an error, or other news for the client. */
  #hasNews = false
  /** The loads of the partitions before this position have been started. 0 until a miss. */
  #loadedEnd = 0
  #turnBytes = 0
  #begun: Begun | undefined

  /** `reads` may grow while the pass is paused. */
  constructor(
    options: FetchReaderOptions,
    reads: readonly PartitionRead[],
    owner: BufferOwner,
    onLoad: () => void,
  ) {
    this.#options = options
    this.#reads = reads
    this.#owner = owner
    this.#onLoad = onLoad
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
   * Reads until the pass is done or must pause. After `disk`, `onLoad` is called when it can go on.
   * Unless it `mayWait`, such a partition stays empty, and its load wakes its subscribers.
   */
  advance(mayWait: boolean): Pause | 'done' {
    const { memory } = this.#options
    const availableBytes = memory === undefined ? Number.POSITIVE_INFINITY : memory.availableBytes
    this.#hasMemory = availableBytes !== undefined
    this.#plan.limitTo(availableBytes ?? 0)
    this.#turnBytes = 0
    while (this.data.length < this.#reads.length) {
      if (this.#turnBytes >= turnBytes) return 'turn'
      const reading = this.#reads[this.data.length] as PartitionRead
      const fetched = this.#read(reading, mayWait && !this.#hasNews)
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

  #read({ request, located, verdict }: PartitionRead, mayWait: boolean): FetchedData | Pause {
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
    if (step.fromOffset < log.logStartOffset) return this.#readRemote(step, located, partition)
    return this.#readLocal(step, located, partition, mayWait)
  }

  /** Goes on with the read that an earlier turn has begun, or begins one. */
  #readLocal(
    step: ReadRequest,
    located: Located,
    partition: Partition,
    mayWait: boolean,
  ): FetchedData | Pause {
    const { log } = partition
    // A pass that does not wait would otherwise start loads for all its partitions.
    const isBeyondLoads = this.#loadedEnd > 0 && this.data.length >= this.#loadedEnd
    if (isBeyondLoads && !this.#begun && !mayWait && !log.loader.isInMemory(step.fromOffset)) {
      this.#plan.read(0, true)
      return found(located, partition)
    }
    if (this.#begun?.truncationCount !== log.truncationCount) this.#begun = undefined
    const { nextOffset: fromOffset = step.fromOffset, sizeBytes: takenBytes = 0 } =
      this.#begun ?? {}
    // A spread would be slow here; see docs/internals/design/runtime.md#hot-paths.
    const { maxBytes, endOffset } = step
    const rest = this.#begun && { fromOffset, maxBytes, endOffset, takenBytes, atLeastOne: false }
    const read = partition.readCached(rest ?? step, this.#owner, mayWait ? this.#onLoad : undefined)
    if (read === undefined) return emptyResult(located, 'KAFKA_STORAGE_ERROR')
    if (read.sizeBytes > 0) this.#add(read, fromOffset, partition)
    if (read.stop === 'disk') this.#lookAhead()
    // `onLoad` is registered only by a read that has returned nothing.
    if (read.stop === 'disk' && mayWait) return read.sizeBytes === 0 ? 'disk' : 'turn'
    if (read.stop === 'cost') return 'turn'
    const mayGoOn = read.costBytes === 0 || log.allowance.mayRead(true)
    this.#turnBytes += mayGoOn ? read.costBytes : turnBytes
    const taken = this.#take(step, partition, this.#begun ?? read, read.stop !== 'end')
    const { follower, throttle } = this.#options
    if (follower !== undefined) throttle.recordBytes(partition, follower.replicaId, taken.sizeBytes)
    this.#recordHighWatermarkSent(partition)
    return found(located, partition, taken, taken.sizeBytes > 0 ? this.#begun?.aborted : undefined)
  }

  #add({ chunks, sizeBytes, nextOffset }: CachedRead, from: number, { log }: Partition): void {
    const begun = this.#begun
    const isCommitted = this.#options.limits.isolation === 'readCommitted'
    const listed = begun?.listed ?? (isCommitted ? new Set() : undefined)
    const aborted = listed ? log.abortedIn(from, nextOffset, listed) : none
    this.#begun = {
      nextOffset,
      chunks: begun?.chunks.concat(chunks) ?? chunks,
      sizeBytes: (begun?.sizeBytes ?? 0) + sizeBytes,
      truncationCount: log.truncationCount,
      aborted: begun?.aborted.concat(aborted) ?? aborted,
      listed,
    }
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
      plan.read(partition.log.loader.loadAhead(step))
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
    const { hooks, log } = partition
    const read =
      hooks.remote &&
      readRemote(hooks.remote, fromOffset, maxBytes, log.logStartOffset, atLeastOne, this.#owner)
    if (typeof read !== 'object') return emptyResult(located, 'KAFKA_STORAGE_ERROR')
    // The records may not be in memory for long, so the response does not wait for more.
    const taken = this.#take(step, partition, read, true)
    const isCommitted = this.#options.limits.isolation === 'readCommitted'
    const aborted = isCommitted ? abortedTransactionsOf(read.batches) : none
    return found(located, partition, taken, aborted)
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

  /** Whether the follower needs a newer high watermark, which is then sent at once. */
  #owesHighWatermark(partition: Partition | undefined): boolean {
    const { follower } = this.#options
    if (!follower || !partition?.leader?.followerLacksHighWatermark(follower.replicaId))
      return false
    this.#recordHighWatermarkSent(partition)
    return true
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
