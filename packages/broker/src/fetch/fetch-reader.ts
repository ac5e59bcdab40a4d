// Serves the partitions of one Fetch request from a consumer or follower. It reads as much data as
// the request's limits allow (see `ReadPass`), and waits for more if there is too little.

import { BufferOwner, giveTo } from '@klamm/base'
import type { Partition } from '../partition/partition.ts'
import type { FetchPartition } from './core/fetch-session.ts'
import { defaultWaitMs, grantedWaitMs } from './core/fetch-wait.ts'
import type { Isolation } from './core/read-plan.ts'
import type { FetchedData, FetchReaderOptions, FollowerId } from './fetch-types.ts'
import { type PartitionRead, type Pause, ReadPass } from './read-pass.ts'

/**
 * A consumer waits for the disk as in Kafka, even beyond `maxWaitMs`. Once it has records, it stops
 * after this long, far below the request timeout of any client.
 */
const diskWaitMs = 500

export class FetchReader {
  readonly #options: FetchReaderOptions
  readonly #partitionReads: PartitionRead[]
  /** While the fetch is waiting for data, calling this function ends the wait. */
  #endWait: (() => void) | undefined
  /** The same while its pass is paused. */
  #endPause: (() => void) | undefined
  /**
   * True if the fetch must respond now, even without records. There are two causes:
   * - A partition's log start offset has advanced, and followers need the new value.
   * - The follower has asked for an immediate response, so that it can fetch more partitions.
   */
  #isReleased = false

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
    const { clock, signal, memory, follower, confirmNotFenced } = this.#options
    const deadlineMs = clock.monotonicMs() + this.#maxWaitMs()
    using owner = new BufferOwner()
    // A follower sends the leader epoch, and so detects a stale leader itself.
    let mustConfirm = follower === undefined
    let mayBeStale = false
    for (;;) {
      const pass = new ReadPass(this.#options, this.#partitionReads, owner, this.#onLoad)
      const untilMs = clock.monotonicMs() + diskWaitMs
      let hasPaused = false
      for (let step = this.#advance(pass, untilMs); step !== 'done';) {
        hasPaused = true
        const { readBytes } = pass
        memory?.changed(readBytes)
        await this.#pause(step, readBytes === 0 ? undefined : untilMs)
        // Only now, or the fetches that one load wakes would all find each other's memory free.
        memory?.changed(-readBytes)
        step = this.#advance(pass, untilMs)
      }
      const { data } = pass
      const remainingMs = deadlineMs - clock.monotonicMs()
      const goesOn = !pass.isSatisfied && remainingMs > 0 && !this.#isReleased && !signal.aborted
      if (!goesOn && !(mustConfirm && data.some(isOutOfRange))) {
        return this.#respond(mayBeStale ? data.map(withoutStaleError) : data)
      }
      // A fetch that waits holds no records in memory.
      owner[Symbol.dispose]()
      if (!goesOn) [mustConfirm, mayBeStale] = [false, !(await confirmNotFenced(signal))]
      else if (!hasPaused || !data.some(isOutdated)) {
        await this.#waitForUpdate(Math.min(remainingMs, pass.throttleWaitMs))
      }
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

  /** A follower's new records never wait for its old ones. */
  #advance(pass: ReadPass, untilMs: number): Pause | 'done' {
    const { clock, follower, signal } = this.#options
    this.#addWoken()
    const hasTime = pass.readBytes === 0 || clock.monotonicMs() < untilMs
    return pass.advance(follower === undefined && hasTime && !signal.aborted)
  }

  readonly #onLoad = (): void => this.#endPause?.()

  #pause(reason: Pause, untilMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { clock } = this.#options
    if (reason === 'turn') return new Promise(resolve => void clock.setTimer(0, resolve))
    return this.#wait(Math.max(1, untilMs - clock.monotonicMs()), done => {
      this.#endPause = done
      return []
    })
  }

  /** Ends at the timeout, an abort, or `done`. `listen` returns what ends its subscriptions. */
  #wait(timeoutMs: number, listen: (done: () => void) => (() => void)[]): Promise<void> {
    const { clock, signal } = this.#options
    return new Promise(resolve => {
      const done = (): void => {
        this.#endWait = undefined
        this.#endPause = undefined
        timer?.cancel()
        signal.removeEventListener('abort', done)
        for (const each of leave) each()
        resolve()
      }
      const timer = Number.isFinite(timeoutMs) ? clock.setTimer(timeoutMs, done) : undefined
      const leave = listen(done)
      signal.addEventListener('abort', done)
    })
  }

  #respond(data: readonly FetchedData[]): readonly FetchedData[] {
    const { follower, memory, clock, owner } = this.#options
    for (const { chunks } of data) for (const chunk of chunks) giveTo(owner, chunk)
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

  /** Resolves when a partition has an update, the timeout expires, or the request is aborted. */
  #waitForUpdate(timeoutMs: number): Promise<void> {
    const { follower, parkedFetches, memory } = this.#options
    const who = follower === undefined ? 'consumer' : 'follower'
    return this.#wait(timeoutMs, done => {
      const leave: (() => void)[] = []
      this.#endWait = done
      if (follower !== undefined) {
        leave.push(parkedFetches.park(follower.replicaId, () => this.#woken(true)))
      }
      if (memory !== undefined && memory.availableBytes === undefined)
        leave.push(memory.whenAvailable(done))
      for (const { located } of this.#partitionReads) {
        const unsubscribe = located.partition?.subscribe(who, this.#woken)
        if (unsubscribe !== undefined) leave.push(unsubscribe)
      }
      return leave
    })
  }
}

/** Whether the partition has changed since it was read. During a pause, no change wakes a fetch. */
function isOutdated({ located, highWatermark, lastStableOffset }: FetchedData): boolean {
  const log = located.partition?.readable()
  return log?.highWatermark !== highWatermark || log.lastStableOffset !== lastStableOffset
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

export function isolationOf(follower: FollowerId | undefined, isolationLevel: number): Isolation {
  if (follower !== undefined) return 'replica'
  return isolationLevel === 1 ? 'readCommitted' : 'readUncommitted'
}
