// The real disk: one LMDB environment per name.

import { assert } from '@klamm/base'
import {
  type Clock,
  type Durability,
  type Environment,
  type EnvironmentOptions,
  type Logger,
  type StorageEngine,
  StorageError,
  silentLogger,
} from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { DataDirectory } from './data-directory.ts'
import { DirectCommits } from './direct-commits.ts'
import { freeBytes } from './disk-files.ts'
import { LmdbEnvironment, openDatabase } from './lmdb-environment.ts'

export interface LmdbEngineOptions {
  readonly directory: string
  /** For 'memory' there is the memory engine. */
  readonly durability: Exclude<Durability, 'memory'>
  readonly log?: Logger
  /** The present run of the operating system; for tests. */
  readonly bootId?: string
  /** By which commits are timed; for tests. */
  readonly clock?: Pick<Clock, 'monotonicMs'>
}

export interface LmdbEngine extends StorageEngine {
  /**
   * Environments that the operating system may have torn when it stopped, because nothing flushed
   * them (durability 'os'). They cannot be opened, only dropped: whoever needs what was in them
   * gets it from another replica, and what this broker had acknowledged counts as lost.
   */
  readonly suspects: readonly string[]
}

/** Opens a data directory, which only one engine can have open. */
export function openLmdbEngine(options: LmdbEngineOptions): LmdbEngine {
  return new Engine(options)
}

class Engine implements LmdbEngine {
  readonly durability: Durability
  readonly #directory: DataDirectory
  readonly #log: Logger
  readonly #direct: DirectCommits | undefined
  readonly #open = new Map<string, LmdbEnvironment>()
  /** Closed ones whose files can be those of others. */
  readonly #reusable = new Set<string>()
  #isClosed = false

  constructor(options: LmdbEngineOptions) {
    const { directory, durability, log = silentLogger, bootId, clock = nodeClock } = options
    this.durability = durability
    this.#log = log
    this.#direct = durability === 'os' ? new DirectCommits(clock) : undefined
    this.#directory = new DataDirectory(directory, durability, bootId)
  }

  get suspects(): readonly string[] {
    return this.#directory.suspects
  }

  list(): readonly string[] {
    this.#refuse()
    return this.#directory.names()
  }

  open(name: string, options: EnvironmentOptions = {}): Environment {
    this.#refuse()
    assert(/^[a-z0-9-]{1,64}$/.test(name), 'an environment has a plain name', () => name)
    assert(!this.#open.has(name), 'an environment is opened once at a time', () => name)
    if (this.suspects.includes(name)) {
      throw new StorageError('corrupt', `${name} was not flushed when the OS stopped`)
    }
    const isNew = !this.#directory.exists(name)
    if (!isNew) {
      const damage = this.#directory.damage(name, options.appendOnly === true)
      if (damage !== undefined) throw new StorageError('corrupt', `${name} ${damage}`)
    }
    // A process that died while it flushed leaves what is visible and perhaps not durable. What is
    // read from here on counts as durable, so it has to be.
    if (!isNew && this.durability === 'fsync') this.#directory.syncData(name)
    const path = this.#directory.environmentPath(name)
    const isAppendOnly = options.appendOnly === true
    const isReused = isNew && isAppendOnly && this.#directory.makeOfSpare(name)
    const database = openDatabase(path, options, this.durability)
    if (isNew && isAppendOnly && !isReused) this.#directory.opened(name)
    const environment = new LmdbEnvironment({
      name,
      path,
      database,
      isFlushing: this.durability === 'fsync',
      // Others read pages again that may have left memory long ago.
      direct: isAppendOnly ? this.#direct : undefined,
      log: this.#log,
      onClosed: () => {
        this.#open.delete(name)
        if (isAppendOnly && !environment.hasFailed) this.#reusable.add(name)
      },
      ...(this.#directory.isBorn(name) ? {} : { born: this.#directory.syncNew(name) }),
    })
    this.#open.set(name, environment)
    this.#reusable.delete(name)
    return environment
  }

  async drop(name: string): Promise<void> {
    this.#refuse()
    assert(!this.#open.has(name), 'only a closed environment is dropped', () => name)
    try {
      await this.#directory.drop(name, this.#reusable.delete(name))
    } catch (error) {
      throw new StorageError('io', `removing ${name} failed`, { cause: error })
    }
  }

  freeBytes(): number {
    return freeBytes(this.#directory.path)
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    return this.#directory.usage()
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    const environments = [...this.#open.values()]
    await Promise.all(environments.map(environment => environment.close()))
    await this.#directory.close(environments.every(environment => !environment.hasFailed))
  }

  #refuse(): void {
    if (this.#isClosed) throw new StorageError('closed', 'the engine is closed')
  }
}
