// Makes glibc return its free memory to the operating system. By itself it returns only the end of
// its heap, so one small live block there keeps the memory of a past peak resident. Node.js has no
// call for this. The allocators of musl and macOS need none.

import { readFileSync } from 'node:fs'
import { loadModule } from './load-module.ts'
import { uninterrupted } from './safe-worker.ts'

interface Koffi {
  load(library: string): { func(prototype: string): (argument: unknown) => unknown }
}

/**
 * `malloc_trim` skips the free end of a worker thread's heap, which can have up to 64 MiB. So that
 * end is first allocated, without being written, and all but its last block are freed again. The
 * blocks are smaller than the 128 KiB from which glibc may map them separately.
 */
const filler = { bytes: 120 * 1024, count: 550 }

let trim: (() => boolean) | undefined

/** Returns whether memory was returned. Takes a few ms for 100 MB. */
export function trimAllocator(): boolean {
  // koffi aborts the process if its thread is terminated while it loads or runs.
  using _section = uninterrupted()
  trim ??= loadTrim()
  return trim()
}

/** Whether glibc is among a process's mapped files. Before 2.34 its name has its version. */
export function hasGlibc(maps: string): boolean {
  return /\/libc(\.so\.6|-2\.\d+\.so)( \(deleted\))?$/m.test(maps)
}

/** Loads koffi's binary by its path, because the `koffi` package has an install script. */
function loadTrim(): () => boolean {
  try {
    // Where musl has glibc's library names, as with Alpine's gcompat, koffi's binary loads and then
    // aborts the process.
    if (!hasGlibc(readFileSync('/proc/self/maps', 'latin1'))) return () => false
    const { platform, arch } = process
    const path = `@koromix/koffi-${platform}-${arch}/${platform}_${arch}/koffi.node`
    const koffi = loadModule(path, import.meta.url) as Koffi
    const libc = koffi.load('libc.so.6')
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
  } catch {
    // This is not Linux, or optional dependencies were not installed.
    return () => false
  }
}
