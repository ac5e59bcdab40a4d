// One branch or leaf page of an LMDB B-tree. A page is checked before it is used: against the rules
// that LMDB keeps within a page, and against what its parent says about it.
//
// After the page header come the offsets of the nodes (u16), in key order. The nodes fill the end
// of the page without a gap. A node is a value size or a child's page number (u32), flags or the
// high bits of that number (u16), a key size (u16), the key and, in a leaf, the value. In place of
// a large value there are its first overflow page, its transaction and its page count (u64 each).

import { Damage } from './damage.ts'
import {
  type MetaPage,
  maxDepth,
  numberAt,
  pageFlag,
  pageHeader,
  type TreeRoot,
} from './lmdb-header.ts'
import type { ReadableFile } from './readable-file.ts'

export const nodeHeaderBytes = 8
/** Node flag: the value is stored in overflow pages. */
export const overflowFlag = 1
const overflowReferenceBytes = 24
/** The size of the keys of the free list, which are little-endian transaction ids. */
const idBytes = 8
const maxKeyBytes = 64
const noPage = 2 ** 64

/** One version of one of the two B-trees of an open file. */
export interface Tree {
  readonly file: ReadableFile
  readonly meta: MetaPage
  readonly root: TreeRoot
}

export interface Overflow {
  readonly page: number
  readonly transaction: number
  readonly pageCount: number
}

/** Methods that read throw Damage. */
export class TreePage {
  /** The leaf that has left the reader's cache last. The next leaf may get its memory. */
  static evictedLeaf: TreePage | undefined
  readonly number: number
  readonly transaction: number
  readonly count: number
  readonly isLeaf: boolean
  readonly parent: TreePage | undefined
  /** The node of `parent` that points to this page. */
  readonly slot: number
  /** For the reader's cache. */
  children: (TreePage | undefined)[] | undefined
  readonly #tree: Tree
  readonly #bytes: Buffer
  readonly #level: number
  #isChecked = false

  /** Undefined if the tree is empty. */
  static root(tree: Tree): TreePage | undefined {
    const { page, depth, entryCount } = tree.root
    if (depth === 0 && page === noPage && entryCount === 0) return undefined
    if (depth === 0 || depth > maxDepth) throw new Damage('has a corrupt header')
    return new TreePage(tree, page, undefined, 0)
  }

  /** Only a lookup, which copies its result, uses a leaf without `check`. Others may keep views. */
  static #forLeaf(length: number): Buffer {
    const old = TreePage.evictedLeaf
    TreePage.evictedLeaf = undefined
    const isFree = old !== undefined && !old.#isChecked && old.#bytes.length === length
    return isFree ? old.#bytes : fromSlab(length)
  }

  private constructor(tree: Tree, number: number, parent: TreePage | undefined, slot: number) {
    const { meta, root } = tree
    this.#level = parent === undefined ? 1 : parent.#level + 1
    this.isLeaf = this.#level === root.depth
    const isShortLived = this.isLeaf && parent !== undefined
    const { pageBytes } = meta
    const bytes = isShortLived ? TreePage.#forLeaf(pageBytes) : Buffer.allocUnsafeSlow(pageBytes)
    readPages(tree, number, 0, bytes)
    this.#tree = tree
    this.#bytes = bytes
    this.number = number
    this.parent = parent
    this.slot = slot
    this.transaction = numberAt(bytes, pageHeader.transactionAt)
    this.count = u16(bytes, pageHeader.boundsAt) / 2
    const isIntact =
      numberAt(bytes, 0) === number &&
      u16(bytes, pageHeader.flagsAt) === (this.isLeaf ? pageFlag.leaf : pageFlag.branch) &&
      this.transaction <= (parent ?? meta).transaction &&
      this.#hasIntactBounds()
    if (!isIntact) throw corruptPage(number)
    if (!this.isLeaf) this.check()
  }

  /** Checks all nodes. For a branch, the constructor does. */
  check(): void {
    if (this.#isChecked) return
    let end = this.#nodesAt
    for (let slot = 0; slot < this.count; slot++) end += this.checkNode(slot)
    if (end !== this.#bytes.length || !this.#hasOrderedKeys()) throw corruptPage(this.number)
    this.#isChecked = true
  }

  /** Enough to read the node's value, which its checksum must then confirm. Returns its size. */
  checkNode(slot: number): number {
    const [bytes, node] = [this.#bytes, this.#node(slot)]
    const keyBytes = u16(bytes, node + 6)
    const isKey = this.#isFreeList ? keyBytes === idBytes : keyBytes >= 1 && keyBytes <= maxKeyBytes
    const flags = this.isLeaf ? u16(bytes, node + 4) : 0
    let size = nodeHeaderBytes + keyBytes
    if (this.isLeaf) size += flags === overflowFlag ? overflowReferenceBytes : u32(bytes, node)
    // The first key of a branch is not used.
    const isIntact = (isKey || (!this.isLeaf && slot === 0)) && flags <= overflowFlag
    const isInside = node >= this.#nodesAt && node % 2 === 0 && node + size <= bytes.length
    if (!isIntact || !isInside) throw corruptPage(this.number)
    return size + (size % 2)
  }

  child(slot: number): TreePage {
    return new TreePage(this.#tree, this.childNumber(slot), this, slot)
  }

  childNumber(slot: number): number {
    return this.#bytes.readUIntLE(this.#node(slot), 6)
  }

  /** In a leaf, the first node at or after `key`. In a branch, the child that may hold `key`. */
  search(key: Uint8Array): number {
    let low = this.isLeaf ? 0 : 1
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1
      const order = this.compare(middle, key)
      if (order === 0) return middle
      if (order < 0) low = middle + 1
      else high = middle
    }
    return this.isLeaf ? low : low - 1
  }

  /** Negative if the key of the node is before `key`. */
  compare(slot: number, key: Uint8Array): number {
    const node = this.#node(slot)
    const length = u16(this.#bytes, node + 6)
    return compareKeys(this.#bytes, node + nodeHeaderBytes, length, key, 0, key.length)
  }

  key(slot: number): Uint8Array {
    const node = this.#node(slot)
    return this.#view(node + nodeHeaderBytes, u16(this.#bytes, node + 6))
  }

  valueBytes(slot: number): number {
    return u32(this.#bytes, this.#node(slot))
  }

  /** A view of the value. Undefined if the value is in overflow pages. */
  inlineValue(slot: number): Uint8Array | undefined {
    const node = this.#node(slot)
    if (u16(this.#bytes, node + 4) === overflowFlag) return undefined
    return this.#view(this.#valueAt(node), this.valueBytes(slot))
  }

  /** Undefined if the value is in this page. */
  overflow(slot: number): Overflow | undefined {
    const [bytes, node] = [this.#bytes, this.#node(slot)]
    if (u16(bytes, node + 4) !== overflowFlag) return undefined
    const at = this.#valueAt(node)
    const pageCount = numberAt(bytes, at + 16)
    const { pageBytes, tree, freeList } = this.#tree.meta
    const fits = pageHeader.bytes + this.valueBytes(slot) <= pageCount * pageBytes
    if (!fits || pageCount > tree.pageCount + freeList.pageCount) throw corruptPage(this.number)
    return { page: numberAt(bytes, at), transaction: numberAt(bytes, at + 8), pageCount }
  }

  #view(at: number, length: number): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + at, length)
  }

  #node(slot: number): number {
    return pageHeader.bytes + u16(this.#bytes, pageHeader.bytes + 2 * slot)
  }

  #valueAt(node: number): number {
    return node + nodeHeaderBytes + u16(this.#bytes, node + 6)
  }

  get #isFreeList(): boolean {
    return this.#tree.root === this.#tree.meta.freeList
  }

  get #nodesAt(): number {
    return pageHeader.bytes + u16(this.#bytes, pageHeader.boundsAt + 2)
  }

  #hasIntactBounds(): boolean {
    const { count } = this
    if (!Number.isInteger(count) || count < (this.isLeaf || this.#isFreeList ? 1 : 2)) return false
    return pageHeader.bytes + 2 * count <= this.#nodesAt && this.#nodesAt <= this.#bytes.length
  }

  /** Whether the keys ascend, within the range that the branches above give this page. */
  #hasOrderedKeys(): boolean {
    const [first, last] = [this.isLeaf ? 0 : 1, this.count - 1]
    if (first > last) return true
    for (let slot = first; slot < last; slot++) {
      if (this.#order(slot, this, slot + 1) >= 0) return false
    }
    for (let { parent, slot } = this as TreePage; parent !== undefined; { parent, slot } = parent) {
      if (slot > 0 && this.#order(first, parent, slot) < 0) return false
      if (slot + 1 < parent.count && this.#order(last, parent, slot + 1) >= 0) return false
    }
    return true
  }

  #order(slot: number, other: TreePage, otherSlot: number): number {
    const a = this.#bytes
    const b = other.#bytes
    const aAt = this.#node(slot) + nodeHeaderBytes
    const bAt = other.#node(otherSlot) + nodeHeaderBytes
    if (this.#isFreeList) return numberAt(a, aAt) - numberAt(b, bAt)
    return compareKeys(a, aAt, u16(a, aAt - 2), b, bAt, u16(b, bAt - 2))
  }
}

/** Fills `target` with the bytes from `offset` on, counted from the start of the page `number`. */
export function readPages(
  { file, meta }: Tree,
  number: number,
  offset: number,
  target: Uint8Array,
): void {
  const at = number * meta.pageBytes + offset
  if (number < 2 || !Number.isSafeInteger(at + target.length)) throw corruptPage(number)
  if (file.read(at, target)) return
  throw new Damage(`is truncated, or refers to a page ${number} beyond its end`)
}

const overflowHeader = Buffer.alloc(pageHeader.bytes)

/** Checks the header of a value's overflow pages, by which LMDB frees them. */
export function checkOverflow(tree: Tree, { page, transaction, pageCount }: Overflow): void {
  readPages(tree, page, 0, overflowHeader)
  const isIntact =
    numberAt(overflowHeader, 0) === page &&
    numberAt(overflowHeader, pageHeader.transactionAt) === transaction &&
    transaction <= tree.meta.transaction &&
    u16(overflowHeader, pageHeader.flagsAt) === pageFlag.overflow &&
    overflowHeader.readUInt32LE(pageHeader.boundsAt) === pageCount
  if (!isIntact) throw corruptPage(page)
}

export function corruptPage(number: number): Damage {
  return new Damage(`has a corrupt page ${number}`)
}

let slab = Buffer.alloc(0)

/** Allocating a buffer for each leaf would take as long as reading it. */
function fromSlab(length: number): Buffer {
  if (slab.length < length) slab = Buffer.allocUnsafeSlow(64 * 1024)
  const bytes = slab.subarray(0, length)
  slab = slab.subarray(length)
  return bytes
}

function u32(bytes: Uint8Array, at: number): number {
  return u16(bytes, at) + u16(bytes, at + 2) * 0x1_0000
}

/** 0 beyond the end. */
function u16(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8)
}

function compareKeys(
  a: Uint8Array,
  aAt: number,
  aLength: number,
  b: Uint8Array,
  bAt: number,
  bLength: number,
): number {
  for (let i = 0; i < aLength && i < bLength; i++) {
    const order = (a[aAt + i] as number) - (b[bAt + i] as number)
    if (order !== 0) return order
  }
  return aLength - bLength
}
