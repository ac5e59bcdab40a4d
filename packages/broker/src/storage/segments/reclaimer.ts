// Reclaims the disk space of segments that hold mostly deleted ("dead") batches: the batches that
// are still part of a log ("live") move to the newest segment, and the old segments are removed.
// Otherwise one log with long retention would pin every segment it wrote to.

import { type Logger, StorageError } from '@klamm/base/env'
import type { IndexPages } from './index-pages.ts'
import { IndexRecord, rowKind } from './index-record.ts'
import type { LoadQueue } from './load-queue.ts'
import { type Segment, type Segments, segmentName, sequenceKey } from './segments.ts'
import type { BatchInfo } from './store-api.ts'
import type { StoredLog } from './stored-log.ts'

/**
 * The number of bytes that one call of `Reclaimer.step` copies from an old segment file to the
 * newest segment file.
 */
export const stepBytes = 1024 * 1024
/**
 * A segment file stores one list of batches for each LMDB transaction that wrote to the file. One
 * call of `Reclaimer.step` reads at most this number of lists, and moves about as many batches.
 * The reads are synchronous, and take a few milliseconds at this limit.
 */
export const stepRecords = 128
/**
 * The maximum number of index pages that one call of `Reclaimer.step` reads from disk. The step
 * looks up each batch of a segment file in the index of the batch's log. Many logs share the file,
 * so every lookup may need a different page.
 */
export const stepPages = 64

/** A segment that is being emptied. */
interface Victim {
  readonly segment: Segment
  /**
   * The position at which to resume scanning the segment file. The file stores one list of batches
   * per LMDB transaction. `sequence` is the LMDB key of the list to read next, and `row` is the
   * position within that list.
   */
  sequence: number
  row: number
  /** Whether the current scan of the segment has found any batch to move. */
  hasMoved: boolean
  /** Set if emptying it may free nothing. On a full disk it makes way for a better one. */
  readonly isOptional?: true
}

export interface ReclaimerOptions {
  readonly log: Logger
  readonly segments: Segments
  readonly pages: IndexPages
  readonly loads: LoadQueue
  /** Returns the log with this numeric id, unless it is deleted or corrupt. */
  readonly logOf: (number: number) => StoredLog | undefined
}

type Moves = Map<StoredLog, readonly BatchInfo[]>

/**
 * When the disk is full, a segment is worth emptying if its deleted batches total at least this
 * many bytes, and at least `wastefulShare` of its size.
 */
const wastefulBytes = 4 * 1024 * 1024
const wastefulShare = 0.1

/**
 * When write traffic is low, the store empties any segment that consists mostly of deleted batches,
 * provided that the deleted batches total at least this many bytes.
 */
const mostlyDeadBytes = 8 * 1024 * 1024
/**
 * They must also be this many times the batches in use. Under a trickle, every segment reaches this
 * ratio shortly before the rest of it expires, so a ratio of 1 would write all data twice.
 */
const mostlyDeadRatio = 4

/**
 * Returns the segment with the smallest share of batches still in use, if moving those batches out
 * is worthwhile. Moving is worthwhile when the total size of the deleted batches in all segments
 * exceeds both of these:
 * - The total size of the batches in use. The move then frees more bytes than it copies.
 * - The size of one segment. Retention normally leaves up to one segment of deleted batches, and
 *   soon frees that space without any copying.
 *
 * `availableBytes` is set when the disk is full. The batches to move must then fit into that space.
 * On a full disk, a move is also worthwhile if the segment passes the weaker test `isWasteful`.
 */
export function worstSegment(
  segments: readonly Segment[],
  availableBytes?: number,
): Segment | undefined {
  let [bytes, liveBytes] = [0, 0]
  let worst: Segment | undefined
  for (const segment of segments) {
    bytes += segment.bytes
    liveBytes += segment.liveBytes
    if (segment.liveBytes > (availableBytes ?? Number.POSITIVE_INFINITY)) continue
    if (worst === undefined || liveShare(segment) < liveShare(worst)) worst = segment
  }
  if (worst === undefined || bytes - liveBytes > Math.max(liveBytes, worst.bytes)) return worst
  return availableBytes !== undefined && isWasteful(worst) ? worst : undefined
}

/**
 * Whether deleted batches waste so much of this segment that, on a full disk, it is worth moving
 * the other batches out and removing the segment file.
 */
export function isWasteful({ bytes, liveBytes }: Segment): boolean {
  const wasted = bytes - liveBytes
  return wasted >= wastefulBytes && wasted >= bytes * wastefulShare
}

/**
 * Whether emptying the segment would free a significant number of bytes, and many more than it
 * would have to move.
 */
export function isMostlyDead({ bytes, liveBytes }: Segment): boolean {
  return bytes - liveBytes >= Math.max(mostlyDeadBytes, mostlyDeadRatio * liveBytes)
}

function liveShare({ bytes, liveBytes }: Segment): number {
  return liveBytes / bytes
}

export class Reclaimer {
  readonly #options: ReclaimerOptions
  #victim: Victim | undefined
  /** Segments with batches that cannot be moved. */
  readonly #unreclaimable = new Set<Segment>()

  constructor(options: ReclaimerOptions) {
    this.#options = options
  }

  /** Unless a segment is being emptied, takes one of these, however little of it is deleted. */
  chooseAmong(segments: readonly Segment[]): void {
    if (this.#victim !== undefined && this.#victim.segment.liveCount > 0) return
    const segment = segments.find(each => !this.#unreclaimable.has(each))
    if (segment === undefined) return
    const start = { sequence: segment.firstSequence, row: 0 }
    this.#victim = { segment, ...start, hasMoved: false, isOptional: true }
  }

  /** Whether `step` has given up on all of these segments. */
  hasSkipped(segments: readonly Segment[]): boolean {
    return segments.length > 0 && segments.every(each => this.#unreclaimable.has(each))
  }

  /**
   * Moves one log's batches out of the segments below `endId`, and yields after each step. It reads
   * the log's whole index, and so finds batches that `step` misses behind a damaged index record.
   */
  async *moveLog(number: number, endId: number): AsyncGenerator<void, void> {
    for (let offset = 0; ; yield) {
      const log = this.#options.logOf(number)
      const next = log?.findStoredBefore(endId, offset, 8 * stepRecords)
      if (log === undefined || next === undefined) return
      offset = next.baseOffset
      try {
        if (next.isFound) await log.move(log.consecutiveBatchesFrom(offset, stepBytes))
      } catch (error) {
        // The scrubber finds the damage too, and has the log replaced.
        if (error instanceof StorageError && error.code === 'corrupt') return
        throw error
      }
    }
  }

  /**
   * Does one step of emptying an old segment file, so that the file can eventually be removed. A
   * step moves a few batches that are still in use to the newest segment. Resolves to true if there
   * may be more to do.
   *
   * `worstSegment` chooses the segment to empty. `isQuiet` means that little is being appended. In
   * that case, any segment that consists mostly of deleted batches also qualifies.
   */
  async step(segments: readonly Segment[], availableBytes: number | undefined, isQuiet: boolean) {
    // Wait until recently deleted batches have been subtracted from the segments' batch counts.
    // With stale counts, this method could try to copy batches out of a segment that has none left.
    if (this.#options.pages.hasDiscarded) return false
    const victim = this.#victimOf(segments, availableBytes, isQuiet && availableBytes === undefined)
    if (victim === undefined) return false
    // Pause if the batches that remain to be copied no longer fit on the disk. This can happen when
    // several brokers share the disk and copy at the same time. Pausing leaves room for the other
    // brokers to finish. They then remove their old segments, which frees space for this broker.
    if (victim.segment.liveBytes > (availableBytes ?? Number.POSITIVE_INFINITY)) return false
    try {
      const moves = findMoves(victim, this.#options)
      const { loads } = this.#options
      const isUncached = !loads.allowance.mayRead()
      if (moves === undefined) this.#restartScan(victim)
      else await Promise.all([...moves].map(([log, batches]) => log.move(batches)))
      if (isUncached) await loads.loadLeaves(victim.segment.id, victim.sequence)
    } catch (error) {
      // Just skip the segment: the corruption is reported when a regular read encounters it.
      if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
      this.#skipSegment(victim, error)
    }
    return true
  }

  #victimOf(segments: readonly Segment[], availableBytes: number | undefined, isQuiet: boolean) {
    if (this.#victim?.isOptional && availableBytes !== undefined) this.#victim = undefined
    if (this.#victim !== undefined && segments.includes(this.#victim.segment)) return this.#victim
    const candidates = segments.filter(each => !this.#unreclaimable.has(each))
    const segment =
      worstSegment(candidates, availableBytes) ??
      (isQuiet ? candidates.find(isMostlyDead) : undefined)
    this.#victim = segment && { segment, sequence: segment.firstSequence, row: 0, hasMoved: false }
    return this.#victim
  }

  /**
   * Called when the search for batches to move reaches the end of the segment file. If the search
   * found batches, it is repeated, because concurrent changes to the logs may have left some
   * batches behind. If the search found none, the reclaimer gives up on this segment.
   */
  #restartScan(victim: Victim): void {
    if (!victim.hasMoved) this.#skipSegment(victim, undefined)
    victim.sequence = victim.segment.firstSequence
    victim.hasMoved = false
  }

  #skipSegment({ segment }: Victim, error: StorageError | undefined): void {
    this.#options.log.warn('cannot reclaim a segment: its live batches cannot be moved', {
      name: segmentName(segment.id),
      error,
    })
    this.#unreclaimable.add(segment)
    this.#victim = undefined
  }
}

/**
 * Returns the next batches to move out of the segment, or undefined at the end of the segment. A
 * segment holds batches of many logs. For each log, the result has at most one range of batches.
 */
function findMoves(victim: Victim, options: ReclaimerOptions): Moves | undefined {
  const { id } = victim.segment
  const environment = options.segments.environment(id)
  const maxLoadCount = options.pages.loadCount + stepPages
  const moves: Moves = new Map()
  for (let count = 0; count < stepRecords; count++) {
    const stored = environment.get(sequenceKey(victim.sequence))
    if (stored === undefined && moves.size === 0) return undefined
    if (stored === undefined) break
    const record = new IndexRecord(stored, segmentName(id))
    victim.row = addMoves(moves, record, victim.row, { ...options, maxLoadCount })
    if (victim.row < record.rowCount) break
    victim.row = 0
    victim.sequence += 1 + record.header.valueCount
    if (!options.loads.allowance.mayRead()) break
  }
  victim.hasMoved ||= moves.size > 0
  return moves
}

/**
 * Searches the batches that one LMDB transaction wrote, and adds those still in use to `moves`.
 * `record` lists the transaction's changes, and the search starts at position `firstRow` of the
 * list. The search may stop early to limit its work. Returns the position at which to continue.
 */
function addMoves(
  moves: Moves,
  record: IndexRecord,
  firstRow: number,
  { logOf, pages, loads, maxLoadCount }: ReclaimerOptions & { readonly maxLoadCount: number },
): number {
  const { checkpointRows, segmentId } = record.header
  let leftBytes = stepBytes
  for (const batches of moves.values()) leftBytes -= costOf(batches)
  for (let row = Math.max(firstRow, checkpointRows); row < record.rowCount; row++) {
    if (pages.loadCount >= maxLoadCount) return row
    if (row > firstRow && !loads.allowance.mayRead()) return row
    const kind = record.kind(row)
    if (kind !== rowKind.batch && kind !== rowKind.replacement) continue
    const log = logOf(record.logNumber(row))
    if (log === undefined || record.endOffset(row) <= log.logStartOffset) continue
    const baseOffset = record.baseOffset(row)
    if (!log.isStoredAt(baseOffset, segmentId, record.valueSequence(row))) continue
    const moving = moves.get(log)
    if (moving?.some(batch => batch.baseOffset === baseOffset) === true) continue
    if (moving !== undefined || leftBytes <= 0) return row
    const batches = log.consecutiveBatchesFrom(baseOffset, leftBytes, stepRecords)
    moves.set(log, batches)
    leftBytes -= costOf(batches)
  }
  return record.rowCount
}

function costOf(batches: readonly BatchInfo[]): number {
  return batches.reduce((sum, each) => sum + Math.max(each.sizeInBytes, stepBytes / stepRecords), 0)
}
