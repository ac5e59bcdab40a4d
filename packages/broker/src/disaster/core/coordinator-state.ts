// The state of groups and transactions on the surviving disk. Partitions are replicated one by one,
// so this state can be ahead of the logs that it describes, or behind them. This module finds the
// records that make them agree again (REC-4).

import { shardPartition } from '@klamm/base'
import type { GroupRecord, OffsetCommitRecord } from '../../coordinator/group/core/records.ts'
import type { Producer } from '../../coordinator/runtime/core/outcome.ts'
import type { ShareState } from '../../coordinator/share/core/share-state.ts'
import type { PartitionId, StoredState } from '../../coordinator/share/core/types.ts'
import {
  isPreparing,
  type Transaction,
  type TransactionRecord,
} from '../../coordinator/transaction/core/transaction.ts'
import { offsetsTopic } from '../../metadata/controller/topic-names.ts'
import {
  type MetadataImage,
  shareStateTopic,
  type TopicImage,
  transactionsTopic,
} from '../../metadata/index.ts'
import type { SurvivingLog, Survivor } from './survivor.ts'

/** The logs that are left: on the disk of a recovery, or in an incomplete restore point. */
export interface KeptLogs extends Pick<Survivor, 'copyOf' | 'isIncomplete' | 'endOffsetOf'> {
  readonly disk: { readonly image: MetadataImage }
  logOf(topic: TopicImage, index: number): Pick<SurvivingLog, 'openTransactions'> | undefined
}

export interface ShareRecord extends PartitionId {
  readonly groupId: string
  /** Undefined for a tombstone. */
  readonly value: { readonly stored: StoredState; readonly state: ShareState } | undefined
}

/** A record to append to a partition before the broker starts. */
export type Repair = { readonly topic: TopicImage; readonly partition: number } & (
  | { readonly kind: 'offset'; readonly record: OffsetCommitRecord }
  | { readonly kind: 'shareState'; readonly record: ShareRecord }
  | { readonly kind: 'forget'; readonly transactionalId: string }
  | { readonly kind: 'abort'; readonly producer: Producer }
)

export class CoordinatorState {
  readonly #survivor: KeptLogs
  readonly #offsets = new Map<string, OffsetCommitRecord>()
  /** The offsets of open transactions, by producer id. */
  readonly #pendingOffsets = new Map<number, GroupRecord[]>()
  readonly #shares = new Map<string, ShareRecord>()
  readonly #transactions = new Map<string, Transaction>()
  /** The transactional ids that have written to a partition that is not complete. */
  readonly #writersOfIncomplete = new Set<string>()
  /** The highest epoch of each transactional producer id in any log. */
  readonly #producerEpochs: ReadonlyMap<number, number>

  constructor(survivor: KeptLogs, producerEpochs: ReadonlyMap<number, number>) {
    this.#survivor = survivor
    this.#producerEpochs = producerEpochs
  }

  /** `producerId` is set for a record in a transaction. */
  replayGroup(record: GroupRecord, producerId?: number): void {
    if (record.kind !== 'offsetCommit' && record.kind !== 'offsetTombstone') return
    const key = `${record.topic} ${record.partition} ${record.groupId}`
    if (producerId !== undefined) {
      if (this.#pendingOffsets.get(producerId)?.push(record) === undefined) {
        this.#pendingOffsets.set(producerId, [record])
      }
    } else if (record.kind === 'offsetCommit') this.#offsets.set(key, record)
    else this.#offsets.delete(key)
  }

  replayGroupMarker(producerId: number, isCommit: boolean): void {
    const pending = this.#pendingOffsets.get(producerId) ?? []
    this.#pendingOffsets.delete(producerId)
    if (isCommit) for (const record of pending) this.replayGroup(record)
  }

  /** Call after each partition of the offsets topic: a marker ends a transaction only there. */
  groupLogEnded(): void {
    this.#pendingOffsets.clear()
  }

  replayShare(record: ShareRecord): void {
    const key = `${record.topicId} ${record.partition} ${record.groupId}`
    if (record.value === undefined) this.#shares.delete(key)
    else this.#shares.set(key, record)
  }

  replayTransaction({ transactionalId, transaction }: TransactionRecord): void {
    if (transaction === undefined) {
      this.#transactions.delete(transactionalId)
      this.#writersOfIncomplete.delete(transactionalId)
      return
    }
    this.#transactions.set(transactionalId, transaction)
    for (const [name, indexes] of transaction.partitions) {
      const isHit = [...indexes].some(i => this.#survivor.isIncomplete(this.#topic(name), i))
      if (isHit) this.#writersOfIncomplete.add(transactionalId)
    }
  }

  /** Whether the partition of an internal topic that stores `key` is not complete. */
  isShardIncomplete(topicName: string, key: string): boolean {
    const topic = this.#topic(topicName)
    return topic !== undefined && this.#survivor.isIncomplete(topic, shardOf(topic, key))
  }

  /** The known groups whose progress, or whose records, may be incomplete. */
  affectedGroups(): ReadonlySet<string> {
    const survivor = this.#survivor
    const { topics } = survivor.disk.image
    const groups = new Set<string>()
    for (const { groupId, topic, partition } of this.#offsets.values()) {
      const isHit = survivor.isIncomplete(topics.byName(topic), partition)
      if (isHit || this.isShardIncomplete(offsetsTopic, groupId)) groups.add(groupId)
    }
    for (const { groupId, topicId, partition } of this.#shares.values()) {
      const isHit = survivor.isIncomplete(topics.byId(topicId), partition)
      if (isHit || this.isShardIncomplete(shareStateTopic, groupId)) groups.add(groupId)
    }
    return groups
  }

  affectedTransactionalIds(): string[] {
    return [...this.#transactions.keys()].filter(
      id => this.#writersOfIncomplete.has(id) || this.isShardIncomplete(transactionsTopic, id),
    )
  }

  /**
   * Once these are appended, there is nothing left to repair. `abortsDoubtful` also aborts a
   * transaction if its partition or its coordinator is behind: the coordinator may then be about to
   * commit another transaction of that producer.
   */
  repairs({ abortsDoubtful = false } = {}): Repair[] {
    const all = [
      ...this.#rewoundOffsets(),
      ...this.#rewoundShares(),
      ...this.#forgottenIds(),
      ...this.#aborts(abortsDoubtful),
    ]
    return all.filter(each => this.#survivor.copyOf(each.topic, each.partition) !== 'corrupt')
  }

  /** New records reuse the offsets of lost ones, so a group beyond the end would skip them. */
  *#rewoundOffsets(): Iterable<Repair> {
    for (const record of this.#offsets.values()) {
      const topic = this.#topic(record.topic)
      const offset = topic && this.#survivor.endOffsetOf(topic, record.partition)
      if (offset === undefined || record.value.offset <= offset) continue
      const value = { ...record.value, offset, leaderEpoch: -1 }
      yield* this.#inShard(offsetsTopic, record.groupId, at => {
        return { ...at, kind: 'offset', record: { ...record, value } }
      })
    }
  }

  *#rewoundShares(): Iterable<Repair> {
    for (const record of this.#shares.values()) {
      const topic = this.#survivor.disk.image.topics.byId(record.topicId)
      if (topic === undefined || record.value === undefined) continue
      const end = this.#survivor.endOffsetOf(topic, record.partition)
      const { startOffset, ranges } = record.value.state
      if (startOffset <= end && ranges.every(({ lastOffset }) => lastOffset < end)) continue
      const state = {
        startOffset: Math.min(startOffset, end),
        ranges: ranges
          .filter(({ firstOffset }) => firstOffset < end)
          .map(range => ({ ...range, lastOffset: Math.min(range.lastOffset, end - 1) })),
      }
      const value = { ...record.value, state }
      yield* this.#inShard(shareStateTopic, record.groupId, at => {
        return { ...at, kind: 'shareState', record: { ...record, value } }
      })
    }
  }

  /** Partitions would reject the epochs that an outdated state issues. The id starts anew. */
  *#forgottenIds(): Iterable<Repair> {
    for (const [transactionalId, transaction] of this.#transactions) {
      if (!this.#isOutdated(transaction)) continue
      yield* this.#inShard(transactionsTopic, transactionalId, at => {
        return { ...at, kind: 'forget', transactionalId }
      })
    }
  }

  /** A transaction that no coordinator will end would hold up queues and consumers. */
  *#aborts(abortsDoubtful: boolean): Iterable<Repair> {
    const running = new Map<number, Transaction>()
    for (const [id, each] of this.#transactions) {
      if (abortsDoubtful && this.isShardIncomplete(transactionsTopic, id)) continue
      const isRunning = each.state === 'Ongoing' || isPreparing(each)
      if (isRunning && !this.#isOutdated(each)) running.set(each.producerId, each)
    }
    for (const topic of this.#survivor.disk.image.topics.values()) {
      for (const partition of topic.partitions.keys()) {
        const open = this.#survivor.logOf(topic, partition)?.openTransactions ?? []
        const isDoubtful = abortsDoubtful && this.#survivor.isIncomplete(topic, partition)
        for (const [producerId, producerEpoch] of open) {
          const isKnown = running.get(producerId)?.partitions.get(topic.name)?.has(partition)
          if (isKnown && !isDoubtful) continue
          yield { topic, partition, kind: 'abort', producer: { producerId, producerEpoch } }
        }
      }
    }
  }

  #isOutdated({ producerId, producerEpoch }: Transaction): boolean {
    return (this.#producerEpochs.get(producerId) ?? -1) > producerEpoch
  }

  #inShard(
    topicName: string,
    key: string,
    repair: (at: Pick<Repair, 'topic' | 'partition'>) => Repair,
  ): Repair[] {
    const topic = this.#topic(topicName)
    return topic === undefined ? [] : [repair({ topic, partition: shardOf(topic, key) })]
  }

  #topic(name: string): TopicImage | undefined {
    return this.#survivor.disk.image.topics.byName(name)
  }
}

function shardOf(topic: TopicImage, key: string): number {
  return shardPartition(key, topic.partitions.length)
}
