// Calls functions of glibc that Node.js does not offer. koffi aborts the process if its thread is
// terminated while it loads or runs, so callers must be in an `uninterrupted` section. A thread
// whose termination does not wait for such a section gets no glibc.

import { readFileSync } from 'node:fs'
import { loadModule } from './load-module.ts'
import { canDelayTermination } from './safe-worker.ts'

type Call = (...values: unknown[]) => unknown

interface Library {
  func(prototype: string): Call
  func(name: string, result: string, parameters: readonly unknown[]): Call
}

interface Koffi {
  /** With null, the process's own symbols, which include those of `LD_PRELOAD`. */
  load(name: null): Library
  struct(members: Record<string, string>): unknown
  pointer(type: unknown): unknown
  errno(): number
}

export interface Glibc extends Library, Pick<Koffi, 'errno'> {
  /** The type of a parameter that points to such a struct. */
  pointerTo(members: Record<string, string>): unknown
}

/** Whether glibc is among a process's mapped files. Before 2.34 its name has its version. */
export function hasGlibc(maps: string): boolean {
  return /\/libc(\.so\.6|-2\.\d+\.so)( \(deleted\))?$/m.test(maps)
}

/**
 * Loads koffi's binary by its path, because the `koffi` package has an install script. Returns
 * undefined also if an old glibc lacks one of the `required` functions.
 */
export function loadGlibc(required: readonly string[] = []): Glibc | undefined {
  if (!canDelayTermination()) return undefined
  try {
    // Where musl has glibc's library names, as with Alpine's gcompat, koffi's binary loads and then
    // aborts the process.
    if (!hasGlibc(readFileSync('/proc/self/maps', 'latin1'))) return undefined
    const { platform, arch } = process
    const path = `@koromix/koffi-${platform}-${arch}/${platform}_${arch}/koffi.node`
    const koffi = loadModule(path, import.meta.url) as Koffi
    const library = koffi.load(null)
    for (const name of required) library.func(name, 'void', [])
    return {
      func: library.func.bind(library),
      errno: () => koffi.errno(),
      pointerTo: members => koffi.pointer(koffi.struct(members)),
    }
  } catch {
    // This is not Linux, or optional dependencies were not installed.
    return undefined
  }
}
