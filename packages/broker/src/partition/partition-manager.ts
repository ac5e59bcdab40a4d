// Manages all partitions on this broker. When the cluster metadata changes, the manager opens or
// deletes replicas and makes them leaders or followers. It also quarantines any replica whose log
// is corrupt or incomplete.

import type { Clock, Logger, StorageError, Timer } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'
import { brokerValue } from '../config/effective.ts'
import { numberOf, type TopicConfig, topicConfig } from '../config/topic-config.ts'
import { ReplicaLog } from '../log/replica-log.ts'
import { demotionsResource, keptOutOfIsr, storedDemotions } from '../metadata/image/demotions.ts'
import {
  autopilotResource,
  brokerLayers,
  changesBetween,
  type LocalPartition,
  localChanges,
  type MetadataChanges,
  type MetadataImage,
  noLeader,
  standbyResource,
} from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import { type TopicCounts, TopicTraffics } from '../metrics/topic-traffic.ts'
import type { SegmentStore } from '../storage/segments/segment-store.ts'
import { ChangedReplicas } from './changed-replicas.ts'
import { DeletedTopics } from './deleted-topics.ts'
import { type BrokersView, Partition, type PartitionOptions } from './partition.ts'
import { QuarantinedReplicas, type QuarantinedReplicasOptions } from './quarantined-replicas.ts'
import { logIdOf, type ReplicaId } from './replica-id.ts'

export interface PartitionManagerOptions {
  readonly brokerId: number
  readonly incarnationId: string
  readonly clock: Clock
  readonly log: Logger
  readonly store: SegmentStore
  readonly staticConfigs: ReadonlyMap<string, string>
  readonly diskRejection: PartitionOptions['diskRejection']
  readonly propose: PartitionOptions['propose']
  readonly backup?: PartitionOptions['backup']
  readonly reportLosses: QuarantinedReplicasOptions['report']
  /** Starts following a partition. Called again for each new leader epoch. */
  readonly follow: (partition: Partition, leaderId: number, leaderEpoch: number) => void
  readonly unfollow: (partition: Partition) => void
  /** Called when this broker gains or loses the leadership of a partition. */
  readonly onLeadership: (partition: Partition, leads: boolean) => void
  /** Called when a replica was opened or removed, or its config may have changed. */
  readonly onReplica?: (partition: Partition, exists: boolean) => void
  readonly onFailure: (error: unknown) => void
}

/**
 * The number of times that a leader checks for lagging followers in each replica.lag.time.max.ms
 * interval.
 */
const ticksPerLagTime = 2

export class PartitionManager implements MetadataPublisher, AsyncDisposable {
  readonly name = 'partitions'
  readonly changed = new ChangedReplicas(
    each => this.get(each.topicId, each.partitionIndex) === each,
  )
  readonly #options: PartitionManagerOptions
  /** The open partitions, by topic id and then by partition index. */
  readonly #partitions = new Map<string, Map<number, Partition>>()
  #all: readonly Partition[] | undefined
  readonly #quarantined: QuarantinedReplicas
  readonly #deletedTopics = new DeletedTopics()
  readonly #traffics = new TopicTraffics()
  /** Topic configs by topic name, computed from `#image`. */
  readonly #configs = new Map<string, TopicConfig>()
  #image: MetadataImage | undefined
  #brokers: BrokersView = { brokerEpoch: -1, eligible: new Map() }
  #isRegistered = false
  /**
   * Set when another process has registered with this broker's id. Reset when this process
   * registers again.
   */
  #isReplaced = false
  #isSettled = false
  #hasSeenTransactions = false
  readonly #onTransaction = (): void => {
    this.#hasSeenTransactions = true
  }
  #timer: Timer | undefined
  #checkpointTimer: Timer | undefined

  constructor(options: PartitionManagerOptions) {
    this.#options = options
    const { store, log, reportLosses, onFailure } = options
    this.#quarantined = new QuarantinedReplicas({
      store,
      log,
      report: reportLosses,
      onReported: replicas => this.#lossesReported(replicas),
      onFailure,
    })
  }

  /**
   * Whether all data loss that this broker found at startup has been reported to the controller.
   * Until then the broker must not lead any partition.
   */
  get mayUnfence(): boolean {
    const { corruptLogs, lostTail } = this.#options.store
    return this.#isSettled || (corruptLogs.size === 0 && lostTail === undefined)
  }

  /**
   * The broker epoch of this process in the metadata. -1 until the broker is registered; it has no
   * partitions before then.
   */
  get brokerEpoch(): number {
    return this.#brokers.brokerEpoch
  }

  /** False for as long as no replica can have an open transaction. */
  get hasSeenTransactions(): boolean {
    return this.#hasSeenTransactions
  }

  get(topicId: string, partitionIndex: number): Partition | undefined {
    return this.#partitions.get(topicId)?.get(partitionIndex)
  }

  /** Bytes and records produced to and fetched from each topic since the broker started. */
  traffic(): readonly (TopicCounts & { readonly topic: string })[] {
    for (const partition of this) partition.idleFetches.countSkipped()
    return this.#traffics.counts(topicId => this.#image?.topics.byId(topicId)?.name)
  }

  /** All open partitions. A new array is returned after a partition has been added or removed. */
  get all(): readonly Partition[] {
    this.#all ??= [...this.#partitions.values()].flatMap(byIndex => [...byIndex.values()])
    return this.#all
  }

  [Symbol.iterator](): Iterator<Partition> {
    return this.all.values()
  }

  publish(latest: MetadataChanges): void {
    const { brokerId, incarnationId } = this.#options
    this.#deletedTopics.update(latest)
    const me = latest.after.cluster.broker(brokerId)
    // Ignore metadata until it contains this process's own registration. After a restart, older
    // metadata may still name this broker as a leader. But the restart may have lost the end of the
    // log. Also ignore metadata in which another process has taken over the broker id.
    //
    // If the broker is unregistered while it runs, keep applying metadata. Otherwise the broker
    // would never stop leading.
    const isMine = me === undefined ? this.#isRegistered : me.incarnationId === incarnationId
    if (!isMine) {
      if (this.#isRegistered) this.#replaced()
      return
    }
    const wasReplaced = this.#isReplaced
    this.#isReplaced = false
    const changes = this.#changesSinceLast(latest)
    this.#image = latest.after
    this.#configs.clear()
    const isFirst = !this.#isRegistered
    this.#isRegistered = true
    if (isFirst) this.#deletedTopics.missedUntil(latest.after)
    if (isFirst) this.#quarantineLostReplicas(changes)
    const hasNewDemotions = storedDemotions(changes.before) !== storedDemotions(changes.after)
    if (isFirst || changes.brokers.length > 0 || hasNewDemotions) {
      this.#updateBrokers(changes.after, me?.epoch ?? this.#brokers.brokerEpoch)
    }
    this.#updateConfigs(changes)
    this.#apply(changes)
    // Another process had taken over this broker's id, which stopped all partitions. This process
    // now has the id back, so restart every partition, even if its metadata has not changed.
    if (wasReplaced) this.#apply(allTopicsAsCreated(latest))
    if (!isFirst) return
    this.#finishStartupRecovery()
    this.#quarantined.report()
    this.#scheduleTick()
    this.#scheduleCheckpoint()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.cancel()
    this.#checkpointTimer?.cancel()
    this.#checkpoint()
    for (const partition of this) {
      this.#options.unfollow(partition)
      partition.stop('NOT_LEADER_OR_FOLLOWER')
    }
  }

  /** Stops leading and following, because another process has registered with this broker's id. */
  #replaced(): void {
    if (this.#isReplaced) return
    this.#isReplaced = true
    this.#options.log.error('another process has registered with the id of this broker')
    for (const partition of this) this.#demote(partition)
  }

  /**
   * Returns all changes since the last metadata image that this broker applied. `latest` alone may
   * not be enough, because `publish` ignores metadata updates while another process is registered
   * with this broker's id.
   */
  #changesSinceLast(latest: MetadataChanges): MetadataChanges {
    if (this.#image === undefined) return allTopicsAsCreated(latest)
    return this.#image === latest.before ? latest : changesBetween(this.#image, latest.after)
  }

  #apply(changes: MetadataChanges): void {
    const local = localChanges(changes, this.#options.brokerId)
    for (const { topicId, partitionIndex } of local.deleted) this.#delete(topicId, partitionIndex)
    for (const change of local.leaderless) this.#assign(change)
    for (const change of local.following) this.#assign(change)
    for (const change of local.leading) this.#assign(change)
  }

  #assign(change: LocalPartition): void {
    if (this.#isReplaced || this.#quarantined.isStillQuarantined(change)) return
    const { leader } = change.partition
    if (leader === noLeader) this.#demote(this.#open(change))
    else if (leader === this.#options.brokerId) this.#lead(change)
    else this.#follow(change)
  }

  /**
   * Quarantines the replicas whose logs are corrupt or incomplete. Called for the first metadata
   * update after startup.
   */
  #quarantineLostReplicas(changes: MetadataChanges): void {
    const { store, brokerId } = this.#options
    const { corruptLogs, lostTail } = store
    if (corruptLogs.size === 0 && lostTail === undefined) return
    const { leaderless, following, leading } = localChanges(allTopicsAsCreated(changes), brokerId)
    for (const change of [...leaderless, ...following, ...leading]) {
      const error = corruptLogs.get(logIdOf(change)) ?? lostTail
      if (error !== undefined)
        this.#quarantined.quarantine(change, change.partition.leaderEpoch, error)
    }
  }

  /** Takes a replica offline immediately after a read found corrupt data. */
  readonly #onCorruption = (partition: Partition, error: StorageError): void => {
    const { store } = this.#options
    const { topicId, partitionIndex } = partition
    if (this.get(topicId, partitionIndex) !== partition) return
    const known = this.#image?.topics.partition(topicId, partitionIndex)
    store.markCorrupt(logIdOf(partition), error)
    this.#quarantined.quarantine(partition, known?.leaderEpoch ?? 0, error)
    this.#remove(partition, 'KAFKA_STORAGE_ERROR')
    this.#quarantined.report()
  }

  readonly #onChange = (partition: Partition): void => this.changed.add(partition)

  #lossesReported(replicas: readonly ReplicaId[]): void {
    for (const { topicId, partitionIndex } of replicas) {
      const topic = this.#image?.topics.byId(topicId)
      const partition = topic?.partitions[partitionIndex]
      if (topic === undefined || !partition?.replicas.includes(this.#options.brokerId)) continue
      const place = { topicId, topicName: topic.name, partitionIndex }
      this.#assign({ ...place, partition, previous: partition })
    }
    this.#finishStartupRecovery()
  }

  /**
   * Deletes the logs of replicas that are no longer assigned to this broker. Does nothing until all
   * data loss has been reported to the controller.
   *
   * The reason is that deleting a log writes to the log store, and any write erases the evidence
   * that a crash lost the store's last writes. Suppose that the broker deleted a log first and then
   * restarted. The controller would never learn of the loss.
   */
  #finishStartupRecovery(): void {
    if (this.#isSettled || !this.#quarantined.areReported) return
    this.#isSettled = true
    this.#deleteStrays()
  }

  #lead(change: LocalPartition): void {
    const partition = this.#open(change)
    const wasLeading = partition.leader?.leaderEpoch
    this.#options.unfollow(partition)
    partition.lead(change.partition, this.#brokers)
    if (partition.leader?.leaderEpoch !== wasLeading) {
      if (wasLeading !== undefined) this.#options.onLeadership(partition, false)
      this.#options.onLeadership(partition, true)
    }
  }

  #follow(change: LocalPartition): void {
    const partition = this.#open(change)
    const wasLeading = partition.leader !== undefined
    if (!partition.follow(change.partition)) return
    if (wasLeading) this.#options.onLeadership(partition, false)
    this.#options.follow(partition, change.partition.leader, change.partition.leaderEpoch)
  }

  #demote(partition: Partition): void {
    const wasLeading = partition.leader !== undefined
    this.#options.unfollow(partition)
    partition.stop('NOT_LEADER_OR_FOLLOWER')
    if (wasLeading) this.#options.onLeadership(partition, false)
  }

  #open({ topicId, topicName, partitionIndex }: LocalPartition): Partition {
    const existing = this.get(topicId, partitionIndex)
    if (existing !== undefined) return existing
    const { store, clock, log, brokerId, diskRejection, propose } = this.#options
    const partition = new Partition({
      topicId,
      topicName,
      partitionIndex,
      deletedTopics: this.#deletedTopics,
      brokerId,
      log: new ReplicaLog(
        store.log(logIdOf({ topicId, partitionIndex })),
        clock,
        this.#onTransaction,
      ),
      config: this.#configOf(topicName),
      clock,
      logger: log,
      replicaLagTimeMaxMs: this.#replicaLagTimeMaxMs(),
      traffic: this.#traffics.of(topicId),
      diskRejection,
      propose,
      backup: this.#options.backup,
      onChange: this.#onChange,
      onCorruption: this.#onCorruption,
    })
    const byIndex = this.#partitions.getOrInsertComputed(topicId, () => new Map())
    byIndex.set(partitionIndex, partition)
    this.#all = undefined
    this.#options.onReplica?.(partition, true)
    return partition
  }

  #delete(topicId: string, partitionIndex: number): void {
    const { store, onFailure } = this.#options
    const partition = this.get(topicId, partitionIndex)
    // Do not fail pending requests with "unknown partition": that error implies that nothing was
    // stored, but the partition may only have moved to other brokers.
    if (partition !== undefined) this.#remove(partition, 'NOT_LEADER_OR_FOLLOWER')
    this.#quarantined.forget({ topicId, partitionIndex })
    store.deleteLog(logIdOf({ topicId, partitionIndex })).catch(onFailure)
  }

  /** Stops serving the partition, and fails its pending requests with `error`. */
  #remove(partition: Partition, error: ErrorName): void {
    const { unfollow, onLeadership } = this.#options
    const { topicId, partitionIndex } = partition
    const wasLeading = partition.leader !== undefined
    const byIndex = this.#partitions.get(topicId)
    byIndex?.delete(partitionIndex)
    if (byIndex?.size === 0) this.#partitions.delete(topicId)
    this.#all = undefined
    unfollow(partition)
    partition.stop(error)
    if (wasLeading) onLeadership(partition, false)
    this.#options.onReplica?.(partition, false)
  }

  /** Deletes the logs of partitions that were deleted or reassigned while this broker was down. */
  #deleteStrays(): void {
    const { store, onFailure, log } = this.#options
    for (const id of store.logIds()) {
      const dash = id.lastIndexOf('-')
      const replica = { topicId: id.slice(0, dash), partitionIndex: Number(id.slice(dash + 1)) }
      if (this.get(replica.topicId, replica.partitionIndex) !== undefined) continue
      if (this.#quarantined.has(replica)) continue
      log.info('deleting the log of a replica that is no longer assigned to this broker', { id })
      store.deleteLog(id).catch(onFailure)
    }
  }

  #updateBrokers(image: MetadataImage, brokerEpoch: number): void {
    const eligible = new Map<number, number>()
    for (const { id, epoch } of image.cluster.brokers.values()) {
      if (image.cluster.isActive(id)) eligible.set(id, epoch)
    }
    this.#brokers = { brokerEpoch, eligible, demoted: keptOutOfIsr(storedDemotions(image)) }
    for (const partition of this) partition.brokersChanged(this.#brokers)
  }

  #updateConfigs({ after, configs }: MetadataChanges): void {
    const ofTopic = (name: string) => this.#partitions.get(after.topics.byName(name)?.id ?? '')
    // Broker configs provide the defaults for topic configs, so a change affects all topics.
    const affected = configs.some(
      ({ type, name }) =>
        type === 'broker' &&
        ![autopilotResource, standbyResource, demotionsResource].includes(name),
    )
      ? this.all
      : configs.flatMap(({ type, name }) =>
          type === 'topic' ? [...(ofTopic(name)?.values() ?? [])] : [],
        )
    for (const partition of affected) {
      partition.configChanged(this.#configOf(partition.topicName))
      this.#options.onReplica?.(partition, true)
    }
  }

  #configOf(topicName: string): TopicConfig {
    const known = this.#configs.get(topicName)
    if (known !== undefined) return known
    const own = this.#image?.configs.of('topic', topicName) ?? new Map()
    const config = topicConfig(own, this.#layers(), topicName)
    this.#configs.set(topicName, config)
    return config
  }

  #layers() {
    const { brokerId, staticConfigs } = this.#options
    const image = this.#image
    if (image !== undefined) return brokerLayers(image, brokerId, staticConfigs)
    return { broker: new Map(), brokerDefault: new Map(), static: staticConfigs }
  }

  #replicaLagTimeMaxMs(): number {
    return numberOf(brokerValue('replica.lag.time.max.ms', this.#layers()) ?? '30000')
  }

  /** Checkpoints the high watermarks, so that they survive a restart. */
  #checkpoint(): void {
    try {
      this.changed.checkpoint()
    } catch (error) {
      // The checkpoint could not be written because the segment store has failed.
      this.#options.onFailure(error)
    }
  }

  #scheduleCheckpoint(): void {
    const { clock } = this.#options
    const interval = brokerValue('replica.high.watermark.checkpoint.interval.ms', this.#layers())
    this.#checkpointTimer = clock.setTimer(numberOf(interval ?? '5000'), () => {
      this.#checkpoint()
      this.#scheduleCheckpoint()
    })
  }

  #scheduleTick(): void {
    const { clock } = this.#options
    this.#timer = clock.setTimer(this.#replicaLagTimeMaxMs() / ticksPerLagTime, () => {
      this.changed.tick(clock.monotonicMs())
      this.#scheduleTick()
    })
  }
}

/** Returns changes in which every topic is newly created, as in the first update after startup. */
function allTopicsAsCreated({ after }: MetadataChanges): MetadataChanges {
  const topics = [...after.topics.values()]
    .map(topic => ({ topicId: topic.id, before: undefined, after: topic }))
    .sort((a, b) => (a.topicId < b.topicId ? -1 : 1))
  return { before: after, after, topics, brokers: [], configs: [] }
}
