// Checks the invariants of replication, idempotent producers and metadata after every event of a
// simulation. Only state that has changed since the previous check is examined.
//
// REP-1 no acknowledged record is lost            REP-4 the high watermark never decreases
// REP-2 replicas agree below the high watermark   REP-5 epochs never decrease, and have one leader
// REP-3 a visible record never changes            REP-6 a stale leader acknowledges nothing
// IDEM-1 sequences have no gaps or duplicates     IDEM-2 a retry gets the original offset
// IDEM-4 a producer's records stay in order       STO-4 state derived from a log is correct
// REP-12 the log start offset never decreases     REP-16 only obsolete records are deleted

import { StorageError } from '@klamm/base/env'
import type { Broker } from '@klamm/broker'
import type { SimNode } from '@klamm/sim'
import { isInternalTopic } from '../../../packages/broker/src/metadata/index.ts'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { indexProblem } from '../schedule/index-checker.ts'
import { isQueueTopic } from '../share/job-ghost.ts'
import { CoordinatorChecker } from '../transactions/coordinator-checker.ts'
import { demand } from '../violation.ts'
import { checkDerivedState } from './derived-state.ts'
import { DurableBatches } from './durable-batches.ts'
import type { Ghost } from './ghost.ts'
import { checkIdlePartitions } from './idle-partitions.ts'
import type { ReadBatch, Replica } from './log-reading.ts'
import { MetadataChecker } from './metadata-checker.ts'
import { PartitionChecker } from './partition-checker.ts'

/** A running broker, and its state at the previous check. */
interface Watched {
  readonly broker: Broker
  readonly node: SimNode
  /** The `entryCount` of the broker's machine at the previous check. It reveals new activity. */
  entryCount: number
  partitions: readonly Replica[]
  seen: readonly Seen[]
}

/** The last observed state of one replica in one incarnation of its broker. */
interface Seen {
  readonly replica: Replica
  readonly checker: PartitionChecker
  highWatermark: number
  lastStableOffset: number
  leaderEpoch: number
  /** The size of the ISR if the replica was the leader, otherwise 0. */
  isrSize: number
  partitionEpoch: number
  /** The members of the ISR, plus the replicas that the leader has proposed to add. */
  maximalIsr: readonly number[]
  logStartOffset: number
  logEndOffset: number
  cleanEndOffset: number
}

/**
 * A change that a fetch session has missed stays missed, so the scan of all fetch sessions finds it
 * later and need not run after every event.
 */
const idleCheckEvery = 4

const noMembers: readonly number[] = []

export interface CheckersOptions {
  readonly cluster: SimCluster
  readonly ghost: Ghost
  /** min.insync.replicas of all topics. */
  readonly minIsr: number
  /** Whether broker clocks are accurate. If not, the retention of tombstones cannot be checked. */
  readonly clocksAreRight: boolean
  /** Whether cleanup policies change, so that a topic may be cleaned under its previous policy. */
  readonly policiesChange: boolean
  /** Whether bit flips may corrupt one of the replicas. */
  readonly bitsFlip: boolean
  /** The offset of the metadata that a restore wrote to the disks. */
  readonly restoredOffset?: () => number
}

export class Checkers {
  readonly #options: CheckersOptions
  readonly #durable: ReadonlyMap<number, DurableBatches>
  readonly #partitions = new Map<string, PartitionChecker>()
  readonly #firstTopicIds = new Map<string, string>()
  readonly #seen = new WeakMap<Replica, Seen>()
  #running: readonly Broker[] = []
  #watched: readonly Watched[] = []
  readonly #metadata: MetadataChecker
  readonly #coordinators = new CoordinatorChecker()
  /** Producer ids below this were allocated before some broker had its first replica. */
  #oldProducerIdsEnd = 0
  #checkedAcks = 0
  #lookCount = 0
  /** Called whenever a replica becomes the leader. */
  onElected: ((brokerId: number) => void) | undefined
  /** Called whenever a leader proposes to add a broker to the ISR. */
  onProposed: ((brokerId: number, leaderId: number) => void) | undefined
  #checkedRefusals = 0

  constructor(options: CheckersOptions) {
    this.#options = options
    const { cluster } = options
    this.#durable = new Map(
      cluster.brokerIds.map(id => [id, new DurableBatches(cluster.node(id))] as const),
    )
    this.#metadata = new MetadataChecker({
      partition: (topicId, index) => this.#partitions.get(`${topicId}-${index}`),
      broker: id => cluster.broker(id),
      // A restore writes the marker of a clean shutdown, and no fault follows it.
      mayBeClean: id => cluster.mayHaveComeBackCleanly(id) || (options.restoredOffset?.() ?? 0) > 0,
      durableOffset: () => {
        const flushed = [...this.#durable.values()].map(each => each.lastRaftIndex)
        return Math.max(options.restoredOffset?.() ?? 0, ...flushed)
      },
    })
  }

  /** Checks every broker that has been active since the previous check. Throws `Violation`. */
  check(): void {
    const { running } = this.#options.cluster
    if (running !== this.#running) this.#watch(running)
    for (const watched of this.#watched) {
      const { entryCount } = watched.node
      if (watched.entryCount === entryCount) continue
      watched.entryCount = entryCount
      this.#lookAtBroker(watched)
    }
    this.#checkAnswers()
  }

  #watch(running: readonly Broker[]): void {
    const { cluster } = this.#options
    this.#running = running
    // A broker may have acknowledged records in the same event in which it crashed.
    for (const { broker, seen } of this.#watched) {
      if (!running.includes(broker)) for (const each of seen) this.#lookAtUnreadable(each)
    }
    this.#watched = running.map(broker => {
      const known = this.#watched.find(watched => watched.broker === broker)
      const node = cluster.node(broker.brokerId)
      return known ?? { broker, node, entryCount: -1, partitions: [], seen: [] }
    })
  }

  #lookAtBroker(watched: Watched): void {
    const { broker } = watched
    const { all } = broker.partitions
    if (all !== watched.partitions) {
      if (watched.partitions.length === 0 && all.length > 0) {
        const { nextProducerId } = broker.quorum.image.producerIds
        this.#oldProducerIdsEnd = Math.max(this.#oldProducerIdsEnd, nextProducerId)
      }
      // A replica that was moved away in this event may have acknowledged records just before.
      for (const seen of watched.seen) if (!all.includes(seen.replica)) this.#lookAtUnreadable(seen)
      watched.partitions = all
      watched.seen = all.map(replica => this.#seenOf(replica))
    }
    for (const seen of watched.seen) {
      try {
        this.#look(broker, seen)
      } catch (error) {
        if (!this.#isUnreadable(broker, error)) throw error
        this.#lookAtUnreadable(seen)
        // A leader with a corrupt batch still applies retention, and its followers do the same.
        const { replica, checker } = seen
        const isKnown = replica.log.logStartOffset <= checker.committedEnd
        if (isKnown && replica.leader !== undefined) this.#lookAtLogStart(broker, seen)
      }
    }
    this.#metadata.look(broker)
    if (this.#lookCount++ % idleCheckEvery === 0) checkIdlePartitions(broker)
  }

  /** Whether a read error is expected: a stopping broker has closed its logs, or bits flipped. */
  #isUnreadable(broker: Broker, error: unknown): boolean {
    if (!(error instanceof StorageError)) return false
    const { cluster, bitsFlip } = this.#options
    return error.code === 'closed'
      ? cluster.isStopping(broker)
      : error.code === 'corrupt' && bitsFlip
  }

  #seenOf(replica: Replica): Seen {
    let seen = this.#seen.get(replica)
    if (seen === undefined) {
      seen = {
        replica,
        checker: this.#checkerOf(replica),
        highWatermark: 0,
        lastStableOffset: 0,
        leaderEpoch: -1,
        isrSize: 0,
        partitionEpoch: -1,
        maximalIsr: noMembers,
        logStartOffset: 0,
        logEndOffset: replica.log.logEndOffset,
        cleanEndOffset: 0,
      }
      this.#seen.set(replica, seen)
    }
    return seen
  }

  /** Checks a record that was delivered to a consumer. */
  consumed(topicId: string, partitionIndex: number, offset: number, value: string): void {
    const checker = this.#partitions.get(`${topicId}-${partitionIndex}`)
    demand('REP-15', checker !== undefined, () => `${value} comes from an unknown topic`)
    checker?.consumed(offset, value)
  }

  /** The committed batches of a partition of the first topic that was created with this name. */
  committedBatches(
    topicName: string,
    partitionIndex: number,
  ): PartitionChecker['committedBatches'] {
    return this.#ofFirstTopic(topicName, partitionIndex)?.committedBatches ?? []
  }

  /** For one of `committedBatches`. See `PartitionChecker.isRetryOfSkippedBatch`. */
  isRetryOfSkippedBatch(topicName: string, partitionIndex: number, batch: ReadBatch): boolean {
    return this.#ofFirstTopic(topicName, partitionIndex)?.isRetryOfSkippedBatch(batch) === true
  }

  #ofFirstTopic(topicName: string, partitionIndex: number): PartitionChecker | undefined {
    return this.#partitions.get(`${this.#firstTopicIds.get(topicName)}-${partitionIndex}`)
  }

  /**
   * Checks a read_committed reader that advanced from `from` to `to` and delivered the records at
   * `offsets`.
   */
  readCommitted(
    topicId: string,
    partitionIndex: number,
    from: number,
    to: number,
    offsets: ReadonlySet<number>,
  ): void {
    this.#partitions.get(`${topicId}-${partitionIndex}`)?.readCommitted(from, to, offsets)
  }

  /** The values of the committed transactions of a partition. */
  committedValues(topicId: string, partitionIndex: number): string[] {
    return [
      ...(this.#partitions.get(`${topicId}-${partitionIndex}`)?.transactions.committedValues() ??
        []),
    ]
  }

  /** Whether any partition or coordinator has a transaction that is not complete. */
  get hasOpenTransaction(): boolean {
    if (!this.#coordinators.isIdle) return true
    return [...this.#partitions.values()].some(({ transactions }) => transactions.hasOpen)
  }

  /** The end offset (exclusive) of the records that are known to be committed. */
  committedEnd(topicId: string, partitionIndex: number): number {
    return this.#partitions.get(`${topicId}-${partitionIndex}`)?.committedEnd ?? 0
  }

  /** The highest high watermark that a leader may have reported to clients. */
  toldEnd(topicId: string, partitionIndex: number): number {
    return this.#partitions.get(`${topicId}-${partitionIndex}`)?.toldEnd ?? 0
  }

  /** Whether all records in [from, to) are obsolete, so that a reader may receive none of them. */
  isNeedless(topicId: string, partitionIndex: number, from: number, to: number): boolean {
    return this.#partitions.get(`${topicId}-${partitionIndex}`)?.isNeedless(from, to) ?? false
  }

  #look(broker: Broker, seen: Seen): void {
    const { replica, checker } = seen
    const { highWatermark, leader, follower } = replica
    const leaderEpoch = leader?.leaderEpoch ?? follower?.leaderEpoch ?? -1
    if (leaderEpoch !== -1 && leaderEpoch !== seen.leaderEpoch) {
      demand('REP-5', leaderEpoch > seen.leaderEpoch, () => {
        return `broker ${broker.brokerId}, ${nameOf(replica)}: the leader epoch fell`
      })
      seen.leaderEpoch = leaderEpoch
      if (leader !== undefined) {
        const { incarnation } = this.#options.cluster.node(broker.brokerId)
        checker.elected(broker.brokerId, incarnation, replica)
        this.onElected?.(broker.brokerId)
      }
    }
    if (leader === undefined && seen.highWatermark > replica.log.logEndOffset) {
      // A replica outside the ISR that may lack a transaction marker empties its log
      // (docs/internals/design/coordinators.md#aborted-transactions).
      const isRefilled = checker.transactions.isUsed && replica.log.sizeBytes === 0
      if (isRefilled && highWatermark > replica.log.logEndOffset) return
      if (isRefilled) seen.highWatermark = highWatermark
    }
    if (highWatermark !== seen.highWatermark) {
      demand('REP-4', highWatermark > seen.highWatermark, () => {
        const fall = `from ${seen.highWatermark} to ${highWatermark}`
        return `broker ${broker.brokerId}, ${nameOf(replica)}: the high watermark fell ${fall}`
      })
      checker.committedUpTo(broker.brokerId, replica, seen, elrOf(broker, replica))
      seen.highWatermark = highWatermark
      seen.lastStableOffset = -1
    }
    this.#lookAtDeletions(broker, replica, seen)
    const { lastStableOffset } = replica
    if (lastStableOffset !== seen.lastStableOffset) checker.stableOffsetIs(broker.brokerId, replica)
    seen.lastStableOffset = lastStableOffset
    seen.isrSize = leader?.partition.isr.length ?? 0
    seen.partitionEpoch = leader?.partition.partitionEpoch ?? -1
    this.#lookAtProposals(broker.brokerId, leader, seen)
    if (leader === undefined || leaderEpoch < checker.newestLeaderEpoch) return
    const told = leader.clientHighWatermark()
    if (told !== undefined) checker.told(broker.brokerId, told, lastStableOffset)
  }

  /** Handles a replica whose log cannot be read. Its last records may already be acknowledged. */
  #lookAtUnreadable({ replica, checker, isrSize }: Seen): void {
    const isrSizeNow = replica.leader?.partition.isr.length ?? 0
    const mayCommit = Math.max(isrSize, isrSizeNow) >= checker.minIsr
    if (mayCommit) checker.committedUnseen(replica.highWatermark)
  }

  #lookAtProposals(brokerId: number, leader: Replica['leader'], seen: Seen): void {
    const { maximalIsr = noMembers, partition } = leader ?? {}
    if (maximalIsr === seen.maximalIsr) return
    const before = seen.maximalIsr
    seen.maximalIsr = maximalIsr
    for (const id of maximalIsr) {
      const isNew = !before.includes(id) && partition?.isr.includes(id) === false
      if (isNew) this.onProposed?.(id, brokerId)
    }
  }

  #lookAtDeletions(broker: Broker, replica: Replica, seen: Seen): void {
    const { cleanEndOffset } = replica.log
    this.#lookAtLogStart(broker, seen)
    if (cleanEndOffset === seen.cleanEndOffset) return
    seen.cleanEndOffset = cleanEndOffset
    seen.checker.mustAgree(broker.brokerId, replica)
  }

  #lookAtLogStart(broker: Broker, seen: Seen): void {
    const { replica } = seen
    const { logStartOffset, logEndOffset } = replica.log
    const { cluster } = this.#options
    if (logStartOffset > seen.logEndOffset) seen.checker.skipped(broker.brokerId, logStartOffset)
    seen.logEndOffset = logEndOffset
    if (logStartOffset !== seen.logStartOffset) {
      demand('REP-12', logStartOffset > seen.logStartOffset, () => {
        const fall = `from ${seen.logStartOffset} to ${logStartOffset}`
        return `broker ${broker.brokerId}, ${nameOf(replica)}: the log start fell ${fall}`
      })
      seen.checker.startMoved(broker.brokerId, replica, cluster.node(broker.brokerId).wallMs)
      seen.logStartOffset = logStartOffset
    }
  }

  #checkAnswers(): void {
    const { acks, refusals } = this.#options.ghost
    for (; this.#checkedRefusals < refusals.length; this.#checkedRefusals++) {
      const value = refusals[this.#checkedRefusals]?.value ?? ''
      for (const checker of this.#partitions.values()) checker.refused(value)
    }
    for (; this.#checkedAcks < acks.length; this.#checkedAcks++) {
      const record = acks[this.#checkedAcks]
      if (record === undefined) return
      const checker = this.#partitions.get(`${record.topicId}-${record.partitionIndex}`)
      demand(
        'REP-1',
        checker !== undefined,
        () => `${record.value} was acknowledged in an unknown topic`,
      )
      checker?.acked(record)
    }
  }

  #checkerOf(replica: Replica): PartitionChecker {
    const { topicId, topicName, partitionIndex, config } = replica
    const { ghost, minIsr, clocksAreRight, policiesChange, cluster } = this.#options
    const { scheduler } = cluster.world
    const key = `${topicId}-${partitionIndex}`
    let checker = this.#partitions.get(key)
    if (checker === undefined) {
      if (!this.#firstTopicIds.has(topicName)) this.#firstTopicIds.set(topicName, topicId)
      const isRecreated = this.#firstTopicIds.get(topicName) !== topicId
      checker = new PartitionChecker({
        mayContinue: producerId => isRecreated || producerId < this.#oldProducerIdsEnd,
        name: nameOf(replica),
        topicId,
        partitionIndex,
        ghost,
        coordinators: this.#coordinators,
        hasSentRecords: !isInternalTopic(topicName) && !isQueueTopic(topicName),
        isQueue: config.queueGroup !== undefined,
        minIsr,
        durable: this.#durable,
        nowMs: () => scheduler.nowMs,
        isCompacted: config.isCompacted || policiesChange,
        policiesChange,
        mayTombstoneGo: committedAtMs => {
          const ageMs = scheduler.nowMs - committedAtMs
          return !clocksAreRight || ageMs >= config.deleteRetentionMs
        },
      })
      this.#partitions.set(key, checker)
      this.#coordinators.watch(nameOf(replica), checker)
    }
    return checker
  }

  /**
   * Checks, after all faults have healed, that all replicas are identical up to the log end and
   * contain every committed record.
   */
  checkConverged(): void {
    this.check()
    for (const broker of this.#options.cluster.running) {
      const { offset } = broker.quorum.image.position
      demand('META-1', offset === this.#metadata.newestOffset, () => {
        return `broker ${broker.brokerId} has metadata ${offset} of ${this.#metadata.newestOffset}`
      })
      for (const replica of broker.partitions) {
        const checker = this.#checkerOf(replica)
        const who = `broker ${broker.brokerId}`
        demand('LIV-P3', replica.highWatermark === checker.committedEnd, () => {
          const committed = `high watermark ${replica.highWatermark}, not ${checker.committedEnd}`
          return `${who}, ${nameOf(replica)}: ${committed}`
        })
        checker.mustHaveSeenAll()
        checker.mustHoldCommitted(who, replica)
        checker.mustHoldAnew('STO-1', broker.brokerId)
        const problem = indexProblem(replica)
        demand('STO-4', problem === undefined, () => `${who}, ${nameOf(replica)}: ${problem}`)
        checkDerivedState(who, replica, this.#options.ghost.expiredProducerIds)
      }
    }
    this.#options.ghost.transactions.checkSettled()
  }
}

/** The partition's eligible leader replicas (ELR), according to this broker's metadata. */
function elrOf({ quorum }: Broker, { topicId, partitionIndex }: Replica): readonly number[] {
  return quorum.image.topics.byId(topicId)?.partitions[partitionIndex]?.elr ?? []
}

function nameOf({ topicName, partitionIndex }: Replica): string {
  return `${topicName}-${partitionIndex}`
}
