// Recycles the files of deleted segments as new LMDB environments. A recycled file already has disk
// blocks and cached pages. For a new file, allocating those costs more than writing the data.
//
//   <directory>/.spare-1/data.mdb    a file to recycle, which still contains the deleted data
//   <directory>/.spare-1/spare       a marker that means "the data in this directory is invalid"
//
// The marker stays until the new, empty environment has been flushed. Before that flush, a power
// cut could bring back the deleted data. So startup removes any environment that has the marker.

import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { freeBytes } from '../disk/disk-files.ts'
import type { DiskThreads } from './disk-threads.ts'
import { journalsIn } from './journal-records.ts'

/** A file with this name shows that its LMDB environment was completely created and flushed. */
export const createdMarkerFile = 'born'
/**
 * The name of a marker file. The marker shows that the data file in the same directory was taken
 * from a deleted LMDB environment, and may still contain that environment's data.
 */
export const spareFile = 'spare'
const dataFile = 'data.mdb'

/**
 * The maximum number of files that are kept for reuse. Deleting a topic can free this many segment
 * files at once.
 */
const maxSpares = 4
/**
 * A deleted segment file is kept for reuse only while the disk has at least this many times the
 * file's size free.
 */
const minFreeSpaceFactor = 20
/** An empty LMDB file consists of two meta pages. */
const maxEmptyBytes = 2 * 65_536

export class SpareFiles {
  readonly #path: string
  readonly #disk: DiskThreads
  readonly #freeBytes: () => number
  readonly #names: string[] = []
  #count = 0
  /** The contents of a newly created LMDB file. */
  #empty: Uint8Array | undefined

  /** Adopts the files that the previous run of the broker kept for reuse. */
  constructor(path: string, disk: DiskThreads, freeBytesNow = (): number => freeBytes(path)) {
    this.#path = path
    this.#disk = disk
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
    for (const name of this.#names.splice(0)) {
      // Ignore failures: the next startup finds any leftovers.
      await this.#disk.remove(join(this.#path, name)).catch(() => {})
    }
  }

  /**
   * Keeps the data file of a deleted LMDB environment, so that a new environment can reuse it.
   * Returns false if the file is not kept.
   */
  async keep(dropped: string): Promise<boolean> {
    const isKnown = existsSync(join(dropped, createdMarkerFile))
    const isEnough = this.#names.length >= maxSpares
    if (!isKnown || isEnough || !this.#hasSpaceToKeep(dropped)) return false
    this.#count += 1
    const name = `.spare-${this.#count}`
    await this.#disk.change(
      ['rename', join(dropped, createdMarkerFile), join(dropped, spareFile)],
      // Empties the marker; see `mayHaveForeignBytes`.
      ['create', join(dropped, spareFile)],
      ['remove', join(dropped, 'lock.mdb')],
      ...journalsIn(dropped).map(journal => ['remove', journal] as const),
      // The marker file that was just renamed declares the data in this directory invalid. Flush
      // the marker before the directory becomes available for reuse. Otherwise a power cut could
      // lose the marker, and the deleted data could be mistaken for live data.
      ['sync', dropped],
      ['rename', dropped, join(this.#path, name)],
    )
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
   * Saves the data file of a new, empty LMDB environment as a template. Call this method before
   * anything is written to the environment. When `take` reuses the file of a deleted environment,
   * it writes the template over the start of that file. LMDB then sees an empty database.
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
