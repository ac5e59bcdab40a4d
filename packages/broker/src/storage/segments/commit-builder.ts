// Turns queued writes into one LMDB write transaction, without doing any I/O. The transaction
// stores the record batches, together with a list of the changes that it makes to each log. The
// builder also updates each batch's index entry with the batch's location on disk.

import { assert, type BufferPool } from '@klamm/base'
import type { Put } from '@klamm/base/env'
import { addFingerprints, subtractFingerprints } from './batch-row.ts'
import { IndexRecordWriter } from './index-record.ts'
import type { Appended } from './log-state.ts'
import type { LogTable, RecordedLog } from './log-table.ts'
import type { Change, Queued, Replacement } from './queue-entries.ts'
import { type Segment, type Segments, sequenceKey } from './segments.ts'
import { layOut } from './value-layout.ts'

export interface Commit {
  readonly puts: readonly Put[]
  /**
   * An encoded list of the changes that this LMDB transaction makes to each log; see
   * index-record.ts. It is also the value of the first element of `puts`.
   */
  readonly record: Uint8Array
  /** Total size of all key-value writes in this LMDB transaction. */
  readonly bytes: number
  /** The queued batches and log changes that this LMDB transaction makes durable, in order. */
  readonly queued: readonly Queued[]
  /** Total size of the batches that this LMDB transaction takes from the write queue. */
  readonly queuedBytes: number
  readonly isCheckpoint: boolean
}

export class CommitBuilder {
  readonly #table: LogTable
  readonly #segments: Segments
  readonly #buffers: BufferPool | undefined
  /** The next unused LMDB key. Keys are consecutive numbers. */
  #sequence: number
  #commitNumber: number

  constructor(
    table: LogTable,
    segments: Segments,
    sequence: number,
    commitNumber: number,
    buffers?: BufferPool,
  ) {
    this.#buffers = buffers
    this.#table = table
    this.#segments = segments
    this.#sequence = sequence
    this.#commitNumber = commitNumber
  }

  get sequence(): number {
    return this.#sequence
  }

  /**
   * Builds the LMDB transaction that writes `queued` to `segment`. The first transaction in a
   * segment file starts with a checkpoint of the state of all logs.
   */
  build(queued: readonly Queued[], segment: Segment, isCheckpoint: boolean): Commit {
    const recordSequence = this.#sequence
    const batches: Appended[] = []
    let queuedBytes = 0
    const take = (batch: Appended): void => {
      queuedBytes += batch.bytes.length
      if (!batch.isDead) batches.push(batch)
    }
    for (const item of queued) {
      if (item.kind === 'batch') take(item)
      else if (item.kind === 'replace') item.batches.forEach(take)
    }
    const values = layOut(batches, this.#buffers)
    let valueBytes = 0
    for (const { bytes } of batches) valueBytes += bytes.length

    // Assign each batch its location on disk first, because `#record` encodes those locations.
    for (const item of batches) this.#place(item, segment.id, recordSequence)
    const record = this.#record(queued, isCheckpoint, {
      segmentId: segment.id,
      sequence: recordSequence,
      valueCount: values.length,
      valueBytes,
    })
    const puts: Put[] = [{ key: sequenceKey(recordSequence), value: record }]
    for (const value of values) {
      puts.push({ key: sequenceKey(recordSequence + puts.length), value })
    }
    this.#sequence = recordSequence + puts.length
    this.#commitNumber += 1
    const bytes = valueBytes + record.length
    segment.bytes += bytes
    return { puts, record, bytes, queued, queuedBytes, isCheckpoint }
  }

  #place(item: Appended, segmentId: number, recordSequence: number): void {
    const sequence = recordSequence + 1 + item.valueIndex
    item.chunk.setLocation(item.row, segmentId, sequence, item.offsetInValue)
    this.#segments.retain(segmentId, item.bytes.length)
  }

  #record(
    queued: readonly Queued[],
    isCheckpoint: boolean,
    place: {
      readonly segmentId: number
      readonly sequence: number
      readonly valueCount: number
      readonly valueBytes: number
    },
  ): Uint8Array {
    const checkpointRows = isCheckpoint ? this.#table.checkpointRows : 0
    let rowCount = checkpointRows
    for (const item of queued) rowCount += rowsOf(item)
    const writer = new IndexRecordWriter(rowCount)
    if (isCheckpoint) this.#table.writeCheckpoint(writer)
    for (const item of queued) {
      if (item.kind === 'batch') this.#writeBatch(writer, item)
      else if (item.kind === 'replace') this.#writeReplacement(writer, item)
      else this.#writeChange(writer, item)
    }
    return writer.finish({
      isCheckpoint,
      checkpointRows,
      commitNumber: this.#commitNumber,
      ...place,
    })
  }

  #writeBatch(writer: IndexRecordWriter, item: Appended): void {
    // A batch is dead if its log was truncated or deleted while the batch was queued. A dead batch
    // is never written to disk, so leave it out of the list of changes.
    if (item.isDead) return
    const { state, chunk, row, endOffset } = item
    const recorded = this.#recorded(state.number)
    assert(chunk.baseOffset(row) >= recorded.endOffset, 'batches must be recorded in offset order')
    recorded.endOffset = endOffset
    recorded.fingerprint = addFingerprints(recorded.fingerprint, chunk.fingerprint(row))
    writer.batch('batch', item)
  }

  #writeReplacement(writer: IndexRecordWriter, item: Replacement): void {
    const { state, fromOffset, toOffset, removed } = item
    const recorded = this.#recorded(state.number)
    const batches = item.batches.filter(({ isDead }) => !isDead)
    let fingerprint = subtractFingerprints(recorded.fingerprint, removed)
    for (const { chunk, row } of batches) {
      fingerprint = addFingerprints(fingerprint, chunk.fingerprint(row))
    }
    recorded.fingerprint = fingerprint
    writer.replace(state.number, fromOffset, toOffset, fingerprint)
    for (const batch of batches) writer.batch('replacement', batch)
  }

  #writeChange(writer: IndexRecordWriter, change: Change): void {
    const { state, offset, kind, replaced } = change
    const { number } = state
    switch (kind) {
      case 'create': {
        if (replaced !== undefined) {
          this.#table.delete(replaced.number)
          writer.delete(replaced.number)
        }
        const { idBytes } = this.#table.create(number, state.id, offset)
        writer.log(number, idBytes, offset)
        break
      }
      case 'truncate': {
        const recorded = this.#recorded(number)
        recorded.endOffset = Math.min(recorded.endOffset, offset)
        recorded.highWatermark = Math.min(recorded.highWatermark, offset)
        recorded.cleanEndOffset = Math.min(recorded.cleanEndOffset, offset)
        recorded.fingerprint = subtractFingerprints(recorded.fingerprint, change.removed)
        // Store the end offset that the log really has on disk. It can be lower than the truncation
        // offset, because a later truncation or deletion may have canceled queued batches below
        // that offset. Canceled batches are never written.
        writer.truncate(number, recorded.endOffset, recorded.fingerprint)
        break
      }
      case 'start':
        this.#writeStart(writer, change)
        break
      case 'watermark': {
        const recorded = this.#recorded(number)
        recorded.highWatermark = offset
        recorded.cleanEndOffset = change.cleanEndOffset
        writer.watermark(number, offset, change.cleanEndOffset)
        break
      }
      case 'damage':
        this.#recorded(number).isDamaged = true
        writer.damage(number)
        break
      case 'delete':
        this.#table.delete(number)
        writer.delete(number)
        break
    }
  }

  #writeStart(writer: IndexRecordWriter, change: Change): void {
    const { state, offset, removed, retainedHeaders } = change
    const recorded = this.#recorded(state.number)
    recorded.startOffset = offset
    recorded.fingerprint = subtractFingerprints(recorded.fingerprint, removed)
    recorded.retainedHeaders = retainedHeaders
    writer.start(state.number, offset, recorded.fingerprint)
    writer.retainedHeaders(state.number, retainedHeaders)
  }

  #recorded(number: number): RecordedLog {
    const recorded = this.#table.forUpdate(number)
    assert(recorded !== undefined, 'cannot write to the log: it does not exist in the store')
    return recorded
  }
}

function rowsOf(item: Queued): number {
  switch (item.kind) {
    case 'batch':
      return item.isDead ? 0 : 1
    case 'replace':
      return 1 + item.batches.filter(({ isDead }) => !isDead).length
    case 'create':
      return item.replaced === undefined ? 1 : 2
    case 'start':
      return 1 + item.retainedHeaders.size
    default:
      return 1
  }
}
