// One replica's table of job rows, which it derives from the log (invariant JOB-1). Changed pages
// are written to disk as a checkpoint once the log up to there is committed. So after a truncation
// the replica only drops what is in memory, and reads the log again from the checkpoint.

import { Buffer } from 'node:buffer'
import { BufferOwner, freeBuffer } from '@klamm/base'
import { StorageError } from '@klamm/base/env'
import { crc32c, lastOffsetOf, readBatchHeader } from '@klamm/protocol'
import type {
  IndexChanges,
  IndexFormat,
  IndexStore,
  IndexTable,
} from '../../log-index/index-store.ts'
import { batchesFrom, loadFrom } from '../../log-index/log-batches.ts'
import type { Partition } from '../../partition/partition.ts'
import type { PageCache } from './core/page-cache.ts'
import { PageTree, type TreeRoot } from './core/page-tree.ts'
import { applyChanges } from './core/rows.ts'
import { changesIn, isStateBatch } from './state-batches.ts'
import { utf8 } from './utf8.ts'

/** Pages after a checksum of their key and bytes. */
export const tableFormat: IndexFormat<Uint8Array> = {
  name: 'jobs-1',
  encode(key, page) {
    const bytes = Buffer.allocUnsafeSlow(4 + page.length)
    bytes.set(page, 4)
    bytes.writeUInt32BE(checksumOf(key, bytes))
    return new Uint8Array(bytes.buffer, 0, bytes.length)
  },
  decode(key, { buffer, byteOffset, length }) {
    const bytes = Buffer.from(buffer, byteOffset, length)
    const isIntact = length >= 4 && bytes.readUInt32BE() === checksumOf(key, bytes)
    return isIntact ? bytes.subarray(4) : undefined
  },
}

function checksumOf(key: string, bytes: Uint8Array): number {
  return (crc32c(Buffer.from(key, 'latin1')) ^ crc32c(bytes.subarray(4))) >>> 0
}

function keyOf(page: number): string {
  return page.toString(36).padStart(9, '0')
}

const checkpointKey = 'checkpoint'
/** However full the broker's cache is, a table may change this much, so that none starves. */
const reservedBytes = 256 * 1024

/** A batch without rows is not read from this size on, and counts as that much work. */
const skipped = { minBytes: 4 * 1024, costBytes: 256 }

/** Adjacent batches. */
interface Run {
  readonly offset: number
  bytes: number
}

type Source = Pick<Partition, 'key' | 'log' | 'read' | 'highWatermark' | 'leader'>

interface Checkpoint {
  /** The table reflects the log in [builtFrom, nextOffset). */
  readonly builtFrom: number
  readonly nextOffset: number
  /** The leader epoch of the last batch in that range. */
  readonly epoch: number
  readonly root: TreeRoot
  /** The greatest length that the table has had. */
  readonly peakLength: number
}

interface Sealed {
  readonly pages: IndexChanges<Uint8Array>
  readonly checkpoint: Checkpoint
  readonly bytes: number
  isBeingStored: boolean
}

/** Methods throw StorageError if the stored table is corrupt. */
export class TableReplica {
  readonly #partition: Source
  readonly #store: IndexStore<Uint8Array>
  readonly #cache: PageCache
  readonly #file: { peakLength: number }
  #stored!: IndexTable<Uint8Array>
  #tree!: PageTree
  #builtFrom = 0
  #nextOffset = 0
  #peakLength = 0
  #sealed: Sealed | undefined
  #sealedOffset = 0
  #storedOffset = 0
  #truncationCount = 0
  /** Whether `advance` waits for the disk, and will call its `onLoad`. Without that, it blocks. */
  isLoading = false
  /** See `requestCheckpoint`. */
  #request: 'open' | 'sealed' | undefined

  /** `file` adds up the greatest lengths that the tables have had. */
  constructor(
    partition: Source,
    store: IndexStore<Uint8Array>,
    cache: PageCache,
    file: { peakLength: number },
  ) {
    this.#file = file
    this.#partition = partition
    this.#store = store
    this.#cache = cache
    this.#stored = store.table(partition.key)
    if (!this.#resume()) this.rebuild()
  }

  /** `advance` and `rebuild` may replace it. */
  get tree(): PageTree {
    return this.#tree
  }

  get builtFrom(): number {
    return this.#builtFrom
  }

  get storedOffset(): number {
    return this.#storedOffset
  }

  get isCurrent(): boolean {
    const { logEndOffset, truncationCount } = this.#partition.log
    return this.#nextOffset === logEndOffset && this.#truncationCount === truncationCount
  }

  get hasUnstoredChanges(): boolean {
    const isRequested = this.#request === 'open'
    return isRequested || this.#sealed !== undefined || this.#nextOffset > this.#sealedOffset
  }

  /** Whether the checkpoint of the last `requestCheckpoint` is on disk. */
  get hasRequestedCheckpoint(): boolean {
    return this.#request === undefined
  }

  /** Call after pages have changed although the log has not. */
  requestCheckpoint(): void {
    this.#request = 'open'
  }

  /** Whether the table must not change until a checkpoint is written. */
  get isFull(): boolean {
    const ownBytes = this.#tree.changedBytes + (this.#sealed?.bytes ?? 0)
    return this.#cache.isFull && ownBytes >= reservedBytes && this.hasUnstoredChanges
  }

  /** Applies about `maxBytes` more of the log. Returns how many bytes that were. */
  advance(maxBytes: number, onLoad?: () => void): number {
    this.isLoading = false
    this.#handleTruncation()
    if (this.isCurrent || this.isFull) return 0
    const { runs, bytes, endOffset } = this.#nextRuns(maxBytes)
    const { log } = this.#partition
    let appliedBytes = 0
    using owner = new BufferOwner()
    for (const run of runs) {
      this.#nextOffset = run.offset
      const request = loadFrom(this.#partition, run.offset, run.bytes)
      const loaded = onLoad && log.loader.loaded(request, onLoad)
      const batches = batchesFrom(this.#partition, run.offset, run.bytes, loaded?.endOffset, owner)
      for (const batch of batches) {
        if (appliedBytes > 0 && !log.allowance.mayRead()) return appliedBytes
        const header = readBatchHeader(batch)
        if (isStateBatch(header)) applyChanges(this.#tree, changesIn(batch, header))
        this.#nextOffset = lastOffsetOf(header) + 1
        appliedBytes += batch.length
      }
      if (loaded?.isWhole !== false) continue
      this.isLoading = loaded.endOffset <= run.offset
      return appliedBytes
    }
    this.#nextOffset = endOffset
    return bytes
  }

  /** On the leader, which changes the tree itself: all changes have been appended. */
  logged(): void {
    this.#nextOffset = this.#partition.log.logEndOffset
  }

  /** The pages of a checkpoint that is ready for the disk. Call `stored` after the write. */
  takeChanges(): readonly [IndexTable<Uint8Array>, IndexChanges<Uint8Array>] | undefined {
    const { highWatermark, log, leader } = this.#partition
    if (leader === undefined) this.#handleTruncation()
    if (!this.hasUnstoredChanges || this.#truncationCount !== log.truncationCount) return undefined
    this.#sealed ??= this.#seal()
    const committedOffset = Math.min(highWatermark, log.durableEndOffset)
    if (this.#sealed.checkpoint.nextOffset > committedOffset) return undefined
    this.#sealed.isBeingStored = true
    return [this.#stored, this.#sealed.pages]
  }

  stored(): void {
    if (this.#sealed?.isBeingStored !== true) return
    this.#storedOffset = this.#sealed.checkpoint.nextOffset
    if (this.#request === 'sealed') this.#request = undefined
    // They may have waited for their commit long enough to reach V8's old generation.
    for (const page of this.#sealed.pages.values()) if (page) freeBuffer(page.buffer as ArrayBuffer)
    this.#unseal()
  }

  /** Starts again with an empty table, at the log start or at `fromOffset` if that is later. */
  rebuild(fromOffset = 0): void {
    this.close()
    this.#store.delete(this.#partition.key)
    this.#stored = this.#store.table(this.#partition.key)
    this.#resume(fromOffset)
  }

  /** Counts the table towards a new file, which has no room for more than its present rows. */
  movedToNewFile(): void {
    this.#peakLength = 0
    this.#setPeakLength(this.#tree.root.length)
  }

  /** Frees the memory. The stored table is kept. */
  close(): void {
    this.#unseal()
    this.#tree.close()
  }

  /** The next parts of the log that are worth reading, which leaves out most data of jobs. */
  #nextRuns(maxBytes: number): { runs: Run[]; bytes: number; endOffset: number } {
    const { log } = this.#partition
    const runs: Run[] = []
    let run: Run | undefined
    let bytes = 1
    for (const batch of log.batches(this.#nextOffset, log.logEndOffset)) {
      if (bytes >= maxBytes || (bytes > 1 && !log.allowance.mayRead()))
        return { runs, bytes, endOffset: batch.baseOffset }
      if (batch.sizeInBytes >= skipped.minBytes && !isStateBatch(batch)) {
        run = undefined
        bytes += skipped.costBytes
        continue
      }
      if (run === undefined) {
        run = { offset: Math.max(batch.baseOffset, this.#nextOffset), bytes: 0 }
        runs.push(run)
      }
      run.bytes += batch.sizeInBytes
      bytes += batch.sizeInBytes
    }
    return { runs, bytes, endOffset: log.logEndOffset }
  }

  #seal(): Sealed {
    this.#request &&= 'sealed'
    const { root } = this.#tree
    const [builtFrom, nextOffset] = [this.#builtFrom, this.#nextOffset]
    this.#setPeakLength(Math.max(this.#peakLength, root.length))
    const epoch = this.#epochBefore(nextOffset)
    const checkpoint = { builtFrom, nextOffset, epoch, root, peakLength: this.#peakLength }
    const pages = new Map<string, Uint8Array | null>()
    let bytes = 0
    for (const [name, page] of this.#tree.seal()) {
      pages.set(keyOf(name), page)
      bytes += page?.length ?? 0
    }
    const json = JSON.stringify(checkpoint)
    // `Buffer.from` would return a part of Node's pool, which must not be freed.
    pages.set(checkpointKey, Buffer.alloc(json.length, json))
    this.#cache.unstoredBytes += bytes
    this.#sealedOffset = nextOffset
    return { pages, checkpoint, bytes, isBeingStored: false }
  }

  #setPeakLength(length: number): void {
    this.#file.peakLength += length - this.#peakLength
    this.#peakLength = length
  }

  #unseal(): void {
    this.#cache.unstoredBytes -= this.#sealed?.bytes ?? 0
    this.#sealed = undefined
  }

  #handleTruncation(): void {
    const { truncationCount, logStartOffset } = this.#partition.log
    if (this.#truncationCount === truncationCount && this.#nextOffset >= logStartOffset) return
    if (this.#sealed?.isBeingStored !== true) this.#unseal()
    this.#tree.close()
    if (!this.#resume()) this.rebuild()
  }

  /** Continues from the last checkpoint. Returns false if that does not match the log. */
  #resume(fromOffset = 0): boolean {
    const { logStartOffset, logEndOffset, truncationCount } = this.#partition.log
    const bytes = this.#read(checkpointKey)
    const checkpoint = bytes && (JSON.parse(utf8.read(bytes, 0, bytes.length)) as Checkpoint)
    const read = (name: number): Uint8Array => this.#page(name)
    this.#truncationCount = truncationCount
    this.#tree = new PageTree({ read, cache: this.#cache, utf8 }, checkpoint?.root)
    this.#builtFrom = checkpoint?.builtFrom ?? Math.max(logStartOffset, fromOffset)
    this.#nextOffset = checkpoint?.nextOffset ?? this.#builtFrom
    this.#setPeakLength(checkpoint?.peakLength ?? 0)
    this.#sealedOffset = this.#nextOffset
    if (this.#sealed === undefined) this.#storedOffset = this.#nextOffset
    if (checkpoint === undefined) return true
    const { builtFrom, nextOffset, epoch } = checkpoint
    // A log that was copied again from an earlier offset has rows that the table lacks.
    if (builtFrom > logStartOffset) return false
    const isInLog = nextOffset >= logStartOffset && nextOffset <= logEndOffset
    return isInLog && this.#epochBefore(nextOffset) === epoch
  }

  #read(key: string): Uint8Array | undefined {
    return this.#sealed?.pages.get(key) ?? this.#stored.get(key)
  }

  #page(name: number): Uint8Array {
    const page = this.#read(keyOf(name))
    if (page !== undefined) return page
    throw new StorageError(
      'corrupt',
      `a page of the job table of ${this.#partition.key} is missing`,
    )
  }

  #epochBefore(offset: number): number {
    return this.#partition.log.epochs.epochAt(offset - 1) ?? -1
  }
}
