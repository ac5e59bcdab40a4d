// A lock that the kernel holds on a file in a directory. It is seen from every PID and network
// namespace, and is released when its holder exits, is killed, or is a terminated worker thread.
//
// Node has no flock(2), but it has SQLite: an open transaction on an empty database is a record
// lock (fcntl, or LockFileEx on Windows), which SQLite also enforces between threads. Nothing is
// written to the file, and it is never deleted: two processes could then lock two files. POSIX
// drops the lock when the process closes any descriptor of the file, so nothing else opens it.

import { accessSync, constants, existsSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { StorageError } from '../env/index.ts'
import { nodeModule } from './node-module.ts'

const fileName = '.klamm.lock'

/** The busy timeout. Two processes that start together block each other; by then one has won. */
const contentionMs = 200

const sqliteBusy = 5

/** Keeps held locks reachable; the garbage collector would close an unreferenced database. */
const held = new Set<DatabaseSync>()

/** Locks an existing directory. Returns undefined if already locked. Throws StorageError `io`. */
export function tryLockExclusive(directory: string): Disposable | undefined {
  const file = join(directory, fileName)
  return tryLock(file, false, database => {
    // SQLite opens a file that it cannot write to for reading, and then takes only a shared lock.
    accessSync(file, constants.W_OK)
    // Fails immediately if there is a holder; without it a transaction creates a journal file.
    database.exec('PRAGMA journal_mode = MEMORY')
    database.exec(`PRAGMA busy_timeout = ${contentionMs}; BEGIN EXCLUSIVE`)
  })
}

/**
 * Takes a shared lock for readers, which conflicts only with `tryLockExclusive`. It creates no
 * file, so a directory that was never locked stays unlocked.
 */
export function tryLockShared(directory: string): Disposable | undefined {
  const file = join(directory, fileName)
  if (!existsSync(file)) return { [Symbol.dispose]: () => {} }
  return tryLock(file, true, database => database.exec('BEGIN; PRAGMA schema_version'))
}

function tryLock(
  file: string,
  readOnly: boolean,
  begin: (database: DatabaseSync) => void,
): Disposable | undefined {
  let database: DatabaseSync | undefined
  try {
    database = new (loadSqlite().DatabaseSync)(file, { readOnly })
    begin(database)
    return hold(database)
  } catch (error) {
    database?.close()
    if (error instanceof Error && 'errcode' in error && error.errcode === sqliteBusy)
      return undefined
    const reason = error instanceof Error ? error.message : String(error)
    throw new StorageError(
      'io',
      `cannot lock ${file} (${reason}): it must be an empty file that this user can create and ` +
        'write to, on a file system that supports locks',
      { cause: error },
    )
  }
}

/** Early versions of Node.js 24 print an ExperimentalWarning when the module is loaded. */
function loadSqlite(): typeof import('node:sqlite') {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return nodeModule('sqlite')
  } finally {
    process.emitWarning = emitWarning
  }
}

function hold(database: DatabaseSync): Disposable {
  held.add(database)
  return {
    [Symbol.dispose]: () => {
      if (held.delete(database)) database.close()
    },
  }
}
