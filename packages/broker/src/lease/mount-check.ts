// Keeps an instance from using the empty mount point of a directory store as its lease, while other
// hosts use the real one (LEASE-7, docs/internals/design/backup.md#a-lease-that-vanishes).

import {
  type ObjectStore,
  ObjectStoreError,
  untilAborted,
  type WatchedFolder,
} from '@klamm/base/env'
import { readClaim } from '../backup/claim.ts'
import { leaseFolder } from '../backup/core/names.ts'
import { keptEntries, type NumberedObjects, type Stored } from '../backup/numbered-objects.ts'
import { hasVanished, type LeaseEntry } from './core/lease-rules.ts'

export class MountCheck implements Disposable {
  readonly #store: ObjectStore
  readonly #log: NumberedObjects<LeaseEntry>
  readonly #folder: string
  #watched: WatchedFolder | undefined
  /** The operator creates this file if the file system cannot show that the lease was deleted. */
  readonly #permitKey: string
  /** The last entry that has passed the check, and the id of its store. */
  #known: Stored<LeaseEntry> | undefined
  #storeId: string | undefined

  constructor(
    { store, history }: { readonly store: ObjectStore; readonly history: string },
    log: NumberedObjects<LeaseEntry>,
  ) {
    this.#store = store
    this.#log = log
    this.#folder = leaseFolder(history)
    this.#permitKey = `${this.#folder}start-over`
  }

  /**
   * Call it after each read of the log. Resolves with the reason if that read does not count.
   * Rejects with ObjectStoreError.
   */
  async problem(hasHeld: boolean, signal: AbortSignal): Promise<string | undefined> {
    // Before the check, which then shows that this claim is not one in the mount point.
    let storeId = this.#storeId ?? (await this.#readStoreId(signal))
    if (await this.#hasVanished(signal)) {
      storeId = await this.#readStoreId(signal)
      // If only the lease's folder was deleted, every instance sees that.
      const isSameStore = storeId !== undefined && storeId === this.#storeId
      const isDeleted = isSameStore || (await this.#isDeleted(signal))
      if (!isDeleted && !(hasHeld && (await this.#isPermitted(signal)))) {
        const remedy = hasHeld
          ? `create the file ${this.#permitKey} in it`
          : 'restart this instance'
        const problem = `the lease has vanished from ${this.#store.location}`
        return `${problem}: mount that directory again. If the backup was deleted, ${remedy}`
      }
      this[Symbol.dispose]()
    }
    this.#known = this.#log.last
    if (this.#known !== undefined) this.#watched ??= this.#store.watchFolder?.(this.#folder)
    this.#storeId = storeId
    return undefined
  }

  [Symbol.dispose](): void {
    this.#watched?.[Symbol.dispose]()
    this.#watched = undefined
  }

  async #isDeleted(signal: AbortSignal): Promise<boolean> {
    return this.#watched !== undefined && (await untilAborted(this.#watched.isDeleted(), signal))
  }

  async #hasVanished(signal: AbortSignal): Promise<boolean> {
    if (this.#known === undefined) return false
    const isKept = await this.#log.has(this.#known, signal)
    if (!isKept) await this.#log.sync(signal)
    const lastNumber = this.#log.last?.number ?? 0
    return hasVanished({ number: this.#known.number, isKept }, lastNumber, keptEntries)
  }

  async #readStoreId(signal: AbortSignal): Promise<string | undefined> {
    return (await readClaim(this.#store, signal).catch(unlessUnavailable))?.storeId
  }

  async #isPermitted(signal: AbortSignal): Promise<boolean> {
    const file = await this.#store.get(this.#permitKey, undefined, signal).catch(unlessUnavailable)
    return file !== undefined
  }
}

/** An object that is missing or unusable shows nothing. */
function unlessUnavailable(error: unknown): undefined {
  if (!(error instanceof ObjectStoreError) || error.code === 'unavailable') throw error
}
