// The record-level work of compaction: indexes the keys of dirty batches, and removes superseded
// records, aborted records and obsolete transaction markers from all batches. It decompresses and
// compresses records, so it runs in a worker thread (see pooled-cleaner.ts). Under simulation it
// runs inline.

import { unlessThrown } from '@klamm/base'
import {
  type BatchHeader,
  filterBatch,
  hasDeleteHorizon,
  isControlBatch,
  isTransactionalBatch,
  openedBytes,
  openRecords,
  RecordCursor,
  RecordsError,
  readBatchHeader,
  splitBatches,
} from '@klamm/protocol'
import { KeyOffsets } from './key-offsets.ts'

/**
 * The largest delete horizon that compaction writes. It is 140,000 years away, so it means "never".
 *
 * Older Klamm releases reject a batch if its delete horizon or a timestamp delta exceeds 2^53. Each
 * delta is a record's timestamp minus the horizon, so a huge horizon also makes the deltas huge.
 * With this cap, the horizon and the deltas stay within the limit.
 */
const maxDeleteHorizonMs = 2 ** 52

/**
 * The input of `indexKeys`, which finds the latest offset of each record key. `batches` holds
 * concatenated record batches and must not include aborted ones. `keys` is the memory of the
 * `KeyOffsets` table that receives the results.
 */
export interface IndexKeysTask {
  readonly batches: Uint8Array
  readonly keys: ArrayBufferLike
}

export interface CleanTask {
  /** Consecutive batches below the last stable offset, concatenated. */
  readonly batches: Uint8Array
  readonly keys: ArrayBufferLike
  /** For each batch, whether to keep its header even if no record remains. */
  readonly isNeeded: readonly boolean[]
  readonly wallMs: number
  /** How long tombstones and obsolete markers are retained after their first compaction. */
  readonly deleteRetentionMs: number
  /**
   * If true, all tombstones are kept. This is set while another replica may be lagging. If that
   * replica had a key's value and never received the tombstone, it would never delete the value.
   */
  readonly keepsTombstones?: boolean
  /** If undefined, the cleaner keeps all transaction markers and treats no batch as aborted. */
  readonly transactions?: CleanedTransactions
}

export interface CleanedTransactions {
  /** For each batch, whether its transaction was aborted. */
  readonly isAborted: readonly boolean[]
  /**
   * A transaction may have started earlier in the log and still be open at the first batch of this
   * task. If compaction kept any of that transaction's earlier batches, this set contains the
   * transaction's producer id. The cleaner must then keep the transaction's marker.
   */
  readonly withBatches: ReadonlySet<number>
  /**
   * Whether the cleaner may remove transaction markers. This is false while another replica may
   * have copied a transaction's records but not yet the marker that ends the transaction.
   */
  readonly mayRemoveMarkers: boolean
}

/** The result for one batch: unchanged, removed, or its rewritten bytes. */
export type CleanResult = 'same' | 'gone' | Uint8Array

/**
 * Runs compaction tasks, inline or in a worker thread. A task's `batches` must have a buffer of
 * their own that is not from a pool, because it may be transferred to the thread.
 */
export interface Cleaner extends AsyncDisposable {
  indexKeys(task: IndexKeysTask): Promise<void>
  /** Resolves with one result per batch. */
  clean(task: CleanTask): Promise<readonly CleanResult[]>
}

export const inlineCleaner: Cleaner = {
  indexKeys: async task => indexKeys(task),
  clean: async task => clean(task),
  [Symbol.asyncDispose]: async () => undefined,
}

export function indexKeys({ batches, keys }: IndexKeysTask): void {
  const offsets = new KeyOffsets(keys)
  for (const batch of splitBatches(batches)) {
    const header = readBatchHeader(batch)
    if (isControlBatch(header)) continue
    ifReadable(() => {
      const records = openedBytes(batch, header)
      // Parse the whole batch first: keys of a corrupt batch must not supersede readable records.
      const check = new RecordCursor(records, header, batch)
      while (check.next());
      const record = new RecordCursor(records, header, batch)
      while (record.next()) {
        if (record.key !== null) offsets.note(record.key, header.baseOffset + record.offsetDelta)
      }
    })
  }
}

export function clean(task: CleanTask): readonly CleanResult[] {
  const { transactions } = task
  const offsets = new KeyOffsets(task.keys)
  const withBatches = new Set(transactions?.withBatches)
  return splitBatches(task.batches).map((batch, i) => {
    const header = readBatchHeader(batch)
    const isNeeded = task.isNeeded[i] === true
    const outcome = ifReadable((): CleanResult => {
      if (isControlBatch(header)) {
        const isSpent = transactions?.mayRemoveMarkers && !withBatches.has(header.producerId)
        return isSpent ? cleanMarker(batch, header, isNeeded, task) : 'same'
      }
      if (transactions?.isAborted[i] === true) return cleanAborted(batch, header, isNeeded)
      return cleanBatch(batch, header, offsets, isNeeded, task)
    })
    trackRemainingBatches(withBatches, header, outcome ?? 'same')
    return outcome ?? 'same'
  })
}

/**
 * Updates `withBatches` after a batch has been cleaned. The set holds the ids of the producers
 * whose open transaction has a batch that survived compaction.
 *
 * The cleaner must keep the marker of such a transaction, even if the surviving batch is empty.
 * Otherwise a replay of the log would find a transaction that never ends.
 */
export function trackRemainingBatches(
  withBatches: Set<number>,
  header: Pick<BatchHeader, 'attributes' | 'producerId'>,
  outcome: CleanResult,
): void {
  if (isControlBatch(header)) withBatches.delete(header.producerId)
  else if (isTransactionalBatch(header) && outcome !== 'gone') withBatches.add(header.producerId)
}

/**
 * Cleans a transaction marker whose transaction has no batch left in the log. The marker is either
 * kept whole or removed.
 */
function cleanMarker(
  batch: Uint8Array,
  header: BatchHeader,
  isNeeded: boolean,
  task: CleanTask,
): CleanResult {
  if (!hasDeleteHorizon(header)) {
    return filterBatch(batch, header, { keeps: () => true, deleteHorizonMs: horizonOf(task) })
  }
  return isNeeded || header.baseTimestamp > task.wallMs ? 'same' : 'gone'
}

function cleanAborted(batch: Uint8Array, header: BatchHeader, isNeeded: boolean): CleanResult {
  if (!isNeeded) return 'gone'
  return header.recordCount === 0 ? 'same' : filterBatch(batch, header, { keeps: () => false })
}

function horizonOf({ wallMs, deleteRetentionMs }: CleanTask): number {
  return Math.min(wallMs + deleteRetentionMs, maxDeleteHorizonMs)
}

function cleanBatch(
  batch: Uint8Array,
  header: BatchHeader,
  offsets: KeyOffsets,
  isNeeded: boolean,
  task: CleanTask,
): CleanResult {
  const isPastHorizon = hasDeleteHorizon(header) && header.baseTimestamp <= task.wallMs
  const mayLoseTombstones = isPastHorizon && task.keepsTombstones !== true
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
  let next = 0
  return filterBatch(batch, header, {
    keeps: () => isKept[next++] === 1,
    deleteHorizonMs: isFirstTime ? horizonOf(task) : undefined,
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

/**
 * Runs `work`, which parses a record batch. Returns undefined if the batch is unreadable.
 * Compaction ignores the keys in an unreadable batch and leaves the batch unchanged.
 */
function ifReadable<T>(work: () => T): T | undefined {
  return unlessThrown(RecordsError, work)
}
