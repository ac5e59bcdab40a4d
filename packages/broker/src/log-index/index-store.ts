// Stores indexes that are derived from logs on disk, one for each partition. All indexes of one
// kind on a broker share one LMDB environment, which exists only while there is an index.
//
// Each index is a table with a number, and every key in the table starts with that number. Table 0
// is the catalog, which maps each table number to the id of a partition's log. An empty id means
// that the table is being deleted. Every stored value has a checksum.
//
// LMDB leaves deleted data in its free pages. So `rewrite` copies the entries to a new environment,
// and the store changes between two names. The catalog is copied last: it makes a copy valid.

import { Buffer } from 'node:buffer'
import { freeBuffer } from '@klamm/base'
import { type Environment, type Put, type StorageEngine, StorageError } from '@klamm/base/env'

export interface IndexFormat<Value> {
  /**
   * The name of the LMDB environment (database file). When the stored format changes, use a new
   * name and delete the LMDB environments that have the earlier names.
   */
  readonly name: string
  /** The result must have a buffer of its own. */
  encode(key: string, value: Value): Uint8Array
  /** Undefined if the checksum is wrong. */
  decode(key: string, stored: Uint8Array): Value | undefined
}

/** For short Latin-1 texts: the indexes of schedule topics, and every catalog. */
export const scheduleFormat: IndexFormat<string> = {
  name: 'schedule-1',
  encode: (key, value) => bytesOf(value + checksum(key, value)),
  decode(key, stored) {
    const text = textOf(stored)
    const value = text.slice(0, -checksumLength)
    return text.slice(-checksumLength) === checksum(key, value) ? value : undefined
  },
}

/**
 * Reserve room for a few million delayed jobs from the start. When LMDB has to grow its memory map,
 * the old mapping is kept too, which inflates resident memory.
 */
const expectedBytes = 512 * 1024 * 1024

const prefixLength = 4
const checksumLength = 4
const catalog = prefixOf(0)
/**
 * An index of delayed jobs is deleted gradually. Each LMDB transaction removes at most this many
 * rows.
 */
const maxRemovedKeys = 5_000

/** V8 counts a buffer until it is collected, so a written value of this size is freed at once. */
const minFreedBytes = 1024

/** What one step of `rewrite` copies. An entry counts at least `entryBytes`. */
const copyStep = { bytes: 256 * 1024, entryBytes: 256 }

/** The environment that `rewrite` is filling. */
interface Copy {
  readonly environment: Environment
  /** The first key that it lacks, apart from the catalog. */
  nextKey: string
}

/** Null deletes a key. */
export type IndexChanges<Value> = ReadonlyMap<string, Value | null>

export interface IndexTable<Value = string> {
  get(key: string): Value | undefined
  /** Visits the keys in [from, to) in ascending order until `visit` returns false. */
  visit(from: string, to: string, visit: (key: string, value: Value) => boolean): void
  readonly logId: string
  readonly prefix: string
}

export class IndexStore<Value = string> implements AsyncDisposable {
  readonly #engine: StorageEngine
  readonly #format: IndexFormat<Value>
  #environment: Environment | undefined
  /** The name of the environment that is in use. */
  #name: string
  #copy: Copy | undefined
  /** Set while `commit` or `rewrite` writes. Never rejects. */
  #writing: Promise<void> | undefined
  /** Set while an environment with the other name waits for its deletion, as after a crash. */
  #leftover: { readonly environment?: Environment } | undefined
  #isLoaded = false
  /**
   * Whether the LMDB environment has been discarded: it is no longer read, and the next call of
   * `commit` deletes it from disk.
   */
  #isDiscarded = false
  #discardReason: 'damaged' | undefined
  /** The key prefix of each partition's index, by the id of the partition's log. */
  readonly #tables = new Map<string, string>()
  readonly #deleted = new Set<string>()
  readonly #catalogChanges = new Map<string, string | null>()
  #lastNumber = 0

  constructor(engine: StorageEngine, format: IndexFormat<Value>) {
    this.#format = format
    this.#name = format.name
    this.#engine = engine
  }

  /** Whether deleted indexes are still on disk. If so, call `commit` to remove them. */
  get needsCommit(): boolean {
    return this.#isDiscarded || this.#deleted.size > 0 || this.#leftover !== undefined
  }

  /**
   * Returns the table that holds the index of delayed jobs for the given log. Creates the table if
   * needed. This method and the table's read methods throw StorageError if the data is corrupt.
   */
  table(logId: string): IndexTable<Value> {
    this.#load()
    const prefix = this.#tables.get(logId) ?? this.#create(logId)
    const readable = () => (this.#isDiscarded ? undefined : this.#environment)
    return {
      logId,
      prefix,
      get: key => {
        const value = readable()?.get(bytesOf(prefix + key))
        return value && this.#verified(this.#format, prefix + key, value)
      },
      visit: (from, to, visit) =>
        visitRange(readable(), prefix + from, prefix + to, (key, value) =>
          visit(key.slice(prefixLength), this.#verified(this.#format, key, value)),
        ),
    }
  }

  delete(logId: string): void {
    const prefix = this.#tables.get(logId)
    if (prefix === undefined) return
    this.#tables.delete(logId)
    this.#deleted.add(prefix)
    this.#catalogChanges.set(prefix, '')
  }

  /**
   * Deletes the indexes of partitions that were deleted or reassigned while the broker was down.
   */
  deleteOthers(isKept: (logId: string) => boolean): void {
    this.#load()
    for (const logId of [...this.#tables.keys()]) if (!isKept(logId)) this.delete(logId)
  }

  /** Deletes the stored indexes of all partitions. */
  discard(reason?: 'damaged'): void {
    this.#discardReason ??= reason
    this.#isLoaded = true
    this.#isDiscarded = true
    this.#tables.clear()
    this.#deleted.clear()
    this.#catalogChanges.clear()
  }

  /**
   * Writes each table's changes to disk in one LMDB transaction. Skips any table that has been
   * deleted in the meantime. Calls must not overlap.
   */
  commit(changed: ReadonlyMap<IndexTable<Value>, IndexChanges<Value>>): Promise<void> {
    return this.#exclusively(() => this.#commit(changed))
  }

  /**
   * Moves the indexes to a new file, which has nothing that was deleted before. They stay in use
   * meanwhile. Yields the bytes that each step has copied. Must not begin while `needsCommit`.
   */
  async *rewrite(): AsyncGenerator<number, void> {
    const old = await this.#exclusively(async () => this.#environment)
    try {
      while (old !== undefined && this.#environment === old) {
        yield await this.#exclusively(() => this.#copySome(old))
      }
    } finally {
      await this.#exclusively(() => this.#dropOther())
    }
  }

  async #exclusively<T>(write: () => Promise<T>): Promise<T> {
    while (this.#writing !== undefined) await this.#writing
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#writing = promise
    try {
      return await write()
    } finally {
      this.#writing = undefined
      resolve()
    }
  }

  async #copySome(old: Environment): Promise<number> {
    if (this.#isDiscarded) await this.#drop()
    if (this.#environment !== old) return 0
    this.#copy ??= { environment: this.#open(this.#otherName), nextKey: prefixOf(1) }
    const copy = this.#copy
    const puts: Put[] = []
    let bytes = 0
    const add = (key: Uint8Array, value: Uint8Array): boolean => {
      bytes += Math.max(copyStep.entryBytes, value.length)
      return puts.push({ key: new Uint8Array(key), value: new Uint8Array(value) }) > 0
    }
    let isLast = true
    old.visit(bytesOf(copy.nextKey), undefined, (key, value) => {
      isLast = bytes < copyStep.bytes
      if (!isLast) copy.nextKey = textOf(key)
      return isLast && add(key, value)
    })
    if (isLast) old.visit(bytesOf(catalog), bytesOf(prefixOf(1)), add)
    await copy.environment.commit(puts)
    if (!isLast) return bytes
    this.#environment = copy.environment
    this.#name = this.#otherName
    this.#copy = undefined
    this.#leftover = { environment: old }
    await this.#dropOther()
    return bytes
  }

  get #otherName(): string {
    const { name } = this.#format
    return this.#name === name ? `${name}b` : name
  }

  async #dropOther(): Promise<void> {
    const other = this.#copy ?? this.#leftover
    if (other === undefined) return
    this.#copy = this.#leftover = undefined
    await other.environment?.close()
    await this.#engine.drop(this.#otherName)
  }

  async #commit(changed: ReadonlyMap<IndexTable<Value>, IndexChanges<Value>>): Promise<void> {
    if (this.#leftover !== undefined) await this.#dropOther()
    if (this.#tables.size === 0) this.discard()
    if (this.#isDiscarded) await this.#drop()
    const puts: Put[] = []
    for (const [{ logId, prefix }, changes] of changed) {
      if (this.#tables.get(logId) !== prefix) continue
      for (const [key, value] of changes) puts.push(putOf(this.#format, prefix + key, value))
    }
    if (puts.length === 0 && this.#environment === undefined) {
      // The LMDB environment does not exist yet, so deleted indexes have nothing on disk to remove.
      for (const prefix of this.#deleted) this.#catalogChanges.delete(prefix)
      this.#deleted.clear()
      return
    }
    this.#environment ??= this.#open()
    this.#removeSomeDeleted(puts)
    for (const [prefix, logId] of this.#catalogChanges)
      puts.push(putOf(scheduleFormat, catalog + prefix, logId))
    this.#catalogChanges.clear()
    await this.#environment.commit(puts)
    const { environment, nextKey = '' } = this.#copy ?? {}
    const isCopied = (key: string): boolean => key < nextKey && !key.startsWith(catalog)
    await environment?.commit(puts.filter(({ key }) => isCopied(textOf(key))))
    for (const { value } of puts)
      if (value instanceof Uint8Array && value.length >= minFreedBytes)
        freeBuffer(value.buffer as ArrayBuffer)
  }

  /** Makes a `commit` reject with StorageError `closed` if it waits for the check of the file. */
  abandonCheck(): void {
    this.#environment?.abandonCheck?.()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await (this.#copy ?? this.#leftover)?.environment?.close()
    await this.#environment?.close()
  }

  #verified<T>({ decode }: IndexFormat<T>, key: string, stored: Uint8Array): T {
    const value = decode(key, stored)
    if (value !== undefined) return value
    const message = `an entry in database ${this.#name} has a wrong checksum`
    throw new StorageError('corrupt', message)
  }

  #open(name = this.#name): Environment {
    const isIntact = (keyBytes: Uint8Array, stored: Uint8Array): boolean => {
      const key = textOf(keyBytes)
      const { decode } = key.startsWith(catalog) ? scheduleFormat : this.#format
      return decode(key, stored) !== undefined
    }
    return this.#engine.open(name, { expectedBytes, isDerived: true, isIntact })
  }

  #load(): void {
    if (this.#isLoaded) return
    this.#isLoaded = true
    const names = this.#engine.list()
    const [first, second] = [this.#name, this.#otherName].filter(name => names.includes(name))
    if (first === undefined) return
    if (second !== undefined) this.#leftover = {}
    const environment = this.#readCatalog(first)
    if (second !== undefined && this.#lastNumber === 0) {
      this.#leftover = { environment }
      this.#environment = undefined
      this.#readCatalog(second)
    }
    if (this.#tables.size === 0) this.discard()
  }

  #readCatalog(name: string): Environment {
    this.#name = name
    this.#environment = this.#open()
    visitRange(this.#environment, catalog, prefixOf(1), (key, value) => {
      const [logId, prefix] = [this.#verified(scheduleFormat, key, value), key.slice(prefixLength)]
      if (logId === '') this.#deleted.add(prefix)
      else this.#tables.set(logId, prefix)
      this.#lastNumber = numberOf(prefix)
      return true
    })
    return this.#environment
  }

  #create(logId: string): string {
    this.#lastNumber += 1
    const prefix = prefixOf(this.#lastNumber)
    this.#tables.set(logId, prefix)
    this.#catalogChanges.set(prefix, logId)
    return prefix
  }

  async #drop(): Promise<void> {
    if (this.#copy !== undefined) await this.#dropOther()
    const environment = this.#environment
    this.#environment = undefined
    await environment?.close()
    await this.#engine.drop(this.#name, this.#discardReason)
    this.#discardReason = undefined
    this.#isDiscarded = false
  }

  #removeSomeDeleted(puts: Put[]): void {
    const full = puts.length + maxRemovedKeys
    for (const prefix of this.#deleted) {
      const end = prefixOf(numberOf(prefix) + 1)
      visitRange(
        this.#environment,
        prefix,
        end,
        key => puts.push(putOf(this.#format, key, null)) < full,
      )
      if (puts.length >= full) return
      this.#deleted.delete(prefix)
      this.#catalogChanges.set(prefix, null)
    }
  }
}

function putOf<Value>(format: IndexFormat<Value>, key: string, value: Value | null): Put {
  return { key: bytesOf(key), value: value === null ? null : format.encode(key, value) }
}

function visitRange(
  environment: Environment | undefined,
  from: string,
  to: string,
  visit: (key: string, value: Uint8Array) => boolean,
): void {
  environment?.visit(bytesOf(from), bytesOf(to), (key, value) => visit(textOf(key), value))
}

/**
 * Computes an FNV-1a hash. For values as small as index entries, this is several times faster than
 * a call to native code.
 */
function checksum(key: string, value: string): string {
  let hash = 0x811c9dc5
  for (const text of [key, value]) {
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  }
  return prefixOf(hash)
}

function prefixOf(number: number): string {
  const byte = (shift: number): number => (number >>> shift) & 0xff
  return String.fromCharCode(byte(24), byte(16), byte(8), byte(0))
}

function numberOf(prefix: string): number {
  return Buffer.from(prefix, 'latin1').readUInt32BE()
}

/**
 * Encodes the text as Latin-1. The result must not be a Buffer, because a storage engine may call
 * `slice` to copy the bytes, and `Buffer.slice` does not copy.
 */
function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
  return bytes
}

function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1')
}
