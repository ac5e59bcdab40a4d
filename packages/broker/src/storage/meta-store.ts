// Stores the identity of the data directory, the clean shutdown marker, and a few other named
// values that belong to no log. Everything is saved as a single checksummed value in a small LMDB
// environment. So corruption can never drop one field unnoticed while the other fields survive. No
// other broker has this value, so a second environment holds a copy.

import { assert, isUuid, type Random, type Uuid, uuidFrom } from '@klamm/base'
import { type Environment, type Logger, type StorageEngine, StorageError } from '@klamm/base/env'
import { corruptionError, seal, unseal } from './sealed-value.ts'

/**
 * Incremented when the layout of a data directory changes so that older versions cannot read it.
 */
export const formatVersion = 2
/** The version of a directory that may hold a journal, which releases up to 0.2.0 would ignore. */
const journalFormatVersion = 3

const environmentName = 'meta'
/** Never has the clean shutdown marker. */
const copyName = 'meta-copy'
/** The copy is not created with less free space, because a failed write stops the broker. */
const minFreeBytesForCopy = 1024 * 1024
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
  /**
   * If given, a directory that has lost both copies is formatted again, with a random directory id
   * and these facts. Its other stores stay.
   */
  readonly factsAfterLoss?: ReadonlyMap<string, unknown> | undefined
  readonly log?: Logger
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
 * `corrupt` if neither copy of its identity is readable.
 */
export async function openMetaStore(
  engine: StorageEngine,
  options: MetaStoreOptions,
): Promise<MetaStore> {
  await using stack = new AsyncDisposableStack()
  const { copies, stored, loss } = await readCopies(engine, stack)
  const meta = stored ?? (loss === undefined ? format(options) : formatAfterLoss(options, loss))
  checkIdentity(meta, options)
  const [first, second] = copies
  const damage = first.error ?? second.error
  if (stored !== undefined && (damage !== undefined || first.meta === undefined)) {
    const reason = damage?.message ?? `${environmentName} is missing`
    options.log?.warn(`restoring one copy of ${metadataName} from the other`, { reason })
  }
  const writable = async ({ name, environment, error }: Copy): Promise<Environment> => {
    if (error !== undefined) await engine.drop(name, 'damaged')
    const opened = environment ?? stack.adopt(engine.open(name), each => each.close())
    await opened.reserve(spareBytes)
    return opened
  }
  const mayCreateCopy = engine.durability !== 'memory' && engine.freeBytes() >= minFreeBytesForCopy
  const hasCopy = second.environment !== undefined || second.error !== undefined || mayCreateCopy
  const environments = [await writable(first), ...(hasCopy ? [await writable(second)] : [])]
  const store = new MetaStore(environments, meta, stored === undefined)
  await store.clearCleanMarker()
  stack.move()
  return store
}

interface Copy {
  readonly name: string
  /** Undefined if the environment is missing or corrupt. */
  readonly environment?: Environment
  readonly meta?: Meta | undefined
  readonly error?: StorageError
}

interface Copies {
  readonly copies: readonly [Copy, Copy]
  readonly stored: Meta | undefined
  /** Set if nothing is stored although the directory is not new. */
  readonly loss: StorageError | undefined
}

async function readCopies(engine: StorageEngine, stack: AsyncDisposableStack): Promise<Copies> {
  const names = engine.list()
  const read = async (name: string): Promise<Copy> => {
    if (!names.includes(name)) return { name }
    let environment: Environment | undefined
    try {
      environment = engine.open(name)
      const value = environment.get(metaKey)
      const meta = value && readMeta(value)
      return { name, environment: stack.adopt(environment, each => each.close()), meta }
    } catch (error) {
      await environment?.close()
      if (error instanceof StorageError && error.code === 'corrupt') return { name, error }
      throw error
    }
  }
  const copies = [await read(environmentName), await read(copyName)] as const
  const stored = copies[0].meta ?? copies[1].meta
  if (stored !== undefined) return { copies, stored, loss: undefined }
  // A crash may have left empty environments behind while it formatted the directory.
  const others = names.filter(name => name !== environmentName && name !== copyName)
  const message = `${metadataName} is missing, but the directory contains ${others.join(', ')}`
  const missing = others.length > 0 ? new StorageError('corrupt', message) : undefined
  return { copies, stored, loss: copies[0].error ?? copies[1].error ?? missing }
}

function formatAfterLoss(options: MetaStoreOptions, loss: StorageError): Meta {
  const { clusterId, brokerId, random, factsAfterLoss: facts, log } = options
  if (facts === undefined) throw loss
  log?.error(`${metadataName} is lost: rejoining the cluster as if with a new disk`, {
    error: loss,
  })
  return format({ clusterId, brokerId, random, facts })
}

/** Reads the meta store without modifying it. Throws StorageError `corrupt`. */
export async function readMetaStore(engine: StorageEngine): Promise<Meta> {
  const stored = await readIfFormatted(engine)
  if (stored === undefined) throw new StorageError('corrupt', `${metadataName} is missing`)
  return stored
}

/** The ids of a data directory, or undefined if it has none yet. Throws StorageError `corrupt`. */
export async function storedIdentity(
  engine: StorageEngine,
): Promise<Pick<Meta, 'clusterId' | 'brokerId'> | undefined> {
  const stored = await readIfFormatted(engine)
  return stored && { clusterId: stored.clusterId, brokerId: stored.brokerId }
}

async function readIfFormatted(engine: StorageEngine): Promise<Meta | undefined> {
  await using stack = new AsyncDisposableStack()
  const { stored, loss } = await readCopies(engine, stack)
  if (loss !== undefined) throw loss
  return stored
}

/** What is wrong with either copy, which the next start repairs if the other is intact. */
export async function damagesOfMetaStore(engine: StorageEngine): Promise<string[]> {
  await using stack = new AsyncDisposableStack()
  const { copies, stored } = await readCopies(engine, stack)
  if (stored === undefined) return []
  return copies.flatMap(({ name, error, meta }) => {
    if (error === undefined && (meta !== undefined || name === copyName)) return []
    return `${error?.message ?? `${name} is missing`}; the next start restores it from its copy`
  })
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
  const last = [copyName, environmentName]
  for (const name of names) if (!last.includes(name)) await engine.drop(name)
  for (const name of last) if (names.includes(name)) await engine.drop(name)
}

export class MetaStore {
  /** Whether the directory was empty and was formatted when this store was opened. */
  readonly isNew: boolean
  /**
   * Whether the last shutdown was clean: all data durable and closed. False for a new directory.
   */
  readonly wasCleanlyClosed: boolean
  /** The store, and its copy if there is one. */
  readonly #environments: readonly Environment[]
  #meta: Meta

  /** Use `openMetaStore` instead of calling this constructor directly. */
  constructor(environments: readonly Environment[], meta: Meta, isNew: boolean) {
    this.#environments = environments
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
    await Promise.all(this.#environments.map(environment => environment.close()))
  }

  async #write(meta: Meta): Promise<void> {
    this.#meta = meta
    // After a crash, either version may be in either copy. Nobody relies on the new one by then.
    const written = this.#environments.map(async environment => {
      const value = environment.name === copyName ? { ...meta, isCleanlyClosed: false } : meta
      await environment.commit([{ key: metaKey, value: seal(metaKey, toPlain(value)) }])
      await environment.sync()
    })
    await Promise.all(written)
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

/** The named values of a data directory that belong to no log. */
export type DirectoryFacts = Pick<MetaStore, 'get' | 'set'>
