// Gives back the space of segments that are kept for little: what is still wanted of them moves to
// the newest segment, and then they go. Else one log with long retention would keep every segment
// that it ever wrote to.

import { type Logger, StorageError } from '@klamm/base/env'
import { IndexRecord, rowKind } from './index-record.ts'
import { type Segment, segmentName, sequenceKey } from './segments.ts'
import type { BatchInfo } from './store-api.ts'
import type { StoredLog } from './stored-log.ts'

/** Moved at once: so much is read from the disk in one stretch. */
const stepBytes = 1024 * 1024
/** Index records looked at in one stretch: some ms of the event loop. */
const stepRecords = 1_000

/** A segment that is being emptied. */
interface Victim {
  readonly segment: Segment
  /** The key of the next index record to look at. */
  sequence: number
  /** Since the first record. */
  hasMoved: boolean
}

/** The log with this number, unless it is gone or damaged. */
type LogOf = (number: number) => StoredLog | undefined

type Moves = Map<StoredLog, readonly BatchInfo[]>

/** With less to gain a segment is not worth emptying even on a full disk. */
const wastefulBytes = 4 * 1024 * 1024
const wastefulShare = 0.1

/**
 * The segment to empty next, if that is worth it: when less than half of what all segments hold is
 * wanted, so that there is more to gain than to move; and when there is more to gain than one
 * segment, since so much is unwanted wherever logs lose their beginning, beside what goes next.
 * `roomBytes`: the disk is full, so that any gain is worth it; what is moved has to fit into them.
 */
export function worstSegment(
  segments: readonly Segment[],
  roomBytes?: number,
): Segment | undefined {
  let [bytes, liveBytes] = [0, 0]
  let worst: Segment | undefined
  for (const segment of segments) {
    bytes += segment.bytes
    liveBytes += segment.liveBytes
    if (segment.liveBytes > (roomBytes ?? Number.POSITIVE_INFINITY)) continue
    if (worst === undefined || liveShare(segment) < liveShare(worst)) worst = segment
  }
  if (worst === undefined || bytes - liveBytes > Math.max(liveBytes, worst.bytes)) return worst
  return roomBytes !== undefined && isWasteful(worst) ? worst : undefined
}

/** Whether enough of a segment is unwanted for it to be emptied when the disk is full. */
export function isWasteful({ bytes, liveBytes }: Segment): boolean {
  const wasted = bytes - liveBytes
  return wasted >= wastefulBytes && wasted >= bytes * wastefulShare
}

function liveShare({ bytes, liveBytes }: Segment): number {
  return liveBytes / bytes
}

export class Reclaimer {
  readonly #log: Logger
  readonly #logOf: LogOf
  #victim: Victim | undefined
  /** Segments that hold something which cannot be moved. */
  readonly #givenUp = new Set<Segment>()

  constructor(log: Logger, logOf: LogOf) {
    this.#log = log
    this.#logOf = logOf
  }

  /**
   * Moves a little out of one of these segments, which nobody writes to any more. `roomBytes` as
   * for `worstSegment`. Resolves with true when there may be more to do.
   */
  async step(segments: readonly Segment[], roomBytes: number | undefined): Promise<boolean> {
    const victim = this.#victimOf(segments, roomBytes)
    if (victim === undefined) return false
    // Others fill the disk as well, other brokers perhaps by moving what they hold. Whoever stops
    // in time leaves them the room to finish, and has more of it when they have.
    if (victim.segment.liveBytes > (roomBytes ?? Number.POSITIVE_INFINITY)) return false
    try {
      const moves = findMoves(victim, this.#logOf)
      if (moves === undefined) this.#ended(victim)
      else await Promise.all([...moves].map(([log, batches]) => log.move(batches)))
    } catch (error) {
      // What is damaged is told by whoever reads the log for its own sake.
      if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
      this.#giveUp(victim, error)
    }
    return true
  }

  #victimOf(segments: readonly Segment[], roomBytes: number | undefined): Victim | undefined {
    if (this.#victim !== undefined && segments.includes(this.#victim.segment)) return this.#victim
    const candidates = segments.filter(each => !this.#givenUp.has(each))
    const segment = worstSegment(candidates, roomBytes)
    this.#victim = segment && { segment, sequence: segment.firstSequence, hasMoved: false }
    return this.#victim
  }

  /** All records were looked at. Logs may have changed meanwhile, so that not all has moved. */
  #ended(victim: Victim): void {
    if (!victim.hasMoved) this.#giveUp(victim, undefined)
    victim.sequence = victim.segment.firstSequence
    victim.hasMoved = false
  }

  #giveUp({ segment }: Victim, error: StorageError | undefined): void {
    this.#log.warn('a segment cannot be emptied', { name: segmentName(segment.id), error })
    this.#givenUp.add(segment)
    this.#victim = undefined
  }
}

/** What to move next: of each log at most one run of batches. Undefined: all was looked at. */
function findMoves(victim: Victim, logOf: LogOf): Moves | undefined {
  const { environment, id } = victim.segment
  const moves: Moves = new Map()
  for (let count = 0; count < stepRecords; count++) {
    const stored = environment.get(sequenceKey(victim.sequence))
    if (stored === undefined && moves.size === 0) return undefined
    if (stored === undefined) break
    const record = new IndexRecord(stored, segmentName(id))
    if (!addMoves(moves, record, logOf)) break
    victim.sequence += 1 + record.header.valueCount
  }
  victim.hasMoved ||= moves.size > 0
  return moves
}

/** False when some of the record has to wait for the next step. */
function addMoves(moves: Moves, record: IndexRecord, logOf: LogOf): boolean {
  const { checkpointRows, segmentId } = record.header
  let leftBytes = stepBytes
  for (const batches of moves.values()) leftBytes -= bytesOf(batches)
  for (let row = checkpointRows; row < record.rowCount; row++) {
    const kind = record.kind(row)
    if (kind !== rowKind.batch && kind !== rowKind.replacement) continue
    const log = logOf(record.logNumber(row))
    const baseOffset = record.baseOffset(row)
    if (log?.isAt(baseOffset, segmentId, record.valueSequence(row)) !== true) continue
    const moving = moves.get(log)
    if (moving?.some(batch => batch.baseOffset === baseOffset) === true) continue
    if (moving !== undefined || leftBytes <= 0) return false
    const batches = log.runFrom(baseOffset, leftBytes)
    moves.set(log, batches)
    leftBytes -= bytesOf(batches)
  }
  return true
}

function bytesOf(batches: readonly BatchInfo[]): number {
  let sum = 0
  for (const { sizeInBytes } of batches) sum += sizeInBytes
  return sum
}
