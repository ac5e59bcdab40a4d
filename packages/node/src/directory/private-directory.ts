// Keeps the other users of the host out of a data directory that Klamm has not created itself.

import { chmodSync, lstatSync, readdirSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { systemCode } from '@klamm/base/node'

const modes = { permissions: 0o7777, sticky: 0o1000, others: 0o007 }

/** The folders that have records: those of the storage engine, and the ones that it sets aside. */
const ownFolders = [
  /^(segment-\d{10}|raft(-\d+)?|meta(-copy)?|index(-corrupt)?|(jobs|schedule)-\d+b?)$/,
  /^\.(spare-\d+|dropped-.+|damaged|replaced|replacing)$/,
]

/** What else a directory of only Klamm's has. None of it has records. */
const ownFiles = [
  /^\.(klamm\..+|lock|unsynced|write-failed|disk-id|restarts|gitignore)$/,
  /^(first-start|generation\.json(\.copy)?|restore\.json|lost\+found)$/,
]

/**
 * The group keeps its access, because containers share volumes that way. A directory keeps its mode
 * if it belongs to another user or to all, or has anything that is not Klamm's. Klamm's folders in
 * it are closed instead, as the storage engine does with new ones.
 */
export function keepPrivate(directory: string): void {
  // Windows has access lists instead of modes.
  if (process.platform === 'win32') return
  const names = readdirSync(directory)
  const folders = names.filter(name => ownFolders.some(pattern => pattern.test(name)))
  const files = names.filter(name => ownFiles.some(pattern => pattern.test(name)))
  const isOwn = folders.length + files.length === names.length
  if (isOwn && closeToOthers(realpathSync(directory))) return
  for (const name of folders) closeToOthers(join(directory, name))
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
