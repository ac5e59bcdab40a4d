// Decides for all partitions of a consumer what to ask which broker for, and takes in the answers:
// which bytes are buffered, from where to go on, what a strange answer means. Its driver sends.

import { assert, backoffMs, type Random, zeroUuid } from '@klamm/base'
import { type ErrorName, errorNameOf } from '@klamm/protocol/errors'
import { fetchActionFor, maxGarbageAnswers } from './actions.ts'
import type {
  FetchedPartition,
  FetchingEffect,
  FetchingOptions,
  FetchPlan,
  PlannedPartition,
  TopicLeaders,
} from './effects.ts'
import { FetchPartition } from './fetch-partition.ts'
import type { PartitionAsk } from './fetch-session.ts'
import { fetchedRecords } from './fetched-batches.ts'
import { Positions } from './positions.ts'
import { Room } from './room.ts'
import { Source } from './source.ts'

/** Always true: a partition is in at most one request that is not answered. */
export class Fetching {
  readonly positions: Positions
  readonly #options: FetchingOptions
  readonly #random: Random
  readonly #partitions = new Map<string, FetchPartition>()
  readonly #topics = new Map<string, TopicLeaders>()
  readonly #sources = new Map<number, Source>()
  readonly #room: Room
  #planCount = 0
  #effects: FetchingEffect[] = []

  constructor(options: FetchingOptions, random: Random) {
    this.#options = options
    this.#random = random
    this.#room = new Room(options, () => this.#partitions.values())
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
    return this.#room.bufferedBytes
  }

  get askedBytes(): number {
    return this.#room.askedBytes
  }

  partition(topic: string, partition: number): FetchPartition | undefined {
    return this.#partitions.get(`${topic}-${partition}`)
  }

  takeEffects(): readonly FetchingEffect[] {
    if (this.#effects.length === 0) return noEffects
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /** `earlier`: the state of the partition when it was last assigned. */
  add(
    topic: string,
    partition: number,
    earlier?: Pick<FetchPartition, 'topicId' | 'isRecreated'>,
  ): FetchPartition {
    const added = new FetchPartition(topic, partition)
    added.topicId = earlier?.topicId ?? zeroUuid
    added.isRecreated = earlier?.isRecreated ?? false
    assert(!this.#partitions.has(added.key), 'a partition is added once', () => added.key)
    this.#partitions.set(added.key, added)
    this.#room.reckonShares()
    this.#topicKnown(added)
    return added
  }

  /** What is buffered is dropped; answers that are under way are ignored. */
  remove(partition: FetchPartition): void {
    if (this.#partitions.get(partition.key) !== partition) return
    partition.reposition()
    this.#partitions.delete(partition.key)
    this.#room.reckonShares()
  }

  pause(partition: FetchPartition): void {
    partition.isPaused = true
    this.#room.reckonShares()
  }

  resume(partition: FetchPartition): void {
    partition.isPaused = false
    this.#room.reckonShares()
  }

  /** What metadata says of a topic; undefined when it is gone. */
  topicKnown(topic: string, leaders: TopicLeaders | undefined): void {
    if (leaders === undefined) this.#topics.delete(topic)
    else this.#topics.set(topic, leaders)
    for (const partition of this.#partitions.values()) {
      if (partition.topic === topic) this.#topicKnown(partition)
    }
  }

  #topicKnown(partition: FetchPartition): void {
    const topic = this.#topics.get(partition.topic)
    if (topic !== undefined) this.positions.topicKnown(partition, topic.topicId)
    this.positions.leaderKnown(partition, topic?.partitions[partition.partition])
  }

  /** Whether taking something from the partition has made room to ask for more. */
  wantsMore(partition: FetchPartition): boolean {
    if (partition.coveredBy !== undefined || partition.phase !== 'fetching') return false
    return this.#room.of(partition) > 0
  }

  /** The requests to send now; each is answered by `answered` or `lost`. */
  plans(nowMs: number): readonly FetchPlan[] {
    const bySource = new Map<number, FetchPartition[]>()
    for (const partition of this.#partitions.values()) {
      if (!this.#isFetchable(partition, nowMs)) continue
      if (partition.leaderId < 0) {
        this.#backOff(partition, nowMs)
        this.#effects.push({ kind: 'refresh', topic: partition.topic })
        continue
      }
      const sourceId = partition.sourceId(nowMs)
      const known = bySource.get(sourceId)
      if (known === undefined) bySource.set(sourceId, [partition])
      else known.push(partition)
    }
    // There may not be room for all: who was asked longest ago comes first, and leaves some.
    const due = [...bySource]
      .map(([brokerId, partitions]) => ({ brokerId, partitions, source: this.#source(brokerId) }))
      .filter(({ source }) => nowMs >= source.retryAtMs)
      .sort((a, b) => a.source.lastPlanId - b.source.lastPlanId)
    const plans: FetchPlan[] = []
    for (const [i, { brokerId, source, partitions }] of due.entries()) {
      const plan = this.#plan(brokerId, source, partitions, due.length - i, nowMs)
      if (plan !== undefined) plans.push(plan)
    }
    return plans
  }

  /** When `plans` or the questions of `positions` may say more without anything else happening. */
  nextDeadlineMs(nowMs: number): number | undefined {
    let atMs = Number.POSITIVE_INFINITY
    for (const partition of this.#partitions.values()) {
      if (partition.retryAtMs > nowMs && partition.retryAtMs < atMs) atMs = partition.retryAtMs
    }
    for (const { retryAtMs } of this.#sources.values()) {
      if (retryAtMs > nowMs && retryAtMs < atMs) atMs = retryAtMs
    }
    return atMs === Number.POSITIVE_INFINITY ? undefined : atMs
  }

  /** One partition of an answer; all of them come before `answered`. */
  partitionAnswered(plan: FetchPlan, key: string, data: FetchedPartition, nowMs: number): void {
    const planned = plan.partitions.get(key)
    if (planned === undefined || !this.#isCurrent(planned)) return
    const { partition } = planned
    const error = errorNameOf(data.errorCode)
    if (error === 'NONE') this.#take(plan, partition, data, nowMs)
    else this.#refused(plan, partition, error, data, nowMs)
  }

  /** The answer as a whole, after its partitions. */
  answered(plan: FetchPlan, error: ErrorName, sessionId: number, nowMs: number): void {
    const source = this.#source(plan.brokerId)
    this.#settle(plan, source)
    if (!plan.isExpress) source.session.answered(error, sessionId)
    if (error === 'NONE') {
      source.succeeded()
      return
    }
    source.failed(nowMs)
    // A session that the broker forgot is begun anew at once, unless that happens again.
    if (sessionErrors.has(error) && source.failures === 1) source.retryAtMs = nowMs
    const action = fetchActionFor('fetch', error)
    for (const { partition } of plan.partitions.values()) {
      if (action === 'refresh') this.#effects.push({ kind: 'refresh', topic: partition.topic })
      if (action === 'fail') this.#fail(partition, error, `Fetch was refused: ${error}`)
    }
  }

  /**
   * No answer came, or one that cannot be read: the broker may be down, and others may lead its
   * partitions. Returns how often that has happened in a row.
   */
  lost(plan: FetchPlan, nowMs: number): number {
    const source = this.#source(plan.brokerId)
    this.#settle(plan, source)
    if (!plan.isExpress) source.session.restart()
    source.failed(nowMs)
    const topics = new Set<string>()
    for (const { partition } of plan.partitions.values()) {
      this.#leaveReplica(plan, partition, nowMs)
      topics.add(partition.topic)
    }
    for (const topic of topics) this.#effects.push({ kind: 'refresh', topic })
    return source.failures
  }

  #isFetchable(partition: FetchPartition, nowMs: number): boolean {
    return (
      partition.phase === 'fetching' &&
      partition.coveredBy === undefined &&
      !partition.isPaused &&
      nowMs >= partition.retryAtMs &&
      this.#room.of(partition) > 0
    )
  }

  #plan(
    brokerId: number,
    source: Source,
    partitions: readonly FetchPartition[],
    sharers: number,
    nowMs: number,
  ): FetchPlan | undefined {
    const isExpress = source.inFlight !== undefined
    let chosen = partitions
    if (isExpress) {
      if (source.express !== undefined) return undefined
      const parked = source.inFlight?.id
      chosen = partitions.filter(({ caughtUpDuring }) => caughtUpDuring !== parked)
    }
    const roomBytes = Math.ceil(this.#room.make() / sharers)
    if (chosen.length === 0 || roomBytes <= 0) return undefined
    this.#planCount += 1
    const id = this.#planCount
    source.lastPlanId = id
    const planned = new Map<string, PlannedPartition>()
    const asks: PartitionAsk[] = []
    let wantedBytes = 0
    // Another one is first each time: the first is sent one batch in any case.
    const first = id % chosen.length
    for (let i = 0; i < chosen.length; i++) {
      const partition = chosen[(first + i) % chosen.length]
      if (partition === undefined) continue
      const maxBytes = this.#room.of(partition)
      wantedBytes += maxBytes
      const { key, version, fetchOffset } = partition
      planned.set(key, { partition, version, fetchOffset })
      asks.push(this.#askOf(partition, maxBytes))
      partition.coveredBy = id
    }
    const usesTopicIds = asks.every(({ topicId }) => topicId !== zeroUuid)
    const alone = { sessionId: 0, sessionEpoch: -1, asks, forgotten: [], usesTopicIds }
    const request = isExpress ? alone : source.session.request(asks, usesTopicIds)
    const maxBytes = Math.min(roomBytes, wantedBytes)
    const mayBeSentAway = chosen.every(({ leaderOnlyUntilMs }) => nowMs >= leaderOnlyUntilMs)
    const what = { request, partitions: planned, maxBytes }
    const plan = { id, brokerId, isExpress, mayBeSentAway, ...what }
    this.#room.asked(maxBytes)
    if (isExpress) source.express = plan
    else source.inFlight = plan
    return plan
  }

  #askOf(partition: FetchPartition, maxBytes: number): PartitionAsk {
    const { key, topic, fetchOffset, leaderEpoch } = partition
    return {
      key,
      topic,
      topicId: this.#topics.get(topic)?.topicId ?? zeroUuid,
      partition: partition.partition,
      fetchOffset,
      // A replica that only follows is asked by offset alone.
      leaderEpoch: partition.readReplicaId >= 0 ? -1 : leaderEpoch,
      maxBytes,
      isUntold: partition.highWatermark < 0,
    }
  }

  #settle(plan: FetchPlan, source: Source): void {
    const parked = source.inFlight?.id
    if (plan.isExpress) source.express = undefined
    else source.inFlight = undefined
    this.#room.answered(plan.maxBytes)
    for (const planned of plan.partitions.values()) {
      const { partition } = planned
      if (partition.coveredBy !== plan.id) continue
      partition.coveredBy = undefined
      // Nothing new came: whatever is produced next, the session fetch after this one will tell.
      const isCaughtUp = plan.isExpress && partition.fetchOffset === planned.fetchOffset
      partition.caughtUpDuring = isCaughtUp ? parked : undefined
    }
  }

  #isCurrent({ partition, version, fetchOffset }: PlannedPartition): boolean {
    if (this.#partitions.get(partition.key) !== partition) return false
    // While it is validated, what another leader says may be of another log.
    if (partition.phase !== 'fetching') return false
    return partition.version === version && partition.fetchOffset === fetchOffset
  }

  #take(plan: FetchPlan, partition: FetchPartition, data: FetchedPartition, nowMs: number): void {
    partition.highWatermark = data.highWatermark
    partition.lastStableOffset = data.lastStableOffset
    partition.logStartOffset = data.logStartOffset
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
    partition.nextBatchBytes = fetched.cutBatchBytes
    partition.fetched(fetched.batches, fetched.leaderEpoch)
    if (fetched.problem === undefined) partition.failures = 0
    else this.#garbage(partition, fetched.problem, nowMs)
  }

  /** Bytes that are no batches, perhaps damaged under way: asked for again, for a while. */
  #garbage(partition: FetchPartition, problem: string, nowMs: number): void {
    if (partition.hasBatches) return
    this.#backOff(partition, nowMs)
    const message = `${partition.key} at offset ${partition.fetchOffset}: ${problem}`
    if (partition.failures >= maxGarbageAnswers) this.#fail(partition, 'CORRUPT_MESSAGE', message)
    else this.#effects.push({ kind: 'note', isWarning: true, message })
  }

  #refused(
    plan: FetchPlan,
    partition: FetchPartition,
    error: ErrorName,
    data: FetchedPartition,
    nowMs: number,
  ): void {
    const { topic } = partition
    const isFromReplica = this.#leaveReplica(plan, partition, nowMs)
    const { leaderId, leaderEpoch } = data.currentLeader
    if (leaderId >= 0) {
      const at = partition.partition
      this.#effects.push({ kind: 'leaderHint', topic, partition: at, leaderId, leaderEpoch })
    }
    const action = fetchActionFor('fetch', error)
    // A follower may lag behind or have lost what its leader has: only the leader knows.
    if (isFromReplica && action !== 'fail') return
    switch (action) {
      case 'fail':
        this.#fail(partition, error, `Fetch of ${partition.key} was refused: ${error}`)
        return
      case 'reset':
        // What is buffered was fine when it was read: it is handed out first.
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
   * Whether it was asked of another replica than the leader. It is not any more, nor of the next
   * one that the leader would name: that may well be the same one.
   */
  #leaveReplica({ brokerId }: FetchPlan, partition: FetchPartition, nowMs: number): boolean {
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
    // Nothing more is asked of it until somebody seeks.
    partition.retryAtMs = Number.POSITIVE_INFINITY
    this.#effects.push({ kind: 'failed', partition, error, message })
  }

  #source(brokerId: number): Source {
    const known = this.#sources.get(brokerId)
    if (known !== undefined) return known
    const source = new Source(this.#options.retry, this.#random)
    this.#sources.set(brokerId, source)
    return source
  }
}

const sessionErrors: ReadonlySet<ErrorName> = new Set([
  'FETCH_SESSION_ID_NOT_FOUND',
  'INVALID_FETCH_SESSION_EPOCH',
  'FETCH_SESSION_TOPIC_ID_ERROR',
])

const noEffects: readonly FetchingEffect[] = []
