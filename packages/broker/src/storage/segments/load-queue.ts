// The loads of a store's logs. Threads run them in the order of their requests, many in one task.
// A load only fills the page cache, so it is harmless if its log has changed meanwhile.

import type { Clock, StorageEngine, ValuePart } from '@klamm/base/env'
import type { BatchIndex } from './batch-index.ts'
import type { LoadedRange } from './core/load-policy.ts'
import { Fifo } from './fifo.ts'
import { loadCost } from './select-batches.ts'
import type { ReadCounts } from './store-api.ts'

/** A finished load is forgotten after one to two of these, or when its reader has passed it. */
const expiryMs = 2_000

export interface Load extends LoadedRange {
  readonly index: BatchIndex
  readonly costBytes: number
  /** Whether it cannot be made smaller. */
  isOneValue: boolean
  /** What is left to load: the index page, if that is needed, and then the batches. */
  readonly steps: (() => readonly ValuePart[])[]
  /** Who waits for its end. */
  readonly waiting: Set<() => void>
  /** Whether a read has reached its end. */
  isRead: boolean
}

export interface LoadQueueOptions {
  readonly engine: StorageEngine
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'> | undefined
  readonly maxRunning: number
  readonly onFailure: (error: unknown) => void
}

const none: readonly Load[] = []

export class LoadQueue {
  /** The cost of all loads that are not yet forgotten. */
  costBytes = 0
  isClosed = false
  readonly #options: LoadQueueOptions
  readonly #byLog = new Map<BatchIndex, Load[]>()
  readonly #waiting = new Fifo<readonly [Load, requestedMs: number]>()
  /** The loads that have ended since the last expiry, and before it. */
  #ended: readonly [Set<Load>, Set<Load>] = [new Set(), new Set()]
  readonly #counts = { count: 0, bytes: 0, waitMs: 0 }
  #runningCount = 0
  #expiry: { cancel(): void } | undefined

  constructor(options: LoadQueueOptions) {
    this.#options = options
  }

  /** The number of loads that have not started. */
  get size(): number {
    return this.#waiting.size
  }

  get oldest(): Load | undefined {
    return this.#waiting.peek()?.[0]
  }

  get counts(): ReadCounts {
    const { count = 0, totalMs = 0 } = this.#options.engine.reads?.waits ?? {}
    return { ...this.#counts, blockingCount: count, blockingMs: totalMs }
  }

  of(index: BatchIndex): readonly Load[] {
    return this.#byLog.get(index) ?? none
  }

  add(load: Load): void {
    this.#byLog.set(load.index, [...this.of(load.index), load])
    this.costBytes += load.costBytes
    this.#waiting.push([load, this.#nowMs])
    if (this.#runningCount < this.#options.maxRunning) this.#run().catch(this.#options.onFailure)
  }

  /** Only for a load that has ended. */
  forget(load: Load): void {
    if (!this.#ended.some(loads => loads.delete(load))) return
    const others = this.of(load.index).filter(each => each !== load)
    if (others.length === 0) this.#byLog.delete(load.index)
    else this.#byLog.set(load.index, others)
    this.costBytes -= load.costBytes
  }

  /** Loads that have not started end without a read. */
  close(): void {
    this.isClosed = true
    this.#expiry?.cancel()
  }

  get #nowMs(): number {
    return this.#options.clock?.monotonicMs() ?? 0
  }

  async #run(): Promise<void> {
    this.#runningCount += 1
    // The loads that one fetch requests share a task.
    await undefined
    while (this.#waiting.size > 0) {
      const requestedMs = this.#waiting.peek()?.[1] ?? 0
      let loads: Load[] = []
      // Half of the largest load, so that a reader works while the next task runs.
      for (let bytes = 0; bytes < loadCost.maxBytes / 2 && this.#waiting.size > 0; ) {
        const [load] = this.#waiting.shift() as readonly [Load, number]
        bytes += Math.max(load.costBytes, loadCost.placeBytes)
        loads.push(load)
      }
      while (loads.length > 0) loads = await this.#step(loads)
      this.#counts.waitMs += this.#nowMs - requestedMs
    }
    this.#runningCount -= 1
  }

  /** Returns the loads that have not ended. */
  async #step(loads: readonly Load[]): Promise<Load[]> {
    const parts: ValuePart[] = []
    const running = loads.filter(load => {
      const own = this.#partsOf(load)
      if (own.length === 0) this.#end(load)
      parts.push(...own)
      return own.length > 0
    })
    if (parts.length > 0) await this.#options.engine.reads?.load(parts)
    this.#counts.count += parts.length
    for (const { length } of parts) this.#counts.bytes += length
    return running
  }

  /** A load that fails must end too, or its readers would keep the broker from stopping. */
  #partsOf(load: Load): readonly ValuePart[] {
    try {
      if (!this.isClosed) return load.steps.shift()?.() ?? []
    } catch (error) {
      this.#options.onFailure(error)
    }
    return []
  }

  #end(load: Load): void {
    load.state = 'loaded'
    this.#ended[0].add(load)
    if (!this.isClosed) this.#expiry ??= this.#options.clock?.setTimer(expiryMs, this.#expire)
    for (const onLoad of load.waiting) onLoad()
    load.waiting.clear()
  }

  readonly #expire = (): void => {
    const [newer, older] = this.#ended
    for (const load of older) this.forget(load)
    this.#ended = [older, newer]
    this.#expiry =
      newer.size > 0 ? this.#options.clock?.setTimer(expiryMs, this.#expire) : undefined
  }
}
