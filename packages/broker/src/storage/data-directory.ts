// The files around the LMDB environments of one data directory: who has it open, which environments
// there are, and how far they are flushed.
//
//   <directory>/.klamm.lock        locked while the directory is open
//   <directory>/.lock              names the process that has it open
//   <directory>/.unsynced          there may be writes that are not flushed; see unsynced-marker.ts
//   <directory>/<name>/data.mdb    one environment
//   <directory>/<name>/born        its file is known to be whole; see `syncNew`
//   <directory>/.dropped-<name>-1  one that is being removed
//   <directory>/.spare-1           files for a new one; see SpareFiles

import { existsSync, mkdirSync, promises, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Durability, type Logger, StorageError, silentLogger } from '@klamm/base/env'
import { currentBootId, lock } from './directory-lock.ts'
import { freeBytes, sync, syncFile } from './disk-files.ts'
import { damageOf, usedBytesOf } from './lmdb-file.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { salvage, unflushedAmong } from './salvage.ts'
import { segmentIdOf } from './segments.ts'
import { bornFile, SpareFiles, spareFile } from './spare-files.ts'
import {
  type FlushPoint,
  readMarker,
  removeMarker,
  writeMarker,
  writeMarkerSync,
} from './unsynced-marker.ts'

/**
 * A data directory, held exclusively. Once it is open, everything in it is intact and flushed: what
 * a killed process left in the page cache is flushed, and what a power cut tore is salvaged.
 */
export class DataDirectory {
  readonly path: string
  readonly #bootId: string
  readonly #lock: Disposable
  readonly #spares: SpareFiles
  readonly #use: KnownUse = new Map()
  /** The segment of the newest flush point. */
  #flushedSegment = ''
  #marking: Promise<void> = Promise.resolve()
  #dropCount = 0
  /** Being removed by a thread of the pool: whoever looks at their files may find them gone. */
  readonly #going = new Set<string>()
  #dropping: Promise<void> = Promise.resolve()

  /** Makes the directory if need be. Throws StorageError `inUse` when somebody has it open. */
  constructor(path: string, durability: Durability, bootId = currentBootId(), log = silentLogger) {
    this.path = path
    this.#bootId = bootId
    mkdirSync(path, { recursive: true })
    this.#lock = lock(path, bootId)
    try {
      this.#clearAway()
      this.#recover(log)
      this.#spares = new SpareFiles(path)
      if (durability === 'fsync') removeMarker(path)
      else writeMarkerSync(path, { bootId, flushed: durability === 'os' ? this.#end() : undefined })
    } catch (error) {
      this.#lock[Symbol.dispose]()
      throw error
    }
  }

  /** Removes what a crash has left of environments. */
  #clearAway(): void {
    for (const entry of readdirSync(this.path)) {
      if (entry.startsWith('.') || !isStillborn(join(this.path, entry))) continue
      // Half removed, it could look like one that is whole.
      renameSync(join(this.path, entry), join(this.path, `.dropped-${entry}-0`))
    }
    for (const entry of readdirSync(this.path)) {
      if (entry.startsWith('.dropped-')) rmSync(join(this.path, entry), { recursive: true })
    }
  }

  #recover(log: Logger): void {
    const marker = readMarker(this.path)
    if (marker === undefined) return
    if (marker.bootId === this.#bootId) {
      // The page cache still has everything.
      for (const name of unflushedAmong(this.names(), marker.flushed)) this.syncData(name)
      return
    }
    try {
      salvage(this.path, this.names(), marker.flushed, log)
    } catch (error) {
      throw new StorageError(
        'io',
        `recovering ${this.path} after the machine stopped failed (${String(error)}); it needs ` +
          `room for a copy of one segment and has ${freeBytes(this.path)} bytes free. Start ` +
          'again when the cause is fixed: the recovery continues',
        { cause: error },
      )
    }
  }

  /** The end of the newest segment that holds anything. */
  #end(): FlushPoint {
    const segments = this.names().filter(name => segmentIdOf(name) !== undefined)
    for (const name of segments.reverse()) {
      const point = this.endOf(name)
      if (point.edge.length > 0) return point
    }
    return { segment: '', edge: [] }
  }

  /** How far a segment goes. No commit to it may be in flight. */
  endOf(segment: string): FlushPoint {
    using pages = new LmdbPages(this.#dataFile(segment))
    return { segment, edge: pages.rightEdge() }
  }

  /** Records that everything up to there is flushed. Resolves when a power cut cannot undo that. */
  flushedTo(flushed: FlushPoint): Promise<void> {
    if (flushed.segment < this.#flushedSegment) return Promise.resolve()
    this.#flushedSegment = flushed.segment
    const marker = { bootId: this.#bootId, flushed }
    const written = this.#marking.then(() => writeMarker(this.path, marker))
    this.#marking = written.catch(() => {})
    return written
  }

  /** Names of the environments, sorted. */
  names(): string[] {
    return environmentNames(this.path, this.#going)
  }

  environmentPath(name: string): string {
    return join(this.path, name)
  }

  exists(name: string): boolean {
    return existsSync(this.#dataFile(name))
  }

  /** Whether `syncNew` was once done with. */
  isBorn(name: string): boolean {
    return existsSync(join(this.path, name, bornFile))
  }

  /**
   * Makes a new environment durable; no commit to it may count before. Its directory entries:
   * without them a flushed file can be gone after a power cut. And that it was born: without that,
   * nobody could tell a file that was never whole from one that was damaged.
   */
  async syncNew(name: string): Promise<void> {
    await Promise.all([sync(this.#dataFile(name)), sync(this.path)])
    const directory = join(this.path, name)
    const [born, spare] = [join(directory, bornFile), join(directory, spareFile)]
    if (existsSync(spare)) await promises.rename(spare, born)
    else await promises.writeFile(born, '')
    await sync(directory)
  }

  /** Makes the files of a new environment, where they can be had of one that was dropped. */
  makeOfSpare(name: string): boolean {
    return this.#spares.take(this.environmentPath(name))
  }

  /** A new environment was opened for the first time. */
  opened(name: string): void {
    this.#spares.opened(this.environmentPath(name))
  }

  /** Why LMDB must not open an environment, or undefined: see `damageOf`. */
  damage(name: string, isAppendOnly: boolean): string | undefined {
    return damageOf(this.#dataFile(name), isAppendOnly)
  }

  /** Flushes all that was ever written to an environment that is not open, and that it was born. */
  syncData(name: string): void {
    syncFile(this.#dataFile(name))
    syncFile(join(this.path, name))
  }

  /**
   * Removes a closed environment: `names` and `usage` leave it out from now on, and once this has
   * resolved it does not come back, whatever happens. One at a time: removing a large file occupies
   * a thread of the pool for up to a second. With `isReusable` a new one may get its files.
   */
  drop(name: string, isReusable: boolean): Promise<void> {
    this.#going.add(name)
    const dropped = this.#dropping
      .then(() => this.#drop(name, isReusable))
      .finally(() => this.#going.delete(name))
    this.#dropping = dropped.catch(() => {})
    return dropped
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    if (this.#spares.areTooMuch) {
      this.#dropping = this.#dropping.then(() => this.#spares.giveUp())
    }
    return usageOf(this.path, this.names(), this.#use)
  }

  /** Everything has been flushed and closed; or `isClean` is false and the marker stays. */
  async close(isClean: boolean): Promise<void> {
    await this.#dropping
    using _lock = this.#lock
    if (isClean) removeMarker(this.path)
  }

  async #drop(name: string, isReusable: boolean): Promise<void> {
    this.#use.delete(name)
    if (existsSync(join(this.path, name))) {
      this.#dropCount += 1
      const grave = join(this.path, `.dropped-${name}-${this.#dropCount}`)
      await promises.rename(join(this.path, name), grave)
      await sync(this.path)
      // Whatever goes wrong with keeping it, it can be removed.
      const isKept = isReusable && (await this.#spares.keep(grave).catch(() => false))
      if (!isKept) await promises.rm(grave, { recursive: true })
    }
  }

  #dataFile(name: string): string {
    return join(this.path, name, 'data.mdb')
  }
}

/** Names of the environments in a directory but for some, sorted. */
export function environmentNames(path: string, without?: ReadonlySet<string>): string[] {
  const names: string[] = []
  for (const entry of readdirSync(path)) {
    const directory = join(path, entry)
    if (entry.startsWith('.') || without?.has(entry) === true) continue
    if (!existsSync(join(directory, 'data.mdb'))) continue
    if (!isStillborn(directory)) names.push(entry)
  }
  return names.sort()
}

/** Whether the power was cut before anything could count that was written to an environment. */
function isStillborn(directory: string): boolean {
  const file = join(directory, 'data.mdb')
  if (existsSync(join(directory, spareFile))) return true
  if (!existsSync(file) || existsSync(join(directory, bornFile))) return false
  return damageOf(file, true) !== undefined
}

/** What a file used when it was written to last. */
type KnownUse = Map<string, { readonly mtimeMs: number; readonly bytes: number }>

/** Bytes free on the device, and bytes in these environments of a directory. */
export function usageOf(
  path: string,
  names: readonly string[],
  known: KnownUse = new Map(),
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
  return { freeBytes: freeBytes(path), usedBytes }
}
