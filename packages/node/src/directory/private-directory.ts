// Keeps the other users of the host out of a data directory that Klamm has not created itself.

import { chmodSync, lstatSync, readdirSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { systemCode } from '@klamm/base/node'

const modes = { permissions: 0o7777, sticky: 0o1000, others: 0o007 }

/**
 * The group keeps its access, because containers share volumes that way. A directory that belongs
 * to another user, or to all, keeps its mode. The folders in it, which have the records, are closed
 * instead, as the storage engine does with new ones.
 */
export function keepPrivate(directory: string): void {
  // Windows has access lists instead of modes.
  if (process.platform === 'win32' || closeToOthers(realpathSync(directory))) return
  for (const name of readdirSync(directory)) closeToOthers(join(directory, name))
}

/** Returns whether it is a directory that other users cannot enter now. */
function closeToOthers(path: string): boolean {
  try {
    const stats = lstatSync(path)
    if (!stats.isDirectory() || (stats.mode & modes.sticky) !== 0) return false
    if ((stats.mode & modes.others) === 0) return true
    if (stats.uid !== process.geteuid?.()) return false
    chmodSync(path, stats.mode & modes.permissions & ~modes.others)
    return true
  } catch (error) {
    // Some file systems have fixed modes.
    if (systemCode(error) === undefined) throw error
    return false
  }
}
