// The simulated disk of one machine. The disk outlives the machine's processes, which access it
// through the storage engine in storage.ts.
//
// For each key-value database (`Environment`), the disk tracks separately which data is readable
// and which data is durable. A crash keeps a random prefix of the unflushed transactions.

import { assert, type Random } from '@klamm/base'
import { type Durability, StorageError } from '@klamm/base/env'
import type { Gate } from './gate.ts'
import type { CrashKind } from './network.ts'
import type { Scheduler } from './scheduler.ts'
import { SortedBytes } from './sorted-bytes.ts'

export interface DiskOptions {
  readonly durability: Durability
  /** Minimum flush latency, in ms. */
  readonly minFlushMs: number
  /** Mean of the exponentially distributed extra flush latency, in ms. */
  readonly meanExtraFlushMs: number
  /** Flush throughput. */
  readonly bytesPerMs: number
  /**
   * Maximum delay before a storage commit becomes visible to reads, in ms. If this is 0, commits
   * become visible synchronously.
   */
  readonly maxVisibleMs: number
  readonly capacityBytes: number
  /** Without it, reads take no time. It applies to storage engines that are opened later. */
  readonly reads?: ReadOptions | undefined
}

export interface ReadOptions {
  /** The size of the page cache. */
  readonly cacheBytes: number
  /** The time to read a value that it lacks. */
  readonly readMs: number
  /** False for a system that cannot tell what its page cache has. */
  readonly canAsk?: boolean
}

export const defaultDisk: DiskOptions = {
  durability: 'fsync',
  minFlushMs: 0.5,
  meanExtraFlushMs: 0.5,
  bytesPerMs: 200_000,
  maxVisibleMs: 0,
  capacityBytes: Number.POSITIVE_INFINITY,
}

/** A `Put` (a write or deletion of one key) that holds its own copy of the key and value. */
export interface StoredPut {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

/** A storage commit (one transaction of the storage engine) that is not durable yet. */
export interface PendingCommit {
  readonly puts: readonly StoredPut[]
  readonly bytes: number
  /**
   * Whether the writer has been told that this transaction succeeded. If the writer did not ask to
   * wait for a flush, that happens before the transaction is durable.
   */
  isResolved: boolean
}

/**
 * The on-disk state of one key-value database. Invariant: `visible` is `durable` with the first
 * `visibleCount` pending storage commits applied.
 */
export class DiskFile {
  readonly #onDurable: (commit: PendingCommit) => void
  visible = new SortedBytes()
  durable = new SortedBytes()
  pending: PendingCommit[] = []
  visibleCount = 0
  /**
   * The number of storage commits made durable so far. The sequence number of the first pending
   * commit is this count plus one.
   */
  durableCount = 0

  constructor(onHardened: (commit: PendingCommit) => void) {
    this.#onDurable = onHardened
  }

  /** Makes the next pending database transaction visible to readers. */
  reveal(): void {
    const commit = this.pending[this.visibleCount]
    assert(commit !== undefined, 'cannot make a commit visible: all commits are already visible')
    this.visibleCount += 1
    apply(this.visible, commit)
  }

  /** Makes the first `count` pending storage commits durable. */
  makeDurable(count: number): void {
    while (this.visibleCount < count) this.reveal()
    for (const commit of this.pending.splice(0, count)) {
      apply(this.durable, commit)
      this.#onDurable(commit)
    }
    this.visibleCount -= count
    this.durableCount += count
  }

  /** Discards all storage commits that are not durable. */
  forgetPending(): void {
    this.pending = []
    this.visibleCount = 0
    this.visible = this.durable.clone()
  }
}

/** A point-in-time copy of a disk, for `SimDisk.restore`. */
export interface DiskImage {
  readonly files: ReadonlyMap<string, SortedBytes>
}

export class SimDisk {
  readonly random: Random
  /**
   * Called whenever a transaction on the database `name` becomes durable. That includes unflushed
   * transactions that happen to survive a simulated crash. Invariant checkers use this hook to
   * verify that data which a process reports as durable is really on disk.
   */
  onDurable: ((name: string, puts: readonly StoredPut[]) => void) | undefined
  /** Called when the event loop waits for a read, with the number of those in this turn so far. */
  onBlockingRead: ((name: string, count: number) => void) | undefined
  /** Called when the disk is wiped by `replace`. */
  onReplaced: (() => void) | undefined
  readonly #scheduler: Scheduler
  readonly #files = new Map<string, DiskFile>()
  #options: DiskOptions
  #failingFlushes = 0
  #stalledUntilMs = 0
  #dropsFlushes = false
  /** Space used by other programs on the machine. */
  #otherProgramsBytes = 0
  #owner: Gate | undefined

  constructor(scheduler: Scheduler, random: Random, options: Partial<DiskOptions> = {}) {
    this.#scheduler = scheduler
    this.random = random
    this.#options = { ...defaultDisk, ...options }
  }

  get options(): DiskOptions {
    return this.#options
  }

  /**
   * Changes the disk's latency, capacity or durability mode. A new durability mode applies only to
   * storage engines that are opened later.
   */
  set(options: Partial<DiskOptions>): void {
    this.#options = { ...this.#options, ...options }
  }

  /** Locks the disk for one process. Throws if another live process holds the lock. */
  lock(gate: Gate): void {
    if (this.#owner?.isAlive === true) {
      throw new StorageError('inUse', 'another process has this disk open')
    }
    this.#owner = gate
  }

  unlock(gate: Gate): void {
    if (this.#owner === gate) this.#owner = undefined
  }

  get usedBytes(): number {
    let bytes = 0
    for (const file of this.#files.values()) bytes += file.visible.bytes
    return bytes
  }

  get freeBytes(): number {
    return Math.max(0, this.#options.capacityBytes - this.#otherProgramsBytes - this.usedBytes)
  }

  /**
   * Simulates other programs filling (or freeing) the disk until at most `freeBytes` are free.
   * Requires a finite capacity.
   */
  fillUpTo(freeBytes: number): void {
    const { capacityBytes } = this.#options
    assert(
      capacityBytes < Number.POSITIVE_INFINITY,
      'a disk must have a finite capacity to be filled',
    )
    this.#otherProgramsBytes = Math.max(0, capacityBytes - this.usedBytes - freeBytes)
  }

  get names(): readonly string[] {
    return [...this.#files.keys()].sort()
  }

  file(name: string): DiskFile {
    return this.#files.getOrInsertComputed(name, () => this.#newFile(name))
  }

  remove(name: string): void {
    this.#files.delete(name)
  }

  /**
   * Fails the next `count` flushes, in any database. The writes that a failed flush should have
   * made durable can still be read.
   */
  failFlushes(count = Number.POSITIVE_INFINITY): void {
    this.#failingFlushes = count
  }

  /** Delays flushes so that none completes within `durationMs` from now. */
  stall(durationMs: number): void {
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.#scheduler.nowMs + durationMs)
  }

  /** While set, flushes report success but make nothing durable, so a power cut can lose data. */
  dropFlushes(isLying: boolean): void {
    this.#dropsFlushes = isLying
  }

  /** The latency of a flush of `bytes` that starts now, in ms. */
  flushMs(bytes: number): number {
    const { minFlushMs, meanExtraFlushMs, bytesPerMs } = this.#options
    const extraMs = -meanExtraFlushMs * Math.log(1 - this.random.float())
    const flushMs = minFlushMs + extraMs + bytes / bytesPerMs
    return Math.max(flushMs, this.#stalledUntilMs - this.#scheduler.nowMs)
  }

  /** The latency of writing `bytes` to the page cache, in ms. */
  writeMs(bytes: number): number {
    return 0.02 + bytes / (4 * this.#options.bytesPerMs)
  }

  /**
   * Returns the result of a flush that completes now. `lost` means that the flush reports success
   * but makes nothing durable (see `dropFlushes`).
   */
  flushOutcome(): 'done' | 'failed' | 'lost' {
    if (this.#failingFlushes > 0) {
      this.#failingFlushes -= 1
      return 'failed'
    }
    return this.#dropsFlushes ? 'lost' : 'done'
  }

  /**
   * Simulates what a process crash or a power cut does to the disk. Each database keeps its flushed
   * transactions, plus a random prefix of its unflushed transactions. An acknowledged transaction
   * survives a process crash. With `durability: 'os'`, transactions are acknowledged before the
   * flush, so a power cut can lose acknowledged data. With `durability: 'memory'`, every crash
   * deletes all databases.
   *
   * Suppose that one segment file of a log loses its last writes, but the next file survives. The
   * log then has a gap, and the real storage engine drops the unflushed files after the gap. To
   * imitate this, the simulation visits the databases in name order. Once a database has lost
   * acknowledged data, each following database is deleted if it has no durable data.
   */
  crashed(kind: CrashKind): void {
    const { durability } = this.#options
    let isAfterGap = false
    for (const name of this.names) {
      const file = this.#files.get(name)
      if (file === undefined) continue
      if (isAfterGap && file.durable.size === 0) {
        this.#files.delete(name)
        continue
      }
      const resolved = file.pending.findLastIndex(commit => commit.isResolved) + 1
      const least = kind === 'process' ? resolved : 0
      const kept = least + this.random.below(file.pending.length - least + 1)
      isAfterGap ||= durability === 'os' && kept < resolved
      file.makeDurable(kept)
      file.forgetPending()
      if (durability === 'memory') this.#files.delete(name)
    }
  }

  /** Returns a copy of the durable state. */
  image(): DiskImage {
    const files = new Map<string, SortedBytes>()
    for (const [name, file] of this.#files) files.set(name, file.durable.clone())
    return { files }
  }

  /**
   * Replaces the contents with an older image, as with a restored backup or a rolled-back volume.
   */
  restore(image: DiskImage): void {
    this.#files.clear()
    for (const [name, durable] of image.files) {
      const file = this.#newFile(name)
      file.durable = durable.clone()
      file.visible = durable.clone()
      this.#files.set(name, file)
    }
  }

  /** Wipes the disk, as if it were replaced with a new one. */
  replace(): void {
    this.#files.clear()
    this.onReplaced?.()
  }

  /**
   * Flips one bit of a random value, in both the visible and the durable data. Returns the value's
   * key, or undefined if there are no values.
   */
  flipBit(name: string): { readonly key: Uint8Array } | undefined {
    const file = this.file(name)
    const entry = file.durable.at(this.random.below(file.durable.size))
    if (entry === undefined || entry[1].length === 0) return undefined
    const [key, value] = entry
    const rotten = value.slice()
    const index = this.random.below(rotten.length)
    rotten[index] = (rotten[index] ?? 0) ^ (1 << this.random.below(8))
    this.#overwrite(file, key, rotten)
    return { key }
  }

  /** Deletes a random key from both the visible and the durable data. */
  dropKey(name: string): { readonly key: Uint8Array } | undefined {
    const file = this.file(name)
    const entry = file.durable.at(this.random.below(file.durable.size))
    if (entry === undefined) return undefined
    this.#overwrite(file, entry[0], null)
    return { key: entry[0] }
  }

  #newFile(name: string): DiskFile {
    return new DiskFile(commit => this.onDurable?.(name, commit.puts))
  }

  #overwrite(file: DiskFile, key: Uint8Array, value: Uint8Array | null): void {
    file.durable.put(key, value)
    file.visible.put(key, value)
  }
}

function apply(layer: SortedBytes, commit: PendingCommit): void {
  for (const put of commit.puts) layer.put(put.key, put.value)
}
