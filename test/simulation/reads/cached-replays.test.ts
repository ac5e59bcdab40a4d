// Tests which reads of old records go to a thread, with page caches of several kinds.

import { BufferOwner } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { openSegmentStore } from '../../../packages/broker/src/storage/segments/segment-store.ts'
import { makeBatch } from '../../../packages/broker/src/storage/testing/batches.ts'

const batchBytes = 5_000

interface Counts {
  /** The batches that threads have loaded. */
  readonly loaded: number
  /** The reads for which the event loop has waited. */
  readonly waits: number
}

type Reads = { cacheBytes: number; canAsk?: boolean }

/** A store whose log `a` has 600 batches. */
async function filled(reads: Reads) {
  const world = new SimWorld({ seed: 1, disk: { reads: { ...reads, readMs: 1 } } })
  const { clock, storage } = world.node('broker').start()
  const settle = <T>(promise: Promise<T>): Promise<T> => world.scheduler.settle(promise, 20_000)
  const store = await settle(
    openSegmentStore(storage, {
      ...{ clock, log: silentLogger, onFailure: error => expect.unreachable(`${error}`) },
      ...{ segmentBytes: 100_000, cacheBytes: 0 },
    }),
  )
  const log = store.log('a')
  for (let baseOffset = 0; baseOffset < 600; baseOffset++) {
    const { bytes, header } = makeBatch({ baseOffset, count: 1, sizeBytes: batchBytes, seed: 1 })
    log.append(bytes, header)
    await settle(log.whenDurable(log.logEndOffset))
  }
  /** Reads 100 batches, 20 at a time. Resolves to the most misses in a row. */
  const replay = async (first: number, lagMs = 0): Promise<number> => {
    let [readBytes, misses, mostMisses] = [0, 0, 0]
    for (let fromOffset = first, endOffset = first + 100; fromOffset < endOffset;) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const request = { fromOffset, endOffset, maxBytes: 20 * batchBytes, atLeastOne: true }
      const { nextOffset, sizeBytes } = log.readCached(request, new BufferOwner(), resolve)
      fromOffset = nextOffset
      readBytes += sizeBytes
      misses = sizeBytes === 0 ? misses + 1 : 0
      mostMisses = Math.max(mostMisses, misses)
      await (sizeBytes === 0 ? promise : clock.sleep(1))
      if (lagMs > 0) await clock.sleep(lagMs)
    }
    expect(readBytes).toBe(100 * batchBytes)
    return mostMisses
  }
  return { world, store, settle, replay }
}

/** Replays from each offset of `firsts` in turn. */
async function replays(reads: Reads, firsts: readonly number[]): Promise<Counts[]> {
  const { world, store, settle, replay } = await filled(reads)
  const counts: Counts[] = []
  for (const first of firsts) {
    // Finished loads are forgotten meanwhile.
    await world.scheduler.runFor(5_000)
    const before = store.readCounts
    await settle(replay(first))
    const { bytes, blockingCount } = store.readCounts
    const loaded = (bytes - before.bytes) / batchBytes
    counts.push({ loaded, waits: blockingCount - before.blockingCount })
  }
  return counts
}

const [all, none] = [
  { loaded: 100, waits: 0 },
  { loaded: 0, waits: 0 },
]

test('uncached batches are loaded once and never block, and cached ones need no load', async () => {
  expect(await replays({ cacheBytes: 1_200_000 }, [0, 0, 100, 0])).toEqual([all, none, all, none])
})

test('where the page cache cannot be asked, every old batch goes to a thread', async () => {
  expect(await replays({ cacheBytes: 1_200_000, canAsk: false }, [0, 0])).toEqual([all, all])
})

test.each([0, 30_000, 150_000])('with a page cache of %i bytes, loads shrink', async cacheBytes => {
  const [{ loaded, waits }] = (await replays({ cacheBytes }, [0])) as [Counts]
  expect(loaded).toBeLessThanOrEqual(500)
  // A single batch that was evicted after its load is read on the event loop.
  expect(waits).toBeLessThanOrEqual(10)
})

test('a reader ends although it can neither ask a page cache nor rely on it', async () => {
  const [{ loaded }] = (await replays({ cacheBytes: 0, canAsk: false }, [0])) as [Counts]
  expect(loaded).toBeLessThanOrEqual(500)
})

test.each([0, 30_000])(
  'readers of one log all proceed with a page cache of %i bytes',
  async cacheBytes => {
    const { settle, replay } = await filled({ cacheBytes })
    const misses = await settle(Promise.all([replay(0, 1), replay(3, 5), replay(6), replay(9)]))
    expect(Math.max(...misses)).toBeLessThan(20)
  },
)
