// Inspects the header of an LMDB file without using LMDB. If a file is truncated or is not an LMDB
// file, LMDB crashes the process with a signal instead of returning an error.

import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs'
import { StorageError } from '@klamm/base/env'

/**
 * Throws StorageError `corrupt` if the file is missing or is not safe for LMDB to open. `name` is
 * used in the error message.
 */
export function checkFile(name: string, file: string, isAppendOnly: boolean): void {
  const damage = existsSync(file) ? corruptionReasonOf(file, isAppendOnly) : 'is missing'
  if (damage !== undefined) throw new StorageError('corrupt', `${name} ${damage}`)
}

/**
 * Returns the reason why LMDB must not open a file, or undefined if the file is safe to open. If
 * `isAppendOnly` is true, also checks for truncation. An append-only file must contain all the
 * pages that its header counts, whereas other files may legitimately end before their last page.
 */
export function corruptionReasonOf(file: string, isAppendOnly: boolean): string | undefined {
  const { size } = statSync(file)
  if (size === 0) return undefined
  const descriptor = openSync(file, 'r')
  try {
    const first = readMetaPage(descriptor, 0)
    const second = first === undefined ? undefined : readMetaPage(descriptor, first.pageBytes)
    if (first === undefined || second === undefined) return 'is not an LMDB file'
    const { lastPage } = second.transaction > first.transaction ? second : first
    const isCut = isAppendOnly && size < (lastPage + 1) * first.pageBytes
    return isCut ? `is truncated to ${size} bytes, but must include page ${lastPage}` : undefined
  } finally {
    closeSync(descriptor)
  }
}

/**
 * Returns how many bytes LMDB is using in this file. The file itself can be larger, because a file
 * that was recycled from a deleted environment keeps its old size.
 */
export function usedBytesOf(file: string): number {
  const allocatedBytes = statSync(file).blocks * 512
  const descriptor = openSync(file, 'r')
  try {
    const first = readMetaPage(descriptor, 0)
    const second = first === undefined ? undefined : readMetaPage(descriptor, first.pageBytes)
    if (first === undefined || second === undefined) return allocatedBytes
    const pageCount = Math.max(first.lastPage, second.lastPage) + 1
    return Math.min(allocatedBytes, pageCount * first.pageBytes)
  } finally {
    closeSync(descriptor)
  }
}

export interface MetaPage {
  readonly pageBytes: number
  /** The root page of LMDB's B-tree; an out-of-range number if the tree is empty. */
  readonly root: number
  readonly entryCount: number
  readonly lastPage: number
  readonly transaction: number
}

/** One of the two meta pages of an LMDB file, as this version of lmdb-js lays them out. */
export function readMetaPage(descriptor: number, at: number): MetaPage | undefined {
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
  return { pageBytes, root, entryCount, lastPage, transaction }
}
