// A page of a job table: rows in a buffer, and their positions in the order of their keys.
//
// A stored page is `L` for a leaf or `I`, and then its rows in order. A row is the lengths of its
// key and value (32 bits each, little-endian), the key, a line feed and the value.
//
// In memory, the buffer ends with a slot for each row, which holds its position. Slots ascend
// towards the rows. In an array on the heap, they would be most of what a job leaves there.
//
// A leaf owns its buffer, and passes it on to other leaves. Nothing else may hold a view of it.
// Inner pages rarely change, and leave theirs to V8, because the tree holds views of their keys.

import { assert } from '@klamm/base'
import { type Bytes, bytesOf, compare, copy, type Utf8 } from './bytes.ts'
import type { CachedPage, PageCache } from './page-cache.ts'

const headerBytes = 8
const slotBytes = 4
const [leafMark, innerMark] = [76, 73]
const maxRows = 256
/**
 * The sizes at which a page is split. With a checksum and LMDB's header they fit pages of the file.
 * A page that gets rows in random order is written for few changes, so it is small.
 */
export const maxBytes = {
  random: 4 * 1024 - 32,
  ascending: 16 * 1024 - 32,
  replaced: 20 * 1024 - 32,
}
/** The heap that a page needs beyond the buffer. */
const overheadBytes = 640

/** What a row needs in a page beyond its key and value. */
const rowOverhead = headerBytes + 1

export interface PageOwner {
  readonly utf8: Utf8
  readonly cache: PageCache
  onEvicted(page: Page): void
}

/** In an inner page, the keys are the lowest ones of the children, and the first is ignored. */
export class Page implements CachedPage {
  /** Its number in the tree, which is never used again. */
  readonly name: number
  readonly isLeaf: boolean
  bytes: Bytes = noRows
  isUsed = true
  /** Whether the stored page is out of date. A changed page is not in the cache. */
  isChanged = false
  heldBytes = 0
  /** The row of the last insert, by which the tree recognizes ascending keys. */
  lastInsert = -1
  readonly #owner: PageOwner
  /** Where the first row's slot is. Lists mostly lose their first row, which moves no slot. */
  #firstSlot = -slotBytes
  #count = 0
  /** The end of the rows in the buffer, which includes dead ones. */
  #end = 1
  /** The size as a stored page. */
  #size = 1
  #wasStored = false
  /** The result of the last search. Rows are mostly used in order. */
  #hint = 0

  constructor(owner: PageOwner, name: number, isLeaf: boolean) {
    this.#owner = owner
    this.name = name
    this.isLeaf = isLeaf
  }

  /** Copies `stored`. */
  static parse(owner: PageOwner, name: number, stored: Uint8Array): Page {
    const page = new Page(owner, name, stored[0] === leafMark)
    page.bytes = bytesOf(stored)
    for (; page.#size < stored.length; page.#size += page.#sizeAt(page.#size)) page.#count += 1
    const bytes = page.#take(page.#neededBytes)
    bytes.array.set(stored)
    page.#setPacked(bytes)
    page.#wasStored = true
    page.lastInsert = page.count - 1
    return page
  }

  get count(): number {
    return this.#count
  }

  /** The row at which a split gives two pages of about one size. A large row is soon alone. */
  get middle(): number {
    let row = 0
    for (let size = 0; row < this.count - 1; row++) {
      const rowSize = this.#sizeAt(this.#start(row))
      if (row > 0 && 2 * size + rowSize > this.#size) break
      size += rowSize
    }
    return row
  }

  get memoryBytes(): number {
    return this.bytes.array.length + overheadBytes
  }

  isFull(limitBytes: number): boolean {
    const { count } = this
    return count > maxRows || (this.#size > limitBytes && count > (this.isLeaf ? 1 : 7))
  }

  keyAt(row: number): number {
    return this.#start(row) + headerBytes
  }

  keyLength(row: number): number {
    return this.bytes.view.getInt32(this.#start(row), true)
  }

  valueAt(row: number): number {
    return this.keyAt(row) + this.keyLength(row) + 1
  }

  valueLength(row: number): number {
    return this.bytes.view.getInt32(this.#start(row) + 4, true)
  }

  hasValue(row: number, source: Bytes, at: number, length: number): boolean {
    if (length !== this.valueLength(row)) return false
    return compare(source.view, at, length, this.bytes.view, this.valueAt(row), length) === 0
  }

  /** Whether the row's key is greater than that key. */
  isAfter(row: number, key: DataView, at: number, length: number): boolean {
    return compare(key, at, length, this.bytes.view, this.keyAt(row), this.keyLength(row)) < 0
  }

  /** The index of the key's row; without one, the complement of the index that it would get. */
  find(key: DataView, at: number, length: number): number {
    const { view } = this.bytes
    let low = this.isLeaf ? 0 : 1
    let high = this.count
    const firstSlot = this.#firstSlot
    let row = Math.max(low, Math.min(this.#hint, high - 1))
    for (let probes = 0; low < high; probes++) {
      const start = view.getInt32(firstSlot - row * slotBytes, true)
      const order = compare(key, at, length, view, start + headerBytes, view.getInt32(start, true))
      if (order === 0) {
        this.#hint = row
        return row
      }
      if (order > 0) low = row + 1
      else high = row
      if (probes > 0) row = (low + high) >> 1
      else row = order > 0 ? low : high - 1
    }
    this.#hint = low
    return ~low
  }

  /** `source` has the key, a line feed and the value at `at`. */
  insert(row: number, source: Bytes, at: number, keyLength: number, valueLength: number): void {
    const size = rowOverhead + keyLength + valueLength
    if (size + slotBytes > this.#freeBytes) {
      const needed = this.#neededBytes + size + slotBytes
      // Most pages that have just been read or stored get few changes.
      const isPacked = this.#end === this.#size && this.#wasStored
      this.#compact(needed + (Math.min(needed, maxBytes.ascending) >> (isPacked ? 3 : 1)))
    }
    const { array, view } = this.bytes
    const start = this.#end
    view.setInt32(start, keyLength, true)
    view.setInt32(start + 4, valueLength, true)
    copy(source, at, size - headerBytes, this.bytes, start + headerBytes)
    const newSlot = this.#slot(this.#count)
    if (row < this.#count) array.copyWithin(newSlot, newSlot + slotBytes, this.#slot(row - 1))
    view.setInt32(this.#slot(row), start, true)
    this.#count += 1
    this.#end += size
    this.#size += size
  }

  /** Like `insert`, for the key that the row has. */
  replace(row: number, source: Bytes, at: number, keyLength: number, valueLength: number): void {
    const start = this.#start(row)
    const oldLength = this.valueLength(row)
    const size = rowOverhead + keyLength + valueLength
    const fits = valueLength <= oldLength
    if (!fits && size > this.#freeBytes) {
      this.remove(row)
      this.insert(row, source, at, keyLength, valueLength)
      return
    }
    const target = fits ? start : this.#end
    if (!fits) this.#end += size
    this.bytes.view.setInt32(target, keyLength, true)
    this.bytes.view.setInt32(target + 4, valueLength, true)
    copy(source, at, size - headerBytes, this.bytes, target + headerBytes)
    this.bytes.view.setInt32(this.#slot(row), target, true)
    this.#size += valueLength - oldLength
  }

  remove(row: number): void {
    assert(row >= 0 && row < this.count, 'a removed row must exist')
    this.#size -= this.#sizeAt(this.#start(row))
    this.#count -= 1
    const lastSlot = this.#slot(this.#count)
    if (row === 0) this.#firstSlot -= slotBytes
    else this.bytes.array.copyWithin(lastSlot + slotBytes, lastSlot, this.#slot(row))
  }

  /** Moves the rows from `row` on to a new page. */
  split(row: number, name: number): Page {
    assert(row > 0 && row < this.count, 'a split must leave rows in both pages')
    const right = new Page(this.#owner, name, this.isLeaf)
    const expectedSize = row === this.count - 1 ? Math.min(this.#size, maxBytes.ascending) : 0
    right.bytes = this.bytes
    right.#firstSlot = this.#slot(row)
    right.#count = this.#count - row
    for (let i = 0; i < right.#count; i++) right.#size += this.#sizeAt(right.#start(i))
    const capacity = Math.max(right.#neededBytes, expectedSize + this.#count * slotBytes) + 512
    right.#setPacked(right.#packInto(right.#take(capacity)))
    this.#count = row
    this.#size -= right.#size - 1
    right.lastInsert = this.lastInsert - row
    return right
  }

  /** Returns a copy in the stored form. */
  toStored(): Uint8Array {
    // Most pages are written only once, and then need no room for more rows.
    const needed = this.#neededBytes
    if (this.bytes.array.length > needed + (needed >> 2) && !this.#wasStored) this.#compact(needed)
    this.#wasStored = true
    return this.#packInto(bytesOf(this.#owner.utf8.allocate(this.#size))).array
  }

  evict(): void {
    this.#owner.onEvicted(this)
    this.free()
  }

  /** The page must not be used afterwards. */
  free(): void {
    if (!this.isLeaf || this.bytes === noRows) return
    this.#owner.cache.spares.add(this.bytes)
    this.bytes = noRows
  }

  /** The size of a buffer without room for more rows. */
  get #neededBytes(): number {
    return this.#size + this.#count * slotBytes
  }

  /** The room between the rows and the slots. */
  get #freeBytes(): number {
    return this.#slot(this.#count - 1) - this.#end
  }

  #slot(row: number): number {
    return this.#firstSlot - row * slotBytes
  }

  #start(row: number): number {
    return this.bytes.view.getInt32(this.#slot(row), true)
  }

  #sizeAt(start: number): number {
    const { view } = this.bytes
    return rowOverhead + view.getInt32(start, true) + view.getInt32(start + 4, true)
  }

  #take(capacity: number): Bytes {
    const { cache, utf8 } = this.#owner
    return (this.isLeaf && cache.spares.take(capacity)) || bytesOf(utf8.allocate(capacity))
  }

  /** Drops the dead rows. */
  #compact(capacity: number): void {
    const packed = this.#packInto(this.#take(capacity))
    this.free()
    this.#setPacked(packed)
  }

  /** `bytes` has all rows in order, without gaps. */
  #setPacked(bytes: Bytes): void {
    this.bytes = bytes
    this.#firstSlot = bytes.array.length - slotBytes
    this.#end = 1
    for (let row = 0; row < this.#count; row++) {
      bytes.view.setInt32(this.#slot(row), this.#end, true)
      this.#end += this.#sizeAt(this.#end)
    }
    assert(this.#freeBytes >= 0, "a page's slots must not overlap its rows")
  }

  /** Copies the rows, adjacent ones together. */
  #packInto(target: Bytes): Bytes {
    target.array[0] = this.isLeaf ? leafMark : innerMark
    let end = 1
    for (let row = 0; row < this.#count;) {
      const from = this.#start(row)
      let length = 0
      for (; row < this.#count && this.#start(row) === from + length; row++) {
        length += this.#sizeAt(from + length)
      }
      copy(this.bytes, from, length, target, end)
      end += length
    }
    assert(end === this.#size, "a page's size must be that of its rows")
    return target
  }
}

const noRows = bytesOf(new Uint8Array(0))
