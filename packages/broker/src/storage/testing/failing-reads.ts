// Makes reads of one place in a file fail with EIO, until the current test ends.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { onTestFinished, vi } from 'vitest'
import { pageCache } from '../engine/page-cache.ts'

export function eio(): never {
  throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
}

/** Up to `maxCount` reads that include the byte at `position` fail. */
export function failReads(
  path: string,
  position: number,
  maxCount = Number.POSITIVE_INFINITY,
): { readonly count: number } {
  const { readSync } = fs
  const { ino, birthtimeMs } = fs.statSync(path)
  const failures = { count: 0 }
  const fails = (descriptor: number, at: number, length: number): boolean => {
    const file = fs.fstatSync(descriptor)
    const isFile = file.ino === ino && file.birthtimeMs === birthtimeMs
    const includesByte = at >= 0 && at <= position && position < at + length
    return isFile && includesByte && failures.count < maxCount
  }
  const read = (descriptor: number, target: Uint8Array, from: number, length: number, at = -1) => {
    if (fails(descriptor, at, length)) {
      failures.count += 1
      eio()
    }
    return readSync(descriptor, target, from, length, at)
  }
  vi.spyOn(fs, 'readSync').mockImplementation(read as typeof readSync)
  // The page cache has no copy of a block that cannot be read.
  const cache = pageCache()
  if (cache !== undefined) {
    const readCached = cache.read
    vi.spyOn(cache, 'read').mockImplementation((descriptor, at, target) =>
      fails(descriptor, at, target.length) ? 'uncached' : readCached(descriptor, at, target),
    )
  }
  syncBuiltinESMExports()
  onTestFinished(() => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
  return failures
}
