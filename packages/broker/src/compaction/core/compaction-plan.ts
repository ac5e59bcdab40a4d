// Decides whether to compact a log, and up to which offset. As in Kafka, the newest part is not
// compacted, and compaction waits until enough of the log is dirty. Unlike in Kafka, that wait has
// a limit by default, so that a deleted value does not stay in a log that gets few writes.

import { maxRecordCountOf } from '@klamm/protocol/batch-header'
import { batchTimeOf } from '../../log/core/append-time.ts'

/** A timestamp further in the future than this, in ms, is ignored when computing a batch's age. */
const maxClockSkewMs = 3_600_000

/**
 * The number of batches scanned between two yields to the event loop. Scanning this many takes a
 * few ms.
 */
const batchesPerStep = 20_000

/**
 * A dirty batch is stale after a week, or after segment.ms if that is longer. It is then compacted
 * whatever the dirty ratio, but only a week after the last compaction: each one reads the whole
 * log, and even a log with few writes may get a stale batch every day.
 */
const stale = { afterMs: 7 * 86_400_000, pauseMs: 7 * 86_400_000 }

export interface CompactionLimits {
  /** Minimum time that a record stays uncompacted. */
  readonly minCompactionLagMs: number
  /** Maximum time that a record stays ineligible for compaction. */
  readonly maxCompactionLagMs: number
  /** The minimum fraction of the log that must be dirty (uncompacted) for compaction to run. */
  readonly minCleanableDirtyRatio: number
  /**
   * The newest batches are not compacted while they are within both segment.bytes of the log end
   * and segment.ms of the current time.
   */
  readonly segmentBytes: number
  readonly segmentMs: number
}

export interface CompactableLog {
  readonly logStartOffset: number
  /** Records before this offset have been compacted. May be below the log start offset. */
  readonly cleanEndOffset: number
  /** Records from this offset on are uncommitted or in an undecided transaction. */
  readonly lastStableOffset: number
  readonly sizeBytes: number
  /** Wall time at which the log was opened. */
  readonly openedMs: number
  /** Wall time of the last compaction since then that left nothing due. */
  readonly compactedMs?: number | undefined
  /** Total size of the batches that end before `offset`. */
  bytesBefore(offset: number): number
  /** False if the event loop has waited long enough for the disk. */
  mayRead?(): boolean
  /** Batches with a record in [from, to), in order. */
  batches(from: number, to: number): Iterable<CompactableBatch>
}

export interface CompactableBatch {
  /** The offset of the batch's last record. */
  readonly lastOffset: number
  /**
   * The largest record timestamp in the batch. If the records have no timestamps, this field holds
   * the time at which the batch was appended. That time is stored as a negative number, so that it
   * cannot be mistaken for a record timestamp.
   */
  readonly maxTimestamp: number
  readonly attributes: number
  readonly recordCount: number
  readonly sizeInBytes: number
}

export interface CompactionPlan {
  /** The first dirty offset: records from here on may supersede older records with the same key. */
  readonly dirtyOffset: number
  /** Exclusive: records at or after this offset are left unchanged. */
  readonly endOffset: number
  /** The number of records from `dirtyOffset` up to `endOffset`. */
  readonly recordCount: number
  /** The fraction of bytes that were never compacted, among all bytes before `endOffset`. */
  readonly dirtyRatio: number
  /** Set if `maxRecords` has left due batches for the next plan. */
  readonly isPartial?: true
}

/**
 * Decides which part of a log to compact. Returns undefined if no compaction is due. The plan is
 * limited to `maxRecords` dirty records, but always includes at least one batch.
 *
 * The generator yields periodically so that the caller can let the event loop run. If the log has
 * changed meanwhile other than by appends, the caller must abandon the generator.
 */
export function* compactionPlan(
  log: CompactableLog,
  limits: CompactionLimits,
  wallMs: number,
  maxRecords: number,
): Generator<void, CompactionPlan | undefined> {
  const dirtyOffset = Math.max(log.cleanEndOffset, log.logStartOffset)
  let [endOffset, dirtyBytes, recordCount] = [dirtyOffset, 0, 0]
  let [isOverdue, isPartial] = [false, false]
  // The age of a batch is unknown if the batch has neither a timestamp nor an append time. Such a
  // batch may have been written just before the log was opened. So treat the batch as old only
  // after the log has been open for min.compaction.lag.ms.
  const unknownTimeMs = wallMs - log.openedMs < limits.minCompactionLagMs ? log.openedMs : -1
  let cleanBytes: number | undefined
  for (const batch of batchesInSteps(log, dirtyOffset)) {
    if (batch === undefined) {
      yield
      continue
    }
    const { lastOffset, sizeInBytes } = batch
    const ageMs = wallMs - (batchTimeOf(batch) ?? unknownTimeMs)
    const isYoung =
      ageMs >= -maxClockSkewMs && ageMs < limits.segmentMs && ageMs <= limits.maxCompactionLagMs
    // Fast path: most logs are small and exit here.
    if (isYoung && log.sizeBytes <= limits.segmentBytes) break
    cleanBytes ??= log.bytesBefore(dirtyOffset)
    const bytesFromHere = log.sizeBytes - cleanBytes - dirtyBytes
    if (isYoung && bytesFromHere <= limits.segmentBytes) break
    const isProtected = limits.minCompactionLagMs > 0 && ageMs < limits.minCompactionLagMs
    if (isProtected || lastOffset >= log.lastStableOffset) break
    const isLate = ageMs > limits.maxCompactionLagMs || isStale(log, limits, ageMs, wallMs)
    // Like Kafka's active segment, the last batch waits for a successor.
    if (bytesFromHere <= sizeInBytes && !isLate) break
    // We size the table of record keys from the record counts. A corrupt batch may claim more
    // records than its size allows. No keys can be read from such a batch, so do not count it.
    const keyCount = batch.recordCount <= maxRecordCountOf(batch) ? batch.recordCount : 0
    isPartial = recordCount > 0 && recordCount + keyCount > maxRecords
    if (isPartial) break
    isOverdue ||= isLate
    endOffset = lastOffset + 1
    dirtyBytes += sizeInBytes
    recordCount += keyCount
  }
  if (dirtyBytes === 0) return undefined
  const dirtyRatio = dirtyBytes / ((cleanBytes ?? 0) + dirtyBytes)
  if (dirtyRatio < limits.minCleanableDirtyRatio && !isOverdue) return undefined
  return { dirtyOffset, endOffset, recordCount, dirtyRatio, ...(isPartial && { isPartial }) }
}

function isStale(
  { compactedMs }: CompactableLog,
  { segmentMs }: CompactionLimits,
  ageMs: number,
  wallMs: number,
): boolean {
  // A timestamp far in the future must not keep a deleted value either.
  if (Math.abs(ageMs) < Math.max(stale.afterMs, segmentMs)) return false
  return compactedMs === undefined || Math.abs(wallMs - compactedMs) >= stale.pauseMs
}

/**
 * Yields the batches from offset `from` up to the last stable offset. After every `batchesPerStep`
 * batches it yields undefined, which tells the caller to let the event loop run.
 */
function* batchesInSteps(
  log: CompactableLog,
  from: number,
): Generator<CompactableBatch | undefined> {
  for (let offset = from; ; yield undefined) {
    let count = 0
    for (const batch of log.batches(offset, log.lastStableOffset)) {
      yield batch
      offset = batch.lastOffset + 1
      count = log.mayRead?.() === false ? batchesPerStep : count + 1
      if (count === batchesPerStep) break
    }
    if (count < batchesPerStep) return
  }
}
