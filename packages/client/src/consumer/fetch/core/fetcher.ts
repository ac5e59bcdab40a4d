// The consumer's fetch state machine. Plans Fetch requests for all partitions and handles the
// responses: buffering, fetch offsets and errors. `FetchDriver` does the I/O.

import { assert, backoffMs, type Random, zeroUuid } from '@klamm/base'
import { type ErrorName, errorNameOf } from '@klamm/protocol/errors'
import { BrokerFetchState } from './broker-fetch-state.ts'
import type {
  FetchedPartition,
  FetcherEffect,
  FetcherOptions,
  FetchPlan,
  PlannedPartition,
  TopicLeaders,
} from './effects.ts'
import { fetchActionFor, maxMalformedResponses } from './error-actions.ts'
import { FetchBudget } from './fetch-budget.ts'
import { FetchPartition } from './fetch-partition.ts'
import type { PartitionRequest } from './fetch-session.ts'
import { fetchedRecords } from './fetched-batches.ts'
import { Positions } from './positions.ts'

/** Invariant: a partition is in at most one in-flight request. */
export class Fetcher {
  readonly positions: Positions
  readonly #options: FetcherOptions
  readonly #random: Random
  readonly #partitions = new Map<string, FetchPartition>()
  readonly #topics = new Map<string, TopicLeaders>()
  readonly #brokers = new Map<number, BrokerFetchState>()
  readonly #budget: FetchBudget
  #planCount = 0
  #effects: FetcherEffect[] = []

  constructor(options: FetcherOptions, random: Random) {
    this.#options = options
    this.#random = random
    this.#budget = new FetchBudget(options, () => this.#partitions.values())
    this.positions = new Positions({
      resetPolicy: options.resetPolicy,
      partitions: () => this.#partitions.values(),
      onEffect: effect => this.#effects.push(effect),
      backOff: (partition, nowMs) => this.#backOff(partition, nowMs),
    })
  }

  get partitions(): Iterable<FetchPartition> {
    return this.#partitions.values()
  }

  get bufferedBytes(): number {
    return this.#budget.bufferedBytes
  }

  get requestedBytes(): number {
    return this.#budget.requestedBytes
  }

  partition(topic: string, partition: number): FetchPartition | undefined {
    return this.#partitions.get(`${topic}-${partition}`)
  }

  takeEffects(): readonly FetcherEffect[] {
    if (this.#effects.length === 0) return noEffects
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /** `earlier` is the partition's state from its previous assignment to this consumer, if any. */
  add(
    topic: string,
    partition: number,
    earlier?: Pick<FetchPartition, 'topicId' | 'isRecreated'>,
  ): FetchPartition {
    const added = new FetchPartition(topic, partition)
    added.topicId = earlier?.topicId ?? zeroUuid
    added.isRecreated = earlier?.isRecreated ?? false
    assert(!this.#partitions.has(added.key), 'partition is already in the fetcher', () => added.key)
    this.#partitions.set(added.key, added)
    this.#budget.recomputeShares()
    this.#updateTopic(added)
    return added
  }

  /** Drops the partition's buffered batches. Responses still in flight are ignored. */
  remove(partition: FetchPartition): void {
    if (this.#partitions.get(partition.key) !== partition) return
    partition.reposition()
    this.#partitions.delete(partition.key)
    this.#budget.recomputeShares()
  }

  pause(partition: FetchPartition): void {
    partition.isPaused = true
    this.#budget.recomputeShares()
  }

  resume(partition: FetchPartition): void {
    partition.isPaused = false
    this.#budget.recomputeShares()
  }

  /** Applies a topic's metadata; `leaders` is undefined if the topic was deleted. */
  updateTopic(topic: string, leaders: TopicLeaders | undefined): void {
    if (leaders === undefined) this.#topics.delete(topic)
    else this.#topics.set(topic, leaders)
    for (const partition of this.#partitions.values()) {
      if (partition.topic === topic) this.#updateTopic(partition)
    }
  }

  #updateTopic(partition: FetchPartition): void {
    const topic = this.#topics.get(partition.topic)
    if (topic !== undefined) this.positions.updateTopic(partition, topic.topicId)
    this.positions.updateLeader(partition, topic?.partitions[partition.partition])
  }

  /** Lets partitions buffer this many records, as far as the budget allows; 0 to end that. */
  setBatchSize(records: number): void {
    this.#budget.batchSize = records
  }

  /** Whether no more records will arrive for the partition until some are processed. */
  isFull(partition: FetchPartition): boolean {
    if (partition.inFlightFetchId !== undefined || this.wantsMore(partition)) return false
    this.#budget.lend()
    return this.#budget.bytesFor(partition) === 0
  }

  /** Whether the partition has buffer space for another fetch and none is in flight. */
  wantsMore(partition: FetchPartition): boolean {
    if (partition.inFlightFetchId !== undefined || partition.phase !== 'fetching') return false
    return this.#budget.bytesFor(partition) > 0
  }

  /**
   * Returns the requests to send now. For each request, the caller must later call `onResponse` or
   * `onNoResponse`.
   */
  plans(nowMs: number): readonly FetchPlan[] {
    this.#budget.lend()
    const byBroker = new Map<number, FetchPartition[]>()
    for (const partition of this.#partitions.values()) {
      if (!this.#isFetchable(partition, nowMs)) continue
      if (partition.leaderId < 0) {
        this.#backOff(partition, nowMs)
        this.#effects.push({ kind: 'refresh', topic: partition.topic })
        continue
      }
      const fetchBrokerId = partition.fetchBrokerId(nowMs)
      const known = byBroker.get(fetchBrokerId)
      if (known === undefined) byBroker.set(fetchBrokerId, [partition])
      else known.push(partition)
    }
    // The memory budget may not be enough for all brokers, so it is allocated to them in order,
    // starting with the broker that has gone longest without a fetch.
    const due = [...byBroker]
      .map(([brokerId, partitions]) => ({ brokerId, partitions, broker: this.#broker(brokerId) }))
      .filter(({ broker }) => nowMs >= broker.retryAtMs)
      .sort((a, b) => a.broker.lastPlanId - b.broker.lastPlanId)
    const plans: FetchPlan[] = []
    for (const [i, { brokerId, broker, partitions }] of due.entries()) {
      const plan = this.#plan(brokerId, broker, partitions, due.length - i, nowMs)
      if (plan !== undefined) plans.push(plan)
    }
    return plans
  }

  /** The next time a backoff expires, after which there may be fetch or offset requests to send. */
  nextDeadlineMs(nowMs: number): number | undefined {
    let atMs = Number.POSITIVE_INFINITY
    for (const partition of this.#partitions.values()) {
      if (partition.retryAtMs > nowMs && partition.retryAtMs < atMs) atMs = partition.retryAtMs
    }
    for (const { retryAtMs } of this.#brokers.values()) {
      if (retryAtMs > nowMs && retryAtMs < atMs) atMs = retryAtMs
    }
    return atMs === Number.POSITIVE_INFINITY ? undefined : atMs
  }

  /** Handles one partition of a response. Called for every partition before `onResponse`. */
  onPartitionResponse(plan: FetchPlan, key: string, data: FetchedPartition, nowMs: number): void {
    const planned = plan.partitions.get(key)
    if (planned === undefined || !this.#isCurrent(planned)) return
    const { partition } = planned
    const error = errorNameOf(data.errorCode)
    if (error === 'NONE') this.#onRecords(plan, partition, data, nowMs)
    else this.#onPartitionError(plan, partition, error, data, nowMs)
  }

  /** Handles the top-level result of a response, after its partitions. */
  onResponse(plan: FetchPlan, error: ErrorName, sessionId: number, nowMs: number): void {
    const broker = this.#broker(plan.brokerId)
    this.#complete(plan, broker)
    if (!plan.isExpress) broker.session.onResponse(error, sessionId)
    if (error === 'NONE') {
      broker.succeeded()
      return
    }
    broker.failed(nowMs)
    // Start a new session immediately after a session error, but back off if it repeats.
    if (sessionErrors.has(error) && broker.failures === 1) broker.retryAtMs = nowMs
    const action = fetchActionFor('fetch', error)
    for (const { partition } of plan.partitions.values()) {
      if (action === 'refresh') this.#effects.push({ kind: 'refresh', topic: partition.topic })
      if (action === 'fail') this.#fail(partition, error, `Fetch failed: ${error}`)
    }
  }

  /**
   * Handles a missing or malformed response: the broker may be down, and its partitions may have
   * new leaders. Returns the number of consecutive failures.
   */
  onNoResponse(plan: FetchPlan, nowMs: number): number {
    const broker = this.#broker(plan.brokerId)
    this.#complete(plan, broker)
    if (!plan.isExpress) broker.session.restart()
    broker.failed(nowMs)
    const topics = new Set<string>()
    for (const { partition } of plan.partitions.values()) {
      this.#fallBackToLeader(plan, partition, nowMs)
      topics.add(partition.topic)
    }
    for (const topic of topics) this.#effects.push({ kind: 'refresh', topic })
    return broker.failures
  }

  #isFetchable(partition: FetchPartition, nowMs: number): boolean {
    return (
      partition.phase === 'fetching' &&
      partition.inFlightFetchId === undefined &&
      !partition.isPaused &&
      nowMs >= partition.retryAtMs &&
      this.#budget.bytesFor(partition) > 0
    )
  }

  #plan(
    brokerId: number,
    broker: BrokerFetchState,
    partitions: readonly FetchPartition[],
    brokerCount: number,
    nowMs: number,
  ): FetchPlan | undefined {
    const isExpress = broker.inFlight !== undefined
    let chosen = partitions
    if (isExpress) {
      if (broker.express !== undefined) return undefined
      const sessionFetchId = broker.inFlight?.id
      chosen = partitions.filter(({ caughtUpDuring }) => caughtUpDuring !== sessionFetchId)
    }
    const freeBytes = Math.ceil(this.#budget.availableBytes() / brokerCount)
    if (chosen.length === 0 || freeBytes <= 0) return undefined
    this.#planCount += 1
    const id = this.#planCount
    broker.lastPlanId = id
    const planned = new Map<string, PlannedPartition>()
    const partitionRequests: PartitionRequest[] = []
    let wantedBytes = 0
    // Rotate the order of the partitions. A batch that exceeds the size limits is returned only for
    // the first partition with data, so each partition must sometimes be first.
    const first = id % chosen.length
    for (let i = 0; i < chosen.length; i++) {
      const partition = chosen[(first + i) % chosen.length]
      if (partition === undefined) continue
      const maxBytes = this.#budget.bytesFor(partition)
      wantedBytes = Math.max(
        maxBytes,
        wantedBytes + this.#budget.reservationFor(partition, maxBytes),
      )
      const { key, version, fetchOffset } = partition
      planned.set(key, { partition, version, fetchOffset })
      partitionRequests.push(this.#requestOf(partition, maxBytes))
      partition.inFlightFetchId = id
    }
    const usesTopicIds = partitionRequests.every(({ topicId }) => topicId !== zeroUuid)
    const alone = { sessionId: 0, sessionEpoch: -1, partitionRequests, forgotten: [], usesTopicIds }
    const request = isExpress ? alone : broker.session.request(partitionRequests, usesTopicIds)
    const maxBytes = Math.min(freeBytes, wantedBytes)
    const allowsReadReplica = chosen.every(({ leaderOnlyUntilMs }) => nowMs >= leaderOnlyUntilMs)
    const what = { request, partitions: planned, maxBytes }
    const plan = { id, brokerId, isExpress, allowsReadReplica, ...what }
    this.#budget.reserve(maxBytes)
    if (isExpress) broker.express = plan
    else broker.inFlight = plan
    return plan
  }

  #requestOf(partition: FetchPartition, maxBytes: number): PartitionRequest {
    const { key, topic, fetchOffset, leaderEpoch } = partition
    return {
      key,
      topic,
      topicId: this.#topics.get(topic)?.topicId ?? zeroUuid,
      partition: partition.partition,
      fetchOffset,
      // A fetch that is sent to a follower carries no leader epoch.
      leaderEpoch: partition.readReplicaId >= 0 ? -1 : leaderEpoch,
      maxBytes,
      needsResponse: partition.highWatermark < 0,
    }
  }

  #complete(plan: FetchPlan, broker: BrokerFetchState): void {
    const sessionFetchId = broker.inFlight?.id
    if (plan.isExpress) broker.express = undefined
    else broker.inFlight = undefined
    this.#budget.release(plan.maxBytes)
    for (const planned of plan.partitions.values()) {
      const { partition } = planned
      if (partition.inFlightFetchId !== plan.id) continue
      partition.inFlightFetchId = undefined
      // An express fetch is an extra, non-waiting fetch, sent while the fetch session's
      // long-polling request is in flight. If it found no records, omit this partition from further
      // express fetches until the long-polling request completes.
      const isCaughtUp = plan.isExpress && partition.fetchOffset === planned.fetchOffset
      partition.caughtUpDuring = isCaughtUp ? sessionFetchId : undefined
    }
  }

  #isCurrent({ partition, version, fetchOffset }: PlannedPartition): boolean {
    if (this.#partitions.get(partition.key) !== partition) return false
    // While the position is being validated against a new leader, ignore responses. They may come
    // from the previous leader, whose log may have diverged.
    if (partition.phase !== 'fetching') return false
    return partition.version === version && partition.fetchOffset === fetchOffset
  }

  #onRecords(
    plan: FetchPlan,
    partition: FetchPartition,
    data: FetchedPartition,
    nowMs: number,
  ): void {
    partition.highWatermark = data.highWatermark
    partition.lastStableOffset = data.lastStableOffset
    const { preferredReadReplica, records } = data
    if (preferredReadReplica >= 0 && preferredReadReplica !== plan.brokerId) {
      partition.readReplicaId = preferredReadReplica
      partition.readReplicaUntilMs = nowMs + this.#options.readReplicaMs
    }
    if (records === null || records.length === 0) {
      partition.failures = 0
      return
    }
    const aborted = this.#options.isReadCommitted ? data.abortedTransactions : null
    const fetched = fetchedRecords(records, partition.fetchOffset, aborted)
    partition.nextBatchBytes = fetched.partialBatchBytes
    const wasDrained = partition.bufferedBytes === 0
    partition.fetched(fetched.batches, fetched.leaderEpoch)
    if (wasDrained && partition.fetchOffset < data.highWatermark) {
      partition.fetchGrowth = Math.min(2 * partition.fetchGrowth, this.#options.maxFetchGrowth ?? 1)
    }
    if (fetched.problem === undefined) partition.failures = 0
    else this.#malformed(partition, fetched.problem, nowMs)
  }

  /**
   * Handles malformed record bytes. They may have been corrupted in transit, so they are fetched
   * again a limited number of times before the partition fails.
   */
  #malformed(partition: FetchPartition, problem: string, nowMs: number): void {
    if (partition.hasBatches) return
    this.#backOff(partition, nowMs)
    const message = `cannot read ${partition.key} at offset ${partition.fetchOffset}: ${problem}`
    if (partition.failures >= maxMalformedResponses)
      this.#fail(partition, 'CORRUPT_MESSAGE', message)
    else this.#effects.push({ kind: 'warning', message })
  }

  #onPartitionError(
    plan: FetchPlan,
    partition: FetchPartition,
    error: ErrorName,
    data: FetchedPartition,
    nowMs: number,
  ): void {
    const { topic } = partition
    const isFromReplica = this.#fallBackToLeader(plan, partition, nowMs)
    const { leaderId, leaderEpoch } = data.currentLeader
    if (leaderId >= 0) {
      const at = partition.partition
      this.#effects.push({ kind: 'leaderHint', topic, partition: at, leaderId, leaderEpoch })
    }
    const action = fetchActionFor('fetch', error)
    // A follower may lag behind or have lost records, so retry on the leader.
    if (isFromReplica && action !== 'fail') return
    switch (action) {
      case 'fail':
        this.#fail(partition, error, `Fetch of ${partition.key} failed: ${error}`)
        return
      case 'reset':
        // The buffered batches were valid when fetched, so deliver them before resetting.
        if (partition.hasBatches || partition.bufferedBytes > 0) this.#backOff(partition, nowMs)
        else this.positions.outOfRange(partition)
        return
      case 'refresh':
        this.#effects.push({ kind: 'refresh', topic })
        break
      default:
    }
    this.#backOff(partition, nowMs)
  }

  /**
   * Makes the partition fetch from the leader again. Returns true if the request was sent to a read
   * replica. In that case the partition also avoids all read replicas for a while, because the
   * leader would probably redirect the consumer to the same replica again.
   */
  #fallBackToLeader({ brokerId }: FetchPlan, partition: FetchPartition, nowMs: number): boolean {
    const isFromReplica = partition.readReplicaId === brokerId
    partition.readReplicaId = -1
    if (isFromReplica) partition.leaderOnlyUntilMs = nowMs + this.#options.readReplicaMs
    return isFromReplica
  }

  #backOff(partition: FetchPartition, nowMs: number): void {
    partition.failures += 1
    const waitMs = backoffMs(this.#options.retry, partition.failures, this.#random)
    partition.retryAtMs = nowMs + waitMs
  }

  #fail(partition: FetchPartition, error: ErrorName, message: string): void {
    // The partition is not fetched again until the next seek.
    partition.retryAtMs = Number.POSITIVE_INFINITY
    this.#effects.push({ kind: 'failed', partition, error, message })
  }

  #broker(brokerId: number): BrokerFetchState {
    const known = this.#brokers.get(brokerId)
    if (known !== undefined) return known
    const broker = new BrokerFetchState(this.#options.retry, this.#random)
    this.#brokers.set(brokerId, broker)
    return broker
  }
}

const sessionErrors: ReadonlySet<ErrorName> = new Set([
  'FETCH_SESSION_ID_NOT_FOUND',
  'INVALID_FETCH_SESSION_EPOCH',
  'FETCH_SESSION_TOPIC_ID_ERROR',
])

const noEffects: readonly FetcherEffect[] = []
