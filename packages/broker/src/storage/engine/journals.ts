// Decides which environment of a storage engine gets a journal, and creates, writes and removes
// the file. See docs/internals/design/storage.md#the-journal.

import { randomInt } from 'node:crypto'
import { closeSync, openSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Logger, Put } from '@klamm/base/env'
import { freeBytes, writeAt } from '../disk/disk-files.ts'
import type { DirectCommits } from './direct-commits.ts'
import type { DiskThreads } from './disk-threads.ts'
import { journalName } from './journal-records.ts'

export interface JournalSizes {
  /** The size of the file, and of its copy in memory. Applying it delays one commit. */
  readonly fileBytes: number
  /** An environment gets the journal after this many small commits. */
  readonly afterCommits: number
}

const defaultSizes: JournalSizes = { fileBytes: 256 * 1024, afterCommits: 8 }

/**
 * Larger records go straight to LMDB, because writing them twice costs more than it saves. Without
 * a flush to save, the journal pays only for what may be written on the event loop.
 */
const maxRecordBytes = { flushed: 32 * 1024, unflushed: 16 * 1024 }

/** After a journal could not be created, the next attempt follows this many small commits later. */
const retryAfterCommits = 10_000

/**
 * Whether the disk has space to move a full journal into LMDB, where small values may take three
 * times their size. The segment store leaves this much free with every commit.
 */
export function hasRoomToApply(path: string): boolean {
  return freeBytes(path) >= 4 * defaultSizes.fileBytes
}

export interface JournalFile {
  readonly path: string
  readonly descriptor: number
  readonly marker: number
  readonly bytes: number
}

export interface JournalOwner {
  /** Gives the journal up, because another environment gets one. */
  retireJournal(): void
}

export interface JournalsOptions {
  readonly disk: DiskThreads
  /** Set with durability 'os', where records are not flushed. */
  readonly direct: DirectCommits | undefined
  readonly log: Logger
  readonly sizes?: JournalSizes | undefined
}

export class Journals {
  /** Older releases ignore journals, so none is created until this is set. */
  isAllowed = false
  readonly maxRecordBytes: number
  readonly #disk: DiskThreads
  readonly #direct: DirectCommits | undefined
  readonly #log: Logger
  readonly #sizes: JournalSizes
  readonly #files = new Set<JournalFile>()
  /** The environment of the latest small commits, and their number. */
  #owner: JournalOwner | undefined
  #commitCount = 0

  constructor({ disk, direct, log, sizes = defaultSizes }: JournalsOptions) {
    this.#disk = disk
    this.#direct = direct
    this.#log = log
    this.#sizes = sizes
    this.maxRecordBytes = maxRecordBytes[direct === undefined ? 'flushed' : 'unflushed']
  }

  get usedBytes(): number {
    return this.#files.size * this.#sizes.fileBytes
  }

  /** Counts a small commit without a journal. Returns whether `owner` should `create` one now. */
  isDue(owner: JournalOwner): boolean {
    if (!this.isAllowed) return false
    if (owner !== this.#owner) {
      this.#owner?.retireJournal()
      this.#owner = owner
      this.#commitCount = 0
    }
    this.#commitCount += 1
    return this.#commitCount >= this.#sizes.afterCommits
  }

  /** Resolves to a durable file of zeros, or to undefined if it cannot be created. */
  create(directory: string): Promise<JournalFile | undefined> {
    this.#commitCount = 0
    const created = this.#create(directory)
    this.#direct?.suspendUntil(created)
    return created
  }

  async #create(directory: string): Promise<JournalFile | undefined> {
    const marker = randomInt(1, 2 ** 32)
    const [path, bytes] = [join(directory, journalName(marker)), this.#sizes.fileBytes]
    try {
      if (freeBytes(directory) < 16 * bytes) return undefined
      await this.#disk.change(['fill', path, bytes], ['sync', path], ['sync', directory])
      const file = { path, descriptor: openSync(path, 'r+'), marker, bytes }
      this.#files.add(file)
      return file
    } catch (error) {
      this.#commitCount = -retryAfterCommits
      this.#log.warn('failed to create a journal, so small writes are slower', { path, error })
      await this.remove([path])
      return undefined
    }
  }

  /** Writes the record of `puts`. Returns undefined if it is durable already. */
  write(
    { descriptor }: JournalFile,
    position: number,
    record: Uint8Array,
    puts: readonly Put[],
  ): Promise<void> | undefined {
    const direct = this.#direct
    if (direct?.attempt(puts, () => writeAt(descriptor, position, record, false))) return undefined
    const written = this.#disk.writeAt(descriptor, position, record, direct === undefined)
    direct?.suspendUntil(written)
    return written
  }

  /** Makes all records durable. */
  async flush({ path }: JournalFile): Promise<void> {
    if (this.#direct !== undefined) await this.#disk.change(['sync', path])
  }

  /** No write may be in flight. */
  close(file: JournalFile): void {
    if (this.#files.delete(file)) closeSync(file.descriptor)
  }

  /** Removes journals whose records are durable in LMDB. Never rejects. */
  async remove(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      // A journal that stays is harmless, and the next start removes it.
      await this.#disk.change(['remove', path], ['sync', dirname(path)]).catch(() => {})
    }
  }
}
