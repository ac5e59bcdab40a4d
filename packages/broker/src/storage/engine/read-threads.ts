// Reads a storage engine's files in threads that do nothing else, so no commit waits behind a read.
// They start on demand, and exit when they are idle.

import { join } from 'node:path'
import type { DiskReads, ValuePart } from '@klamm/base/env'
import { BlockingThreads, siblingUrl } from '@klamm/base/node'
import { uninitialized } from '../uninitialized.ts'
import { readWaits } from './readable-file.ts'

export interface ReadTask {
  readonly path: string
  /** With the key in Latin-1, because a message with many typed arrays is slow to send. */
  readonly parts: readonly (readonly [key: string, from: number, length: number])[]
  /** Allocated by the event loop, because glibc keeps freed memory for each thread separately. */
  readonly target: Uint8Array
}

export interface ReadReply {
  readonly bytes: Uint8Array | undefined
  readonly hasWaited: boolean
  /** Whether most reads have waited, and for as long as on a network volume. */
  readonly isSlow: boolean
}

/** How many of the last loads were slow, in a row. Starting a thread costs 0.1 s of CPU time. */
let slowCount = 0

/** The engines of one event loop share them. Four reads at a time saturate a cloud volume. */
const threads = new BlockingThreads<ReadTask>({
  entry: siblingUrl('read-thread-main', import.meta.url),
  name: 'klamm read',
  threadsPerUser: 4,
  mayGrow: () => slowCount >= 3,
  times: { unusedMs: 30_000 },
})

export class ReadThreads implements DiskReads {
  readonly waits = readWaits
  uncachedLoads = 0
  readonly #pathOf: (name: string) => string
  /** With the names of their environments. */
  readonly #running = new Map<Promise<unknown>, string>()

  constructor(pathOf: (name: string) => string) {
    this.#pathOf = pathOf
  }

  async load(name: string, parts: readonly ValuePart[]): Promise<Uint8Array | undefined> {
    const task: ReadTask = {
      path: join(this.#pathOf(name), 'data.mdb'),
      parts: parts.map(({ key, from, length }) => [String.fromCharCode(...key), from, length]),
      target: uninitialized(parts.reduce((sum, { length }) => sum + length, 0)),
    }
    const read = threads
      .call(task, () => undefined, [task.target.buffer as ArrayBuffer])
      .catch(() => undefined)
    this.#running.set(read, name)
    const reply = (await read) as ReadReply | undefined
    this.#running.delete(read)
    slowCount = reply?.isSlow ? slowCount + 1 : 0
    if (reply?.hasWaited) this.uncachedLoads += 1
    return reply?.bytes
  }

  /** The running loads of one environment or of all. Windows cannot move a file during one. */
  running(name?: string): Promise<unknown>[] {
    return [...this.#running].flatMap(([read, of]) => ((name ?? of) === of ? [read] : []))
  }
}
