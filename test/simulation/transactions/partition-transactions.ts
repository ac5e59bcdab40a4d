// The transactions in the committed log of one partition, and the rules that its replicas and its
// read_committed readers must obey.
//
// TXN-2 no record after the marker        TXN-4 no aborted or undecided record is read
// TXN-3 the last stable offset            TXN-6 no transaction is mixed up with the next one

import { isControlBatch, isTransactionalBatch, readMarker } from '@klamm/protocol'
import type { CommittedBatch, CommittedLog } from '../checkers/committed-log.ts'
import type { Replica } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'
import type { CoordinatorChecker } from './coordinator-checker.ts'
import {
  type Attempt,
  type Outcome,
  type TransactionGhost,
  valueInMetadata,
} from './transaction-ghost.ts'

/** The batches of one transaction in this partition. */
interface Span {
  readonly producerEpoch: number
  readonly firstOffset: number
  readonly batches: CommittedBatch[]
  attempt: Attempt | undefined
  /** Infinite while the transaction is open. */
  markerOffset: number
  outcome: Outcome | undefined
}

interface ReplicaOffsets {
  readonly logStartOffset: number
  readonly lastStableOffset: number
  readonly highWatermark: number
}

export interface PartitionTransactionsOptions {
  /** The partition's name, in the form `topic-index`. */
  readonly name: string
  readonly committed: CommittedLog
  readonly ghost: TransactionGhost
  readonly coordinators: CoordinatorChecker
}

export class PartitionTransactions {
  readonly #options: PartitionTransactionsOptions
  /** Sorted by first offset. */
  readonly #spans: Span[] = []
  /** By producer id. */
  readonly #open = new Map<number, Span>()
  readonly #byBaseOffset = new Map<number, Span>()
  readonly #ended = new Set<Attempt>()
  /** By producer id. */
  readonly #lastMarkers = new Map<number, { offset: number; coordinatorEpoch: number }>()
  #toldStableOffset = 0

  constructor(options: PartitionTransactionsOptions) {
    this.#options = options
  }

  get isUsed(): boolean {
    return this.#spans.length > 0
  }

  get hasOpen(): boolean {
    return this.#open.size > 0
  }

  isOpen(producerId: number): boolean {
    return this.#open.has(producerId)
  }

  /** The values of the committed transactions. */
  *committedValues(): Generator<string> {
    for (const { batches, outcome } of this.#spans) {
      if (outcome === 'commit') yield* batches.flatMap(valuesOf)
    }
  }

  /** Processes the next committed batch. */
  add(batch: CommittedBatch): void {
    if (isControlBatch(batch.header)) this.#addMarker(batch)
    else if (isTransactionalBatch(batch.header)) this.#addData(batch)
  }

  #addData(batch: CommittedBatch): void {
    const { name, ghost, coordinators } = this.#options
    const { header, baseOffset: firstOffset } = batch
    const { producerId, producerEpoch } = header
    const where = `${name} at ${firstOffset}`
    let span = this.#open.get(producerId)
    if (span === undefined) {
      const undecided = { markerOffset: Number.POSITIVE_INFINITY, outcome: undefined }
      span = { producerEpoch, firstOffset, batches: [], attempt: undefined, ...undecided }
      this.#open.set(producerId, span)
      this.#spans.push(span)
    }
    span.batches.push(batch)
    this.#byBaseOffset.set(firstOffset, span)
    for (const attempt of valuesOf(batch).map(value => ghost.stored(value))) {
      if (attempt === undefined) continue
      span.attempt ??= attempt
      demand('TXN-2', !this.#ended.has(attempt), () => `${where}: ${attempt.name} after its marker`)
      demand(
        'TXN-6',
        span.attempt === attempt,
        () => `${where}: ${attempt.name} in another transaction`,
      )
    }
    demand('TXN-6', span.producerEpoch === producerEpoch, () => {
      return `${where}: epoch ${producerEpoch} continues a transaction of an earlier epoch`
    })
    coordinators.dataCommitted(name, header)
  }

  #addMarker({ bytes, header, baseOffset: offset }: CommittedBatch): void {
    const { name, ghost, committed, coordinators } = this.#options
    const { producerId } = header
    const { isCommit = false, coordinatorEpoch = -1 } = readMarker(bytes, header) ?? {}
    const last = this.#lastMarkers.get(producerId)
    // A replica whose log starts after a deleted marker cannot know that marker's epoch.
    const leastEpoch =
      last === undefined || last.offset < committed.start ? -1 : last.coordinatorEpoch
    demand('TXN-7', coordinatorEpoch >= leastEpoch, () => {
      return `${name} at ${offset}: coordinator epoch ${coordinatorEpoch} after ${leastEpoch}`
    })
    this.#lastMarkers.set(producerId, { offset, coordinatorEpoch })
    const span = this.#open.get(producerId)
    if (span === undefined) return
    this.#open.delete(producerId)
    const outcome = isCommit ? 'commit' : 'abort'
    Object.assign(span, { markerOffset: offset, outcome })
    if (span.attempt !== undefined) this.#ended.add(span.attempt)
    committed.decided(span.batches, isCommit)
    for (const value of span.batches.flatMap(valuesOf)) ghost.decided(value, outcome)
    coordinators.markerCommitted(name, producerId, outcome)
  }

  /** Checks the offsets that a replica had when the log was committed up to `committedEnd`. */
  checkStableOffset(who: string, offsets: ReplicaOffsets, committedEnd: number): void {
    const { lastStableOffset, highWatermark, logStartOffset } = offsets
    let [least, most] = [highWatermark, highWatermark]
    for (const { firstOffset, markerOffset, batches } of this.#spans) {
      if (markerOffset >= highWatermark) least = Math.min(least, firstOffset)
      if (markerOffset < committedEnd) continue
      const first = batches.find(({ endOffset }) => endOffset > logStartOffset)
      if (first !== undefined) most = Math.min(most, Math.max(first.baseOffset, logStartOffset))
    }
    least = Math.min(highWatermark, Math.max(least, logStartOffset))
    demand('TXN-3', least <= lastStableOffset && lastStableOffset <= most, () => {
      return `${who}: the last stable offset is ${lastStableOffset}, not within ${least} to ${most}`
    })
  }

  /** The last stable offset that the newest leader reports to clients. */
  told(who: string, lastStableOffset: number): void {
    demand('TXN-3', lastStableOffset >= this.#toldStableOffset, () => {
      return `${who}: the last stable offset fell from ${this.#toldStableOffset} to ${lastStableOffset}`
    })
    this.#toldStableOffset = lastStableOffset
  }

  /**
   * Checks that every batch left in the replica still has its marker and the right aborted flag.
   */
  checkReplica(who: string, { log, highWatermark }: Replica): void {
    if (!this.isUsed) return
    const batches = [...log.batches(log.logStartOffset, highWatermark)]
    const markers = new Map(batches.map(({ baseOffset, marker }) => [baseOffset, marker]))
    for (const { baseOffset, isAborted } of batches) {
      const span = this.#byBaseOffset.get(baseOffset)
      if (span === undefined || span.markerOffset >= highWatermark) continue
      const isCommit = span.outcome === 'commit'
      demand('TXN-1', markers.get(span.markerOffset)?.isCommit === isCommit, () => {
        return `${who} has the batch at ${baseOffset} without its marker at ${span.markerOffset}`
      })
      demand('TXN-4', isAborted === !isCommit, () => {
        return `${who} has the wrong outcome for the batch at ${baseOffset}: it got the ${span.outcome}`
      })
    }
  }

  /**
   * Checks a read_committed reader that advanced from `from` to `to` and delivered the records at
   * `offsets`.
   */
  read(from: number, to: number, offsets: ReadonlySet<number>): void {
    const { name, committed } = this.#options
    demand('TXN-4', to <= committed.end, () => `${name} was read up to ${to}, which is uncommitted`)
    for (const { baseOffset, endOffset, records } of committed.batches) {
      if (endOffset <= from || baseOffset >= to) continue
      const span = this.#byBaseOffset.get(baseOffset)
      const outcome = span === undefined ? 'commit' : (span.outcome ?? 'no marker')
      for (const { offset, id } of records.filter(record => record.offset >= from)) {
        if (offsets.has(offset)) {
          demand('TXN-4', outcome === 'commit', () => `${name}: ${id} was read, and has ${outcome}`)
        } else {
          const isNeedless = committed.isNeedless(offset, offset + 1)
          demand('TXN-1', isNeedless, () => `${name}: a reader skipped ${id}, which has ${outcome}`)
        }
      }
    }
  }
}

function valuesOf({ records }: CommittedBatch): string[] {
  return records.map(({ id }) => valueInMetadata(id) ?? id)
}
