// Keeps the garbage of this thread within a limit, and returns memory to the operating system after
// the start and after a load (docs/internals/design/runtime.md#garbage-collection). V8 does
// neither: it knows nothing of a budget for buffers, and it does not collect in a thread that has
// stopped allocating.

import { Buffer } from 'node:buffer'
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import type { BufferPool } from '../buffers.ts'
import { type GarbageLimits, GarbagePolicy } from '../garbage-policy.ts'
import { collectGarbage, startCollection } from './collect-garbage.ts'
import { isBun } from './is-bun.ts'
import { limitYoungGeneration } from './own-process.ts'
import { clearTimeout, performance, setTimeout, type Timeout } from './real-time.ts'
import { residentBytes } from './resident-bytes.ts'
import { trimAllocator } from './trim-allocator.ts'

export interface MemoryKeeperOptions extends GarbageLimits {
  readonly buffers: BufferPool
  /** The size at which V8's young generation stops growing, in Klamm's own processes. */
  readonly youngBytes: number
}

let timer: Timeout | undefined

/**
 * Watches this thread until it exits; a second call replaces the first. Call it only in a thread
 * that runs nothing but a broker, because a collection can pause the thread.
 */
export function keepMemory({ buffers, youngBytes, ...limits }: MemoryKeeperOptions): void {
  // Bun's collector counts buffers, and also runs in an idle thread.
  if (isBun) return
  // Node cuts small buffers from blocks of this size. One that survives keeps its whole block.
  Buffer.poolSize = 2 * 1024
  const policy = new GarbagePolicy(limits)
  // Only a full collection finalizes an object.
  const collections = new FinalizationRegistry<void>(() => policy.collectionEnded())
  const check = (): void => {
    limitYoungGeneration(youngBytes)
    const action = policy.decide(sample(buffers))
    if (action === 'start') {
      collections.register({}, undefined)
      startCollection()
    } else if (action === 'collect') {
      const startedMs = performance.now()
      collectGarbage({ shrinks: false })
      policy.collected(sample(buffers), performance.now() - startedMs)
    } else if (action === 'trim') {
      buffers.freeSpares()
      trimAllocator()
    }
    timer = setTimeout(check, policy.nextCheckMs).unref()
  }
  clearTimeout(timer)
  timer = setTimeout(check, policy.nextCheckMs).unref()
}

function sample(buffers: BufferPool) {
  const { used_heap_size, external_memory } = getHeapStatistics()
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
  const heapBytes = used_heap_size - (young?.space_used_size ?? 0)
  const bufferBytes = external_memory - buffers.totalBytes
  const { active: activeMs } = performance.eventLoopUtilization()
  const { takenBytes: pooledBytes } = buffers
  return { nowMs: performance.now(), activeMs, heapBytes, bufferBytes, pooledBytes, residentBytes }
}
