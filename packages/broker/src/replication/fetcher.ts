// The replica fetcher for the partitions that one other broker leads. The fetcher sends the same
// Fetch requests as consumers, appends to or truncates the log, and fetches again once the data is
// durable. That next fetch acknowledges the data to the leader. An in-sync replica that gets data
// is handed to the `PushReceiver`, and comes back only if something unusual happens.

import { assert, BufferOwner, zeroUuid } from '@klamm/base'
import type { Clock, Logger, Timer } from '@klamm/base/env'
import { Deadline, NetworkError, Notifier, TaskScope, TimeoutError } from '@klamm/base/env'
import { DecodeError, errorNameOf, Fetch, type FetchResponse } from '@klamm/protocol'
import { heartbeatMs, wantedWaitMs } from '../fetch/core/fetch-wait.ts'
import type { ReplicationThrottle } from '../fetch/fetch-types.ts'
import { diskFullFetchBytes } from '../limits.ts'
import type { PeerChannel } from '../network/peer-channel.ts'
import type { FetchedPartition, PartitionFollower } from '../partition/core/partition-follower.ts'
import type { Partition } from '../partition/partition.ts'
import { logIdOf } from '../partition/replica-id.ts'
import type { SizeLimits } from '../size-limits.ts'
import { applyFetched } from './apply-fetched.ts'
import type { CopyThrottle } from './copy-throttle.ts'
import { FetchPlanner } from './core/fetch-planner.ts'
import type { PlannedFetch, SessionFetchRequest } from './core/fetch-session-client.ts'
import { intactBatches, PushReceiver } from './push-receiver.ts'

export interface FetcherOptions {
  readonly brokerId: number
  readonly channel: Pick<PeerChannel, 'brokerId' | 'request' | 'pushLane'>
  readonly clock: Clock
  readonly log: Logger
  readonly brokerEpoch: () => number
  /** Whether the disk has space for replicated records. */
  readonly hasDiskSpace: () => boolean
  /** Whether so many writes are pending that fetching should pause. */
  readonly isBehind: () => boolean
  readonly replicaLagTimeMaxMs: () => number
  /** The follower-side replication throttle. */
  readonly throttle: ReplicationThrottle
  readonly copyThrottle?: Pick<CopyThrottle, 'waitMs' | 'fetched'>
  readonly fetchLimits: SizeLimits['replicaFetch']
  /** Called with the size of records that have arrived for an in-sync replica. */
  readonly onAwaited?: (bytes: number) => void
  readonly onFailure: (error: unknown) => void
}

/**
 * A fetch times out and is retried if no response arrives within its `maxWaitMs` plus this margin.
 */
const responseMarginMs = 2_000
/** The delay after a partition error or a failed request. */
const backoffMs = 100
/**
 * The pause between fetch requests while the disk is full. Those requests only serve to learn the
 * leaders' log start offsets, so that this follower can delete old records and free space.
 */
const diskFullPauseMs = 1_000
/** How often to check whether the disk has caught up with the pending writes. */
const writeBacklogPollMs = 20
/** How long the next fetch waits for a partition that is still processing the last response. */
const busyWaitMs = 100
/**
 * The maximum number of partitions that one request adds to the fetch session. This limits how long
 * opening a session blocks the event loop of the follower or the leader.
 */
const maxAddedPerRequest = 2_000

const fetchVersion = 17

export class Fetcher implements AsyncDisposable {
  readonly #options: FetcherOptions
  readonly #planner: FetchPlanner
  readonly #partitions = new Map<string, Partition>()
  readonly #scope: TaskScope
  readonly #pushes: PushReceiver
  /** Signaled when a partition becomes ready for its next fetch. */
  readonly #partitionReady: Notifier
  /**
   * Whether a fetch may be waiting at the leader for new data. Becomes false once
   * `#releaseInFlight` has asked the leader to respond without waiting.
   */
  #mayBeWaitingAtLeader = false
  /** The throttle has delayed a partition since the last request. */
  #isThrottled = false
  readonly #releaseTimers = new Set<Timer>()
  #lastReleaseTimerMs = -1
  /** When a request or response last included a partition. */
  #lastActivityMs = 0

  constructor(options: FetcherOptions) {
    this.#options = options
    this.#partitionReady = new Notifier(options.clock)
    this.#planner = new FetchPlanner({
      backoffMs,
      busyWaitMs,
      maxAdded: maxAddedPerRequest,
    })
    this.#pushes = new PushReceiver({
      ...options,
      windowBytes: options.fetchLimits.maxBytes,
      heartbeatMs: () => heartbeatMs(options.replicaLagTimeMaxMs()),
      mayAppend: () => options.hasDiskSpace() && !options.isBehind(),
      onEnded: (partition, follower) =>
        partition.whenDurable(partition.log.logEndOffset, () => {
          if (partition.follower === follower) this.#ready(partition)
        }),
    })
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
    this.#scope.spawn('replica fetcher', signal => this.#run(signal))
  }

  get size(): number {
    return this.#planner.size
  }

  add(partition: Partition, leaderEpoch: number): void {
    this.#partitions.set(partition.key, partition)
    this.#planner.add(partition, leaderEpoch, this.#options.clock.monotonicMs())
    // If this replica was just the leader, it may still be flushing the last records that it
    // appended. Fetch only after they are durable.
    partition.whenDurable(partition.log.logEndOffset, () => this.#ready(partition))
  }

  remove(partition: Partition): void {
    this.#partitions.delete(partition.key)
    this.#planner.remove(partition)
    this.#pushes.close(partition)
    // Wake the fetch loop, which may be delaying its next request until this partition is ready.
    this.#partitionReady.notify()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const disposed = this.#scope[Symbol.asyncDispose]()
    for (const timer of this.#releaseTimers) timer.cancel()
    this.#pushes.dispose()
    await disposed
  }

  /** Marks the partition as ready for its next fetch, or asks for pushes instead. */
  #ready(partition: Partition, wantsPushes = false): void {
    const { follower } = partition
    const fetch = follower?.nextFetch()
    if (follower === undefined || fetch === undefined) return
    if (this.#partitions.get(partition.key) !== partition || this.#pushes.has(partition)) return
    if (wantsPushes && this.#planner.state(partition) === 'busy') {
      if (this.#pushes.open(partition, follower, fetch)) {
        this.#planner.setAside(partition)
        this.#partitionReady.notify()
        return
      }
    }
    this.#planner.ready(partition, fetch)
    const isDelayed = this.#delayIfThrottled(partition)
    this.#partitionReady.notify()
    if (isDelayed) this.#isThrottled = true
    else if (!this.#planner.wasSent(partition)) this.#releaseInFlight()
  }

  #delayIfThrottled(partition: Partition): boolean {
    const { throttle, copyThrottle, brokerId, clock } = this.#options
    const waitMs = throttle.waitMs(partition, brokerId)
    if (waitMs > 0) {
      this.#planner.delayed(partition, clock.monotonicMs(), waitMs)
      return true
    }
    // A copy cannot make up for lost time, so its pause must end on time.
    const pauseMs = copyThrottle?.waitMs(partition) ?? 0
    if (pauseMs > 0) this.#delay(partition, pauseMs)
    return pauseMs > 0
  }

  /** Throttled partitions share one rate limit, so exceeding the limit pauses all of them. */
  #delayAllThrottled(): void {
    this.#isThrottled = false
    for (const partition of this.#partitions.values()) {
      if (this.#planner.state(partition) === 'fetching') this.#delayIfThrottled(partition)
    }
  }

  /**
   * Asks the leader to respond to the in-flight fetch now, instead of waiting for new data. Call
   * this when a partition is ready but is not part of that fetch. The next fetch can then include
   * the partition.
   */
  #releaseInFlight(): void {
    if (!this.#mayBeWaitingAtLeader) return
    this.#mayBeWaitingAtLeader = false
    this.#scope.spawn('interrupting a pending fetch', signal => this.#release(signal))
  }

  /**
   * Interrupts the fetch that is waiting at the leader for data. To do so, sends a second Fetch
   * request with no partitions and no session. A Klamm leader then responds to the waiting fetch
   * immediately. See `ParkedFetches`.
   */
  async #release(signal: AbortSignal): Promise<void> {
    const { clock, channel } = this.#options
    const nothing = { sessionId: 0, sessionEpoch: -1, partitions: [], forgotten: [] }
    try {
      using deadline = new Deadline(clock, responseMarginMs, 'interrupting a pending fetch', signal)
      const body = this.#request(nothing, 0)
      await channel.request(Fetch, fetchVersion, body, deadline.signal)
    } catch (error) {
      // Ignore a failure to reach the leader. This request only tried to interrupt a waiting fetch.
      // That fetch has either failed too or will time out.
      if (!signal.aborted && !isPeerFailure(error)) throw error
    }
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    while (!signal.aborted) {
      if (this.#options.isBehind()) {
        await clock.sleep(writeBacklogPollMs, signal)
        continue
      }
      if (this.#isThrottled) this.#delayAllThrottled()
      const plan = this.#planner.next(clock.monotonicMs())
      if (plan.kind === 'wait') {
        const { untilMs } = plan
        const leftMs = untilMs === undefined ? undefined : untilMs - clock.monotonicMs()
        await this.#partitionReady.wait(
          leftMs === undefined ? undefined : Math.max(1, leftMs),
          signal,
        )
      } else await this.#fetch(plan.request, signal)
      if (!this.#options.hasDiskSpace()) await clock.sleep(diskFullPauseMs, signal)
    }
  }

  async #fetch(request: SessionFetchRequest, signal: AbortSignal): Promise<void> {
    const { clock, channel, log } = this.#options
    if (request.partitions.length > 0) this.#lastActivityMs = clock.monotonicMs()
    const quietMs = clock.monotonicMs() - this.#lastActivityMs
    const counts = { asked: this.#planner.sentCount, followed: this.size - this.#pushes.size }
    const maxWaitMs = request.hasMore ? 0 : wantedWaitMs(counts, quietMs)
    using owner = new BufferOwner()
    let response: FetchResponse
    try {
      using deadline = new Deadline(
        clock,
        maxWaitMs + responseMarginMs,
        `a fetch from broker ${channel.brokerId}`,
        signal,
      )
      const body = this.#request(request, maxWaitMs)
      this.#mayBeWaitingAtLeader = true
      response = await channel.request(Fetch, fetchVersion, body, deadline.signal, { owner })
    } catch (error) {
      if (signal.aborted) return
      // An unreachable leader is normal. Any other error is rethrown and reaches `onFailure`.
      if (!isPeerFailure(error)) throw error
      log.debug('fetch from a leader failed', { leader: channel.brokerId, error })
      this.#planner.failed(clock.monotonicMs())
      return
    } finally {
      this.#mayBeWaitingAtLeader = false
    }
    if (response.responses.length > 0) this.#lastActivityMs = clock.monotonicMs()
    const error = errorNameOf(response.errorCode)
    this.#planner.completed(error, response.sessionId, clock.monotonicMs())
    if (error === 'NONE') this.#handleResponse(request, response)
    else log.debug('fetch from a leader failed', { leader: channel.brokerId, error })
  }

  #request(request: Omit<SessionFetchRequest, 'hasMore'>, maxWaitMs: number) {
    const { brokerId, brokerEpoch, hasDiskSpace } = this.#options
    const { maxBytes, partitionMaxBytes } = this.#options.fetchLimits
    // Never send a fetch without a broker epoch. Such a fetch could wait at the leader for
    // `maxWaitMs`. During that time, this replica could not join the ISR, because the leader
    // requires a broker epoch in the follower's latest fetch.
    assert(brokerEpoch() >= 0, 'cannot fetch from a leader: this broker has no broker epoch')
    const asked = Map.groupBy(request.partitions, ({ topicId }) => topicId)
    const forgotten = Map.groupBy(request.forgotten, ({ topicId }) => topicId)
    return {
      clusterId: null,
      replicaId: -1,
      replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch() },
      maxWaitMs,
      minBytes: 1,
      // If the disk is full, request as little as possible. The leader still sends one batch, which
      // `#apply` discards.
      maxBytes: hasDiskSpace() ? maxBytes : diskFullFetchBytes,
      isolationLevel: 0,
      sessionId: request.sessionId,
      sessionEpoch: request.sessionEpoch,
      topics: [...asked].map(([topicId, list]) => ({
        topic: '',
        topicId,
        partitions: list.map(({ partitionIndex, fetch }) => ({
          partition: partitionIndex,
          currentLeaderEpoch: fetch.currentLeaderEpoch,
          fetchOffset: fetch.fetchOffset,
          lastFetchedEpoch: fetch.lastFetchedEpoch,
          logStartOffset: fetch.logStartOffset,
          partitionMaxBytes,
          replicaDirectoryId: zeroUuid,
          highWatermark: 0,
        })),
      })),
      forgottenTopicsData: [...forgotten].map(([topicId, list]) => ({
        topic: '',
        topicId,
        partitions: list.map(({ partitionIndex }) => partitionIndex),
      })),
      rackId: '',
    }
  }

  #handleResponse(request: SessionFetchRequest, response: FetchResponse): void {
    const nowMs = this.#options.clock.monotonicMs()
    const received = new Set<PlannedFetch>()
    for (const { topicId, partitions } of response.responses) {
      for (const answer of partitions) {
        const key = logIdOf({ topicId, partitionIndex: answer.partitionIndex })
        const asked = this.#planner.received(key, nowMs)
        const partition = asked && this.#partitions.get(asked.key)
        if (partition?.follower === undefined || asked === undefined) continue
        received.add(asked)
        this.#apply(partition, partition.follower, asked, answer)
      }
    }
    // An incremental response may omit partitions that have nothing new. A full response should
    // list every requested partition, so treat a missing partition as failed and retry it after the
    // backoff.
    if (request.sessionEpoch > 0) return
    for (const asked of request.partitions) {
      const partition = this.#partitions.get(asked.key)
      if (partition !== undefined && !received.has(asked)) this.#delay(partition)
    }
  }

  #apply(
    partition: Partition,
    follower: PartitionFollower,
    { fetch }: PlannedFetch,
    answer: FetchResponse['responses'][number]['partitions'][number],
  ): void {
    // Discard the records if the disk is full.
    const records = this.#options.hasDiskSpace() ? answer.records?.[0] : undefined
    const bytes = records ?? noBytes
    const fetched = parsePartitionResponse(answer, bytes)
    if (fetched === undefined) {
      this.#options.log.warn('received corrupt batches from the leader; retrying', {
        topic: partition.topicName,
        partition: partition.partitionIndex,
        leader: this.#options.channel.brokerId,
      })
      this.#delay(partition)
      return
    }
    this.#options.throttle.recordBytes(partition, this.#options.brokerId, bytes.byteLength)
    this.#options.copyThrottle?.fetched(partition, bytes.byteLength, answer.highWatermark)
    if (partition.isInIsr && bytes.byteLength > 0) this.#options.onAwaited?.(bytes.byteLength)
    const action = follower.fetched(fetch, fetched)
    if (action.kind === 'retry') this.#delay(partition)
    else if (action.kind === 'fail') this.#failed(partition, action.reason)
    else {
      const done = applyFetched(partition, follower, action, bytes)
      const mayPush = action.kind === 'append' && this.#mayPush(partition, answer.highWatermark)
      if (done === undefined) this.#ready(partition)
      else void this.#whenApplied(partition, done, mayPush ? follower : undefined)
    }
  }

  /** Call after appending fetched records. A replica that is catching up goes on fetching. */
  #mayPush(partition: Partition, leadersHighWatermark: number): boolean {
    return partition.isInIsr && partition.log.logEndOffset >= leadersHighWatermark
  }

  async #whenApplied(
    partition: Partition,
    done: Promise<void>,
    pushedAs: PartitionFollower | undefined,
  ): Promise<void> {
    try {
      await done
      if (this.#scope.signal.aborted) return
      this.#ready(partition, pushedAs !== undefined && pushedAs === partition.follower)
    } catch (error) {
      if (!this.#scope.signal.aborted) this.#options.onFailure(error)
    }
  }

  #failed(partition: Partition, reason: string): void {
    this.#options.log.error('replication stopped: the replica cannot follow its leader', {
      topic: partition.topicName,
      partition: partition.partitionIndex,
      reason,
    })
    this.remove(partition)
  }

  #delay(partition: Partition, delayMs = backoffMs): void {
    const { clock } = this.#options
    const nowMs = clock.monotonicMs()
    this.#planner.delayed(partition, nowMs, delayMs)
    // Fetches leave out this partition during its backoff. One of those fetches may still be
    // waiting at the leader when the backoff ends. So set a timer to interrupt that fetch.
    // Partitions share one timer if their delays end in the same millisecond.
    const endMs = Math.ceil(nowMs + delayMs)
    if (endMs === this.#lastReleaseTimerMs) return
    this.#lastReleaseTimerMs = endMs
    // A short timer of Node can fire a millisecond early, when the partition is still left out.
    const timer = clock.setTimer(delayMs < backoffMs ? delayMs + 2 : delayMs, () => {
      this.#releaseTimers.delete(timer)
      this.#releaseInFlight()
    })
    this.#releaseTimers.add(timer)
  }
}

const noBytes = new Uint8Array(0)

function isPeerFailure(error: unknown): boolean {
  return (
    error instanceof NetworkError || error instanceof TimeoutError || error instanceof DecodeError
  )
}

/** Returns undefined if the batches are malformed or their checksums do not match. */
function parsePartitionResponse(
  answer: FetchResponse['responses'][number]['partitions'][number],
  bytes: Uint8Array,
): FetchedPartition | undefined {
  const batches = intactBatches(bytes)
  if (batches === undefined) return undefined
  const { epoch, endOffset } = answer.divergingEpoch
  return {
    error: errorNameOf(answer.errorCode),
    highWatermark: answer.highWatermark,
    logStartOffset: answer.logStartOffset,
    divergingEpoch: epoch < 0 ? undefined : { leaderEpoch: epoch, endOffset },
    batches,
  }
}
