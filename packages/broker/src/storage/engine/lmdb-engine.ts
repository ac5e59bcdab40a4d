// The on-disk storage engine. It opens a separate LMDB environment for each database name.

import { assert } from '@klamm/base'
import {
  type Clock,
  type Durability,
  type Environment,
  type EnvironmentOptions,
  flushesEachCommit,
  type Logger,
  type StorageEngine,
  StorageError,
  silentLogger,
} from '@klamm/base/env'
import { nodeClock, systemCode } from '@klamm/base/node'
import { deviceBytes, freeBytes } from '../disk/disk-files.ts'
import { checkExisting } from './check-existing.ts'
import { DataDirectory } from './data-directory.ts'
import { afterShortage, blockDuringShortage, hasDescriptors } from './descriptors.ts'
import { DirectCommits } from './direct-commits.ts'
import { sharedFile } from './disk-tasks.ts'
import { DiskThreads } from './disk-threads.ts'
import { readJournals } from './journal-records.ts'
import { JournaledEnvironment } from './journaled-environment.ts'
import { type JournalSizes, Journals } from './journals.ts'
import { LmdbEnvironment, openDatabase } from './lmdb-environment.ts'
import { LmdbFile } from './lmdb-file.ts'
import { LmdbReads } from './lmdb-reads.ts'
import { hasLostTail } from './lost-tail.ts'
import { OpenFiles } from './open-files.ts'
import type { FlushPoint } from './unsynced-marker.ts'

export interface LmdbEngineOptions {
  readonly directory: string
  /**
   * With 'memory', the files must survive a process crash but need not survive a reboot. Nothing is
   * flushed then, and commits run on the event loop.
   */
  readonly durability: Durability
  readonly log?: Logger
  /** Set if no application shares the event loop, which may then wait for a file descriptor. */
  readonly ownsThread?: boolean
  /** Overrides the boot id of the operating system; for tests. */
  readonly bootId?: string
  /** The maximum number of append-only LMDB environments that are open at once; for tests. */
  readonly maxOpenFiles?: number
  /** For tests. */
  readonly journalSizes?: JournalSizes
  /** The clock used to measure how long storage commits take; for tests. */
  readonly clock?: Pick<Clock, 'monotonicMs'>
}

/**
 * Free disk space is checked before every write. While at least `ampleFreeBytes` are free, the
 * result is cached for `freeBytesCacheMs`. No disk can fill that much space so quickly.
 */
const ampleFreeBytes = 1024 ** 3
const freeBytesCacheMs = 50

/** Opens a storage engine on a data directory. Only one engine at a time can use a directory. */
export function openLmdbEngine(options: LmdbEngineOptions): StorageEngine {
  return new Engine(options)
}

class Engine implements StorageEngine {
  readonly durability: Durability
  readonly deviceBytes: number | undefined
  readonly reads: LmdbReads
  readonly #directory: DataDirectory
  readonly #disk: DiskThreads
  readonly #log: Logger
  /** Never blocks an application's thread, which is the one that could close its files. */
  readonly #outlastShortage: () => boolean
  readonly #direct: DirectCommits | undefined
  readonly #files: OpenFiles
  readonly #journals: Journals
  readonly #open = new Map<string, LmdbEnvironment | JournaledEnvironment>()
  /**
   * The names of closed LMDB environments whose files may be reused for a new environment after
   * `drop`.
   */
  readonly #reusable = new Set<string>()
  /** True if an LMDB environment failed and was therefore closed without a final flush. */
  #hasFailed = false
  #isClosed = false
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** The file ids of the open environments that are not append-only. */
  readonly #rewritten = new Map<string, number | undefined>()
  #newestSegment = ''
  #lastFree = { bytes: 0, atMs: 0 }

  constructor(options: LmdbEngineOptions) {
    const { directory, durability, log = silentLogger, bootId, clock = nodeClock } = options
    this.durability = durability
    this.#log = log
    this.#clock = clock
    this.#files = new OpenFiles(options.maxOpenFiles)
    this.#outlastShortage = options.ownsThread === true ? blockDuringShortage : () => false
    this.reads = new LmdbReads({
      pathOf: name => this.#directory.environmentPath(name),
      find: name => this.#open.get(name),
      files: this.#files,
      outlastShortage: this.#outlastShortage,
    })
    this.#direct = durability === 'os' ? new DirectCommits(clock) : undefined
    using stack = new DisposableStack()
    // First, so that the thread starts while the directory recovers.
    this.#disk = stack.use(new DiskThreads(durability, log))
    this.#directory = new DataDirectory(directory, durability, this.#disk, bootId, log)
    this.deviceBytes = deviceBytes(directory)
    const sizes = options.journalSizes
    this.#journals = new Journals({ disk: this.#disk, direct: this.#direct, log, sizes })
    this.reads.spare.take()
    stack.move()
  }

  list(): readonly string[] {
    this.#ensureOpen()
    return this.#directory.names()
  }

  open(name: string, options: EnvironmentOptions = {}): Environment {
    this.#ensureOpen()
    assert(/^[a-z0-9-]{1,64}$/.test(name), 'a database name must match [a-z0-9-]{1,64}', () => name)
    assert(!this.#open.has(name), 'the database is already open', () => name)
    this.reads.forget(name)
    if (!this.canOpen()) this.#outlastShortage()
    const isAppendOnly = options.appendOnly === true
    const path = this.#directory.environmentPath(name)
    const leftOver = isAppendOnly && this.#directory.exists(name) ? readJournals(path) : undefined
    const onClosed = (): void => {
      this.#open.delete(name)
      this.#rewritten.delete(name)
      if (environment.hasFailed) this.#hasFailed = true
      else if (isAppendOnly) this.#reusable.add(name)
    }
    const lmdb = this.#openLmdb(name, options, isAppendOnly ? undefined : onClosed)
    const environment = isAppendOnly
      ? new JournaledEnvironment(lmdb, { path, leftOver, journals: this.#journals, onClosed })
      : lmdb
    this.#open.set(name, environment)
    if (!isAppendOnly) this.#rewritten.set(name, this.#directory.fileId(name))
    else if (name > this.#newestSegment) this.#newestSegment = name
    this.#reusable.delete(name)
    return environment
  }

  #openLmdb(name: string, options: EnvironmentOptions, onClosed?: () => void): LmdbEnvironment {
    const isAppendOnly = options.appendOnly === true
    const isFlushing = flushesEachCommit(this.durability, options)
    const isNew = !this.#directory.exists(name)
    // A process that died during a flush may leave data that is readable but not durable.
    // Everything read from here on is treated as durable, so flush the file first.
    if (!isNew && isFlushing) this.#directory.syncData(name)
    const path = this.#directory.environmentPath(name)
    const isReused = isNew && isAppendOnly && this.#directory.createFromSpare(name)
    if (isNew && !isReused) this.#directory.createFolder(name)
    using stack = new DisposableStack()
    const file = stack.use(new LmdbFile(name, path, options, this.reads.makeRoom))
    const check = isNew ? undefined : checkExisting(file, options, this.#disk, this.#log)
    const use = isFlushing ? 'flushed' : 'unflushed'
    const settings = { path, use, expectedBytes: options.expectedBytes } as const
    const isTemporary = this.durability === 'memory'
    const database = isNew || !isAppendOnly ? openDatabase(settings) : undefined
    if (isNew && isAppendOnly && !isReused) this.#directory.opened(name)
    // Opens the file now, because clients may later have taken all file descriptors.
    file.read(() => {})
    stack.move()
    return new LmdbEnvironment({
      name,
      path,
      file,
      database,
      open: () => (!isAppendOnly || file.checkEnd() ? openDatabase(settings) : undefined),
      check,
      isDerived: options.isDerived,
      hasLostTail: hasLostTail(path, name),
      files: isAppendOnly ? this.#files : undefined,
      onWriteFailed: isFlushing ? undefined : () => this.#directory.distrustPageCache(),
      isFlushing,
      isTemporary,
      threads: isTemporary ? undefined : { disk: this.#disk, file: sharedFile(settings) },
      beforeFlush: this.durability === 'os' ? () => this.#beforeFlush(name) : undefined,
      // Allow writes on the event loop only for append-only files. A write to any other file may
      // need to read uncached pages from disk, which would block the loop.
      direct: isAppendOnly ? this.#direct : undefined,
      log: this.#log,
      onClosed,
      ...(this.#directory.isCreationDurable(name)
        ? {}
        : { created: this.#directory.syncNew(name) }),
    })
  }

  canOpen(): boolean {
    if (!hasDescriptors()) this.reads.forget()
    this.reads.spare.take()
    return hasDescriptors()
  }

  async drop(name: string, reason?: 'damaged'): Promise<void> {
    this.#ensureOpen()
    assert(!this.#open.has(name), 'cannot drop a database that is open', () => name)
    try {
      if (!hasDescriptors()) await afterShortage()
      for (const read of this.reads.running) await read
      this.reads.forget(name)
      // That file may have had the spare descriptor.
      if (!this.#isClosed) this.reads.spare.take()
      const isReusable = this.#reusable.delete(name)
      await this.#directory.drop(name, reason ?? (isReusable ? 'reusable' : undefined))
    } catch (error) {
      throw new StorageError('io', `removing ${name} failed`, { cause: error })
    }
  }

  mayHaveForeignBytes(name: string): boolean {
    return this.#directory.mayHaveForeignBytes(name)
  }

  markForeignBytes(name: string): void {
    this.#directory.markForeignBytes(name)
  }

  hasReplacedData(): boolean {
    return this.#directory.hasReplacedData()
  }

  keepSpareFiles(keeps: boolean): void {
    this.#directory.keepSpareFiles(keeps)
  }

  async removeKeptFiles(): Promise<void> {
    this.#ensureOpen()
    try {
      await this.#directory.removeKeptFiles()
    } catch (error) {
      const message = `removing the files of deleted data failed: ${String(error)}`
      throw new StorageError('io', message, { cause: error })
    }
  }

  allowJournal(): void {
    this.#journals.isAllowed = this.durability !== 'memory'
  }

  freeBytes(): number {
    const nowMs = this.#clock.monotonicMs()
    const { bytes, atMs } = this.#lastFree
    if (bytes >= ampleFreeBytes && nowMs - atMs < freeBytesCacheMs) return bytes
    this.#lastFree = { bytes: freeBytes(this.#directory.path), atMs: nowMs }
    return this.#lastFree.bytes
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    const usage = this.#directory.usage()
    return { ...usage, usedBytes: usage.usedBytes + this.#journals.usedBytes }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    using _disk = this.#disk
    await Promise.all([...this.#open.values()].map(environment => environment.close()))
    for (const read of this.reads.running) await read
    this.reads.forget()
    this.reads.spare.release()
    await this.#directory.close(!this.#hasFailed)
  }

  /**
   * Captures the current end of a segment. The returned function records that position as flushed.
   */
  #beforeFlush(name: string): () => Promise<void> {
    let point: FlushPoint | undefined
    try {
      point = this.#directory.endOf(name)
    } catch (error) {
      this.#skipFlushPoint(error)
    }
    return async () => {
      const earlier = [...this.#open.values()].filter(environment => environment.name < name)
      if (point === undefined || earlier.some(each => each.hasUnflushedCommits)) return
      await this.#directory
        .recordFlushPoint(point)
        .catch((error: unknown) => this.#skipFlushPoint(error))
    }
  }

  /**
   * After a flush, the engine saves how far the data is flushed, for use by crash recovery. This
   * method handles a failure to save that position. A lack of disk space or file descriptors is
   * only logged, because recovery can still use the previously saved position.
   */
  #skipFlushPoint(error: unknown): void {
    if (!['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE'].includes(systemCode(error) ?? '')) throw error
    this.#log.warn('failed to record the last flushed position; retrying at the next flush', {
      error,
    })
  }

  /** Of the segments, which may be thousands, only the newest is written. */
  checkFiles(): void {
    if (this.durability === 'memory') return
    const newest = this.#newestSegment
    const isGone = this.#open.has(newest) && !this.#directory.exists(newest)
    const replaced = [...this.#rewritten].find(([name, id]) => this.#directory.fileId(name) !== id)
    const lost = isGone ? newest : replaced?.[0]
    if (lost !== undefined) {
      const path = this.#directory.environmentPath(lost)
      throw new StorageError('io', `${path} was deleted or moved while the broker was using it`)
    }
  }

  #ensureOpen(): void {
    if (this.#isClosed) throw new StorageError('closed', 'the storage engine is closed')
  }
}
