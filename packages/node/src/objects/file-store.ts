// An object store in a directory, with one file per object. A put is atomic and flushed.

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
import { checkKey, missingObject, shortObject } from './keys.ts'
import { codeOf, type ObjectTasks } from './object-tasks.ts'
import { inThread } from './object-threads.ts'

const forbidden = ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EISDIR', 'EEXIST', 'ENAMETOOLONG']

export class FileStore implements ObjectStore {
  readonly location: string
  readonly mayBeUnmounted = true
  readonly #root: string

  /** `root` is absolute. The first put creates it. */
  constructor(root: string) {
    this.#root = root
    this.location = pathToFileURL(root).href
  }

  async put(key: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    await this.#run('put', [this.#root, checkKey(key), bytes, false], signal)
  }

  async putIfAbsent(key: string, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
    await this.#run('put', [this.#root, checkKey(key), bytes, true], signal)
  }

  async get(key: string, range: ObjectRange | undefined, signal: AbortSignal): Promise<Uint8Array> {
    const bytes = await this.#run('get', [this.#root, checkKey(key), range], signal)
    if (bytes === undefined) throw missingObject(this, key)
    if (range !== undefined && bytes.length < range.length) throw shortObject(this, key)
    return bytes
  }

  async *list(folder: string, signal: AbortSignal): AsyncGenerator<readonly string[]> {
    if (folder !== '') checkKey(folder.slice(0, -1))
    const pages = await this.#run('list', [this.#root, folder, nodeClock.wallMs()], signal)
    for (const page of pages ?? []) {
      signal.throwIfAborted()
      yield page.split('\0')
    }
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    await this.#run('remove', [this.#root, checkKey(key)], signal)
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

  /** Undefined if the file or folder does not exist. */
  async #run<Name extends keyof ObjectTasks>(
    name: Name,
    args: Parameters<ObjectTasks[Name]>,
    signal: AbortSignal,
  ): Promise<ReturnType<ObjectTasks[Name]> | undefined> {
    try {
      return await inThread(name, args, this.location, signal)
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof ObjectStoreError) throw error
      if (codeOf(error) === 'ENOENT' && name !== 'put') return undefined
      const code = forbidden.includes(codeOf(error)) ? 'denied' : 'unavailable'
      throw new ObjectStoreError(code, `cannot use ${this.location}: ${Object(error).message}`)
    }
  }
}
