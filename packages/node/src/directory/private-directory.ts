// Keeps the other users of the host out of a data directory that Klamm has not created itself.

import { chmodSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Logger } from '@klamm/base/env'
import { systemCode } from '@klamm/base/node'
import { isUnused } from './first-start.ts'

const modes = { permissions: 0o7777, sticky: 0o1000, others: 0o007, othersEnter: 0o001 }

/**
 * A directory with data keeps its mode, because a backup tool may rely on it. The group keeps its
 * access, because containers share volumes that way.
 */
export function keepPrivate(directory: string, log: Logger): void {
  // Windows has access lists instead of modes.
  if (process.platform === 'win32') return
  const { mode, uid } = statSync(directory)
  if ((mode & modes.others) === 0) return
  // A sticky directory, such as /tmp, is meant for all users.
  const isOwn = uid === process.geteuid?.() && (mode & modes.sticky) === 0
  try {
    if (isOwn && isUnused(directory)) chmodSync(directory, mode & modes.permissions & ~modes.others)
  } catch (error) {
    // Some file systems have fixed modes.
    if (systemCode(error) === undefined) throw error
  }
  if (!canOthersEnter(realpathSync(directory))) return
  log.warn('other users of this host can read the data directory: run "chmod o-rwx" on it', {
    path: directory,
  })
}

function canOthersEnter(path: string): boolean {
  // Node's permission model may hide the directories above.
  if (process.permission?.has('fs.read', path) === false) return true
  if ((statSync(path).mode & modes.othersEnter) === 0) return false
  return dirname(path) === path || canOthersEnter(dirname(path))
}
