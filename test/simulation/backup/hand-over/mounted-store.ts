// The real store of a `file://` backup, on one host's simulated NFS mount. The mount remembers
// missing names until their folder is opened, and it can be unmounted.

import { type Clock, type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { FileStore } from '@klamm/node/objects/file-store'
import type { ObjectTasks } from '@klamm/node/objects/object-tasks'

/** For how long Linux remembers a missing name at least, in ms. */
const rememberedMs = 30_000

export class MountedStore extends FileStore {
  /** Set by a bug: the host has created the backup's folder on its own disk. */
  hasLocalFolder = false
  readonly #local: ObjectStore
  readonly #server: ObjectStore
  readonly #clock: Clock
  readonly #isMounted: () => boolean
  /** The monotonic time until which a file or folder counts as missing. */
  readonly #missingUntilMs = new Map<string, number>()

  constructor(server: ObjectStore, local: ObjectStore, clock: Clock, isMounted: () => boolean) {
    super('/mnt/backup')
    this.#local = local
    this.#server = server
    this.#clock = clock
    this.#isMounted = isMounted
  }

  override watchFolder(): undefined {}

  protected override async perform<Name extends keyof ObjectTasks>(
    name: Name,
    [, ...args]: Parameters<ObjectTasks[Name]>,
    signal: AbortSignal,
  ): Promise<ReturnType<ObjectTasks[Name]>> {
    if (!this.#isMounted() && !this.hasLocalFolder) throw noEntry()
    const store = this.#isMounted() ? this.#server : this.#local
    const tasks: Partial<Record<keyof ObjectTasks, (...args: never[]) => unknown>> = {
      get: (key: string, range: undefined) =>
        this.#lookUp(key, () => store.get(key, range, signal).catch(unlessMissing)),
      list: (folder: string) =>
        this.#lookUp(folder, async () => {
          const pages = await Array.fromAsync(store.list(folder, signal))
          return pages.length > 0 || folder === '' ? pages.map(page => page.join('\0')) : undefined
        }),
      put: async (key: string, bytes: Uint8Array, keeps: boolean) => {
        await (keeps ? store.putIfAbsent(key, bytes, signal) : store.put(key, bytes, signal))
        this.#forget(path => key.startsWith(path))
      },
      remove: (key: string) => store.delete(key, signal),
      open: (key: string) => this.#forget(path => key.startsWith(path.replace(/[^/]+\/?$/, ''))),
      hasHardLinks: () => true,
    }
    return await Reflect.apply(tasks[name] as () => unknown, undefined, args)
  }

  async #lookUp<T>(path: string, ask: () => Promise<T | undefined>): Promise<T> {
    if (this.#clock.monotonicMs() < (this.#missingUntilMs.get(path) ?? 0)) throw noEntry()
    const found = await ask()
    if (found !== undefined) return found
    this.#missingUntilMs.set(path, this.#clock.monotonicMs() + rememberedMs)
    throw noEntry()
  }

  #forget(isAffected: (path: string) => boolean): void {
    for (const path of this.#missingUntilMs.keys()) {
      if (isAffected(path)) this.#missingUntilMs.delete(path)
    }
  }
}

function noEntry(): Error {
  return Object.assign(new Error('no such file or directory'), { code: 'ENOENT' })
}

function unlessMissing(error: unknown): undefined {
  if (!(error instanceof ObjectStoreError && error.code === 'missing')) throw error
}
