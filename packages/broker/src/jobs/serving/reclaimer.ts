// Keeps a store's log in proportion to its rows and the data that they refer to (invariant JOB-8).
// Once the log is much larger, the leader logs all of that again, a part in each commit, and then
// deletes the log before the first part.
// No tombstone or compaction is needed: a replica that starts there gets
// every row that exists.

import { StorageError } from '@klamm/base/env'
import type { PartitionLeader } from '../../partition/core/partition-leader.ts'
import type { Partition } from '../../partition/partition.ts'
import { kinds } from '../state/keys.ts'
import { type Meta, readMeta, saveMeta } from '../state/meta.ts'
import { relogPayloads } from '../state/payloads.ts'
import type { Store } from '../state/store.ts'
import { end } from '../table/core/key-parts.ts'
import type { PageTree } from '../table/core/page-tree.ts'
import { Rows } from '../table/core/rows.ts'
import type { TableReplica } from '../table/table-replica.ts'
import { firstNeededOffset } from './intake.ts'

/** The log may be this many times as large as what is live in it, plus `slackBytes`. */
const growthFactor = { usual: 3, onFullDisk: 1.5 }
const slackBytes = 512 * 1024
/**
 * A log that has grown by less than `bytes` in `ms` is kept as short as on a full disk, if that
 * frees `gainBytes`. So the space of a backlog returns soon after it is worked off.
 */
const quiet = { ms: 5_000, bytes: 512 * 1024, gainBytes: 4 * 1024 * 1024 }
const partLength = 128 * 1024
/**
 * The log is deleted this long after the rows were logged again, so that followers have a newer
 * checkpoint. One that has none must rebuild its table after a restart.
 */
const deletionDelayMs = 3_000

/**
 * The disk space that a store needs before its log can shrink: for the rows that are logged again,
 * and for the outcomes of its jobs until then.
 */
export function rewriteBytesOf({ log }: Partition, { tree }: TableReplica): number {
  let rowBytes = log.sizeBytes / growthFactor.onFullDisk
  try {
    // The tables of small stores are left on disk.
    if (rowBytes > slackBytes)
      rowBytes = Math.min(rowBytes, liveBytesOf(tree, readMeta(new Rows(tree))))
  } catch (error) {
    // The replica finds the damage when it next uses its table.
    if (!(error instanceof StorageError)) throw error
  }
  // A batch takes up to a quarter more than its size in the pages of a segment.
  return Math.ceil(1.25 * rowBytes + log.sizeBytes / 12)
}

function liveBytesOf({ root }: PageTree, meta: Meta | undefined): number {
  return root.length + (meta?.referencedBytes ?? 0)
}

/** Logs about `length` bytes again. Returns the key to go on with, or undefined at the end. */
function relogPart(store: Store, { from, key }: NonNullable<Meta['relog']>, length: number) {
  const { rows, meta } = store
  const afterPayloads = kinds.payload + end
  if (meta.referencedBytes === undefined || key >= afterPayloads) return rows.relog(key, length)
  if (key < kinds.payload) return rows.relog(key, length, kinds.payload) ?? kinds.payload
  return relogPayloads(store, key, length, from) ?? afterPayloads
}

export class Reclaimer {
  readonly #partition: Partition
  readonly #table: TableReplica
  /** Set while the log before `Meta.completeFrom` waits for its deletion. */
  #pending: { readonly endOffset: number; readonly atMs: number } | undefined
  /** Set while the log would be shortened if it were quiet: its size, and when to look again. */
  #watched: { readonly sizeBytes: number; readonly atMs: number } | undefined
  #hasDeleted = false

  constructor(partition: Partition, table: TableReplica) {
    this.#partition = partition
    this.#table = table
  }

  /** Adds a part to the coming commit if that is due. Returns true if more parts follow. */
  relog(store: Store, isSpaceWanted: boolean): boolean {
    const { meta, rows } = store
    const { log } = this.#partition
    // Each replica decides after a checkpoint whether its file of tables has become too large.
    if (this.#hasDeleted) saveMeta(store)
    this.#hasDeleted = false
    if (meta.relog === undefined) {
      if (log.logStartOffset < meta.completeFrom || !this.#isDue(store, isSpaceWanted)) return false
      this.#watched = undefined
      meta.relog = { from: log.logEndOffset, key: '' }
    }
    const { relog } = meta
    // A part is at least as large as the other changes, so that it ends under any load.
    const next = relogPart(store, relog, Math.max(partLength, rows.changedLength))
    if (next !== undefined) {
      relog.key = next
      return true
    }
    meta.completeFrom = relog.from
    meta.relog = undefined
    saveMeta(store)
    return false
  }

  /** Call between commits. Returns the monotonic time at which to call it again, if any. */
  deleteLog(store: Store, leader: PartitionLeader): number | undefined {
    const { completeFrom } = store.meta
    const { log } = this.#partition
    if (log.logStartOffset >= completeFrom) return this.#watched?.atMs
    const { monotonicMs } = store
    this.#pending ??= { endOffset: log.logEndOffset, atMs: monotonicMs + deletionDelayMs }
    const { endOffset, atMs } = this.#pending
    if (monotonicMs < atMs) return atMs
    const isSafe =
      this.#partition.highWatermark >= endOffset && this.#table.storedOffset >= endOffset
    if (isSafe) this.#partition.startAt(leader, Math.min(completeFrom, firstNeededOffset(store)))
    const isDone = log.logStartOffset >= completeFrom
    this.#pending = isDone ? undefined : { endOffset, atMs: monotonicMs + deletionDelayMs }
    this.#hasDeleted = isDone
    return this.#pending?.atMs ?? monotonicMs
  }

  #isDue({ rows, meta, monotonicMs }: Store, isSpaceWanted: boolean): boolean {
    const { sizeBytes } = this.#partition.log
    const liveBytes = liveBytesOf(rows.tree, meta)
    const factor = growthFactor[isSpaceWanted ? 'onFullDisk' : 'usual']
    if (sizeBytes > factor * liveBytes + slackBytes) return true
    const watched = this.#watched
    if (sizeBytes <= growthFactor.onFullDisk * liveBytes + quiet.gainBytes)
      this.#watched = undefined
    else if (watched === undefined || monotonicMs >= watched.atMs) {
      if (watched !== undefined && sizeBytes - watched.sizeBytes < quiet.bytes) return true
      this.#watched = { sizeBytes, atMs: monotonicMs + quiet.ms }
    }
    return false
  }
}
