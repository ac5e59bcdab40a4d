// Reads a log without waiting for the disk, and has a thread load what is missing. Loading never
// changes what a read returns. See docs/internals/design/storage.md#reading-old-records.

import { type BufferOwner, present, totalBytes } from '@klamm/base'
import type { CopyResult, ValuePart } from '@klamm/base/env'
import { unlessBusy } from '../busy.ts'
import { loadAt, nextLoad } from './core/load-policy.ts'
import { pagePart } from './index-file.ts'
import { Load } from './load-queue.ts'
import type { LogState } from './log-state.ts'
import { loadCost, partOf, type Run, runsOf, selectBatches, turnCost } from './select-batches.ts'
import type { CachedRead, Loaded, LogLoader, ReadRequest } from './store-api.ts'
import { storedBatches } from './stored-batch.ts'
import type { StoredLogContext } from './stored-log.ts'

const pageBytes = 4_096
const oneByte = new Uint8Array(1)

export class BatchLoader implements LogLoader {
  readonly #log: LogState
  readonly #context: StoredLogContext

  constructor(log: LogState, context: StoredLogContext) {
    this.#log = log
    this.#context = context
  }

  /** See `PartitionLog.readCached`. */
  read(request: ReadRequest, owner: BufferOwner, onLoad: () => void): CachedRead {
    const { segments, buffers, loads } = this.#context
    const [{ index, id }, { isOn }] = [this.#log, loads]
    const { maxBytes, takenBytes = 0 } = request
    const rest = takenBytes === 0 ? request : { ...request, maxBytes: maxBytes - takenBytes }
    const selection = isOn
      ? selectBatches(index, rest, offset => this.#hasPage(request, offset), turnCost)
      : selectBatches(index, rest)
    const [{ rows }, where] = [selection, `log ${id}`]
    let { nextOffset } = selection
    let stop: CachedRead['stop'] = selection.stop === 'page' ? 'disk' : selection.stop
    const copy = (run: Run, target: Uint8Array): boolean => {
      const offset = this.#offsetOf(run, rows, request)
      const found = isOn && this.#find(request, offset, () => loads.copy(partOf(run), target))
      if (found === 'missing') [nextOffset, stop] = [offset, 'disk']
      else if (found !== 'copied') segments.copy(run, target, where)
      return found !== 'missing'
    }
    const chunks = storedBatches(segments, index, rows, where, { owner, buffers, copy })
    this.#afterRead(request, nextOffset, stop === 'disk', onLoad)
    const costBytes = chunks.length === 0 ? 0 : selection.costBytes
    return { chunks, sizeBytes: totalBytes(chunks), nextOffset, stop, costBytes }
  }

  loaded(request: ReadRequest, onLoad: () => void): Loaded {
    const [{ index }, { loads }] = [this.#log, this.#context]
    if (!loads.isOn) return { endOffset: request.endOffset, isWhole: true }
    const hasPage = (offset: number): boolean => this.#hasPage(request, offset)
    const { rows, stop, nextOffset } = selectBatches(index, request, hasPage, loadCost)
    const missed = runsOf(index, rows).find(run => {
      const part = partOf(run)
      const found = this.#find(request, this.#offsetOf(run, rows, request), () => this.#probe(part))
      // If the load was evicted, this waits, and so ends the turn's allowance.
      if (found === 'unknown') unlessBusy(() => loads.copy(part, oneByte, true))
      return found === 'missing'
    })
    const offset = missed ? this.#offsetOf(missed, rows, request) : nextOffset
    const hasMissed = missed !== undefined || stop === 'page'
    this.#afterRead(request, offset, hasMissed, onLoad)
    const isWhole = !hasMissed && stop !== 'cost'
    return { endOffset: isWhole && stop === 'end' ? request.endOffset : offset, isWhole }
  }

  async load(fromOffset: number, maxBytes: number, endOffset: number): Promise<number> {
    const request = { fromOffset, maxBytes, endOffset, atLeastOne: true }
    while (!this.#context.loads.isClosed && this.#log.deletedBy === 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const { endOffset, isWhole } = this.loaded(request, resolve)
      if (isWhole) break
      const { sizeBytes } = selectBatches(this.#log.index, { ...request, endOffset })
      if (sizeBytes > 0) return sizeBytes
      await promise
    }
    return maxBytes
  }

  loadAhead(request: ReadRequest): number {
    return (loadAt(this.#log.loads, request.fromOffset) ?? this.#start(request))?.costBytes ?? 0
  }

  isInMemory(offset: number): boolean {
    const { index } = this.#log
    if (index.chunkWith(offset)?.isEvicted !== false) return false
    return index.appended(index.findPosition(offset)) !== undefined
  }

  /**
   * Asks the page cache with `copy`. `missing` needs a load first; what else was not copied gets an
   * ordinary read. Where the kernel cannot tell, a finished load is trusted. A single value is not
   * loaded twice, so its reader always gets on.
   */
  #find(request: ReadRequest, offset: number, copy: () => CopyResult): CopyResult | 'missing' {
    const load = loadAt(this.#log.loads, offset)
    // The kernel would start a read of its own for what the thread is about to request.
    if (load !== undefined && load.state !== 'loaded') return 'missing'
    const result = copy()
    if (result === 'copied') return result
    if (load === undefined) return 'missing'
    const isFirst = offset === request.fromOffset
    if (result === 'uncached') return isFirst && load.isOneValue ? result : 'missing'
    return isFirst || this.#context.loads.allowance.mayRead(true) ? result : 'missing'
  }

  /** Whether the index page with `offset` may be read. */
  #hasPage(request: ReadRequest, offset: number): boolean {
    const chunk = this.#log.index.chunkWith(offset)
    if (chunk?.page === undefined) return true
    const [part, { loads, pages }] = [pagePart(chunk.page), this.#context]
    const restore = (bytes = new Uint8Array(part.length)): CopyResult => {
      const result = loads.copy(part, bytes)
      return result === 'copied' && !pages.restore(chunk, bytes) ? 'uncached' : result
    }
    return this.#find(request, offset, restore) !== 'missing'
  }

  /** Whether the page cache has both ends of a part. */
  #probe(part: ValuePart): CopyResult {
    const { loads } = this.#context
    const result = loads.copy(part, oneByte)
    if (result !== 'copied' || part.length <= pageBytes) return result
    return loads.copy({ ...part, from: part.from + part.length - 1 }, oneByte)
  }

  /** Where a reader is when it has read the batches before `run`. */
  #offsetOf({ first }: Run, rows: readonly number[], { fromOffset }: ReadRequest): number {
    return first === 0 ? fromOffset : this.#log.index.lastOffset(rows[first - 1] as number) + 1
  }

  /** Starts the loads that the policy wants. A read that has missed its first batch waits. */
  #afterRead(request: ReadRequest, offset: number, hasMissed: boolean, onLoad: () => void): void {
    const [log, queue] = [this.#log, this.#context.loads]
    if (!hasMissed && log.loads.length === 0) return
    const { fromOffset, endOffset, maxBytes } = request
    for (;;) {
      const [{ loads }, { spareBytes }] = [log, queue]
      const next = nextLoad({ offset, endOffset, maxBytes, hasMissed, loads, spareBytes })
      if (next === undefined) break
      if (next.evicted !== undefined) queue.forget(next.evicted)
      const wanted = { ...next, endOffset, atLeastOne: true }
      if (!this.#start(wanted, next.isAhead, next.isReduced)) break
    }
    for (const load of log.loads) {
      if (load.isRead && load.to <= fromOffset && load.to < offset) queue.forget(load)
      else if (fromOffset < load.to && load.to <= offset) load.isRead = true
    }
    if (!hasMissed || offset > fromOffset) return
    const own = loadAt(log.loads, offset)
    const awaited = own === undefined || own.state === 'loaded' ? queue.oldest : own
    present(awaited, 'a miss must start a load').waiting.add(onLoad)
  }

  /** Returns undefined if the queue is full, or nothing needs the disk. */
  #start(request: ReadRequest, isAhead = false, isReduced = false): Load | undefined {
    const { loads } = this.#context
    if (loads.isFull) return undefined
    const load = new Load(this.#log, request, isReduced)
    if (load.state === 'loading') {
      const [first] = load.parts
      if (!first || (isAhead && loads.copy(first, oneByte) === 'copied')) return undefined
    }
    loads.add(load)
    return load
  }
}
