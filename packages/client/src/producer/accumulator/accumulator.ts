// Holds a producer's records from `send` until they are acknowledged. The accumulator batches them
// per partition, decides when to send each batch and to which broker, and enforces the memory limit
// and the deadlines. It does no I/O and reads no clock; the producer's sender drives it.

import { type BackoffOptions, backoffMs, type Random } from '@klamm/base'
import { Batch, type BatchSettings, type ProducerIdentity, type RecordSink } from './batch.ts'
import { halvesOf, othersOf, type Sinks, subBatchOf } from './batch-splitting.ts'
import {
  type BatchResponse,
  type Failure,
  isBeforeAppend,
  needsMetadataRefresh,
  reactionTo,
  transactionBackoff,
} from './error-actions.ts'
import { Memory } from './memory.ts'
import { type MoveRules, targetOf } from './moving.ts'
import { PartitionQueue, type SendRules } from './partition-queue.ts'
import { renumberingFailure } from './renumbering.ts'
import {
  type LeaderView,
  type RequestBatches,
  RequestGrouper,
  type RequestLimits,
} from './request-grouper.ts'
import type { Settlement } from './settlement.ts'
import { timeoutCause } from './timeout-cause.ts'

export interface AccumulatorOptions<S extends RecordSink, T> extends RequestLimits {
  readonly sinks: Sinks<S, T>
  readonly random: Random
  readonly lingerMs: number
  readonly lingersWhenIdle: boolean
  readonly batchBytes: number
  readonly maxBufferedBytes: number
  readonly retry: BackoffOptions
  /** Undefined if all records stay in their partitions. */
  readonly moves?: MoveRules<T> | undefined
  /** For a transactional producer: whether the partition's batches may be sent now. */
  readonly admits?: ((partition: PartitionQueue<S, T>) => boolean) | undefined
  /**
   * For a transactional producer: called when the coordinator no longer knows a batch's producer
   * id. Returns whether the batch should wait for a new id.
   */
  readonly forgotten?: ((sender: ProducerIdentity | undefined) => boolean) | undefined
}

/**
 * Records whose deadlines differ by more than this many ms do not share a batch, because a batch
 * expires as a whole at the deadline of its oldest record.
 */
const maxAgeDifferenceMs = 1_000

export class Accumulator<S extends RecordSink, T> {
  readonly #options: AccumulatorOptions<S, T>
  readonly #queues = new Map<string, PartitionQueue<S, T>[]>()
  /** The non-empty partition queues, ordered so that the most recently drained queue comes last. */
  readonly #active = new Set<PartitionQueue<S, T>>()
  readonly #requestGrouper: RequestGrouper<S, T>
  readonly #memory: Memory
  readonly #leaderless = new Set<string>()
  #settlements: Settlement<S, T>[] = []
  #identity: ProducerIdentity | undefined
  #wantsIdentity = false
  #recordCount = 0
  /** The last failure to obtain a producer id. */
  #identityFailure: Failure | undefined
  #wakeAtMs = Number.POSITIVE_INFINITY

  constructor(options: AccumulatorOptions<S, T>) {
    this.#options = options
    this.#requestGrouper = new RequestGrouper(options)
    this.#memory = new Memory(options.maxBufferedBytes)
  }

  /** The memory held by all batches that are queued or in flight. */
  get bufferedBytes(): number {
    return this.#memory.usedBytes
  }

  /** True if no batch is queued or in flight. */
  get isEmpty(): boolean {
    return this.#active.size === 0
  }

  /** True if the last `drain` held back a batch for lack of a producer id. */
  get wantsIdentity(): boolean {
    return this.#wantsIdentity
  }

  /** When to call `drain` again if nothing else happens; Infinity for never. */
  get wakeAtMs(): number {
    return this.#wakeAtMs
  }

  /** Returns the partition's queue, which is the same object for the producer's lifetime. */
  queue(topic: string, partition: number): PartitionQueue<S, T> {
    const queues = this.#queues.getOrInsert(topic, [])
    const existing = queues[partition]
    if (existing !== undefined) return existing
    const queue = new PartitionQueue<S, T>(topic, partition, this.#options.batchBytes)
    queues[partition] = queue
    return queue
  }

  /**
   * Returns the batch to which the partition's next record should be appended. The caller must call
   * `written()` right after appending. Returns undefined if the producer's buffer is full; an empty
   * buffer accepts a record of any size. `deadlineMs` is the record's delivery deadline.
   */
  batchFor(
    queue: PartitionQueue<S, T>,
    recordBytes: number,
    record: {
      readonly settings: BatchSettings
      readonly isIdempotent: boolean
      readonly deadlineMs: number
    },
    nowMs: number,
  ): Batch<S, T> | undefined {
    const { lingerMs } = this.#options
    const leastDeadlineMs = record.deadlineMs - Math.max(lingerMs, maxAgeDifferenceMs)
    const open = queue.openFor(recordBytes, record.settings, leastDeadlineMs)
    const growthBytes = open?.sink.growthFor(recordBytes) ?? recordBytes
    if (!this.#memory.hasCapacity(growthBytes)) return undefined
    if (open !== undefined) return open
    const likelyBytes = Math.min(queue.lastBatchBytes, queue.maxBatchBytes)
    const sink = this.#options.sinks.open(this.#memory.initialCapacity(likelyBytes, recordBytes))
    const batch = new Batch<S, T>(sink, {
      settings: record.settings,
      isIdempotent: record.isIdempotent,
      createdAtMs: nowMs,
      deadlineMs: record.deadlineMs,
    })
    queue.push(batch)
    this.#active.add(queue)
    return batch
  }

  /**
   * Accounts for a record that was appended to the batch's buffer. `owner` represents the `send()`
   * call that the record came from, and `place` is the record's index among that call's messages.
   */
  written(queue: PartitionQueue<S, T>, batch: Batch<S, T>, owner: T, place: number): void {
    batch.add(owner, place)
    queue.lastRecord = batch.lastRecord = ++this.#recordCount
    batch.firstRecord ||= batch.lastRecord
    batch.isMovable ||= this.#options.moves?.mayMove(owner, place) === true
    this.#memory.count(batch)
    if (batch.sink.sizeInBytes >= queue.maxBatchBytes) batch.state = 'closed'
  }

  /**
   * Fails batches that have passed their deadline, then returns the batches to send now, grouped by
   * Produce request. If there is nothing to send, call this method again at `wakeAtMs`.
   */
  drain(nowMs: number, leaders: LeaderView, isUrgent: boolean): RequestBatches<S, T>[] {
    this.#giveUpOverdue(nowMs, leaders)
    const { lingerMs, lingersWhenIdle, maxInFlight } = this.#options
    const identity = this.#identity
    const rules: SendRules = { lingerMs, lingersWhenIdle, isUrgent, maxInFlight, identity }
    const shipments: RequestBatches<S, T>[] = []
    const served: PartitionQueue<S, T>[] = []
    this.#wakeAtMs = Number.POSITIVE_INFINITY
    // Reset the flag and recompute it below, because the batches that needed a producer id may have
    // expired.
    this.#wantsIdentity = false
    for (const queue of this.#active) {
      if (this.#addToRequest(queue, rules, nowMs, leaders, shipments)) served.push(queue)
      this.#wakeAtMs = Math.min(this.#wakeAtMs, queue.wakeAtMs(nowMs, lingerMs))
    }
    for (const queue of served) {
      this.#active.delete(queue)
      this.#active.add(queue)
    }
    return shipments
  }

  /** Frees a Produce request's in-flight slot once the request has succeeded or failed. */
  requestDone(shipment: RequestBatches<S, T>, mutedUntilMs = 0): void {
    this.#requestGrouper.done(shipment, mutedUntilMs)
  }

  /** Handles the broker's response for a batch. Returns whether to refresh the topic's metadata. */
  onBatchResponse(
    queue: PartitionQueue<S, T>,
    batch: Batch<S, T>,
    answer: BatchResponse,
    nowMs: number,
  ): boolean {
    const { error, message, baseOffset, logAppendTimeMs, dropped } = answer
    const reaction = reactionTo(error)
    batch.isMovable = false
    if (reaction === 'stored' || (reaction === 'outOfSequence' && batch.isStored)) {
      queue.stored(batch, nowMs)
      this.#settle(queue, batch, { kind: 'stored', baseOffset, logAppendTimeMs, dropped })
      return false
    }
    const failure: Failure = { code: error, message }
    batch.lastFailure = failure
    if (!isBeforeAppend(error)) batch.mayBeStored = true
    const isTransactional = batch.identity?.isTransactional === true
    const needsEpoch =
      reaction === 'newProducerId' || (reaction === 'outOfSequence' && queue.isFirst(batch))
    if (reaction === 'newProducerId' && !isTransactional) this.#forgetIdentity(batch.identity)
    const isForgotten = error === 'INVALID_PRODUCER_ID_MAPPING' && !batch.isAbandoned
    if (isForgotten && this.#options.forgotten?.(batch.identity)) queue.outOfSequence(batch, nowMs)
    else if (batch.isAbandoned || (isTransactional && needsEpoch)) this.#fail(queue, batch, failure)
    else if (reaction === 'outOfSequence' || reaction === 'newProducerId') {
      const fatal = renumberingFailure(batch, failure, queue.wasIdleBefore(batch))
      if (fatal === undefined) queue.outOfSequence(batch, nowMs + this.#backoffMs(batch))
      else this.#fail(queue, batch, fatal)
    } else if (reaction === 'retry') queue.retry(batch, nowMs + this.#backoffMs(batch))
    else if (reaction === 'split' && batch.recordCount > 1 && !batch.isStored) {
      this.#split(queue, batch)
    } else if (answer.recordErrors.length > 0 && !batch.mayBeStored) {
      this.#reject(queue, batch, answer)
    } else this.#fail(queue, batch, failure)
    return needsMetadataRefresh(error)
  }

  /**
   * Handles a batch whose request failed without a response. `failure.wasSent` is true if some of
   * the request may have reached the broker.
   */
  onNoResponse(
    queue: PartitionQueue<S, T>,
    batch: Batch<S, T>,
    failure: Failure & { readonly retriable: boolean; readonly wasSent: boolean },
    nowMs: number,
  ): void {
    batch.lastFailure = failure
    if (failure.wasSent) batch.mayBeStored = true
    batch.isMovable &&= !failure.wasSent
    if (batch.isAbandoned || !failure.retriable) this.#fail(queue, batch, failure)
    else queue.retry(batch, nowMs + this.#backoffMs(batch))
  }

  /** Sets a newly obtained producer id. */
  setProducerId(identity: ProducerIdentity): void {
    this.#identity = identity
    this.#wantsIdentity = false
    this.#identityFailure = undefined
  }

  /** Records a retriable failure to obtain a producer id. */
  onRetriableProducerIdFailure(failure: Failure): void {
    this.#identityFailure = failure
  }

  /** Fails the batches that need a producer id, after a permanent failure to obtain one. */
  onFatalProducerIdFailure(failure: Failure): void {
    this.#wantsIdentity = false
    for (const queue of [...this.#active]) {
      if (!queue.waitsForIdentity) continue
      for (const batch of queue.batches()) {
        if (batch.isIdempotent && batch.state !== 'inFlight') this.#fail(queue, batch, failure)
      }
    }
  }

  /**
   * Reports `failure` for all records immediately. A batch that is in flight is removed only when
   * its response arrives, and is never retried.
   */
  abandonAll(failure: Failure): void {
    for (const queue of [...this.#active]) {
      for (const batch of queue.batches()) this.#giveUp(queue, batch, failure)
    }
  }

  /** Like `abandonAll`, for the partitions that a topic with `count` partitions lacks. */
  abandonBeyond(topic: string, count: number, failure: Failure): void {
    for (const queue of [...this.#active]) {
      if (queue.topic !== topic || queue.partition < count) continue
      for (const batch of queue.batches()) this.#giveUp(queue, batch, failure)
    }
  }

  /**
   * Drops each unsent batch whose records all come from `send()` calls that are no longer waiting
   * for a result.
   */
  dropUnwanted(isGone: (owner: T) => boolean): void {
    for (const queue of [...this.#active]) {
      for (const batch of queue.unsent()) {
        if (!batch.owners.every(isGone)) continue
        queue.drop(batch)
        this.#releaseBatch(queue, batch)
      }
    }
  }

  /**
   * Returns and clears the final delivery results of batches, collected since this method was last
   * called.
   */
  takeSettlements(): readonly Settlement<S, T>[] {
    const settlements = this.#settlements
    if (settlements.length > 0) this.#settlements = []
    return settlements
  }

  /** Returns and clears the topics that have a batch ready for a leaderless partition. */
  takeLeaderless(): readonly string[] {
    if (this.#leaderless.size === 0) return []
    const topics = [...this.#leaderless]
    this.#leaderless.clear()
    return topics
  }

  /**
   * Moves what may move from the topic's other partitions to the `available` ones, which have a
   * leader. Returns whether any record has moved.
   */
  moveToAvailable(topic: string, available: readonly number[]): boolean {
    const { moves } = this.#options
    if (moves === undefined) return false
    const withLeader = new Set(available)
    const stranded = [...this.#active]
      .filter(queue => queue.topic === topic && !withLeader.has(queue.partition))
      .flatMap(queue => queue.batches().map(batch => ({ queue, batch })))
      .filter(({ batch }) => batch.isMovable && batch.state !== 'inFlight')
      .sort((a, b) => a.batch.firstRecord - b.batch.firstRecord)
    if (stranded.length === 0) return false
    const candidates = available.map(partition => this.queue(topic, partition))
    let hasMoved = false
    for (const { queue, batch } of stranded) {
      const target = targetOf(batch.firstRecord, candidates, moves.mayReorder)
      if (target !== undefined) this.#move(queue, batch, target, moves)
      hasMoved ||= target !== undefined
    }
    return hasMoved
  }

  #move(
    queue: PartitionQueue<S, T>,
    batch: Batch<S, T>,
    target: PartitionQueue<S, T>,
    moves: MoveRules<T>,
  ): void {
    const [staying, leaving]: [number[], number[]] = [[], []]
    for (const [index, owner] of batch.owners.entries()) {
      const list = moves.mayMove(owner, batch.places[index] as number) ? leaving : staying
      list.push(index)
    }
    const partWith = (indexes: readonly number[]): Batch<S, T> => {
      const part = subBatchOf(batch, indexes, this.#options.sinks)
      this.#memory.count(part)
      return part
    }
    const moved = partWith(leaving)
    // The new partition may lose its leader too.
    moved.isMovable = true
    moved.isFollowed = false
    target.insert(moved)
    this.#active.add(target)
    if (staying.length === 0) queue.drop(batch)
    else queue.shrink(batch, partWith(staying))
    this.#releaseBatch(queue, batch)
  }

  #addToRequest(
    queue: PartitionQueue<S, T>,
    rules: SendRules,
    nowMs: number,
    leaders: LeaderView,
    shipments: RequestBatches<S, T>[],
  ): boolean {
    const leader = leaders.leaderOf(queue.topic, queue.partition)
    const batch = queue.next(nowMs, rules, leader?.leaderEpoch ?? -1)
    if (batch === undefined) {
      this.#noteIdentity(queue)
      return false
    }
    if (leader === undefined || leader.leaderId < 0) {
      this.#leaderless.add(queue.topic)
      this.#wakeAtMs = Math.min(this.#wakeAtMs, nowMs + this.#options.retry.initialMs)
      return false
    }
    if (this.#options.admits?.(queue) === false) return false
    const mutedUntilMs = this.#requestGrouper.mutedUntilMs(leader.leaderId)
    if (mutedUntilMs > nowMs) {
      this.#wakeAtMs = Math.min(this.#wakeAtMs, mutedUntilMs)
      return false
    }
    const shipment = this.#requestGrouper.place(batch, leader.leaderId, shipments)
    if (shipment === undefined) return false
    queue.start(batch, leader.leaderEpoch)
    shipment.batches.push({ queue, batch })
    shipment.bytes += batch.sink.sizeInBytes
    return true
  }

  #noteIdentity(queue: PartitionQueue<S, T>): void {
    if (queue.hasExhaustedEpochs(this.#identity)) this.#identity = undefined
    if (this.#identity === undefined && queue.waitsForIdentity) this.#wantsIdentity = true
  }

  #giveUpOverdue(nowMs: number, leaders: LeaderView): void {
    for (const queue of this.#active) {
      for (const batch of queue.overdue(nowMs)) {
        const before = timeoutCause(queue, batch, leaders, this.#identityFailure)
        this.#giveUp(queue, batch, { code: 'ERR_DELIVERY_TIMEOUT', message: undefined, before })
      }
    }
  }

  /** Fails the batch's records now. An in-flight batch stays queued until its request completes. */
  #giveUp(queue: PartitionQueue<S, T>, batch: Batch<S, T>, failure: Failure): void {
    if (batch.state !== 'inFlight') {
      this.#fail(queue, batch, failure)
      return
    }
    if (batch.isAbandoned) return
    batch.isAbandoned = true
    this.#settlements.push({ queue, batch, outcome: { kind: 'failed', failure } })
  }

  #fail(queue: PartitionQueue<S, T>, batch: Batch<S, T>, failure: Failure): void {
    queue.drop(batch, batch.isAbandoned || failure.code === 'ERR_DELIVERY_TIMEOUT')
    if (batch.isStored) this.#settle(queue, batch, storedAtUnknownOffset)
    else this.#settle(queue, batch, { kind: 'failed', failure })
  }

  /** Splits an oversized batch in two, and limits later batches to half its size. */
  #split(queue: PartitionQueue<S, T>, batch: Batch<S, T>): void {
    queue.maxBatchBytes = Math.min(queue.maxBatchBytes, Math.ceil(batch.sink.sizeInBytes / 2))
    this.#replace(queue, batch, halvesOf(batch.recordCount), true)
  }

  /** Fails the records that the broker rejected and resends the others. */
  #reject(queue: PartitionQueue<S, T>, batch: Batch<S, T>, answer: BatchResponse): void {
    const rejected = new Map<number, string | undefined>()
    for (const { index, message } of answer.recordErrors) rejected.set(index, message)
    const others = othersOf(batch.recordCount, rejected)
    if (others.length === batch.recordCount || others.length === 0) {
      const first = answer.recordErrors[0]?.message
      this.#fail(queue, batch, { code: answer.error, message: answer.message ?? first })
      return
    }
    const { error: code, message } = answer
    const outcome = { kind: 'rejected', code, message, records: rejected } as const
    this.#settlements.push({ queue, batch, outcome })
    this.#replace(queue, batch, [others], false)
  }

  /**
   * Replaces a batch with smaller batches. Each list in `indexes` holds the positions of the
   * records that go into one new batch. `isComplete` is true if the new batches together hold every
   * record of the original batch.
   */
  #replace(
    queue: PartitionQueue<S, T>,
    batch: Batch<S, T>,
    indexes: readonly (readonly number[])[],
    isComplete: boolean,
  ): void {
    const parts = indexes.map(some => subBatchOf(batch, some, this.#options.sinks))
    for (const part of parts) this.#memory.count(part)
    queue.replace(batch, parts, isComplete)
    this.#releaseBatch(queue, batch)
  }

  #settle(
    queue: PartitionQueue<S, T>,
    batch: Batch<S, T>,
    outcome: Settlement<S, T>['outcome'],
  ): void {
    if (!batch.isAbandoned) this.#settlements.push({ queue, batch, outcome })
    this.#releaseBatch(queue, batch)
  }

  #releaseBatch(queue: PartitionQueue<S, T>, batch: Batch<S, T>): void {
    this.#memory.release(batch)
    if (queue.isEmpty) this.#active.delete(queue)
  }

  #forgetIdentity(identity: ProducerIdentity | undefined): void {
    if (this.#identity?.producerId === identity?.producerId) this.#identity = undefined
  }

  #backoffMs(batch: Batch<S, T>): number {
    const { retry, random } = this.#options
    const isRoutine = batch.lastFailure?.code === 'CONCURRENT_TRANSACTIONS'
    return backoffMs(isRoutine ? transactionBackoff(retry) : retry, batch.attempts, random)
  }
}

/**
 * The result for a batch whose own acknowledgement never arrived. A later batch was acknowledged,
 * which proves that this batch was stored too, but its offset is unknown.
 */
const storedAtUnknownOffset = { kind: 'stored', baseOffset: -1, logAppendTimeMs: -1 } as const
