// The reads of one process from a simulated disk with a small page cache. A load takes time. A
// synchronous read that misses the cache freezes the process for that time, and is counted.

import { fillFrom } from '@klamm/base'
import type { CopyResult, DiskReads, ValuePart } from '@klamm/base/env'
import type { ReadOptions, SimDisk } from './disk.ts'
import type { Gate } from './gate.ts'

export class SimReads implements DiskReads {
  readonly waits = { count: 0, totalMs: 0 }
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

  copy(part: ValuePart, target: Uint8Array, mayWait: boolean): CopyResult {
    if (!mayWait && this.#options.canAsk === false) return 'unknown'
    const value = this.#find(part)
    if (value === undefined || !(mayWait || this.#cached.has(value))) return 'uncached'
    this.read(part.name, value)
    return fillFrom(value, part.from, target) ? 'copied' : 'uncached'
  }

  load(parts: readonly ValuePart[]): Promise<void> {
    const values = new Set(parts.flatMap(part => this.#find(part) ?? []))
    const misses = [...values].filter(value => !this.#cached.has(value)).length
    return new Promise(resolve => {
      this.#gate.after((misses + this.#disk.random.float()) * this.#options.readMs, () => {
        for (const value of values) this.touch(value)
        resolve()
      })
    })
  }

  #find({ name, key }: ValuePart): Uint8Array | undefined {
    return this.#disk.names.includes(name) ? this.#disk.file(name).visible.get(key) : undefined
  }
}
