// Reuses the files of deleted LMDB environments (segments) for new ones. Their pages are already
// cached and their disk blocks allocated, and allocating those costs more than the write itself.
//
//   <directory>/.spare-1/data.mdb    a data file kept for reuse; it still holds the deleted data
//   <directory>/.spare-1/spare       a marker file that flags that data as invalid
//
// A new environment keeps the marker file until its creation is durable. Until then a power cut may
// bring back the deleted data, so startup removes any environment that has the marker file.

import {
  closeSync,
  existsSync,
  openSync,
  promises,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { freeBytes, sync } from '../disk/disk-files.ts'

/** The name of the marker file that flags the creation of an LMDB environment as durable. */
export const createdMarkerFile = 'born'
/**
 * When an LMDB environment is deleted, its data file may be kept for reuse. This is the name of the
 * marker file, placed beside such a data file, that flags it as possibly still holding deleted
 * data.
 */
export const spareFile = 'spare'
const dataFile = 'data.mdb'

/**
 * The maximum number of files kept for reuse. It matches the number of segments that deleting a
 * topic may free at the same time.
 */
const maxSpares = 4
/**
 * A deleted segment's file is kept for reuse only while the free disk space is at least this
 * multiple of its size.
 */
const minFreeSpaceFactor = 20
/** An empty LMDB file consists of two meta pages. */
const maxEmptyBytes = 2 * 65_536

export class SpareFiles {
  readonly #path: string
  readonly #freeBytes: () => number
  readonly #names: string[] = []
  #count = 0
  /** The contents of a newly created LMDB file. */
  #empty: Uint8Array | undefined

  /** Adopts the files that the previous run of the broker kept for reuse. */
  constructor(path: string, freeBytesNow = (): number => freeBytes(path)) {
    this.#path = path
    this.#freeBytes = freeBytesNow
    for (const name of readdirSync(path)) {
      if (!name.startsWith('.spare-')) continue
      this.#count = Math.max(this.#count, Number(name.slice('.spare-'.length)))
      const isWhole = [dataFile, spareFile].every(file => existsSync(join(path, name, file)))
      if (isWhole) this.#names.push(name)
      else rmSync(join(path, name), { recursive: true })
    }
  }

  /** Whether free disk space is too low to keep the files of deleted segments for reuse. */
  get isSpaceLow(): boolean {
    const [name] = this.#names
    return name !== undefined && !this.#hasSpaceToKeep(join(this.#path, name))
  }

  /** Removes all files that are kept for reuse. */
  async removeAll(): Promise<void> {
    const names = this.#names.splice(0)
    // Ignore failures: the next startup finds any leftovers.
    await Promise.allSettled(
      names.map(name => promises.rm(join(this.#path, name), { recursive: true })),
    )
  }

  /**
   * Keeps the data file of a deleted LMDB environment, so that a new environment can reuse it.
   * Returns false if the file is not kept.
   */
  async keep(dropped: string): Promise<boolean> {
    const isKnown = existsSync(join(dropped, createdMarkerFile))
    const isEnough = this.#names.length >= maxSpares
    if (!isKnown || isEnough || !this.#hasSpaceToKeep(dropped)) return false
    await promises.rename(join(dropped, createdMarkerFile), join(dropped, spareFile))
    await promises.rm(join(dropped, 'lock.mdb'), { force: true })
    // Flush the deleted LMDB environment's directory before renaming it for reuse. Its marker file
    // must be durable by then, because that file flags the old contents as deleted.
    await sync(dropped)
    this.#count += 1
    const name = `.spare-${this.#count}`
    await promises.rename(dropped, join(this.#path, name))
    this.#names.push(name)
    return true
  }

  /**
   * Creates an empty LMDB environment by reusing the data file of a deleted one. Returns false if
   * no such file is available.
   */
  take(environment: string): boolean {
    if (this.#empty === undefined || existsSync(environment)) return false
    const name = this.#names.pop()
    if (name === undefined) return false
    try {
      overwriteStart(join(this.#path, name, dataFile), this.#empty)
      renameSync(join(this.#path, name), environment)
      return true
    } catch {
      // The caller falls back to creating a new file.
      return false
    }
  }

  /**
   * Call while a new LMDB environment is still empty, to keep a copy of its data file. `take` later
   * writes that copy over the start of a deleted environment's data file. This resets LMDB's meta
   * pages, so the reused file opens as an empty database.
   */
  opened(environment: string): void {
    if (this.#empty !== undefined) return
    const file = join(environment, dataFile)
    if (statSync(file).size <= maxEmptyBytes) this.#empty = readFileSync(file)
  }

  #hasSpaceToKeep(directory: string): boolean {
    const { size } = statSync(join(directory, dataFile))
    return this.#freeBytes() >= minFreeSpaceFactor * size
  }
}

function overwriteStart(path: string, bytes: Uint8Array): void {
  const file = openSync(path, 'r+')
  try {
    writeSync(file, bytes, 0, bytes.length, 0)
  } finally {
    closeSync(file)
  }
}
