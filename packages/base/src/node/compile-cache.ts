// Chooses the directory of Node's compile cache. The cache cuts the time to start Klamm from source
// to a third.
//
// By default, Node uses a shared temporary directory. Any local user could plant code there, and V8
// would execute that code. So Klamm uses a directory that the current user owns.

import { lstatSync, mkdirSync } from 'node:fs'
import NodeModule from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemCode } from './socket-errors.ts'

/** Deno has no compile cache. */
const node: Partial<typeof NodeModule> = NodeModule

/**
 * Enables the compile cache. Call this before loading any large module. NODE_COMPILE_CACHE
 * overrides the directory, and NODE_DISABLE_COMPILE_CACHE=1 disables the cache. Returns the cache
 * directory for this version of Node, or undefined if there is no cache.
 */
export function openCompileCache(): string | undefined {
  const directory = process.env.NODE_COMPILE_CACHE || ownDirectory()
  if (directory === undefined || process.env.NODE_DISABLE_COMPILE_CACHE) return undefined
  node.enableCompileCache?.(directory)
  return node.getCompileCacheDir?.()
}

/** Saves the cache now. Node otherwise does so at exit, which a killed process never reaches. */
export function flushCompileCache(): void {
  node.flushCompileCache?.()
}

function ownDirectory(): string | undefined {
  const uid = process.getuid?.()
  // On Windows, LOCALAPPDATA is per user and not writable by others.
  const parent = uid === undefined ? process.env.LOCALAPPDATA : tmpdir()
  if (parent === undefined) return undefined
  const directory = join(parent, `klamm-code-${uid ?? 'own'}`)
  return isOwn(directory, uid) ? directory : undefined
}

function isOwn(directory: string, uid: number | undefined): boolean {
  try {
    mkdirSync(directory, { mode: 0o700 })
  } catch (error) {
    const code = systemCode(error)
    if (code === undefined) throw error
    if (code !== 'EEXIST') return false
  }
  // The system may clean up old temporary files at any time.
  const found = lstatSync(directory, { throwIfNoEntry: false })
  if (found?.isDirectory() !== true) return false
  return uid === undefined || (found.uid === uid && (found.mode & 0o022) === 0)
}
