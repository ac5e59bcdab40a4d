// The reads of one process from a simulated disk with a small page cache. A load takes time. A
// synchronous read that misses the cache freezes the process for that time, and is counted.

import { concatBytes } from '@klamm/base'
import type { DiskReads, ValuePart } from '@klamm/base/env'
import type { ReadOptions, SimDisk } from './disk.ts'
import type { Gate } from './gate.ts'

export class SimReads implements DiskReads {
  readonly waits = { count: 0, totalMs: 0 }
  uncachedLoads = 0
  readonly #disk: SimDisk
  readonly #gate: Gate
  readonly #options: ReadOptions
  /** The cached values, least recently used first. Each process starts without any. */
  readonly #cached = new Set<Uint8Array>()
  #cachedBytes = 0
  /** The waits in the event that has the gate's count `event`. */
  #turn = { event: -1, count: 0 }

  constructor(disk: SimDisk, gate: Gate, options: ReadOptions) {
    this.#disk = disk
    this.#gate = gate
    this.#options = options
  }

  /** Puts a stored value into the cache. Returns whether it was there. */
  touch(value: Uint8Array): boolean {
    const wasCached = this.#cached.delete(value)
    if (!wasCached) this.#cachedBytes += value.length
    for (const oldest of this.#cached) {
      if (this.#cachedBytes <= this.#options.cacheBytes) break
      this.#cached.delete(oldest)
      this.#cachedBytes -= oldest.length
    }
    this.#cached.add(value)
    return wasCached
  }

  /** Call for each value that the event loop looks up. */
  read(name: string, value: Uint8Array): void {
    if (this.touch(value)) return
    const { readMs } = this.#options
    const event = this.#gate.entryCount
    this.#turn = { event, count: (this.#turn.event === event ? this.#turn.count : 0) + 1 }
    this.waits.count += 1
    this.waits.totalMs += readMs
    this.#gate.freeze(this.#turn.count * readMs)
    this.#disk.onBlockingRead?.(name, this.#turn.count)
  }

  /** The bytes are those at the start or at the end of the load, since commits go on meanwhile. */
  load(name: string, parts: readonly ValuePart[]): Promise<Uint8Array | undefined> {
    const disk = this.#disk
    const find = (): (Uint8Array | undefined)[] => {
      const file = disk.names.includes(name) ? disk.file(name) : undefined
      return parts.map(({ key }) => file?.visible.get(key))
    }
    const before = find()
    const misses = new Set(before.filter(value => value && !this.#cached.has(value))).size
    return new Promise(resolve => {
      this.#gate.after((misses + disk.random.float()) * this.#options.readMs, () => {
        if (misses > 0) this.uncachedLoads += 1
        const values = disk.random.chance(0.5) ? before : find()
        for (const value of values) if (value !== undefined) this.touch(value)
        const found = parts.flatMap(({ from, length }, i) => {
          const bytes = values[i]?.subarray(from, from + length)
          return bytes?.length === length ? [bytes] : []
        })
        resolve(found.length === parts.length ? concatBytes(found).slice() : undefined)
      })
    })
  }
}
