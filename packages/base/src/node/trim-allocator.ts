// Makes glibc return its free memory to the operating system. By itself it returns only the end of
// its heap, so one small live block there keeps the memory of a past peak resident. Node.js has no
// call for this. The allocators of musl and macOS need none.

import { loadGlibc } from './glibc.ts'
import { uninterrupted } from './safe-worker.ts'

/**
 * `malloc_trim` skips the free end of a worker thread's heap, which can have up to 64 MiB. So that
 * end is first allocated, without being written, and all but its last block are freed again. The
 * blocks are smaller than the 128 KiB from which glibc may map them separately.
 */
const filler = { bytes: 120 * 1024, count: 550 }

let trim: (() => boolean) | undefined

/** Returns whether memory was returned. Takes a few ms for 100 MB. */
export function trimAllocator(): boolean {
  using _section = uninterrupted()
  trim ??= loadTrim()
  return trim()
}

function loadTrim(): () => boolean {
  const libc = loadGlibc()
  if (libc === undefined) return () => false
  const mallocTrim = libc.func('int malloc_trim(size_t)')
  const malloc = libc.func('void *malloc(size_t)')
  const free = libc.func('void free(void *)')
  return () => {
    const blocks = Array.from({ length: filler.count }, () => malloc(filler.bytes))
    const last = blocks.pop()
    for (const block of blocks) free(block)
    const hasReturned = mallocTrim(0) === 1
    free(last)
    return hasReturned
  }
}
