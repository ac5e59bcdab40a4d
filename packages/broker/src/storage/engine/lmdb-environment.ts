// Wraps one LMDB environment. No other file imports lmdb. Measurements and lmdb's source code show:
// - Set `safeRestore`. Otherwise, after a crash without a reboot, lmdb-js trusts unflushed pages.
//   If the disk lost its cache in the meantime, acknowledged writes would be lost.
// - Never use `useWritemap` (a full disk causes SIGBUS), `noMetaSync`, `mapAsync` or `getAsync`.
// - With `noSync`, a power cut may damage any page written since the last flush. See salvage.ts.
// - LMDB does not detect corruption. Callers must verify checksums and detect missing keys.
// An environment occupies one libuv pool thread while it flushes or commits asynchronously. File
// deletion and DNS need the same pool, so set UV_THREADPOOL_SIZE to 8 or more before starting.

import { assert, concatBytes, fillFrom } from '@klamm/base'
import {
  type Environment,
  type EnvironmentOptions,
  type Logger,
  type Put,
  StorageError,
} from '@klamm/base/env'
import * as lmdb from 'lmdb'
import { freeBytes } from '../disk/disk-files.ts'
import type { DirectCommits } from './direct-commits.ts'
import type { OpenFiles } from './open-files.ts'

type Database = lmdb.RootDatabase<Uint8Array, Uint8Array>

// On macOS, a process may have at most ten threads that can run LMDB commits, including libuv's
// pool threads and the threads that run brokers. The reason is that each running commit holds a
// System V semaphore with SEM_UNDO, and macOS allows a process only ten such semaphores.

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
    // With this option off, a storage commit resolves only after LMDB has called fdatasync, which
    // it does before it writes the meta page.
    overlappingSync: false,
    noSync: use === 'unflushed',
    readOnly: use === 'readOnly',
    // If this were on, lmdb-js would wrap all writes of an event loop iteration in another batch
    // and discard that batch's promise, so a failed write would cause an unhandled rejection.
    eventTurnBatching: false,
    // Only the initial size: LMDB grows the map automatically, at the cost of remapping.
    mapSize: Math.ceil((expectedBytes ?? defaultMapBytes) * 1.6),
  }
  try {
    return lmdb.open<Uint8Array, Uint8Array>(path, options)
  } catch (error) {
    throw readError(`opening ${path} failed`, error)
  }
}

/** The size limit per transaction when filling a new LMDB file; bounds LMDB's memory use. */
const transactionBytes = 8 * 1024 * 1024

/** Creates an LMDB environment with these key-value entries, and closes it. Nothing is flushed. */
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
    // There are no asynchronous writes, so this closes synchronously.
    void database.close()
    unregisterDatabase(database)
  }
}

/** Whether this is one of the temporary keys that `reserve` writes. */
export function isReserveKey(key: Uint8Array): boolean {
  return key.length === 4 && key[0] === 0xff && key[1] === 0xff
}

/** A value that fills an LMDB page of its own. */
const pageValue = new Uint8Array(4_000)

function readError(what: string, cause: unknown): StorageError {
  const isDamaged = /MDB_(INVALID|CORRUPTED|PAGE_NOTFOUND|VERSION_MISMATCH)/.test(String(cause))
  return new StorageError(isDamaged ? 'corrupt' : 'io', `${what}: ${String(cause)}`, { cause })
}

export interface LmdbEnvironmentOptions {
  readonly name: string
  readonly path: string
  readonly database: Database
  /** Opens the LMDB file again after `suspend` has closed it. */
  readonly reopen: () => Database
  /** Limits open files by closing idle LMDB environments. If undefined, the file stays open. */
  readonly files?: OpenFiles | undefined
  /** Whether every storage commit is flushed to disk. */
  readonly isFlushing: boolean
  /** Runs small writes on the event loop. If undefined, all writes use the thread pool. */
  readonly direct?: DirectCommits | undefined
  readonly log: Logger
  readonly onClosed: () => void
  /** For a new LMDB environment: resolves when its creation is durable. Writes wait for it. */
  readonly created?: Promise<void>
  /**
   * Called before `sync` flushes, while no storage commit is in flight. The returned function is
   * called after the flush, and `sync` waits for it.
   */
  readonly beforeFlush?: (() => () => Promise<void>) | undefined
}

export class LmdbEnvironment implements Environment {
  readonly name: string
  readonly #options: LmdbEnvironmentOptions
  /** The open LMDB database, or undefined while its file is closed by `suspend`. */
  #opened: Database | undefined
  /** Resolves when every `close` call that `suspend` started has completed. */
  #suspended: Promise<unknown> | undefined
  /** The number of storage commits and flushes in flight. */
  #busyCount = 0
  /** Resolves when all storage commits so far have settled. Never rejects. */
  #settled: Promise<void> = Promise.resolve()
  /** Resolves when all calls of `sync` so far have settled. Never rejects. */
  #synced: Promise<void> = Promise.resolve()
  /** Callbacks that resume writes. Set only while `sync` pauses writes to call `beforeFlush`. */
  #paused: (() => void)[] | undefined
  #commitCount = 0
  #flushedCount = 0
  #failure: StorageError | undefined
  #closing: Promise<void> | undefined

  constructor(options: LmdbEnvironmentOptions) {
    this.name = options.name
    this.#options = options
    this.#opened = options.database
    options.files?.used(this)
    if (options.created === undefined) return
    options.direct?.suspendUntil(options.created)
    // Every write waits for `created`, so a failure of `created` is reported by the writes.
    this.#settled = this.#busyUntil(options.created)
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
    this.#options.direct?.suspendUntil(outcome)
    this.#settled = this.#busyUntil(outcome)
    return outcome
  }

  suspend(): boolean {
    const database = this.#opened
    const isBusy = this.#busyCount > 0 || this.hasUnflushedCommits || this.#closing !== undefined
    if (database === undefined || isBusy || this.hasFailed) return false
    this.#opened = undefined
    unregisterDatabase(database)
    // The close can take a few microtasks. There is no need to wait, because lmdb-js can safely
    // reopen a file that is still closing.
    this.#suspended = Promise.allSettled([this.#suspended, database.close()]).then(() => {})
    return true
  }

  #use(): Database {
    const { files, reopen } = this.#options
    if (this.#opened === undefined) {
      files?.makeRoom()
      this.#opened = reopen()
    }
    files?.used(this)
    return this.#opened
  }

  /** Marks this LMDB environment busy until `work` settles. The returned promise never rejects. */
  #busyUntil(work: Promise<void>): Promise<void> {
    this.#busyCount += 1
    const done = (): void => {
      this.#busyCount -= 1
    }
    return work.then(done, done)
  }

  async #commit(puts: readonly Put[]): Promise<void> {
    this.#ensureOpen()
    if (puts.length === 0) return this.#settled
    for (const { key } of puts) {
      assert(key.length >= 1 && key.length <= 64, 'a key must be 1 to 64 bytes')
    }
    const database = this.#use()
    const write = (): void => {
      for (const { key, value } of puts) {
        if (value === null) void database.remove(key)
        else void database.put(key, value instanceof Uint8Array ? value : concatBytes(value))
      }
    }
    const paused = this.#paused
    if (paused !== undefined) {
      await this.#awaitCommit(
        new Promise(resolve =>
          paused.push(() => resolve(Promise.try(() => database.batch(write)))),
        ),
      )
      return
    }
    if (this.#tryDirectCommit(puts, write)) return
    // An lmdb-js write batch is atomic; LMDB's writer may combine several into one transaction.
    await this.#awaitCommit(database.batch(write))
  }

  #tryDirectCommit(puts: readonly Put[], write: () => void): boolean {
    const { direct } = this.#options
    if (direct === undefined) return false
    try {
      return direct.attempt(puts, () => this.#use().transactionSync(write))
    } catch (error) {
      throw this.#fail(error)
    }
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#peek(key)?.slice()
  }

  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    this.#ensureOpen()
    // Fast path: most reads cover a whole LMDB value.
    if (from === 0 && this.#read(() => copyWhole(this.#use(), key, target))) return true
    return fillFrom(this.#peek(key), from, target)
  }

  #peek(key: Uint8Array): Uint8Array | undefined {
    this.#ensureOpen()
    const found = this.#read(() => this.#use().getBinaryFast(key))
    // lmdb-js reads into one large buffer that the whole thread shares, and overrides `length` with
    // the size of the value. `byteLength` is not overridden, so return an exact view.
    return found && new Uint8Array(found.buffer, found.byteOffset, found.length)
  }

  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    this.#ensureOpen()
    const range = this.#use().getRange({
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
      // An iterator that is left open holds an LMDB cursor, which prevents pages from being reused.
      entries.return?.()
    }
  }

  /**
   * Reserves disk space, so that the file stays writable when the disk is full. The method writes
   * dummy values and deletes them, which leaves free pages that LMDB can reuse. Each dummy value
   * fits in one page, so LMDB uses up any existing free pages before it grows the file.
   */
  reserve(bytes: number): void {
    this.#ensureOpen()
    const database = this.#use()
    if (freeBytes(this.#options.path) < 2 * bytes) return
    // These dummy keys cannot collide with real data: no real key has this form.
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
    this.#ensureOpen()
    if (this.#options.isFlushing) await this.#whenSettled()
    else {
      // Run one sync at a time: each pauses writes, and the flushed position must never decrease.
      const synced = this.#synced.then(() => this.#sync())
      this.#synced = this.#busyUntil(synced)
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
    if (recorded !== undefined) this.#options.direct?.suspendUntil(recorded)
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
    // The LMDB environment must not be closed while a pool thread is flushing it.
    await this.#synced
    // After a failure LMDB may never release its writer lock, so the database is not closed.
    // Leaking the handle is harmless because the process is about to exit.
    const database = this.#opened
    if (this.#failure === undefined && database !== undefined) {
      try {
        if (!this.#options.isFlushing) await this.#flush()
        await database.close()
      } finally {
        unregisterDatabase(database)
      }
    }
    await this.#suspended
    this.#options.files?.closed(this)
    this.#options.onClosed()
  }

  async #awaitCommit(written: Promise<unknown>): Promise<void> {
    try {
      await written
      await this.#options.created
    } catch (error) {
      throw this.#fail(error)
    }
    // If an earlier storage commit failed, reject this one too, because it depends on that commit.
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Fails all later operations, because the disk state is unknown after a write or flush error. */
  #fail(error: unknown): StorageError {
    const { path, name, log } = this.#options
    // lmdb-js reports the underlying LMDB error by rejecting the promise `error.commitError`. An
    // unhandled rejection would end the process before the broker could log the cause.
    if (error instanceof Error && 'commitError' in error) {
      Promise.resolve(error.commitError).catch((cause: unknown) =>
        log.error('an LMDB commit failed', { environment: name, cause: String(cause) }),
      )
    }
    // LMDB reports a full disk as a generic I/O error (a short write), so check the free space.
    const isFull = freeBytes(path) < fullBelowBytes
    this.#failure ??= new StorageError(
      isFull ? 'full' : 'io',
      isFull ? `the disk that holds ${path} is full` : `writing to ${path} failed`,
      { cause: error },
    )
    return this.#failure
  }

  async #flush(): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    nativeOf(this.#use()).sync(error => (error ? reject(error) : resolve()))
    this.#options.direct?.suspendUntil(promise)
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
      if (error instanceof StorageError) throw error
      throw readError(`reading ${this.#options.path} failed`, error)
    }
  }

  #ensureOpen(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#closing !== undefined) throw new StorageError('closed', `${this.name} is closed`)
  }
}

/**
 * If a write fails while fewer bytes than this are free, we assume that the disk is full. With this
 * much free space, any single write would fit.
 */
const fullBelowBytes = 16 * 1024 * 1024

interface NativeEnvironment {
  sync(done: (error: Error | undefined) => void): void
}

/**
 * Returns the native LMDB environment. lmdb-js has no public way to force a flush, and only the
 * native `sync` reports errors.
 */
function nativeOf(database: Database): NativeEnvironment {
  const native: unknown = Reflect.get(database, 'env')
  assert(isNative(native), 'lmdb-js must expose the native environment as `env`')
  return native
}

function isNative(value: unknown): value is NativeEnvironment {
  return typeof value === 'object' && value !== null && 'sync' in value
}

/** Untyped lmdb-js internals that set the buffer into which values are read. */
interface Addon {
  setGlobalBuffer(target: Uint8Array): void
}
interface ReadBufferAllocator {
  _allocateGetBuffer(bytes: number): void
}

const addon = Reflect.get(lmdb, 'nativeAddon') as Addon
/**
 * While `copyWhole` reads, lmdb-js's native code points to the caller's buffer. This list prevents
 * garbage collection of that buffer. If the pointer cannot be reset, the buffer stays listed.
 */
const pinnedBuffers: Uint8Array[] = []

/**
 * Reads an LMDB value into `target`. Returns true if the value is exactly as long as `target`. To
 * avoid copying the value twice, `target` temporarily replaces lmdb-js's global read buffer. The
 * native code never writes past the end of `target`. The read normally returns the original global
 * buffer, which is then put back. If the read does not, lmdb-js gets a new global buffer. See
 * docs/decisions/0020-checksums-on-read.md.
 */
function copyWhole(database: Database, key: Uint8Array, target: Uint8Array): boolean {
  if (target.length > maxDirectBytes) return false
  let own: Uint8Array | undefined
  pinnedBuffers.push(target)
  addon.setGlobalBuffer(target)
  try {
    own = database.getBinaryFast(key)
    return own?.length === target.length
  } finally {
    if (own !== undefined && 'isGlobal' in own) addon.setGlobalBuffer(own)
    else (database as Database & ReadBufferAllocator)._allocateGetBuffer(maxDirectBytes)
    pinnedBuffers.pop()
  }
}

/**
 * The largest value that is read straight into the caller's buffer. Must be below the size of
 * lmdb-js's global read buffer: a larger value makes lmdb-js reallocate and read again.
 */
const maxDirectBytes = 8 * 1024 * 1024

/** Removes a database from lmdb-js's map, which retains 64 KiB for each database ever opened. */
function unregisterDatabase(database: Database): void {
  const all: unknown = Reflect.get(lmdb, 'allDbs')
  assert(all instanceof Map, 'lmdb-js must list its databases in `allDbs`')
  for (const [key, value] of all) if (value === database) all.delete(key)
}
