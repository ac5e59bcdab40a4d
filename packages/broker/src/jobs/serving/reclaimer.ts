// Keeps a store's log in proportion to its rows and the data that they refer to (invariant JOB-26).
// The leader logs what is live in the oldest part of the log again, and then deletes that part.
// No tombstone or compaction is needed: a replica that starts there gets every row that exists.

import { StorageError } from '@klamm/base/env'
import { loadFrom } from '../../log-index/log-batches.ts'
import type { PartitionLeader } from '../../partition/core/partition-leader.ts'
import type { Partition } from '../../partition/partition.ts'
import { kinds } from '../state/keys.ts'
import { type Meta, readMeta, saveMeta, settleReclaimDemand } from '../state/meta.ts'
import { relogPayloads } from '../state/payloads.ts'
import type { Store } from '../state/store.ts'
import { end } from '../table/core/key-parts.ts'
import type { PageTree } from '../table/core/page-tree.ts'
import { Rows } from '../table/core/rows.ts'
import type { TableReplica } from '../table/table-replica.ts'
import { CommitCleaner } from './commit-cleaner.ts'
import {
  growthFactor,
  type LogUsage,
  type ReclaimMethod,
  ReclaimPolicy,
  slackBytes,
} from './core/reclaim-policy.ts'
import { firstNeededOffset } from './intake.ts'
import { ReaderRetention } from './reader-retention.ts'

/** What one commit copies. */
const partLength = 64 * 1024
/** A part has hundreds of small commits. Reading them all in one turn would delay requests. */
const commitsPerTurn = 24
const partsPerTurn = { usual: 1, onFullDisk: 8 }
/**
 * Each byte that is appended meanwhile needs this many bytes of work. If the background turns fall
 * behind that, the changes of requests do the rest, so that reclaiming keeps up with any load.
 */
const workPerByte = 2
const maxPartsPerChange = 32
/** Otherwise the commits of one deletion would push the next records over `retention.bytes`. */
const minFreedBytes = slackBytes / 2
/**
 * The log is deleted this long after the rows were logged again, so that followers have a newer
 * checkpoint. One that has none must rebuild its table after a restart, which is better than a
 * full disk.
 */
const deletionDelayMs = { usual: 3_000, ifSpaceIsScarce: 500 }

/**
 * The disk space that a store needs before its log can shrink: for the rows that are logged again,
 * and for the outcomes of its jobs until then.
 */
export function rewriteBytesOf({ log }: Partition, { tree }: TableReplica): number {
  let rowBytes = log.sizeBytes / growthFactor.tight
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

export interface ReclaimerOptions {
  readonly store: Store
  readonly partition: Partition
  readonly leader: PartitionLeader
  readonly table: TableReplica
  readonly isSpaceWanted: () => boolean
  readonly isSpaceScarce: () => boolean
  /** Appends the store's changes, if it has any. */
  readonly commit: () => void
  /** Requests a change at a monotonic time. */
  readonly callAt: (atMs: number | undefined) => void
}

/** A value of `Meta.completeFrom`, which the log has before `endOffset`. */
interface PendingDeletion {
  readonly offset: number
  readonly endOffset: number
  atMs: number
}

export class Reclaimer {
  readonly #options: ReclaimerOptions
  readonly #policy = new ReclaimPolicy()
  readonly #retention: ReaderRetention
  #cleaner: CommitCleaner
  /** How far the log was in the page cache at the last look. */
  #loadedOffset = 0
  /** Set while there is work. */
  #method: ReclaimMethod | undefined
  /** See `workPerByte`. */
  #owedBytes = 0
  /** The size of the log after the last `run`. */
  #sizeBytes: number
  /** The size of the log in [from, to), because `bytesBefore` is too slow for every change. */
  #obsolete = { from: 0, to: 0, bytes: 0 }
  #pending: PendingDeletion | undefined
  /** Set while no replica needs the log before this offset, but some of that is left. */
  #deletableOffset: number | undefined

  constructor(options: ReclaimerOptions) {
    const { log } = options.partition
    this.#options = options
    this.#retention = new ReaderRetention(log)
    this.#cleaner = new CommitCleaner(log, options.store.meta.completeFrom)
    this.#sizeBytes = log.sizeBytes
  }

  /** Call after the commit of each change. It makes commits of its own. */
  run(): void {
    const { store, partition, callAt } = this.#options
    const { log } = partition
    const addedBytes = Math.max(0, log.sizeBytes - this.#sizeBytes)
    callAt(this.#policy.observe(this.#usage(), log.logEndOffset, addedBytes > 0, store.monotonicMs))
    this.#delete()
    if (this.#method !== undefined) this.#owedBytes += workPerByte * addedBytes
    this.#work()
    this.#scheduleDeletion()
    this.#sizeBytes = log.sizeBytes
  }

  #work(): void {
    const { store, partition, isSpaceWanted } = this.#options
    const owedParts = Math.min(Math.floor(this.#owedBytes / partLength), maxPartsPerChange)
    const turnParts = store.hasTurn ? partsPerTurn[isSpaceWanted() ? 'onFullDisk' : 'usual'] : 0
    let parts = Math.max(owedParts, turnParts)
    if (this.#method === undefined || parts > 0) this.#method = this.#nextMethod()
    for (; parts > 0 && this.#method !== undefined; parts--) {
      if (this.#method === 'clean') {
        if (this.#loadedOffset <= this.#cleaner.offset && !this.#load()) return
        const isUrgent = owedParts > 0 || isSpaceWanted()
        this.#owedBytes += this.#cleanPart(isUrgent ? partLength : commitsPerTurn)
      } else this.#rewritePart()
      this.#owedBytes = Math.max(0, this.#owedBytes - partLength)
      this.#scheduleDeletion()
      this.#method = this.#nextMethod()
      if (!partition.log.allowance.mayRead()) break
    }
    if (this.#method === undefined) this.#owedBytes = 0
    else store.wantsTurn = true
  }

  #nextMethod(): ReclaimMethod | undefined {
    const { store, partition } = this.#options
    const { relog, completeFrom, reclaimBelow = 0 } = store.meta
    const { log } = partition
    if (relog !== undefined) return 'rewrite'
    // Nothing starts before the last work has had its effect, so a busy store copies seldom.
    if (this.#pending !== undefined && this.#method !== 'clean') return undefined
    const usage = this.#usage()
    const isDemanded = reclaimBelow > completeFrom
    const isDue = this.#policy.isDue(usage, this.#method === 'clean')
    if (!isDemanded && !isDue && !this.#cleaner.isInCommit) return undefined
    const keptFrom = this.#keptFrom()
    if (keptFrom <= (isDemanded ? completeFrom : this.#cleaner.offset)) return undefined
    const keptBytes = keptFrom < log.logEndOffset ? log.sizeBytes - log.bytesBefore(keptFrom) : 0
    const freeableBytes = usage.logBytes - keptBytes
    const mayWait = keptBytes > 0 && this.#method === undefined && !isDemanded
    if (mayWait && freeableBytes < minFreedBytes) return undefined
    const method = this.#policy.methodFor(usage, freeableBytes)
    if (method === 'clean' && !isDemanded && !this.#cleaner.isBroken) return 'clean'
    return this.#pending === undefined ? 'rewrite' : undefined
  }

  /** Whether the cleaner can go on without waiting for the disk. A load requests a change. */
  #load(): boolean {
    const { partition } = this.#options
    if (!partition.log.allowance.isCold) return true
    const request = loadFrom(partition, this.#cleaner.offset, 4 * partLength)
    this.#loadedOffset = partition.log.loader.loaded(request, this.#onLoad).endOffset
    return this.#loadedOffset > this.#cleaner.offset
  }

  readonly #onLoad = (): void => this.#options.callAt(0)

  /** Returns the work of a part that is left after that many commits. */
  #cleanPart(commits: number): number {
    const { store, partition, commit } = this.#options
    const { meta } = store
    const { log } = partition
    const { sizeBytes } = log
    // The copies of a commit free nothing until it is finished, so that is done in any case.
    const isDue = this.#policy.isDue(this.#usage(), true)
    const endOffset = isDue ? this.#keptFrom() : this.#cleaner.offset + 1
    const end = log.allowance.isCold ? Math.min(endOffset, this.#loadedOffset) : endOffset
    const left = this.#cleaner.clean(store, end, partLength, commits)
    meta.completeFrom = this.#cleaner.cleanOffset
    commit()
    const copiedBytes = log.sizeBytes - sizeBytes
    this.#policy.cleaned(this.#usage(), this.#cleaner.offset, log.logEndOffset, copiedBytes)
    return left
  }

  #rewritePart(): void {
    const { store, partition, commit } = this.#options
    const { meta } = store
    meta.relog ??= { from: partition.log.logEndOffset, key: '' }
    const { relog } = meta
    const next = relogPart(store, relog, partLength)
    if (next !== undefined) relog.key = next
    else {
      meta.completeFrom = relog.from
      meta.relog = undefined
      this.#cleaner = new CommitCleaner(partition.log, relog.from)
      this.#policy.rewritten()
    }
    commit()
  }

  #scheduleDeletion(): void {
    const { store, partition, commit, callAt } = this.#options
    const { log } = partition
    const offset = store.meta.completeFrom
    if (this.#pending === undefined && offset > (this.#deletableOffset ?? log.logStartOffset)) {
      // A part that has copied nothing has not logged its progress.
      saveMeta(store)
      commit()
      const atMs = this.#deletionMs
      this.#pending = { offset, endOffset: log.logEndOffset, atMs }
    }
    callAt(this.#pending?.atMs)
  }

  #delete(): void {
    const { store, partition, leader, table, commit, callAt } = this.#options
    const { log } = partition
    const retryMs = this.#deletionMs
    const pending = this.#pending
    if (pending !== undefined && store.monotonicMs >= pending.atMs) {
      pending.atMs = retryMs
      if (Math.min(partition.highWatermark, table.storedOffset) >= pending.endOffset) {
        this.#deletableOffset = pending.offset
        this.#pending = undefined
      }
    }
    if (this.#deletableOffset !== undefined) {
      const offset = Math.min(this.#deletableOffset, this.#keptFrom())
      partition.startAt(leader, offset)
      // A backup defers the deletion while it uploads.
      if (log.logStartOffset < offset) callAt(retryMs)
      else if (log.logStartOffset >= this.#deletableOffset) {
        this.#deletableOffset = undefined
        // Each replica decides after a checkpoint whether its file of tables has become too large.
        saveMeta(store)
      }
    }
    settleReclaimDemand(store, log)
    if (store.rows.changedLength > 0) commit()
  }

  get #deletionMs(): number {
    const { store, isSpaceScarce } = this.#options
    return store.monotonicMs + deletionDelayMs[isSpaceScarce() ? 'ifSpaceIsScarce' : 'usual']
  }

  /** The first offset that the intake or the topic's consumers need. */
  #keptFrom(): number {
    const { store } = this.#options
    const retainedFrom = this.#retention.retainedFrom(store)
    return Math.min(firstNeededOffset(store), Math.max(retainedFrom, store.meta.reclaimBelow ?? 0))
  }

  #usage(): LogUsage {
    const { store, partition, isSpaceWanted } = this.#options
    const { log } = partition
    const [from, to] = [log.logStartOffset, store.meta.completeFrom]
    if (from !== this.#obsolete.from || to !== this.#obsolete.to)
      this.#obsolete = { from, to, bytes: from < to ? log.bytesBefore(to) : 0 }
    return {
      liveBytes: liveBytesOf(store.rows.tree, store.meta),
      historyCount: store.meta.counts.completed + store.meta.counts.cancelled,
      logBytes: log.sizeBytes - this.#obsolete.bytes,
      isSpaceWanted: isSpaceWanted(),
      isSpaceScarce: this.#options.isSpaceScarce(),
    }
  }
}
