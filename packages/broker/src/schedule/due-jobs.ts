// Moves due jobs from one partition of a schedule topic to their target topic, during one leader
// epoch. A schedule topic stores delayed jobs. The leader moves jobs in three steps:
// 1. In one batch, it removes the due jobs and appends a "move record" with a copy of them.
// 2. Once the move record is committed, it produces the jobs to the target topic.
// 3. It deletes the move record.
// A new leader repeats an unfinished move with the same producer id and sequence number, so the
// target topic recognizes the retry. See docs/internals/design/share-groups.md#schedule-topics.

import { Backoff, type Random } from '@klamm/base'
import { type Clock, type Logger, type LogThrottle, TaskScope, type Timer } from '@klamm/base/env'
import {
  addToSequence,
  BatchBuilder,
  type ErrorName,
  isRetriable,
  KafkaError,
  type NewRecord,
} from '@klamm/protocol'
import { IndexMismatchError } from '../log-index/core/index-mismatch.ts'
import type { Partition } from '../partition/partition.ts'
import { appendProduced } from '../produce/append.ts'
import type { InternalProducer } from '../produce/internal-producer.ts'
import type { ListedEntry } from './core/schedule-index.ts'
import { remainderOf } from './inbox-records.ts'
import type { LogIndexer } from './log-indexer.ts'
import { readEntries, readEntry } from './log-reads.ts'
import { MovePlan, roundLimits } from './move-plan.ts'
import {
  type Destination,
  destinationOf,
  inboxMoveId,
  type Move,
  moveOf,
  moveRecord,
  tombstone,
} from './schedule-records.ts'
import { fingerprintOf, type Targets } from './targets.ts'

/**
 * The services that a partition uses to move delayed jobs to their target topic once the jobs are
 * due. All partitions on a broker share these services.
 */
export interface MoveServices {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly warnings: LogThrottle
  readonly producer: Pick<InternalProducer, 'produce'>
  /** Allocates a producer id. Rejects with KafkaError if none is available now. */
  readonly newProducerId: (signal: AbortSignal) => Promise<number>
  /** The total size of the due jobs that are currently being produced to their target topics. */
  readonly inFlight: { bytes: number }
  readonly maxInFlightBytes: number
}

export interface DueJobsOptions extends MoveServices {
  readonly partition: Partition
  readonly indexer: LogIndexer
  readonly targets: () => Targets
  /** If so, `Inbox` moves the jobs, and only cron schedules come due here. */
  readonly isInbox: () => boolean
  /** Schedules a call of `DueJobs.step`, which moves the next due jobs to their target topic. */
  readonly wake: () => void
  /** Reports an error. The callback may close the replica. */
  readonly onError: (error: unknown) => void
}

export interface Step {
  /** The work done by one call of `step`, expressed as a number of records processed. */
  readonly work: number
  /** The wall time at which to call `step` again, unless `wake` is called earlier. */
  readonly nextMs?: number | undefined
}

const maxJobsPerRound = 2_000
const maxReadBytesPerRound = 16 * 1024 * 1024
const maxOpenMoves = 64
/**
 * When jobs become due, the broker writes them to their target topic. It waits up to this many ms
 * for one write to finish before it starts the next write.
 */
const slowMoveMs = 200
/**
 * The delay before trying again to move due jobs to their target topic, in ms. It applies while a
 * partition of the target topic is unavailable, or the partition that holds the delayed jobs
 * rejects appends.
 */
const pauseMs = 100
const retryBackoff = { initialMs: 10, maxMs: 1_000 }

interface OpenMove extends Destination {
  readonly startedMs: number
  /** Whether the target topic rejected these jobs. If so, later jobs do not wait for them. */
  isRejected: boolean
  /** That of this write of due jobs to their target topic. */
  readonly scope: TaskScope
}

export class DueJobs implements AsyncDisposable {
  /** The number of jobs that were written to their target topic. */
  movedCount = 0
  readonly #options: DueJobsOptions
  readonly #scope: TaskScope
  /**
   * The unfinished writes of due jobs to their target topic. Before each write, the leader saves
   * the jobs in one record of its own log. The map key is the offset of that record.
   */
  readonly #openMoves = new Map<number, OpenMove>()
  /**
   * The idempotent producer that writes due jobs to their target topic. Each leader epoch gets a
   * new producer id, so the next sequence numbers can be kept in memory only.
   */
  #producer: { readonly id: number; readonly sequences: Map<string, number> } | undefined
  #isRequestingId = false
  /**
   * A summary of the target topics' metadata, taken the last time that a target topic could not
   * accept a due job. When the summary changes, a target topic has been created, deleted or
   * reconfigured, so the blocked jobs are tried again.
   */
  #targetsFingerprint = ''
  #rounds = 0
  #pause: Timer | undefined
  #skippedUntilMs = Number.NEGATIVE_INFINITY

  constructor(options: DueJobsOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onError(error))
  }

  /**
   * Starts moving the next due jobs to their target topic. Call this only when the index of delayed
   * jobs has caught up with the end of the log.
   */
  step(): Step {
    const { indexer, clock } = this.#options
    for (const entry of indexer.index.list('move', maxOpenMoves)) this.#startMove(entry)
    const nowMs = clock.monotonicMs()
    let waitMs = this.#skippedUntilMs - nowMs
    for (const { startedMs } of this.#openMoves.values()) {
      waitMs = Math.max(waitMs, startedMs + slowMoveMs - nowMs)
    }
    if (waitMs > 0) return this.#paused(waitMs)
    const limit = indexer.allowance(maxJobsPerRound)
    if (limit === 0) return this.#paused(pauseMs)
    return this.#unblock(limit) ?? this.#round(limit)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#pause?.cancel()
    const scopes = [this.#scope, ...[...this.#openMoves.values()].map(({ scope }) => scope)]
    await Promise.all(scopes.map(scope => scope[Symbol.asyncDispose]()))
  }

  /**
   * Retries the due jobs that were blocked because their target topic could not accept them, if a
   * target topic has since been created, deleted or reconfigured.
   */
  #unblock(limit: number): Step | undefined {
    const { indexer, targets, wake } = this.#options
    const { index } = indexer
    if (index.counts.blocked === 0 || this.#targetsFingerprint === fingerprintOf(targets()))
      return undefined
    const entries = index.list('blocked', limit)
    for (const entry of entries) index.setBlocked(entry, false)
    if (entries.length === 0) return undefined
    wake()
    return { work: entries.length }
  }

  #round(limit: number): Step {
    const { indexer, partition, clock, wake } = this.#options
    const { index } = indexer
    const wallMs = Math.floor(clock.wallMs())
    const [first] = index.list('waiting', 1)
    const hasNoTransaction = partition.log.transactions.firstOpenOffset === undefined
    if (first === undefined && index.counts.jobs > index.counts.blocked && hasNoTransaction) {
      throw new IndexMismatchError('the list of waiting jobs in the schedule index is incomplete')
    }
    const [firstWindow] = index.list('dedup', 1)
    const isInbox = this.#options.isInbox()
    const next = isInbox && index.counts.cron === 0 ? undefined : first
    const nextMs = Math.min(next?.dueMs ?? Infinity, firstWindow?.dueMs ?? Infinity)
    if (next !== undefined && this.#producer === undefined) return this.#requestProducerId()
    if (nextMs > wallMs) return { work: 1, nextMs: Number.isFinite(nextMs) ? nextMs : undefined }
    if (partition.diskRejection('client') !== undefined) return this.#paused(pauseMs)
    const budget = { readBytes: maxReadBytesPerRound, recordBytes: roundLimits.bytes }
    const entries = index
      .list('waiting', limit, wallMs)
      .filter(({ kind }) => !isInbox || kind === 'cron')
    const due = readEntries(partition, entries, budget)
    const plan = this.#newPlan(wallMs)
    for (const read of due) if (!plan.add(read)) break
    this.#block(plan)
    const windows = index.list('dedup', limit, wallMs)
    const ended = readEntries(partition, windows, {
      readBytes: roundLimits.bytes,
      recordBytes: roundLimits.bytes,
    })
    const records = plan.replacements.concat(
      ended.map(({ entry, record }) => remainderOf(record, entry, wallMs)),
    )
    const isAppended = records.length > 0 && this.#appendMoves(records, plan)
    const work = due.length + ended.length + (maxReadBytesPerRound - budget.readBytes) / 4_096
    // Pause briefly if due jobs were skipped because their destination is unavailable. Every append
    // to this partition triggers another round, which would read those jobs again in vain.
    if (plan.hasSkipped) this.#skippedUntilMs = clock.monotonicMs() + pauseMs / 10
    if (!isAppended && plan.blocked.length === 0) return { ...this.#paused(pauseMs), work }
    wake()
    return { work }
  }

  #newPlan(wallMs: number): MovePlan {
    const open = [...this.#openMoves.values()].filter(move => !move.isRejected)
    const busy = new Set(open.map(keyOf))
    this.#rounds += 1
    return new MovePlan({
      targets: this.#options.targets(),
      wallMs,
      isBusy: destination => busy.has(keyOf(destination)),
      maxMoves: maxOpenMoves - this.#openMoves.size,
      firstPartition: this.#options.partition.partitionIndex + this.#rounds,
    })
  }

  #block({ blocked }: MovePlan): void {
    const { indexer, targets } = this.#options
    if (blocked[0] === undefined) return
    this.#targetsFingerprint = fingerprintOf(targets())
    for (const { entry } of blocked) indexer.index.setBlocked(entry, true)
    const { reason } = blocked[0]
    this.#warn('due jobs are blocked until their target topic can accept them', { reason })
  }

  #appendMoves(records: NewRecord[], { moves }: MovePlan): boolean {
    const producer = this.#producer
    if (producer === undefined) return moves.length === 0 && this.#append(records, -1)
    const sequenceOf = (move: Destination): number => producer.sequences.get(keyOf(move)) ?? 0
    for (const move of moves) {
      records.push(moveRecord({ ...move, producerId: producer.id, baseSequence: sequenceOf(move) }))
    }
    if (!this.#append(records, -1)) return false
    for (const move of moves) {
      producer.sequences.set(keyOf(move), addToSequence(sequenceOf(move), move.jobs.length))
    }
    return true
  }

  #append(records: readonly NewRecord[], acks: number): boolean {
    const { partition, clock } = this.#options
    this.#scope.signal.throwIfAborted()
    return appendOwnRecords(partition, records, acks, clock.wallMs())
  }

  #startMove(entry: ListedEntry): void {
    if (this.#openMoves.has(entry.offset) || entry.id === inboxMoveId) return
    const { clock, random, wake, onError } = this.#options
    const scope = new TaskScope((_task, error) => onError(error))
    const startedMs = clock.monotonicMs()
    const open = { ...destinationOf(entry.id), startedMs, isRejected: false, scope }
    this.#openMoves.set(entry.offset, open)
    scope.spawn('write delayed jobs to their target topic', async signal => {
      const backoff = new Backoff(retryBackoff, random)
      while (!(await this.#attempt(entry, open, signal)))
        await clock.sleep(backoff.failed(), signal)
      this.#openMoves.delete(entry.offset)
      wake()
    })
  }

  /**
   * Tries once to write some due jobs to their target topic. `entry` points to the log record in
   * which the leader saved those jobs. That record is deleted after a successful write. Returns
   * false if the caller must try again.
   */
  async #attempt(entry: ListedEntry, open: OpenMove, signal: AbortSignal): Promise<boolean> {
    const { partition, inFlight, maxInFlightBytes, targets } = this.#options
    // The record at `entry.offset` marks these jobs as being sent to their target topic. Wait until
    // that record is committed. Otherwise the record could be truncated, and the next leader would
    // send the same jobs a second time.
    const committed = await whenCommitted(partition, entry.offset + 1, signal)
    signal.throwIfAborted()
    if (committed !== 'NONE' || inFlight.bytes >= maxInFlightBytes) return false
    const record = readEntry(partition, entry)
    const move = moveOf(record)
    const end = tombstone(record.key)
    if (move === undefined) return this.#append([end], 1)
    const { name, partitions } = targets()[move.priority]
    if (partitions.length === 0) return false
    // The target topic may have been re-created since `move` was saved. Then the chosen partition
    // may be gone, or may reject the batch's sequence number. In both cases, the code below saves
    // the jobs again with a new producer id.
    const isLost = move.partition >= partitions.length
    const error = isLost ? undefined : await this.#produce(name, move, record.value, signal)
    if (error === 'NONE') {
      if (!this.#append([end], 1)) return false
      this.movedCount += move.jobs.length
      return true
    }
    if (error !== undefined && isRetriable(error)) return false
    // Stop using this producer id: after a failed batch, the next sequence would be out of order.
    if (this.#producer?.id === move.producerId) this.#producer = undefined
    if (error === undefined || error === 'OUT_OF_ORDER_SEQUENCE_NUMBER') {
      const producerId = await this.#newProducerId(signal)
      if (producerId === undefined) return false
      const index = move.partition % partitions.length
      const again = moveRecord({ ...move, partition: index, producerId, baseSequence: 0 })
      return this.#append([end, again], -1)
    }
    open.isRejected = true
    this.#warn('the target topic rejected delayed jobs; retrying', { target: name, error })
    return false
  }

  async #produce(topic: string, move: Move, bytes: Uint8Array | null, signal: AbortSignal) {
    const { producer, clock, inFlight } = this.#options
    const { partition, producerId, baseSequence } = move
    const timestamp = Math.floor(clock.wallMs())
    const records = move.jobs.map(({ key, value, headers }) => ({ key, value, headers, timestamp }))
    const batch = { topic, partition, records, producerId, producerEpoch: 0, baseSequence }
    inFlight.bytes += bytes?.length ?? 0
    try {
      return await producer.produce({ ...batch, attempts: 1 }, signal)
    } finally {
      inFlight.bytes -= bytes?.length ?? 0
    }
  }

  #requestProducerId(): Step {
    if (this.#isRequestingId) return { work: 1 }
    this.#isRequestingId = true
    this.#scope.spawn('request a producer id', async signal => {
      const { clock, wake } = this.#options
      const id = await this.#newProducerId(signal)
      if (id === undefined) await clock.sleep(pauseMs, signal)
      else this.#producer = { id, sequences: new Map() }
      this.#isRequestingId = false
      wake()
    })
    return { work: 1 }
  }

  async #newProducerId(signal: AbortSignal): Promise<number | undefined> {
    try {
      return await this.#options.newProducerId(signal)
    } catch (error) {
      if (error instanceof KafkaError) return undefined
      throw error
    }
  }

  #paused(delayMs: number): Step {
    this.#pause?.cancel()
    this.#pause = this.#options.clock.setTimer(delayMs, this.#options.wake)
    return { work: 1 }
  }

  #warn(message: string, fields: Record<string, string>): void {
    const { log, warnings, partition } = this.#options
    const where = { topic: partition.topicName, partition: partition.partitionIndex }
    warnings.log(suppressed => log.warn(message, { ...where, ...fields, suppressed }))
  }
}

/**
 * Appends records that the leader itself generated, as one batch. Returns false if the partition
 * rejects the batch.
 */
export function appendOwnRecords(
  partition: Partition,
  records: readonly NewRecord[],
  acks: number,
  wallMs: number,
): boolean {
  const builder = new BatchBuilder()
  for (const record of records) builder.append(record)
  const options = { acks, origin: 'coordinator', zstdIsAllowed: true, wallMs } as const
  return appendProduced(partition, builder.build(), options).error === 'NONE'
}

function keyOf({ priority, partition }: Destination): string {
  return `${priority} ${partition}`
}

/**
 * Resolves with NONE once the records before `endOffset` are committed. Resolves with an error name
 * if that cannot happen on this broker, or if `signal` aborts.
 */
export function whenCommitted(partition: Partition, endOffset: number, signal: AbortSignal) {
  const { promise, resolve } = Promise.withResolvers<ErrorName>()
  const cancel = partition.whenCommitted(endOffset, resolve)
  const onAbort = (): void => {
    cancel()
    resolve('NOT_LEADER_OR_FOLLOWER')
  }
  signal.addEventListener('abort', onAbort)
  return promise.finally(() => signal.removeEventListener('abort', onAbort))
}
