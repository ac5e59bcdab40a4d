// The files around the LMDB environments of one data directory: who has it open, which environments
// there are, and whether a restart of the operating system may have torn them.
//
//   <directory>/.klamm.lock        locked while the directory is open
//   <directory>/.lock              names the process that has it open
//   <directory>/.unsynced          there are writes that were never flushed; see DataDirectory
//   <directory>/<name>/data.mdb    one environment
//   <directory>/<name>/born        its file is known to be whole; see `syncNew`
//   <directory>/.dropped-<name>-1  one that is being removed
//   <directory>/.spare-1           files for a new one; see SpareFiles

import {
  existsSync,
  mkdirSync,
  promises,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import type { Durability } from '@klamm/base/env'
import { currentBootId, isObject, lock, parse } from './directory-lock.ts'
import { freeBytes, sync, syncFile } from './disk-files.ts'
import { damageOf, usedBytesOf } from './lmdb-file.ts'
import { bornFile, SpareFiles, spareFile } from './spare-files.ts'

interface Unsynced {
  /** The run of the operating system in which there are unflushed writes; none after a close. */
  readonly bootId?: string
  /** Environments that an earlier restart of the OS may have torn, until they are dropped. */
  readonly suspects: readonly string[]
}

/**
 * A data directory, held exclusively.
 *
 * Without flushes a power cut does not cost the tail of an LMDB environment but all of it: pages
 * reach the disk in any order, and reading a torn tree can end in a signal. So a marker says, while
 * the directory is open, that there are unflushed writes, and in which run of the OS. When it is
 * found in another run, no environment may be opened any more: all are `suspects` until dropped.
 */
export class DataDirectory {
  readonly path: string
  readonly #bootId: string
  readonly #durability: Durability
  readonly #lock: Disposable
  readonly #spares: SpareFiles
  readonly #use: KnownUse = new Map()
  #suspects: readonly string[]
  #dropCount = 0
  /** Being removed by a thread of the pool: whoever looks at their files may find them gone. */
  readonly #going = new Set<string>()
  #dropping: Promise<void> = Promise.resolve()

  /** Makes the directory if need be. Throws StorageError `inUse` when somebody has it open. */
  constructor(path: string, durability: Durability, bootId = currentBootId()) {
    this.path = path
    this.#bootId = bootId
    this.#durability = durability
    mkdirSync(path, { recursive: true })
    this.#lock = lock(path, bootId)
    try {
      this.#clearAway()
      this.#spares = new SpareFiles(path)
      this.#suspects = this.#judge()
      this.#mark(durability === 'os' ? bootId : undefined)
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

  /** Environments that must not be opened, only dropped. */
  get suspects(): readonly string[] {
    return this.#suspects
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
    if (isClean) this.#mark(undefined)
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
    if (!this.#suspects.includes(name)) return
    this.#suspects = this.#suspects.filter(suspect => suspect !== name)
    this.#mark(this.#durability === 'os' ? this.#bootId : undefined)
  }

  /** Which environments cannot be trusted, from what the last owner left. */
  #judge(): readonly string[] {
    const { suspects, hasUnflushed } = suspectsIn(this.path, this.#bootId)
    // From now on each flush covers a whole file, but only files that are written to again, so the
    // others are flushed here.
    if (hasUnflushed && this.#durability === 'fsync') {
      for (const name of this.names()) this.syncData(name)
    }
    return suspects
  }

  /** Says whether there may be unflushed writes from now on. Durable when it returns. */
  #mark(bootId: string | undefined): void {
    const path = join(this.path, '.unsynced')
    if (bootId === undefined && this.#suspects.length === 0) {
      if (!existsSync(path)) return
      rmSync(path)
    } else {
      const marker: Unsynced = {
        suspects: this.#suspects,
        ...(bootId === undefined ? {} : { bootId }),
      }
      writeFileSync(`${path}.new`, JSON.stringify(marker))
      syncFile(`${path}.new`)
      renameSync(`${path}.new`, path)
    }
    syncFile(this.path)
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

/**
 * Environments that the last owner of a directory left in a state that nobody knows. With
 * `hasUnflushed` the page cache of this run of the OS has something that the disk may not have.
 */
export function suspectsIn(
  path: string,
  bootId = currentBootId(),
): { readonly suspects: readonly string[]; readonly hasUnflushed: boolean } {
  const names = environmentNames(path)
  const left = readMarker(join(path, '.unsynced'))
  if (left === undefined) return { suspects: [], hasUnflushed: false }
  const suspects = names.filter(name => left.suspects.includes(name))
  if (left.bootId === undefined) return { suspects, hasUnflushed: false }
  if (left.bootId !== bootId) return { suspects: names, hasUnflushed: false }
  return { suspects, hasUnflushed: true }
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

function readMarker(path: string): Unsynced | undefined {
  if (!existsSync(path)) return undefined
  const value: unknown = parse(readFileSync(path, 'utf8'))
  const marker = isObject(value) ? value : {}
  const suspects = Array.isArray(marker.suspects) ? marker.suspects.map(String) : []
  const bootId = marker.bootId
  // A marker that cannot be read says at least that there was one: of an unknown run.
  if (!isObject(value)) return { suspects, bootId: 'unreadable' }
  return typeof bootId === 'string' ? { suspects, bootId } : { suspects }
}
