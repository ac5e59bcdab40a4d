// The loads of a store's logs. Threads run them in the order of their requests, many in one task.
// A load only fills the page cache, so it is harmless if its log has changed meanwhile.

import type { CopyResult, StorageEngine, ValuePart } from '@klamm/base/env'
import type { LoadedRange } from './core/load-policy.ts'
import { Fifo } from './fifo.ts'
import { pagePart } from './index-file.ts'
import type { LogState } from './log-state.ts'
import { TurnAllowance } from './read-allowance.ts'
import { segmentName, sequenceKey } from './segments.ts'
import { loadCost, partOf, runsOf, selectBatches } from './select-batches.ts'
import type { ReadAllowance, ReadCounts, ReadRequest, SegmentStoreOptions } from './store-api.ts'

/** A finished load is forgotten after one to two of these, or when its reader has passed it. */
const expiryMs = 2_000
/** With this many loads waiting, a reader waits for the oldest instead of adding its own. */
const maxWaitingLoads = 4_096
/** `loadLeaves` covers this many keys, which fill several leaves. */
const keysOfLeaves = 256

export class Load implements LoadedRange {
  readonly log: LogState
  readonly from: number
  readonly isReduced: boolean
  readonly costBytes: number
  /** Who waits for its end. */
  readonly waiting = new Set<() => void>()
  state: LoadedRange['state'] = 'page'
  to = 0
  sizeBytes = 0
  /** What is loaded next: the index page, if that is needed, and then the batches. */
  parts: ValuePart[] = []
  /** Whether it cannot be made smaller. */
  isOneValue = true
  /** Whether a read has reached its end. */
  isRead = false
  readonly #request: ReadRequest

  constructor(log: LogState, request: ReadRequest, isReduced: boolean) {
    this.log = log
    this.from = request.fromOffset
    this.isReduced = isReduced
    this.#request = request
    this.costBytes = this.#plan(false)
    if (this.state !== 'page') return
    const page = log.index.chunkWith(this.from)?.page
    if (page !== undefined) this.parts = [pagePart(page)]
    const mostBytes = Math.min(request.maxBytes, log.sizeBytes, loadCost.maxBytes)
    this.costBytes = mostBytes + loadCost.placeBytes
  }

  /** Returns the parts for the next task, and none at the end. */
  step(): readonly ValuePart[] {
    if (this.state === 'page' && this.parts.length === 0 && this.log.deletedBy === 0)
      this.#plan(true)
    return this.parts.splice(0)
  }

  /** Finds the batches, and returns their cost. */
  #plan(hasPage: boolean): number {
    const { index } = this.log
    const isLoaded = (offset: number): boolean => hasPage && offset === this.from
    // A load that repeats an evicted one must be smaller, so it may end within a value.
    const selection = selectBatches(index, this.#request, isLoaded, loadCost, !this.isReduced)
    const runs = runsOf(index, selection.rows)
    if (selection.rows.length > 0 || selection.stop !== 'page') this.state = 'loading'
    this.to = Math.max(this.from + 1, selection.nextOffset)
    this.sizeBytes = selection.sizeBytes
    this.isOneValue = runs.every(({ sequence }) => sequence === runs[0]?.sequence)
    // Copies, or V8 would see the parts survive, and allocate those of all reads as old objects.
    this.parts = runs.map(run => ({ ...partOf(run) }))
    return selection.costBytes
  }
}

type LoadQueueOptions = Pick<
  SegmentStoreOptions,
  'clock' | 'readThreads' | 'readAheadBytes' | 'onFailure'
>

export class LoadQueue {
  readonly allowance: ReadAllowance
  /** How much more may be loaded ahead. A load counts until it is forgotten. */
  spareBytes: number
  isClosed = false
  readonly #engine: StorageEngine
  readonly #options: LoadQueueOptions
  readonly #waiting = new Fifo<readonly [Load, requestedMs: number]>()
  /** The loads that have ended since the last expiry, and before it. */
  #ended: readonly [Set<Load>, Set<Load>] = [new Set(), new Set()]
  readonly #counts = { count: 0, bytes: 0, waitMs: 0 }
  #runningCount = 0
  #expiry: { cancel(): void } | undefined

  constructor(engine: StorageEngine, options: LoadQueueOptions) {
    this.#engine = engine
    this.#options = options
    this.allowance = new TurnAllowance(engine, options.clock)
    this.spareBytes = options.readAheadBytes ?? 32 * 1024 * 1024
  }

  /** If not, every read may wait. None then misses, so no load starts. */
  get isOn(): boolean {
    const { clock, readThreads } = this.#options
    return this.#engine.reads !== undefined && clock !== undefined && readThreads !== 0
  }

  get isFull(): boolean {
    return this.#waiting.size >= maxWaitingLoads
  }

  get oldest(): Load | undefined {
    return this.#waiting.peek()?.[0]
  }

  get counts(): ReadCounts {
    const { count = 0, totalMs = 0 } = this.#engine.reads?.waits ?? {}
    return { ...this.#counts, blockingCount: count, blockingMs: totalMs }
  }

  copy(part: ValuePart, target: Uint8Array, mayWait = false): CopyResult {
    return this.#engine.reads?.copy(part, target, mayWait) ?? 'unknown'
  }

  /** Brings a segment's leaves from a key on into the page cache. They have most index records. */
  async loadLeaves(segmentId: number, sequence: number): Promise<void> {
    if (!this.isOn) return
    const leaf = { name: segmentName(segmentId), from: 0, length: 0 }
    await this.#engine.reads?.load(
      Array.from({ length: keysOfLeaves }, (_, i) => ({ ...leaf, key: sequenceKey(sequence + i) })),
    )
  }

  add(load: Load): void {
    load.log.loads = [...load.log.loads, load]
    this.spareBytes -= load.costBytes
    this.#waiting.push([load, this.#nowMs])
    const { readThreads = 4, onFailure } = this.#options
    if (this.#runningCount < readThreads) this.#run().catch(onFailure)
  }

  /** Only for a load that has ended. */
  forget(load: Load): void {
    if (!this.#ended.some(loads => loads.delete(load))) return
    load.log.loads = load.log.loads.filter(each => each !== load)
    this.spareBytes += load.costBytes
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
      for (let bytes = 0; bytes < loadCost.maxBytes / 2 && this.#waiting.size > 0;) {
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
    if (parts.length > 0) await this.#engine.reads?.load(parts)
    this.#counts.count += parts.length
    for (const { length } of parts) this.#counts.bytes += length
    return running
  }

  /** A load that fails must end too, or its readers would keep the broker from stopping. */
  #partsOf(load: Load): readonly ValuePart[] {
    try {
      if (!this.isClosed) return load.step()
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
