// Exports the code for reading and writing record batches. To import only the functions for batch
// headers, use `@klamm/protocol/batch-header`, which has no side effects.

export {
  BatchBuilder,
  type BatchOptions,
  type NewRecord,
  recompressBatch,
} from './batch-builder.ts'
export {
  addToSequence,
  type BatchHeader,
  batchAttribute,
  batchField,
  batchHeaderBytes,
  type CompressionName,
  compressionNames,
  compressionOf,
  currentMagic,
  hasDeleteHorizon,
  isControlBatch,
  isTransactionalBatch,
  lastOffsetOf,
  lastSequenceOf,
  maxRecordCountOf,
  readBatchHeader,
  timestampTypeOf,
} from './batch-header.ts'
export {
  patchBaseOffset,
  patchBatchStart,
  patchLeaderEpoch,
  readBatches,
  readWholeBatches,
  sealCrc,
  splitBatches,
  stampCreateTime,
  stampLogAppendTime,
  stampMaxTimestamp,
  stampProducer,
  verifyCrc,
  verifyCrcs,
  type WholeBatches,
} from './batch-view.ts'
export { compress, decompress } from './compression.ts'
export {
  controlRecordType,
  type EndTransactionMarker,
  endTransactionMarkerOf,
  type MarkerBatch,
  markerBatch,
  readMarker,
} from './control-records.ts'
export { crc32c, crc32cByTable, crc32cNative } from './crc32c.ts'
export { crcSeries } from './crc32c-series.ts'
export { DecompressedOutput } from './decompressed-output.ts'
export { EncodedHeaders } from './encoded-headers.ts'
export { type BatchFilter, filterBatch } from './filter-batch.ts'
export { maxOpenedBatchBytes } from './limits.ts'
export { RecordCursor, type RecordHeader } from './record-cursor.ts'
export {
  firstRecordAtOrAfter,
  openedBytes,
  openRecords,
  readRecords,
  type StoredRecord,
  type TimestampedOffset,
} from './record-iterator.ts'
export { RecordsError, type RecordsErrorName } from './records-error.ts'
export { scanRecords } from './scan-records.ts'
export {
  type InvalidRecords,
  type RecordError,
  type RecordRules,
  type ValidRecords,
  validateRecords,
} from './validate.ts'
