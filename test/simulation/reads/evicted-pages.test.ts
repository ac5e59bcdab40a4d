import { StorageError, silentLogger } from '@klamm/base/env'
import { SimWorld } from '@klamm/sim'
import { expect, test, vi } from 'vitest'
import { openSegmentStore } from '../../../packages/broker/src/storage/segments/segment-store.ts'
import { makeBatch } from '../../../packages/broker/src/storage/testing/batches.ts'

test('a reader proceeds although its index page is evicted after every load', async () => {
  const world = new SimWorld({ seed: 1, disk: { reads: { cacheBytes: 0, readMs: 1 } } })
  const { clock, storage } = world.node('broker').start()
  const countWaits = async (): Promise<number> => {
    const store = await openSegmentStore(storage, {
      ...{ clock, log: silentLogger, onFailure: error => expect.unreachable(`${error}`) },
      ...{ checkpointRows: 40, pageRows: 16, segmentBytes: 10_000 },
      ...{ cacheBytes: 0, indexCacheBytes: 0 },
    })
    const log = store.log('a')
    for (let baseOffset = 0; baseOffset < 200; baseOffset++) {
      const { bytes, header } = makeBatch({ baseOffset, count: 1, sizeBytes: 300, seed: 1 })
      log.append(bytes, header)
      await log.whenDurable(log.logEndOffset)
    }
    const request = { fromOffset: 0, maxBytes: 0, endOffset: 200, atLeastOne: true }
    let waits = 0
    for (; waits < 10; waits++) {
      // A job table looks ahead in the index like this, before each read.
      expect([...log.batches(0, 200)]).toHaveLength(200)
      const { promise, resolve } = Promise.withResolvers<void>()
      if (log.loader.loaded(request, resolve).isWhole) break
      await promise
    }
    await store.close()
    return waits
  }
  // One load has the page, and then the batch.
  expect(await world.scheduler.settle(countWaits(), 60_000)).toBe(1)
})

test('a load ends with a stored value, so that no read crosses its end', async () => {
  const world = new SimWorld({ seed: 1, disk: { reads: { cacheBytes: 1e8, readMs: 1 } } })
  const { clock, storage } = world.node('broker').start()
  const options = { clock, log: silentLogger, cacheBytes: 0, onFailure: () => expect.unreachable() }
  const replay = async (): Promise<number[]> => {
    const store = await openSegmentStore(storage, options)
    const log = store.log('a')
    for (let baseOffset = 0; baseOffset < 400; baseOffset++) {
      const { bytes, header } = makeBatch({ baseOffset, count: 1, sizeBytes: 1_000, seed: 1 })
      log.append(bytes, header)
      if (baseOffset % 20 === 19) await log.whenDurable(log.logEndOffset)
    }
    const request = { fromOffset: 0, maxBytes: 30_500, endOffset: 400, atLeastOne: true }
    log.loader.loadAhead(request)
    await new Promise<void>(resolve => clock.setTimer(100, resolve))
    const counts = [store.readCounts.count, store.readCounts.bytes]
    await store.close()
    return counts
  }
  expect(await world.scheduler.settle(replay(), 60_000)).toEqual([2, 40_000])
})

test.each([2_500, 1e6])('evicted loads shrink below a large second value: %i', async maxBytes => {
  const world = new SimWorld({ seed: 1, disk: { reads: { cacheBytes: 0, readMs: 1 } } })
  const { clock, storage } = world.node('broker').start()
  const options = { clock, log: silentLogger, cacheBytes: 0, onFailure: () => expect.unreachable() }
  const countWaits = async (): Promise<number> => {
    const store = await openSegmentStore(storage, options)
    const log = store.log('a')
    for (let baseOffset = 0; baseOffset < 40; baseOffset++) {
      const { bytes, header } = makeBatch({ baseOffset, count: 1, sizeBytes: 1_000, seed: 1 })
      log.append(bytes, header)
      if (baseOffset === 0 || baseOffset === 39) await log.whenDurable(log.logEndOffset)
    }
    const request = { fromOffset: 0, maxBytes, endOffset: 40, atLeastOne: true }
    let waits = 0
    for (; waits < 10; waits++) {
      const { promise, resolve } = Promise.withResolvers<void>()
      if (log.loader.loaded(request, resolve).endOffset > 0) break
      await promise
    }
    await store.close()
    return waits
  }
  expect(await world.scheduler.settle(countWaits(), 60_000)).toBeLessThanOrEqual(4)
})

test('a load ends although no file descriptor is free to touch what it has loaded', async () => {
  const reads = { cacheBytes: 0, readMs: 1, canAsk: false }
  const world = new SimWorld({ seed: 1, disk: { reads } })
  const { clock, storage } = world.node('broker').start()
  const options = { clock, log: silentLogger, cacheBytes: 0, onFailure: () => expect.unreachable() }
  const load = async (): Promise<number> => {
    const store = await openSegmentStore(storage, options)
    const log = store.log('a')
    const { bytes, header } = makeBatch({ baseOffset: 0, count: 1, sizeBytes: 1_000, seed: 1 })
    log.append(bytes, header)
    await log.whenDurable(1)
    let refusals = 0
    vi.spyOn(storage.reads!, 'copy').mockImplementation((_part, _target, mayWait) => {
      if (!mayWait) return 'unknown'
      refusals++
      throw new StorageError('busy', 'a test says so')
    })
    await log.loader.load(0, 2_000, 1)
    await store.close()
    return refusals
  }
  expect(await world.scheduler.settle(load(), 60_000)).toBe(1)
})
