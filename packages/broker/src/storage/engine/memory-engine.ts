// The storage engine for durability 'memory'. Data is kept in sorted arrays and is discarded when
// the engine closes. Instances share no state and do no disk I/O, so a broker starts almost
// instantly.

import { assert, compareBytes, concatBytes, fillFrom } from '@klamm/base'
import {
  type Durability,
  type Environment,
  type Put,
  type StorageEngine,
  StorageError,
} from '@klamm/base/env'

export class MemoryEngine implements StorageEngine {
  readonly durability: Durability = 'memory'
  readonly #contents = new Map<string, Contents>()
  readonly #open = new Map<string, MemoryEnvironment>()
  #isClosed = false

  list(): readonly string[] {
    this.#ensureOpen()
    return [...this.#contents.keys()].sort()
  }

  open(name: string): Environment {
    this.#ensureOpen()
    assert(/^[a-z0-9-]{1,64}$/.test(name), 'a database name must match [a-z0-9-]{1,64}', () => name)
    assert(!this.#open.has(name), 'the database is already open', () => name)
    const contents = this.#contents.getOrInsertComputed(name, () => ({
      keys: [],
      values: [],
      bytes: 0,
    }))
    const environment = new MemoryEnvironment(name, contents, () => this.#open.delete(name))
    this.#open.set(name, environment)
    return environment
  }

  async drop(name: string): Promise<void> {
    this.#ensureOpen()
    assert(!this.#open.has(name), 'cannot drop a database that is open', () => name)
    this.#contents.delete(name)
  }

  freeBytes(): number {
    return Number.MAX_SAFE_INTEGER
  }

  usage(): { readonly freeBytes: number; readonly usedBytes: number } {
    let usedBytes = 0
    for (const { bytes } of this.#contents.values()) usedBytes += bytes
    return { freeBytes: this.freeBytes(), usedBytes }
  }

  /**
   * An engine with every commit so far. The two share their keys and values, which are replaced but
   * never changed.
   */
  clone(): MemoryEngine {
    this.#ensureOpen()
    const clone = new MemoryEngine()
    for (const [name, { keys, values, bytes }] of this.#contents) {
      clone.#contents.set(name, { keys: keys.slice(), values: values.slice(), bytes })
    }
    return clone
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const environment of [...this.#open.values()]) await environment.close()
    this.#contents.clear()
  }

  #ensureOpen(): void {
    if (this.#isClosed) throw new StorageError('closed', 'the storage engine is closed')
  }
}

/**
 * A write with more puts than this is applied as a single merge. Inserting many keys one by one
 * would be slow, because each insertion can shift the whole sorted array.
 */
const maxSinglePuts = 16

/** The keys in ascending order. The value of `keys[i]` is `values[i]`. */
interface Contents {
  readonly keys: Uint8Array[]
  readonly values: Uint8Array[]
  bytes: number
}

class MemoryEnvironment implements Environment {
  readonly name: string
  readonly #contents: Contents
  readonly #onClosed: () => void
  #settled: Promise<void> = Promise.resolve()
  #isClosed = false

  constructor(name: string, contents: Contents, onClosed: () => void) {
    this.name = name
    this.#contents = contents
    this.#onClosed = onClosed
  }

  commit(puts: readonly Put[]): Promise<void> {
    const outcome = this.#commit(puts)
    this.#settled = outcome.catch(() => {})
    return outcome
  }

  async #commit(puts: readonly Put[]): Promise<void> {
    this.#ensureOpen()
    for (const { key } of puts) {
      assert(key.length >= 1 && key.length <= 64, 'a key must be 1 to 64 bytes')
    }
    if (puts.length > maxSinglePuts) this.#merge(puts)
    else for (const put of puts) this.#apply(put)
    // Complete asynchronously and in call order, like a disk.
    await this.#settled
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#peek(key)?.slice()
  }

  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    return fillFrom(this.#peek(key), from, target)
  }

  #peek(key: Uint8Array): Uint8Array | undefined {
    this.#ensureOpen()
    const index = this.#lowerBound(key)
    return this.#isAt(index, key) ? this.#contents.values[index] : undefined
  }

  visit(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void {
    this.#ensureOpen()
    const { keys, values } = this.#contents
    const start = from === undefined ? 0 : this.#lowerBound(from)
    const end = to === undefined ? keys.length : this.#lowerBound(to)
    for (let i = start; i < end; i++) {
      const [key, value] = [keys[i], values[i]]
      if (key === undefined || value === undefined || !visit(key, value)) return
    }
  }

  async reserve(): Promise<void> {
    this.#ensureOpen()
  }

  async sync(): Promise<void> {
    this.#ensureOpen()
    await this.#settled
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#settled
    this.#onClosed()
  }

  #apply({ key, value }: Put): void {
    if (value === null) this.#remove(key)
    else this.#set(key.slice(), concatBytes(value instanceof Uint8Array ? [value] : value))
  }

  /**
   * Merges the puts into the sorted arrays, moving each existing entry at most once. The method
   * cuts off the arrays at the first affected key. It then appends the cut-off entries and the puts
   * in key order.
   */
  #merge(puts: readonly Put[]): void {
    const { keys, values } = this.#contents
    const sorted = puts.toSorted((a, b) => compareBytes(a.key, b.key))
    const positions = sorted.map(({ key }) => {
      const index = this.#lowerBound(key)
      return this.#isAt(index, key) ? index + 1 : index
    })
    const start = positions[0] ?? 0
    const [laterKeys, laterValues] = [keys.splice(start), values.splice(start)]
    let restored = 0
    const restoreUpTo = (count: number): void => {
      for (; restored < count; restored++) {
        keys.push(laterKeys[restored] as Uint8Array)
        values.push(laterValues[restored] as Uint8Array)
      }
    }
    for (const [i, put] of sorted.entries()) {
      restoreUpTo((positions[i] as number) - start)
      this.#apply(put)
    }
    restoreUpTo(laterKeys.length)
  }

  #set(key: Uint8Array, value: Uint8Array): void {
    const { keys, values } = this.#contents
    const index = this.#lowerBound(key)
    this.#contents.bytes += value.length
    if (this.#isAt(index, key)) {
      this.#contents.bytes -= values[index]?.length ?? 0
      values[index] = value
      return
    }
    this.#contents.bytes += key.length
    if (index === keys.length) {
      keys.push(key)
      values.push(value)
    } else {
      keys.splice(index, 0, key)
      values.splice(index, 0, value)
    }
  }

  #remove(key: Uint8Array): void {
    const { keys, values } = this.#contents
    const index = this.#lowerBound(key)
    if (!this.#isAt(index, key)) return
    this.#contents.bytes -= key.length + (values[index]?.length ?? 0)
    keys.splice(index, 1)
    values.splice(index, 1)
  }

  #isAt(index: number, key: Uint8Array): boolean {
    const found = this.#contents.keys[index]
    return found !== undefined && compareBytes(found, key) === 0
  }

  /**
   * The first index whose key is at or after `key`. Most writes append, so the end is tried first.
   */
  #lowerBound(key: Uint8Array): number {
    const { keys } = this.#contents
    const last = keys.at(-1)
    if (last === undefined || compareBytes(last, key) < 0) return keys.length
    let low = 0
    let high = keys.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const found = keys[middle]
      if (found !== undefined && compareBytes(found, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  #ensureOpen(): void {
    if (this.#isClosed) throw new StorageError('closed', `${this.name} is closed`)
  }
}
