// An ordered key-value table whose recent changes are in memory and whose older state is in a
// store. Changes can be discarded until they are handed to the store. Keys and values are strings
// with one byte per character.

import { assert } from '@klamm/base'

export type Row = readonly [key: string, value: string]

/** A null value deletes its key. */
export type Changes = ReadonlyMap<string, string | null>

export interface StoredTable {
  get(key: string): string | undefined
  /** Visits the keys in [from, to) in ascending order until `visit` returns false. */
  visit(from: string, to: string, visit: (key: string, value: string) => boolean): void
}

/** The total number of keys changed in memory by all `LayeredTable`s that share this counter. */
export interface ChangeCount {
  total: number
}

class Layer {
  readonly changes = new Map<string, string | null>()
  /**
   * The keys in `changes` that did not exist before. If one of these keys is deleted before the
   * layer is sealed, neither the creation nor the deletion has to be written to disk.
   */
  readonly added = new Set<string>()
  /**
   * The sorted keys that `LayeredTable.range` scans. These are the keys in `changes`, except for
   * deleted keys. To save work, keys for which `isListKey` returns false are also left out, because
   * they are never scanned.
   */
  readonly listed: string[] = []

  /** The index in `listed` of the first key at or after `key`. */
  positionOf(key: string): number {
    const { listed } = this
    let [low, high] = [0, listed.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((listed[middle] as string) < key) low = middle + 1
      else high = middle
    }
    return low
  }
}

/**
 * A key-value table on disk whose changes are buffered in memory. Reads see the buffered changes.
 *
 * `range` scans keys that share a first character, in sorted order. It supports only keys for which
 * `isListKey` returns true. Other keys are cheaper to write, but only `get` can read them.
 */
export class LayeredTable {
  readonly #stored: StoredTable
  readonly #isListKey: (key: string) => boolean
  readonly #count: ChangeCount
  #active = new Layer()
  /** The changes that `seal` set aside and that have not been written to the store yet. */
  #sealed: Layer | undefined
  /**
   * Maps the first character of a key to the position where `range` can start scanning the disk. A
   * key that was deleted or overwritten in memory is still on disk. Without this map, every scan
   * would have to step over those keys again.
   */
  readonly #floors = new Map<string, string>()

  constructor(stored: StoredTable, isListKey: (key: string) => boolean, count: ChangeCount) {
    this.#stored = stored
    this.#isListKey = isListKey
    this.#count = count
  }

  /** The number of changes that are buffered in memory and not yet written to disk. */
  get size(): number {
    return this.#active.changes.size + (this.#sealed?.changes.size ?? 0)
  }

  get(key: string): string | undefined {
    let value = this.#active.changes.get(key)
    if (value === undefined) value = this.#sealed?.changes.get(key)
    return value === undefined ? this.#stored.get(key) : (value ?? undefined)
  }

  /** Pass `isNew` if the key is known to be absent from the table. */
  set(key: string, value: string, isNew: boolean): void {
    const layer = this.#active
    const before = layer.changes.get(key)
    layer.changes.set(key, value)
    if (before === undefined) this.#count.total += 1
    if (before === undefined && isNew) layer.added.add(key)
    if (typeof before === 'string' || !this.#isListKey(key)) return
    layer.listed.splice(layer.positionOf(key), 0, key)
  }

  delete(key: string): void {
    const layer = this.#active
    const before = layer.changes.get(key)
    if (typeof before === 'string' && this.#isListKey(key)) {
      layer.listed.splice(layer.positionOf(key), 1)
    }
    if (layer.added.delete(key)) {
      layer.changes.delete(key)
      this.#count.total -= 1
    } else {
      layer.changes.set(key, null)
      if (before === undefined) this.#count.total += 1
    }
  }

  /**
   * Returns the first `limit` key-value pairs with a key in [from, to). All keys in that range must
   * start with the same character.
   */
  range(from: string, to: string, limit: number): Row[] {
    const [active, sealed] = [this.#active, this.#sealed]
    const rows = this.#storedRange(from, to, limit)
    for (const layer of sealed === undefined ? [active] : [sealed, active]) {
      const full = rows.length + limit
      for (let i = layer.positionOf(from); rows.length < full; i++) {
        const key = layer.listed[i]
        if (key === undefined || key >= to) break
        if (layer !== active && active.changes.has(key)) continue
        rows.push([key, layer.changes.get(key) as string])
      }
    }
    return rows.sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, limit)
  }

  /**
   * Freezes the changes that are buffered in memory and returns them, so that the caller can write
   * them to disk. Later changes go to a new buffer. Call `stored` once the write has finished.
   */
  seal(): Changes {
    assert(
      this.#sealed === undefined,
      'cannot write the index of delayed jobs to disk: the previous write has not finished',
    )
    this.#sealed = this.#active
    this.#active = new Layer()
    return this.#sealed.changes
  }

  stored(): void {
    this.#dropSealed()
  }

  /**
   * Discards the changes that are buffered in memory. Pass true for `keepsSealed` to keep the
   * changes that `seal` has already handed out for writing to disk.
   */
  discard(keepsSealed: boolean): void {
    this.#count.total -= this.#active.changes.size
    this.#active = new Layer()
    this.#floors.clear()
    if (!keepsSealed) this.#dropSealed()
  }

  #dropSealed(): void {
    this.#count.total -= this.#sealed?.changes.size ?? 0
    this.#sealed = undefined
    this.#floors.clear()
  }

  #storedRange(from: string, to: string, limit: number): Row[] {
    const list = from.charAt(0)
    const floor = this.#floors.get(list) ?? list
    const rows: Row[] = []
    if (floor >= to) return rows
    this.#stored.visit(from > floor ? from : floor, to, (key, value) => {
      if (this.#active.changes.has(key) || this.#sealed?.changes.has(key) === true) return true
      return rows.push([key, value]) < limit
    })
    if (from <= floor) this.#floors.set(list, rows[0]?.[0] ?? to)
    return rows
  }
}
