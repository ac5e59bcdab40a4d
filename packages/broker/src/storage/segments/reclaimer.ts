// Reclaims the disk space of segments that hold mostly deleted ("dead") batches: the batches that
// are still part of a log ("live") move to the newest segment, and the old segments are removed.
// Otherwise one log with long retention would pin every segment it wrote to.

import { type Logger, StorageError } from '@klamm/base/env'
import type { IndexPages } from './index-pages.ts'
import { IndexRecord, rowKind } from './index-record.ts'
import { type Segment, type Segments, segmentName, sequenceKey } from './segments.ts'
import type { BatchInfo } from './store-api.ts'
import type { StoredLog } from './stored-log.ts'

/**
 * A segment file is emptied in steps, so that it can be removed. Each step moves this many bytes of
 * batches to the newest segment, and reads them from disk synchronously.
 */
const stepBytes = 1024 * 1024
/**
 * A segment file is emptied in steps, by moving its undeleted batches elsewhere. To find them, one
 * step scans the batch lists of at most this many storage engine transactions. Such a scan occupies
 * the event loop for a few ms.
 */
const stepRecords = 1_000
/**
 * Limits the batch index pages loaded from disk per step when batches are moved out of an old
 * segment file. Each batch must be looked up in its own log's index. Many logs share a segment, so
 * every batch may require a different page.
 */
const stepPages = 64

/** A segment that is being emptied. */
interface Victim {
  readonly segment: Segment
  /**
   * Where the scan for batches to move out of the segment continues. The segment stores lists of
   * its batches (index records): `sequence` is the key of the next list, and `row` is the next
   * position in that list.
   */
  sequence: number
  row: number
  /** Whether the current scan of the segment has found any batch to move. */
  hasMoved: boolean
}

export interface ReclaimerOptions {
  readonly log: Logger
  readonly segments: Segments
  readonly pages: IndexPages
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
 * While little is being appended, a segment is worth emptying if it consists mostly of deleted
 * batches and they total at least this many bytes.
 */
const mostlyDeadBytes = 8 * 1024 * 1024

/**
 * Selects the next segment to empty, if any: the one with the smallest share of live (not deleted)
 * batches. Over all segments, the size of the deleted batches must exceed:
 * - the size of the live batches, so that more is freed than moved;
 * - the size of one segment. Retention deletes the oldest batches gradually, so up to one segment
 *   of deleted batches is normal, and that space is soon freed without moving anything.
 *
 * `availableBytes` is set when the disk is full. Then only segments whose live batches fit into
 * that space are considered, and a smaller amount of deleted data suffices (see `isWasteful`).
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
 * Whether emptying the segment would free a significant number of bytes, and at least as many as it
 * would have to move.
 */
export function isMostlyDead({ bytes, liveBytes }: Segment): boolean {
  return bytes - liveBytes >= Math.max(mostlyDeadBytes, liveBytes)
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

  /**
   * Moves a few undeleted batches from an old segment to the newest one, so that the old segment
   * can eventually be removed. `worstSegment` selects it from `segments`, given `availableBytes`.
   * If that finds none and `isQuiet` is true (little is being appended), a segment with mostly
   * deleted batches is selected. Resolves to true if there may be more to do.
   */
  async step(segments: readonly Segment[], availableBytes: number | undefined, isQuiet: boolean) {
    // Wait until recently deleted batches have been subtracted from the segments' batch counts.
    // With stale counts, this method could try to copy batches out of a segment that has none left.
    if (this.#options.pages.hasDiscarded) return false
    const victim = this.#victimOf(segments, availableBytes, isQuiet && availableBytes === undefined)
    if (victim === undefined) return false
    // To remove a segment file, its undeleted batches must first be copied to the newest segment.
    // Pause the copying if they no longer fit into the free disk space, for example because other
    // brokers on this disk are copying too. Those brokers then have enough space to finish and
    // remove their old segments, which frees space for this broker.
    if (victim.segment.liveBytes > (availableBytes ?? Number.POSITIVE_INFINITY)) return false
    try {
      const moves = findMoves(victim, this.#options)
      if (moves === undefined) this.#restartScan(victim)
      else await Promise.all([...moves].map(([log, batches]) => log.move(batches)))
    } catch (error) {
      // Just skip the segment: the corruption is reported when a regular read encounters it.
      if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
      this.#skipSegment(victim, error)
    }
    return true
  }

  #victimOf(segments: readonly Segment[], availableBytes: number | undefined, isQuiet: boolean) {
    if (this.#victim !== undefined && segments.includes(this.#victim.segment)) return this.#victim
    const candidates = segments.filter(each => !this.#unreclaimable.has(each))
    const segment =
      worstSegment(candidates, availableBytes) ??
      (isQuiet ? candidates.find(isMostlyDead) : undefined)
    this.#victim = segment && { segment, sequence: segment.firstSequence, row: 0, hasMoved: false }
    return this.#victim
  }

  /**
   * Before an old segment file can be removed, it is scanned and its undeleted batches are moved to
   * the newest segment. This method is called at the end of a scan. It starts another, because
   * concurrent log changes may have left batches behind. If the scan moved nothing, the segment is
   * excluded from further attempts instead.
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
 * Returns the next batches to move out of the segment: at most one range of consecutive batches per
 * log. Returns undefined at the end of the segment.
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
  }
  victim.hasMoved ||= moves.size > 0
  return moves
}

/**
 * Collects in `moves` the batches that must be copied out of a segment before it can be removed.
 * Checks the batches listed in `record`, from `firstRow` on, and skips those already deleted or
 * moved. May stop early to limit the work per call; returns the row at which to continue.
 */
function addMoves(
  moves: Moves,
  record: IndexRecord,
  firstRow: number,
  { logOf, pages, maxLoadCount }: ReclaimerOptions & { readonly maxLoadCount: number },
): number {
  const { checkpointRows, segmentId } = record.header
  let leftBytes = stepBytes
  for (const batches of moves.values()) leftBytes -= bytesOf(batches)
  for (let row = Math.max(firstRow, checkpointRows); row < record.rowCount; row++) {
    if (pages.loadCount >= maxLoadCount) return row
    const kind = record.kind(row)
    if (kind !== rowKind.batch && kind !== rowKind.replacement) continue
    const log = logOf(record.logNumber(row))
    if (log === undefined || record.endOffset(row) <= log.logStartOffset) continue
    const baseOffset = record.baseOffset(row)
    if (!log.isStoredAt(baseOffset, segmentId, record.valueSequence(row))) continue
    const moving = moves.get(log)
    if (moving?.some(batch => batch.baseOffset === baseOffset) === true) continue
    if (moving !== undefined || leftBytes <= 0) return row
    const batches = log.consecutiveBatchesFrom(baseOffset, leftBytes)
    moves.set(log, batches)
    leftBytes -= bytesOf(batches)
  }
  return record.rowCount
}

function bytesOf(batches: readonly BatchInfo[]): number {
  let sum = 0
  for (const { sizeInBytes } of batches) sum += sizeInBytes
  return sum
}
