// One replica of a job store. It follows the log, and runs the store while it is the leader. This
// is where the adapters are connected to the store.

import { Notifier, type Timer } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import { sourceTopicOf } from '@klamm/protocol/subscriptions'
import type { Partition } from '../partition/partition.ts'
import { bullmqQueueOf } from './bullmq/core/bullmq-queue.ts'
import { isBullmq } from './bullmq/core/fields.ts'
import { BullmqWaits } from './bullmq/waits.ts'
import { sendEvents } from './events/event-sender.ts'
import { otherTopics } from './forwarding/core/other-topics.ts'
import type { ForwardingServices } from './forwarding/forwarders.ts'
import { ForwardingProgress } from './forwarding/forwarding-progress.ts'
import { TakeOver } from './migration/take-over.ts'
import { klammQueue } from './rules/klamm-queue.ts'
import { ArrivalWaits } from './serving/arrival-waits.ts'
import { ClaimRequests } from './serving/claim-requests.ts'
import { CrashHoldLog } from './serving/crash-hold-log.ts'
import { InboxBarrier } from './serving/inbox-barrier.ts'
import { OutboxSender, type SenderServices } from './serving/outbox-sender.ts'
import { type LeaderOptions, notLeading, StoreLeader } from './serving/store-leader.ts'
import { WatchRequests } from './serving/watch-requests.ts'
import { GroupMembers } from './share-consumers/group-members.ts'
import { ShareBridge } from './share-consumers/share-bridge.ts'
import { type Meta, readMeta } from './state/meta.ts'
import type { StoreRules } from './state/store.ts'
import { TopicFeed } from './subscriptions/topic-feed.ts'
import { Rows } from './table/core/rows.ts'
import type { TableReplica } from './table/table-replica.ts'

export interface ReplicaOptions
  extends Omit<LeaderOptions, 'rules' | 'kindOf' | 'otherTopics'>,
    SenderServices,
    ForwardingServices {
  readonly rules: () => StoreRules
}

export interface Leading {
  readonly leader: StoreLeader
  readonly arrivals: ArrivalWaits
  readonly claims: ClaimRequests
  readonly watches: WatchRequests
  readonly inbox: InboxBarrier
  readonly shares: ShareBridge
  readonly bullmq: BullmqWaits | undefined
}

/** The part of the log that one step applies. */
export const bytesPerStep = 512 * 1024
/** The same for a follower, whose table no request waits for. */
const bytesPerTurn = 16 * 1024
const maxWaitMs = 10_000
/**
 * A follower applies its log when it is this far behind. A new leader applies that in one step.
 * Until then the batches stay in the log's cache, so the time is short for the reason below.
 */
const followerLag = { ms: 200, bytes: bytesPerStep / 2 }
/**
 * A leader keeps committed batches in the log's cache for at least this long while jobs wait, for
 * the claims that read their data. Batches that stay for seconds reach V8's old generation, and
 * cause full garbage collections.
 */
const leaderCacheMs = 100

export class StoreReplica {
  readonly partition: Partition
  readonly table: TableReplica
  readonly #options: ReplicaOptions
  readonly #progress: Notifier
  readonly #unsubscribe: readonly (() => void)[]
  #leading: Leading | undefined
  /** The size of the log at the last step. */
  #steppedBytes: number
  /** What has arrived and is not made up for. A table keeps up with that under any load. */
  #owedBytes = 0
  #lagTimer: Timer | undefined
  /** On a leader: a recent high watermark, and when the batches below it leave the cache. */
  #cached = { offset: 0, untilMs: 0 }
  #isClosed = false

  constructor(options: ReplicaOptions) {
    const { partition, table, clock, wake } = options
    this.partition = partition
    this.table = table
    this.#options = options
    this.#steppedBytes = partition.log.sizeBytes
    this.#progress = new Notifier(clock)
    const onEvent = (): void => {
      const leader = this.#leading?.leader
      if (leader !== undefined) this.#uncacheCommitted(leader)
      if (leader === undefined && this.#mayLag()) {
        this.#lagTimer ??= clock.setTimer(followerLag.ms, wake)
      } else if (leader === undefined || !leader.isLeading || leader.hasNews) wake()
    }
    this.#unsubscribe = [
      partition.subscribe('follower', onEvent),
      partition.subscribe('consumer', onEvent),
    ]
  }

  /** Undefined unless this broker leads the store and has loaded it. */
  get leading(): Leading | undefined {
    return this.#leading?.leader.isLeading === true ? this.#leading : undefined
  }

  /** Waits until the store can serve a request. Rejects with a retriable KafkaError. */
  async whenLeading(isForwarded = false): Promise<Leading> {
    const { clock, wake } = this.#options
    const endMs = clock.monotonicMs() + maxWaitMs
    for (;;) {
      if (this.#isClosed || this.partition.leader === undefined) throw notLeading()
      if (this.leading?.leader[isForwarded ? 'takesForwarded' : 'isReady'] === true)
        return this.leading
      const leftMs = Math.ceil(endMs - clock.monotonicMs())
      if (leftMs <= 0) {
        const message =
          'the job store is still reading its log, is being migrated, or waits for the disk; retry'
        throw new KafkaError('REQUEST_TIMED_OUT', message)
      }
      if (this.leading === undefined) wake()
      await this.#progress.wait(leftMs)
    }
  }

  /** Does a bounded amount of work, and returns it as a number of bytes. */
  step(hasTurn: boolean): number {
    const { table, partition } = this
    this.#lagTimer?.cancel()
    this.#lagTimer = undefined
    const { sizeBytes } = partition.log
    // The deletion of the log must not overtake the table, which would then start again.
    if (sizeBytes < this.#steppedBytes) this.#owedBytes = sizeBytes
    else this.#owedBytes += sizeBytes - this.#steppedBytes
    this.#steppedBytes = partition.log.sizeBytes
    if (this.leading === undefined) this.#stopLeading()
    const bytes = this.#leading === undefined ? table.advance(this.#stepBytes, this.#goOn) : 0
    if (hasTurn) this.#options.pacer.charge(bytes)
    this.#owedBytes = table.isCurrent ? 0 : Math.max(0, this.#owedBytes - bytes)
    // Nothing on a follower reads a batch again once the table has it.
    if (partition.leader === undefined && table.isCurrent)
      partition.log.uncache(partition.log.logEndOffset)
    if (this.#leading === undefined && table.isCurrent) this.#startLeading()
    const leader = this.#leading?.leader
    const mark = leader?.mark
    leader?.step(hasTurn)
    if (leader === undefined && !table.isCurrent && !table.isFull && !table.isLoading) this.#goOn()
    if (leader?.takesForwarded === true || partition.leader === undefined) this.#progress.notify()
    return bytes + (leader?.mark === mark ? 0 : bytesPerStep / 4)
  }

  /** A table from before a repair may have rows that the repairing replica never had. */
  rebuildIfRepaired(): boolean {
    const { table } = this
    if (this.#leading !== undefined) return false
    const repairedFrom = readMeta(new Rows(table.tree))?.repairedFrom ?? 0
    if (repairedFrom > table.builtFrom) {
      table.rebuild(repairedFrom)
      this.#options.wake()
      return true
    }
    return false
  }

  rulesChanged(): void {
    this.leading?.leader.setRules(this.#options.rules())
  }

  close(): void {
    this.#isClosed = true
    this.#lagTimer?.cancel()
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
    this.#stopLeading()
    this.table.close()
    this.#progress.notify()
  }

  readonly #goOn = (): void => {
    if (this.#owedBytes > 0 || this.#isTableAwaited) this.#options.wake()
    else this.#options.wakeInBackground()
  }

  /** Whether this replica leads, or soon will as the preferred leader. */
  get #isTableAwaited(): boolean {
    const { leader, topicId, partitionIndex, brokerId } = this.partition
    if (leader !== undefined) return true
    return this.#options.image().topics.partition(topicId, partitionIndex)?.replicas[0] === brokerId
  }

  get #stepBytes(): number {
    if (this.partition.leader !== undefined) return bytesPerStep
    return Math.min(bytesPerStep, Math.max(bytesPerTurn, this.#owedBytes / 4))
  }

  #uncacheCommitted({ store, hasNews }: StoreLeader): void {
    const { log, highWatermark } = this.partition
    if (store.meta.counts.waiting === 0 && !hasNews) log.uncache(highWatermark)
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs < this.#cached.untilMs) return
    log.uncache(this.#cached.offset)
    this.#cached = { offset: highWatermark, untilMs: nowMs + leaderCacheMs }
  }

  #mayLag(): boolean {
    const { follower, log } = this.partition
    return (
      follower !== undefined && Math.abs(log.sizeBytes - this.#steppedBytes) < followerLag.bytes
    )
  }

  #startLeading(): void {
    const { partition } = this
    if (partition.leader === undefined || this.rebuildIfRepaired()) return
    const kindOf = (meta: Meta) => bullmqQueueOf(meta, partition.config.isBullmqQueue) ?? klammQueue
    const options = { ...this.#options, rules: this.#options.rules(), kindOf, otherTopics }
    const leader = new StoreLeader(options, partition.leader)
    const claims = new ClaimRequests(leader, options.sharedCommits)
    const watches = new WatchRequests(leader)
    const forwarding = new ForwardingProgress(leader, this.#options)
    const members = new GroupMembers(partition.config.queueGroup ?? '', this.#options)
    const shares = new ShareBridge(leader, forwarding, members)
    const sender = new OutboxSender(leader, this.#options, sendEvents)
    const arrivals = new ArrivalWaits(leader)
    // It comes before the claims, which then get the jobs whose keys it has freed.
    if (sourceTopicOf(partition.topicName)) leader.parts.push(new TopicFeed(leader, this.#options))
    leader.parts.push(arrivals, claims, watches, shares, forwarding, sender)
    if (leader.store.meta.upgrade !== undefined)
      leader.parts.push(new TakeOver(leader, forwarding, this.#options))
    const bullmq = isBullmq(leader.store) ? new BullmqWaits(leader) : undefined
    if (bullmq !== undefined) leader.parts.push(bullmq)
    leader.parts.push(new CrashHoldLog(leader.store, options.log))
    const inbox = new InboxBarrier(leader, this.#options)
    this.#leading = { leader, inbox, arrivals, claims, watches, shares, bullmq }
  }

  #stopLeading(): void {
    if (this.#leading === undefined) return
    this.#leading.leader.close()
    this.#leading = undefined
    this.#options.onChanged(undefined)
  }
}
