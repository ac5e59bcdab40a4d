// The reads of old records from a storage engine's files. The event loop copies what the page cache
// has. A thread that does nothing else loads the rest into it, so no commit waits behind a read.

import { join } from 'node:path'
import {
  type CopyResult,
  type DiskReads,
  type Environment,
  StorageError,
  type ValuePart,
} from '@klamm/base/env'
import { BlockingThreads, siblingUrl } from '@klamm/base/node'
import { SpareDescriptor } from './descriptors.ts'
import { LmdbFile } from './lmdb-file.ts'
import type { OpenFiles, Suspendable } from './open-files.ts'
import { pageCache } from './page-cache.ts'
import { readsMayWait, readWaits, withoutWaiting } from './readable-file.ts'

/** By file. The key is in Latin-1, because a message with many typed arrays is slow to send. */
export type ReadTask = readonly (readonly [
  path: string,
  parts: readonly (readonly [key: string, from: number, length: number])[],
])[]

/**
 * The engines of one event loop share them. They start on demand, and exit when they are idle. One
 * that cannot pass its reads to the kernel all at once needs three more to saturate a cloud volume.
 */
const threads = new BlockingThreads<ReadTask>({
  entry: siblingUrl('read-thread-main', import.meta.url),
  name: 'klamm read',
  threadsPerUser: 4,
  mayGrow: () => pageCache() === undefined,
  times: { unusedMs: 30_000 },
})

export interface LmdbReadsOptions {
  readonly pathOf: (name: string) => string
  /** The environment, if it is open. */
  readonly find: (name: string) => Environment | undefined
  readonly files: OpenFiles
  /** Returns whether file descriptors have become free. */
  readonly outlastShortage: () => boolean
}

/** Opening a segment as an environment would check and flush it on the event loop. */
interface SealedFile extends Suspendable {
  readonly file: LmdbFile
}

export class LmdbReads implements DiskReads {
  readonly waits = readWaits
  readonly #options: LmdbReadsOptions
  readonly #sealed = new Map<string, SealedFile>()
  readonly #running = new Set<Promise<unknown>>()
  /** The engine takes it while it is open. */
  readonly spare = new SpareDescriptor()

  constructor(options: LmdbReadsOptions) {
    this.#options = options
  }

  copy({ name, key, from }: ValuePart, target: Uint8Array, mayWait: boolean): CopyResult {
    const copy = (): CopyResult => {
      const isFound =
        this.#options.find(name)?.copy(key, from, target) ??
        this.#sealedFile(name).read(reader => reader.copy(key, from, target))
      return isFound ? 'copied' : 'uncached'
    }
    try {
      return mayWait ? copy() : withoutWaiting(copy)
    } catch (error) {
      // After `uncached`, a caller that may wait would open the file, which takes more descriptors.
      if (!(error instanceof StorageError) || (mayWait && error.code === 'busy')) throw error
      return 'uncached'
    }
  }

  async load(parts: readonly ValuePart[]): Promise<void> {
    const task: ReadTask = [...Map.groupBy(parts, ({ name }) => name)].map(([name, own]) => [
      join(this.#options.pathOf(name), 'data.mdb'),
      own.map(({ key, from, length }) => [String.fromCharCode(...key), from, length]),
    ])
    const read = threads.run(task).catch(() => undefined)
    this.#running.add(read)
    await read
    this.#running.delete(read)
  }

  /** The loads in progress. Windows cannot move a file during one. */
  get running(): Promise<unknown>[] {
    return [...this.#running]
  }

  /** Closes one file or all. Call it before an environment is opened or dropped. */
  forget(name?: string): void {
    for (const each of name === undefined ? this.#sealed.keys() : [name]) {
      const sealed = this.#sealed.get(each)
      if (sealed?.suspend()) this.#options.files.closed(sealed)
    }
  }

  /**
   * Frees a file descriptor for `needy`, by closing a file that is only read or the spare one.
   * Another thread may take each of them first, and then only waiting is left.
   */
  readonly makeRoom = (needy: LmdbFile): boolean => {
    for (const [name, { file }] of this.#sealed) {
      if (file === needy) continue
      this.forget(name)
      return true
    }
    return this.spare.release() || (readsMayWait() && this.#options.outlastShortage())
  }

  #sealedFile(name: string): LmdbFile {
    let sealed = this.#sealed.get(name)
    if (sealed === undefined) {
      const file = new LmdbFile(
        name,
        this.#options.pathOf(name),
        { appendOnly: true },
        this.makeRoom,
      )
      const suspend = (): boolean => {
        file[Symbol.dispose]()
        return this.#sealed.delete(name)
      }
      sealed = { file, suspend, suspendWrites: () => true }
      this.#sealed.set(name, sealed)
    }
    this.#options.files.use(sealed)
    return sealed.file
  }
}
