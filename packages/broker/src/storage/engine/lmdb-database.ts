// The calls into lmdb-js, for the event loop and for disk threads. No other file imports lmdb.
// Measurements and lmdb's source code show:
// - Set `safeRestore`. Otherwise, after a crash without a reboot, lmdb-js trusts unflushed pages.
//   If the disk lost its cache in the meantime, acknowledged writes would be lost.
// - Never use `useWritemap` (a full disk causes SIGBUS), `noMetaSync`, `mapAsync` or `getAsync`.
// - With `noSync`, a power cut may damage any page written since the last flush. See salvage.ts.
// - LMDB trusts every page. So it only writes, to files that were checked; see lmdb-file.ts.
// - Every asynchronous call runs in libuv's thread pool, so only synchronous ones are used.
// - Threads that open the same file share one native environment.

import { existsSync, rmSync, statfsSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { uninterrupted } from '@klamm/base/safe-worker'
import * as lmdb from 'lmdb'

export type Database = lmdb.RootDatabase<Uint8Array, Uint8Array>

export interface DatabaseSettings {
  readonly path: string
  readonly use: 'flushed' | 'unflushed'
  readonly expectedBytes?: number | undefined
}

const defaultMapBytes = 16 * 1024 * 1024

/**
 * The databases whose commits are durable only after another flush. On macOS, LMDB flushes the
 * drive before it writes the meta page, but not afterwards.
 */
const needsFlush = new WeakSet<Database>()

type Options = lmdb.RootDatabaseOptions & { readonly safeRestore: boolean }

export function open(settings: DatabaseSettings, platform = process.platform): Database {
  const { path, use, expectedBytes = defaultMapBytes } = settings
  const options: Options = {
    encoding: 'binary',
    keyEncoding: 'binary',
    maxDbs: 1,
    safeRestore: true,
    // With this option off, a storage commit resolves only after LMDB has called fdatasync, which
    // it does before it writes the meta page.
    overlappingSync: false,
    noSync: use === 'unflushed',
    // Only the initial size: LMDB grows the map automatically, at the cost of remapping.
    mapSize: Math.ceil(expectedBytes * 1.6),
  }
  using _ = uninterrupted()
  if (!existsSync(join(path, 'data.mdb'))) checkSpace(existsSync(path) ? path : dirname(path))
  if (platform === 'win32' && 'WINECONFIGDIR' in process.env) return openUnderWine(path, options)
  const database = lmdb.open<Uint8Array, Uint8Array>(path, options)
  if (platform === 'darwin' && use === 'flushed') needsFlush.add(database)
  return database
}

/** More than the lock file and the first pages of a new database need. */
const newDatabaseBytes = 64 * 1024

/** Throws ENOSPC where lmdb-js would crash the process. */
function checkSpace(directory: string): void {
  if (!existsSync(directory)) return
  const { bavail, bsize } = statfsSync(directory)
  if (bavail * bsize >= newDatabaseBytes) return
  // Root may use reserved blocks, and some file systems report no sizes.
  const probe = join(directory, '.space')
  try {
    writeFileSync(probe, new Uint8Array(newDatabaseBytes))
  } finally {
    rmSync(probe, { force: true })
  }
}

/** The size of every file under Wine, where it is sparse. A write beyond it fails. */
const wineFileBytes = 2 * 1024 ** 3

/**
 * Wine cannot map more than a file has, or extend a map, and lmdb-js crashes when it tries. So the
 * file gets its full size at once, and is mapped in parts. See
 * docs/internals/design/runtime.md#platforms.
 */
function openUnderWine(path: string, options: Options): Database {
  const inParts = { ...options, remapChunks: true }
  const file = join(path, 'data.mdb')
  if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) < wineFileBytes) {
    close(lmdb.open(path, inParts))
    truncateSync(file, wineFileBytes)
  }
  return lmdb.open(path, inParts)
}

export function close(database: Database): void {
  // There are no asynchronous writes, so this closes synchronously.
  void database.close()
  // lmdb-js's map retains 64 KiB for each database ever opened.
  const all = Reflect.get(lmdb, 'allDbs') as Map<string, Database>
  for (const [key, value] of all) if (value === database) all.delete(key)
}

/** Runs `write` in one transaction, and blocks until that has committed. */
export function transact(database: Database, write: () => void): void {
  using _ = uninterrupted()
  database.transactionSync(write)
  if (needsFlush.has(database)) nativeOf(database).sync()
}

/** Blocks until all commits are on disk. */
export function flush(database: Database): void {
  using _ = uninterrupted()
  nativeOf(database).sync()
}

/** Only lmdb-js's native environment has a flush that blocks. */
function nativeOf(database: Database): { sync(): void } {
  return Reflect.get(database, 'env')
}

/** Untyped lmdb-js internals. */
interface Addon {
  getBufferAddress(bytes: Uint8Array): number
}

const addon = Reflect.get(lmdb, 'nativeAddon') as Addon
/** Wraps a value so that lmdb-js stores it without looking at its type. */
const asBinary = Reflect.get<object, string>(lmdb, 'asBinary') as (value: object) => Uint8Array

/** The address of the first byte. It is valid in every thread for as long as `bytes` is alive. */
export function addressOf(bytes: Uint8Array): number {
  return addon.getBufferAddress(bytes)
}

/** Within a transaction, stores the `length` bytes at `address`; see `addressOf`. */
export function putFrom(
  database: Database,
  key: Uint8Array,
  address: number,
  length: number,
): void {
  // These are the fields of a value from which lmdb-js computes the pointer that it gives to LMDB.
  const value = { buffer: { address }, byteOffset: 0, length }
  database.putSync(key, asBinary(value))
}
