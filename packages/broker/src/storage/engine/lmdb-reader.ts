// A read-only storage engine for inspecting the data directory of a stopped broker. The engine
// changes nothing in the directory. If a power cut may have damaged a
// file, the engine recovers the file into a temporary directory and reads that copy. The caller
// thus sees the data that the broker would see at its next start.

import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  type Environment,
  type EnvironmentOptions,
  type StorageEngine,
  StorageError,
  silentLogger,
} from '@klamm/base/env'
import { freeBytes } from '../disk/disk-files.ts'
import { environmentNames, usageOf } from './data-directory.ts'
import { currentBootId, lockForReading } from './directory-lock.ts'
import { readJournals } from './journal-records.ts'
import { JournaledEnvironment } from './journaled-environment.ts'
import { LmdbEnvironment } from './lmdb-environment.ts'
import { LmdbFile } from './lmdb-file.ts'
import { hasLostTail } from './lost-tail.ts'
import { OpenFiles } from './open-files.ts'
import { copyIntact, type Salvaged } from './salvage.ts'
import { readMarker } from './unsynced-marker.ts'

/** Throws StorageError `inUse` if a broker has the directory open, `foreign` if it is missing. */
export function openLmdbReader(directory: string): StorageEngine {
  if (!existsSync(directory)) throw new StorageError('foreign', `${directory} does not exist`)
  return new LmdbReader(directory)
}

class LmdbReader implements StorageEngine {
  readonly durability = 'fsync'
  readonly #directory: string
  readonly #held: DisposableStack
  readonly #files = new OpenFiles()
  readonly #open = new Set<LmdbEnvironment>()
  readonly #salvaged = new Map<string, Salvaged['outcome']>()
  readonly #lostTails = new Set<string>()
  /** The temporary directory for the recovered copies of LMDB files that may be half-written. */
  readonly #copies: string = ''

  constructor(directory: string) {
    this.#directory = directory
    using stack = new DisposableStack()
    stack.use(lockForReading(directory))
    const marker = readMarker(directory)
    if (marker !== undefined && marker.bootId !== currentBootId()) {
      const copies = mkdtempSync(join(tmpdir(), 'klamm-read-'))
      this.#copies = stack.adopt(copies, path => rmSync(path, { recursive: true }))
      for (const { name, outcome } of copyIntact(directory, this.list(), marker, copies)) {
        if (outcome === 'lostTail') this.#lostTails.add(name)
        else if (outcome !== 'damaged') this.#salvaged.set(name, outcome)
      }
    }
    this.#held = stack.move()
  }

  list(): readonly string[] {
    return environmentNames(this.#directory).filter(name => this.#salvaged.get(name) !== 'dropped')
  }

  /**
   * Unlike the writable engine, this throws StorageError `corrupt` if the LMDB environment is
   * missing, because a read-only engine cannot create it.
   */
  open(name: string, options: EnvironmentOptions = {}): Environment {
    const path = join(this.#salvaged.has(name) ? this.#copies : this.#directory, name)
    if (this.#salvaged.get(name) === 'torn') {
      throw new StorageError(
        'corrupt',
        `${name} was only partially written before an unclean machine shutdown`,
      )
    }
    using stack = new DisposableStack()
    const file = stack.use(new LmdbFile(name, path, options))
    file.checkHeader()
    if (options.appendOnly !== true) file.checkAll()
    const leftOver = readJournals(path)
    stack.move()
    const environment = new LmdbEnvironment({
      name,
      path,
      file,
      open: undefined,
      hasLostTail:
        this.#lostTails.has(name) || leftOver?.mayLackRecords === true || hasLostTail(path, name),
      files: options.appendOnly === true ? this.#files : undefined,
      isFlushing: true,
      log: silentLogger,
      onClosed: () => this.#open.delete(environment),
    })
    this.#open.add(environment)
    if (leftOver === undefined) return environment
    return new JournaledEnvironment(environment, { path, leftOver })
  }

  async drop(name: string): Promise<void> {
    throw new StorageError('io', `cannot drop ${name}: the data directory is open read-only`)
  }

  freeBytes(): number {
    return freeBytes(this.#directory)
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    return usageOf(this.#directory, this.list())
  }

  async close(): Promise<void> {
    using _held = this.#held
    await Promise.all([...this.#open].map(environment => environment.close()))
  }
}
