// Serves the partitions of one Fetch request from a consumer or follower. It reads as much data as
// the request's limits allow (see `ReadPlan`), and waits for more if there is too little.

import type { Clock, Timer } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'
import { type AbortedTransaction, abortedTransactionsOf } from '../log/core/aborted-transactions.ts'
import type { EpochEnd } from '../log/core/epoch-cache.ts'
import { noLeader } from '../metadata/index.ts'
import type { Located, PartitionLookup } from '../partition/lookup.ts'
import type { Partition } from '../partition/partition.ts'
import { readRemote } from '../partition/remote-log.ts'
import type { FetchPartition } from './core/fetch-session.ts'
import type { FetchContext } from './core/fetch-session-cache.ts'
import { defaultWaitMs, grantedWaitMs } from './core/fetch-wait.ts'
import { type Isolation, ReadPlan, type ReadPlanOptions, type ReadStep } from './core/read-plan.ts'
import { preferredReadReplica } from './core/read-replica.ts'
import type { ParkedFetches } from './parked-fetches.ts'
import { withoutStoreBatches } from './store-batches.ts'

/** The response data for one partition. */
export interface FetchedData {
  readonly located: Located
  readonly error: ErrorName
  /** The partition's high watermark, or -1 if it is unknown. */
  readonly highWatermark: number
  readonly lastStableOffset: number
  readonly logStartOffset: number
  readonly divergingEpoch: EpochEnd | undefined
  /** Whole batches; empty if there are none. */
  readonly chunks: readonly Uint8Array[]
  readonly sizeInBytes: number
  /** Aborted transactions with records in `chunks`. Empty except under read_committed. */
  readonly abortedTransactions: readonly AbortedTransaction[]
  /**
   * The broker that the consumer should read from instead (KIP-392), or -1 if the consumer should
   * keep reading from this broker.
   */
  readonly preferredReadReplica: number
}

export interface FollowerId {
  readonly replicaId: number
  readonly brokerEpoch: number
  /** Whether the follower has free disk space. */
  readonly hasDiskSpace: boolean
}

/** The memory budget shared by all responses; implemented by ResponseMemory. */
export interface ReadMemory {
  /**
   * The number of bytes that the next response may read. A response may always contain one batch,
   * even if this value is 0. Undefined means that memory is so short that nothing may be read for
   * now.
   */
  readonly availableBytes: number | undefined
  /** Counts `bytes` against the memory budget. Call this after reading the data for a response. */
  read(bytes: number): void
  /** Calls `run` once when memory may be available again. Returns a function that cancels this. */
  whenAvailable(run: () => void): () => void
}

/** Throttles followers that are catching up; implemented by ReplicaThrottle. */
export interface ReplicationThrottle {
  /** How long to withhold the partition's data from the replica, in ms; 0 if not throttled. */
  waitMs(partition: Partition, replicaId: number): number
  recordBytes(partition: Partition, replicaId: number, bytes: number): void
}

export interface FetchReaderOptions {
  readonly clock: Clock
  readonly lookup: PartitionLookup
  /**
   * Resolves to true if the controller confirms that it has not fenced this broker. If the result
   * is false, other brokers may have taken over this broker's partitions.
   */
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
  /**
   * Checks whether the client may read the topic right now. Returns the error to send if the client
   * may not, and undefined if it may.
   */
  readonly refusal: (topicName: string, partitionIndex: number) => ErrorName | undefined
  /**
   * The partitions to read. The list can grow while the fetch waits. `FetchReader` sets the
   * `onWake` callback in order to learn of added partitions.
   */
  readonly fetch: Pick<FetchContext, 'partitions' | 'onWake'>
  readonly limits: ReadPlanOptions
  readonly maxWaitMs: number
  /** replica.lag.time.max.ms */
  readonly replicaLagTimeMaxMs: () => number
  /** Undefined if the fetch is from a consumer. */
  readonly follower: FollowerId | undefined
  /** Limits the rate at which data is sent to followers that are catching up. */
  readonly throttle: ReplicationThrottle
  /** The registry of waiting follower fetches, through which a follower can end its wait early. */
  readonly parkedFetches: ParkedFetches
  /** Set for consumers before Fetch v11, which do not support follower fetching (KIP-392). */
  readonly leaderOnly: boolean
  /** The zone of a consumer that wants to read from a replica near it. */
  readonly consumerZone:
    | { readonly name: string; readonly zoneOf: ReadonlyMap<number, string> }
    | undefined
  /**
   * The memory budget that the broker's responses share. If undefined, only `limits` restricts the
   * response size.
   */
  readonly memory: ReadMemory | undefined
  readonly signal: AbortSignal
}

interface Batches {
  readonly chunks: readonly Uint8Array[]
  readonly sizeBytes: number
}

interface PartitionRead {
  readonly request: FetchPartition
  readonly located: Located
  /**
   * The error or diverging epoch to return to a follower instead of data. It is determined once,
   * when the request arrives.
   */
  readonly verdict: { readonly error: ErrorName; readonly end: EpochEnd | undefined } | undefined
}

/** One fetch waits for the disk in at most this many partitions. The others follow later. */
const maxAwaitedPartitions = 16
/** A response waits for further slices at most this often, and until it has this size. */
const slicing = { maxWaits: 16, maxBytes: 8 * 1024 * 1024 }
/** A load wakes its fetch, so this timeout is only a precaution. */
const loadWaitMs = 1_000

export class FetchReader {
  readonly #options: FetchReaderOptions
  readonly #partitionReads: PartitionRead[]
  /** While the fetch is waiting for data, calling this function ends the wait. */
  #endWait: (() => void) | undefined
  /**
   * True if the fetch must respond now, even without records. There are three causes:
   * - Records were read from the object store, and may not be in memory for long.
   * - A partition's log start offset has advanced, and followers need the new value.
   * - The follower has asked for an immediate response, so that it can fetch more partitions.
   */
  #isReleased = false
  /** Time until a throttled follower may receive data again. */
  #throttleWaitMs = Number.POSITIVE_INFINITY
  /**
   * How many partitions of the last attempt are being loaded, and how many of those are awaited.
   */
  #loading = { slices: 0, disk: 0, awaited: 0 }
  /** The partitions that had nothing in memory, and whether they have had something since. */
  #awaited: Map<Partition, boolean> | undefined
  #sliceWaitCount = 0

  /**
   * If the fetch is from a follower, the constructor records the follower's replication progress,
   * before anything is read.
   */
  constructor(options: FetchReaderOptions) {
    this.#options = options
    options.fetch.onWake = this.#woken
    this.#partitionReads = options.fetch.partitions.map(request => this.#begin(request))
  }

  /** Reads the partitions, and resolves with one result for each, in order. */
  async answer(): Promise<readonly FetchedData[]> {
    const { clock, signal, confirmNotFenced } = this.#options
    const deadlineMs = clock.monotonicMs() + this.#maxWaitMs()
    let isCertain: boolean | undefined
    for (;;) {
      const remainingMs = deadlineMs - clock.monotonicMs()
      // If there is not yet enough data for a response, `#tryRead` discards what it has read. A
      // waiting fetch therefore holds no records in memory.
      const data = this.#tryRead(remainingMs > 0, isCertain)
      if (data === 'too little')
        await this.#waitForUpdate(Math.min(remainingMs, this.#throttleWaitMs))
      else if (data === 'loading')
        await this.#waitForUpdate(remainingMs > 0 ? Math.min(remainingMs, loadWaitMs) : loadWaitMs)
      else if (data === 'in doubt') isCertain = await confirmNotFenced(signal)
      else return data
    }
  }

  #maxWaitMs(): number {
    const { maxWaitMs, follower, replicaLagTimeMaxMs } = this.#options
    if (follower === undefined || maxWaitMs <= defaultWaitMs) return maxWaitMs
    for (const { located } of this.#partitionReads) {
      if (!located.partition?.leader?.isFollowerIdle(follower.replicaId)) return defaultWaitMs
    }
    return Math.min(maxWaitMs, grantedWaitMs(replicaLagTimeMaxMs()))
  }

  #tryRead(mayWait: boolean, isCertain: boolean | undefined) {
    const { isSatisfied, mustRespond, data } = this.#attempt()
    const isLoading = this.#loading.slices + this.#loading.disk > 0
    if (isLoading && !mustRespond && this.#waitsForLoads(data, mayWait)) return 'loading'
    const goesOn =
      !isSatisfied && !isLoading && mayWait && !this.#isReleased && !this.#options.signal.aborted
    if (goesOn) return 'too little'
    if (isCertain === true || !this.#needsLeaderConfirmation(data))
      return this.#recordConsumerRead(data)
    return isCertain === undefined
      ? 'in doubt'
      : this.#recordConsumerRead(data.map(withoutStaleError))
  }

  /**
   * A follower's new records never wait for its old ones. A consumer waits for the disk as in
   * Kafka, even beyond `maxWaitMs`: what was loaded for it might be gone by its next fetch.
   */
  #waitsForLoads(data: readonly FetchedData[], mayWait: boolean): boolean {
    const { follower, signal } = this.#options
    if (signal.aborted) return false
    const bytes = data.reduce((sum, { sizeInBytes }) => sum + sizeInBytes, 0)
    if (follower !== undefined) return bytes === 0 && mayWait && !this.#isReleased
    if (bytes === 0 || this.#loading.awaited > 0) return true
    if (this.#loading.slices === 0 || bytes >= slicing.maxBytes) return false
    return this.#sliceWaitCount++ < slicing.maxWaits
  }

  /**
   * Whether this broker must confirm its leadership before returning OFFSET_OUT_OF_RANGE. Only
   * consumers need this: followers send the leader epoch and detect a stale leader themselves.
   */
  #needsLeaderConfirmation(data: readonly FetchedData[]): boolean {
    return this.#options.follower === undefined && data.some(isOutOfRange)
  }

  #recordConsumerRead(data: readonly FetchedData[]): readonly FetchedData[] {
    const { follower, memory, clock } = this.#options
    if (follower !== undefined) return data
    const nowMs = clock.monotonicMs()
    let bytes = 0
    for (const { located, error, sizeInBytes } of data) {
      located.partition?.consumed(error, sizeInBytes, nowMs)
      bytes += sizeInBytes
    }
    memory?.read(bytes)
    return data
  }

  #begin(request: FetchPartition): PartitionRead {
    const { topicId, topicName, partitionIndex } = request
    const located = this.#options.lookup.find(topicId, topicName, partitionIndex)
    const { follower } = this.#options
    const partition = located.partition
    if (partition === undefined || follower === undefined) {
      return { request, located, verdict: undefined }
    }
    return { request, located, verdict: this.#followerFetched(request, partition, follower) }
  }

  #followerFetched(
    request: FetchPartition,
    partition: Partition,
    { replicaId, brokerEpoch, hasDiskSpace }: FollowerId,
  ): PartitionRead['verdict'] {
    const { leader } = partition
    if (leader === undefined) return { error: 'NOT_LEADER_OR_FOLLOWER', end: undefined }
    const result = leader.followerFetched({
      replicaId,
      brokerEpoch,
      currentLeaderEpoch: request.currentLeaderEpoch,
      fetchOffset: request.fetchOffset,
      lastFetchedEpoch: request.lastFetchedEpoch,
      logStartOffset: request.logStartOffset,
      hasDiskSpace,
      nowMs: this.#options.clock.monotonicMs(),
    })
    partition.performLeader(leader)
    if (result.kind === 'read') return undefined
    if (result.kind === 'diverging') return { error: 'NONE', end: result.end }
    return { error: result.error, end: undefined }
  }

  /**
   * Adds partitions to `#partitionReads` while the fetch is in progress. The fetch session skips
   * idle partitions, but such a partition must be read after all if it changes before the response
   * is sent.
   *
   * Unlike `#begin`, this method does not report a follower's fetch to the partition leader. Every
   * request in a session already counts as a fetch of the idle partitions too.
   */
  #addWoken(): void {
    const { fetch, lookup } = this.#options
    for (const request of fetch.partitions.slice(this.#partitionReads.length)) {
      const located = lookup.find(request.topicId, request.topicName, request.partitionIndex)
      this.#partitionReads.push({ request, located, verdict: undefined })
    }
  }

  readonly #woken = (hasNews: boolean): void => {
    if (hasNews) this.#isReleased = true
    this.#endWait?.()
  }

  #attempt() {
    const { limits, memory } = this.#options
    this.#addWoken()
    const availableBytes = memory === undefined ? limits.maxBytes : memory.availableBytes
    const isShort = availableBytes !== undefined && availableBytes < limits.maxBytes
    const plan = new ReadPlan(isShort ? limitedToAvailableMemory(limits, availableBytes) : limits)
    let mustRespond = false
    this.#loading = { slices: 0, disk: 0, awaited: 0 }
    this.#throttleWaitMs = Number.POSITIVE_INFINITY
    const data = this.#partitionReads.map(reading => {
      const fetched = this.#withStart(this.#read(plan, reading, availableBytes !== undefined))
      if (fetched.error !== 'NONE' || fetched.divergingEpoch !== undefined) mustRespond = true
      if (fetched.preferredReadReplica >= 0) mustRespond = true
      if (this.#owesHighWatermark(reading.located.partition)) mustRespond = true
      return fetched
    })
    return { isSatisfied: mustRespond || plan.isSatisfied, mustRespond, data }
  }

  #read(
    plan: ReadPlan,
    { request, located, verdict }: PartitionRead,
    hasCapacity: boolean,
  ): FetchedData {
    const { partition } = located
    const topicName = request.topicName ?? located.topic?.name
    const refusal =
      topicName === undefined ? undefined : this.#options.refusal(topicName, request.partitionIndex)
    if (refusal !== undefined) return refused(located, refusal)
    if (partition === undefined) return emptyResult(located, located.error)
    if (verdict !== undefined) return emptyResult(located, verdict.error, verdict.end)
    const log = partition.readable()
    if (log === undefined || (this.#options.leaderOnly && !log.isLeader)) {
      return emptyResult(located, 'NOT_LEADER_OR_FOLLOWER')
    }
    const preferred = this.#preferredReplica(partition, request.fetchOffset)
    if (preferred !== undefined) {
      return { ...found(located, partition, noChunks, 0), preferredReadReplica: preferred }
    }
    const step = plan.next(request, log)
    if (step.kind === 'error') return emptyResult(located, step.error)
    if (step.kind === 'askLeader') return this.#redirectToLeader(request, partition)
    if (step.kind === 'nothing' || !hasCapacity || this.#isThrottled(partition)) {
      return found(located, partition, noChunks, 0)
    }
    const { fromOffset, maxBytes, atLeastOne } = step
    if (fromOffset < log.logStartOffset) return this.#readRemote(plan, step, located, partition)
    const endOffset = this.#loadedEnd(partition, step)
    if (endOffset <= fromOffset) return found(located, partition, noChunks, 0)
    const result = partition.read(fromOffset, maxBytes, endOffset, atLeastOne)
    if (result === undefined) return emptyResult(located, 'KAFKA_STORAGE_ERROR')
    const { chunks, sizeBytes } = this.#take(plan, step, partition, result)
    this.#recordBytes(partition, sizeBytes)
    this.#recordHighWatermarkSent(partition)
    const isCommitted = this.#options.limits.isolation === 'readCommitted'
    const aborted = isCommitted ? partition.log.abortedIn(fromOffset, result.nextOffset) : undefined
    return found(located, partition, chunks, sizeBytes, aborted)
  }

  #loadedEnd(partition: Partition, step: Extract<ReadStep, { kind: 'read' }>): number {
    const wasServed = this.#awaited?.get(partition)
    const mayLoad = wasServed !== undefined || (this.#awaited?.size ?? 0) < maxAwaitedPartitions
    let loaded = partition.loaded(step, mayLoad ? 'spare' : 'recent')
    // With little memory, one partition loads. More would evict each other before they are read.
    const isFirst = this.#awaited === undefined || (step.atLeastOne && this.#loading.disk === 0)
    if (loaded.waitsFor === 'room' && loaded.endOffset <= step.fromOffset && isFirst) {
      loaded = partition.loaded(step, 'ahead')
    }
    const { endOffset, waitsFor } = loaded
    if (waitsFor !== undefined) this.#loading[waitsFor === 'slices' ? 'slices' : 'disk'] += 1
    if (waitsFor === 'disk' && endOffset <= step.fromOffset && mayLoad && !wasServed) {
      this.#awaited = (this.#awaited ?? new Map()).set(partition, false)
      this.#loading.awaited += 1
    } else if (wasServed === false) this.#awaited?.set(partition, true)
    return Math.min(step.endOffset, endOffset)
  }

  /**
   * While the records are loading or the store is down, the partition has no data. An error would
   * fail the whole fetch of some clients.
   */
  #readRemote(
    plan: ReadPlan,
    step: Extract<ReadStep, { kind: 'read' }>,
    located: Located,
    partition: Partition,
  ): FetchedData {
    const { fromOffset, maxBytes, atLeastOne } = step
    const { remote, log } = partition
    const read = remote && readRemote(remote, fromOffset, maxBytes, log.logStartOffset, atLeastOne)
    if (typeof read !== 'object') return emptyResult(located, 'KAFKA_STORAGE_ERROR')
    const { chunks, sizeBytes } = this.#take(plan, step, partition, read)
    if (sizeBytes > 0) this.#isReleased = true
    const isCommitted = this.#options.limits.isolation === 'readCommitted'
    const aborted = isCommitted ? abortedTransactionsOf(read.batches) : undefined
    return found(located, partition, chunks, sizeBytes, aborted)
  }

  /** Counts a read against the request's limits, and returns the batches that the client gets. */
  #take(
    plan: ReadPlan,
    { fromOffset, endOffset }: Extract<ReadStep, { kind: 'read' }>,
    partition: Partition,
    read: Batches,
  ): Batches {
    const { follower, leaderOnly: isOldConsumer } = this.#options
    if (follower !== undefined || !partition.config.isJobStore) {
      plan.read(read.sizeBytes)
      return read
    }
    const bytes = withoutStoreBatches(read.chunks, { fromOffset, endOffset, isOldConsumer })
    // The omitted bytes count too, so that the limits bound the work.
    plan.read(bytes.length === 0 ? 0 : read.sizeBytes)
    return { chunks: bytes.length === 0 ? noChunks : [bytes], sizeBytes: bytes.length }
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
    return { ...found(located, partition, noChunks, 0), preferredReadReplica: leader }
  }

  #isThrottled(partition: Partition): boolean {
    const { follower, throttle } = this.#options
    if (follower === undefined) return false
    const waitMs = throttle.waitMs(partition, follower.replicaId)
    if (waitMs > 0) this.#throttleWaitMs = Math.min(this.#throttleWaitMs, waitMs)
    return waitMs > 0
  }

  #recordBytes(partition: Partition, bytes: number): void {
    const { follower, throttle } = this.#options
    if (follower !== undefined) throttle.recordBytes(partition, follower.replicaId, bytes)
  }

  #preferredReplica({ leader, onFetched }: Partition, fetchOffset: number): number | undefined {
    const { consumerZone, follower } = this.#options
    if (consumerZone === undefined || leader === undefined || follower !== undefined)
      return undefined
    // A queue's events are written only while their leader sees a reader.
    if (onFetched !== undefined) return undefined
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

  /** Resolves when a partition has an update, the timeout expires, or the request is aborted. */
  #waitForUpdate(timeoutMs: number): Promise<void> {
    const { clock, signal, follower, parkedFetches, memory } = this.#options
    const who = follower === undefined ? 'consumer' : 'follower'
    return new Promise(resolve => {
      const leave: (() => void)[] = []
      let timer: Timer | undefined
      const done = (): void => {
        this.#endWait = undefined
        timer?.cancel()
        signal.removeEventListener('abort', done)
        for (const each of leave) each()
        resolve()
      }
      this.#endWait = done
      timer = clock.setTimer(timeoutMs, done)
      signal.addEventListener('abort', done)
      if (follower !== undefined) {
        leave.push(parkedFetches.park(follower.replicaId, () => this.#woken(true)))
      }
      if (memory !== undefined && memory.availableBytes === undefined)
        leave.push(memory.whenAvailable(done))
      for (const { located } of this.#partitionReads) {
        const unsubscribe = located.partition?.subscribe(who, this.#woken)
        if (unsubscribe !== undefined) leave.push(unsubscribe)
      }
    })
  }
}

function isOutOfRange({ error }: FetchedData): boolean {
  return error === 'OFFSET_OUT_OF_RANGE'
}

/**
 * Replaces OFFSET_OUT_OF_RANGE with NOT_LEADER_OR_FOLLOWER, and removes the hint about who the
 * leader is. Used when this broker could not confirm that it is still the leader.
 *
 * Suppose that this broker is isolated, and a new leader has accepted more records. A consumer's
 * offset can then be valid, yet lie beyond the end of this broker's log. OFFSET_OUT_OF_RANGE would
 * make the consumer reset its offset, and perhaps commit the wrong offset. Only clients that track
 * leader epochs would notice the mistake (KIP-320).
 */
function withoutStaleError(data: FetchedData): FetchedData {
  if (!isOutOfRange(data)) return data
  const located = { ...data.located, image: undefined }
  return { ...data, error: 'NOT_LEADER_OR_FOLLOWER', located }
}

/**
 * Lowers maxBytes to the available memory. Also lowers minBytes, because a fetch could never
 * collect more than the available memory.
 */
function limitedToAvailableMemory(
  limits: ReadPlanOptions,
  availableBytes: number,
): ReadPlanOptions {
  return {
    ...limits,
    maxBytes: availableBytes,
    minBytes: Math.min(limits.minBytes, Math.max(1, availableBytes)),
  }
}

export function isolationOf(follower: FollowerId | undefined, isolationLevel: number): Isolation {
  if (follower !== undefined) return 'replica'
  return isolationLevel === 1 ? 'readCommitted' : 'readUncommitted'
}

const noChunks: readonly Uint8Array[] = []
const noneAborted: readonly AbortedTransaction[] = []

function emptyResult(located: Located, error: ErrorName, end?: EpochEnd): FetchedData {
  return {
    located,
    error,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: located.partition?.log.logStartOffset ?? -1,
    divergingEpoch: end,
    chunks: noChunks,
    sizeInBytes: 0,
    abortedTransactions: noneAborted,
    preferredReadReplica: -1,
  }
}

/**
 * Builds an error result that reveals nothing about the partition, not even that it is on another
 * broker.
 */
function refused(located: Located, error: ErrorName): FetchedData {
  return { ...emptyResult(located, error), logStartOffset: -1 }
}

function found(
  located: Located,
  partition: Partition,
  chunks: readonly Uint8Array[],
  sizeInBytes: number,
  abortedTransactions = noneAborted,
): FetchedData {
  return {
    located,
    error: 'NONE',
    highWatermark: partition.highWatermark,
    lastStableOffset: partition.lastStableOffset,
    logStartOffset: partition.log.logStartOffset,
    divergingEpoch: undefined,
    chunks,
    sizeInBytes,
    abortedTransactions,
    preferredReadReplica: -1,
  }
}
