// Manages the segment files. Unlike in Kafka, a segment is an LMDB database that holds batches of
// many logs. The store writes to one segment at a time, in the order of their ids. A batch is
// "live" while it is part of a log, and a segment is removed when it has no live batch left.
//
// Startup opens only the segments that it must replay. Any other segment is opened on first use.

import { assert } from '@klamm/base'
import { type Environment, type Logger, type StorageEngine, StorageError } from '@klamm/base/env'

import { rowBytes } from './batch-row.ts'

const prefix = 'segment-'

/**
 * A segment is rolled at this share of the live bytes. Several segments' worth of disk space holds
 * no live data: the expired part of the oldest, the rest of the newest, and the spare files.
 */
const shareOfLiveBytes = 1 / 16
/** Each roll costs several flushes and a checkpoint of the batch index. */
const minRollBytes = 32 * 1024 * 1024

/** A read asks for the same name many times, and a new string would have to be hashed again. */
let lastName = { id: -1, name: '' }

export function segmentName(id: number): string {
  if (id !== lastName.id) lastName = { id, name: `${prefix}${`${id}`.padStart(10, '0')}` }
  return lastName.name
}

/**
 * Parses the segment id from the name of a storage environment (database file). Returns undefined
 * if the name is not that of a segment.
 */
export function segmentIdOf(name: string): number | undefined {
  return /^segment-\d{10}$/.test(name) ? Number(name.slice(prefix.length)) : undefined
}

/**
 * Takes the names of database files and returns the ids of those that are segments, in ascending
 * order.
 */
export function segmentIds(names: readonly string[]): number[] {
  const ids = names.map(name => segmentIdOf(name))
  return ids.filter(id => id !== undefined).sort((a, b) => a - b)
}

/** Encodes a serial number as an LMDB key: 8 bytes, big-endian, so that keys sort numerically. */
export function sequenceKey(sequence: number, key: Uint8Array = new Uint8Array(8)): Uint8Array {
  const high = Math.floor(sequence / 0x1_0000_0000)
  key[0] = high >>> 24
  key[1] = high >>> 16
  key[2] = high >>> 8
  key[3] = high
  key[4] = sequence >>> 24
  key[5] = sequence >>> 16
  key[6] = sequence >>> 8
  key[7] = sequence
  return key
}

export function sequenceOfKey(key: Uint8Array): number {
  let sequence = 0
  for (const byte of key) sequence = sequence * 256 + byte
  return sequence
}

/** A position in the value that has the key `sequence`. */
export interface Place {
  readonly segmentId: number
  readonly sequence: number
  readonly from: number
}

export interface Segment {
  readonly id: number
  /**
   * A segment file is an LMDB database whose keys are increasing numbers. This is the lowest key in
   * the file.
   */
  readonly firstSequence: number
  /** The total size of the data stored in the segment: record batches and their index entries. */
  bytes: number
  /**
   * The number and total size of the batches in this segment that have not been deleted or moved.
   * The size includes each batch's index entry.
   */
  liveCount: number
  liveBytes: number
  /**
   * Identifies the latest write that deleted a batch from this segment, such as a truncation. The
   * value is the write's serial number. The segment file must be kept until that write is durable.
   */
  releasedBy: number
}

export class Segments {
  readonly #engine: StorageEngine
  readonly #log: Logger
  readonly #segments = new Map<number, Segment>()
  readonly #open = new Map<number, Environment>()
  readonly #maxBytes: number
  /** Candidates for removal: segments whose batches have all been deleted from their logs. */
  readonly #released = new Set<Segment>()
  readonly #damaged = new Set<number>()
  readonly #key = new Uint8Array(8)
  #dropping: Promise<void> = Promise.resolve()

  constructor(engine: StorageEngine, maxBytes: number, log: Logger) {
    this.#engine = engine
    this.#maxBytes = maxBytes
    this.#log = log
  }

  /** The size at which to roll a segment that becomes the active one now. */
  rollBytes(): number {
    let liveBytes = 0
    for (const segment of this.#segments.values()) liveBytes += segment.liveBytes
    return Math.min(this.#maxBytes, Math.max(minRollBytes, liveBytes * shareOfLiveBytes))
  }

  /**
   * Returns a segment's storage environment (database file), which is opened or created on first
   * use. It stays open until `close` is called or the segment is dropped.
   */
  environment(id: number): Environment {
    const open = this.#open.get(id)
    if (open !== undefined) return open
    const options = { expectedBytes: this.#maxBytes, appendOnly: true }
    const environment = this.#engine.open(segmentName(id), options)
    this.#open.set(id, environment)
    return environment
  }

  /** False while the process has too few free file descriptors for a new segment. */
  canCreate(): boolean {
    return this.#engine.canOpen?.() ?? true
  }

  add(id: number, firstSequence: number): Segment {
    const live = { liveCount: 0, liveBytes: 0, releasedBy: 0 }
    const segment = { id, firstSequence, bytes: 0, ...live }
    this.#segments.set(id, segment)
    return segment
  }

  /**
   * Stops tracking a segment whose file no longer exists. At startup, the saved batch index can
   * still list such a segment.
   */
  forget(segment: Segment): void {
    this.#segments.delete(segment.id)
    this.#released.delete(segment)
  }

  get all(): Segment[] {
    return [...this.#segments.values()]
  }

  /** Returns the segments with an id below `beforeId` that hold batches still used by a log. */
  liveBefore(beforeId: number): Segment[] {
    return this.all.filter(({ id, liveCount }) => id < beforeId && liveCount > 0)
  }

  get(id: number): Segment {
    const segment = this.#segments.get(id)
    assert(segment !== undefined, 'the segment does not exist', () => segmentName(id))
    return segment
  }

  /** Records that a segment holds one more live batch, that is, a batch that is part of a log. */
  retain(id: number, sizeInBytes: number): void {
    const segment = this.get(id)
    segment.liveCount += 1
    segment.liveBytes += sizeInBytes + rowBytes
    // Suppose that every batch in the active segment was deleted, so the segment was marked for
    // removal. The segment has now received a new batch, so it must be unmarked.
    this.#released.delete(segment)
  }

  /**
   * Marks one batch in segment `id` as deleted. `change` is the serial number of the write that
   * deleted the batch, such as a truncation.
   */
  release(id: number, sizeInBytes: number, change: number): void {
    const segment = this.get(id)
    segment.liveCount -= 1
    segment.liveBytes -= sizeInBytes + rowBytes
    segment.releasedBy = change
    assert(segment.liveCount >= 0, 'a segment has a negative count of batches in use')
    if (segment.liveCount === 0) this.#released.add(segment)
  }

  /** When the segment is removed, its file is set aside instead of being reused. */
  markDamaged(id: number): void {
    this.#damaged.add(id)
  }

  isDamaged(id: number): boolean {
    return this.#damaged.has(id)
  }

  /** Keeps a segment until the next startup, even if no log uses any of its batches. */
  keep(id: number): void {
    if (this.#segments.has(id)) this.retain(id, 0)
  }

  /**
   * Removes an unreadable segment file in the background, when the store no longer needs the file.
   * Does nothing if recovery could read enough of the file to register it with `add`.
   */
  dropUnreadable(id: number): void {
    if (this.#segments.has(id)) return
    this.#dropping = this.#dropping.then(async () => {
      await this.#remove(id)
    })
  }

  /**
   * Called after recovery. Removes the segments with an id below `beforeId` whose batches are no
   * longer used by any log.
   */
  dropDead(beforeId: number): void {
    for (const segment of this.#segments.values()) {
      if (segment.id < beforeId) this.sealed(segment)
    }
    this.dropReleased(beforeId, 0)
  }

  /** Call once when a segment is no longer written to. */
  sealed(segment: Segment): void {
    if (segment.liveCount === 0) this.#released.add(segment)
  }

  /**
   * Starts to remove the segment files that hold only deleted batches. A file is kept for now in
   * two cases:
   * - The file's id is `beforeId` or higher. No newer file is known to be durable yet.
   * - A write that deleted batches from the file is not durable yet. Writes have serial numbers,
   *   and all writes up to the number `durableChange` are durable.
   */
  dropReleased(beforeId: number, durableChange: number): void {
    if (this.#released.size === 0) return
    for (const segment of this.#released) {
      if (segment.id >= beforeId || segment.releasedBy > durableChange) continue
      this.#released.delete(segment)
      // The segment stays in `#segments` until its removal has finished, because a checkpoint of
      // the batch index must list every segment that still exists on disk.
      this.#dropping = this.#dropping.then(() => this.#drop(segment))
    }
  }

  /** Whether `dropReleased` would remove any segment. */
  hasReleased(beforeId: number, durableChange: number): boolean {
    for (const { id, releasedBy } of this.#released) {
      if (id < beforeId && releasedBy <= durableChange) return true
    }
    return false
  }

  /**
   * Copies part of an LMDB value into `target`, like `Environment.copy`, but throws StorageError
   * `corrupt` on failure, because a value that the batch index refers to must exist.
   */
  copy({ segmentId: id, sequence, from }: Place, target: Uint8Array, where: string): void {
    const key = sequenceKey(sequence, this.#key)
    if (!this.#open.has(id) && this.#segments.has(id)) {
      const part = { name: segmentName(id), key, from, length: target.length }
      if (this.#engine.reads?.copy(part, target, true) === 'copied') return
    }
    if (this.environment(id).copy(key, from, target)) return
    const message =
      `cannot read ${where}: ` +
      `the storage value at key ${sequence} of ${segmentName(id)} is missing or truncated`
    throw new StorageError('corrupt', message)
  }

  async close(): Promise<void> {
    await this.#dropping
    await Promise.all([...this.#open.values()].map(environment => environment.close()))
  }

  async #drop(segment: Segment): Promise<void> {
    const isRemoved = await this.#remove(segment.id)
    if (isRemoved) this.#segments.delete(segment.id)
  }

  async #remove(id: number): Promise<boolean> {
    const name = segmentName(id)
    try {
      await this.#open.get(id)?.close()
      this.#open.delete(id)
      await this.#engine.drop(name, this.#damaged.delete(id) ? 'damaged' : undefined)
      this.#log.info('removed a segment', { name })
      return true
    } catch (error) {
      // The next startup finds the segment and removes it.
      this.#log.error('removing a segment failed', { name, error })
      return false
    }
  }
}
