// The invariants that must always hold across the replicas of one partition. Records the committed
// batches, and checks the rules of replication and of idempotent producers after every change.

import { addToSequence, isControlBatch } from '@klamm/protocol'
import type { CoordinatorChecker } from '../transactions/coordinator-checker.ts'
import { PartitionTransactions } from '../transactions/partition-transactions.ts'
import { demand } from '../violation.ts'
import { type CommittedBatch, CommittedLog, type CommittedLogOptions } from './committed-log.ts'
import type { DurableBatches, StoredBatches } from './durable-batches.ts'
import type { AckedRecord, Deletion, Ghost } from './ghost.ts'
import { batchesOf, type ReadBatch, type Replica } from './log-reading.ts'

export interface PartitionCheckerOptions extends CommittedLogOptions {
  /** The topic name and partition index, for violation messages. */
  readonly name: string
  readonly topicId: string
  readonly partitionIndex: number
  /** Whether a leader may assume that the producer wrote to an earlier topic of the same name. */
  readonly mayContinue: (producerId: number) => boolean
  readonly ghost: Ghost
  readonly coordinators: CoordinatorChecker
  /** Whether the partition's records are tracked by the `Ghost`, unlike those of a coordinator. */
  readonly hasSentRecords: boolean
  /** Whether its leader deletes finished jobs. QUE-1 finds a job that was deleted too early. */
  readonly isQueue: boolean
  /** min.insync.replicas, at most the number of replicas. */
  readonly minIsr: number
  readonly durable: ReadonlyMap<number, DurableBatches>
  readonly nowMs: () => number
  /** Whether records may have been deleted under a cleanup policy that the topic no longer has. */
  readonly policiesChange: boolean
}

/** The state of a replica at the previous check. */
interface Before {
  readonly highWatermark: number
  readonly isrSize: number
  /** -1 if the replica was not the leader. */
  readonly partitionEpoch: number
}

interface LastSequence {
  readonly producerEpoch: number
  /** The base sequence of the first batch of that epoch. */
  readonly first: number
  /** The expected base sequence of the next batch. */
  readonly next: number
  /** The end offset of the producer's last batch. */
  readonly endOffset: number
}

export class PartitionChecker {
  readonly transactions: PartitionTransactions
  readonly #options: PartitionCheckerOptions
  readonly #committed: CommittedLog
  #lastEpoch = -1
  readonly #offsetOf = new Map<string, number>()
  /** By producer id. */
  readonly #lastSequences = new Map<number, LastSequence>()
  readonly #lastOrder = new Map<string, number>()
  /** Leader by epoch: broker and incarnation. */
  readonly #leaders = new Map<number, string>()
  /** By broker: the offset at which its replica last started anew, without earlier batches. */
  readonly #skippedTo = new Map<number, number>()
  /** By leader epoch: `#skippedTo` of its leader. */
  readonly #leaderSkippedTo = new Map<number, number>()
  #newestLeaderEpoch = -1
  #clientHighWatermark = 0
  /** The high watermark of a leader that stopped before the checker could read up to it. */
  #unseenEnd = 0
  /** Deferred checks of the records below `#unseenEnd`. They run once the records can be read. */
  #deferred: (() => void)[] = []
  /** For each disk, the number of committed batches that it is already known to hold. */
  readonly #heldOnDisk = new Map<StoredBatches, number>()

  constructor(options: PartitionCheckerOptions) {
    this.#options = options
    this.#committed = new CommittedLog(options)
    const { name, ghost, coordinators } = options
    const committed = this.#committed
    this.transactions = new PartitionTransactions({
      name,
      committed,
      coordinators,
      ghost: ghost.transactions,
    })
  }

  /** Whether a leader that stopped has committed batches that could not be read yet. */
  get hasUnseen(): boolean {
    return this.#committed.end < this.#unseenEnd
  }

  get minIsr(): number {
    return this.#options.minIsr
  }

  get committedBatches(): readonly CommittedBatch[] {
    return this.#committed.batches
  }

  get committedEnd(): number {
    return this.#committed.end
  }

  /** The highest high watermark that a leader may have reported to clients. */
  get toldEnd(): number {
    return this.#clientHighWatermark
  }

  /** Whether all records in [from, to) are obsolete, so that a reader may receive none of them. */
  isNeedless(from: number, to: number): boolean {
    return this.#committed.isNeedless(from, to)
  }

  get newestLeaderEpoch(): number {
    return this.#newestLeaderEpoch
  }

  /** Checks that a new leader is the only one of its epoch and holds all committed records. */
  elected(broker: number, incarnation: number, replica: Replica): void {
    const identity = `${broker}/${incarnation}`
    const epoch = replica.leader?.leaderEpoch ?? -1
    this.#leaderSkippedTo.set(epoch, this.#skippedTo.get(broker) ?? 0)
    const before = this.#leaders.get(epoch)
    demand('REP-5', before === undefined || before === identity, () => {
      return `two leaders of ${this.#options.name} in epoch ${epoch}: ${before} and ${identity}`
    })
    this.#leaders.set(epoch, identity)
    if (epoch < this.#newestLeaderEpoch) return
    this.#newestLeaderEpoch = epoch
    this.mustHoldCommitted(`leader ${identity}`, replica)
    const { deletedBefore } = this.#deletion
    demand('REP-16', replica.log.logStartOffset >= deletedBefore, () => {
      const start = `starts at ${replica.log.logStartOffset} after deletion up to ${deletedBefore}`
      return `${this.#options.name} of leader ${identity} ${start}`
    })
  }

  /** The broker's replica has started anew at its leader's log start offset. */
  skipped(broker: number, logStartOffset: number): void {
    this.#skippedTo.set(broker, logStartOffset)
  }

  /**
   * Whether a committed batch is a retry that its leader could not recognize: the original had been
   * deleted before that leader's replica started
   * (docs/internals/design/replication.md#unknown-producers).
   */
  isRetryOfSkippedBatch({ header }: ReadBatch): boolean {
    const skippedTo = this.#leaderSkippedTo.get(header.partitionLeaderEpoch) ?? 0
    if (header.producerId < 0 || skippedTo === 0) return false
    return this.#committed.batches.some(
      ({ header: original, endOffset }) =>
        endOffset <= skippedTo &&
        original.producerId === header.producerId &&
        original.producerEpoch === header.producerEpoch &&
        original.baseSequence === header.baseSequence,
    )
  }

  /**
   * Checks an increase of the log start offset. Only a leader may be the first to delete records,
   * and only because of retention, a DeleteRecords request or finished queue jobs.
   */
  startMoved(broker: number, replica: Replica, wallMs: number): void {
    const { log, highWatermark, config, leader } = replica
    const { logStartOffset: start, sizeBytes } = log
    if (start <= this.#committed.start) return
    demand('REP-16', start <= Math.min(highWatermark, this.#committed.end), () => {
      return `${this.#where(broker)} starts at ${start}, but the high watermark is ${highWatermark}`
    })
    const { retentionBytes, retentionMs } = config
    const isDeleted = config.isDeleted || this.#options.policiesChange
    const isTooMuch = isDeleted && retentionBytes >= 0 && sizeBytes >= retentionBytes
    const isTooOld =
      isDeleted && retentionMs >= 0 && this.#committed.isOlder(start, wallMs - retentionMs)
    const isAsked = this.#options.isQueue || start <= this.#deletion.askedBefore
    demand('REP-16', leader !== undefined && (isAsked || isTooMuch || isTooOld), () => {
      return `${this.#where(broker)} starts at ${start} without retention or DeleteRecords`
    })
    this.#committed.deletedBefore(start)
  }

  mustHoldCommitted(who: string, replica: Replica): void {
    const { logEndOffset } = replica.log
    const { end } = this.#committed
    demand('REP-1', logEndOffset >= end, () => {
      return `${who} has ${this.#options.name} up to ${logEndOffset}, but ${end} is committed`
    })
    this.#mustAgree('REP-1', who, replica, 0, end)
    this.transactions.checkReplica(`${who}, ${this.#options.name}`, replica)
  }

  /**
   * Checks that a replica matches the committed log below its high watermark, even if compacted.
   */
  mustAgree(broker: number, replica: Replica): void {
    this.#mustAgree('REP-2', `broker ${broker}`, replica, 0, replica.highWatermark)
    this.transactions.checkReplica(this.#where(broker), replica)
  }

  /** The replica's high watermark or last stable offset has changed. */
  stableOffsetIs(broker: number, { lastStableOffset, highWatermark, log }: Replica): void {
    const offsets = { lastStableOffset, highWatermark, logStartOffset: log.logStartOffset }
    const end = Math.max(this.#committed.end, this.#unseenEnd)
    const check = (): void => this.transactions.checkStableOffset(this.#where(broker), offsets, end)
    // A committed marker that could not be read yet may have ended a transaction.
    if (this.hasUnseen) this.#deferred.push(check)
    else check()
  }

  /** Checks an increase of a replica's high watermark: all replicas must agree below it. */
  committedUpTo(broker: number, replica: Replica, before: Before, elr: readonly number[]): void {
    const { highWatermark, log, leader } = replica
    const { end } = this.#committed
    const isNews = highWatermark > end
    demand('REP-4', highWatermark <= log.durableEndOffset, () => {
      return `${this.#where(broker)}: high watermark ${highWatermark} is past the durable offset`
    })
    this.#mustAgree('REP-2', `broker ${broker}`, replica, before.highWatermark, highWatermark)
    if (isNews) {
      for (const batch of batchesOf(replica, end, highWatermark)) this.#newlyCommitted(batch)
      demand('REP-4', this.#committed.end === highWatermark, () => {
        return `${this.#where(broker)}: records below high watermark ${highWatermark} are missing`
      })
    }
    if (leader === undefined) return
    const { isr } = leader.partition
    // An offset that an earlier leader already committed may be reported again with any ISR size.
    const wasSaid = highWatermark <= this.#unseenEnd
    if (isNews && !wasSaid && Math.max(isr.length, before.isrSize) < this.#options.minIsr) {
      // Within one event, the leader may see the ISR grow and then shrink. A replica that left in
      // between is either in the ELR (KIP-966), or has restarted and is not; in both cases it has
      // had the records on its disk.
      const changes = leader.partition.partitionEpoch - before.partitionEpoch
      const known = changes > 1 ? this.#holders(highWatermark) : [...isr, ...elr]
      demand('REP-4', known.length >= this.#options.minIsr, () => {
        return `${this.#where(broker)}: the high watermark rose with an ISR of ${isr}`
      })
      for (const id of elr) this.mustHoldOnDisk('REP-4', id, highWatermark)
    }
    // Check only up to this high watermark: a stale leader may not know of later commits.
    for (const id of leader.maximalIsr) this.mustHoldOnDisk('REP-4', id, highWatermark)
  }

  /** Asserts that all committed records below `upTo` would survive a power cut of this broker. */
  mustHoldOnDisk(rule: string, broker: number, upTo = this.#committed.end): void {
    const durable = this.#options.durable.get(broker)
    if (durable !== undefined) this.#mustBeHeld(rule, broker, durable.ever, upTo)
  }

  /** Like `mustHoldOnDisk`, but ignores the disks that the broker had before its current one. */
  mustHoldAnew(rule: string, broker: number): void {
    const durable = this.#options.durable.get(broker)
    if (durable !== undefined) this.#mustBeHeld(rule, broker, durable.present, this.#committed.end)
  }

  #mustBeHeld(rule: string, broker: number, durable: StoredBatches, upTo: number): void {
    const missing = this.#missing(durable, upTo)
    demand(rule, missing === undefined, () => {
      return `${this.#where(broker)} counts as in sync, but its disk lacks ${missing}`
    })
  }

  /** The brokers that have, or once had, all committed records below `upTo` on disk. */
  #holders(upTo: number): number[] {
    const all = [...this.#options.durable]
    return all.filter(([, { ever }]) => this.#missing(ever, upTo) === undefined).map(([id]) => id)
  }

  /** The base offset of the first committed batch that was never on the disk, if any. */
  #missing(durable: StoredBatches, upTo: number): number | undefined {
    const { batches } = this.#committed
    let held = this.#heldOnDisk.get(durable) ?? 0
    let missing: number | undefined
    for (; held < batches.length; held++) {
      const batch = batches[held]
      if (batch === undefined || batch.baseOffset >= upTo) break
      if (this.#committed.isHeld(batch, durable)) continue
      missing = batch.baseOffset
      break
    }
    this.#heldOnDisk.set(durable, held)
    return missing
  }

  /** Checks that the offsets that the newest leader reports to clients never decrease. */
  told(broker: number, highWatermark: number, lastStableOffset: number): void {
    // The next leader may still have the deleted records of an open transaction.
    const isComparable =
      this.transactions.isUsed && this.#deletion.askedBefore === 0 && !this.#options.isQueue
    if (isComparable) this.transactions.told(this.#where(broker), lastStableOffset)
    demand('REP-4', highWatermark >= this.#clientHighWatermark, () => {
      return (
        `${this.#where(broker)} returned high watermark ${highWatermark} ` +
        `after ${this.#clientHighWatermark}`
      )
    })
    this.#clientHighWatermark = highWatermark
  }

  /** Records the high watermark of a leader that stopped before its log could be read. */
  committedUnseen(end: number): void {
    this.#unseenEnd = Math.max(this.#unseenEnd, end)
  }

  /** Runs the deferred checks: every acknowledged record must be committed by now. */
  mustHaveSeenAll(): void {
    this.#unseenEnd = 0
    for (const check of this.#deferred.splice(0)) check()
  }

  /** Checks that an acknowledged record is committed at the acknowledged offset. */
  acked(record: AckedRecord): void {
    const { value, offset } = record
    const committedAt = this.#offsetOf.get(value)
    if (committedAt === undefined && this.#committed.end < this.#unseenEnd) {
      this.#deferred.push(() => this.acked(record))
      return
    }
    demand('REP-1', committedAt !== undefined, () => `${value} was acknowledged, not committed`)
    demand('IDEM-2', offset === -1 || committedAt === offset, () => {
      return `${value} is at ${committedAt}, acknowledged at ${offset}`
    })
  }

  /** Checks that a record whose send was reported as not stored is not in the log. */
  refused(value: string): void {
    const offset = this.#offsetOf.get(value)
    demand('REP-13', offset === undefined, () => `${value} was rejected, but is at ${offset}`)
  }

  /** Checks that a record delivered to a consumer is committed at that offset. */
  consumed(offset: number, value: string): void {
    if (offset >= this.#committed.end && offset < this.#unseenEnd) {
      this.#deferred.push(() => this.consumed(offset, value))
      return
    }
    demand('REP-12', offset < this.#committed.end, () => {
      return `a consumer of ${this.#options.name} got ${value} at ${offset}, not committed`
    })
    demand('REP-3', this.#offsetOf.get(value) === offset, () => {
      return `a consumer got ${value} at ${offset}, but it is at ${this.#offsetOf.get(value)}`
    })
  }

  /** See `PartitionTransactions.read`. */
  readCommitted(from: number, to: number, offsets: ReadonlySet<number>): void {
    if (this.hasUnseen) this.#deferred.push(() => this.readCommitted(from, to, offsets))
    else this.transactions.read(from, to, offsets)
  }

  #mustAgree(rule: string, who: string, replica: Replica, from: number, upTo: number): void {
    const start = Math.max(from, replica.log.logStartOffset)
    const end = Math.min(upTo, this.#committed.end)
    const { name } = this.#options
    this.#committed.mustBe(rule, `${who}, ${name}`, batchesOf(replica, start, end), start, end)
  }

  #newlyCommitted(batch: ReadBatch): void {
    const { baseOffset, header } = batch
    const { end } = this.#committed
    demand('REP-3', baseOffset === end, () => {
      return `committed up to ${end}, the next batch begins at ${baseOffset}`
    })
    demand('REP-5', header.partitionLeaderEpoch >= this.#lastEpoch, () => {
      return `the leader epoch of the batches decreases at offset ${baseOffset}`
    })
    this.#lastEpoch = header.partitionLeaderEpoch
    const committed = this.#committed.add(batch, this.#options.nowMs())
    this.transactions.add(committed)
    this.#options.coordinators.committed(this.#options.name, batch.bytes)
    if (!this.#options.hasSentRecords || isControlBatch(header)) return
    this.#checkRecords(committed, this.#checkSequence(batch))
  }

  /**
   * Sequences have no gaps and start at 0 in each new epoch. There are two exceptions
   * (docs/internals/design/replication.md#unknown-producers). A producer's first batch may have any
   * sequence, unless the partition is empty and the producer is known to be new. So may the batch
   * of a producer whose records have all been deleted, because a replica whose log starts after
   * them has no state for that producer. Returns whether a batch has needed both: a later one had
   * overtaken it as the producer's first, and was then deleted.
   */
  #checkSequence({ header, baseOffset, endOffset }: ReadBatch): boolean {
    const { producerId, producerEpoch, baseSequence, lastOffsetDelta } = header
    if (producerId < 0) return false
    const last = this.#lastSequences.get(producerId)
    const expected = last?.producerEpoch === producerEpoch ? last.next : 0
    const isNext = baseSequence === expected && producerEpoch >= (last?.producerEpoch ?? 0)
    const mayBeAny =
      last === undefined
        ? baseOffset > 0 || this.#options.mayContinue(producerId)
        : last.endOffset <= this.#committed.start
    demand('IDEM-1', isNext || mayBeAny, () => {
      const found = `epoch ${producerEpoch}, sequence ${baseSequence}`
      return (
        `producer ${producerId}: got ${found}, ` +
        `expected ${expected} of epoch ${last?.producerEpoch ?? 0}`
      )
    })
    const next = addToSequence(baseSequence, lastOffsetDelta + 1)
    const first = last?.producerEpoch === producerEpoch ? last.first : baseSequence
    this.#lastSequences.set(producerId, { producerEpoch, first, next, endOffset })
    return !isNext && baseSequence < first
  }

  #checkRecords({ records }: CommittedBatch, wasOvertaken: boolean): void {
    const { ghost, topicId, partitionIndex } = this.#options
    for (const { offset, id: value } of records) {
      const twice = this.#offsetOf.get(value)
      const isAlone = twice === undefined || twice < this.#committed.start
      demand('IDEM-1', isAlone, () => `${value} is at ${twice} and at ${offset}`)
      this.#offsetOf.set(value, offset)
      const sent = ghost.sentRecord(value)
      demand('phantom', sent !== undefined, () => `${value} was never sent`)
      if (sent === undefined) continue
      const isHere = (sent.partitionIndex ?? partitionIndex) === partitionIndex
      demand('phantom', isHere && sent.topicId === topicId, () => {
        return `${value} is in another partition than it was sent to`
      })
      demand('REP-13', !ghost.isRefused(value), () => `${value} was rejected, but is at ${offset}`)
      const last = this.#lastOrder.get(sent.producer) ?? 0
      // A retry that is stored again, after the original was deleted along with its producer's
      // state, may be out of order.
      const isInOrder = sent.order > last || twice !== undefined || wasOvertaken
      demand('IDEM-4', isInOrder, () => `${value} comes after a later record`)
      this.#lastOrder.set(sent.producer, sent.order)
    }
  }

  get #deletion(): Deletion {
    const { ghost, topicId, partitionIndex } = this.#options
    return ghost.deletion(topicId, partitionIndex)
  }

  #where(broker: number): string {
    return `broker ${broker}, ${this.#options.name}`
  }
}
