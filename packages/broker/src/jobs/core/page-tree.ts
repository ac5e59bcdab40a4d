// An ordered map of strings, as a B+tree whose pages are values in the storage engine. A page holds
// many rows, so a row costs no storage operation of its own, keys may be long, and scans can go
// backwards. Keys and values must not contain a line feed, and values must not be empty.
//
// Pages are not merged. An empty one is removed, and a sparse one is small on disk.

import type { CachedPage, PageCache } from './page-cache.ts'

/** What locates a tree among its pages. */
export interface TreeRoot {
  readonly page: string
  readonly pageCount: number
  /** The length of all keys and values. */
  readonly length: number
}

/** Return false to end a scan. The tree must not change during one. */
export type Visitor = (key: string, value: string) => boolean

const maxRows = 128
const maxLength = 16 * 1024
/** The heap that a row and a page need beyond their text. */
const overheadBytes = { row: 96, page: 256 }

interface Page extends CachedPage {
  readonly name: string
  readonly isLeaf: boolean
  /** In an inner page, the lowest key of each child. The first one is ignored. */
  keys: string[]
  /** In an inner page, the names of the children. */
  values: string[]
  length: number
  isChanged: boolean
  lastInsert: number
}

/** A recently used leaf, which holds the keys in [low, high). */
interface Finger {
  readonly leaf: Page
  readonly low: string
  readonly high: string | undefined
}

export class PageTree {
  readonly #read: (name: string) => string
  readonly #cache: PageCache
  readonly #pages = new Map<string, Page>()
  /** Null for a removed page. */
  #changed = new Map<string, Page | null>()
  /** One for each first letter of a key, since each kind of row is mostly used in key order. */
  #fingers: (Finger | undefined)[] = []
  #root: string
  #pageCount: number
  #length: number
  #changedBytes = 0

  /** `read` returns the text of a page as `seal` last returned it. */
  constructor(read: (name: string) => string, cache: PageCache, root?: TreeRoot) {
    this.#read = read
    this.#cache = cache
    this.#pageCount = root?.pageCount ?? 0
    this.#length = root?.length ?? 0
    this.#root = root?.page ?? this.#create(true, [], []).name
  }

  get root(): TreeRoot {
    return { page: this.#root, pageCount: this.#pageCount, length: this.#length }
  }

  /** The memory of the pages that have changed since the last `seal`. */
  get changedBytes(): number {
    return this.#changedBytes
  }

  get(key: string): string | undefined {
    const { keys, values } = this.#leafOf(key)
    const at = firstAtOrAfter(keys, key)
    return keys[at] === key ? values[at] : undefined
  }

  set(key: string, value: string): void {
    const leaf = this.#leafOf(key)
    const { keys, values } = leaf
    const at = firstAtOrAfter(keys, key)
    const isNew = keys[at] !== key
    const growth = value.length + (isNew ? key.length : -(values[at] as string).length)
    if (isNew) insert(leaf, at, key, value)
    else values[at] = value
    this.#resize(leaf, growth)
    const isAscending = isNew && at === leaf.lastInsert + 1
    if (isNew) leaf.lastInsert = at
    if (isFull(leaf)) this.#split(key, isAscending ? at : undefined)
  }

  delete(key: string): void {
    const leaf = this.#leafOf(key)
    const at = firstAtOrAfter(leaf.keys, key)
    if (leaf.keys[at] !== key) return
    this.#resize(leaf, -removeAt(leaf, at))
    if (at <= leaf.lastInsert) leaf.lastInsert -= 1
    if (leaf.keys.length === 0) this.#prune(key)
  }

  /** Visits the rows in [from, to) in ascending order. */
  scan(from: string, to: string, visit: Visitor): void {
    for (let key: string | undefined = from; key !== undefined && key < to; ) {
      const { leaf, high }: Finger = this.#fingerOf(key)
      const { keys, values } = leaf
      for (let i = firstAtOrAfter(keys, key); i < keys.length; i++) {
        const each = keys[i] as string
        if (each >= to || !visit(each, values[i] as string)) return
      }
      key = high
    }
  }

  /** Visits the rows in [from, to) in descending order. */
  scanBack(from: string, to: string, visit: Visitor): void {
    const descend = ({ isLeaf, keys, values }: Page): boolean => {
      for (let i = Math.max(firstAtOrAfter(keys, to, isLeaf ? 0 : 1) - 1, -1); i >= 0; i--) {
        const [key, value] = [keys[i] as string, values[i] as string]
        if (isLeaf ? key < from || !visit(key, value) : !descend(this.#page(value))) return false
      }
      return true
    }
    descend(this.#page(this.#root))
  }

  /**
   * Returns the text of each changed page, or null for a removed one, and forgets those pages. A
   * changed row can be a slice of a much larger string, which it would keep alive in the cache.
   */
  seal(): Map<string, string | null> {
    const texts = new Map<string, string | null>()
    for (const [name, page] of this.#changed) {
      texts.set(name, page && [page.isLeaf ? 'L' : 'I'].concat(page.keys, page.values).join('\n'))
      this.#pages.delete(name)
    }
    this.#forgetChanges()
    return texts
  }

  /** Frees the memory. The tree must not be used afterwards. */
  close(): void {
    for (const page of this.#pages.values()) this.#cache.remove(page)
    this.#pages.clear()
    this.#forgetChanges()
  }

  #forgetChanges(): void {
    this.#changed = new Map()
    this.#fingers = []
    this.#cache.unstoredBytes -= this.#changedBytes
    this.#changedBytes = 0
  }

  #leafOf(key: string): Page {
    return this.#fingerOf(key).leaf
  }

  #fingerOf(key: string): Finger {
    const slot = key.charCodeAt(0) & 31
    const last = this.#fingers[slot]
    if (last !== undefined && key >= last.low && (last.high === undefined || key < last.high)) {
      return last
    }
    let [low, high]: [string, string | undefined] = ['', undefined]
    let page = this.#page(this.#root)
    while (!page.isLeaf) {
      const at = childOf(page, key)
      if (at > 0) low = page.keys[at] as string
      high = page.keys[at + 1] ?? high
      page = this.#page(page.values[at] as string)
    }
    const finger = { leaf: page, low, high }
    this.#fingers[slot] = finger
    return finger
  }

  /** The pages from the root to the leaf of `key`. */
  #pathTo(key: string): Page[] {
    const path = [this.#page(this.#root)]
    for (let page = path[0] as Page; !page.isLeaf; path.push(page)) {
      page = this.#page(page.values[childOf(page, key)] as string)
    }
    this.#fingers = []
    return path
  }

  /** After an insert in ascending order, splits there, which leaves full pages behind. */
  #split(key: string, ascendingAt: number | undefined): void {
    const path = this.#pathTo(key)
    for (let page = path.pop(); page !== undefined && isFull(page); page = path.pop()) {
      const count = page.keys.length
      const wanted = page.isLeaf && ascendingAt !== undefined ? ascendingAt + 1 : count >> 1
      const at = Math.min(wanted, count - 1)
      const right = this.#create(page.isLeaf, page.keys.splice(at), page.values.splice(at))
      this.#resize(page, -right.length, false)
      if (wanted === count) right.lastInsert = 0
      if (path.length === 0) {
        path.push(this.#create(false, [''], [page.name]))
        this.#root = (path[0] as Page).name
      }
      const [parent, low] = [path.at(-1) as Page, right.keys[0] as string]
      insert(parent, childOf(parent, key) + 1, low, right.name)
      this.#resize(parent, low.length + right.name.length, false)
    }
  }

  #prune(key: string): void {
    const path = this.#pathTo(key)
    for (let page = path.pop() as Page; page.keys.length === 0 && path.length > 0; ) {
      this.#drop(page)
      page = path.pop() as Page
      this.#resize(page, -removeAt(page, childOf(page, key)), false)
    }
    for (let root = this.#page(this.#root); !root.isLeaf && root.keys.length === 1; ) {
      this.#drop(root)
      this.#root = root.values[0] as string
      root = this.#page(this.#root)
    }
  }

  #page(name: string): Page {
    let page = this.#pages.get(name)
    if (page === undefined) {
      const lines = this.#read(name).split('\n')
      const middle = (lines.length + 1) / 2
      page = this.#add(name, lines[0] === 'L', lines.slice(1, middle), lines.slice(middle))
      page.heldBytes = heldBytesOf(page)
      this.#cache.add(page)
    }
    page.isUsed = true
    return page
  }

  #create(isLeaf: boolean, keys: string[], values: string[]): Page {
    this.#pageCount += 1
    // Names ascend, so the storage engine keeps pages that were created together close.
    const page = this.#add(this.#pageCount.toString(36).padStart(9, '0'), isLeaf, keys, values)
    this.#resize(page, 0)
    return page
  }

  #add(name: string, isLeaf: boolean, keys: string[], values: string[]): Page {
    let length = 0
    for (const [i, key] of keys.entries()) length += key.length + (values[i] as string).length
    const evict = (): void => {
      this.#pages.delete(name)
      this.#fingers = []
    }
    const page: Page = {
      name,
      isLeaf,
      keys,
      values,
      length,
      isChanged: false,
      lastInsert: keys.length - 1,
      isUsed: true,
      heldBytes: 0,
      evict,
    }
    this.#pages.set(name, page)
    return page
  }

  #drop(page: Page): void {
    this.#resize(page, 0)
    this.#pages.delete(page.name)
    this.#changed.set(page.name, null)
  }

  /** Marks the page as changed. */
  #resize(page: Page, growth: number, isRowChange = true): void {
    if (!page.isChanged) {
      this.#cache.remove(page)
      page.heldBytes = 0
      page.isChanged = true
      this.#changed.set(page.name, page)
    }
    page.length += growth
    if (isRowChange) this.#length += growth
    const more = heldBytesOf(page) - page.heldBytes
    page.heldBytes += more
    this.#changedBytes += more
    this.#cache.unstoredBytes += more
  }
}

function heldBytesOf({ length, keys }: Page): number {
  return length + keys.length * overheadBytes.row + overheadBytes.page
}

function isFull({ keys, length, isLeaf }: Page): boolean {
  return keys.length > maxRows || (length > maxLength && keys.length > (isLeaf ? 1 : 7))
}

function insert({ keys, values }: Page, at: number, key: string, value: string): void {
  for (let i = keys.length; i > at; i--) {
    keys[i] = keys[i - 1] as string
    values[i] = values[i - 1] as string
  }
  keys[at] = key
  values[at] = value
}

/** Returns the length of the removed row. */
function removeAt({ keys, values }: Page, at: number): number {
  const length = (keys[at] as string).length + (values[at] as string).length
  if (at === 0) {
    keys.shift()
    values.shift()
  } else {
    keys.splice(at, 1)
    values.splice(at, 1)
  }
  return length
}

function childOf({ keys }: Page, key: string): number {
  const at = firstAtOrAfter(keys, key, 1)
  return keys[at] === key ? at : at - 1
}

function firstAtOrAfter(keys: readonly string[], key: string, from = 0): number {
  let [low, high] = [from, keys.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if ((keys[middle] as string) < key) low = middle + 1
    else high = middle
  }
  return low
}
