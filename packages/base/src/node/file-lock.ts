// A kernel lock on a file in a directory. The lock is visible from every PID and network namespace.
// It is released when its holder exits or is killed. That includes a terminated worker thread,
// because Node closes the thread's file descriptors.
//
// The lock (F_OFD_SETLK on Linux, flock on macOS, LockFileEx on Windows) belongs to the open file,
// not to the process, so it also excludes other threads. The file stays empty. It is never deleted,
// because two processes could then each lock a different file with the same path.

import { closeSync, constants, existsSync, openSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { StorageError } from '../env/index.ts'
import { checkRuntime } from './runtime.ts'
import { closedWithThread } from './safe-worker.ts'
import { systemCode } from './socket-errors.ts'

const fileName = '.klamm.lock'

interface Addon {
  /** A length of 0 locks the whole file. Throws EAGAIN if a conflicting lock is held. */
  tryLock(descriptor: number, offset: number, length: number, isExclusive: boolean): void
  unlock(descriptor: number, offset: number, length: number): void
}

/**
 * Locks an existing directory. Returns undefined if the directory is already locked. Throws a
 * StorageError with code `io` if locking fails for another reason. Locks with different file names
 * are independent.
 */
export function tryLockExclusive(directory: string, name = fileName): Disposable | undefined {
  return tryLock(join(directory, name), true)
}

/**
 * Takes a shared lock for readers, which conflicts only with `tryLockExclusive`. This function does
 * not create the lock file, so if the directory was never locked, no lock is taken.
 */
export function tryLockShared(directory: string): Disposable | undefined {
  const file = join(directory, fileName)
  return existsSync(file) ? tryLock(file, false) : { [Symbol.dispose]: () => {} }
}

function tryLock(file: string, isExclusive: boolean): Disposable | undefined {
  const addon = loadAddon()
  using stack = new DisposableStack()
  try {
    const descriptor = openSync(file, isExclusive ? constants.O_RDWR | constants.O_CREAT : 'r')
    stack.defer(() => closeSync(descriptor))
    stack.use(closedWithThread(descriptor))
    addon.tryLock(descriptor, 0, 0, isExclusive)
    // Unlock before closing. If a child process is being spawned, it shares this descriptor, so
    // closing our copy alone would not release the lock.
    stack.defer(() => addon.unlock(descriptor, 0, 0))
    return stack.move()
  } catch (error) {
    const code = systemCode(error)
    if (code === 'EAGAIN') return undefined
    throw new StorageError(
      'io',
      `cannot lock ${file} (${code ?? error}): it must be a file that this user can create and ` +
        'write to, on a file system that supports locks',
      { cause: error },
    )
  }
}

/**
 * Loads the native addon by its path. The package's own loader finds no binary on Alpine, although
 * the Linux binary uses only functions that musl also provides. That of 1.6.0 does not: it calls
 * `fcntl64`, and crashes there.
 */
function loadAddon(): Addon {
  checkRuntime('broker')
  const load = createRequire(import.meta.url)
  const root = dirname(load.resolve('fs-native-extensions'))
  const platform = `${process.platform}-${process.arch}`
  const path = join(root, 'prebuilds', platform, 'fs-native-extensions.node')
  if (existsSync(path)) return load(path) as Addon
  throw new StorageError(
    'io',
    `cannot lock a data directory on ${platform}: use Linux, macOS or Windows on x64 or arm64`,
  )
}
