// Ensures that only one thread uses a broker's data directory, by taking a kernel file lock. The
// owner also writes its identity to a file named `.lock`, which error messages use.

import { readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, uptime } from 'node:os'
import { basename, join } from 'node:path'
import { StorageError } from '@klamm/base/env'
import { jsonIn, nodeClock, nodeModule, tryLockExclusive, tryLockShared } from '@klamm/base/node'

interface Owner {
  readonly pid: number
  /**
   * The id of the owning thread, or the pid if that id is unknown. A thread may exit long before
   * its process.
   */
  readonly threadId: number
  /** The namespace of `pid`. */
  readonly pidNamespace: string | undefined
}

/** Locks the directory, or throws StorageError `inUse` and leaves it unchanged. */
export function lock(path: string): Disposable {
  const file = join(path, '.lock')
  using stack = new DisposableStack()
  if (stack.use(tryLockExclusive(path)) === undefined) throw inUse(path, ownerName(readOwner(file)))
  const own: Owner = { pid: process.pid, threadId: currentThreadId(), pidNamespace: pidNamespace() }
  // An earlier owner's file may belong to another user.
  rmSync(file, { force: true })
  writeFileSync(file, JSON.stringify(own))
  stack.defer(() => rmSync(file, { force: true }))
  return stack.move()
}

/**
 * Takes a shared lock, so that no broker can open the directory while it is being read. Throws
 * StorageError `inUse`.
 */
export function lockForReading(path: string): Disposable {
  const shared = tryLockShared(path)
  if (shared !== undefined) return shared
  throw inUse(path, `${ownerName(readOwner(join(path, '.lock')))}: stop the broker first`)
}

function inUse(path: string, by: string): StorageError {
  return new StorageError('inUse', `${path} is open in ${by}`)
}

function ownerName(owner: Owner | undefined): string {
  // The lock is held by `lockForReading`, or by a broker that has not written `.lock` yet.
  if (owner === undefined) return 'another process'
  if ((owner.pidNamespace ?? pidNamespace()) !== pidNamespace()) {
    return `process ${owner.pid} of another container or host`
  }
  if (owner.pid !== process.pid) return `process ${owner.pid}`
  return owner.threadId === currentThreadId() ? 'this thread' : 'another thread'
}

function pidNamespace(): string {
  const host = hostname()
  try {
    return `${host} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return host
  }
}

/** The OS id of the current thread, or the pid if /proc is unavailable. */
function currentThreadId(): number {
  try {
    return Number(basename(readlinkSync('/proc/thread-self')))
  } catch {
    return process.pid
  }
}

/**
 * Returns an id that changes whenever the machine reboots. Recovery uses the id to distinguish a
 * killed process from a possible power cut. If the OS provides no such id, each call returns a new
 * value, so recovery always assumes a power cut.
 */
export function currentBootId(): string {
  const unknown = `unknown-${process.pid}-${process.hrtime.bigint()}`
  try {
    if (process.platform === 'linux') {
      return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()
    }
    if (process.platform === 'darwin') {
      return nodeModule('child_process')
        .execFileSync('sysctl', ['-n', 'kern.bootsessionuuid'], { encoding: 'latin1' })
        .trim()
    }
    if (process.platform === 'win32') {
      // The time of the boot, in units of 10 s. Rounding can only add a needless recovery.
      return `booted-${Math.round((nodeClock.wallMs() / 1_000 - uptime()) / 10)}`
    }
    return unknown
  } catch {
    // Fall back as on a platform without boot ids.
    return unknown
  }
}

function readOwner(path: string): Owner | undefined {
  try {
    const value: unknown = jsonIn(readFileSync(path, 'utf8'))
    if (!isObject(value) || typeof value.pid !== 'number') return undefined
    return {
      pid: value.pid,
      threadId: typeof value.threadId === 'number' ? value.threadId : value.pid,
      pidNamespace: typeof value.pidNamespace === 'string' ? value.pidNamespace : undefined,
    }
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function codeOf(error: unknown): unknown {
  return isObject(error) ? error.code : undefined
}
