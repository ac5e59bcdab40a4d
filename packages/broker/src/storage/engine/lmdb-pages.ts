// Finds what is left of the B-trees in a torn LMDB file. Unlike `TreeReader`, this reader skips
// what it cannot read. It is safe on any input. Its results are well-formed but not necessarily
// correct, so the caller must verify them with its own checksums. tree-page.ts has the layout.

import { type MetaPage, maxDepth, pageFlag, pageHeader, readMetaPage } from './lmdb-header.ts'
import { ReadableFile, unlessDamaged } from './readable-file.ts'
import { nodeHeaderBytes, overflowFlag } from './tree-page.ts'

const pageHeaderBytes = pageHeader.bytes
const defaultPageBytes = 4_096

export interface Entry {
  readonly key: Buffer
  /** The inline value, or the location of its overflow pages. */
  readonly value: Buffer | { readonly page: number; readonly bytes: number }
}

export interface Leaf {
  readonly page: number
  /** Never empty. */
  readonly entries: readonly Entry[]
}

export class LmdbPages implements Disposable {
  /** The readable meta pages, newest first. */
  readonly metas: readonly MetaPage[]
  readonly pageBytes: number
  readonly #file: ReadableFile
  readonly #fileBytes: number

  constructor(file: string) {
    this.#file = new ReadableFile(file)
    this.#fileBytes = this.#file.size
    const metaAt = (at: number) => unlessDamaged(() => readMetaPage(this.#file, at))
    const first = metaAt(0)
    this.pageBytes = first?.pageBytes ?? defaultPageBytes
    this.metas = [first, metaAt(this.pageBytes)]
      .filter(meta => meta !== undefined)
      .sort((a, b) => b.transaction - a.transaction)
  }

  /**
   * Returns copies of the B-tree pages on the path from the root to the last leaf. The file must be
   * intact, and must not be written to during the call.
   *
   * These copies are enough to read the current version of the tree later. In an append-only file,
   * the pages on this path are the only pages of that version that later writes can overwrite.
   */
  rightEdge(): Buffer[] {
    const pages: Buffer[] = []
    let number: number | undefined = this.metas.at(0)?.tree.page
    while (number !== undefined && pages.length < maxDepth) {
      const page = this.#page(number)
      if (page === undefined) break
      pages.push(page)
      number = childrenOf(page).at(-1)
    }
    return pages
  }

  /**
   * Yields the readable leaf pages of an earlier version of the B-tree, in key order. `edge` holds
   * that version's pages from the root to the last leaf, as returned by `rightEdge`.
   */
  leavesOfSavedTree(edge: readonly Buffer[]): Generator<Leaf> {
    const saved = edge.filter(page => page.length === this.pageBytes)
    const root = saved[0] === undefined ? -1 : numberOf(saved[0])
    return this.leavesBelow(root, new Map(saved.map(page => [numberOf(page), page])))
  }

  /**
   * Yields the readable B-tree leaf pages under `root`, in key order. `saved` maps page numbers to
   * copies of pages. If a page has a copy, the copy is read instead of the file.
   */
  *leavesBelow(root: number, saved?: ReadonlyMap<number, Buffer>): Generator<Leaf> {
    for (const { page } of this.#pagesBelow(root, saved)) {
      const leaf = page && leafOf(page)
      if (leaf !== undefined) yield leaf
    }
  }

  /**
   * If the file ends before its last page, returns the number of a page that LMDB needs but cannot
   * read. Returns undefined if there is no such page, or if the file has its full length.
   *
   * An intact file can be short too, because LMDB may skip writing a page that one transaction both
   * allocates and frees. So this method reads the B-trees to find out which pages are in use.
   */
  missingPage(): number | undefined {
    const [meta] = this.metas
    const pageCount = Math.floor(this.#fileBytes / this.pageBytes)
    if (meta === undefined || meta.lastPage < pageCount) return undefined
    // Pages 0 and 1 are the meta pages.
    if (pageCount < 2) return 1
    for (const root of [meta.tree.page, meta.freeList.page]) {
      if (root > meta.lastPage) continue
      for (const { number, page } of this.#pagesBelow(root)) {
        if (page === undefined) return number
        for (const { value } of leafOf(page)?.entries ?? []) {
          if (value instanceof Uint8Array) continue
          const last = value.page + this.#pageCountOf(value.bytes) - 1
          if (last >= pageCount) return last
        }
      }
    }
    return undefined
  }

  /** Every page that looks like a B-tree leaf, whether or not it is reachable from a root. */
  *allLeaves(): Generator<Leaf> {
    const lastInFile = Math.floor(this.#fileBytes / this.pageBytes) - 1
    // In a reused file, pages after `lastPage` are left over from a deleted LMDB environment.
    const lastPage = Math.min(this.metas[0]?.lastPage ?? lastInFile, lastInFile)
    for (let number = 2; number <= lastPage; number++) {
      const leaf = this.leaf(number)
      if (leaf !== undefined) yield leaf
    }
  }

  /** A key of the first leaf at or below a page. Undefined if that is no page of a B-tree. */
  keyBelow(number: number): Buffer | undefined {
    for (const { entries } of this.leavesBelow(number)) return entries[0]?.key
    return undefined
  }

  leaf(number: number): Leaf | undefined {
    const page = this.#page(number)
    return page && leafOf(page)
  }

  /** Undefined if the value extends beyond the end of the file, or has a bad block. */
  valueOf({ value }: Entry): Buffer | undefined {
    if (value instanceof Uint8Array) return value
    return this.#read(value.page * this.pageBytes + pageHeaderBytes, value.bytes)
  }

  /** The overflow pages of an entry's value. */
  overflowPagesOf({ value }: Entry): number[] {
    if (value instanceof Uint8Array) return []
    return Array.from({ length: this.#pageCountOf(value.bytes) }, (_, i) => value.page + i)
  }

  #pageCountOf(valueBytes: number): number {
    return Math.ceil((pageHeaderBytes + valueBytes) / this.pageBytes)
  }

  [Symbol.dispose](): void {
    this.#file[Symbol.dispose]()
  }

  /** Yields the B-tree's pages depth-first, in key order. An unreadable `page` is undefined. */
  *#pagesBelow(
    root: number,
    saved?: ReadonlyMap<number, Buffer>,
  ): Generator<{ readonly number: number; readonly page: Buffer | undefined }> {
    const visited = new Set<number>()
    const waiting = [root]
    for (let number = waiting.pop(); number !== undefined; number = waiting.pop()) {
      if (visited.has(number)) continue
      visited.add(number)
      const page = saved?.get(number) ?? this.#page(number)
      yield { number, page }
      if (page !== undefined) waiting.push(...childrenOf(page).reverse())
    }
  }

  #page(number: number): Buffer | undefined {
    const page = this.#read(number * this.pageBytes, this.pageBytes)
    return page !== undefined && numberOf(page) === number ? page : undefined
  }

  #read(at: number, length: number): Buffer | undefined {
    if (at < 0 || at + length > this.#fileBytes) return undefined
    const bytes = Buffer.allocUnsafeSlow(length)
    return unlessDamaged(() => this.#file.read(at, bytes)) === true ? bytes : undefined
  }
}

/** The last key of the version that `rightEdge` has saved. */
export function lastKeyOf(edge: readonly Buffer[]): Buffer | undefined {
  const page = edge.at(-1)
  return page && page.length >= pageHeaderBytes ? leafOf(page)?.entries.at(-1)?.key : undefined
}

function numberOf(page: Buffer): number {
  return Number(page.readBigUInt64LE(0))
}

/** The offsets of a page's nodes; empty if the page is not of this kind. */
function nodesOf(page: Buffer, kind: keyof typeof pageFlag): number[] {
  if ((page.readUInt16LE(18) & 0xff) !== pageFlag[kind]) return []
  const end = Math.min(pageHeaderBytes + page.readUInt16LE(20), page.length)
  const nodes: number[] = []
  for (let at = pageHeaderBytes; at + 2 <= end; at += 2) {
    const node = pageHeaderBytes + page.readUInt16LE(at)
    if (node >= end && node + nodeHeaderBytes <= page.length) nodes.push(node)
  }
  return nodes
}

function childrenOf(page: Buffer): number[] {
  return nodesOf(page, 'branch').map(node => page.readUIntLE(node, 6))
}

function leafOf(page: Buffer): Leaf | undefined {
  const entries: Entry[] = []
  for (const node of nodesOf(page, 'leaf')) {
    const bytes = page.readUInt32LE(node)
    const isOverflow = (page.readUInt16LE(node + 4) & overflowFlag) !== 0
    const valueAt = node + nodeHeaderBytes + page.readUInt16LE(node + 6)
    if (valueAt + (isOverflow ? 8 : bytes) > page.length) continue
    const value = isOverflow
      ? { page: Number(page.readBigUInt64LE(valueAt)), bytes }
      : page.subarray(valueAt, valueAt + bytes)
    entries.push({ key: page.subarray(node + nodeHeaderBytes, valueAt), value })
  }
  return entries.length === 0 ? undefined : { page: numberOf(page), entries }
}
