// Rebuilds the state of the logs at startup. Every LMDB transaction stored a list of its changes,
// called an index record. Recovery replays these lists in order, and checks that none is missing.
//
// Transactions are atomic and become durable in order, so a crash cannot leave a partial list. An
// invalid list therefore means corruption, and recovery skips the rest of that segment file. The
// next file begins with a checksum of every log. A log that does not match is reported as corrupt.
// If the newest transactions are missing, any log may have lost its last records. Recovery reports
// that case as `lostTail`.

import { type Environment, StorageError } from '@klamm/base/env'
import { BatchIndex } from './batch-index.ts'
import { addFingerprints } from './batch-row.ts'
import type { IndexPages } from './index-pages.ts'
import { IndexRecord, rowKind } from './index-record.ts'
import { LogState } from './log-state.ts'
import { LogTable, type RecordedLog } from './log-table.ts'
import type { RecordPosition } from './recorded-state.ts'
import { type Segment, type Segments, segmentName, sequenceKey, sequenceOfKey } from './segments.ts'

export interface RecoveredLog {
  readonly state: LogState
  /** Set if the log is corrupt and must not be served. */
  readonly error: StorageError | undefined
}

/** A segment that is partly or entirely unreadable. */
export interface DamagedSegment {
  readonly id: number
  readonly error: StorageError
}

export interface Recovered {
  readonly table: LogTable
  readonly logs: readonly RecoveredLog[]
  readonly damagedSegments: readonly DamagedSegment[]
  /**
   * Set if the most recent writes to disk are missing: logs are consistent, but may lack their
   * latest records.
   */
  readonly lostTail: StorageError | undefined
  /**
   * The newest non-empty segment, or undefined if the last writes to it are corrupt or missing.
   */
  readonly active: Segment | undefined
  /** The id of the newest segment file, if that file was created in advance and is still empty. */
  readonly ahead: number | undefined
  /**
   * The position of the last valid index record, and the total size of the replayed index records.
   */
  readonly position: RecordPosition | undefined
  readonly replayedBytes: number
  readonly nextSegmentId: number
  readonly nextSequence: number
  readonly nextCommitNumber: number
}

/**
 * The store numbers its LMDB keys and its LMDB transactions, and must never reuse a number. If the
 * newest writes are lost, recovery cannot know which numbers those writes used. So recovery
 * advances both counters by this amount, which is more than a whole segment file can use.
 */
export const keysSkippedAfterLoss = 2 ** 32

/**
 * Returns an error if the store has lost data. If the most recent writes are missing, the error
 * reports that loss. Otherwise the error is that of the first corrupt log.
 */
export function lossOf({ lostTail, logs }: Recovered): StorageError | undefined {
  return lostTail ?? logs.find(({ error }) => error !== undefined)?.error
}

/**
 * The state of the logs, as loaded from the saved batch index. This state reflects all writes up to
 * `position`. Before recovery, the caller must add the files that hold those writes to `Segments`.
 */
export interface RestoredLogs {
  readonly position: RecordPosition
  readonly table: LogTable
  /** The state of each log, keyed by the log's numeric id. */
  readonly states: Map<number, LogState>
}

export interface RecoveryOptions {
  readonly segments: Segments
  readonly pages: IndexPages
  /**
   * The store takes its LMDB keys from a counter, and the counter is known to have reached
   * `minEndSequence`. If the keys in the segment files end earlier, the newest writes were lost.
   */
  readonly minEndSequence: number
  /**
   * The state of the logs at the last save of the batch index. If this is set, recovery replays
   * only the writes that followed the save. A missing write among those is treated as corruption.
   */
  readonly restored?: RestoredLogs | undefined
  /**
   * Moves the batch index that has been rebuilt so far from memory to disk. Called each time
   * recovery has read another `spillBytes` of index records from the segments.
   */
  readonly spill?: (() => Promise<void>) | undefined
  readonly spillBytes?: number | undefined
}

/** Opens and reads the segments; `ids` must be ascending. */
export async function recover(
  ids: readonly number[],
  options: RecoveryOptions,
): Promise<Recovered> {
  const recovery = new Recovery(options)
  const firstId = options.restored?.position.segmentId ?? 0
  for (const id of ids) {
    if (id >= firstId) await recovery.readSegment(id, id === ids.at(-1), id >= (ids.at(-2) ?? 0))
  }
  return recovery.finish(options.minEndSequence)
}

class Recovery {
  readonly #options: RecoveryOptions
  readonly #segments: Segments
  readonly #table: LogTable
  readonly #states: Map<number, LogState>
  #active: Segment | undefined
  #preopenedId: number | undefined
  #lastRecord: IndexRecord | undefined
  #replayedBytes = 0
  #spilledBytes = 0
  #nextSegmentId = 0
  #nextSequence = 0
  #nextCommitNumber = 0
  readonly #damaged: DamagedSegment[] = []
  /**
   * Set if the newest writes may be lost. Corruption in a segment sets this field. A valid write in
   * a later segment clears it, because the corrupt part was then not the end of the data.
   */
  #lostTail: StorageError | undefined

  constructor(options: RecoveryOptions) {
    this.#options = options
    this.#segments = options.segments
    this.#table = options.restored?.table ?? new LogTable()
    this.#states = options.restored?.states ?? new Map()
  }

  /** `isNewest` is set for the last two segments, of which the very last may be empty. */
  async readSegment(id: number, isLast: boolean, isNewest: boolean): Promise<void> {
    const position = this.#options.restored?.position
    try {
      await (id === position?.segmentId ? this.#resume(position) : this.#readSegment(id, isLast))
      // No data is lost in this case, and the store goes on in a new segment.
      if (isNewest && this.#active?.id === id && !this.#isWritable(id)) this.#active = undefined
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'corrupt') throw error
      this.#damaged.push({ id, error })
      this.#lostTail = error
      this.#active = undefined
    }
    this.#nextSegmentId = id + 1
  }

  async #readSegment(id: number, isLast: boolean): Promise<void> {
    const first = firstSequence(this.#segments.environment(id), undefined)
    if (first === undefined && isLast) {
      if (!this.#isWritable(id)) throw corruptSegmentError(id, 'has a corrupt header')
      this.#preopenedId = id
      return
    }
    const segment = this.#segments.add(id, first ?? 0)
    const mayJump = first !== this.#nextSequence
    // If recovery started from the saved batch index, no later write may be missing. Suppose that a
    // missing write had truncated a log. The producer state that was saved with the index could
    // then still describe the truncated records, and recovery would not notice.
    const isGap = mayJump && this.#options.restored !== undefined
    if (first === undefined || first < this.#nextSequence || isGap) {
      throw corruptSegmentError(id, `does not start at the expected LMDB key ${this.#nextSequence}`)
    }
    this.#nextSequence = first
    await this.#readRecords(segment, mayJump)
    this.#active = segment
  }

  /**
   * The saved batch index covers this segment only up to the given position. Replays the writes
   * that follow that position.
   */
  async #resume({ segmentId, sequence, crc }: RecordPosition): Promise<void> {
    const stored = this.#segments.environment(segmentId).get(sequenceKey(sequence))
    const record = stored && new IndexRecord(stored, segmentName(segmentId))
    if (record?.position.crc !== crc) {
      throw corruptSegmentError(
        segmentId,
        `does not match the saved batch index: LMDB entry ${sequence} is missing or different`,
      )
    }
    this.#advancePast(record)
    const segment = this.#segments.get(segmentId)
    await this.#readRecords(segment, false)
    this.#active = segment
  }

  #isWritable(id: number): boolean {
    return this.#segments.environment(id).isWritable?.() !== false
  }

  #advancePast(record: IndexRecord): void {
    const { sequence, valueCount, commitNumber } = record.header
    this.#lastRecord = record
    this.#nextSequence = sequence + 1 + valueCount
    this.#nextCommitNumber = commitNumber + 1
  }

  finish(minEndSequence: number): Recovered {
    const logs = this.#finishedLogs()
    if (this.#lostTail === undefined && this.#nextSequence < minEndSequence) {
      this.#lostTail = new StorageError('corrupt', 'the most recent writes to disk are missing')
      this.#active = undefined
    }
    if (this.#lostTail !== undefined) {
      this.#nextSequence += keysSkippedAfterLoss
      this.#nextCommitNumber += keysSkippedAfterLoss
    }
    return {
      table: this.#table,
      logs,
      damagedSegments: this.#damaged,
      lostTail: this.#lostTail,
      active: this.#active,
      ahead: this.#preopenedId,
      nextSegmentId: this.#nextSegmentId,
      position: this.#lastRecord?.position,
      replayedBytes: this.#replayedBytes,
      nextSequence: this.#nextSequence,
      nextCommitNumber: this.#nextCommitNumber,
    }
  }

  #finishedLogs(): RecoveredLog[] {
    const logs: RecoveredLog[] = []
    for (const recorded of this.#table) {
      const state = this.#states.get(recorded.number)
      if (state === undefined) continue
      state.recovered(recorded)
      logs.push({ state, error: problemWith(recorded, state.index) })
    }
    this.#options.pages.releaseDiscarded()
    return logs
  }

  /**
   * Replays a segment's storage engine transactions, which are numbered consecutively. Pass
   * `mayJump` if segments before this one are missing: the numbering may then have a gap.
   */
  async #readRecords(segment: Segment, mayJump: boolean): Promise<void> {
    const { spill, spillBytes = Number.POSITIVE_INFINITY } = this.#options
    const { id } = segment
    const environment = this.#segments.environment(id)
    const where = segmentName(id)
    for (;;) {
      const key = sequenceKey(this.#nextSequence)
      const stored = environment.get(key)
      if (stored === undefined) {
        const next = firstSequence(environment, key)
        if (next !== undefined) {
          throw corruptSegmentError(id, `has no index record at key ${this.#nextSequence}`)
        }
        return
      }
      const record = new IndexRecord(stored, where)
      const { header } = record
      const isFirst = segment.bytes === 0
      if (
        header.segmentId !== id ||
        header.sequence !== this.#nextSequence ||
        header.isCheckpoint !== isFirst ||
        (mayJump && isFirst
          ? header.commitNumber < this.#nextCommitNumber
          : header.commitNumber !== this.#nextCommitNumber)
      ) {
        throw corruptSegmentError(id, `has an unexpected index record at key ${this.#nextSequence}`)
      }
      this.#apply(record)
      this.#lostTail = undefined
      segment.bytes += record.bytes + header.valueBytes
      this.#advancePast(record)
      this.#replayedBytes += record.bytes
      if (this.#replayedBytes - this.#spilledBytes < spillBytes) continue
      this.#spilledBytes = this.#replayedBytes
      await spill?.()
    }
  }

  #apply(record: IndexRecord): void {
    const { isCheckpoint, checkpointRows, segmentId } = record.header
    const segments = this.#segments
    if (isCheckpoint) this.#applyCheckpoint(record, checkpointRows)
    let next = checkpointRows
    while (next < record.rowCount) {
      const row = next
      next += 1
      const number = record.logNumber(row)
      if (record.kind(row) === rowKind.log) {
        this.#create(record, row)
        continue
      }
      const recorded = this.#table.forUpdate(number)
      const state = this.#states.get(number)
      if (recorded === undefined || state === undefined) {
        throw corruptSegmentError(segmentId, `refers to log ${number}, which does not exist`)
      }
      if (record.kind(row) === rowKind.delete) this.#delete(number)
      else if (record.kind(row) !== rowKind.replace)
        applyRow(record, row, recorded, state, segments)
      else next = replace(record, row, recorded, state, segments)
    }
  }

  /**
   * Applies the checkpoint at the start of a segment. The checkpoint lists all existing logs, and
   * overrides the log state recovered from earlier segments. The batches recovered from those
   * segments are kept.
   */
  #applyCheckpoint(record: IndexRecord, rowCount: number): void {
    const listed = new Set<number>()
    for (let row = 0; row < rowCount; row++) {
      const number = record.logNumber(row)
      if (record.kind(row) === rowKind.log) {
        listed.add(number)
        if (this.#findKnownLog(record, row) === undefined) this.#create(record, row)
        continue
      }
      const recorded = this.#table.get(number)
      const state = this.#states.get(number)
      if (recorded !== undefined && state !== undefined) {
        applyRow(record, row, recorded, state, this.#segments)
      }
    }
    for (const { number } of [...this.#table]) if (!listed.has(number)) this.#delete(number)
  }

  /**
   * Returns the log that `row` describes, if recovery has already seen that log.
   *
   * A log has a numeric id and a string id, and both must match. Suppose that an earlier startup
   * could not read the write that created a log. The broker may then have reused the numeric id for
   * a new log. So if the string ids differ, this method deletes the old log and returns undefined.
   */
  #findKnownLog(record: IndexRecord, row: number): RecordedLog | undefined {
    const number = record.logNumber(row)
    const known = this.#table.get(number)
    if (known === undefined || known.id === record.id(row)) return known
    this.#delete(number)
    return undefined
  }

  #create(record: IndexRecord, row: number): RecordedLog {
    const number = record.logNumber(row)
    const id = record.id(row)
    if (this.#table.get(number) !== undefined) {
      throw corruptSegmentError(
        record.header.segmentId,
        `creates log ${number}, which already exists`,
      )
    }
    const recorded = this.#table.create(number, id, record.number(row, 0))
    this.#states.set(number, new LogState(number, id, 0, this.#options.pages))
    return recorded
  }

  #delete(number: number): void {
    const index = this.#states.get(number)?.index
    index?.removeFrom(index.first)
    this.#table.delete(number)
    this.#states.delete(number)
  }
}

/**
 * Replays one change to a log, such as an append or a truncation. The change is entry number `row`
 * in `record`, which lists the changes of one LMDB transaction.
 *
 * Segment files can be removed in any order. Suppose that the file that held a truncation is gone,
 * but an older file still holds the truncated batches. Replay then adds those batches to the index
 * again. The next segment file starts with the log's true end offset, and later writes override
 * older batches at the same offsets, so the stale batches are dropped again. Later writes also
 * override batches that compaction replaced. At the end, recovery verifies each log's batches
 * against the log's stored checksum.
 */
function applyRow(
  record: IndexRecord,
  row: number,
  recorded: RecordedLog,
  state: LogState,
  segments: Segments,
): void {
  const { segmentId } = record.header
  const { index } = state
  switch (record.kind(row)) {
    case rowKind.batch:
      if (record.baseOffset(row) < recorded.endOffset) {
        throw corruptSegmentError(
          segmentId,
          `has a batch of ${recorded.id} that overlaps the previous batch`,
        )
      }
      index.removeFrom(index.findPosition(recorded.endOffset))
      index.appendStored(record.batchRow(row), segmentId, record.valueSequence(row))
      segments.retain(segmentId, record.sizeOf(row))
      recorded.endOffset = record.endOffset(row)
      recorded.fingerprint = addFingerprints(recorded.fingerprint, record.fingerprint(row))
      break
    case rowKind.retainedHeader:
      recorded.retainedHeaders.appendStored(record.batchRow(row), 0, 0)
      break
    case rowKind.state:
      Object.assign(recorded, record.state(row))
      recorded.retainedHeaders = new BatchIndex()
      // Drop any batches beyond the stored end offset. An earlier startup may have failed to read
      // those batches and continued without them. They must not reappear if they are now readable.
      index.removeFrom(index.findPosition(recorded.endOffset))
      break
    case rowKind.truncate:
      recorded.endOffset = record.number(row, 0)
      recorded.highWatermark = Math.min(recorded.highWatermark, recorded.endOffset)
      recorded.cleanEndOffset = Math.min(recorded.cleanEndOffset, recorded.endOffset)
      recorded.fingerprint = record.number(row, 1)
      index.removeFrom(index.findPosition(recorded.endOffset))
      state.dropSnapshotAfter(recorded.endOffset)
      break
    case rowKind.start:
      recorded.startOffset = record.number(row, 0)
      recorded.fingerprint = record.number(row, 1)
      recorded.retainedHeaders = new BatchIndex()
      break
    case rowKind.watermark:
      recorded.highWatermark = record.number(row, 0)
      recorded.cleanEndOffset = record.number(row, 1)
      break
    case rowKind.damage:
      recorded.isDamaged = true
      break
    default:
      throw corruptSegmentError(
        segmentId,
        `has an index record with a row of unknown kind ${record.kind(row)}`,
      )
  }
}

/**
 * Replays a replacement of batches, as done by compaction. `record` lists the changes of one LMDB
 * transaction as a sequence of rows. The row at position `row` gives the offset range to remove.
 * Each of the following rows describes one new batch. Returns the position of the first row after
 * the replacement.
 */
function replace(
  record: IndexRecord,
  row: number,
  recorded: RecordedLog,
  { index }: LogState,
  segments: Segments,
): number {
  const from = index.findPosition(record.number(row, 0))
  let to = from
  while (to < index.end && index.baseOffset(to) < record.number(row, 1)) to = index.next(to)
  const replacement = new BatchIndex()
  let next = row + 1
  for (; next < record.rowCount && record.kind(next) === rowKind.replacement; next++) {
    const { segmentId } = record.header
    replacement.appendStored(record.batchRow(next), segmentId, record.valueSequence(next))
    segments.retain(segmentId, record.sizeOf(next))
  }
  index.replace(from, to, replacement)
  recorded.fingerprint = record.number(row, 2)
  return next
}

/**
 * Returns an error if the log is marked corrupt, or if the recovered batches do not match the
 * checksum (`fingerprint`) that was stored for the log.
 */
function problemWith(
  { id, isDamaged, fingerprint }: RecordedLog,
  index: BatchIndex,
): StorageError | undefined {
  if (isDamaged) return new StorageError('corrupt', `log ${id} was previously marked corrupt`)
  if (index.fingerprint(index.first, index.end) === fingerprint) return undefined
  return new StorageError('corrupt', `batches of log ${id} are missing`)
}

/** Returns the segment's first storage key at or after `from`, decoded as a number. */
function firstSequence(environment: Environment, from: Uint8Array | undefined): number | undefined {
  let first: number | undefined
  environment.visit(from, undefined, key => {
    first = sequenceOfKey(key)
    return false
  })
  return first
}

function corruptSegmentError(segmentId: number, what: string): StorageError {
  return new StorageError('corrupt', `${segmentName(segmentId)} ${what}`)
}
