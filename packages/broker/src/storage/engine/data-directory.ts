// Manages the files of one data directory. This class locks the directory, lists its LMDB
// environments, and records in `.unsynced` the position up to which the data has been flushed.
//
//   <directory>/.klamm.lock        locked while the directory is open
//   <directory>/.lock              names the process that has it open
//   <directory>/.unsynced          there may be unflushed writes; see unsynced-marker.ts
//   <directory>/.write-failed      the page cache may differ from the disk; see there too
//   <directory>/<name>/data.mdb    one environment
//   <directory>/<name>/born        marks the environment as durably created; see `syncNew`
//   <directory>/<name>/journal-*   its latest small commits; see journal-records.ts
//   <directory>/<name>/*.lost-tail its last writes are damaged; see lost-tail.ts
//   <directory>/.dropped-<name>-1  an environment that is being removed
//   <directory>/.spare-1           files to reuse for a new environment; see SpareFiles
//   <directory>/.damaged/<name>    an environment that was replaced; see damaged-files.ts

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { renameFile, syncFile } from '@klamm/base/durable-files'
import { type Durability, type Logger, StorageError, silentLogger } from '@klamm/base/env'
import { systemCode } from '@klamm/base/node'
import { deviceUsage, freeBytes } from '../disk/disk-files.ts'
import { segmentIdOf } from '../segments/segments.ts'
import { DamagedFiles } from './damaged-files.ts'
import { isOutOfDescriptors } from './descriptors.ts'
import { currentBootId, lock } from './directory-lock.ts'
import type { DiskThreads } from './disk-threads.ts'
import { changeFiles } from './file-steps.ts'
import { replayJournals } from './journal-replay.ts'
import { corruptionReasonOf, usedBytesOf } from './lmdb-file.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { hasLostTail } from './lost-tail.ts'
import { checkFileSystem } from './network-file-system.ts'
import { hasTornTail, salvage, unflushedAmong } from './salvage.ts'
import { createdMarkerFile, SpareFiles, spareFile } from './spare-files.ts'
import {
  type FlushPoint,
  forgetFailedWrite,
  markerStep,
  markFailedWrite,
  readMarker,
  removeMarker,
} from './unsynced-marker.ts'

type DropKind = 'reusable' | 'damaged' | undefined

/**
 * An exclusively locked data directory. Once the directory is open, its contents are intact and
 * flushed: opening flushes the writes that a killed process left in the page cache, and salvages
 * files torn by a power cut.
 */
export class DataDirectory {
  readonly path: string
  readonly #disk: DiskThreads
  readonly #bootId: string
  readonly #lock: Disposable
  readonly #spares: SpareFiles
  readonly #damaged: DamagedFiles
  #keepsSpares = true
  #hasWriteFailed = false
  readonly #usageCache: UsageCache = new Map()
  #lastUsedBytes = 0
  /** The name of the newest segment file that was passed to `recordFlushPoint`. */
  #flushedSegment = ''
  #marking: Promise<void> = Promise.resolve()
  #dropCount = 0
  /** LMDB environments being removed in a disk thread; their files may disappear at any time. */
  readonly #removing = new Set<string>()
  #dropping: Promise<void> = Promise.resolve()

  /** Creates the directory if needed. Throws StorageError `inUse` if it is already open. */
  constructor(
    path: string,
    durability: Durability,
    disk: DiskThreads,
    bootId = currentBootId(),
    log = silentLogger,
  ) {
    this.path = path
    this.#disk = disk
    this.#bootId = bootId
    mkdirSync(path, { recursive: true })
    if (durability !== 'memory') checkFileSystem(path, () => this.names().length === 0, log)
    this.#lock = lock(path)
    try {
      this.#removeLeftovers()
      this.#recover(log)
      forgetFailedWrite(path)
      this.#hasWriteFailed = false
      for (const name of this.names()) replayJournals(path, name, log)
      this.#spares = new SpareFiles(path, disk)
      this.#damaged = new DamagedFiles(path, disk, log)
      if (durability === 'fsync') removeMarker(path)
      else {
        const flushed = durability === 'os' ? this.#end() : undefined
        changeFiles([markerStep(path, { bootId, flushed })])
      }
    } catch (error) {
      this.#lock[Symbol.dispose]()
      throw error
    }
  }

  /**
   * Cleans up after a crash. Deletes every LMDB environment whose creation or removal was
   * interrupted.
   */
  #removeLeftovers(): void {
    for (const entry of readdirSync(this.path)) {
      if (entry.startsWith('.') || !isIncomplete(join(this.path, entry))) continue
      // Rename first: a partly removed LMDB environment directory could look complete.
      renameFile(join(this.path, entry), join(this.path, `.dropped-${entry}-0`))
    }
    for (const entry of readdirSync(this.path)) {
      const [born, file] = [join(this.path, entry, createdMarkerFile), this.#dataFile(entry)]
      if (entry.startsWith('.dropped-')) rmSync(join(this.path, entry), { recursive: true })
      // An environment that has lost its file is corrupt, like one whose file is empty.
      else if (existsSync(born) && !existsSync(file)) writeFileSync(file, '')
    }
  }

  #recover(log: Logger): void {
    const marker = readMarker(this.path)
    if (marker === undefined) return
    if (marker.bootId === this.#bootId && this.#flushPageCache(marker.flushed)) return
    try {
      const bootId = this.#hasWriteFailed ? undefined : marker.bootId
      salvage(this.path, this.names(), { ...marker, bootId }, log)
    } catch (error) {
      throw new StorageError(
        'io',
        `recovery of ${this.path} after an unclean machine shutdown or a failed write failed (${String(error)}). ` +
          'It needs enough disk space to copy one segment; ' +
          `${freeBytes(this.path)} bytes are free. Fix the cause and restart the broker; ` +
          'the recovery continues where it stopped',
        { cause: error },
      )
    }
  }

  /**
   * Without a reboot, the page cache should still hold the unflushed writes. Returns false if they
   * cannot be flushed or are gone, as when the volume was detached and mounted again.
   */
  #flushPageCache(flushed: FlushPoint | undefined): boolean {
    try {
      for (const name of unflushedAmong(this.names(), flushed)) this.syncData(name)
    } catch (error) {
      if (systemCode(error) !== 'EIO') throw error
      this.distrustPageCache()
      return false
    }
    return flushed === undefined || !hasTornTail(this.path, this.names(), flushed)
  }

  /** Makes the next start recover as after a reboot. */
  distrustPageCache(): void {
    this.#hasWriteFailed = true
    try {
      markFailedWrite(this.path)
    } catch (error) {
      // `close` tries again, and the next start checks the unflushed writes in any case.
      if (systemCode(error) === undefined) throw error
    }
  }

  /** The end of the newest non-empty segment. */
  #end(): FlushPoint {
    const segments = this.names().filter(name => segmentIdOf(name) !== undefined)
    for (const name of segments.reverse()) {
      const point = this.endOf(name)
      if (point.edge.length > 0) return point
    }
    return { segment: '', edge: [] }
  }

  /**
   * The current end of a segment file. No storage commit (LMDB write transaction) to the file may
   * be in flight.
   */
  endOf(segment: string): FlushPoint {
    using pages = new LmdbPages(this.#dataFile(segment))
    return { segment, edge: pages.rightEdge() }
  }

  /** Saves how far the data has been flushed. Resolves when the saved position is durable. */
  recordFlushPoint(flushed: FlushPoint): Promise<void> {
    if (flushed.segment < this.#flushedSegment) return Promise.resolve()
    this.#flushedSegment = flushed.segment
    const marker = { bootId: this.#bootId, flushed }
    const written = this.#marking.then(() => this.#disk.change(markerStep(this.path, marker)))
    this.#marking = written.catch(() => {})
    return written
  }

  /** Names of the LMDB environments in this directory, sorted. */
  names(): string[] {
    return environmentNames(this.path, this.#removing)
  }

  environmentPath(name: string): string {
    return join(this.path, name)
  }

  exists(name: string): boolean {
    return existsSync(this.#dataFile(name))
  }

  /** Differs once the environment's file has been deleted or replaced. */
  fileId(name: string): number | undefined {
    return statSync(this.#dataFile(name), { throwIfNoEntry: false })?.ino
  }

  /** Whether `syncNew` has ever completed for the LMDB environment `name`. */
  isCreationDurable(name: string): boolean {
    return existsSync(join(this.path, name, createdMarkerFile))
  }

  /**
   * Makes a new LMDB environment durable. Do not acknowledge any write to the environment until
   * this method has completed.
   *
   * The directories are flushed too, because a power cut could otherwise lose even a flushed file.
   * A file named `born` marks the creation as complete. Recovery uses that marker to tell a
   * corrupt environment from an unfinished one.
   */
  async syncNew(name: string): Promise<void> {
    const directory = join(this.path, name)
    const [born, spare] = [join(directory, createdMarkerFile), join(directory, spareFile)]
    const text = segmentIdOf(name) === undefined ? '' : name
    await this.#disk.change(
      ['sync', this.#dataFile(name)],
      ['sync', this.path],
      existsSync(spare) ? ['rename', spare, born] : ['create', born, text],
      ['sync', directory],
    )
  }

  /**
   * `born` has the segment's name only if the file was new. It is empty in a reused file, and in
   * one of a release before 0.6.0. If such a release reuses a file, the name no longer matches.
   */
  mayHaveForeignBytes(name: string): boolean {
    try {
      return readFileSync(join(this.path, name, createdMarkerFile), 'utf8') !== name
    } catch (error) {
      if (systemCode(error) === undefined) throw error
      return true
    }
  }

  /** See `directory/leased.ts` in the package `node`. */
  hasReplacedData(): boolean {
    return existsSync(join(this.path, '.replaced'))
  }

  markForeignBytes(name: string): void {
    if (this.mayHaveForeignBytes(name)) return
    const born = join(this.path, name, createdMarkerFile)
    writeFileSync(born, '')
    syncFile(born)
  }

  /**
   * Creates a new LMDB environment by reusing the files of a deleted one. Returns false if no such
   * files are available.
   */
  createFromSpare(name: string): boolean {
    return this.#keepsSpares && this.#spares.take(this.environmentPath(name))
  }

  /** Other users of the host cannot enter it, even if they can enter the data directory. */
  createFolder(name: string): void {
    mkdirSync(this.environmentPath(name), { recursive: true, mode: 0o770 })
  }

  /** Call after a new LMDB environment is opened for the first time. */
  opened(name: string): void {
    this.#spares.opened(this.environmentPath(name))
  }

  /**
   * Flushes the data file of a closed LMDB environment. Also flushes the environment's directory,
   * because the directory holds the marker file that shows that the environment was completely
   * created.
   */
  syncData(name: string): void {
    syncFile(this.#dataFile(name))
    syncFile(join(this.path, name))
  }

  /**
   * Removes a closed LMDB environment. The environment disappears from `names()` and `usage()`
   * immediately. The removal is durable when the promise resolves. Files that are `reusable` may be
   * recycled for a new environment, and `damaged` ones are set aside if there is room.
   *
   * Removals run one at a time, because deleting a large file blocks a thread for up to a second.
   */
  drop(name: string, kind: DropKind): Promise<void> {
    this.#removing.add(name)
    const dropped = this.#dropping
      .then(() => this.#drop(name, kind))
      .finally(() => this.#removing.delete(name))
    this.#dropping = dropped.catch(() => {})
    return dropped
  }

  /**
   * Sets whether the files of deleted LMDB environments are kept for reuse. Passing false also
   * removes the files already kept, in the background.
   */
  keepSpareFiles(keeps: boolean): void {
    this.#keepsSpares = keeps
    if (!keeps) this.#dropping = this.#dropping.then(() => this.#spares.removeAll())
  }

  /** Removes what is left of the environments that have been dropped. Resolves once durable. */
  removeKeptFiles(): Promise<void> {
    const removed = this.#dropping.then(async () => {
      await this.#spares.removeAll()
      await this.#damaged.removeAll()
      // Those calls ignore failures, and an earlier removal may have failed too.
      const left = readdirSync(this.path).filter(name => /^\.(spare-|dropped-|damaged$)/.test(name))
      for (const name of left) await this.#disk.change(['remove', join(this.path, name)])
      await this.#disk.change(['sync', this.path])
      // The marker has copies of a segment's last pages. A flush that fails to replace it goes on.
      await this.#marking
      const segment = readMarker(this.path)?.flushed?.segment
      if (segment && !this.exists(segment)) {
        throw new Error(`.unsynced has pages of ${segment} until the next write is flushed`)
      }
    })
    this.#dropping = removed.catch(() => {})
    return removed
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    if (this.#spares.isSpaceLow) {
      this.#dropping = this.#dropping.then(() => this.#spares.removeAll())
    }
    if (this.#damaged.isSpaceLow) {
      this.#dropping = this.#dropping.then(() => this.#damaged.removeAll())
    }
    try {
      const usage = usageOf(this.path, this.names(), this.#usageCache)
      this.#lastUsedBytes = usage.usedBytes
      return usage
    } catch (error) {
      // Client connections can use up all file descriptors, and that must not stop the broker.
      if (!isOutOfDescriptors(error)) throw error
      return { ...deviceUsage(this.path), usedBytes: this.#lastUsedBytes }
    }
  }

  /**
   * Releases the directory lock. Pass `isClean` if all LMDB environments are flushed and closed:
   * the marker file `.unsynced`, which flags possibly unflushed writes, is then removed too.
   */
  async close(isClean: boolean): Promise<void> {
    await this.#dropping
    using _lock = this.#lock
    if (isClean) removeMarker(this.path)
    else if (this.#hasWriteFailed) this.distrustPageCache()
  }

  async #drop(name: string, kind: DropKind): Promise<void> {
    this.#usageCache.delete(name)
    if (existsSync(join(this.path, name))) {
      this.#dropCount += 1
      const renamed = join(this.path, `.dropped-${name}-${this.#dropCount}`)
      await this.#disk.change(['rename', join(this.path, name), renamed], ['sync', this.path])
      // If the files cannot be kept, for any reason, delete them.
      let kept: Promise<boolean> | undefined
      if (kind === 'damaged' || hasLostTail(renamed, name)) kept = this.#damaged.keep(renamed, name)
      else if (kind === 'reusable' && this.#keepsSpares) kept = this.#spares.keep(renamed)
      if ((await kept?.catch(() => false)) !== true) await this.#disk.remove(renamed)
    }
  }

  #dataFile(name: string): string {
    return join(this.path, name, 'data.mdb')
  }
}

/** Sorted names of the LMDB environments in a directory, except those in `without`. */
export function environmentNames(path: string, without?: ReadonlySet<string>): string[] {
  const names: string[] = []
  for (const entry of readdirSync(path)) {
    const directory = join(path, entry)
    if (entry.startsWith('.') || without?.has(entry) === true) continue
    if (!existsSync(join(directory, 'data.mdb'))) continue
    if (!isIncomplete(directory)) names.push(entry)
  }
  return names.sort()
}

/**
 * Whether a crash interrupted the creation of the LMDB environment in `directory`. Such an
 * environment contains no acknowledged writes.
 */
function isIncomplete(directory: string): boolean {
  const file = join(directory, 'data.mdb')
  // Without this file, the folder may be somebody else's.
  if (!existsSync(file)) return false
  if (existsSync(join(directory, spareFile))) return true
  if (existsSync(join(directory, createdMarkerFile))) return false
  return corruptionReasonOf(file) !== undefined
}

/**
 * Caches the bytes used by each LMDB environment. An entry is valid while the mtime of the
 * environment's data file is unchanged.
 */
type UsageCache = Map<string, { readonly mtimeMs: number; readonly bytes: number }>

/**
 * Returns the free bytes on the device, and the bytes used by the LMDB environments in `path` that
 * are listed in `names`.
 */
export function usageOf(
  path: string,
  names: readonly string[],
  known: UsageCache = new Map(),
): { readonly freeBytes: number; readonly usedBytes: number } {
  let usedBytes = 0
  for (const name of names) {
    const file = join(path, name, 'data.mdb')
    const { mtimeMs } = statSync(file)
    let use = known.get(name)
    if (use?.mtimeMs !== mtimeMs) {
      use = { mtimeMs, bytes: usedBytesOf(file) }
      known.set(name, use)
    }
    usedBytes += use.bytes
  }
  return { ...deviceUsage(path), usedBytes }
}
