// Runs a job store for one leader epoch: it changes the table, appends the changes to the log in
// the same tick, and tells when a response may leave.

import { Buffer } from 'node:buffer'
import { assert, type BufferPool, type Random, release } from '@klamm/base'
import type { Clock, Logger, Timer } from '@klamm/base/env'
import { type ErrorName, isControlBatch, KafkaError, patchBatchStart } from '@klamm/protocol'
import { type JobRefusal, mayNotBeCommitted } from '@klamm/protocol/jobs'
import type { Pacer } from '../../background/pacer.ts'
import { clockToleranceMs } from '../../cron/core/cron-ticks.ts'
import type { PartitionLeader } from '../../partition/core/partition-leader.ts'
import type { Partition } from '../../partition/partition.ts'
import type { Appender } from '../../storage/disk/disk-space.ts'
import { raiseFirstJobs } from '../rules/effects.ts'
import { loadClaims } from '../rules/outcomes.ts'
import { repairStep, startRepair } from '../rules/repair.ts'
import { recordTime, rulesChanged, upkeep } from '../rules/upkeep.ts'
import { saveGroups } from '../state/groups.ts'
import { never } from '../state/job.ts'
import { firstMeta, type Meta, pauseForClone, readMeta, saveMeta } from '../state/meta.ts'
import { closeStatistics, saveStatistics } from '../state/statistics.ts'
import { hasRoom, newStore, type Store, type StoreRules } from '../state/store.ts'
import { Rows } from '../table/core/rows.ts'
import { stateBatch } from '../table/state-batches.ts'
import type { TableReplica } from '../table/table-replica.ts'
import type { SharedCommits } from './core/shared-commits.ts'
import { skipOwnBatches, takeIn } from './intake.ts'
import { takeRecordBatches } from './job-records.ts'
import { LoggedData } from './logged-data.ts'
import { Reclaimer } from './reclaimer.ts'
import { storeDisk } from './store-disk.ts'
import { schedulerTicks } from './store-rules.ts'

export interface LeaderOptions {
  /** Whether the disk is too full for new jobs, but has room to log the rows again. */
  readonly isSpaceWanted: () => boolean
  readonly isSpaceScarce: () => boolean
  readonly clock: Clock
  readonly buffers: BufferPool | undefined
  readonly pacer: Pacer
  readonly sharedCommits: SharedCommits
  readonly random: Random
  readonly log: Logger
  readonly partition: Partition
  readonly table: TableReplica
  readonly rules: StoreRules
  /** Returns the kind of the queue. It may add its fields to the meta row of a new store. */
  readonly kindOf: (meta: Meta) => Store['kind']
  readonly otherTopics: Store['otherTopics']
  readonly instances: Store['instances']
  readonly demoted: Store['demoted']
  readonly silent: Store['silent']
  /** Whether the controller has confirmed this broker within the last `maxAgeMs`. */
  readonly confirm: (maxAgeMs: number) => Promise<boolean>
  /** Requests a call of `step`. */
  readonly wake: () => void
  /** Requests a call of `step` with a turn for background work. */
  readonly wakeInBackground: () => void
  /** Called after each change, with the wall time at which `step` is next needed. */
  readonly onChanged: (dueMs: number | undefined) => void
  /** Handles an unexpected error, and closes this leader. */
  readonly onError: (error: unknown) => void
}

/** A part of the leader that acts within its commits. */
export interface LeaderPart {
  /** Called in each change, before its work. May change the store. */
  beforeWork?(): void
  /** Called before each commit. May change the store. */
  beforeCommit?(): void
  /** Called by `step`. Returns the monotonic time at which it is needed again, if any. */
  step(mayChange: boolean): number | undefined
  close(): void
}

const commitTimeoutMs = 15_000
/** How often a leader that cannot append checks whether it can again. */
const blockedRetryMs = 500
/** Each replica stores a logged byte, applies it, and writes it again in a checkpoint. */
const costPerLoggedByte = 8

export class StoreLeader {
  readonly store: Store
  readonly partition: Partition
  readonly clock: Clock
  readonly buffers: BufferPool | undefined
  readonly parts: LeaderPart[] = []
  readonly #options: LeaderOptions
  readonly #leader: PartitionLeader
  readonly #reclaimer: Reclaimer
  readonly #data: LoggedData
  /** The wall clock less the monotonic one. At first, the wall time is that of the last commit. */
  #clockOffsetMs: number
  #commitCount = 0
  #isClosed = false
  #isChanging = false
  #isTurnUncommitted = false
  #timer: { readonly atMs: number; readonly timer: Timer } | undefined

  constructor(options: LeaderOptions, leader: PartitionLeader) {
    const { partition, table, clock, random, rules, otherTopics, instances, demoted } = options
    assert(table.isCurrent, 'a leader must start with a table that reflects its whole log')
    this.partition = partition
    this.clock = clock
    this.buffers = options.buffers
    this.#options = options
    this.#leader = leader
    this.#data = new LoggedData(partition)
    const dataAt = (offset: number) => this.#data.at(offset)
    const disk = storeDisk(partition, options.wake, () => {
      this.store.nextDueMs = 0
      options.wake()
    })
    const rows = new Rows(table.tree)
    const { logStartOffset, logEndOffset } = partition.log
    const upgrade = partition.config.isUpgradedQueue ? 'state' : undefined
    const meta: Meta = readMeta(rows) ?? {
      ...firstMeta(logStartOffset, logEndOffset),
      upgrade,
    }
    const address = { topic: partition.topicName, partition: partition.partitionIndex }
    const tools = {
      ticksOf: schedulerTicks,
      textOf,
      base64Of,
      kind: options.kindOf(meta),
      otherTopics,
    }
    const cluster = { instances, demoted, silent: options.silent }
    this.store = newStore({
      rows,
      meta,
      rules,
      address,
      random,
      dataAt,
      disk,
      ...cluster,
      ...tools,
    })
    pauseForClone(this.store, rules.cloneId)
    this.#clockOffsetMs = meta.clockMs - clock.monotonicMs()
    this.#readClock()
    if (meta.completeFrom < table.builtFrom) {
      const message = 'the job store has lost rows with its last complete replica; repairing it'
      options.log.warn(message, address)
      startRepair(this.store, table.builtFrom)
    }
    this.#reclaimer = new Reclaimer({
      ...{ ...options, store: this.store, leader },
      commit: () => this.#commit(),
      callAt: atMs => this.callAt(atMs),
    })
    leader.needsLogFrom(meta.completeFrom)
    if (meta.repair === undefined) loadClaims(this.store)
    rulesChanged(this.store)
  }

  get isLeading(): boolean {
    return !this.#isClosed && this.partition.leader === this.#leader
  }

  /** False while a request would have to wait. */
  get isReady(): boolean {
    return this.takesForwarded && this.store.meta.upgrade === undefined
  }

  /** Like `isReady`, for the records that a migration waits for. */
  get takesForwarded(): boolean {
    return this.store.meta.repair === undefined && !this.#options.table.isFull
  }

  /** Increases with each append. Pass it to `settled`. */
  get mark(): number {
    return this.#commitCount
  }

  /** Whether the log has records that the store has not looked at. */
  get hasNews(): boolean {
    const { intakeOffset, upgrade } = this.store.meta
    return (
      !this.#isChanging && upgrade !== 'state' && intakeOffset < this.partition.log.logEndOffset
    )
  }

  /** Why the store cannot be changed now. Only new jobs count as a client's for a full disk. */
  writeError(appender: Appender = 'coordinator'): KafkaError | undefined {
    if (!this.isLeading) return notLeading()
    if (!this.#leader.minIsrSatisfied) {
      return new KafkaError('NOT_ENOUGH_REPLICAS', 'the ISR is below min.insync.replicas')
    }
    const refusal = this.partition.diskRejection(appender)
    // The next step may be able to shorten the log.
    if (appender === 'client' && this.#options.isSpaceWanted()) this.#options.wake()
    return refusal === undefined ? undefined : new KafkaError('KAFKA_STORAGE_ERROR', refusal)
  }

  /** The answer to what would use the space that jobs need to end, if the disk is that full. */
  spaceRefusal(): JobRefusal | undefined {
    const error = this.writeError('client')
    return error && { refused: 'KAFKA_STORAGE_ERROR', message: error.message }
  }

  setRules(rules: StoreRules): void {
    if (JSON.stringify(rules) === JSON.stringify(this.store.rules)) return
    this.store.rules = rules
    rulesChanged(this.store)
    this.#options.wake()
  }

  /** Runs `work`, and appends its changes with those that are due. `writeError` must allow it. */
  change<T>(work: (store: Store) => T): T {
    const { mark } = this
    const changed = this.view(store => {
      this.#isChanging = true
      store.wantsTurn = false
      // The work must see the produced and the due jobs, and can itself make more work due.
      const isTakenIn = takeIn(store, this.partition)
      const hasMore = upkeep(store)
      for (const part of this.parts) part.beforeWork?.()
      const result = work(store)
      const isDone = !upkeep(store) && !hasMore && isTakenIn
      for (const part of this.parts) part.beforeCommit?.()
      raiseFirstJobs(store)
      saveGroups(store)
      this.#commit()
      this.#reclaimer.run()
      this.#isChanging = false
      if (!isDone) this.#options.wake()
      if (!store.hasTurn) this.#requestTurn()
      this.#options.onChanged(store.nextDueMs >= never ? undefined : store.nextDueMs)
      return result
    })
    if (this.mark > mark) this.#options.sharedCommits.join()
    return changed
  }

  /** Like `change`, in a turn of the pacer, which is charged for what is logged. */
  changeInBackground<T>(work: (store: Store) => T): T {
    const { log } = this.partition
    const { sizeBytes } = log
    const result = this.change(work)
    this.#options.pacer.charge(costPerLoggedByte * Math.max(0, log.sizeBytes - sizeBytes))
    return result
  }

  /**
   * Runs `work`, which must change no row. The data of jobs that it reads is borrowed until this
   * or a nested view ends. Throws KafkaError if the store has failed.
   */
  view<T>(work: (store: Store) => T): T {
    if (!this.isLeading) throw notLeading()
    try {
      this.#readClock()
      return work(this.store)
    } catch (error) {
      if (this.isLeading) this.#options.onError(error)
      throw notLeading()
    } finally {
      // Data that is logged again is needed until its commit, which can follow this view.
      const { newRecords, unloggedPayloads } = this.store
      if (this.#isClosed || newRecords.length + unloggedPayloads.size === 0) this.#data.release()
    }
  }

  /** Within `change`: appends the changes so far if they are large. */
  spill(): void {
    if (!hasRoom(this.store)) this.#commit()
  }

  /** Does the work that is due. */
  step(hasTurn: boolean): void {
    const mayChange = this.writeError() === undefined && !this.#options.table.isFull
    const stepParts = (): void => {
      for (const part of this.parts) this.callAt(part.step(mayChange))
    }
    const { repair } = this.store.meta
    if (!mayChange) {
      this.view(stepParts)
      this.callAt(this.store.monotonicMs + blockedRetryMs)
    } else if (repair === undefined) {
      if (hasTurn) this.#takeTurn(stepParts)
      else this.change(stepParts)
    } else {
      this.view(store => repairStep(store, repair))
      this.#commit()
      this.#options.onChanged(undefined)
      this.#options.wake()
    }
    // The last change is followed by a checkpoint, and that by a step.
    if (this.#options.table.hasUnstoredChanges) return
    this.store.rows.shrink()
    closeStatistics(this.store)
  }

  /** Requests a call of `step` at a monotonic time, or earlier. */
  callAt(atMs: number | undefined): void {
    if (atMs === undefined || this.#isClosed || (this.#timer && this.#timer.atMs <= atMs)) return
    this.#timer?.timer.cancel()
    const timer = this.clock.setTimer(Math.max(0, Math.ceil(atMs - this.store.monotonicMs)), () => {
      this.#timer = undefined
      this.#options.wake()
    })
    this.#timer = { atMs, timer }
  }

  /**
   * Resolves when the store's present state is committed, and this broker is known to have led it
   * since `mark`, or at most `maxAgeMs` ago. A replaced leader would report old state. Rejects with
   * a retriable KafkaError.
   */
  async settled(mark: number, maxAgeMs = 0): Promise<void> {
    if (this.#commitCount > mark) return await this.committed()
    await this.committed(true)
    if (this.#leader.partition.replicas.length === 1) return
    if (!(await this.#options.confirm(maxAgeMs))) {
      // Without a controller, the followers can tell.
      const error = this.writeError()
      if (error !== undefined) throw error
      this.change(saveMeta)
      await this.committed()
    }
    if (!this.isLeading) throw notLeading()
  }

  /** Resolves when the store's present state is committed; rejects with a retriable KafkaError. */
  committed(isRead = false): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    let timer: Timer | undefined
    let isSettled = false
    const settle = (error: ErrorName): void => {
      isSettled = true
      timer?.cancel()
      if (error === 'NONE' || (isRead && error === 'NOT_ENOUGH_REPLICAS_AFTER_APPEND')) resolve()
      else reject(new KafkaError(error, mayNotBeCommitted))
    }
    if (!this.isLeading) return Promise.reject(notLeading())
    const cancel = this.partition.whenCommitted(this.partition.log.logEndOffset, settle)
    if (isSettled) return promise
    timer = this.clock.setTimer(commitTimeoutMs, () => {
      cancel()
      settle('REQUEST_TIMED_OUT')
    })
    return promise
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.timer.cancel()
    for (const part of this.parts) part.close()
    this.#data.release()
  }

  #requestTurn(): void {
    if (this.store.wantsTurn && !this.#isTurnUncommitted) this.#options.wakeInBackground()
  }

  /** The next turn waits for this one's commit, so that a request queues behind one at most. */
  #takeTurn(work: () => void): void {
    this.store.hasTurn = true
    this.changeInBackground(work)
    this.store.hasTurn = false
    this.#isTurnUncommitted = true
    const goOn = (): void => {
      this.#isTurnUncommitted = false
      if (this.isLeading) this.#requestTurn()
    }
    this.committed().then(goOn, goOn)
  }

  #readClock(): void {
    const { store, clock } = this
    // Read first: if the clock follows in between, a back-off is too long and is corrected.
    store.pendingJumpMs = clock.pendingJumpMs?.() ?? 0
    store.nowMs = Math.floor(clock.wallMs())
    store.monotonicMs = clock.monotonicMs()
    const offsetMs = store.nowMs - store.monotonicMs
    if (offsetMs > this.#clockOffsetMs + clockToleranceMs) store.jumpedMs = store.monotonicMs
    this.#clockOffsetMs = offsetMs
  }

  #commit(): void {
    const { store, partition, buffers } = this
    const { rows, meta, newRecords, unloggedPayloads, nowMs } = store
    const { log } = partition
    saveGroups(store)
    saveStatistics(store)
    if (rows.changedLength === 0) return
    const isTakenIn = meta.intakeOffset === log.logEndOffset
    const append = (batch: Uint8Array): void => {
      const header = patchBatchStart(batch, log.logEndOffset, this.#leader.leaderEpoch)
      log.append(batch, header)
      partition.traffic.appended(isControlBatch(header) ? 0 : header.recordCount, batch.byteLength)
      release(batch)
    }
    // The records come first. If a leader change keeps only them, the client adds the jobs again.
    if (newRecords.length + unloggedPayloads.size > 0)
      takeRecordBatches(store, log.logEndOffset, buffers).forEach(append)
    if (isTakenIn) skipOwnBatches(store, log.logEndOffset + 1)
    recordTime(store)
    saveMeta(store)
    append(stateBatch(rows.takeChanges(), nowMs, buffers))
    this.#commitCount += 1
    this.#options.table.logged()
    partition.leaderAppended(this.#leader)
  }
}

export function notLeading(): KafkaError {
  return new KafkaError('NOT_LEADER_OR_FOLLOWER', 'this broker does not lead the job store')
}

function base64Of(text: string): string {
  return Buffer.from(text).toString('base64')
}

function textOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString()
}
