// Calls functions of glibc that Node.js does not offer. koffi aborts the process if its thread is
// terminated while it loads or runs, so callers must be in an `uninterrupted` section.

import { readFileSync } from 'node:fs'
import { loadModule } from './load-module.ts'

interface Library {
  func(prototype: string): (...values: unknown[]) => unknown
}

/** Whether glibc is among a process's mapped files. Before 2.34 its name has its version. */
export function hasGlibc(maps: string): boolean {
  return /\/libc(\.so\.6|-2\.\d+\.so)( \(deleted\))?$/m.test(maps)
}

/** Loads koffi's binary by its path, because the `koffi` package has an install script. */
export function loadGlibc(): Library | undefined {
  try {
    // Where musl has glibc's library names, as with Alpine's gcompat, koffi's binary loads and then
    // aborts the process.
    if (!hasGlibc(readFileSync('/proc/self/maps', 'latin1'))) return undefined
    const { platform, arch } = process
    const path = `@koromix/koffi-${platform}-${arch}/${platform}_${arch}/koffi.node`
    const koffi = loadModule(path, import.meta.url) as { load(name: string): Library }
    return koffi.load('libc.so.6')
  } catch {
    // This is not Linux, or optional dependencies were not installed.
    return undefined
  }
}
