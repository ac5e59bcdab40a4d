// Opens a disk state left by a power cut, and reports any problem with it. It runs in its own
// process, because a torn file can crash LMDB with a signal.

import { isDeepStrictEqual } from 'node:util'
import { logId as compactedLogId } from '../../packages/broker/src/partition/testing/replica.ts'
import { openLmdbEngine } from '../../packages/broker/src/storage/engine/lmdb-engine.ts'
import { openRaftStore } from '../../packages/broker/src/storage/raft/raft-store.ts'
import { indexName } from '../../packages/broker/src/storage/segments/index-file.ts'
import {
  openSegmentStore,
  type PartitionLog,
  type SegmentStore,
} from '../../packages/broker/src/storage/segments/segment-store.ts'
import { raftHistory } from '../../packages/broker/src/storage/testing/raft-writes.ts'
import { RebuildLog } from '../../packages/broker/src/storage/testing/rebuild-log.ts'
import { checkCompacted } from './compacted-records.ts'
import { checkErased, checkTable } from './erasure.ts'
import type { Guarantees, LogGuarantee } from './guarantees.ts'
import { batchAt, keyedBatchAt, storeOptions } from './test-data.ts'

export interface CheckRequest {
  readonly directory: string
  readonly guarantees: Guarantees
  readonly durability: 'fsync' | 'os'
  readonly maxOpenFiles: number
}

export interface CheckResult {
  /** Undefined if the state is valid. */
  readonly problem: string | undefined
}

process.on('message', async (request: CheckRequest) => {
  const result: CheckResult = { problem: await problemWith(request) }
  process.send?.(result)
})

async function problemWith(request: CheckRequest): Promise<string | undefined> {
  const { directory, guarantees, durability, maxOpenFiles } = request
  try {
    checkErased(directory, guarantees.erasure)
    const engine = openLmdbEngine({ directory, durability, maxOpenFiles })
    try {
      checkRaft(guarantees, openRaftStore(engine, 'raft').load())
      await checkTable(engine, guarantees.erasure)
      await checkLogs(guarantees, engine)
    } finally {
      await engine.close()
    }
    return undefined
  } catch (error) {
    return error instanceof Error ? (error.stack ?? error.message) : String(error)
  }
}

function checkRaft({ raft, raftPending }: Guarantees, state: unknown): void {
  // The store may be unformatted until the writer has announced its first Raft write.
  if (state === undefined && raftPending === 0) return
  let number = 0
  for (const { after } of raftHistory()) {
    number += 1
    if (number > raftPending) break
    if (number >= raft && isDeepStrictEqual(state, after)) return
  }
  if (raft === 0) return
  throw new Error(`the Raft state matches no state after writes ${raft} to ${raftPending}`)
}

async function checkLogs(
  guarantees: Guarantees,
  engine: Parameters<typeof openSegmentStore>[0],
): Promise<void> {
  for (const start of ['after the power cut', 'after a shutdown', 'without the index']) {
    if (start === 'without the index') await engine.drop(indexName)
    const log = new RebuildLog()
    const store = await openSegmentStore(engine, {
      log,
      onFailure: error => {
        throw error
      },
      ...storeOptions,
    })
    // Close the store even if a check fails, because a background checkpoint must not outlive the
    // engine.
    await using _closing = { [Symbol.asyncDispose]: () => store.close() }
    const [reason] = start === 'after the power cut' ? log.unexpectedAfterCrash : log.reasons
    if (reason !== undefined) throw new Error(`the index was rebuilt ${start}: ${reason}`)
    if (store.lostTail !== undefined) throw store.lostTail
    for (const [id, error] of store.corruptLogs)
      throw new Error(`${id} is corrupt`, { cause: error })
    for (const [id, guarantee] of Object.entries(guarantees.logs)) checkLog(store, id, guarantee)
    // Records appended after the recovery must survive the following restarts too.
    if (start === 'after the power cut') await appendAfterRecovery(store, guarantees)
  }
}

async function appendAfterRecovery(store: SegmentStore, { logs }: Guarantees): Promise<void> {
  for (const [id, guarantee] of Object.entries(logs)) {
    const log = store.log(id)
    const { logEndOffset } = log
    const isCompacted = id === compactedLogId
    const batch = isCompacted ? keyedBatchAt(logEndOffset) : batchAt(id, logEndOffset, 1_000)
    log.append(batch.bytes, batch.header)
    await log.whenDurable(log.logEndOffset)
    guarantee.end = log.logEndOffset
  }
}

function checkLog(store: SegmentStore, id: string, guarantee: LogGuarantee): void {
  const log = store.find(id)
  const { start, latestStart, end, truncations } = guarantee
  if (log === undefined) {
    if (end > 0) throw new Error(`${id} is missing, but was acknowledged up to offset ${end}`)
    return
  }
  const { logStartOffset, logEndOffset } = log
  const range = `${id} has offsets [${logStartOffset}, ${logEndOffset})`
  if (logEndOffset < end) throw new Error(`${range}, but was acknowledged up to offset ${end}`)
  if (logStartOffset < start || logStartOffset > latestStart) {
    throw new Error(`${range}, but its log start offset must be in [${start}, ${latestStart}]`)
  }
  if (id === compactedLogId) {
    checkCompacted(log)
    return
  }
  for (const { baseOffset, epoch } of read(log)) {
    const truncation = truncations.find(({ from }) => baseOffset >= from)
    if (truncation === undefined || epoch >= truncation.epoch) continue
    throw new Error(`${id}: the truncated batch at offset ${baseOffset}, epoch ${epoch} reappeared`)
  }
}

/**
 * Caches the expected batches, because the states of one recording mostly contain the same ones.
 */
const appended = new Map<string, Uint8Array>()
const maxAppended = 10_000

function appendedAt(id: string, baseOffset: number, epoch: number): Uint8Array {
  const key = `${id} ${baseOffset} ${epoch}`
  const bytes = appended.get(key) ?? batchAt(id, baseOffset, epoch).bytes
  if (appended.size >= maxAppended) appended.clear()
  appended.set(key, bytes)
  return bytes
}

/** Reads the whole log, and compares each batch with the one that was appended. */
function* read(log: PartitionLog): Generator<{ baseOffset: number; epoch: number }> {
  let offset = log.logStartOffset
  while (offset < log.logEndOffset) {
    const info = log.batchAt(offset)
    if (info === undefined) throw new Error(`${log.id} has a gap at offset ${offset}`)
    const { baseOffset, partitionLeaderEpoch: epoch } = info
    const { chunks, nextOffset } = log.read(offset, 1, log.logEndOffset, true)
    const bytes = appendedAt(log.id, baseOffset, epoch)
    if (chunks.length !== 1 || Buffer.compare(chunks[0] as Uint8Array, bytes) !== 0) {
      throw new Error(`${log.id}: the batch at offset ${baseOffset} differs from the one appended`)
    }
    yield { baseOffset, epoch }
    offset = nextOffset
  }
}
