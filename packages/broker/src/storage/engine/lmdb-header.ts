// Reads the two meta pages at the start of an LMDB file. Each describes one version of the file's
// two B-trees, and a commit overwrites the older one. The layout is that of the pinned lmdb-js
// version on a 64-bit machine.

import { Damage } from './damage.ts'
import type { ReadableFile } from './readable-file.ts'

export interface TreeRoot {
  /** Out of range if the tree is empty. */
  readonly page: number
  /** 0 if the tree is empty, and 1 if its root is a leaf. */
  readonly depth: number
  readonly entryCount: number
  /** Branch, leaf and overflow pages. */
  readonly pageCount: number
  readonly flags: number
}

export interface MetaPage {
  readonly pageBytes: number
  /** The B-tree with the stored keys and values. */
  readonly tree: TreeRoot
  /** The B-tree in which LMDB lists its free pages. */
  readonly freeList: TreeRoot
  readonly lastPage: number
  readonly transaction: number
  readonly pageFlags: number
}

/**
 * The header of every page: page number (u64), the transaction that wrote it (u64), padding (u16),
 * flags (u16), and either the bounds of its free space (2 × u16) or an overflow page count (u32).
 */
export const pageHeader = { transactionAt: 8, flagsAt: 18, boundsAt: 20, bytes: 24 } as const
export const pageFlag = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const
/** LMDB's own limit on the depth of a B-tree. */
export const maxDepth = 32

const metaBytes = Buffer.alloc(160)

/** Undefined if there is no meta page at the position `at`. */
export function readMetaPage(file: ReadableFile, at: number): MetaPage | undefined {
  const bytes = metaBytes
  if (!file.read(at, bytes)) return undefined
  const [magic, version] = [bytes.readUInt32LE(24), bytes.readUInt32LE(28)]
  if (magic !== 0xbeefc0de || version !== 2) return undefined
  const pageBytes = bytes.readUInt32LE(48)
  if (pageBytes < 512 || pageBytes > 65_536 || (pageBytes & (pageBytes - 1)) !== 0) return undefined
  return {
    pageBytes,
    freeList: treeRootAt(bytes, 48),
    tree: treeRootAt(bytes, 96),
    lastPage: numberAt(bytes, 144),
    transaction: numberAt(bytes, 152),
    pageFlags: bytes.readUInt16LE(pageHeader.flagsAt),
  }
}

function treeRootAt(bytes: Buffer, at: number): TreeRoot {
  return {
    flags: bytes.readUInt16LE(at + 4),
    depth: bytes.readUInt16LE(at + 6),
    pageCount: numberAt(bytes, at + 8) + numberAt(bytes, at + 16) + numberAt(bytes, at + 24),
    entryCount: numberAt(bytes, at + 32),
    page: numberAt(bytes, at + 40),
  }
}

/** Returns both meta pages, the newer one first. Throws Damage. */
export function readMetaPages(file: ReadableFile): readonly [MetaPage, MetaPage] {
  const even = readMetaPage(file, 0)
  const odd = even && readMetaPage(file, even.pageBytes)
  if (even === undefined || odd?.pageBytes !== even.pageBytes) {
    throw new Damage('is not an LMDB file')
  }
  const isNew = even.transaction === 0 && odd.transaction === 0
  const alternates = Math.abs(even.transaction - odd.transaction) === 1
  if (!isNew && !(alternates && odd.transaction % 2 === 1)) throw new Damage('has a corrupt header')
  return even.transaction >= odd.transaction ? [even, odd] : [odd, even]
}

/** Reads a u64. One that is too large to be exact is also too large to pass any check. */
export function numberAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32
}
