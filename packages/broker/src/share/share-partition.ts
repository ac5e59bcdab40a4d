// Delivers the records of one partition to one share group, for one leader epoch of this broker.
// `SharePartitionState` makes the decisions. This class reads the log, runs the timers and wakes
// waiting fetches, oldest first. If the topic config `klamm.queue.group` names the group, this
// class also deletes acknowledged and archived records from the log.

import { type BufferOwner, totalBytes } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol'
import type { PartitionLeader } from '../partition/core/partition-leader.ts'
import type { Partition } from '../partition/partition.ts'
import type { Acknowledgement, ShareError } from './core/acknowledgements.ts'
import type { AcquireLimits } from './core/acquisition-plan.ts'
import { noOutcomes, outcomesAfter } from './core/recent-outcomes.ts'
import { type Span, sizeOf } from './core/record-ranges.ts'
import { finishedSpans, type ShareCounts, shareCounts } from './core/share-counts.ts'
import {
  type AcquiredRecords,
  noEvents,
  SharePartitionState,
} from './core/share-partition-state.ts'
import { reducedMaxRecordLocks } from './limits.ts'
import { RecordCopier } from './record-copier.ts'
import { guarded, isShortOfMemory, type ShareContext } from './share-context.ts'
import type { ShareGroup } from './share-group.ts'
import { ShareLogReader } from './share-log-reader.ts'
import { StateStore } from './state-store.ts'

export interface DeliveredRecords {
  readonly acquired: readonly AcquiredRecords[]
  readonly recordCount: number
  readonly chunks: readonly Uint8Array[]
  readonly sizeInBytes: number
}

/**
 * A topic with `klamm.queue.group` deletes its records once that group has consumed them. Each
 * deletion costs a storage transaction, so deletions are at least this many ms apart.
 */
const deletionIntervalMs = 1_000

/**
 * How often to retry loading the share state while a member is fetching and the share coordinator
 * has no state for this partition yet. A copier repeats a failed read at the same interval.
 */
const reloadIntervalMs = 500

export class SharePartition {
  readonly group: ShareGroup
  readonly partition: Partition
  readonly store: StateStore
  readonly events = noEvents()
  outcomes = noOutcomes
  /** The callbacks of waiting fetches, oldest first. Each callback tries to acquire records. */
  readonly parked = new Set<() => void>()
  readonly #context: ShareContext
  readonly #leader: PartitionLeader
  readonly #copiers: Partial<Record<'deadLettering' | 'rescheduling', RecordCopier>> = {}
  readonly #unsubscribe: () => void
  #timer: { readonly atMs: number; readonly timer: Timer } | undefined
  #usedMs: number
  #reloadMs = 0
  #deletionMs = 0
  /**
   * Before the broker deletes consumed records, it asks the share coordinator to confirm that the
   * cached start offset is still valid. This field holds the number of that request.
   */
  #deletionSync: number | undefined
  /** This share partition's contribution to `ShareContext.memory.unfinishedRecords`. */
  #unfinishedRecords = 0
  /** True if the last fetch found no records. The other waiting fetches then need not try. */
  #isExhausted = false
  #isUpdateScheduled = false
  #isClosed = false

  constructor(
    context: ShareContext,
    group: ShareGroup,
    partition: Partition,
    leader: PartitionLeader,
  ) {
    this.group = group
    this.partition = partition
    this.#context = context
    this.#leader = leader
    this.#usedMs = context.clock.monotonicMs()
    this.store = new StateStore(context, {
      key: { groupId: group.id, topicId: partition.topicId, partition: partition.partitionIndex },
      leaderEpoch: leader.leaderEpoch,
      logEndOffset: () => partition.log.logEndOffset,
      needsLease: () => leader.replicaCount > 1,
      events: this.events,
      onChange: () => this.scheduleUpdate(),
    })
    this.#unsubscribe = partition.subscribe('consumer', () => {
      if (partition.leader !== leader) this.close()
      else if (
        this.parked.size > 0 ||
        this.#deletableEnd() > 0 ||
        partition.tier ||
        this.#hasCopies
      )
        this.scheduleUpdate()
    })
  }

  /** Whether a copier may be waiting for a record to be loaded. */
  get #hasCopies(): boolean {
    return Object.values(this.#copiers).some(copier => copier.waitsForLoad)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * Whether the topic config `klamm.queue.group` names this share group. If so, records can be
   * deleted from the log once the group has acknowledged or archived them.
   */
  get isQueue(): boolean {
    const { queueGroup, isJobStore } = this.partition.config
    return queueGroup === this.group.id && !isJobStore
  }

  /** Whether any member is waiting for records or holds acquired records. */
  get isInUse(): boolean {
    const ranges = this.store.state?.ranges ?? []
    return this.parked.size > 0 || ranges.some(range => range.state === 'acquired')
  }

  get incompleteDeadLetters(): number {
    return this.#copiers.deadLettering?.incompleteCopies ?? 0
  }

  /** Whether this share partition is unused since `sinceMs` and can be unloaded without loss. */
  isIdleSince(sinceMs: number): boolean {
    if (this.#usedMs > sinceMs || this.isInUse) return false
    const isStored = this.store.isIdle || this.store.state === undefined
    return isStored && Object.values(this.#copiers).every(copier => copier.isIdle)
  }

  /**
   * Renews the leader's lease to deliver records (`DeliveryLease`) if it has expired and there are
   * records to deliver. In that case, returns the promise of `StateStore.renewLease`.
   */
  renewLeaseIfNeeded(nowMs: number): Promise<void> | undefined {
    const { store } = this
    if (store.state === undefined || store.isFailing || store.mayDeliver(nowMs)) return undefined
    const limit = this.group.rateLimit(this.partition.topicName)
    if (limit?.limiter.allowed(limit.rate, nowMs) === 0) return undefined
    return store.state.canAcquire(this.#inputs()) ? store.renewLease() : undefined
  }

  /** Undefined if there is nothing to deliver now. */
  acquire(
    member: string,
    limits: AcquireLimits,
    owner?: BufferOwner,
  ): DeliveredRecords | undefined {
    const { state } = this.store
    const inputs = this.#inputs(limits.maxSuspicion !== undefined)
    this.#usedMs = inputs.nowMs
    this.#isExhausted = true
    if (state === undefined) this.#reload(inputs.nowMs)
    // Deliver nothing while writes to the share coordinator are failing, because acknowledgements
    // could not be stored.
    if (state === undefined || this.store.isFailing) return undefined
    if (!this.store.mayDeliver(inputs.nowMs)) {
      void this.renewLeaseIfNeeded(inputs.nowMs)
      return undefined
    }
    const { plan, acquired } = state.acquire(member, limits, inputs)
    if (plan.isIncomplete) this.#updateAt(inputs.nowMs)
    if (acquired.length > 0) this.#updateAt(inputs.nowMs + inputs.rules.lockDurationMs)
    // `scheduleUpdate` writes the changes to the share coordinator and also retries waiting
    // fetches. While an earlier write is in flight, the changes cannot be written yet. The retried
    // fetch would then reach this line again, in an endless loop. So skip the call for now. The
    // earlier write calls `scheduleUpdate` when it ends.
    if (state.hasChanges && this.store.isIdle) this.scheduleUpdate()
    // Another client may read on where Klamm's waits for an open transaction.
    const isLeftForOthers =
      plan.hasWithheld ||
      (!this.group.config.isReadCommitted && inputs.log.endOffset < this.partition.highWatermark)
    this.#isExhausted = acquired.length === 0 && limits.atLeastOneBatch && !isLeftForOthers
    if (acquired.length === 0) return undefined
    this.#countMemory()
    const chunks = inputs.log.chunks(plan.batches, owner)
    // If a read failed, this share partition is now closed and `chunks` lacks some of
    // the acquired records. Send nothing in that case. A client that finds no record at an acquired
    // offset acknowledges the offset as a gap. The broker would then never deliver that record
    // again.
    if (this.#isClosed) return undefined
    const sizeInBytes = totalBytes(chunks)
    this.partition.consumed('NONE', sizeInBytes, inputs.nowMs)
    return { acquired, recordCount: plan.recordCount, chunks, sizeInBytes }
  }

  /**
   * Applies the acknowledgements. Returns:
   * - an error, if the acknowledgements are invalid or the share state is not loaded
   * - undefined, if the caller need not wait for a write to the share coordinator
   * - a promise for the error code of that write, in all other cases
   *
   * The promise reports only the first attempt. A failed write is retried in the background.
   */
  acknowledge(
    member: string,
    acknowledgements: readonly Acknowledgement[],
  ): ShareError | Promise<ErrorName> | undefined {
    const { state } = this.store
    if (state === undefined) return notLoadedError
    const inputs = this.#inputs()
    this.#usedMs = inputs.nowMs
    const error = state.acknowledge(member, acknowledgements, inputs)
    if (error === undefined) {
      this.outcomes = outcomesAfter(this.outcomes, acknowledgements, this.#context.clock.wallMs())
    }
    this.scheduleUpdate()
    const mustWait = state.hasChanges && acknowledgements.some(({ type }) => type !== 'renew')
    return error ?? (mustWait ? this.store.nextResult() : undefined)
  }

  timeSkipped(ms: number, renewedSinceMs: number): void {
    this.store.state?.timeSkipped(ms, renewedSinceMs, this.#inputs())
    this.scheduleUpdate()
  }

  /** Call when the member's session ends. */
  release(member: string): void {
    if (this.store.state?.release(member, this.#inputs()) === true) this.scheduleUpdate()
  }

  /**
   * Counts the records by delivery state. If the group has no stored state for this partition yet,
   * all records count as waiting.
   */
  counts(): ShareCounts {
    const inputs = this.#inputs()
    const { nowMs, log } = inputs
    const fresh = { startOffset: log.startOffset, ranges: [] }
    const state =
      this.store.state ?? new SharePartitionState(fresh, log.startOffset, { nowMs, wallMs: 0 })
    return shareCounts(state, inputs)
  }

  finishedSpans(limit: number): readonly Span[] {
    const { state } = this.store
    return state === undefined ? [] : finishedSpans(state, limit)
  }

  /** Call after anything that may give this share partition work. Calls are coalesced. */
  scheduleUpdate(): void {
    if (this.#isUpdateScheduled) return
    this.#isUpdateScheduled = true
    void Promise.resolve().then(this.#update)
  }

  /**
   * Unloads this share partition. Acquisition locks are dropped without counting a delivery
   * attempt, and waiting fetches are woken so that they look up the partition again.
   */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#unsubscribe()
    this.#timer?.timer.cancel()
    this.store.close()
    this.scheduleUpdate()
  }

  readonly #update = (): void => guarded(this.#context, () => this.#runUpdate())()

  #runUpdate(): void {
    this.#isUpdateScheduled = false
    const { state } = this.store
    if (state !== undefined) {
      const inputs = this.#inputs()
      state.advance(inputs)
      this.store.flush()
      this.#updateAt(state.nextDueMs(inputs.nowMs))
      this.#startCopiers(state)
      this.#deleteFinished(inputs.nowMs)
    }
    this.#countMemory()
    this.#isExhausted = false
    for (const retry of [...this.parked]) {
      retry()
      if (this.#isExhausted && !this.store.isClosed) break
    }
  }

  #updateAt(atMs: number): void {
    if (this.#isClosed || atMs >= (this.#timer?.atMs ?? Number.POSITIVE_INFINITY)) return
    const { clock } = this.#context
    this.#timer?.timer.cancel()
    const timer = clock.setTimer(Math.max(0, Math.ceil(atMs - clock.monotonicMs())), () => {
      this.#timer = undefined
      this.scheduleUpdate()
    })
    this.#timer = { atMs, timer }
  }

  #reload(nowMs: number): void {
    if (!this.store.isIdle) return
    if (nowMs >= this.#reloadMs) {
      this.#reloadMs = nowMs + reloadIntervalMs
      this.store.sync()
    }
    this.#updateAt(this.#reloadMs)
  }

  #startCopiers({ ranges }: SharePartitionState): void {
    for (const { state: rangeState, storage } of ranges) {
      if (rangeState !== 'deadLettering' && rangeState !== 'rescheduling') continue
      this.#copiers[rangeState] ??= new RecordCopier(this.#context, {
        rangeState,
        group: this.group,
        partition: this.partition,
        state: () => this.store.state,
        onUnreadable: () => this.#updateAt(this.#context.clock.monotonicMs() + reloadIntervalMs),
        onChange: () => this.scheduleUpdate(),
      })
      if (storage === 'stored') this.#copiers[rangeState].start()
    }
  }

  /** The new log start offset if acknowledged or archived records can be deleted, else 0. */
  #deletableEnd(): number {
    const { config, lastStableOffset, log } = this.partition
    if (this.#isClosed || !this.isQueue || !config.isDeleted) return 0
    const offset = Math.min(this.store.storedStartOffset, lastStableOffset)
    return offset > log.logStartOffset ? offset : 0
  }

  #deleteFinished(nowMs: number): void {
    if (!this.isQueue) this.#deletionSync = undefined
    const offset = this.#deletableEnd()
    if (offset === 0) return
    // Setting `klamm.queue.group` on a topic makes the broker delete the records that the group has
    // consumed. Suppose that the group's offsets were rewound before that config was set. The
    // cached start offset would be too high, and we would delete records that the group must read
    // again. So check the cached state with the share coordinator before the first deletion.
    this.#deletionSync ??= this.store.sync()
    if (!this.store.hasSynced(this.#deletionSync)) return
    if (nowMs < this.#deletionMs) {
      this.#updateAt(this.#deletionMs)
      return
    }
    this.#deletionMs = nowMs + deletionIntervalMs
    this.partition.startAt(this.#leader, offset)
  }

  #countMemory(): void {
    let records = 0
    for (const range of this.store.state?.ranges ?? []) {
      records += sizeOf(range) + Math.floor((range.error?.length ?? 0) / 100)
    }
    this.#context.usage.unfinishedRecords += records - this.#unfinishedRecords
    this.#unfinishedRecords = records
  }

  #inputs(isForKlamm = false) {
    const { clock, random, openedBatches } = this.#context
    const { isReadCommitted, isReadCommittedByKlamm } = this.group.config
    const skipsMore = isForKlamm && isReadCommittedByKlamm && !isReadCommitted
    const config = skipsMore ? { ...this.group.config, isReadCommitted: true } : this.group.config
    const isShort = isShortOfMemory(this.#context)
    const maxRecordLocks = Math.min(config.maxRecordLocks, reducedMaxRecordLocks)
    return {
      // Closing discards what the state has concluded from a failed read. A fetch loads it again.
      log: new ShareLogReader(this.partition, openedBatches, config.isReadCommitted, () =>
        this.close(),
      ),
      rules: isShort ? { ...config, maxRecordLocks } : config,
      isQueue: this.isQueue,
      isForKlamm,
      nowMs: clock.monotonicMs(),
      random,
    }
  }
}

export const notLoadedError: ShareError = {
  error: 'INVALID_RECORD_STATE',
  message: 'this member has acquired no records from the current leader of the partition',
}
