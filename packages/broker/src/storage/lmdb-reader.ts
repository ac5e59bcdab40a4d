// A data directory as it is, for whoever examines it while no broker runs. Nothing is taken, mended
// or removed; the only files that are written to are the lock tables of LMDB.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Environment,
  type EnvironmentOptions,
  type StorageEngine,
  StorageError,
  silentLogger,
} from '@klamm/base/env'
import { environmentNames, suspectsIn, usageOf } from './data-directory.ts'
import { lockForReading } from './directory-lock.ts'
import { freeBytes } from './disk-files.ts'
import { LmdbEnvironment, openDatabase } from './lmdb-environment.ts'
import { damageOf } from './lmdb-file.ts'

/** Throws StorageError: `inUse` while a broker has the directory open, `foreign` without one. */
export function openLmdbReader(directory: string): StorageEngine {
  if (!existsSync(directory)) throw new StorageError('foreign', `${directory} does not exist`)
  return new LmdbReader(directory)
}

class LmdbReader implements StorageEngine {
  readonly durability = 'fsync'
  readonly #directory: string
  readonly #suspects: readonly string[]
  readonly #lock: Disposable
  readonly #open = new Set<LmdbEnvironment>()

  constructor(directory: string) {
    this.#directory = directory
    this.#suspects = suspectsIn(directory).suspects
    this.#lock = lockForReading(directory)
  }

  list(): readonly string[] {
    return environmentNames(this.#directory)
  }

  /** Throws StorageError `corrupt` also for one that does not exist: it cannot be made here. */
  open(name: string, options: EnvironmentOptions = {}): Environment {
    const path = join(this.#directory, name)
    const file = join(path, 'data.mdb')
    if (!existsSync(file)) throw new StorageError('corrupt', `${name} is missing`)
    if (this.#suspects.includes(name)) {
      throw new StorageError('corrupt', `${name} was not flushed when the OS stopped`)
    }
    const damage = damageOf(file, options.appendOnly === true)
    if (damage !== undefined) throw new StorageError('corrupt', `${name} ${damage}`)
    const environment = new LmdbEnvironment({
      name,
      path,
      database: openDatabase(path, options, 'readOnly'),
      isFlushing: true,
      log: silentLogger,
      onClosed: () => this.#open.delete(environment),
    })
    this.#open.add(environment)
    return environment
  }

  async drop(name: string): Promise<void> {
    throw new StorageError('io', `${name} is only read`)
  }

  freeBytes(): number {
    return freeBytes(this.#directory)
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    return usageOf(this.#directory, this.list())
  }

  async close(): Promise<void> {
    using _lock = this.#lock
    await Promise.all([...this.#open].map(environment => environment.close()))
  }
}
