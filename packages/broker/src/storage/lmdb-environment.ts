// One LMDB environment. The only file that imports lmdb.
//
// What lmdb-js must be told, and must not (each learned from a measurement or from its source):
// - `safeRestore`: otherwise an unclean start trusts pages that were never flushed as long as the
//   boot id is the same, and loses acknowledged keys when the device lost its cache meanwhile.
// - never `useWritemap`: a full disk is then a SIGBUS; never `noMetaSync`, `mapAsync`, `getAsync`.
// - with `noSync` a power cut may tear any page that was written since the last flush: salvage.ts.
// - LMDB detects no corruption: checksums and presence checks are the business of the stores.
//
// Flushes, and commits but those of direct-commits.ts, share libuv's thread pool with file deletion
// and DNS, a thread per environment: set UV_THREADPOOL_SIZE to 8 or more before the start.

import { assert, concatBytes, fillFrom } from '@klamm/base'
import {
  type Environment,
  type EnvironmentOptions,
  type Logger,
  type Put,
  StorageError,
} from '@klamm/base/env'
import * as lmdb from 'lmdb'
import type { DirectCommits } from './direct-commits.ts'
import { freeBytes } from './disk-files.ts'

type Database = lmdb.RootDatabase<Uint8Array, Uint8Array>

const defaultMapBytes = 16 * 1024 * 1024

export function openDatabase(
  path: string,
  { expectedBytes }: EnvironmentOptions,
  use: 'flushed' | 'unflushed' | 'readOnly',
): Database {
  const options: lmdb.RootDatabaseOptions & { readonly safeRestore: boolean } = {
    encoding: 'binary',
    keyEncoding: 'binary',
    maxDbs: 1,
    safeRestore: true,
    // A commit then resolves only after fdatasync, and the meta page is written after that.
    overlappingSync: false,
    noSync: use === 'unflushed',
    readOnly: use === 'readOnly',
    // Otherwise lmdb-js wraps all writes of a turn into one more batch, and drops its promise: when
    // the commit fails, that is a rejection which nobody can take.
    eventTurnBatching: false,
    // Not a limit: LMDB grows the map by itself, at the price of mapping it anew.
    mapSize: Math.ceil((expectedBytes ?? defaultMapBytes) * 1.6),
  }
  try {
    return lmdb.open<Uint8Array, Uint8Array>(path, options)
  } catch (error) {
    throw readError(`opening ${path} failed`, error)
  }
}

/** Bounds the pages that LMDB holds in memory while it fills a new environment. */
const transactionBytes = 8 * 1024 * 1024

/** Creates an environment with these values, and closes it. Nothing is flushed. */
export function writeDatabase(
  path: string,
  groups: Iterable<readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]>,
): void {
  const database = openDatabase(path, {}, 'unflushed')
  const iterator = groups[Symbol.iterator]()
  let next = iterator.next()
  try {
    while (next.done !== true) {
      database.transactionSync(() => {
        for (
          let bytes = 0;
          next.done !== true && bytes < transactionBytes;
          next = iterator.next()
        ) {
          for (const { key, value } of next.value) {
            database.putSync(key, value)
            bytes += value.length
          }
        }
      })
    }
  } finally {
    // Without asynchronous writes it is closed when this returns.
    void database.close()
    forget(database)
  }
}

/** Whether this is one of the keys that `reserve` writes and removes again. */
export function isReserveKey(key: Uint8Array): boolean {
  return key.length === 4 && key[0] === 0xff && key[1] === 0xff
}

/** A value that fills a page of its own. */
const pageValue = new Uint8Array(4_000)

function readError(what: string, cause: unknown): StorageError {
  const isDamaged = /MDB_(INVALID|CORRUPTED|PAGE_NOTFOUND|VERSION_MISMATCH)/.test(String(cause))
  return new StorageError(isDamaged ? 'corrupt' : 'io', `${what}: ${String(cause)}`, { cause })
}

export interface LmdbEnvironmentOptions {
  readonly name: string
  readonly path: string
  readonly database: Database
  /** Whether a commit flushes by itself. */
  readonly isFlushing: boolean
  /** Undefined: all commits are made by the pool. */
  readonly direct?: DirectCommits | undefined
  readonly log: Logger
  readonly onClosed: () => void
  /** A new environment: resolves when it is durable, before any commit counts. */
  readonly born?: Promise<void>
  /**
   * Called before `sync` flushes, while no commit is in flight. What it returns is called after the
   * flush, and `sync` waits for that.
   */
  readonly beforeFlush?: (() => () => Promise<void>) | undefined
}

export class LmdbEnvironment implements Environment {
  readonly name: string
  readonly #options: LmdbEnvironmentOptions
  readonly #database: Database
  /** Settles, never rejects, when all commits so far have. */
  #settled: Promise<void> = Promise.resolve()
  /** Settles, never rejects, when all calls of `sync` so far have ended. */
  #synced: Promise<void> = Promise.resolve()
  /** Commits that wait for `beforeFlush`; undefined: none has to. */
  #paused: (() => void)[] | undefined
  #commitCount = 0
  #flushedCount = 0
  #failure: StorageError | undefined
  #closing: Promise<void> | undefined

  constructor(options: LmdbEnvironmentOptions) {
    this.name = options.name
    this.#options = options
    this.#database = options.database
    if (options.born === undefined) return
    options.direct?.notBefore(options.born)
    // A failure is reported by the commits, which all wait for it.
    this.#settled = options.born.catch(() => {})
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  get hasUnflushedCommits(): boolean {
    return !this.#options.isFlushing && this.#flushedCount < this.#commitCount
  }

  commit(puts: readonly Put[]): Promise<void> {
    this.#commitCount += 1
    const outcome = this.#commit(puts)
    this.#options.direct?.notBefore(outcome)
    this.#settled = outcome.catch(() => {})
    return outcome
  }

  async #commit(puts: readonly Put[]): Promise<void> {
    this.#refuse()
    if (puts.length === 0) return this.#settled
    for (const { key } of puts) {
      assert(key.length >= 1 && key.length <= 64, 'a key has 1 to 64 bytes')
    }
    const database = this.#database
    const write = (): void => {
      for (const { key, value } of puts) {
        if (value === null) void database.remove(key)
        else void database.put(key, value instanceof Uint8Array ? value : concatBytes(value))
      }
    }
    const paused = this.#paused
    if (paused !== undefined) {
      await this.#outcome(
        new Promise(resolve =>
          paused.push(() => resolve(Promise.try(() => database.batch(write)))),
        ),
      )
      return
    }
    if (this.#isMadeAtOnce(puts, write)) return
    // A batch is atomic; the writer may join several batches to one transaction.
    await this.#outcome(database.batch(write))
  }

  #isMadeAtOnce(puts: readonly Put[], write: () => void): boolean {
    const { direct } = this.#options
    if (direct === undefined) return false
    try {
      return direct.attempt(puts, () => this.#database.transactionSync(write))
    } catch (error) {
      throw this.#fail(error)
    }
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#peek(key)?.slice()
  }

  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    this.#refuse()
    // Mostly all of a value is wanted.
    if (from === 0 && this.#read(() => copyWhole(this.#database, key, target))) return true
    return fillFrom(this.#peek(key), from, target)
  }

  #peek(key: Uint8Array): Uint8Array | undefined {
    this.#refuse()
    const found = this.#read(() => this.#database.getBinaryFast(key))
    // A buffer that all environments of the thread share. Its `length` is that of the value, its
    // `byteLength` is not.
    return found && new Uint8Array(found.buffer, found.byteOffset, found.length)
  }

  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    this.#refuse()
    const range = this.#database.getRange({
      ...(from === undefined ? {} : { start: from }),
      ...(to === undefined ? {} : { end: to }),
    })
    const entries = this.#read(() => range[Symbol.iterator]())
    try {
      for (;;) {
        const next = this.#read(() => entries.next())
        if (next.done === true || !visit(next.value.key, next.value.value)) return
      }
    } finally {
      // An iterator that is left open keeps its cursor, and that pins pages.
      entries.return?.()
    }
  }

  /**
   * LMDB uses the pages again that a deletion has left: a file that has some can be written to when
   * the disk is full. They are taken one by one, so that those are taken that are free already.
   */
  reserve(bytes: number): void {
    this.#refuse()
    const database = this.#database
    if (freeBytes(this.#options.path) < 2 * bytes) return
    // Nobody else has such keys.
    const keys = Array.from({ length: Math.ceil(bytes / 4_096) }, (_, i) => {
      return Uint8Array.of(0xff, 0xff, i >>> 8, i)
    })
    try {
      database.transactionSync(() => {
        for (const key of keys) database.putSync(key, pageValue)
      })
      database.transactionSync(() => {
        for (const key of keys) database.removeSync(key)
      })
    } catch (error) {
      throw this.#fail(error)
    }
  }

  async sync(): Promise<void> {
    this.#refuse()
    if (this.#options.isFlushing) await this.#whenSettled()
    else {
      // One after the other: each pauses commits, and what they record must not go back.
      const synced = this.#synced.then(() => this.#sync())
      this.#synced = synced.catch(() => {})
      await synced
    }
  }

  async #sync(): Promise<void> {
    const count = this.#commitCount
    const { beforeFlush } = this.#options
    const paused: (() => void)[] = []
    if (beforeFlush !== undefined) this.#paused = paused
    let afterFlush: (() => Promise<void>) | undefined
    try {
      await this.#whenSettled()
      afterFlush = beforeFlush?.()
    } finally {
      this.#paused = undefined
      for (const resume of paused) resume()
    }
    await this.#flush()
    this.#flushedCount = count
    const recorded = afterFlush?.().catch((error: unknown) => Promise.reject(this.#fail(error)))
    if (recorded !== undefined) this.#options.direct?.notBefore(recorded)
    await recorded
  }

  async #whenSettled(): Promise<void> {
    await this.#settled
    if (this.#failure !== undefined) throw this.#failure
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    await this.#settled
    // A flush in a pool thread must not lose the environment under its feet.
    await this.#synced
    // After a failure LMDB may hold its writer lock for ever: the handle is left to the end of the
    // process, which is near.
    if (this.#failure === undefined) {
      try {
        if (!this.#options.isFlushing) await this.#flush()
        await this.#database.close()
      } finally {
        forget(this.#database)
      }
    }
    this.#options.onClosed()
  }

  async #outcome(written: Promise<unknown>): Promise<void> {
    try {
      await written
      await this.#options.born
    } catch (error) {
      throw this.#fail(error)
    }
    // An earlier commit failed, and this one rests on it.
    if (this.#failure !== undefined) throw this.#failure
  }

  /**
   * After a failed write or flush nothing is known of what the disk holds: nothing is tried again.
   */
  #fail(error: unknown): StorageError {
    const { path, name, log } = this.#options
    // lmdb-js rejects a second promise with what LMDB said. Nobody else takes it, and a rejection
    // that nobody takes ends the process before the broker could say why.
    if (error instanceof Error && 'commitError' in error) {
      Promise.resolve(error.commitError).catch((cause: unknown) =>
        log.error('a commit failed', { environment: name, cause: String(cause) }),
      )
    }
    // LMDB reports a full disk as an I/O error: a short write.
    const isFull = freeBytes(path) < fullBelowBytes
    this.#failure ??= new StorageError(
      isFull ? 'full' : 'io',
      isFull ? `the disk of ${path} is full` : `writing to ${path} failed`,
      { cause: error },
    )
    return this.#failure
  }

  async #flush(): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    nativeOf(this.#database).sync(error => (error ? reject(error) : resolve()))
    this.#options.direct?.notBefore(promise)
    try {
      await promise
    } catch (error) {
      throw this.#fail(error)
    }
  }

  #read<T>(read: () => T): T {
    try {
      return read()
    } catch (error) {
      throw readError(`reading ${this.#options.path} failed`, error)
    }
  }

  #refuse(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#closing !== undefined) throw new StorageError('closed', `${this.name} is closed`)
  }
}

/** Less free space than the largest commit means that it was the disk that had no room. */
const fullBelowBytes = 16 * 1024 * 1024

interface NativeEnvironment {
  sync(done: (error: Error | undefined) => void): void
}

/** lmdb-js has no public way to force a flush; its `sync` swallows the error unless asked thus. */
function nativeOf(database: Database): NativeEnvironment {
  const native: unknown = Reflect.get(database, 'env')
  assert(isNative(native), 'this version of lmdb-js has the native environment in `env`')
  return native
}

function isNative(value: unknown): value is NativeEnvironment {
  return typeof value === 'object' && value !== null && 'sync' in value
}

/** What lmdb-js has beyond its types, for the place to which it copies what is read. */
interface Addon {
  setGlobalBuffer(target: Uint8Array): void
}
interface Growing {
  _allocateGetBuffer(bytes: number): void
}

const addon = Reflect.get(lmdb, 'nativeAddon') as Addon
/** Keeps alive what the native code points to, even if no buffer can be had in its place. */
const lent: Uint8Array[] = []

/**
 * Whether the value has the length of `target`, and is in there now. For this one call `target`
 * stands in for the buffer of lmdb-js, which saves a copy (decision 20); the native code writes
 * nothing that does not fit. Where lmdb-js does not return its buffer, it is given a new one.
 */
function copyWhole(database: Database, key: Uint8Array, target: Uint8Array): boolean {
  if (target.length > maxDirectBytes) return false
  let own: Uint8Array | undefined
  lent.push(target)
  addon.setGlobalBuffer(target)
  try {
    own = database.getBinaryFast(key)
    return own?.length === target.length
  } finally {
    if (own !== undefined && 'isGlobal' in own) addon.setGlobalBuffer(own)
    else (database as Database & Growing)._allocateGetBuffer(maxDirectBytes)
    lent.pop()
  }
}

/** Less than that buffer holds: a larger value makes lmdb-js take a new one and read once more. */
const maxDirectBytes = 8 * 1024 * 1024

/** lmdb-js keeps every database it ever opened in a map, 64 KiB of buffers each. */
function forget(database: Database): void {
  const all: unknown = Reflect.get(lmdb, 'allDbs')
  assert(all instanceof Map, 'this version of lmdb-js lists its databases in `allDbs`')
  for (const [key, value] of all) if (value === database) all.delete(key)
}
