// Decides which process of a host runs the broker of a data directory: the one that holds a kernel
// lock on a file in it. The owner keeps the lock while its broker restarts after a crash, and says
// in a second file how the other processes reach it.

import { createHash, randomBytes, timingSafeEqual } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { systemCode, tryLockExclusive } from '@klamm/base/node'
import { fullDiskAdvice } from '@klamm/node/directory/full-disk'

const files = { lock: '.klamm.owner.lock', contact: '.klamm.owner' }

export interface OwnerContact {
  readonly pid: number
  /** Processes in different containers of a pod can have the same `pid`. */
  readonly pidNamespace: string
  /** The path of a Unix socket. Each owner has a new one. */
  readonly path: string
  readonly token: string
  /** The secret of a private peer port. Unlike the token, it is never sent. */
  readonly portSecret?: string | undefined
}

/** The directories of this process's open brokers. */
const used = new Set<string>()

/** Creates the directory. Throws ConfigError if that fails, or if this process already uses it. */
export function useDirectory(directory: string): Disposable {
  const path = orConfigError(directory, () => {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    return realpathSync(directory)
  })
  if (used.has(path)) throw usedTwice(directory)
  used.add(path)
  return { [Symbol.dispose]: () => void used.delete(path) }
}

export function usedTwice(directory: string): ConfigError {
  return new ConfigError(
    `data directory ${directory} is in use by this process: call startBroker once and share ` +
      'its result, or give each broker its own directory. For hot reloading, set reuse: true ' +
      'and restart the process when the options change. If a queue definition has started the ' +
      'broker, defaultBroker() returns it',
  )
}

/** Returns undefined if another process is the owner. Throws ConfigError. */
export function tryLockAsOwner(directory: string): Disposable | undefined {
  return orConfigError(directory, () => {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    return tryLockExclusive(directory, files.lock)
  })
}

export function newContact(): OwnerContact {
  const name = `klamm-${randomBytes(12).toString('hex')}`
  // Not in the data directory: its path may be too long for a socket, and backup tools refuse one.
  // Linux has abstract socket names, which need no writable directory and leave no file behind.
  const path = process.platform === 'linux' ? `\0${name}` : join(tmpdir(), `${name}.sock`)
  return {
    pid: process.pid,
    pidNamespace: pidNamespace(),
    path,
    token: randomBytes(24).toString('hex'),
  }
}

export function isSameToken(a: string, b: string): boolean {
  const hash = (text: string) => createHash('sha256').update(text).digest()
  return timingSafeEqual(hash(a), hash(b))
}

export function isThisProcess(contact: OwnerContact): boolean {
  return contact.pid === process.pid && contact.pidNamespace === pidNamespace()
}

function pidNamespace(): string {
  const link = '/proc/self/ns/pid'
  return existsSync(link) ? readlinkSync(link) : ''
}

/** For the holder of the lock. A reader may see half of the file, and then tries again. */
export function publishContact(directory: string, contact: OwnerContact): Disposable {
  const file = join(directory, files.contact)
  rmSync(file, { force: true })
  writeFileSync(file, JSON.stringify(contact), { mode: 0o600, flag: 'wx' })
  return {
    [Symbol.dispose]() {
      try {
        rmSync(file, { force: true })
      } catch (error) {
        // A file that stays behind is harmless, as after a kill: nobody listens at its socket.
        if (systemCode(error) === undefined) throw error
      }
    },
  }
}

export function readContact(directory: string): OwnerContact | undefined {
  try {
    const contact = JSON.parse(readFileSync(join(directory, files.contact), 'utf8'))
    return typeof contact.path === 'string' ? contact : undefined
  } catch {
    return undefined
  }
}

function orConfigError<T>(directory: string, run: () => T): T {
  try {
    return run()
  } catch (error) {
    const message = `the data directory ${directory} cannot be used: ${(error as Error).message}`
    throw new ConfigError(message + fullDiskAdvice(error), { cause: error })
  }
}
