import { silentLogger } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { openSegmentStore } from '../../../packages/broker/src/storage/segments/segment-store.ts'
import { makeBatch } from '../../../packages/broker/src/storage/testing/batches.ts'

test('old records are read on the event loop only while the page cache has them', async () => {
  const world = new SimWorld({ seed: 1, disk: { reads: { cacheBytes: 2_500_000, readMs: 1 } } })
  const { clock, storage } = world.node('broker').start()
  const run = async () => {
    const store = await openSegmentStore(storage, {
      ...{ clock, log: silentLogger, onFailure: error => expect.unreachable(`${error}`) },
      ...{ segmentBytes: 100_000, cacheBytes: 0, readCacheBytes: 200_000 },
    })
    const log = store.log('a')
    for (let baseOffset = 0; baseOffset < 2_000; baseOffset++) {
      const { bytes, header } = makeBatch({ baseOffset, count: 1, sizeBytes: 5_000, seed: 1 })
      log.append(bytes, header)
      await log.whenDurable(log.logEndOffset)
    }
    /** Reads 100 batches. Counts those that threads have read, and the event loop's waits. */
    const replay = async (first: number) => {
      const before = store.readCounts
      for (let fromOffset = first, endOffset = first + 100; fromOffset < endOffset; ) {
        const bytes = await log.load(fromOffset, 25_000, endOffset)
        fromOffset = log.read(fromOffset, bytes, endOffset, true).nextOffset
        await clock.sleep(1)
      }
      const { count, blockingCount } = store.readCounts
      return { inThreads: count - before.count, waits: blockingCount - before.blockingCount }
    }
    expect(await replay(0)).toEqual({ inThreads: 100, waits: 0 })
    expect(await replay(0)).toEqual({ inThreads: 45, waits: 0 })
    expect(await replay(0)).toEqual({ inThreads: 0, waits: 0 })
    // The first wait hands the reader back to the threads.
    expect(await replay(100)).toEqual({ inThreads: 100, waits: 1 })
    expect(await replay(100)).toEqual({ inThreads: 45, waits: 0 })
    // The partitions of a wide fetch are refused before they evict each other.
    const answers = Array.from({ length: 20 }, (_, i) => {
      const request = { fromOffset: 100 + 5 * i, maxBytes: 25_000, endOffset: 200 }
      return log.loaded({ ...request, atLeastOne: true }, 'spare', () => {}).waitsFor
    })
    expect([answers[0], answers[5]]).toEqual([undefined, 'room'])
    await clock.sleep(4_000)
    expect(await replay(200)).toEqual({ inThreads: 100, waits: 0 })
    await store.close()
  }
  await world.scheduler.settle(run(), 600_000)
})
