// Manages a broker's share partitions. A share partition is normally loaded on first use and
// unloaded when idle. The exception is a topic that names a group in `klamm.queue.group`. That
// group's share partitions of the topic stay loaded while this broker is the leader. Dead letters,
// deletion of consumed records and metrics must not depend on a connected consumer.

import { TaskScope, type Timer } from '@klamm/base/env'
import { queueTopicConfigs } from '@klamm/protocol'
import type { ShareState } from '../coordinator/share/core/share-state.ts'
import type { MetadataChanges } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { SharePartitionReport } from '../metrics/report.ts'
import type { Partition } from '../partition/partition.ts'
import { handOver } from './hand-over.ts'
import { sharePartitionIdleMs } from './limits.ts'
import { ParsedBatchCache } from './parsed-batches.ts'
import { guarded, type ShareContext, type ShareOptions } from './share-context.ts'
import { ShareGroup } from './share-group.ts'
import { SharePartition } from './share-partition.ts'
import { feedsStoreOf, isStoreOf } from './store-shares.ts'

type ReplicaOf = (topicId: string, partitionIndex: number) => Partition | undefined

interface GroupEntry {
  readonly group: ShareGroup
  readonly partitions: Map<Partition, SharePartition>
}

export class SharePartitions implements MetadataPublisher, AsyncDisposable {
  readonly name = 'share partitions'
  readonly context: ShareContext
  readonly #replicaOf: ReplicaOf
  /** The names of the topics on which the `klamm.queue.group` config is set. */
  readonly #queueTopics = new Set<string>()
  readonly #groups = new Map<string, GroupEntry>()
  #size = 0
  #sweepTimer: Timer | undefined

  constructor(options: ShareOptions, replicaOf: ReplicaOf) {
    this.context = {
      ...options,
      scope: new TaskScope((_task, error) => options.onFailure(error)),
      openedBatches: new ParsedBatchCache(options.memory.limits.parsedBatches),
      usage: { unfinishedRecords: 0 },
    }
    this.#replicaOf = replicaOf
  }

  /** Undefined if none of the group's share partitions is in memory. */
  group(groupId: string): ShareGroup | undefined {
    return this.#groups.get(groupId)?.group
  }

  find(groupId: string, partition: Partition): SharePartition | undefined {
    const found = this.#groups.get(groupId)?.partitions.get(partition)
    return found?.isClosed === false ? found : undefined
  }

  /** Whether a job store has the group's state of the partition. */
  isInStore(groupId: string, partition: Partition): boolean {
    return isStoreOf(groupId, partition) || feedsStoreOf(groupId, partition, this.context.image())
  }

  /**
   * Undefined if this broker does not lead the partition, has too many share partitions, or if a
   * job store has the state.
   */
  open(groupId: string, partition: Partition): SharePartition | undefined {
    return this.isInStore(groupId, partition) ? undefined : this.#open(groupId, partition)
  }

  /** For a partition of a queue that has become a job store; see `handOver`. */
  handOver(partition: Partition, signal: AbortSignal): Promise<ShareState> {
    const share = this.#open(partition.config.queueGroup ?? '', partition)
    return handOver(this.context, partition, share, signal)
  }

  #open(groupId: string, partition: Partition): SharePartition | undefined {
    const found = this.find(groupId, partition)
    const { leader } = partition
    if (found !== undefined || leader === undefined) return found
    if (this.context.scope.signal.aborted) return undefined
    let entry = this.#groups.get(groupId)
    const isNew = entry?.partitions.has(partition) !== true
    // The limit on replicas bounds the share partitions of queues, and an accepted job must run.
    const isLimited = isNew && partition.config.queueGroup !== groupId
    if (isLimited && this.#size >= this.context.memory.limits.sharePartitions) {
      this.context.memory.refused('sharePartitions')
      return undefined
    }
    entry ??= { group: new ShareGroup(groupId, this.context), partitions: new Map() }
    const opened = new SharePartition(this.context, entry.group, partition, leader)
    this.#groups.set(groupId, entry)
    entry.partitions.set(partition, opened)
    if (isNew) this.#size += 1
    this.#scheduleSweep()
    return opened
  }

  /**
   * Unloads a share partition immediately if it has no stored state and is not in use, so that it
   * does not count towards the `sharePartitions` limit.
   */
  closeIfUnknown(share: SharePartition): void {
    const { store, group, partition } = share
    if (store.state !== undefined || !store.isIdle || share.isInUse || share.isQueue) return
    if (this.find(group.id, partition) !== share) return
    share.close()
    const entry = this.#groups.get(group.id)
    entry?.partitions.delete(partition)
    this.#size -= 1
    if (entry?.partitions.size === 0) this.#groups.delete(group.id)
  }

  /**
   * Releases the member's acquisition locks in all partitions, including partitions that are no
   * longer in its session.
   */
  release(groupId: string, memberId: string): void {
    for (const each of this.#groups.get(groupId)?.partitions.values() ?? []) each.release(memberId)
    this.context.stores?.release(groupId, memberId)
  }

  /** See `SharePartitionState.timeSkipped`. */
  timeSkipped(ms: number, renewedSinceMs: number): void {
    for (const each of this.#all()) each.timeSkipped(ms, renewedSinceMs)
  }

  publish({ after, brokers, topics, configs }: MetadataChanges): void {
    for (const { type, name } of configs) {
      if (type !== 'topic') continue
      if (after.configs.of(type, name).has(queueTopicConfigs.queueGroup))
        this.#queueTopics.add(name)
      else this.#queueTopics.delete(name)
    }
    if (brokers.length + topics.length + configs.length === 0) return
    // The work below needs the new metadata. That metadata becomes current only after every
    // `publish` callback has returned, so defer the work to a microtask.
    void Promise.resolve().then(
      guarded(this.context, () => {
        this.#loadQueues()
        if (configs.length > 0) for (const each of this.#all()) each.scheduleUpdate()
      }),
    )
  }

  report(): SharePartitionReport[] {
    const wallMs = this.context.clock.wallMs()
    const reports: SharePartitionReport[] = []
    for (const each of this.#all()) {
      const { group, partition, store, events, incompleteDeadLetters } = each
      const hasNoState = each.isQueue && store.hasSynced(1) && store.isIdle && !store.isClosed
      if (store.state === undefined && !hasNoState) continue
      const { waiting, active, backingOff, deadLettering, oldestWaitingTimestamp } = each.counts()
      reports.push({
        groupId: group.id,
        topic: partition.topicName,
        partition: partition.partitionIndex,
        records: { waiting, active, backingOff, deadLettering },
        oldestWaitingMs:
          oldestWaitingTimestamp < 0 ? 0 : Math.max(0, wallMs - oldestWaitingTimestamp),
        events: { ...events, incompleteDeadLetters },
      })
    }
    return reports
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#sweepTimer?.cancel()
    for (const each of this.#all()) each.close()
    await this.context.scope[Symbol.asyncDispose]()
  }

  *#all(): Generator<SharePartition> {
    for (const { partitions } of this.#groups.values()) {
      for (const each of partitions.values()) if (!each.isClosed) yield each
    }
  }

  #loadQueues(): void {
    const image = this.context.image()
    for (const name of this.#queueTopics) {
      const topic = image.topics.byName(name)
      topic?.partitions.forEach((_, index) => {
        const partition = this.#replicaOf(topic.id, index)
        const groupId = partition?.config.queueGroup
        if (partition === undefined || groupId === undefined) return
        if (this.find(groupId, partition) === undefined) this.open(groupId, partition)?.store.sync()
      })
    }
  }

  #scheduleSweep(): void {
    const sweep = guarded(this.context, () => this.#sweep())
    this.#sweepTimer ??= this.context.clock.setTimer(sharePartitionIdleMs, sweep)
  }

  #sweep(): void {
    const nowMs = this.context.clock.monotonicMs()
    this.#sweepTimer = undefined
    this.context.openedBatches.clear()
    for (const [groupId, { group, partitions }] of this.#groups) {
      for (const [partition, each] of partitions) {
        if (!each.isQueue && each.isIdleSince(nowMs - sharePartitionIdleMs)) each.close()
        if (!each.isClosed) continue
        partitions.delete(partition)
        this.#size -= 1
      }
      if (group.pruneRateLimits(nowMs) && partitions.size === 0) this.#groups.delete(groupId)
    }
    if (this.#groups.size > 0) this.#scheduleSweep()
  }
}
