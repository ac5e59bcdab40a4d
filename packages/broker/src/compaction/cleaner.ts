// The record-level work of compaction: indexes the keys of dirty batches, and removes superseded
// records from all batches. It decompresses and compresses records, so it runs in a worker thread
// (see pooled-cleaner.ts). Under simulation the same functions run inline.

import {
  type BatchHeader,
  filterBatch,
  hasDeleteHorizon,
  isControlBatch,
  openedBytes,
  openRecords,
  RecordCursor,
  RecordsError,
  readBatchHeader,
  splitBatches,
} from '@klamm/protocol'
import { KeyOffsets } from './key-offsets.ts'

/**
 * Stands for "never", in 140,000 years. Timestamps are stored relative to the horizon, and earlier
 * releases reject a batch in which either exceeds 2^53.
 */
const maxDeleteHorizonMs = 2 ** 52

/** Concatenated batches, and the backing memory of a KeyOffsets table. */
export interface NoteKeysTask {
  readonly batches: Uint8Array
  readonly keys: ArrayBufferLike
}

export interface CleanTask extends NoteKeysTask {
  /** For each batch, whether to keep its header even if no record remains. */
  readonly isNeeded: readonly boolean[]
  readonly wallMs: number
  /** How long tombstones are retained after their first compaction. */
  readonly deleteRetentionMs: number
}

/** The result for one batch: unchanged, removed, or its rewritten bytes. */
export type Cleaned = 'same' | 'gone' | Uint8Array

/** Runs compaction tasks, inline or in a worker thread. */
export interface Cleaner extends AsyncDisposable {
  noteKeys(task: NoteKeysTask): Promise<void>
  /** Resolves with one result per batch. */
  clean(task: CleanTask): Promise<readonly Cleaned[]>
}

export const inlineCleaner: Cleaner = {
  noteKeys: async task => noteKeys(task),
  clean: async task => clean(task),
  [Symbol.asyncDispose]: async () => undefined,
}

export function noteKeys({ batches, keys }: NoteKeysTask): void {
  const offsets = new KeyOffsets(keys)
  for (const batch of splitBatches(batches)) {
    const header = readBatchHeader(batch)
    if (isControlBatch(header)) continue
    ifReadable(() => {
      const records = openedBytes(batch, header)
      // A key in an unreadable batch must not replace a record that consumers can read.
      const check = new RecordCursor(records, header, batch)
      while (check.next());
      const record = new RecordCursor(records, header, batch)
      while (record.next()) {
        if (record.key !== null) offsets.note(record.key, header.baseOffset + record.offsetDelta)
      }
    })
  }
}

export function clean(task: CleanTask): readonly Cleaned[] {
  const offsets = new KeyOffsets(task.keys)
  return splitBatches(task.batches).map((batch, i) => {
    const outcome = ifReadable(() => cleanBatch(batch, offsets, task.isNeeded[i] === true, task))
    return outcome ?? 'same'
  })
}

function cleanBatch(
  batch: Uint8Array,
  offsets: KeyOffsets,
  isNeeded: boolean,
  { wallMs, deleteRetentionMs }: CleanTask,
): Cleaned {
  const header = readBatchHeader(batch)
  if (isControlBatch(header)) return 'same'
  const mayLoseTombstones = hasDeleteHorizon(header) && header.baseTimestamp <= wallMs
  const record = openRecords(batch, header)
  const isKept = new Uint8Array(header.recordCount)
  let keptCount = 0
  let hasTombstones = false
  for (let index = 0; record.next(); index++) {
    const { key, value, offsetDelta } = record
    if (key === null || isOutdated(offsets, key, header, offsetDelta)) continue
    if (value === null && mayLoseTombstones) continue
    hasTombstones ||= value === null
    isKept[index] = 1
    keptCount += 1
  }
  if (keptCount === 0 && !isNeeded) return 'gone'
  const isFirstTime = hasTombstones && !hasDeleteHorizon(header)
  if (keptCount === header.recordCount && !isFirstTime) return 'same'
  const horizonMs = Math.min(wallMs + deleteRetentionMs, maxDeleteHorizonMs)
  let next = 0
  return filterBatch(batch, header, {
    keeps: () => isKept[next++] === 1,
    deleteHorizonMs: isFirstTime ? horizonMs : undefined,
  })
}

function isOutdated(
  offsets: KeyOffsets,
  key: Uint8Array,
  { baseOffset }: BatchHeader,
  offsetDelta: number,
): boolean {
  const latest = offsets.latest(key)
  return latest !== undefined && latest > baseOffset + offsetDelta
}

/** Returns undefined for an unreadable batch, which contributes no keys and is left unchanged. */
function ifReadable<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (error instanceof RecordsError) return undefined
    throw error
  }
}
