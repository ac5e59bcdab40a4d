// How the segment store handles a full disk: commits wait, and the store reclaims space.

import { silentLogger } from '@klamm/base/env'
import { crc32c } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { CrashEngine } from '../testing/crash-engine.ts'
import { contents, crashed, fill, open, settled } from '../testing/filled-store.ts'
import { openSegmentStore, type SegmentStore } from './segment-store.ts'

const mebibyte = 1024 * 1024

test('commits wait for disk space, reads do not, and nothing is lost once space is free', async () => {
  const engine = new CrashEngine()
  const store = await open(engine)
  const log = store.log('a-0')
  fill(log, 1)
  await log.whenDurable(1)
  engine.setFreeBytes(mebibyte)
  fill(log, 2)
  await settled()
  store.resume()
  await settled()
  expect([log.durableEndOffset, store.queuedBytes]).toEqual([1, 200])
  expect(log.read(0, 1_000, 3, false).chunks).toHaveLength(3)
  engine.setFreeBytes(2 * mebibyte)
  store.resume()
  await log.whenDurable(3)
  const again = await open(await crashed(engine))
  expect(again.log('a-0').logEndOffset).toBe(3)
})

test('close() does not wait for disk space to become free', async () => {
  const engine = new CrashEngine()
  const failures: unknown[] = []
  const onFailure = (error: unknown) => failures.push(error)
  const store = await openSegmentStore(engine, { log: silentLogger, onFailure })
  const log = store.log('a-0')
  fill(log, 1)
  await log.whenDurable(1)
  engine.setFreeBytes(0)
  fill(log, 1)
  const lost = expect(log.whenDurable(2)).rejects.toMatchObject({ code: 'full' })
  await store.close()
  await lost
  // This is not a clean shutdown: the disk lacks records that readers may already have seen.
  expect(failures).toEqual([expect.objectContaining({ code: 'full' })])
  engine.setFreeBytes(mebibyte * 10)
  expect((await open(await crashed(engine))).log('a-0').logEndOffset).toBe(1)
})

test('close() writes the waiting commits if there is disk space again', async () => {
  const engine = new CrashEngine()
  const store = await open(engine)
  const log = store.log('a-0')
  engine.setFreeBytes(0)
  fill(log, 1)
  await settled()
  engine.setFreeBytes(10 * mebibyte)
  fill(log, 1)
  await store.close()
  expect((await open(await crashed(engine))).log('a-0').logEndOffset).toBe(2)
})

/**
 * Opens a store with five logs whose appends are interleaved, so every segment has data of each.
 */
async function mixed(engine: CrashEngine): Promise<SegmentStore> {
  const store = await open(engine, { segmentBytes: 25 * mebibyte })
  for (let round = 0; round < 6; round++) {
    for (let i = 0; i < 5; i++) fill(store.log(`log-${i}`), 10, 100_000)
    await store.log('log-4').whenDurable(10 * (round + 1))
  }
  return store
}

async function reclaimAll(store: SegmentStore, availableBytes?: number): Promise<number> {
  let steps = 0
  while (await store.reclaim(availableBytes)) {
    steps += 1
    await settled()
  }
  return steps
}

/** The checksums of all batches, by log. */
async function checksums(store: SegmentStore): Promise<Map<string, number[]>> {
  const logs = await contents(store)
  return new Map([...logs].map(([id, { batches }]) => [id, batches.map(batch => crc32c(batch))]))
}

function storedBytes(engine: CrashEngine): number {
  return engine.usage().usedBytes
}

test('on a full disk, deleting a fifth of the data frees about that much space', async () => {
  const engine = new CrashEngine()
  const store = await mixed(engine)
  expect(storedBytes(engine)).toBeGreaterThan(30_000_000)
  await store.deleteLog('log-2')
  const before = await checksums(store)
  expect(await reclaimAll(store)).toBe(0)
  expect(await reclaimAll(store, 30 * mebibyte)).toBeGreaterThan(10)
  expect(storedBytes(engine)).toBeLessThan(25_000_000)
  expect(await checksums(store)).toEqual(before)
  expect(await checksums(await open(await crashed(engine)))).toEqual(before)
  expect(await reclaimAll(store, 30 * mebibyte)).toBe(0)
})

test('on a full disk, reclaims the active segment if most of its data has been deleted', async () => {
  const engine = new CrashEngine()
  const store = await open(engine)
  fill(store.log('kept-0'), 1)
  fill(store.log('gone-0'), 50, 100_000)
  await store.log('gone-0').whenDurable(50)
  await store.deleteLog('gone-0')
  await reclaimAll(store)
  expect(storedBytes(engine)).toBeGreaterThan(5_000_000)
  await reclaimAll(store, 30 * mebibyte)
  expect(storedBytes(engine)).toBeLessThan(10_000)
  fill(store.log('kept-0'), 1)
  await store.close()
  expect((await open(await crashed(engine))).log('kept-0').logEndOffset).toBe(2)
})

test('reclaiming moves no more data than the available space allows', async () => {
  const engine = new CrashEngine()
  const store = await mixed(engine)
  await store.deleteLog('log-2')
  const before = storedBytes(engine)
  await reclaimAll(store, 2.5 * mebibyte)
  expect(storedBytes(engine)).toBeLessThan(before + 5 * mebibyte)
})
