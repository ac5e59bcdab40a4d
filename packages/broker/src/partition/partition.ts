// One replica on this broker: its log, the state derived from it, and the state machine of its
// current role. It executes the state machines' decisions and makes none itself.

import { assert, type BufferOwner } from '@klamm/base'
import { type Clock, type Logger, StorageError } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol/errors'
import type { TopicConfig } from '../config/topic-config.ts'
import type { EpochEnd } from '../log/core/epoch-cache.ts'
import type { ReplicaLog } from '../log/replica-log.ts'
import type { PartitionImage, Tier } from '../metadata/index.ts'
import type { TopicTraffic } from '../metrics/topic-traffic.ts'
import type { DiskMonitor } from '../storage/disk/disk-monitor.ts'
import type { Appender } from '../storage/disk/disk-space.ts'
import type { CachedRead, Loaded, ReadRequest, ReadResult } from '../storage/segments/store-api.ts'
import type { IsrProposal } from './core/isr-state.ts'
import { PartitionFollower } from './core/partition-follower.ts'
import { PartitionLeader } from './core/partition-leader.ts'
import { expectsConsumers, type ReadableLog } from './core/readable-log.ts'
import { epochEndOnLeader } from './core/truncation.ts'
import type { LogOffsets } from './core/watermarks.ts'
import type { DeletedTopics } from './deleted-topics.ts'
import { type BackupHooks, PartitionHooks } from './hooks.ts'
import { IdleFetches } from './idle-fetches.ts'
import { OffsetWaiters } from './offset-waiters.ts'
import { logIdOf } from './replica-id.ts'

export interface PartitionOptions {
  readonly topicId: string
  readonly topicName: string
  readonly partitionIndex: number
  readonly deletedTopics?: DeletedTopics
  readonly brokerId: number
  readonly log: ReplicaLog
  readonly config: TopicConfig
  readonly clock: Clock
  readonly logger: Logger
  readonly replicaLagTimeMaxMs: number
  /** Shared by all local partitions of the topic. */
  readonly traffic: TopicTraffic
  /** Returns an error message for clients if the disk is too full or too slow; else undefined. */
  readonly diskRejection: DiskMonitor['rejection']
  /** Sends an AlterPartition request and passes the response to `leader`. */
  readonly propose: (partition: Partition, leader: PartitionLeader, proposal: IsrProposal) => void
  /** Called when the role, an offset or a follower's progress may have changed. */
  readonly onChange?: (partition: Partition) => void
  readonly backup?: BackupHooks<Partition> | undefined
  /** Called when a read finds corrupt data. The log must no longer be served. */
  readonly onCorruption: (partition: Partition, error: StorageError) => void
}

/** The broker metadata that leaders need. */
export interface BrokersView {
  /** Epoch of this incarnation of this broker. */
  readonly brokerEpoch: number
  readonly eligible: ReadonlyMap<number, number>
  readonly demoted?: readonly number[]
}

/** The callback of `whenCommitted`, `whenDurable` and `whenDeleted`. */
export type Completion = (error: ErrorName) => void

/** Wakes a waiting fetch. If `hasNews` is true, the fetch should respond even without records. */
export type Wake = (hasNews: boolean) => void

export class Partition {
  readonly topicId: string
  readonly topicName: string
  readonly partitionIndex: number
  /** The key by which fetchers look up this replica; see `FollowedPartition`. */
  readonly key: string
  readonly log: ReplicaLog
  readonly traffic: TopicTraffic
  readonly hooks = new PartitionHooks()
  readonly idleFetches: IdleFetches
  readonly #options: PartitionOptions
  #config: TopicConfig
  #tier: Tier | undefined
  #leader: PartitionLeader | undefined
  #follower: PartitionFollower | undefined
  /** Kept when the replica switches between leader and follower. */
  #highWatermark: number
  readonly #committed = new OffsetWaiters()
  readonly #durable = new OffsetWaiters()
  /** Requests waiting until records are deleted on all live replicas. */
  readonly #deleted = new OffsetWaiters()
  /** Waiting follower fetches: woken by every append, and when the log start offset advances. */
  #followersWaiting: Set<Wake> | undefined
  /** Waiting consumer fetches: woken when the high watermark or last stable offset advances. */
  #consumersWaiting: Set<Wake> | undefined
  /** Whether all replicas are in the ISR according to the metadata. Used only on a follower. */
  #isFullyReplicated = false
  /** On a follower: whether it is in the ISR according to the metadata. */
  isInIsr = false
  #onLoad: (() => void) | undefined
  #consumedMs = Number.NEGATIVE_INFINITY

  constructor(options: PartitionOptions) {
    this.topicId = options.topicId
    this.topicName = options.topicName
    this.partitionIndex = options.partitionIndex
    this.key = logIdOf(options)
    this.log = options.log
    this.traffic = options.traffic
    this.idleFetches = new IdleFetches(options.traffic)
    this.#options = options
    this.#config = options.config
    // No records are known to be committed until a leader provides a high watermark.
    this.#highWatermark = options.log.logStartOffset
    this.log.onDurable(end => this.#becameDurable(end))
  }

  /** The broker that this replica is on. */
  get brokerId(): number {
    return this.#options.brokerId
  }

  get config(): TopicConfig {
    return this.#config
  }

  /**
   * Whether a producer that is unknown to this log could have written to the partition in the past.
   * Writes to a deleted topic of the same name count too.
   */
  mayHaveLostProducer(producerId: number): boolean {
    if (this.log.logEndOffset > 0) return true
    return this.#options.deletedTopics?.mayHaveHadProducer(this.topicName, producerId) === true
  }

  /** The leader state machine, while this broker leads the partition. */
  get leader(): PartitionLeader | undefined {
    return this.#leader
  }

  get follower(): PartitionFollower | undefined {
    return this.#follower
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  get tier(): Tier | undefined {
    return this.#tier
  }

  /** The log start offset as clients see it. Below `log.logStartOffset`, records are remote. */
  get startOffset(): number {
    const tier = this.#tier
    const { logStartOffset } = this.log
    if (tier === undefined) return logStartOffset
    const { startOffset, endOffset } = tier
    return startOffset < endOffset ? startOffset : Math.max(startOffset, logStartOffset)
  }

  /** The end offset for read_committed consumers. */
  get lastStableOffset(): number {
    const { transactions, logStartOffset } = this.log
    return transactions.lastStableOffset(logStartOffset, this.#highWatermark)
  }

  /** How long the oldest open transaction has been open on this replica, in ms; 0 if none is. */
  get oldestTransactionMs(): number {
    const { oldestOpenedMs } = this.log.transactions
    return oldestOpenedMs === undefined ? 0 : this.#options.clock.wallMs() - oldestOpenedMs
  }

  /** Whether every assigned replica is in the ISR, and so has all committed records. */
  get isFullyReplicated(): boolean {
    // The leader state machine learns of an ISR change before this broker's metadata does.
    const state = this.#leader?.partition
    return state === undefined ? this.#isFullyReplicated : state.isr.length >= state.replicas.length
  }

  /**
   * Whether every fetch of a consumer must reach this replica. The consumer is then not sent to a
   * follower, and its fetch session does not skip the partition while it is idle.
   */
  get mustSeeEveryFetch(): boolean {
    return this.hooks.onConsumer !== undefined
  }

  /** An error message for clients if the disk is too full or too slow; otherwise undefined. */
  diskRejection(appender: Appender): string | undefined {
    return this.#options.diskRejection(appender)
  }

  /** The state needed to serve reads; undefined if this replica neither leads nor follows. */
  readable(): ReadableLog | undefined {
    const leaderEpoch = this.#leader?.leaderEpoch ?? this.#follower?.leaderEpoch
    if (leaderEpoch === undefined) return undefined
    return {
      isLeader: this.#leader !== undefined,
      leaderEpoch,
      logStartOffset: this.log.logStartOffset,
      tierStartOffset: this.#tier && this.startOffset,
      lastStableOffset: this.lastStableOffset,
      highWatermark: this.#highWatermark,
      logEndOffset: this.log.logEndOffset,
    }
  }

  /** Becomes the leader, or applies an ISR change in the current leader epoch. */
  lead(partition: PartitionImage, brokers: BrokersView): void {
    const { leader: current } = this
    if (current !== undefined && current.leaderEpoch === partition.leaderEpoch) {
      current.controllerUpdate(partition)
      this.#applyLeaderEffects(current)
      this.#setTier(partition.tier)
      return
    }
    if (current !== undefined && current.leaderEpoch > partition.leaderEpoch) return
    this.#leaveRole('NOT_LEADER_OR_FOLLOWER')
    this.#setTier(partition.tier)
    if (partition.tier !== undefined) this.#startAfter(partition.tier)
    // Start from the checkpointed high watermark. Otherwise nothing would be readable after a
    // restart, for as long as the ISR is too small for the high watermark to advance.
    this.#highWatermark = Math.max(this.#highWatermark, this.log.checkpointedHighWatermark)
    const { clock, brokerId, replicaLagTimeMaxMs, logger, backup } = this.#options
    const leader = new PartitionLeader({
      brokerId,
      brokerEpoch: brokers.brokerEpoch,
      partition,
      eligibleBrokers: brokers.eligible,
      demotedBrokers: brokers.demoted,
      minInsyncReplicas: this.#config.minInsyncReplicas,
      replicaLagTimeMaxMs,
      offsets: this.#offsets(),
      epochs: this.log.epochs,
      nowMs: clock.monotonicMs(),
      mayCommit: backup && (() => backup.mayCommit(this)),
      copiesBeforeDeleting: () => this.config.copiesBeforeDeleting,
    })
    this.#leader = leader
    backup?.changed(this)
    logger.debug('became partition leader', { ...this.#logFields(), epoch: leader.leaderEpoch })
    this.#applyLeaderEffects(leader)
  }

  /** Becomes a follower. Returns true if the leader epoch is new. */
  follow(partition: PartitionImage): boolean {
    const { leaderEpoch, isr, elr, leaderRecoveryState } = partition
    this.#isFullyReplicated = isr.length >= partition.replicas.length
    this.isInIsr = isr.includes(this.#options.brokerId)
    if (this.#leader === undefined) this.#setTier(partition.tier)
    if (this.#follower !== undefined && this.#follower.leaderEpoch >= leaderEpoch) return false
    if (this.#leader !== undefined && this.#leader.leaderEpoch >= leaderEpoch) return false
    this.#leaveRole('NOT_LEADER_OR_FOLLOWER')
    this.#setTier(partition.tier)
    // After an unclean election, followers must truncate committed records that the new leader
    // lacks. The `recovering` state signals this, but a replica that was down can miss that state.
    // Such a replica is outside the ISR and ELR, so always let those replicas truncate. This is
    // safe, because ISR and ELR members have every record that is still committed.
    const isInIsrOrElr = [...isr, ...elr].includes(this.#options.brokerId)
    this.#follower = new PartitionFollower({
      leaderEpoch,
      offsets: this.#offsets(),
      epochs: this.log.epochs,
      firstOpenOffset: () => this.log.transactions.firstOpenOffset,
      // A full disk takes no copies, and only the deletion can free it.
      awaitsReplacements: () =>
        this.config.copiesBeforeDeleting && this.diskRejection('follower') === undefined,
      lossIsAccepted: leaderRecoveryState === 'recovering' || !isInIsrOrElr,
    })
    return true
  }

  /** Call when the partition has no leader, or before this replica is removed. */
  stop(error: ErrorName): void {
    this.#isFullyReplicated = false
    this.#leaveRole(error)
  }

  configChanged(config: TopicConfig): void {
    this.#config = config
    const leader = this.#leader
    if (leader === undefined) return
    leader.minInsyncReplicasChanged(config.minInsyncReplicas)
    this.#applyLeaderEffects(leader)
  }

  brokersChanged({ eligible, demoted }: BrokersView): void {
    const leader = this.#leader
    if (leader === undefined) return
    leader.brokersChanged(eligible, demoted)
    this.#applyLeaderEffects(leader)
  }

  /** Advances the high watermark after a backup has held it. */
  resumeCommits(): void {
    const leader = this.#leader
    if (leader === undefined) return
    leader.resumeCommits()
    this.#applyLeaderEffects(leader)
  }

  tick(nowMs: number): void {
    this.#committed.trim()
    this.#durable.trim()
    this.#deleted.trim()
    const leader = this.#leader
    if (leader === undefined) return
    leader.tick(nowMs)
    this.#applyLeaderEffects(leader)
  }

  /** Checkpoints the high watermark in the store. */
  checkpoint(): void {
    const { durableEndOffset, checkpointedHighWatermark } = this.log
    const known = Math.max(this.#highWatermark, checkpointedHighWatermark)
    this.log.checkpointHighWatermark(Math.min(known, durableEndOffset))
  }

  /** Like `LogLoader.loaded`. As with `RemoteLog.blockAt`, a load wakes the subscribers. */
  loaded(request: ReadRequest): Loaded {
    return this.log.loader.loaded(request, this.#wakeSubscribers)
  }

  get #wakeSubscribers(): () => void {
    this.#onLoad ??= () => {
      wake(this.#followersWaiting)
      wake(this.#consumersWaiting)
    }
    return this.#onLoad
  }

  /**
   * Like `read`, for `PartitionLog.readCached`. By default, a load wakes the subscribers. Returns
   * undefined also if no file descriptor is free, and the replica then stays online.
   */
  readCached(
    request: ReadRequest,
    owner: BufferOwner,
    onLoad: () => void = this.#wakeSubscribers,
  ): CachedRead | undefined {
    try {
      return this.log.readCached(request, owner, onLoad)
    } catch (error) {
      if (error instanceof StorageError && error.code === 'busy') return undefined
      return this.#readFailed(error)
    }
  }

  /**
   * Reads whole batches; see PartitionLog. Returns undefined if the log is corrupt: the replica is
   * then offline, and the caller should respond with KAFKA_STORAGE_ERROR. Throws if no file
   * descriptor is free; see `unlessBusy`.
   */
  read(
    fromOffset: number,
    maxBytes: number,
    endOffset: number,
    minOneBatch: boolean,
    owner?: BufferOwner,
  ): ReadResult | undefined {
    try {
      return this.log.read(fromOffset, maxBytes, endOffset, minOneBatch, owner)
    } catch (error) {
      return this.#readFailed(error)
    }
  }

  #readFailed(error: unknown): undefined {
    if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
    this.corrupted(error)
  }

  /** Takes the replica offline, because its log is damaged. */
  corrupted(error: StorageError): void {
    this.#options.onCorruption(this, error)
  }

  /** Records a fetch response sent to a consumer. */
  consumed(error: ErrorName, sizeInBytes: number, nowMs: number): void {
    this.#consumedMs = nowMs
    this.hooks.onConsumer?.()
    this.traffic.fetched(error, sizeInBytes)
  }

  /** Executes the leader state machine's effects. Call it after every input to that machine. */
  performLeader(leader: PartitionLeader): void {
    if (leader === this.#leader) this.#applyLeaderEffects(leader)
  }

  /** Call after the leader appends. Wakes waiting follower fetches. */
  leaderAppended(leader: PartitionLeader): void {
    leader.appended(this.log.logEndOffset)
    this.#options.onChange?.(this)
    this.idleFetches.checkFollowers(leader)
    wake(this.#followersWaiting)
  }

  /**
   * Advances the log start offset to `offset`, which must not exceed the high watermark, and wakes
   * the followers' fetches so that they advance theirs too. A backup may delay that, unless a
   * client waits for it.
   */
  startAt(leader: PartitionLeader, offset: number, isAwaited = false): void {
    if (offset <= this.log.logStartOffset) return
    if (!isAwaited && this.hooks.pin?.defers(offset) === true) return
    leader.logStartAdvanced(offset)
    this.#advanceStart(offset)
    this.idleFetches.checkFollowers(leader)
    wake(this.#followersWaiting, true)
  }

  /** Call when remote records have been loaded, or may be tried again. */
  remoteLoaded(): void {
    wake(this.#consumersWaiting)
  }

  /** Executes the follower state machine's effects. Call it after every input to that machine. */
  performFollower(follower: PartitionFollower): void {
    if (follower !== this.#follower) return
    this.#options.onChange?.(this)
    for (const effect of follower.takeEffects()) {
      if (effect.kind === 'highWatermarkAdvanced') this.#setHighWatermark(effect.highWatermark)
      else this.#advanceStart(effect.logStartOffset)
    }
    // The high watermark may have decreased if an unclean election caused a truncation.
    if (this.#highWatermark !== follower.highWatermark) this.idleFetches.wakeConsumers()
    this.#highWatermark = follower.highWatermark
  }

  /** The end offset of `epoch` in this log (OffsetForLeaderEpoch); undefined if unknown. */
  endOfEpoch(epoch: number): EpochEnd | undefined {
    const leaderEpoch = this.#leader?.leaderEpoch ?? -1
    const { epochs, logEndOffset } = this.log
    return epochEndOnLeader({ epochs, leaderEpoch, logEndOffset }, epoch)
  }

  /**
   * Calls `answer` when all records before `endOffset` are committed and may be acknowledged, or
   * with an error if that cannot happen on this broker. Returns a function that cancels the wait.
   */
  whenCommitted(endOffset: number, answer: Completion): () => void {
    const leader = this.#leader
    const settle = (error: ErrorName): void => {
      if (error !== 'NONE' || leader === undefined) {
        answer(error)
        return
      }
      const result = leader.commitResult(endOffset)
      assert(result !== 'waiting', 'commit wait ended before the records were committed')
      answer(result)
    }
    if (leader === undefined) settle('NOT_LEADER_OR_FOLLOWER')
    else if (this.#highWatermark >= endOffset) settle('NONE')
    else return this.#committed.add(endOffset, settle)
    return () => undefined
  }

  /** Calls `answer` when all records before `endOffset` are durable on this broker. */
  whenDurable(endOffset: number, answer: Completion): () => void {
    if (this.log.durableEndOffset < endOffset) return this.#durable.add(endOffset, answer)
    answer('NONE')
    return () => undefined
  }

  /**
   * Calls `answer` once every replica that could become leader has durably deleted the records
   * before `offset`. Keeps waiting while the ISR is below min.insync.replicas. In that state, an
   * offline replica in the ELR could be elected, and may still have the records (KIP-966).
   */
  whenDeleted(offset: number, answer: Completion): () => void {
    if (this.#leader === undefined) {
      answer('NOT_LEADER_OR_FOLLOWER')
      return () => undefined
    }
    const giveUp = this.#deleted.add(offset, answer)
    this.#completeDeletes(this.#leader)
    return giveUp
  }

  /** Calls `run` on every event that may give a waiting fetch more data. */
  subscribe(who: 'follower' | 'consumer', run: Wake): () => void {
    const waiting =
      (who === 'follower' ? this.#followersWaiting : this.#consumersWaiting) ?? new Set()
    if (who === 'follower') this.#followersWaiting = waiting
    else this.#consumersWaiting = waiting
    waiting.add(run)
    if (who === 'consumer') this.hooks.onConsumer?.()
    return () => waiting.delete(run)
  }

  #setTier(tier: Tier | undefined): void {
    if (tier === this.#tier) return
    this.#tier = tier
    this.idleFetches.wakeConsumers()
    const leader = this.#leader
    if (leader === undefined) return
    this.#options.backup?.changed(this)
    if (tier !== undefined) this.startAt(leader, tier.endOffset)
  }

  /**
   * Makes a new leader's log begin where the tier ends. The tier's records are never replaced, so a
   * log that lacks them, after an unclean election, is emptied.
   */
  #startAfter({ endOffset, lastEpoch }: Tier): void {
    const { log } = this
    if (log.logStartOffset >= endOffset) return
    const matches = lastEpoch === -1 || log.epochs.epochAt(endOffset - 1) === lastEpoch
    if (log.durableEndOffset >= endOffset && matches) {
      log.advanceStart(endOffset)
    } else {
      // The store reports a failed write itself.
      log.restart(endOffset).catch(() => undefined)
      this.#highWatermark = endOffset
    }
    this.#highWatermark = Math.max(this.#highWatermark, endOffset)
  }

  #becameDurable(durableEndOffset: number): void {
    const leader = this.#leader
    const follower = this.#follower
    if (leader !== undefined) {
      leader.durable(durableEndOffset)
      this.#applyLeaderEffects(leader)
    } else if (follower?.mayBecomeDurable(durableEndOffset)) {
      follower.durable(durableEndOffset)
      this.performFollower(follower)
    }
    this.#options.onChange?.(this)
    this.#durable.reached(durableEndOffset)
  }

  #applyLeaderEffects(leader: PartitionLeader): void {
    this.#options.onChange?.(this)
    for (const effect of leader.takeEffects()) {
      if (effect.kind === 'highWatermarkAdvanced') {
        this.#options.backup?.changed(this)
        this.#setHighWatermark(effect.highWatermark)
        if (leader.hasFollowerConsumers) wake(this.#followersWaiting)
      } else if (effect.kind === 'logStartAdvanced') this.#advanceStart(effect.logStartOffset)
      else this.#options.propose(this, leader, effect)
    }
    this.idleFetches.checkFollowers(leader)
    this.#completeDeletes(leader)
  }

  #completeDeletes(leader: PartitionLeader): void {
    if (this.#deleted.size === 0 || !leader.minIsrSatisfied) return
    this.#deleted.reached(Math.min(leader.lowWatermark(), this.log.durableStartOffset))
  }

  #advanceStart(offset: number): void {
    const { lastStableOffset } = this
    this.log.advanceStart(offset)
    if (this.#leader !== undefined) this.#options.backup?.changed(this)
    this.idleFetches.wakeConsumers()
    if (this.lastStableOffset > lastStableOffset) wake(this.#consumersWaiting)
  }

  #setHighWatermark(highWatermark: number): void {
    this.#highWatermark = highWatermark
    this.log.transactions.committed(highWatermark)
    const nowMs = this.#options.clock.monotonicMs()
    if (this.idleFetches.wakeConsumers()) this.#consumedMs = nowMs
    const unreadMs = nowMs - this.#consumedMs
    // Drop the records below the high watermark from the cache, unless a consumer is likely to read
    // them soon. Followers in the ISR already have them. Other followers read from disk.
    if (!expectsConsumers(this.#consumersWaiting?.size ?? 0, unreadMs))
      this.log.uncache(highWatermark)
    this.#committed.reached(highWatermark)
    wake(this.#consumersWaiting)
  }

  #leaveRole(error: ErrorName): void {
    this.#options.onChange?.(this)
    this.#leader = undefined
    this.#follower = undefined
    // The log may have been truncated below the high watermark, or reset to an offset above it.
    const { logStartOffset, logEndOffset } = this.log
    this.#highWatermark = Math.min(Math.max(this.#highWatermark, logStartOffset), logEndOffset)
    this.#committed.fail(error)
    this.#durable.fail(error)
    this.#deleted.fail(error)
    this.idleFetches.checkFollowers(undefined)
    this.idleFetches.wakeConsumers()
    wake(this.#followersWaiting)
    wake(this.#consumersWaiting)
  }

  #offsets(): LogOffsets {
    const { logStartOffset, logEndOffset } = this.log
    // The log start offset can point into a batch that is not flushed yet. In that case,
    // `log.durableEndOffset` is below the log start offset and must be raised.
    const durableEndOffset = Math.max(this.log.durableEndOffset, logStartOffset)
    return { logStartOffset, highWatermark: this.#highWatermark, durableEndOffset, logEndOffset }
  }

  #logFields() {
    return { topic: this.topicName, partition: this.partitionIndex }
  }
}

/** Iterates over a copy, because a callback may subscribe or unsubscribe. */
function wake(waiting: ReadonlySet<Wake> | undefined, hasNews = false): void {
  if (waiting === undefined || waiting.size === 0) return
  for (const run of [...waiting]) run(hasNews)
}
