// The leader of one partition during one leader epoch: tracks follower progress, the high watermark
// and the ISR. It does no I/O; its caller appends, flushes and sends requests to the controller.

import { assert } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { EpochCache, EpochEnd } from '../../log/core/epoch-cache.ts'
import { leastCopies } from '../../metadata/image/demotions.ts'
import { FollowerProgress } from './follower-progress.ts'
import {
  type CommittedIsr,
  countedReplicas,
  type IsrProposal,
  IsrState,
  type PartitionState,
  type ProposalError,
  sameMembers,
} from './isr-state.ts'
import type {
  CommitResult,
  LeaderEffect,
  LeaderOptions,
  ReplicaFetch,
  ReplicaFetchResult,
} from './leader-types.ts'
import { divergence, epochEndOnLeader } from './truncation.ts'
import { checkLogOffsets } from './watermarks.ts'

const read: ReplicaFetchResult = { kind: 'read' }

/**
 * Invariants: logStartOffset <= highWatermark <= durableEndOffset <= logEndOffset. The high
 * watermark never decreases, never exceeds the durable end offset of a member of the maximal ISR,
 * and does not advance while the ISR is below min.insync.replicas (KIP-966). At most one ISR
 * proposal is pending at a time.
 *
 * Only one incarnation of a broker may lead in an epoch. After a restart, the caller must not
 * create a leader for an epoch that the broker led before: the broker may have lost unflushed
 * records that followers have, and new records would reuse their offsets in the same epoch.
 */
export class PartitionLeader {
  readonly brokerId: number
  readonly brokerEpoch: number
  readonly leaderEpoch: number
  readonly #leaderEpochStartOffset: number
  readonly #epochs: EpochCache
  readonly #replicaLagTimeMaxMs: number
  readonly #isr: IsrState
  readonly #mayCommit: LeaderOptions['mayCommit']
  readonly #copiesBeforeDeleting: LeaderOptions['copiesBeforeDeleting']
  #neededFrom: number | undefined
  #followers = new Map<number, FollowerProgress>()
  #eligibleBrokers: ReadonlyMap<number, number>
  #demotedBrokers: readonly number[] | undefined
  #minInsyncReplicas: number
  #logStartOffset: number
  #highWatermark: number
  #hasFollowerConsumers = false
  #durableEndOffset: number
  #logEndOffset: number
  #nowMs: number
  #effects: LeaderEffect[] = []

  constructor(options: LeaderOptions) {
    const { partition, offsets, epochs } = options
    checkLogOffsets(offsets)
    const latestEpoch = epochs.latestEpoch
    assert(
      latestEpoch === undefined || latestEpoch < partition.leaderEpoch,
      "a new leader's epoch must have no records yet",
      () => `${latestEpoch} ${partition.leaderEpoch}`,
    )
    this.brokerId = options.brokerId
    this.brokerEpoch = options.brokerEpoch
    this.leaderEpoch = partition.leaderEpoch
    this.#leaderEpochStartOffset = offsets.logEndOffset
    this.#epochs = epochs
    this.#mayCommit = options.mayCommit
    this.#copiesBeforeDeleting = options.copiesBeforeDeleting
    this.#replicaLagTimeMaxMs = options.replicaLagTimeMaxMs
    this.#isr = new IsrState(partition)
    this.#eligibleBrokers = options.eligibleBrokers
    this.#demotedBrokers = options.demotedBrokers
    this.#minInsyncReplicas = options.minInsyncReplicas
    this.#logStartOffset = offsets.logStartOffset
    this.#highWatermark = offsets.highWatermark
    this.#durableEndOffset = offsets.durableEndOffset
    this.#logEndOffset = offsets.logEndOffset
    this.#nowMs = options.nowMs
    this.#assignFollowers()
    this.#advanceHighWatermark()
  }

  /**
   * The offset of the first record in this leader epoch. Earlier records come from earlier leaders.
   */
  get leaderEpochStartOffset(): number {
    return this.#leaderEpochStartOffset
  }

  get partition(): PartitionState {
    return this.#isr.committed
  }

  /**
   * The committed and proposed ISR members, including this broker. The high watermark advances only
   * over records that all of them have.
   */
  get maximalIsr(): readonly number[] {
    return this.#isr.maximal
  }

  get followers(): ReadonlyMap<number, FollowerProgress> {
    return this.#followers
  }

  get logStartOffset(): number {
    return this.#logStartOffset
  }

  /** The end of the records that this replica knows to be committed. Never decreases. */
  get highWatermark(): number {
    return this.#highWatermark
  }

  get durableEndOffset(): number {
    return this.#durableEndOffset
  }

  get logEndOffset(): number {
    return this.#logEndOffset
  }

  /** Returns and clears the effects that have accumulated since the last call. */
  takeEffects(): readonly LeaderEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /**
   * The high watermark to expose to clients. Undefined until all records of earlier leaders are
   * known to be committed: a new leader's high watermark may lag behind the one that clients saw
   * before (KIP-207). Until then ListOffsets returns OFFSET_NOT_AVAILABLE.
   */
  clientHighWatermark(): number | undefined {
    return this.#highWatermark >= this.leaderEpochStartOffset ? this.#highWatermark : undefined
  }

  get replicaCount(): number {
    return this.#isr.committed.replicas.length
  }

  /** min.insync.replicas, or the number of replicas that count toward it when that is smaller. */
  get effectiveMinIsr(): number {
    return Math.min(this.#minInsyncReplicas, countedReplicas(this.#isr.committed))
  }

  /** Whether the committed ISR is large enough for acks=all. */
  get minIsrSatisfied(): boolean {
    return this.#isr.committed.isr.length >= this.effectiveMinIsr
  }

  /** Returns NONE if a batch may be appended, otherwise the error. Call it before appending. */
  appendError(acks: number): 'NONE' | 'NOT_ENOUGH_REPLICAS' {
    return acks === -1 && !this.minIsrSatisfied ? 'NOT_ENOUGH_REPLICAS' : 'NONE'
  }

  /** The status of an acks=all append that ends at `endOffset` (exclusive). */
  commitResult(endOffset: number): CommitResult {
    if (this.#highWatermark < endOffset) return 'waiting'
    return this.minIsrSatisfied ? 'NONE' : 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'
  }

  /**
   * Call after appending. The records up to `logEndOffset` are visible to followers, but may not be
   * flushed yet.
   */
  appended(logEndOffset: number): void {
    assert(logEndOffset >= this.#logEndOffset, "a leader's log must not shrink")
    this.#logEndOffset = logEndOffset
  }

  /** Call after flushing: the records up to `durableEndOffset` would survive a power failure. */
  durable(durableEndOffset: number): void {
    assert(durableEndOffset >= this.#durableEndOffset, 'the durable end offset must not decrease')
    assert(
      durableEndOffset <= this.#logEndOffset,
      'the durable end offset must not exceed the log end offset',
    )
    this.#durableEndOffset = durableEndOffset
    this.#advanceHighWatermark()
  }

  /** Call when retention or DeleteRecords has advanced the log start offset. */
  logStartAdvanced(logStartOffset: number): void {
    assert(logStartOffset >= this.#logStartOffset, 'the log start offset must not decrease')
    assert(logStartOffset <= this.#highWatermark, 'only committed records may be deleted')
    this.#logStartOffset = logStartOffset
  }

  /**
   * For `copiesBeforeDeleting`: call when the log of earlier leaders has been read, and is known to
   * be needed from `neededFrom` on.
   * Later values are ignored, because a replica can join the ISR before they are committed.
   */
  needsLogFrom(neededFrom: number): void {
    this.#neededFrom ??= neededFrom
  }

  /** The end offset of `epoch` in this log; see `epochEndOnLeader`. */
  endOfEpoch(epoch: number): EpochEnd | undefined {
    return epochEndOnLeader(this.#leaderLog(), epoch)
  }

  /**
   * Handles a follower's fetch. If the follower's log matches this log up to `fetchOffset`, the
   * follower durably holds all earlier records, which may advance the high watermark and expand the
   * ISR.
   */
  followerFetched(fetch: ReplicaFetch): ReplicaFetchResult {
    this.#observeTime(fetch.nowMs)
    const error = this.#validateFetch(fetch)
    if (error !== undefined) return { kind: 'error', error }
    const end = divergence(this.#leaderLog(), fetch.lastFetchedEpoch, fetch.fetchOffset)
    if (end === 'unknown') return { kind: 'error', error: 'OFFSET_OUT_OF_RANGE' }
    // The follower's log diverges from this log at `end`, so do not count the fetch as progress.
    if (end !== undefined) return { kind: 'diverging', end }
    if (fetch.fetchOffset > this.#logEndOffset)
      return { kind: 'error', error: 'OFFSET_OUT_OF_RANGE' }
    this.#followers.get(fetch.replicaId)?.fetched({
      brokerEpoch: fetch.brokerEpoch,
      fetchOffset: fetch.fetchOffset,
      logStartOffset: fetch.logStartOffset,
      leaderEndOffset: this.#logEndOffset,
      hasDiskSpace: fetch.hasDiskSpace !== false,
      nowMs: fetch.nowMs,
      isPushed: fetch.isPushed,
    })
    // A follower with a full disk keeps fetching but makes no progress, so check now whether it
    // must be removed from the ISR.
    if (fetch.hasDiskSpace === false) this.#maybeShrinkIsr()
    // Propose the ISR expansion first. As soon as a replica is proposed for the ISR, the high
    // watermark must not advance past the end of that replica's log (KIP-497).
    this.#maybeExpandIsr()
    this.#advanceHighWatermark()
    this.#adoptLogStart(fetch.logStartOffset)
    return read
  }

  /**
   * Advances the log start offset to a follower's, but not beyond the high watermark. A follower's
   * log start offset can be higher than this leader's only because an earlier leader deleted
   * records while this replica was offline. Those records must not reappear. A leader that
   * `copiesBeforeDeleting` decides alone, because after an unclean election it may lack the copies.
   */
  #adoptLogStart(followersStart: number): void {
    const logStartOffset = Math.min(followersStart, this.#highWatermark)
    if (logStartOffset <= this.#logStartOffset || this.#copiesBeforeDeleting?.() === true) return
    this.#logStartOffset = logStartOffset
    this.#effects.push({ kind: 'logStartAdvanced', logStartOffset })
  }

  /** Whether the follower is fully in sync, so that repeating its last fetch would gain nothing. */
  isFollowerIdle(replicaId: number): boolean {
    const follower = this.#followers.get(replicaId)
    return (
      follower?.logEndOffset === this.#logEndOffset &&
      this.#highWatermark === this.#logEndOffset &&
      follower.logStartOffset === this.#logStartOffset &&
      follower.hasDiskSpace &&
      this.#isr.committed.isr.includes(replicaId)
    )
  }

  /** Whether to complete this follower's waiting fetch so that it learns the new high watermark. */
  followerLacksHighWatermark(replicaId: number): boolean {
    const follower = this.#followers.get(replicaId)
    if (follower === undefined || !follower.hasConsumers) return false
    return follower.lastSentHighWatermark < this.#highWatermark
  }

  /** Call when consumers have been redirected to read from this follower (KIP-392). */
  consumersSentTo(replicaId: number): void {
    const follower = this.#followers.get(replicaId)
    if (follower === undefined) return
    follower.hasConsumers = true
    this.#hasFollowerConsumers = true
  }

  /** Whether any follower serves consumers, and so needs each new high watermark immediately. */
  get hasFollowerConsumers(): boolean {
    return this.#hasFollowerConsumers
  }

  /** Stores the high watermark that was sent to the follower (KIP-392). */
  highWatermarkSent(replicaId: number, highWatermark: number): void {
    const follower = this.#followers.get(replicaId)
    if (follower !== undefined) follower.lastSentHighWatermark = highWatermark
  }

  /**
   * The lowest log start offset among the replicas, or -1 until each has reported its offset.
   * DeleteRecords is complete up to this offset (KIP-107). An offline replica is ignored unless it
   * is in the ISR, because an ISR member could become the leader and serve deleted records again.
   */
  lowWatermark(): number {
    let low = this.#logStartOffset
    for (const { brokerId, logStartOffset } of this.#followers.values()) {
      const mayLead = this.#isr.maximal.includes(brokerId)
      if (mayLead || this.#eligibleBrokers.has(brokerId)) low = Math.min(low, logStartOffset)
    }
    return low
  }

  /** Call when the controller has committed the proposed ISR change, or found nothing to change. */
  isrCommitted(answer: CommittedIsr, proposal: IsrProposal): void {
    if (this.#isr.answered(answer, proposal)) this.#changed()
  }

  /**
   * Call when the controller rejected a proposed ISR change or did not respond. Depending on the
   * error, the leader resends the proposal, waits for newer metadata, or withdraws the proposal.
   *
   * Withdrawing is safe even if a duplicate request is still in flight. When the controller rejects
   * a replica as ineligible, it increments the partition epoch, so the duplicate is stale.
   */
  isrProposalFailed(error: ProposalError, proposal: IsrProposal): void {
    const next = this.#isr.refused(error, proposal)
    if (next === 'waiting') return
    if (next === 'withdrawn') this.#advanceHighWatermark()
    else this.#effects.push(next)
  }

  /** Applies a newer partition state from the metadata, in the same leader epoch. */
  controllerUpdate(partition: PartitionState): void {
    assert(
      partition.leaderEpoch === this.leaderEpoch,
      'controllerUpdate() must not change the leader epoch',
    )
    const { isr } = this.#isr.committed
    if (!this.#isr.updated(partition)) return
    for (const id of isr) if (!partition.isr.includes(id)) this.#followers.get(id)?.removedFromIsr()
    this.#changed()
  }

  /** Call when the set of brokers that are eligible for the ISR changes; see `LeaderOptions`. */
  brokersChanged(eligibleBrokers: ReadonlyMap<number, number>, demoted?: readonly number[]): void {
    this.#eligibleBrokers = eligibleBrokers
    this.#demotedBrokers = demoted
    this.#maybeExpandIsr()
    this.#advanceHighWatermark()
  }

  resumeCommits(): void {
    this.#advanceHighWatermark()
  }

  minInsyncReplicasChanged(minInsyncReplicas: number): void {
    this.#minInsyncReplicas = minInsyncReplicas
    this.#advanceHighWatermark()
  }

  /**
   * Proposes to remove ISR members that have not caught up within replica.lag.time.max.ms. Call it
   * at least twice in each such interval.
   */
  tick(nowMs: number): void {
    this.#observeTime(nowMs)
    this.#maybeShrinkIsr()
    this.#advanceHighWatermark()
  }

  #observeTime(nowMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, nowMs)
  }

  #leaderLog() {
    return {
      epochs: this.#epochs,
      leaderEpoch: this.leaderEpoch,
      logEndOffset: this.#logEndOffset,
    }
  }

  #changed(): void {
    this.#assignFollowers()
    // Advance the high watermark before expanding the ISR. Otherwise a slow replica that was just
    // removed could rejoin at once, because it may be exactly at the old high watermark. This order
    // does not shut out healthy replicas, because the high watermark waits for them.
    this.#advanceHighWatermark()
    this.#maybeExpandIsr()
  }

  /** Rebuilds `#followers` from the assignment. Remaining replicas keep their progress. */
  #assignFollowers(): void {
    const { replicas, isr } = this.#isr.committed
    const followers = new Map<number, FollowerProgress>()
    for (const id of replicas) {
      if (id === this.brokerId) continue
      const caughtUpMs = isr.includes(id) ? this.#nowMs : undefined
      followers.set(id, this.#followers.get(id) ?? new FollowerProgress(id, caughtUpMs))
    }
    this.#followers = followers
  }

  #validateFetch(fetch: ReplicaFetch): ErrorName | undefined {
    const { currentLeaderEpoch } = fetch
    if (currentLeaderEpoch >= 0 && currentLeaderEpoch < this.leaderEpoch) {
      return 'FENCED_LEADER_EPOCH'
    }
    if (currentLeaderEpoch > this.leaderEpoch) return 'UNKNOWN_LEADER_EPOCH'
    const follower = this.#followers.get(fetch.replicaId)
    // The follower was added by a reassignment that this broker has not seen yet. It will retry.
    if (follower === undefined) {
      return currentLeaderEpoch < 0 ? 'NOT_LEADER_OR_FOLLOWER' : 'UNKNOWN_LEADER_EPOCH'
    }
    if (fetch.brokerEpoch < follower.brokerEpoch) return 'STALE_BROKER_EPOCH'
    if (fetch.fetchOffset < this.#logStartOffset) return 'OFFSET_OUT_OF_RANGE'
    return this.#validateLogStart(fetch)
  }

  /**
   * After an unclean election, a follower may have deleted records that this leader needs. It
   * must not join the ISR without them, so OFFSET_OUT_OF_RANGE makes it copy the whole log again.
   */
  #validateLogStart({ replicaId, logStartOffset }: ReplicaFetch): ErrorName | undefined {
    if (logStartOffset <= this.#logStartOffset || this.#copiesBeforeDeleting?.() !== true)
      return undefined
    if (this.#isr.maximal.includes(replicaId)) return undefined
    if (this.#neededFrom === undefined) return 'OFFSET_NOT_AVAILABLE'
    return logStartOffset > this.#neededFrom ? 'OFFSET_OUT_OF_RANGE' : undefined
  }

  /**
   * Whether the follower's broker is eligible for the ISR. The broker must be in `#eligibleBrokers`
   * with the same broker epoch that the follower sent in its last fetch (KIP-903).
   */
  #isEligible(follower: FollowerProgress): boolean {
    const registered = this.#eligibleBrokers.get(follower.brokerId)
    return (
      registered !== undefined && registered === follower.brokerEpoch && !this.#isKeptOut(follower)
    )
  }

  /** Whether the follower is demoted, and the ISR is large enough without demoted brokers. */
  #isKeptOut({ brokerId }: FollowerProgress): boolean {
    const demoted = this.#demotedBrokers
    if (demoted === undefined || !demoted.includes(brokerId)) return false
    const others = this.#isr.committed.isr.filter(id => !demoted.includes(id))
    return others.length >= Math.max(this.effectiveMinIsr, leastCopies)
  }

  /**
   * Whether the follower may join the ISR, from which it could be elected at any moment. It must
   * have fetched in this epoch and reached the high watermark. It must also have reached the
   * epoch's start offset, because earlier leaders may have committed records above this leader's
   * high watermark. And it must have deleted the records that this leader has deleted, so that it
   * cannot serve them again.
   */
  #mayJoin(follower: FollowerProgress): boolean {
    return (
      follower.hasFetched &&
      follower.logEndOffset >= this.#highWatermark &&
      follower.logEndOffset >= this.leaderEpochStartOffset &&
      follower.logStartOffset >= this.#logStartOffset &&
      this.#nowMs - follower.lastFetchMs <= this.#replicaLagTimeMaxMs &&
      (follower.hasDiskSpace || this.#isNeededForMinIsr(follower)) &&
      this.#isEligible(follower)
    )
  }

  /**
   * Whether the follower may join the ISR even though its disk is full. It may if the ISR is below
   * min.insync.replicas and the follower already has all records.
   */
  #isNeededForMinIsr(follower: FollowerProgress): boolean {
    return !this.minIsrSatisfied && follower.logEndOffset >= this.#logEndOffset
  }

  #maybeExpandIsr(): void {
    if (this.#isr.pending !== undefined) return
    const { isr } = this.#isr.committed
    let joining: number[] | undefined
    for (const follower of this.#followers.values()) {
      if (isr.includes(follower.brokerId) || !this.#mayJoin(follower)) continue
      joining ??= []
      joining.push(follower.brokerId)
    }
    if (joining !== undefined) this.#propose([...isr, ...joining])
  }

  #maybeShrinkIsr(): void {
    if (this.#isr.pending !== undefined) return
    const { isr } = this.#isr.committed
    const kept = isr.filter(id => {
      const follower = this.#followers.get(id)
      if (follower === undefined) return true
      return follower.isCaughtUp(this.#logEndOffset, this.#nowMs, this.#replicaLagTimeMaxMs)
    })
    if (!sameMembers(kept, isr)) this.#propose(kept)
  }

  #propose(isr: readonly number[]): void {
    const proposal: IsrProposal = {
      kind: 'proposeIsr',
      isr: isr.map(id => ({ brokerId: id, brokerEpoch: this.#epochOf(id) })),
      leaderEpoch: this.leaderEpoch,
      partitionEpoch: this.#isr.committed.partitionEpoch,
      delayMs: 0,
    }
    this.#isr.proposed(proposal)
    this.#effects.push(proposal)
  }

  #epochOf(brokerId: number): number {
    if (brokerId === this.brokerId) return this.brokerEpoch
    return this.#followers.get(brokerId)?.brokerEpoch ?? -1
  }

  /**
   * Commits the records that all current and proposed ISR members have flushed, so that any new
   * leader has them. The high watermark also waits for replicas that are about to join the ISR.
   * They must reach the high watermark to join, and might never do so if it kept advancing.
   */
  #advanceHighWatermark(): void {
    if (!this.minIsrSatisfied) return
    let committed = this.#durableEndOffset
    for (const follower of this.#followers.values()) {
      if (follower.logEndOffset >= committed) continue
      if (this.#isr.maximal.includes(follower.brokerId) || this.#isAboutToJoin(follower)) {
        committed = follower.logEndOffset
      }
    }
    if (committed <= this.#highWatermark || this.#mayCommit?.() === false) return
    assert(committed <= this.#durableEndOffset, 'committed records must be durable locally')
    this.#highWatermark = committed
    this.#effects.push({ kind: 'highWatermarkAdvanced', highWatermark: committed })
  }

  #isAboutToJoin(follower: FollowerProgress): boolean {
    return (
      follower.hasDiskSpace &&
      this.#isEligible(follower) &&
      follower.isCaughtUp(this.#logEndOffset, this.#nowMs, this.#replicaLagTimeMaxMs)
    )
  }
}
