// Inspects an LMDB file without using LMDB. If a file is truncated or is not an LMDB file, LMDB
// crashes the process with a signal instead of returning an error.

import { existsSync, statSync } from 'node:fs'
import { StorageError } from '@klamm/base/env'
import { LmdbPages } from './lmdb-pages.ts'

/**
 * Throws StorageError `corrupt` if the file is missing or is not safe for LMDB to open. `name` is
 * used in the error message.
 */
export function checkFile(name: string, file: string): void {
  const damage = existsSync(file) ? corruptionReasonOf(file) : 'is missing'
  if (damage !== undefined) throw new StorageError('corrupt', `${name} ${damage}`)
}

/** Returns the reason why LMDB must not open a file, or undefined if the file is safe to open. */
export function corruptionReasonOf(file: string): string | undefined {
  const { size } = statSync(file)
  if (size === 0) return undefined
  using pages = new LmdbPages(file)
  if (pages.metas.length < 2) return 'is not an LMDB file'
  const missing = pages.missingPage()
  if (missing === undefined) return undefined
  if ((missing + 1) * pages.pageBytes <= size) return `has a corrupt page ${missing}`
  return `is truncated to ${size} bytes, but must include page ${missing}`
}

/**
 * Returns how many bytes LMDB is using in this file. The file itself can be larger, because a file
 * that was recycled from a deleted environment keeps its old size.
 */
export function usedBytesOf(file: string): number {
  const allocatedBytes = statSync(file).blocks * 512
  using pages = new LmdbPages(file)
  if (pages.metas.length < 2) return allocatedBytes
  const pageCount = Math.max(...pages.metas.map(({ lastPage }) => lastPage)) + 1
  return Math.min(allocatedBytes, pageCount * pages.pageBytes)
}
