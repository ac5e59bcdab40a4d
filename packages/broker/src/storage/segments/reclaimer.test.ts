// Segments that hold few live batches are emptied and then deleted.

import { StorageError } from '@klamm/base/env'
import { splitBatches } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { CrashEngine, replace } from '../testing/crash-engine.ts'
import { contents, crashed, fill, fillSegments, open, settled } from '../testing/filled-store.ts'
import { stepRecords, worstSegment } from './reclaimer.ts'
import type { PartitionLog, SegmentStore } from './segment-store.ts'
import type { Segment } from './segments.ts'

function segment(id: number, bytes: number, liveBytes: number): Segment {
  return { id, bytes, liveBytes } as Segment
}

test('picks the emptiest segment when less than half of all bytes are live', () => {
  expect(worstSegment([])).toBeUndefined()
  expect(worstSegment([segment(1, 100, 100)])).toBeUndefined()
  expect(worstSegment([segment(1, 100, 1), segment(2, 100, 99)])).toBeUndefined()
  expect(worstSegment([segment(1, 100, 2), segment(2, 100, 1), segment(3, 100, 99)])?.id).toBe(2)
})

test('does not move batches that retention is about to delete', async () => {
  expect(worstSegment([segment(1, 100, 1)])).toBeUndefined()
  expect(worstSegment([segment(1, 100, 1), segment(2, 100, 98)])?.id).toBe(1)
  const store = await open(new CrashEngine(), { segmentBytes: 3_000 })
  const log = store.log('queue-0')
  for (let i = 0; i < 20; i++) {
    await fillSegments(store, [log], 5)
    await log.setLogStartOffset(log.logEndOffset - 3)
    expect(await reclaimAll(store)).toBe(0)
  }
})

/** One log writes little and retains everything; the other writes a lot and retains nothing. */
async function pinned(engine: CrashEngine) {
  const store = await open(engine, { segmentBytes: 3_000 })
  const [kept, passing] = [store.log('kept-0'), store.log('passing-0')]
  for (let i = 0; i < 10; i++) {
    fill(kept, 1)
    await fillSegments(store, [passing], 12)
    await passing.setLogStartOffset(passing.logEndOffset)
  }
  await settled()
  return { store, kept, passing }
}

async function reclaimAll(store: SegmentStore): Promise<number> {
  let steps = 0
  while (await store.reclaim()) steps += 1
  await settled()
  return steps
}

test('a log with long retention does not pin the segments that it wrote to', async () => {
  const engine = new CrashEngine()
  const { store, kept } = await pinned(engine)
  const before = await contents(store)
  expect(engine.list().length).toBeGreaterThan(10)
  await reclaimAll(store)
  expect(engine.list().length).toBeLessThan(4)
  expect(await contents(store)).toEqual(before)
  expect(await contents(await open(await crashed(engine)))).toEqual(before)
  expect(kept.logEndOffset).toBe(10)
  expect(await reclaimAll(store)).toBe(0)
})

test('a step moves a limited number of small batches', async () => {
  const store = await open(new CrashEngine(), { segmentBytes: 1_000_000 })
  const [kept, passing] = [store.log('kept-0'), store.log('passing-0')]
  for (let i = 0; i < 40; i++) {
    fill(passing, 1, 100_000)
    if (i % 10 === 0) fill(kept, 10 * stepRecords)
    await passing.whenDurable(passing.logEndOffset)
  }
  await passing.setLogStartOffset(passing.logEndOffset)
  await settled()
  const before = await contents(store)
  expect(await reclaimAll(store)).toBeGreaterThanOrEqual(10)
  expect(await contents(store)).toEqual(before)
})

test('does not empty segments whose data is mostly live', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 3_000 })
  const logs = ['a-0', 'b-0'].map(id => store.log(id)) as [PartitionLog, PartitionLog]
  await fillSegments(store, logs, 40)
  await logs[0].setLogStartOffset(50)
  const names = engine.list()
  expect(await reclaimAll(store)).toBe(0)
  expect(engine.list()).toEqual(names)
})

test('skips a segment with a corrupt batch and empties the other segments', async () => {
  const engine = new CrashEngine()
  const { store } = await pinned(engine)
  await store.close()
  const [name = ''] = engine.list()
  // Value 1 follows the first index record, and holds the first batch of `kept-0`.
  await replace(engine, name, 1, value => value.fill(0))
  const again = await open(engine, { segmentBytes: 3_000 })
  await reclaimAll(again)
  expect(engine.list()).toContain(name)
  expect(engine.list().length).toBeLessThan(5)
  const log = again.log('kept-0')
  expect(() => log.read(0, 1, 1, true)).toThrow(StorageError)
  expect(log.read(1, 1e6, 10, true).chunks.flatMap(splitBatches)).toHaveLength(9)
})

test('a log marked as corrupt pins its segments until the log is deleted', async () => {
  const engine = new CrashEngine()
  const { store } = await pinned(engine)
  const count = engine.list().length
  store.markCorrupt('kept-0', new StorageError('corrupt', 'a test says so'))
  await reclaimAll(store)
  expect(engine.list()).toHaveLength(count)
  await store.deleteLog('kept-0')
  await settled()
  expect(engine.list().length).toBeLessThan(3)
})
