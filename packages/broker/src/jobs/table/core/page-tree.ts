// An ordered map of strings, as a B+tree whose pages are values in the storage engine. A page holds
// many rows, so a row costs no storage operation of its own, keys may be long, and scans can go
// backwards. Keys and values must not contain a line feed, and values must not be empty.
//
// Pages are not merged. An empty one is removed, and a sparse one is small on disk.

import { assert } from '@klamm/base'
import { type Bytes, ByteWriter, bytesOf, compare, copy, lineFeed, type Utf8 } from './bytes.ts'
import { maxBytes, Page, type PageOwner } from './page.ts'
import type { PageCache } from './page-cache.ts'

/** What locates a tree among its pages. */
export interface TreeRoot {
  /** The name of the root page. */
  readonly page: number
  /** The name of the newest page. */
  readonly pageCount: number
  /** The size of all keys and values. */
  readonly length: number
}

/** Return false to end a scan. The tree must not change during one. */
export type Visitor = (key: string, value: string) => boolean

export interface TreeOptions {
  /** Returns a page as `seal` last returned it. */
  readonly read: (name: number) => Uint8Array
  readonly cache: PageCache
  readonly utf8: Utf8
}

/** A key in an inner page. */
interface Bound {
  readonly view: DataView
  readonly at: number
  readonly length: number
}

/** A leaf, and the range of keys that it holds. Valid until an inner page changes. */
class Finger {
  leaf: Page = noPage
  /** The inner pages with the range's start and its exclusive end, where it has them. */
  low: Page | undefined
  lowRow = 0
  high: Page | undefined
  highRow = 0
  /** What `Page.find` has returned for the last key. */
  found = 0

  get end(): Bound | undefined {
    return this.high && boundOf(this.high, this.highRow)
  }

  lift(): void {
    this.leaf = noPage
    this.low = this.high = undefined
  }

  /** Points the finger at the key. False if that belongs to another leaf. */
  moves(key: DataView, at: number, length: number): boolean {
    const { leaf, low, high } = this
    if (leaf === noPage) return false
    const found = leaf.find(key, at, length)
    this.found = found
    if (~found === 0 && low?.isAfter(this.lowRow, key, at, length)) return false
    return ~found !== leaf.count || (high?.isAfter(this.highRow, key, at, length) ?? true)
  }
}

/** The leaf of a finger that points nowhere. It is never read or changed. */
const noPage = new Page(undefined as never, 0, true)

/** The value of an inner page's row is the name of the child, as a double. */
const nameBytes = 8

export class PageTree implements PageOwner {
  readonly utf8: Utf8
  readonly cache: PageCache
  readonly #read: TreeOptions['read']
  /** The pages in memory: all changed ones, and those in the cache. */
  readonly #pages = new Map<number, Page>()
  /** Null for a removed page. */
  #changed = new Map<number, Page | null>()
  /**
   * One for each first letter of a key, since each kind of row is mostly used in key order. They
   * are reused, because they last long enough to reach V8's old generation.
   */
  readonly #fingers = new Array<Finger | undefined>(64).fill(undefined)
  /** The key of the current search. */
  readonly #key: ByteWriter
  #root: number
  #pageCount: number
  /** Later pages have never been stored. */
  #sealedCount: number
  #length: number
  #changedBytes = 0

  constructor({ read, cache, utf8 }: TreeOptions, root?: TreeRoot) {
    this.utf8 = utf8
    this.#read = read
    this.cache = cache
    this.#key = new ByteWriter(utf8)
    this.#pageCount = root?.pageCount ?? 0
    this.#sealedCount = this.#pageCount
    this.#length = root?.length ?? 0
    this.#root = root?.page ?? this.#add(new Page(this, ++this.#pageCount, true)).name
  }

  get root(): TreeRoot {
    return { page: this.#root, pageCount: this.#pageCount, length: this.#length }
  }

  /** The memory of the pages that have changed since the last `seal`. */
  get changedBytes(): number {
    return this.#changedBytes
  }

  get(key: string): string | undefined {
    const { bytes, length } = this.#encode(key)
    const { leaf, found: row } = this.#fingerOf(bytes.view, 0, length)
    if (row < 0) return undefined
    const at = leaf.valueAt(row)
    return this.utf8.read(leaf.bytes.array, at, at + leaf.valueLength(row))
  }

  /** Takes what `change` takes. If the row has that value, returns it and its place. */
  match(
    source: Bytes,
    at: number,
    keyLength: number,
    valueLength: number,
  ): [key: string, value: string, place: number] | undefined {
    const { leaf, found: row } = this.#fingerOf(source.view, at, keyLength)
    if (row < 0 || !leaf.hasValue(row, source, at + keyLength + 1, valueLength)) return undefined
    const { array } = leaf.bytes
    const valueAt = leaf.valueAt(row)
    const key = this.utf8.read(array, leaf.keyAt(row), valueAt - 1)
    return [key, this.utf8.read(array, valueAt, valueAt + valueLength), 512 * leaf.name + row]
  }

  /** `source` has the key, a line feed and the value at `at`. An empty value deletes the row. */
  change(source: Bytes, at: number, keyLength: number, valueLength: number): void {
    const { view } = source
    const { leaf, found: row } = this.#fingerOf(view, at, keyLength)
    let ascendingRow: number | undefined
    let limitBytes = maxBytes.replaced
    if (row < 0) {
      if (valueLength === 0) return
      leaf.insert(~row, source, at, keyLength, valueLength)
      this.#length += keyLength + valueLength
      if (~row === leaf.lastInsert + 1) ascendingRow = ~row
      leaf.lastInsert = ~row
      limitBytes = ascendingRow === undefined ? maxBytes.random : maxBytes.ascending
    } else if (valueLength > 0) {
      // A row that is only logged again must not have its page written again.
      if (!leaf.isChanged && leaf.hasValue(row, source, at + keyLength + 1, valueLength)) return
      this.#length += valueLength - leaf.valueLength(row)
      leaf.replace(row, source, at, keyLength, valueLength)
    } else {
      this.#length -= keyLength + leaf.valueLength(row)
      leaf.remove(row)
      if (row <= leaf.lastInsert) leaf.lastInsert -= 1
    }
    this.#noteChange(leaf)
    if (leaf.count === 0) this.#prune({ view, at, length: keyLength })
    else if (leaf.isFull(limitBytes)) this.#split({ view, at, length: keyLength }, ascendingRow)
  }

  /** Visits the rows in [from, to) in ascending order. */
  scan(from: string, to: string, visit: Visitor): void {
    this.#scan(from, to, (leaf, row) => this.#visit(leaf, row, visit))
  }

  /**
   * Copies the rows in [from, to) as lines, until `target` has `fullLength`. Returns the key of the
   * last one if it stopped for that reason.
   */
  copyRows(from: string, to: string, target: ByteWriter, fullLength: number): string | undefined {
    let last: string | undefined
    this.#scan(from, to, (leaf, row) => {
      const at = leaf.keyAt(row)
      const keyLength = leaf.keyLength(row)
      target.copy(leaf.bytes, at, keyLength + 1 + leaf.valueLength(row))
      target.byte(lineFeed)
      if (target.length < fullLength) return true
      last = this.utf8.read(leaf.bytes.array, at, at + keyLength)
      return false
    })
    return last
  }

  /** Visits the rows in [from, to) in descending order. */
  scanBack(from: string, to: string, visit: Visitor): void {
    const visitFrom: Visitor = (key, value) => key >= from && visit(key, value)
    const descend = (page: Page): boolean => {
      for (let row = this.#firstAtOrAfter(page, to) - 1; row >= 0; row--) {
        const goesOn = page.isLeaf
          ? this.#visit(page, row, visitFrom)
          : descend(this.#child(page, row))
        if (!goesOn) return false
      }
      return true
    }
    descend(this.#page(this.#root))
  }

  /**
   * An inner page keeps a child's first key after that row is deleted. This replaces such keys,
   * for `count` leaves from the key `from` on. Returns the key to go on with, if any.
   */
  renewBounds(from: string, count: number): string | undefined {
    const { bytes, length } = this.#encode(from)
    let next: Bound | undefined = { view: bytes.view, at: 0, length }
    for (let i = 0; next !== undefined; i++) {
      const { leaf, end } = this.#descend(next.view, next.at, next.length)
      if (leaf.count === 0) return undefined
      const first = boundOf(leaf, 0)
      const path = this.#pathTo(first)
      for (let depth = path.length - 2, row = 0; depth >= 0 && row === 0; depth--) {
        const parent = path[depth] as Page
        row = rowOf(parent, first)
        const old = boundOf(parent, row)
        if (compare(old.view, old.at, old.length, first.view, first.at, first.length) === 0)
          continue
        parent.remove(row)
        this.#link(parent, row, path[depth + 1] as Page)
      }
      if (i === count) return this.utf8.read(leaf.bytes.array, first.at, first.at + first.length)
      next = end
    }
    return undefined
  }

  /** Copies each changed page, which may be evicted from now on. Null is for a removed one. */
  seal(): Map<number, Uint8Array | null> {
    const stored = new Map<number, Uint8Array | null>()
    for (const [name, page] of this.#changed) {
      stored.set(name, page?.toStored() ?? null)
      if (page !== null) this.#addClean(page)
    }
    this.#sealedCount = this.#pageCount
    this.#forgetChanges()
    return stored
  }

  /** Frees the memory. The tree must not be used afterwards. */
  close(): void {
    for (const page of this.#pages.values()) this.cache.remove(page)
    this.#pages.clear()
    this.#forgetChanges()
  }

  onEvicted(page: Page): void {
    assert(!page.isChanged, 'a changed page must stay in memory until it is sealed')
    this.#pages.delete(page.name)
    this.#liftFingers()
  }

  #liftFingers(): void {
    for (const finger of this.#fingers) finger?.lift()
  }

  #forgetChanges(): void {
    this.#changed = new Map()
    this.#liftFingers()
    this.cache.unstoredBytes -= this.#changedBytes
    this.#changedBytes = 0
    assert(this.cache.unstoredBytes >= 0, 'a tree must free only what it has charged')
  }

  #encode(key: string): ByteWriter {
    this.#key.length = 0
    this.#key.text(key)
    return this.#key
  }

  #firstAtOrAfter(page: Page, key: string): number {
    const { bytes, length } = this.#encode(key)
    const row = page.find(bytes.view, 0, length)
    return row < 0 ? ~row : row
  }

  #scan(from: string, to: string, visit: (leaf: Page, row: number) => boolean): void {
    const { bytes, length } = this.#encode(from)
    let { leaf, high, highRow, found } = this.#fingerOf(bytes.view, 0, length)
    for (let row = found < 0 ? ~found : found; ; row = 0) {
      const end = this.#firstAtOrAfter(leaf, to)
      for (; row < end; row++) if (!visit(leaf, row)) return
      if (end < leaf.count || high === undefined) return
      const next = boundOf(high, highRow)
      ;({ leaf, high, highRow } = this.#descend(next.view, next.at, next.length))
    }
  }

  #visit(leaf: Page, row: number, visit: Visitor): boolean {
    const at = leaf.keyAt(row)
    const lines = this.utf8.read(leaf.bytes.array, at, leaf.valueAt(row) + leaf.valueLength(row))
    const keyLength = lines.indexOf('\n')
    return visit(lines.slice(0, keyLength), lines.slice(keyLength + 1))
  }

  #fingerOf(key: DataView, at: number, length: number): Finger {
    const slot = length === 0 ? 0 : key.getUint8(at) & 63
    this.#fingers[slot] ??= new Finger()
    const finger = this.#fingers[slot]
    return finger.moves(key, at, length) ? finger : this.#descend(key, at, length, finger)
  }

  #descend(key: DataView, at: number, length: number, finger = new Finger()): Finger {
    finger.lift()
    let page = this.#page(this.#root)
    while (!page.isLeaf) {
      const row = childRow(page.find(key, at, length))
      if (row > 0) {
        finger.low = page
        finger.lowRow = row
      }
      if (row + 1 < page.count) {
        finger.high = page
        finger.highRow = row + 1
      }
      page = this.#child(page, row)
    }
    finger.leaf = page
    finger.found = page.find(key, at, length)
    return finger
  }

  /** The pages from the root to the leaf of `key`, which are about to change. */
  #pathTo(key: Bound): Page[] {
    const path = [this.#page(this.#root)]
    for (let page = path[0] as Page; !page.isLeaf; path.push(page)) {
      page = this.#child(page, rowOf(page, key))
    }
    this.#liftFingers()
    return path
  }

  /** After an insert in ascending order, splits there, which leaves full pages behind. */
  #split(key: Bound, ascendingRow: number | undefined): void {
    const path = this.#pathTo(key)
    for (let page = path.pop(); page !== undefined; page = path.pop()) {
      if (!page.isLeaf && !page.isFull(maxBytes.ascending)) return
      const { count } = page
      let wanted = count >> 1
      if (page.isLeaf) wanted = ascendingRow === undefined ? page.middle : ascendingRow + 1
      // Names ascend, so the storage engine keeps pages that were created together close.
      const right = this.#add(page.split(Math.min(wanted, count - 1), ++this.#pageCount))
      this.#noteChange(page)
      if (path.length === 0) {
        const root = this.#add(new Page(this, ++this.#pageCount, false))
        this.#link(root, 0, page)
        this.#root = root.name
        path.push(root)
      }
      const parent = path.at(-1) as Page
      this.#link(parent, rowOf(parent, key) + 1, right)
    }
  }

  #link(parent: Page, row: number, child: Page): void {
    assert(!parent.isLeaf && child.count > 0, 'an inner page must link to pages that have rows')
    const keyLength = child.keyLength(0)
    const line = bytesOf(new Uint8Array(keyLength + 1 + nameBytes))
    copy(child.bytes, child.keyAt(0), keyLength + 1, line, 0)
    line.view.setFloat64(keyLength + 1, child.name, true)
    parent.insert(row, line, 0, keyLength, nameBytes)
    this.#noteChange(parent)
  }

  #prune(key: Bound): void {
    const path = this.#pathTo(key)
    for (let page = path.pop() as Page; page.count === 0 && path.length > 0;) {
      this.#drop(page)
      page = path.pop() as Page
      page.remove(rowOf(page, key))
      this.#noteChange(page)
    }
    for (let root = this.#page(this.#root); !root.isLeaf && root.count === 1;) {
      this.#drop(root)
      root = this.#child(root, 0)
      this.#root = root.name
    }
  }

  #child(parent: Page, row: number): Page {
    return this.#page(parent.bytes.view.getFloat64(parent.valueAt(row), true))
  }

  #page(name: number): Page {
    let page = this.#pages.get(name)
    if (page === undefined) {
      page = Page.parse(this, name, this.#read(name))
      this.#pages.set(name, page)
      this.#addClean(page)
    }
    page.isUsed = true
    return page
  }

  #addClean(page: Page): void {
    page.isChanged = false
    page.heldBytes = page.memoryBytes
    this.cache.add(page)
  }

  #add(page: Page): Page {
    this.#pages.set(page.name, page)
    this.#noteChange(page)
    return page
  }

  #drop(page: Page): void {
    assert(page.count <= (page.isLeaf ? 0 : 1), 'a dropped page must take no rows with it')
    this.#noteChange(page)
    this.#charge(page, 0)
    this.#pages.delete(page.name)
    page.free()
    if (page.name > this.#sealedCount) this.#changed.delete(page.name)
    else this.#changed.set(page.name, null)
  }

  #noteChange(page: Page): void {
    if (!page.isChanged) {
      this.cache.remove(page)
      page.heldBytes = 0
      page.isChanged = true
      this.#changed.set(page.name, page)
    }
    this.#charge(page, page.memoryBytes)
  }

  #charge(page: Page, heldBytes: number): void {
    const more = heldBytes - page.heldBytes
    page.heldBytes = heldBytes
    this.#changedBytes += more
    this.cache.unstoredBytes += more
  }
}

/** The row of the child that holds a key, from the result of `Page.find`. */
function childRow(found: number): number {
  return found < 0 ? ~found - 1 : found
}

function rowOf(parent: Page, { view, at, length }: Bound): number {
  return childRow(parent.find(view, at, length))
}

function boundOf(page: Page, row: number): Bound {
  return { view: page.bytes.view, at: page.keyAt(row), length: page.keyLength(row) }
}
