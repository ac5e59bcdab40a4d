// Chooses the directory of Node's compile cache, which cuts the time of a start from source to a
// third.
//
// V8 executes the cached code. Node's default is a shared temporary directory that any local user
// could have populated, so Klamm uses a directory owned by the current user.

import { lstatSync, mkdirSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemCode } from './socket-errors.ts'

/**
 * Call this before loading any large module. NODE_COMPILE_CACHE overrides the directory, and
 * NODE_DISABLE_COMPILE_CACHE=1 disables the cache.
 */
export function openCompileCache(): void {
  if (process.env.NODE_COMPILE_CACHE) {
    enableCompileCache()
    return
  }
  const uid = process.getuid?.()
  // On Windows, LOCALAPPDATA is per user and not writable by others.
  const parent = uid === undefined ? process.env.LOCALAPPDATA : tmpdir()
  if (parent === undefined) return
  const directory = join(parent, `klamm-code-${uid ?? 'own'}`)
  if (isOwn(directory, uid)) enableCompileCache(directory)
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
