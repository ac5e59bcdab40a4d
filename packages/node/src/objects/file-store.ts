// An object store in a directory, with one file per object. A put is atomic and flushed.
// See docs/internals/design/backup.md#a-backup-in-a-directory.

import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import {
  type ObjectRange,
  type ObjectStore,
  ObjectStoreError,
  type WatchedFolder,
} from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { claimKey } from '@klamm/broker/backup-claim'
import { checkKey, MissingFolderError, missingObject, shortObject } from './keys.ts'
import { codeOf, type ObjectTasks } from './object-tasks.ts'
import { inThread } from './object-threads.ts'

const forbidden = ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EISDIR', 'EEXIST', 'ENAMETOOLONG']

/** The result of a task that has failed with ENOENT. */
const absent = Symbol('absent')

type Result<Name extends keyof ObjectTasks> = ReturnType<ObjectTasks[Name]>

export class FileStore implements ObjectStore {
  readonly location: string
  readonly mayBeUnmounted = true
  readonly #root: string

  /** `root` is absolute. It is never created, because it may only be unmounted (LEASE-9). */
  constructor(root: string) {
    this.#root = root
    this.location = pathToFileURL(root).href
  }

  put(key: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#put(key, bytes, false, signal)
  }

  putIfAbsent(key: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    return this.#put(key, bytes, true, signal)
  }

  async hasConditionalWrites(signal: AbortSignal): Promise<boolean> {
    const result = await this.#run('hasHardLinks', [this.#root], '', signal)
    if (result === absent) throw new MissingFolderError(this)
    return result
  }

  async get(key: string, range: ObjectRange | undefined, signal: AbortSignal): Promise<Uint8Array> {
    const bytes = await this.#run('get', [this.#root, checkKey(key), range], key, signal)
    if (bytes === absent) throw missingObject(this, key)
    if (range !== undefined && bytes.length < range.length) throw shortObject(this, key)
    return bytes
  }

  async *list(folder: string, signal: AbortSignal): AsyncGenerator<readonly string[]> {
    if (folder !== '') checkKey(folder.slice(0, -1))
    const pages = await this.#run('list', [this.#root, folder, nodeClock.wallMs()], folder, signal)
    for (const page of pages === absent ? [] : pages) {
      signal.throwIfAborted()
      yield page.split('\0')
    }
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    await this.#run('remove', [this.#root, checkKey(key)], key, signal)
  }

  /**
   * NFS remembers a missing name for up to a minute, although another host may have created it. It
   * forgets that when the folder is opened. Rejects with MissingFolderError.
   */
  async openFolders(key: string, signal: AbortSignal): Promise<void> {
    const result = await this.#attempt('open', [this.#root, key, key === claimKey], signal)
    if (result === absent) throw new MissingFolderError(this)
    if (result !== undefined) throw new MissingFolderError(this, result)
  }

  /** An open directory has no links left once it is deleted, whatever its path leads to now. */
  watchFolder(folder: string): WatchedFolder | undefined {
    // Windows could not create the folder again while it is open.
    if (process.platform === 'win32') return undefined
    let descriptor: number
    try {
      // Not in a backup thread, which closes its files when it has been idle.
      descriptor = openSync(join(this.#root, folder), 'r')
    } catch {
      return undefined
    }
    const closed = new AbortController()
    // After a failure it is not asked again, because a mount that hangs would take every thread.
    let asking: Promise<boolean> | undefined
    const ask = async (): Promise<boolean> => {
      const isUnlinked = await inThread(
        'isUnlinked',
        [descriptor, this.#root],
        this.location,
        closed.signal,
      )
      asking = undefined
      return isUnlinked
    }
    return {
      isDeleted: () => (asking ??= ask().catch(() => false)),
      [Symbol.dispose]: () => {
        closed.abort()
        closeSync(descriptor)
      },
    }
  }

  /** The simulator replaces the file system here. */
  protected perform<Name extends keyof ObjectTasks>(
    name: Name,
    args: Parameters<ObjectTasks[Name]>,
    signal: AbortSignal,
  ): Promise<Result<Name>> {
    return inThread(name, args, this.location, signal)
  }

  async #put(key: string, bytes: Uint8Array, keeps: boolean, signal: AbortSignal): Promise<void> {
    const result = await this.#run('put', [this.#root, checkKey(key), bytes, keeps], key, signal)
    if (result !== absent) return
    throw new ObjectStoreError(
      'unavailable',
      `the folder of ${key} in ${this.location} has vanished`,
    )
  }

  /** `absent` only if the root exists, and no cache has hidden `key`. */
  async #run<Name extends keyof ObjectTasks>(
    name: Name,
    args: Parameters<ObjectTasks[Name]>,
    key: string,
    signal: AbortSignal,
  ): Promise<Result<Name> | typeof absent> {
    const result = await this.#attempt(name, args, signal)
    if (result !== absent) return result
    await this.openFolders(key, signal)
    return await this.#attempt(name, args, signal)
  }

  async #attempt<Name extends keyof ObjectTasks>(
    name: Name,
    args: Parameters<ObjectTasks[Name]>,
    signal: AbortSignal,
  ): Promise<Result<Name> | typeof absent> {
    try {
      return await this.perform(name, args, signal)
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof ObjectStoreError) throw error
      if (codeOf(error) === 'ENOENT') return absent
      const code = forbidden.includes(codeOf(error)) ? 'denied' : 'unavailable'
      throw new ObjectStoreError(code, `cannot use ${this.location}: ${Object(error).message}`)
    }
  }
}
