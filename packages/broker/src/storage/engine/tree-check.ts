// Checks the pages of an existing LMDB file that LMDB would follow, free or overwrite when it
// writes to the file. All functions throw Damage. A disk thread loads this module.

import { Damage } from './damage.ts'
import { type MetaPage, numberAt, pageFlag, pageHeader, readMetaPages } from './lmdb-header.ts'
import type { ReadableFile } from './readable-file.ts'
import { checkOverflow, corruptPage, readPages, type Tree, TreePage } from './tree-page.ts'

/** The flags that change how LMDB treats the free list or the file, and the one that is set. */
const freeListFlags = { mask: 0x207f, integerKeys: 0x08 }
/** LMDB does not write the pages that a commit both allocates and frees. This is far more. */
const maxUnwrittenPages = 2 ** 20

/** Page numbers of one version of a file. Each page has one use, so none is added twice. */
export class PageSet {
  readonly #bits: Uint8Array
  readonly #lastPage: number
  size = 0

  constructor(file: ReadableFile, { lastPage, pageBytes }: MetaPage) {
    if (lastPage < 1 || lastPage > file.size / pageBytes + maxUnwrittenPages) {
      throw new Damage('has a corrupt header')
    }
    this.#lastPage = lastPage
    this.#bits = new Uint8Array(Math.floor(lastPage / 8) + 1)
  }

  has(page: number): boolean {
    return ((this.#bits[Math.floor(page / 8)] ?? 0) & (1 << (page % 8))) !== 0
  }

  add(first: number, count = 1): void {
    if (first < 2 || first + count - 1 > this.#lastPage) throw corruptPage(first)
    for (let page = first; page < first + count; page++) {
      if (this.has(page)) throw new Damage(`uses page ${page} twice`)
      const at = Math.floor(page / 8)
      this.#bits[at] = (this.#bits[at] as number) | (1 << (page % 8))
    }
    this.size += count
  }

  *[Symbol.iterator](): Generator<number> {
    for (let at = 0; at < this.#bits.length; at++) {
      if (this.#bits[at] === 0) continue
      for (let page = 8 * at; page < 8 * at + 8; page++) if (this.has(page)) yield page
    }
  }
}

/** Checks that damage does not make the version before the newest look like the newest. */
export function checkHeader(file: ReadableFile): void {
  const [newer, older] = readMetaPages(file)
  const header = Buffer.alloc(pageHeader.bytes)
  for (const { page } of [older.tree, older.freeList]) {
    if (page < 2 || (page + 1) * newer.pageBytes > file.size) continue
    readPages({ file, meta: older, root: older.tree }, page, 0, header)
    // The next commit does not overwrite the roots of either version.
    const isLater = numberAt(header, pageHeader.transactionAt) === newer.transaction + 1
    if (isLater && numberAt(header, 0) === page) throw new Damage('has a corrupt header')
  }
}

/**
 * Checks what only writes need: the flags and the free list. Returns the free pages, together with
 * those of the list itself.
 */
export function checkFreeList(file: ReadableFile): PageSet {
  const metas = readMetaPages(file)
  const [meta] = metas
  for (const { tree, freeList, pageFlags } of metas) {
    const isUsual = (freeList.flags & freeListFlags.mask) === freeListFlags.integerKeys
    if (isUsual && tree.flags === 0 && pageFlags === pageFlag.meta) continue
    throw new Damage('has a corrupt header')
  }
  const pages = new PageSet(file, meta)
  const tree = { file, meta, root: meta.freeList }
  for (const leaf of checkedLeaves(tree, pages)) {
    for (let slot = 0; slot < leaf.count; slot++) {
      const id = numberAt(Buffer.from(leaf.key(slot)), 0)
      if (id < 1 || id > meta.transaction) throw corruptPage(leaf.number)
      const list = Buffer.alloc(leaf.valueBytes(slot))
      const overflow = leaf.overflow(slot)
      if (overflow === undefined) list.set(leaf.inlineValue(slot) ?? [])
      else readPages(tree, overflow.page, pageHeader.bytes, list)
      addFreePages(list, pages)
    }
  }
  if (2 + pages.size + meta.tree.pageCount > meta.lastPage + 1) {
    throw new Damage('has more pages than its header allows')
  }
  return pages
}

/** A list is its length and then page numbers (i64). A negative number -n precedes a run of n. */
function addFreePages(list: Buffer, pages: PageSet): void {
  const at = (i: number): number => {
    if (8 * i + 8 > list.length) throw new Damage('has a corrupt free list')
    return list.readUInt32LE(8 * i) + list.readInt32LE(8 * i + 4) * 2 ** 32
  }
  if (at(0) < 0) throw new Damage('has a corrupt free list')
  for (let i = 1; i <= at(0); i++) {
    const entry = at(i)
    if (entry > 0) pages.add(entry)
    if (entry >= 0) continue
    i += 1
    pages.add(at(i), -entry)
  }
}

/**
 * Checks every page of the stored tree, without reading the values. `taken` has the pages that the
 * tree must not use; those that it does use are added, and the set is returned. The check
 * ends early once `isAbandoned` returns true.
 */
export function checkTree(
  file: ReadableFile,
  taken?: PageSet,
  isAbandoned?: () => boolean,
): PageSet {
  const [meta] = readMetaPages(file)
  const tree = { file, meta, root: meta.tree }
  const root = TreePage.root(tree)
  if (root !== undefined && root.transaction !== meta.transaction) throw corruptPage(root.number)
  const pages = taken ?? new PageSet(file, meta)
  for (const _ of checkedLeaves(tree, pages)) if (isAbandoned?.() === true) break
  return pages
}

function* checkedLeaves(tree: Tree, pages: PageSet): Generator<TreePage> {
  const root = TreePage.root(tree)
  const filePages = Math.floor(tree.file.size / tree.meta.pageBytes)
  let entryCount = 0
  for (const page of root === undefined ? [] : pagesBelow(root)) {
    pages.add(page.number)
    if (!page.isLeaf) continue
    page.check()
    entryCount += page.count
    for (let slot = 0; slot < page.count; slot++) {
      const overflow = page.overflow(slot)
      if (overflow === undefined) continue
      if (overflow.page + overflow.pageCount > filePages) throw new Damage('is truncated')
      checkOverflow(tree, overflow)
      pages.add(overflow.page, overflow.pageCount)
    }
    yield page
  }
  if (entryCount !== tree.root.entryCount) throw new Damage('has a wrong number of entries')
}

function* pagesBelow(page: TreePage): Generator<TreePage> {
  yield page
  for (let slot = 0; !page.isLeaf && slot < page.count; slot++) yield* pagesBelow(page.child(slot))
}
