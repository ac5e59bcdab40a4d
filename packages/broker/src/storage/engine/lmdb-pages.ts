// Reads the pages of an LMDB file without using LMDB, because LMDB trusts every page and crashes
// with a signal on a torn one. This reader is safe on any input. Its results are well-formed but
// not necessarily correct, so the caller must verify them with its own checksums. The page layout
// is that of the pinned lmdb-js version on a 64-bit machine.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

/**
 * The page header: page number (u64), transaction id (u64), padding (u16), flags (u16), size of the
 * node offset array in bytes (u16), and one more u16 that is not read here.
 */
const pageHeaderBytes = 24
/**
 * The node header: value size, or the child's page number in a branch page (u32); flags (u16); key
 * size (u16).
 */
const nodeHeaderBytes = 8
const pageFlag = { branch: 1, leaf: 2 }
/** Node flag: the value is stored in overflow pages. */
const overflowFlag = 1
/** LMDB's own limit on the depth of a B-tree. */
const maxDepth = 32
const defaultPageBytes = 4_096

interface MetaPage {
  readonly pageBytes: number
  /** The root page of LMDB's B-tree; an out-of-range number if the tree is empty. */
  readonly root: number
  /** The same for the B-tree in which LMDB lists its free pages. */
  readonly freeListRoot: number
  readonly entryCount: number
  readonly lastPage: number
  readonly transaction: number
}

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
  readonly #descriptor: number
  readonly #fileBytes: number

  constructor(file: string) {
    this.#descriptor = openSync(file, 'r')
    this.#fileBytes = fstatSync(this.#descriptor).size
    const first = readMetaPage(this.#descriptor, 0)
    this.pageBytes = first?.pageBytes ?? defaultPageBytes
    this.metas = [first, readMetaPage(this.#descriptor, this.pageBytes)]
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
    let number: number | undefined = this.metas.at(0)?.root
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
    for (const root of [meta.root, meta.freeListRoot]) {
      if (root > meta.lastPage) continue
      for (const { number, page } of this.#pagesBelow(root)) {
        if (page === undefined) return number
        for (const entry of leafOf(page)?.entries ?? []) {
          const last = this.overflowPagesOf(entry).at(-1)
          if (last !== undefined && last >= pageCount) return last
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

  leaf(number: number): Leaf | undefined {
    const page = this.#page(number)
    return page && leafOf(page)
  }

  /** Undefined if the value extends beyond the end of the file. */
  valueOf({ value }: Entry): Buffer | undefined {
    if (value instanceof Uint8Array) return value
    return this.#read(value.page * this.pageBytes + pageHeaderBytes, value.bytes)
  }

  /** The overflow pages of an entry's value. */
  overflowPagesOf({ value }: Entry): number[] {
    if (value instanceof Uint8Array) return []
    const length = Math.ceil((pageHeaderBytes + value.bytes) / this.pageBytes)
    return Array.from({ length }, (_, i) => value.page + i)
  }

  [Symbol.dispose](): void {
    closeSync(this.#descriptor)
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
    return readSync(this.#descriptor, bytes, 0, length, at) === length ? bytes : undefined
  }
}

/** One of the two meta pages of an LMDB file, as this version of lmdb-js lays them out. */
function readMetaPage(descriptor: number, at: number): MetaPage | undefined {
  const bytes = Buffer.alloc(160)
  if (readSync(descriptor, bytes, 0, bytes.length, at) < bytes.length) return undefined
  const [magic, version] = [bytes.readUInt32LE(24), bytes.readUInt32LE(28)]
  if (magic !== 0xbeefc0de || version !== 2) return undefined
  const pageBytes = bytes.readUInt32LE(48)
  if (pageBytes < 512 || pageBytes > 65_536 || !Number.isInteger(Math.log2(pageBytes))) {
    return undefined
  }
  const lastPage = Number(bytes.readBigUInt64LE(144))
  const transaction = Number(bytes.readBigUInt64LE(152))
  const entryCount = Number(bytes.readBigUInt64LE(128))
  const root = Number(bytes.readBigUInt64LE(136))
  const freeListRoot = Number(bytes.readBigUInt64LE(88))
  return { pageBytes, root, freeListRoot, entryCount, lastPage, transaction }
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
