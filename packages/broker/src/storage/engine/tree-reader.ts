// Reads the keys and values of an LMDB file. LMDB itself only writes: it trusts every page, and
// reads through a memory map, so damage ends the process with a signal. Here it is an error. See
// docs/internals/design/storage.md#checksums-and-checked-reads.

import { fillFrom } from '@klamm/base'
import type { EnvironmentOptions, ValuePart } from '@klamm/base/env'
import { uninitialized } from '../uninitialized.ts'
import { Damage } from './damage.ts'
import { pageHeader, readMetaPages } from './lmdb-header.ts'
import type { ReadableFile } from './readable-file.ts'
import {
  checkOverflow,
  corruptPage,
  type Overflow,
  readPages,
  type Tree,
  TreePage,
} from './tree-page.ts'

/** Keeps the pages that were read last attached to their parents. */
class PageRing {
  readonly #pages: (TreePage | undefined)[]
  #next = 0

  constructor(size: number) {
    this.#pages = new Array<TreePage | undefined>(size).fill(undefined)
  }

  add(page: TreePage): void {
    const oldest = this.#pages[this.#next]
    if (oldest?.parent?.children !== undefined) oldest.parent.children[oldest.slot] = undefined
    if (oldest?.isLeaf) TreePage.evictedLeaf = oldest
    this.#pages[this.#next] = page
    this.#next = (this.#next + 1) % this.#pages.length
  }
}

/** For all files of this thread. More leaves would live to reach V8's old generation. */
const cached = { branches: new PageRing(384), leaves: new PageRing(32) }

/** The bytes [start, end) of a file. */
export interface FileRange {
  readonly start: number
  readonly end: number
}

export interface TreeReaderOptions extends Pick<EnvironmentOptions, 'appendOnly' | 'isIntact'> {
  /** The free pages. If given, a damaged reference to an earlier version of a page is noticed. */
  readonly free?: Pick<Set<number>, 'has'> | undefined
}

/**
 * Reads the version that was the newest when the reader was created. LMDB leaves its pages alone
 * during the next commit, but not during the one after. Methods throw Damage.
 */
export class TreeReader {
  readonly #tree: Tree
  readonly #options: TreeReaderOptions
  #root: TreePage | undefined

  /** No commit may be in flight. */
  constructor(file: ReadableFile, options: TreeReaderOptions) {
    const [meta] = readMetaPages(file)
    this.#tree = { file, meta, root: meta.tree }
    this.#options = options
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const found = this.#find(key)
    if (found === undefined) return undefined
    return found.leaf.inlineValue(found.slot)?.slice() ?? this.#value(found)
  }

  /** See `Environment.copy`. */
  copy(key: Uint8Array, from: number, target: Uint8Array): boolean {
    const found = this.#find(key)
    if (found === undefined) return false
    const { leaf, slot } = found
    const overflow = leaf.overflow(slot)
    if (overflow === undefined) return fillFrom(leaf.inlineValue(slot), from, target)
    if (from + target.length > leaf.valueBytes(slot)) return false
    this.#readOverflow(overflow, from, target)
    return true
  }

  /** Where the leaf for `key` is. This reads only the branches above it, and the root. */
  locateLeaf(key: Uint8Array): FileRange | undefined {
    let page = this.#root ?? this.#readRoot()
    if (page === undefined || page.isLeaf) return undefined
    const { root, meta } = this.#tree
    for (let level = 2; level < root.depth; level++) page = this.#child(page, page.search(key))
    const start = page.childNumber(page.search(key)) * meta.pageBytes
    return { start, end: start + meta.pageBytes }
  }

  /** Where a part is, unless it is missing or in its leaf. */
  locate({ key, from, length }: Omit<ValuePart, 'name'>): FileRange | undefined {
    const found = this.#find(key)
    const overflow = found?.leaf.overflow(found.slot)
    if (overflow === undefined || length === 0) return undefined
    const start = overflow.page * this.#tree.meta.pageBytes + pageHeader.bytes + from
    return { start, end: start + length }
  }

  /** Yields the entries in [from, to). */
  *range(from?: Uint8Array, to?: Uint8Array): Generator<readonly [Uint8Array, Uint8Array]> {
    let at = this.#seek(from ?? new Uint8Array(0))
    if (at === undefined) return
    at.leaf.check()
    this.#checkNeighbour(at, -1)
    if (at.slot === at.leaf.count) at = this.#step(at, 0)
    for (; at !== undefined; at = this.#step(at, 1)) {
      if (to !== undefined && at.leaf.compare(at.slot, to) >= 0) return this.#checkNeighbour(at, 0)
      yield [at.leaf.key(at.slot), this.#value(at)]
    }
  }

  /** Checks and returns the pages from the root to the leaf that would hold `key`. */
  pathTo(key: Uint8Array): number[] {
    const path: number[] = []
    const leaf = this.#seek(key)?.leaf
    leaf?.check()
    for (let page = leaf; page !== undefined; page = page.parent) {
      path.unshift(page.number)
    }
    return path
  }

  #find(key: Uint8Array): Position | undefined {
    const at = this.#seek(key)
    if (at === undefined) return undefined
    if (at.slot < at.leaf.count && at.leaf.compare(at.slot, key) === 0) {
      at.leaf.checkNode(at.slot)
      return at
    }
    at.leaf.check()
    this.#checkNeighbour(at, -1)
    this.#checkNeighbour(at, 0)
    return undefined
  }

  /** The position of `key`, or where it would be inserted. */
  #seek(key: Uint8Array): Position | undefined {
    let page = this.#root ?? this.#readRoot()
    if (page === undefined) return undefined
    while (!page.isLeaf) page = this.#child(page, page.search(key))
    return { leaf: page, slot: page.search(key) }
  }

  #readRoot(): TreePage | undefined {
    const root = TreePage.root(this.#tree)
    // Every commit writes the root, so any other page with its contents is an earlier version.
    if (root !== undefined && root.transaction !== this.#tree.meta.transaction) {
      throw corruptPage(root.number)
    }
    this.#root = root
    return root
  }

  #child(parent: TreePage, slot: number): TreePage {
    const known = parent.children?.[slot]
    if (known !== undefined) return known
    const page = parent.child(slot)
    const { appendOnly, free } = this.#options
    // Every append writes all pages on the way to the last leaf.
    const isStale = appendOnly === true && page.transaction !== parent.transaction && isLast(page)
    if (isStale || free?.has(page.number) === true) throw corruptPage(page.number)
    parent.children ??= new Array(parent.count)
    parent.children[slot] = page
    cached[page.isLeaf ? 'leaves' : 'branches'].add(page)
    return page
  }

  /** The entry that is `by` slots from a position, which may be in the leaf before or after. */
  #step({ leaf, slot }: Position, by: -1 | 0 | 1): Position | undefined {
    if (slot + by >= 0 && slot + by < leaf.count) return { leaf, slot: slot + by }
    const direction = by < 0 ? -1 : 1
    const entrance = ({ count }: TreePage): number => (by < 0 ? count - 1 : 0)
    for (let below = leaf; below.parent !== undefined; below = below.parent) {
      const next = below.slot + direction
      if (next < 0 || next >= below.parent.count) continue
      let page = this.#child(below.parent, next)
      while (!page.isLeaf) page = this.#child(page, entrance(page))
      page.check()
      return { leaf: page, slot: entrance(page) }
    }
    return undefined
  }

  /** A key that seems absent may be damaged instead. It is then next to where it should be. */
  #checkNeighbour(position: Position, by: -1 | 0): void {
    const { isIntact } = this.#options
    const at = isIntact && this.#step(position, by)
    if (at === undefined || isIntact?.(at.leaf.key(at.slot), this.#value(at))) return
    throw new Damage(`has an entry with a wrong checksum in page ${at.leaf.number}`)
  }

  #value({ leaf, slot }: Position): Uint8Array {
    const overflow = leaf.overflow(slot)
    if (overflow === undefined) return leaf.inlineValue(slot) as Uint8Array
    const value = uninitialized(leaf.valueBytes(slot))
    this.#readOverflow(overflow, 0, value)
    return value
  }

  #readOverflow(overflow: Overflow, from: number, target: Uint8Array): void {
    // An earlier value of the same key would pass its checksum. Append-only files have none.
    if (this.#options.appendOnly !== true) checkOverflow(this.#tree, overflow)
    readPages(this.#tree, overflow.page, pageHeader.bytes + from, target)
  }
}

interface Position {
  readonly leaf: TreePage
  readonly slot: number
}

function isLast({ parent, slot }: TreePage): boolean {
  return parent === undefined || (slot === parent.count - 1 && isLast(parent))
}
