// Reads a store's oldest commits, and logs each row again that still has the value of its commit.
// Any other row has been changed or deleted by a later commit, so a replay needs none of these
// commits afterwards (invariant JOB-1). A commit appends the data of jobs before the rows that
// refer to it, so that data has been moved by then too (invariant JOB-15).

import { StorageError } from '@klamm/base/env'
import { readBatchHeader } from '@klamm/protocol'
import type { ReplicaLog } from '../../log/replica-log.ts'
import { relogRow } from '../state/payloads.ts'
import type { Store } from '../state/store.ts'
import { type Bytes, bytesOf } from '../table/core/bytes.ts'
import { visitCurrentRows } from '../table/core/rows.ts'
import { changesIn, isStateBatch } from '../table/state-batches.ts'

/**
 * Reading this many bytes of the log costs as much as copying one. Data is not read, but counts
 * too, so that a part does not run far past the garbage that had to go, into jobs that would soon
 * expire.
 */
const readsPerCopy = 4

export class CommitCleaner {
  readonly #log: ReplicaLog
  #offset: number
  #cleanOffset: number
  /** The position in the changes of the batch at `#offset`. */
  #at = 0
  /** Those changes, so that a large commit is read once. */
  #changes: Bytes | undefined
  #isBroken = false

  /** `offset` must be between two commits. */
  constructor(log: ReplicaLog, offset: number) {
    this.#log = log
    this.#offset = offset
    this.#cleanOffset = offset
  }

  /** The next batch to read. */
  get offset(): number {
    return this.#offset
  }

  /** The end of the last commit whose current rows have all been logged again. */
  get cleanOffset(): number {
    return this.#cleanOffset
  }

  /** Whether a commit has been cleaned in part. */
  get isInCommit(): boolean {
    return this.#changes !== undefined
  }

  /** Whether the next batch is missing or corrupt. The table may have rows of it. */
  get isBroken(): boolean {
    return this.#isBroken || this.#offset < this.#log.logStartOffset
  }

  /**
   * Works for about as long as copying `length` bytes takes, on `commits` commits at most. Returns
   * what is left of `length` after those. Call it between commits.
   */
  clean(store: Store, endOffset: number, length: number, commits: number): number {
    const { rows } = store
    // By place, because V8 copies a string to its old generation when it becomes a key.
    const copied = new Map<number, string>()
    let readBytes = 0
    const leftBytes = (): number => readsPerCopy * (length - rows.changedLength) - readBytes
    const copy = (key: string, value: string, place: number): boolean => {
      if (copied.get(place) !== key) relogRow(store, key, value)
      copied.set(place, key)
      return leftBytes() > 0 && this.#log.allowance.mayRead()
    }
    for (const batch of this.#log.batches(this.#offset, endOffset)) {
      if (batch.baseOffset > this.#offset) break
      if (leftBytes() <= 0 || (readBytes > 0 && !this.#log.allowance.mayRead())) return 0
      if (commits === 0) return leftBytes() / readsPerCopy
      if (isStateBatch(batch)) {
        this.#changes ??= this.#read()
        if (this.#changes === undefined) break
        const from = this.#at
        this.#at = visitCurrentRows(rows.tree, this.#changes, from, from + leftBytes(), copy)
        readBytes += this.#at - from
        if (this.#at < this.#changes.array.length) return 0
        commits -= 1
        this.#at = 0
        this.#changes = undefined
        this.#cleanOffset = batch.lastOffset + 1
      } else readBytes += batch.sizeInBytes
      this.#offset = batch.lastOffset + 1
    }
    this.#isBroken = this.#offset < endOffset
    return 0
  }

  /** Undefined if the batch is corrupt. The replica stays online, since a rewrite replaces it. */
  #read(): Bytes | undefined {
    try {
      const [batch] = this.#log.read(this.#offset, 0, this.#offset + 1, true).chunks
      return batch && bytesOf(changesIn(batch, readBatchHeader(batch)))
    } catch (error) {
      if (error instanceof StorageError && error.code === 'corrupt') return undefined
      throw error
    }
  }
}
