// Stores the identity of the data directory, the clean shutdown marker, and a few other named
// values that belong to no log. Everything is saved as a single checksummed value in a small LMDB
// environment. So corruption can never drop one field unnoticed while the other fields survive.

import { assert, isUuid, type Random, type Uuid, uuidFrom } from '@klamm/base'
import { type Environment, type StorageEngine, StorageError } from '@klamm/base/env'
import { corruptionError, seal, unseal } from './sealed-value.ts'

/**
 * Incremented when the layout of a data directory changes so that older versions cannot read it.
 */
export const formatVersion = 2
/** The version of a directory that may hold a journal, which releases up to 0.2.0 would ignore. */
const journalFormatVersion = 3

const environmentName = 'meta'
/** Space preallocated for writes on a full disk; far more than the store ever holds. */
const spareBytes = 64 * 1024
const metaKey = new TextEncoder().encode('meta')
/** The name of the stored value in error messages. */
const metadataName = 'the metadata of the data directory (cluster id, broker id, directory id)'

export interface MetaStoreOptions {
  readonly clusterId: Uuid
  readonly brokerId: number
  /** The directory id to assign if the directory is empty and gets formatted. Random by default. */
  readonly directoryId?: Uuid
  readonly random: Random
  /** Stored together with the ids, if the directory gets formatted. */
  readonly facts?: ReadonlyMap<string, unknown>
}

/** The stored value. `facts` holds the entries written with `set`. */
export interface Meta {
  readonly formatVersion: number
  readonly clusterId: Uuid
  readonly brokerId: number
  readonly directoryId: Uuid
  readonly isCleanlyClosed: boolean
  readonly facts: ReadonlyMap<string, unknown>
}

/**
 * Opens this broker's data directory, formats it if it is empty, and clears the clean shutdown
 * marker: the directory counts as unclean until `close`.
 *
 * Rejects with StorageError `foreign` if it belongs to another cluster or broker, and with
 * `corrupt` if its identity is unreadable.
 */
export async function openMetaStore(
  engine: StorageEngine,
  options: MetaStoreOptions,
): Promise<MetaStore> {
  const others = engine.list().filter(name => name !== environmentName)
  const environment = engine.open(environmentName)
  try {
    const stored = environment.get(metaKey)
    if (stored === undefined && others.length > 0) {
      throw new StorageError(
        'corrupt',
        `${metadataName} is missing, but the directory contains ${others.join(', ')}`,
      )
    }
    const meta = stored === undefined ? format(options) : readMeta(stored)
    checkIdentity(meta, options)
    await environment.reserve(spareBytes)
    const store = new MetaStore(environment, meta, stored === undefined)
    await store.clearCleanMarker()
    return store
  } catch (error) {
    await environment.close()
    throw error
  }
}

/** Reads the meta store without modifying it. Throws StorageError `corrupt`. */
export async function readMetaStore(engine: StorageEngine): Promise<Meta> {
  const environment = engine.open(environmentName)
  try {
    const stored = environment.get(metaKey)
    if (stored === undefined) throw new StorageError('corrupt', `${metadataName} is missing`)
    return readMeta(stored)
  } finally {
    await environment.close()
  }
}

/** The ids of a data directory, or undefined if it has none yet. Throws StorageError `corrupt`. */
export async function storedIdentity(
  engine: StorageEngine,
): Promise<Pick<Meta, 'clusterId' | 'brokerId'> | undefined> {
  const names = engine.list()
  if (names.length === 0) return undefined
  if (names.length === 1 && names[0] === environmentName) {
    // A crash may have interrupted `storeIdentity`.
    const environment = engine.open(environmentName)
    const isEmpty = environment.get(metaKey) === undefined
    await environment.close()
    if (isEmpty) return undefined
  }
  const { clusterId, brokerId } = await readMetaStore(engine)
  return { clusterId, brokerId }
}

/** Formats an empty data directory. Resolves when its ids are flushed. */
export async function storeIdentity(
  engine: StorageEngine,
  options: MetaStoreOptions,
): Promise<void> {
  await (await openMetaStore(engine, options)).close(false)
}

/** Deletes all data. The identity goes last, so an interruption does not look like corruption. */
export async function eraseStorage(engine: StorageEngine): Promise<void> {
  const names = engine.list()
  for (const name of names) if (name !== environmentName) await engine.drop(name)
  if (names.includes(environmentName)) await engine.drop(environmentName)
}

export class MetaStore {
  /** Whether the directory was empty and was formatted when this store was opened. */
  readonly isNew: boolean
  /**
   * Whether the last shutdown was clean: all data durable and closed. False for a new directory.
   */
  readonly wasCleanlyClosed: boolean
  readonly #environment: Environment
  #meta: Meta

  /** Use `openMetaStore` instead of calling this constructor directly. */
  constructor(environment: Environment, meta: Meta, isNew: boolean) {
    this.#environment = environment
    this.#meta = meta
    this.isNew = isNew
    this.wasCleanlyClosed = meta.isCleanlyClosed
  }

  get clusterId(): Uuid {
    return this.#meta.clusterId
  }

  get brokerId(): number {
    return this.#meta.brokerId
  }

  /** Generated when the directory is formatted, so a wiped disk gets a new id. */
  get directoryId(): Uuid {
    return this.#meta.directoryId
  }

  /** Returns a value stored with `set`, as plain msgpack data. */
  get(name: string): unknown {
    return this.#meta.facts.get(name)
  }

  /** Stores a named value. Resolves when it is flushed, regardless of the engine's durability. */
  set(name: string, value: unknown): Promise<void> {
    const facts = new Map(this.#meta.facts)
    facts.set(name, value)
    return this.#write({ ...this.#meta, facts })
  }

  get mayHoldJournal(): boolean {
    return this.#meta.formatVersion === journalFormatVersion
  }

  /** Resolves when releases that know no journal refuse the directory. This cannot be undone. */
  raiseFormatForJournal(): Promise<void> {
    return this.#write({ ...this.#meta, formatVersion: journalFormatVersion })
  }

  clearCleanMarker(): Promise<void> {
    return this.#write({ ...this.#meta, isCleanlyClosed: false })
  }

  /**
   * Closes the store. `isClean` records a clean shutdown: all logs are closed and no acknowledged
   * record is missing, so this broker may count as in sync after a restart. `changes` are
   * stored together with that marker.
   */
  async close(isClean: boolean, changes: ReadonlyMap<string, unknown> = new Map()): Promise<void> {
    const facts = new Map([...this.#meta.facts, ...changes])
    if (isClean) await this.#write({ ...this.#meta, facts, isCleanlyClosed: true })
    await this.#environment.close()
  }

  async #write(meta: Meta): Promise<void> {
    this.#meta = meta
    await this.#environment.commit([{ key: metaKey, value: seal(metaKey, toPlain(meta)) }])
    await this.#environment.sync()
  }
}

function format({ clusterId, brokerId, directoryId, random, facts }: MetaStoreOptions): Meta {
  return {
    formatVersion,
    clusterId,
    brokerId,
    directoryId: directoryId ?? uuidFrom(random),
    isCleanlyClosed: false,
    facts: new Map(facts),
  }
}

function checkIdentity(meta: Meta, options: MetaStoreOptions): void {
  const { clusterId, brokerId } = options
  assert(isUuid(clusterId) && isUuid(meta.directoryId), 'cluster and directory ids must be UUIDs')
  if (meta.clusterId === clusterId && meta.brokerId === brokerId) return
  throw new StorageError(
    'foreign',
    `the data directory belongs to broker ${meta.brokerId} in cluster ${meta.clusterId}, not ` +
      `to broker ${brokerId} in cluster ${clusterId}`,
  )
}

function toPlain(meta: Meta): unknown {
  const { clusterId, brokerId, directoryId, isCleanlyClosed, facts } = meta
  return [meta.formatVersion, clusterId, brokerId, directoryId, isCleanlyClosed, [...facts]]
}

function readMeta(stored: Uint8Array): Meta {
  const plain = unseal(metaKey, stored, metadataName)
  if (!Array.isArray(plain)) throw corruptionError(metadataName)
  const [version, clusterId, brokerId, directoryId, isCleanlyClosed, facts]: unknown[] = plain
  if (version !== formatVersion && version !== journalFormatVersion) {
    throw new StorageError(
      'foreign',
      `the data directory has format version ${String(version)}, but this Klamm release ` +
        `supports only versions ${formatVersion} and ${journalFormatVersion}`,
    )
  }
  if (
    typeof clusterId !== 'string' ||
    typeof brokerId !== 'number' ||
    typeof directoryId !== 'string' ||
    typeof isCleanlyClosed !== 'boolean' ||
    !Array.isArray(facts)
  ) {
    throw corruptionError(metadataName)
  }
  const entries: readonly [string, unknown][] = facts
  return {
    formatVersion: version,
    clusterId,
    brokerId,
    directoryId,
    isCleanlyClosed,
    facts: new Map(entries),
  }
}
