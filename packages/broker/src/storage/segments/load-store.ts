// Loads all logs at startup. There are two ways to restore their batch indexes:
// - Load the saved indexes, and replay only the writes that were made after the save.
// - Rebuild the indexes by replaying every write in the segment files.
//
// If the first way finds any inconsistency or data loss, startup falls back to the second way. The
// saved indexes therefore make startup faster, but never change its result.

import { type Put, type StorageEngine, StorageError } from '@klamm/base/env'
import { BatchIndex } from './batch-index.ts'
import { rowBytes } from './batch-row.ts'
import { IndexChunk } from './index-chunk.ts'
import { headerPut, IndexFile, type SavedHeader, unusable } from './index-file.ts'
import { IndexPages } from './index-pages.ts'
import { LogState } from './log-state.ts'
import { LogTable } from './log-table.ts'
import { lossOf, type Recovered, type RestoredLogs, recover } from './recovery.ts'
import { Segments, segmentIds, segmentName } from './segments.ts'
import type { SegmentStoreOptions, StoreSizes } from './store-api.ts'

/**
 * The minimum number of new batch index rows (one per batch) between two checkpoints of the index.
 * This many rows take 4.5 MiB of memory, and must be replayed after a crash.
 */
const minCheckpointRows = 65_536
/**
 * An index checkpoint saves the batch indexes, which have one row per batch. A checkpoint takes
 * longer when more logs have changed. So the store waits until the number of new rows reaches this
 * value times the number of logs.
 */
const checkpointRowsPerLog = 16
/**
 * When startup rebuilds the batch index, it saves the index from time to time to limit memory use.
 * The number of entries between two saves is the number for a running broker times this factor.
 */
const spillFactor = 4
/** The disk space that a write of the batch index must leave free for the logs. */
const spareBytes = 4 * 1024 * 1024

export interface LoadOptions
  extends StoreSizes,
    Pick<SegmentStoreOptions, 'log' | 'minEndSequence'> {
  readonly segmentBytes: number
}

interface Parts {
  readonly segments: Segments
  readonly file: IndexFile
  readonly pages: IndexPages
}

export interface LoadedStore extends Parts {
  readonly recovered: Recovered
  /** Whether the batch index has no usable checkpoint on disk. */
  readonly isRebuilt: boolean
}

export function checkpointRowsOf({ checkpointRows }: StoreSizes, logCount: number): number {
  return checkpointRows ?? Math.max(minCheckpointRows, checkpointRowsPerLog * logCount)
}

/** Whether the batch index may grow by `bytes`. A write to a full disk would stop the broker. */
export function hasSpaceFor(bytes: number, freeBytes: number): boolean {
  return freeBytes >= 3 * bytes + spareBytes
}

export async function loadStore(engine: StorageEngine, options: LoadOptions): Promise<LoadedStore> {
  const names = engine.list()
  const ids = segmentIds(names)
  const file = new IndexFile(() => engine)
  try {
    const header = file.readHeader(names)
    if (header !== undefined) return await load(engine, file, ids, options, header)
  } catch (error) {
    if (!(error instanceof StorageError)) throw error
    options.log.warn('rebuilding the batch index from the segments', { reason: error.message })
    await file.drop()
  }
  return load(engine, file, ids, options, undefined)
}

/**
 * Loads the logs without writing to `engine`. The index of the batches is always rebuilt from the
 * segment files. If the index grows too large for memory, this function calls `scratch` to get a
 * second storage engine, and writes the index there.
 */
export function inspectStore(
  engine: StorageEngine,
  scratch: () => StorageEngine,
  options: LoadOptions,
): Promise<LoadedStore> {
  const file = new IndexFile(scratch)
  return load(engine, file, segmentIds(engine.list()), options, undefined)
}

async function load(
  engine: StorageEngine,
  file: IndexFile,
  ids: readonly number[],
  options: LoadOptions,
  header: SavedHeader | undefined,
): Promise<LoadedStore> {
  const segments = new Segments(engine, options.segmentBytes, options.log)
  const pages = new IndexPages(file, segments, options)
  const parts = { segments, file, pages }
  let isRebuilt = header === undefined
  try {
    const restored = header && restore(header, ids, parts)
    const recovered = await recover(ids, {
      ...parts,
      restored,
      minEndSequence: options.minEndSequence ?? 0,
      spillBytes: spillFactor * checkpointRowsOf(options, header?.logCount ?? 0) * rowBytes,
      async spill() {
        isRebuilt = (await spill(parts)) || isRebuilt
      },
    })
    if (restored !== undefined) verify(recovered, ids, segments)
    return { ...parts, recovered, isRebuilt }
  } catch (error) {
    await segments.close()
    await file.close()
    throw error
  }
}

/**
 * Saves to disk the part of the batch index that has been rebuilt from the segments so far, so that
 * it can be evicted from memory. If the disk is full, saves nothing and returns false.
 */
async function spill({ pages, file }: Parts): Promise<boolean> {
  pages.releaseDiscarded()
  if (!hasSpaceFor(pages.prepare(), file.freeBytes())) return false
  const puts: Put[] = [headerPut(undefined)]
  const onCommitted = pages.save(puts)
  await file.commit(puts)
  onCommitted()
  return true
}

function restore(header: SavedHeader, ids: readonly number[], parts: Parts): RestoredLogs {
  const { segments, pages, file } = parts
  const { position } = header
  for (const [id, firstSequence, bytes, liveCount, liveBytes] of header.segments) {
    Object.assign(segments.add(id, firstSequence), { bytes, liveCount, liveBytes })
  }
  const listed = new Set(header.segments.map(([id]) => id))
  const unknown = ids.find(id => id <= position.segmentId && !listed.has(id))
  if (unknown !== undefined) throw unusable(`does not list ${segmentName(unknown)}`)
  if (!ids.includes(position.segmentId)) {
    throw unusable(`refers to ${segmentName(position.segmentId)}, which no longer exists`)
  }
  pages.nextId = header.nextPageId
  pages.count = header.pageCount
  const chunks = new Map<number, IndexChunk[]>()
  file.readChunks((logNumber, saved) => {
    const chunk = IndexChunk.restored(saved, pages)
    if (chunks.get(logNumber)?.push(chunk) === undefined) chunks.set(logNumber, [chunk])
  })
  const table = new LogTable()
  const states = new Map<number, LogState>()
  let pageCount = 0
  file.readLogs((number, { id, snapshot, retainedHeaders, ...recorded }) => {
    const log = table.create(number, id, recorded.startOffset)
    Object.assign(log, recorded, { retainedHeaders: indexFromRows(retainedHeaders) })
    const state = new LogState(number, id, 0, pages)
    state.snapshot = snapshot
    state.index.restore(chunks.get(number) ?? [])
    pageCount += chunks.get(number)?.length ?? 0
    states.set(number, state)
  })
  if (table.size !== header.logCount || pageCount !== header.pageCount) {
    throw unusable('is incomplete: its number of logs or pages differs from its header')
  }
  table.changed.clear()
  table.nextNumber = header.nextLogNumber
  return { position, table, states }
}

function indexFromRows(rows: Uint8Array): BatchIndex {
  const index = new BatchIndex()
  for (let at = 0; at < rows.length; at += rowBytes) {
    index.appendStored(rows.subarray(at, at + rowBytes), 0, 0)
  }
  return index
}

/** Throws unless every log is intact, and every batch of every log is in a segment that exists. */
function verify(recovered: Recovered, ids: readonly number[], segments: Segments): void {
  const error = recovered.damagedSegments[0]?.error ?? lossOf(recovered)
  if (error !== undefined) throw error
  const existing = new Set(ids)
  let [count, bytes] = [0, 0]
  for (const segment of segments.all) {
    count += segment.liveCount
    bytes += segment.liveBytes - segment.liveCount * rowBytes
    if (existing.has(segment.id)) continue
    if (segment.liveCount > 0) throw unusable(`needs ${segmentName(segment.id)}, which is missing`)
    segments.forget(segment)
  }
  for (const { state } of recovered.logs) {
    count -= state.index.size
    bytes -= state.sizeBytes
  }
  // A segment file is removed when its count of batches in use reaches zero, so a wrong count could
  // lose data. Throwing here makes startup rebuild the index and the counts.
  if (count !== 0 || bytes !== 0) {
    throw unusable(
      'is inconsistent: the segments and the logs disagree on the number or size of the batches',
    )
  }
}
