// One LMDB environment of a storage engine. It reads on the event loop, and LMDB writes in a disk
// thread.

import { assert, pin, totalBytes, unpin } from '@klamm/base'
import { type Environment, type Logger, type Put, StorageError } from '@klamm/base/env'
import { freeBytes } from '../disk/disk-files.ts'
import type { DirectCommits } from './direct-commits.ts'
import type { SharedFile } from './disk-tasks.ts'
import type { DiskThreads } from './disk-threads.ts'
import { applyCommits, encodeCommit } from './encoded-commit.ts'
import {
  close,
  type Database,
  type DatabaseSettings,
  flush,
  open,
  transact,
} from './lmdb-database.ts'
import { type LmdbFile, readError } from './lmdb-file.ts'
import type { OpenFiles } from './open-files.ts'
import type { TreeReader } from './tree-reader.ts'

/** Opens a file that is new, or has passed the checks of `LmdbFile`. Throws StorageError. */
export function openDatabase(settings: DatabaseSettings): Database {
  try {
    return open(settings)
  } catch (cause) {
    throw new StorageError('io', `opening ${settings.path} failed: ${String(cause)}`, { cause })
  }
}

/**
 * A checkpoint of this size gets its own thread, so that appends do not queue behind it. A smaller
 * one delays them less than starting that thread.
 */
const longCheckpointBytes = 2 * 1024 * 1024

/** The size limit per transaction when filling a new LMDB file; bounds LMDB's memory use. */
const transactionBytes = 8 * 1024 * 1024

/** Creates an LMDB environment with these key-value entries, and closes it. Nothing is flushed. */
export function writeDatabase(
  path: string,
  groups: Iterable<readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]>,
): void {
  const database = openDatabase({ path, use: 'unflushed' })
  const iterator = groups[Symbol.iterator]()
  let next = iterator.next()
  try {
    while (next.done !== true) {
      transact(database, () => {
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
    close(database)
  }
}

/** Whether this is one of the temporary keys that `reserve` writes. */
export function isReserveKey(key: Uint8Array): boolean {
  return key.length === 4 && key[0] === 0xff && key[1] === 0xff
}

/** A value that fills an LMDB page of its own. */
const pageValue = new Uint8Array(4_000)

/** A thread's check of a file's pages. */
export interface BackgroundCheck {
  readonly done: Promise<void>
  /** Makes `done` settle soon, with pages unchecked. */
  abandon(): void
}

export interface LmdbEnvironmentOptions {
  readonly name: string
  readonly path: string
  readonly file: LmdbFile
  /** Undefined until the first write, for a file that may only ever be read. */
  readonly database?: Database | undefined
  /** Opens the file for writing, unless damage prevents that. Undefined for a read-only engine. */
  readonly open: (() => Database | undefined) | undefined
  /** Limits open files by closing idle LMDB environments. If undefined, the file stays open. */
  readonly files?: OpenFiles | undefined
  /** Whether every storage commit is flushed to disk. */
  readonly isFlushing: boolean
  /** Whether this is an index, for whose commits no request waits. */
  readonly isDerived?: boolean | undefined
  /** Where commits and flushes run. If undefined, they run on the event loop. */
  readonly threads?: { readonly disk: DiskThreads; readonly file: SharedFile } | undefined
  /** Set if the data need not survive a reboot, so that `sync` and `close` need not flush. */
  readonly isTemporary?: boolean
  /** Runs small writes on the event loop instead of in a thread. */
  readonly direct?: DirectCommits | undefined
  readonly log: Logger
  readonly onClosed?: (() => void) | undefined
  /** Called when a write or flush has failed, and the disk is not full. */
  readonly onWriteFailed?: (() => void) | undefined
  /** Writes wait for it. */
  readonly check?: BackgroundCheck | undefined
  /** See lost-tail.ts. */
  readonly hasLostTail?: boolean
  /** For a new LMDB environment: resolves when its creation is durable. Writes wait for it. */
  readonly created?: Promise<void>
  /**
   * Called before `sync` flushes, while no storage commit is in flight. The returned function is
   * called after the flush, and `sync` waits for it.
   */
  readonly beforeFlush?: (() => () => Promise<void>) | undefined
}

/** Storage commits that share one LMDB transaction. */
interface Group extends PromiseWithResolvers<void> {
  readonly commits: Uint8Array[]
  /** The values that `commits` point to. They are pinned until the transaction has ended. */
  readonly values: Uint8Array[]
}

export class LmdbEnvironment implements Environment {
  readonly name: string
  readonly #options: LmdbEnvironmentOptions
  /** The LMDB database, while the file is open for writing. */
  #opened: Database | undefined
  /** Resolves when the disk threads have closed the file after every `suspendWrites`. */
  #suspended: Promise<unknown> | undefined
  /** The number of storage commits and flushes in flight. */
  #busyCount = 0
  /** Resolves when all storage commits so far have settled. Never rejects. */
  #settled: Promise<void> = Promise.resolve()
  /** Resolves when all calls of `sync` so far have settled. Never rejects. */
  #synced: Promise<void> = Promise.resolve()
  /** The storage commits that are being written, and those that wait for them. */
  #writing: Group | undefined
  #next: Group | undefined
  /** Set while `sync` holds back writes to call `beforeFlush`: the storage commits held so far. */
  #paused: (() => void)[] | undefined
  #commitCount = 0
  #flushedCount = 0
  /** The size of the values that were committed since the last flush began. */
  #unflushedBytes = 0
  /** Set until `check` is done. Never rejects. */
  #checking: Promise<void> | undefined
  /** What writes reject with once the check has been abandoned. */
  #abandoned: StorageError | undefined
  #failure: StorageError | undefined
  #closing: Promise<void> | undefined

  constructor(options: LmdbEnvironmentOptions) {
    this.name = options.name
    this.#options = options
    this.#opened = options.database
    options.files?.use(this)
    if (options.database !== undefined) options.files?.openedForWrites(this)
    this.#checking = options.check?.done
      .catch((error: unknown) => {
        const failure = readError(this.name, error)
        const message = `checking ${this.name} failed`
        this.#failure ??=
          failure instanceof StorageError
            ? failure
            : new StorageError('io', message, { cause: error })
      })
      .then(() => {
        this.#checking = undefined
      })
    if (options.created === undefined) return
    options.direct?.suspendUntil(options.created)
    // Every write waits for `created`, so a failure of `created` is reported by the writes.
    this.#settled = this.#busyUntil(options.created)
  }

  /** Whether a write or flush has failed. */
  get hasFailed(): boolean {
    return this.#failure !== undefined && this.#failure.code !== 'corrupt'
  }

  /** False if `ensureOpen` would throw. */
  get isOpen(): boolean {
    return this.#failure === undefined && this.#closing === undefined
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
    if (!this.suspendWrites()) return false
    this.#options.file[Symbol.dispose]()
    return true
  }

  suspendWrites(): boolean {
    if (!this.#closeIfIdle()) return false
    // There is no need to wait, because lmdb-js can safely reopen a file that a thread has open.
    this.#suspended = Promise.all([this.#suspended, this.#release()]).then(() => {})
    return true
  }

  #closeIfIdle(): boolean {
    const isBusy = this.#busyCount > 0 || this.hasUnflushedCommits
    if (isBusy || !this.isOpen) return false
    if (this.#opened !== undefined) close(this.#opened)
    this.#opened = undefined
    return true
  }

  isWritable(): boolean {
    this.ensureOpen()
    const { open, file, hasLostTail } = this.#options
    if (hasLostTail === true) {
      throw new StorageError('corrupt', `the last writes to ${this.name} are damaged`)
    }
    return open === undefined ? file.checkEnd() : this.#tryOpen() !== undefined
  }

  #tryOpen(): Database | undefined {
    this.#options.files?.use(this)
    if (this.#opened !== undefined) return this.#opened
    this.#opened = this.#options.open?.()
    if (this.#opened !== undefined) this.#options.files?.openedForWrites(this)
    return this.#opened
  }

  #use(): Database {
    const database = this.#tryOpen()
    if (database !== undefined) return database
    throw new StorageError(
      'corrupt',
      `${this.name} is damaged or read-only: it cannot be written to`,
    )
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
    this.ensureOpen()
    if (puts.length === 0) return this.#settled
    for (const { key } of puts) {
      assert(key.length >= 1 && key.length <= 64, 'a key must be 1 to 64 bytes')
    }
    const values: Uint8Array[] = []
    const commit = encodeCommit(puts, values)
    for (const value of values) this.#unflushedBytes += value.length
    this.#use()
    const paused = this.#paused
    if (paused === undefined && this.#tryDirectCommit(puts, () => this.#apply([commit]))) return
    // A disk thread reads the values by their addresses.
    for (const value of values) pin(value)
    const enqueue = (): Promise<void> => this.#enqueue(commit, values)
    await this.#awaitCommit(
      paused === undefined
        ? enqueue()
        : new Promise(resolve => paused.push(() => resolve(enqueue()))),
    )
  }

  #tryDirectCommit(puts: readonly Put[], commit: () => void): boolean {
    try {
      return this.#options.direct?.attempt(puts, commit) === true
    } catch (error) {
      throw this.fail(error)
    }
  }

  #enqueue(commit: Uint8Array, values: readonly Uint8Array[]): Promise<void> {
    this.#next ??= { commits: [], values: [], ...Promise.withResolvers() }
    const group = this.#next
    group.commits.push(commit)
    for (const value of values) group.values.push(value)
    if (this.#writing === undefined) void this.#writeGroups()
    return group.promise
  }

  /** Writes one transaction at a time, which keeps them in order whichever thread runs them. */
  async #writeGroups(): Promise<void> {
    const { threads, file } = this.#options
    for (let group = this.#next; group !== undefined; group = this.#next) {
      this.#writing = group
      this.#next = undefined
      try {
        if (this.#checking !== undefined) await this.#checking
        if (this.#failure !== undefined) throw this.#failure
        if (this.#abandoned !== undefined) throw this.#abandoned
        const isLong =
          this.#options.isDerived === true && totalBytes(group.values) >= longCheckpointBytes
        // Reads keep to this version while the thread writes the next.
        file.read(() => {})
        if (await threads?.disk.write(threads.file, group.commits, isLong)) file.changed()
        else this.#apply(group.commits)
        group.resolve()
      } catch (error) {
        group.reject(this.fail(error))
      }
      for (const value of group.values) unpin(value)
    }
    this.#writing = undefined
  }

  #apply(commits: readonly Uint8Array[]): void {
    applyCommits(this.#use(), commits)
    this.#options.file.changed()
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#read(reader => reader.get(key))
  }

  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    return this.#read(reader => reader.copy(key, from, target))
  }

  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    const entries = this.#read(reader => reader.range(from, to))
    for (;;) {
      const next = this.#read(() => entries.next())
      if (next.done === true || !visit(...next.value)) return
    }
  }

  /**
   * Reserves disk space, so that the file stays writable when the disk is full. The method writes
   * dummy values and deletes them, which leaves free pages that LMDB can reuse. Each dummy value
   * fits in one page, so LMDB uses up any existing free pages before it grows the file.
   */
  async reserve(bytes: number): Promise<void> {
    this.ensureOpen()
    assert(this.#checking === undefined, 'a derived store cannot reserve space')
    const database = this.#use()
    if (freeBytes(this.#options.path) < 2 * bytes) return
    // These dummy keys cannot collide with real data: no real key has this form.
    const keys = Array.from({ length: Math.ceil(bytes / 4_096) }, (_, i) => {
      return Uint8Array.of(0xff, 0xff, i >>> 8, i)
    })
    try {
      transact(database, () => {
        for (const key of keys) database.putSync(key, pageValue)
      })
      transact(database, () => {
        for (const key of keys) database.removeSync(key)
      })
    } catch (error) {
      throw this.fail(error)
    }
    this.#options.file.changed()
    // LMDB keeps the pages of its largest transaction in memory until the file is closed.
    await this.#release()
    if (!this.#closeIfIdle()) return
    this.#options.file[Symbol.dispose]()
    this.#use()
    this.#options.file.read(() => {})
  }

  async sync(): Promise<void> {
    this.ensureOpen()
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
    const recorded = afterFlush?.().catch((error: unknown) => Promise.reject(this.fail(error)))
    if (recorded !== undefined) this.#options.direct?.suspendUntil(recorded)
    await recorded
  }

  async #whenSettled(): Promise<void> {
    await this.#settled
    if (this.#failure !== undefined) throw this.#failure
  }

  abandonCheck(): void {
    if (this.#checking === undefined) return
    this.#abandoned ??= new StorageError('closed', `${this.name} is closed for writes`)
    this.#options.check?.abandon()
  }

  close(): Promise<void> {
    this.abandonCheck()
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    await this.#settled
    await this.#synced
    const database = this.#opened
    try {
      if (database !== undefined && !this.hasFailed && !this.#options.isFlushing)
        await this.#flush()
    } finally {
      await Promise.all([this.#suspended, this.#release()])
      if (database !== undefined) close(database)
      this.#options.file[Symbol.dispose]()
    }
    this.#options.files?.closed(this)
    this.#options.onClosed?.()
  }

  /** Closes the file in the disk threads. Resolves to whether any of them had it open. */
  async #release(): Promise<boolean> {
    const { threads } = this.#options
    return (await threads?.disk.release(threads.file)) === true
  }

  async #awaitCommit(written: Promise<unknown>): Promise<void> {
    try {
      await written
      await this.#options.created
    } catch (error) {
      throw this.fail(error)
    }
    // If an earlier storage commit failed, reject this one too, because it depends on that commit.
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Fails all later operations, because the disk state is unknown after a write or flush error. */
  fail(error: unknown): StorageError {
    const { path, name, log, onWriteFailed } = this.#options
    if (this.#failure !== undefined) return this.#failure
    // Nothing has been written.
    if (this.#abandoned !== undefined) return this.#abandoned
    log.error('an LMDB commit failed', { environment: name, cause: String(error) })
    // LMDB reports a full disk as a generic I/O error (a short write), so check the free space.
    const isFull = freeBytes(path) < fullBelowBytes
    this.#failure = new StorageError(
      isFull ? 'full' : 'io',
      isFull ? `the disk that holds ${path} is full` : `writing to ${path} failed`,
      { cause: error },
    )
    if (!isFull) onWriteFailed?.()
    return this.#failure
  }

  async #flush(): Promise<void> {
    const { threads, isTemporary, direct } = this.#options
    const database = this.#opened
    if (isTemporary === true || database === undefined) return
    const flushed = Promise.resolve(threads?.disk.flush(threads.file, this.#unflushedBytes))
    this.#unflushedBytes = 0
    direct?.suspendUntil(flushed)
    try {
      if (!(await flushed)) flush(database)
    } catch (error) {
      throw this.fail(error)
    }
  }

  #read<T>(use: (reader: TreeReader) => T): T {
    this.ensureOpen()
    this.#options.files?.use(this)
    return this.#options.file.read(use)
  }

  ensureOpen(): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#closing !== undefined) throw new StorageError('closed', `${this.name} is closed`)
  }
}

/**
 * If a write fails while fewer bytes than this are free, we assume that the disk is full. With this
 * much free space, any single write would fit.
 */
const fullBelowBytes = 16 * 1024 * 1024
