// Reads a storage engine's files in threads that do nothing else, so no commit waits behind a read.
// They start on demand, and exit when they are idle.

import { join } from 'node:path'
import type { DiskReads, ValuePart } from '@klamm/base/env'
import { BlockingThreads, siblingUrl } from '@klamm/base/node'
import { readWaits } from './readable-file.ts'

export interface ReadTask {
  readonly path: string
  readonly parts: readonly ValuePart[]
}

/** The engines of one event loop share them. Four reads at a time saturate a cloud volume. */
const threads = new BlockingThreads<ReadTask>({
  entry: siblingUrl('read-thread-main', import.meta.url),
  name: 'klamm read',
  threadsPerUser: 4,
  times: { unusedMs: 10_000 },
})

export class ReadThreads implements DiskReads {
  readonly waits = readWaits
  readonly #pathOf: (name: string) => string
  /** With the names of their environments. */
  readonly #running = new Map<Promise<unknown>, string>()

  constructor(pathOf: (name: string) => string) {
    this.#pathOf = pathOf
  }

  async load(name: string, parts: readonly ValuePart[]): Promise<Uint8Array | undefined> {
    const task = { path: join(this.#pathOf(name), 'data.mdb'), parts }
    const read = threads.call(task, () => undefined).catch(() => undefined)
    this.#running.set(read, name)
    const bytes = await read
    this.#running.delete(read)
    return bytes as Uint8Array | undefined
  }

  /** The running loads of one environment or of all. Windows cannot move a file during one. */
  running(name?: string): Promise<unknown>[] {
    return [...this.#running].flatMap(([read, of]) => ((name ?? of) === of ? [read] : []))
  }
}
