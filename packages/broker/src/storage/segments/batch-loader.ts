// Reads a log without waiting for the disk, and has a thread load what is missing. Loading never
// changes what a read returns. See docs/internals/design/storage.md#reading-old-records.

import { type BufferOwner, type BufferPool, present, totalBytes } from '@klamm/base'
import type { CopyResult, ValuePart } from '@klamm/base/env'
import { unlessBusy } from '../busy.ts'
import type { BatchIndex } from './batch-index.ts'
import { loadAt, nextLoad } from './core/load-policy.ts'
import { pagePart } from './index-file.ts'
import type { IndexPages } from './index-pages.ts'
import { type Load, LoadQueue, type LoadQueueOptions } from './load-queue.ts'
import type { LogState } from './log-state.ts'
import { TurnAllowance } from './read-allowance.ts'
import { type Segments, segmentName, sequenceKey } from './segments.ts'
import {
  type Cost,
  loadCost,
  partOf,
  type Run,
  runsOf,
  type Selection,
  selectBatches,
} from './select-batches.ts'
import {
  type CachedRead,
  type Loaded,
  type ReadAllowance,
  type ReadRequest,
  turnBytes,
} from './store-api.ts'
import { storedBatches } from './stored-batch.ts'

/** With this many loads waiting, a reader waits for the oldest instead of adding its own. */
const maxWaitingLoads = 4_096
/** `loadLeaves` covers this many keys, which fill several leaves. */
const keysOfLeaves = 256

/** Finding a place in the page cache takes as long as copying, checking and sending 4 KiB. */
const turnCost: Cost = { maxBytes: turnBytes, placeBytes: 4 * 1024 }

const pageBytes = 4_096
const oneByte = new Uint8Array(1)

export interface LoaderOptions extends Omit<LoadQueueOptions, 'maxRunning'> {
  readonly segments: Segments
  readonly pages: IndexPages
  readonly buffers: BufferPool | undefined
  readonly readAheadBytes: number | undefined
  readonly readThreads: number | undefined
}

export class BatchLoader {
  readonly allowance: ReadAllowance
  readonly queue: LoadQueue
  readonly #options: LoaderOptions

  constructor(options: LoaderOptions) {
    this.#options = options
    this.queue = new LoadQueue({ ...options, maxRunning: options.readThreads ?? 4 })
    this.allowance = new TurnAllowance(options.engine, options.clock)
  }

  get isOn(): boolean {
    const { engine, clock, readThreads } = this.#options
    return engine.reads !== undefined && clock !== undefined && readThreads !== 0
  }

  /** See `PartitionLog.readCached`. */
  read(log: LogState, request: ReadRequest, owner: BufferOwner, onLoad: () => void): CachedRead {
    const { segments, buffers } = this.#options
    const [{ index }, where] = [log, `log ${log.id}`]
    const { maxBytes, takenBytes = 0 } = request
    const rest = takenBytes === 0 ? request : { ...request, maxBytes: maxBytes - takenBytes }
    const selection = this.#select(index, rest, turnCost)
    let missed: Run | undefined
    const copy = (run: Run, target: Uint8Array): boolean => {
      const offset = offsetOf(index, selection, request, run)
      const result = this.#copyCached(index, offset, partOf(run), target)
      if (result === 'copied') return true
      if (this.#mayWait(index, offset, run.first === 0, result)) segments.copy(run, target, where)
      else missed = run
      return missed === undefined
    }
    const chunks = storedBatches(segments, index, selection.rows, where, { owner, buffers, copy })
    const nextOffset = missed ? offsetOf(index, selection, request, missed) : selection.nextOffset
    const stop = missed !== undefined || selection.stop === 'page' ? 'disk' : selection.stop
    this.#afterRead(log, request, nextOffset, stop === 'disk', onLoad)
    const costBytes = chunks.length === 0 ? 0 : selection.costBytes
    return { chunks, sizeBytes: totalBytes(chunks), nextOffset, stop, costBytes }
  }

  /** See `PartitionLog.loaded`. */
  loaded(log: LogState, request: ReadRequest, onLoad: () => void): Loaded {
    if (!this.isOn) return { endOffset: request.endOffset, isWhole: true }
    const { index } = log
    const selection = this.#select(index, request, loadCost)
    const missed = runsOf(index, selection.rows).find(run => {
      const offset = offsetOf(index, selection, request, run)
      const result = this.#probe(index, offset, run)
      if (result === 'copied') return false
      if (!this.#mayWait(index, offset, run.first === 0, result)) return true
      // If the load was evicted, this waits, and so ends the turn's allowance.
      if (result === 'unknown')
        unlessBusy(() => this.#options.engine.reads?.copy(partOf(run), oneByte, true))
      return false
    })
    const { stop } = selection
    const offset = missed ? offsetOf(index, selection, request, missed) : selection.nextOffset
    const hasMissed = missed !== undefined || stop === 'page'
    this.#afterRead(log, request, offset, hasMissed, onLoad)
    const isWhole = !hasMissed && stop !== 'cost'
    return { endOffset: isWhole && stop === 'end' ? request.endOffset : offset, isWhole }
  }

  /** See `PartitionLog.load`. */
  async load(log: LogState, request: ReadRequest): Promise<number> {
    while (!this.queue.isClosed && log.deletedBy === 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const { endOffset, isWhole } = this.loaded(log, request, resolve)
      if (isWhole) break
      const { sizeBytes } = selectBatches(log.index, { ...request, endOffset })
      if (sizeBytes > 0) return sizeBytes
      await promise
    }
    return request.maxBytes
  }

  /** See `PartitionLog.loadAhead`. */
  loadAhead(log: LogState, request: ReadRequest): number {
    const known = loadAt(this.queue.of(log.index), request.fromOffset)
    return (known ?? this.#start(log, request))?.costBytes ?? 0
  }

  /** Brings a segment's leaves from a key on into the page cache. They have most index records. */
  async loadLeaves(segmentId: number, sequence: number): Promise<void> {
    if (!this.isOn) return
    const name = segmentName(segmentId)
    await this.#options.engine.reads?.load(
      Array.from({ length: keysOfLeaves }, (_, i) => {
        return { name, key: sequenceKey(sequence + i), from: 0, length: 0 }
      }),
    )
  }

  #select(index: BatchIndex, request: ReadRequest, cost: Cost): Selection {
    if (!this.isOn) return selectBatches(index, request)
    const hasPage = (offset: number): boolean => {
      const result = this.#restorePage(index, offset)
      const isFirst = offset === request.fromOffset
      return result === 'copied' || this.#mayWait(index, offset, isFirst, result)
    }
    return selectBatches(index, request, hasPage, cost)
  }

  #restorePage(index: BatchIndex, offset: number): CopyResult {
    const chunk = index.chunkWith(offset)
    if (chunk?.page === undefined) return 'copied'
    const part = pagePart(chunk.page)
    const bytes = new Uint8Array(part.length)
    const result = this.#copyCached(index, offset, part, bytes)
    if (result !== 'copied') return result
    return this.#options.pages.restore(chunk, bytes) ? 'copied' : 'uncached'
  }

  #copyCached(index: BatchIndex, offset: number, part: ValuePart, target: Uint8Array): CopyResult {
    const { reads } = this.#options.engine
    if (reads === undefined || !this.isOn) return 'unknown'
    // The kernel would start a read of its own for what the thread is about to request.
    const load = loadAt(this.queue.of(index), offset)
    if (load !== undefined && load.state !== 'loaded') return 'uncached'
    return reads.copy(part, target, false)
  }

  /** Whether the page cache has both ends of a run. */
  #probe(index: BatchIndex, offset: number, run: Run): CopyResult {
    const part = partOf(run)
    const result = this.#copyCached(index, offset, part, oneByte)
    if (result !== 'copied' || run.length <= pageBytes) return result
    return this.#copyCached(index, offset, { ...part, from: run.from + run.length - 1 }, oneByte)
  }

  /**
   * Whether to make an ordinary read of what the kernel has not confirmed. Where it cannot tell, a
   * finished load is trusted. A single value is not loaded twice, so its reader always gets on.
   */
  #mayWait(index: BatchIndex, offset: number, isFirst: boolean, result: CopyResult): boolean {
    if (!this.isOn) return true
    const load = loadAt(this.queue.of(index), offset)
    if (load?.state !== 'loaded') return false
    if (result === 'unknown') return isFirst || this.allowance.mayRead(true)
    return isFirst && load.isOneValue
  }

  /** Starts the loads that the policy wants. A read that has missed its first batch waits. */
  #afterRead(
    log: LogState,
    request: ReadRequest,
    offset: number,
    hasMissed: boolean,
    onLoad: () => void,
  ): void {
    const [{ index }, { queue }] = [log, this]
    if (!hasMissed && queue.of(index).length === 0) return
    const { endOffset, maxBytes } = request
    const { readAheadBytes = 32 * 1024 * 1024 } = this.#options
    for (;;) {
      const [loads, spareBytes] = [queue.of(index), readAheadBytes - queue.costBytes]
      const next = nextLoad({ offset, endOffset, maxBytes, hasMissed, loads, spareBytes })
      if (next === undefined) break
      const { fromOffset, isAhead, evicted } = next
      if (evicted !== undefined) queue.forget(evicted)
      const wanted = { fromOffset, endOffset, maxBytes: next.maxBytes, atLeastOne: true }
      const isReduced = next.maxBytes < maxBytes || loadAt(loads, fromOffset) !== undefined
      if (!this.#start(log, wanted, isAhead, isReduced)) break
    }
    for (const load of queue.of(index)) {
      if (load.isRead && load.to <= request.fromOffset && load.to < offset) queue.forget(load)
      else if (request.fromOffset < load.to && load.to <= offset) load.isRead = true
    }
    if (!hasMissed || offset > request.fromOffset) return
    const own = loadAt(queue.of(index), offset)
    const awaited = own?.state === 'loaded' ? queue.oldest : (own ?? queue.oldest)
    present(awaited, 'a miss must start a load').waiting.add(onLoad)
  }

  /** Returns undefined if the queue is full, or nothing needs the disk. */
  #start(
    log: LogState,
    request: ReadRequest,
    isAhead = false,
    isReduced = false,
  ): Load | undefined {
    if (!this.isOn || this.queue.size >= maxWaitingLoads) return undefined
    const { index } = log
    const from = request.fromOffset
    // A load that repeats an evicted one must be smaller, so it may end within a value.
    const select = (hasPage: (offset: number) => boolean): Selection =>
      selectBatches(index, request, hasPage, loadCost, !isReduced)
    const first = select(() => false)
    const needsPage = first.rows.length === 0 && first.stop === 'page'
    const mostBytes = Math.min(request.maxBytes, log.sizeBytes, loadCost.maxBytes)
    const load: Load = {
      ...{ index, from, to: from + 1, sizeBytes: 0, state: 'page', isOneValue: true, isReduced },
      costBytes: needsPage ? mostBytes + loadCost.placeBytes : first.costBytes,
      ...{ steps: [], waiting: new Set(), isRead: false },
    }
    const partsOf = ({ rows, nextOffset, sizeBytes }: Selection): ValuePart[] => {
      const runs = runsOf(index, rows)
      load.to = Math.max(from + 1, nextOffset)
      load.sizeBytes = sizeBytes
      load.state = 'loading'
      load.isOneValue = runs.every(({ sequence }) => sequence === runs[0]?.sequence)
      return runs.map(partOf)
    }
    if (needsPage) {
      const page = index.chunkWith(from)?.page
      if (page !== undefined) load.steps.push(() => [pagePart(page)])
      load.steps.push(() => (log.deletedBy > 0 ? [] : partsOf(select(offset => offset === from))))
    } else {
      const parts = partsOf(first)
      if (parts[0] === undefined) return undefined
      if (isAhead && this.#copyCached(index, from, parts[0], oneByte) === 'copied') return undefined
      load.steps.push(() => parts)
    }
    this.queue.add(load)
    return load
  }
}

/** Where a reader is when it has read the batches before `run`. */
function offsetOf(index: BatchIndex, { rows }: Selection, request: ReadRequest, run: Run): number {
  return run.first === 0 ? request.fromOffset : index.lastOffset(rows[run.first - 1] as number) + 1
}
