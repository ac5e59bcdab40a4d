// Makes reads of one place in a file fail with EIO, until the current test ends.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { onTestFinished, vi } from 'vitest'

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
  const read = (descriptor: number, target: Uint8Array, from: number, length: number, at = -1) => {
    const file = fs.fstatSync(descriptor)
    const isFile = file.ino === ino && file.birthtimeMs === birthtimeMs
    if (
      isFile &&
      at >= 0 &&
      at <= position &&
      position < at + length &&
      failures.count < maxCount
    ) {
      failures.count += 1
      eio()
    }
    return readSync(descriptor, target, from, length, at)
  }
  vi.spyOn(fs, 'readSync').mockImplementation(read as typeof readSync)
  syncBuiltinESMExports()
  onTestFinished(() => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
  return failures
}
