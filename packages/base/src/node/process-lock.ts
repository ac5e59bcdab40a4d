// Ensures that only one process at a time uses a directory. The OS releases the lock when the
// process exits, even in a crash, so it never goes stale.

import { mkdirSync } from 'node:fs'
import { StorageError } from '../env/index.ts'
import { tryLockExclusive } from './file-lock.ts'

/**
 * Locks a directory, creating it if necessary. Throws StorageError `inUse` while any thread of any
 * process holds the lock, even one in another container that shares the volume.
 */
export function lockDirectory(directory: string): Disposable {
  mkdirSync(directory, { recursive: true })
  const lock = tryLockExclusive(directory)
  if (lock === undefined) throw new StorageError('inUse', `another process uses ${directory}`)
  return lock
}
