import { seededRandom } from '@klamm/base'
import { StorageError } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { CrashEngine } from '../testing/crash-engine.ts'
import {
  contents,
  crashed,
  fill,
  fillSegments,
  keepOnly,
  open,
  settled,
} from '../testing/filled-store.ts'
import type { PartitionLog } from './segment-store.ts'
import { sequenceKey, sequenceOfKey } from './segments.ts'

test('sequence keys sort in numeric order, even beyond 32 bits', () => {
  const sequences = [0, 1, 255, 256, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 40 + 5, 2 ** 53 - 1]
  expect(sequences.map(sequence => sequenceOfKey(sequenceKey(sequence)))).toEqual(sequences)
  const keys = sequences.map(sequence => Buffer.from(sequenceKey(sequence)).toString('hex'))
  expect([...keys].sort()).toEqual(keys)
})

test('a restart recovers exactly the durable data', async () => {
  const engine = new CrashEngine()
  const store = await open(engine)
  const [a, b] = [store.log('a-0'), store.log('b-0')]
  fill(a, 30)
  fill(b, 5, 20_000)
  await a.setLogStartOffset(12)
  await b.truncate(3)
  fill(b, 4)
  await store.close()
  const again = await open(engine)
  expect(again.logIds().sort()).toEqual(['a-0', 'b-0'])
  expect(await contents(again)).toEqual(await contents(await open(await crashed(engine))))
  const log = again.log('b-0')
  expect([log.logStartOffset, log.logEndOffset, log.durableEndOffset]).toEqual([0, 7, 7])
  fill(log, 3)
  await log.whenDurable(10)
})

test('a full segment rolls to a new one, and recovery reads all segments', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 10_000 })
  const log = store.log('a-0')
  for (let i = 0; i < 20; i++) {
    fill(log, 10)
    await log.whenDurable(log.logEndOffset)
  }
  expect(engine.list().length).toBeGreaterThanOrEqual(3)
  const before = await contents(store)
  await store.close()
  const again = await open(engine, { segmentBytes: 10_000 })
  expect(await contents(again)).toEqual(before)
  fill(again.log('a-0'), 10)
  await again.close()
  expect((await open(engine)).log('a-0').logEndOffset).toBe(210)
})

test('a segment is deleted once every log start offset has passed it', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 5_000 })
  const [a, b] = [store.log('a-0'), store.log('b-0')]
  await fillSegments(store, [a, b], 40)
  const names = engine.list()
  expect(names.length).toBeGreaterThan(4)
  await a.setLogStartOffset(a.logEndOffset)
  await settled()
  expect(engine.list()).toEqual(names)
  await b.setLogStartOffset(b.logEndOffset)
  await settled()
  // The active segment remains, and holds the record of the last change.
  expect(engine.list()).toEqual(names.slice(-1))
  const again = await open(await crashed(engine))
  expect(again.log('a-0').logStartOffset).toBe(a.logEndOffset)
  expect(again.log('b-0').logEndOffset).toBe(b.logEndOffset)
})

test('a segment can be deleted while older segments remain', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 5_000 })
  const kept = store.log('kept-0')
  fill(kept, 5)
  const moving = store.log('moving-0')
  await fillSegments(store, [moving], 60)
  const before = engine.list().length
  await moving.setLogStartOffset(moving.logEndOffset - 5)
  await settled()
  expect(engine.list().length).toBeLessThan(before - 2)
  expect(engine.list()[0]).toBe('segment-0000000000')
  const again = await open(await crashed(engine))
  expect(await contents(again)).toEqual(await contents(store))
  expect(again.corruptLogs.size).toBe(0)
})

test('a truncation survives deletion of the segment that recorded it', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 3_000 })
  const kept = store.log('kept-0')
  const log = store.log('log-0')
  fill(log, 20)
  fill(kept, 1)
  await kept.whenDurable(1)
  const filler = store.log('filler-0')
  await fillSegments(store, [filler], 10)
  await log.truncate(5)
  await fillSegments(store, [filler], 60)
  await store.deleteLog('filler-0')
  await settled()
  const ids = engine.list().map(name => Number(name.slice(-10)))
  expect(ids[0]).toBe(0)
  expect(ids[1]).toBeGreaterThan(3)
  const again = await open(await crashed(engine))
  expect(again.log('log-0').logEndOffset).toBe(5)
  fill(again.log('log-0'), 3)
  await again.log('log-0').whenDurable(8)
})

test('a log’s deletion survives deletion of the segment that recorded it', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 3_000 })
  const kept = store.log('kept-0')
  fill(kept, 1)
  fill(store.log('gone-0'), 3)
  await kept.whenDurable(1)
  const filler = store.log('filler-0')
  await fillSegments(store, [filler], 20)
  await store.deleteLog('gone-0')
  await fillSegments(store, [filler], 60)
  await store.deleteLog('filler-0')
  await settled()
  expect(engine.list().length).toBeLessThan(4)
  const again = await open(await crashed(engine))
  expect(again.logIds()).toEqual(['kept-0'])
})

test('a segment is deleted once its live batches have been moved', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 3_000 })
  const [kept, filler] = [store.log('kept-0'), store.log('filler-0')]
  fill(kept, 3)
  await fillSegments(store, [filler], 40)
  await filler.setLogStartOffset(filler.logEndOffset)
  await settled()
  expect(engine.list()[0]).toBe('segment-0000000000')
  const before = await contents(store)
  await keepOnly(kept, 0, 3, [0, 1, 2])
  await settled()
  expect(engine.list()[0]).not.toBe('segment-0000000000')
  expect(await contents(store)).toEqual(before)
  expect(await contents(await open(await crashed(engine)))).toEqual(before)
})

test('a compaction survives deletion of the segment that recorded it', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 3_000 })
  const [log, kept, filler] = ['log-0', 'kept-0', 'filler-0'].map(id => store.log(id)) as [
    PartitionLog,
    PartitionLog,
    PartitionLog,
  ]
  fill(log, 20)
  fill(kept, 1)
  await fillSegments(store, [filler], 10)
  await keepOnly(log, 0, 20, [3, 19])
  await fillSegments(store, [filler], 20)
  // Move the two remaining batches separately, so that the segment that recorded the first
  // compaction can be deleted.
  await keepOnly(log, 0, 4, [3])
  await keepOnly(log, 4, 20, [19])
  await fillSegments(store, [filler], 20)
  await store.deleteLog('filler-0')
  await settled()
  const ids = engine.list().map(name => Number(name.slice(-10)))
  expect([ids[0], (ids[1] ?? 0) > 5]).toEqual([0, true])
  const again = await open(await crashed(engine))
  expect(again.corruptLogs.size).toBe(0)
  expect([...again.log('log-0').batches(0, 20)].map(b => b.baseOffset)).toEqual([3, 19])
})

test('a crash never leaves a replacement followed by a truncation half applied', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { commitBytes: 100 })
  const [log, other] = [store.log('log-0'), store.log('other-0')]
  fill(log, 3)
  await log.whenDurable(3)
  const release = engine.holdCommits()
  for (let i = 0; i < 2; i++) {
    fill(other, 1)
    await settled()
  }
  // These operations queue behind two commits, and are too large for a single commit.
  void keepOnly(log, 0, 3, [0, 1, 2])
  fill(other, 1)
  void log.truncate(2)
  release()
  const ends = new Set<number>()
  for (let turn = 0; turn < 10; turn++) {
    const found = (await open(await engine.crash(seededRandom(turn)))).log('log-0')
    expect(found.sizeBytes).toBe(found.logEndOffset * 100)
    ends.add(found.logEndOffset)
  }
  expect([...ends]).toEqual([3, 2])
})

test('a segment that was opened in advance but is still empty is used after a restart', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 10_000 })
  const log = store.log('a-0')
  fill(log, 45)
  await log.whenDurable(45)
  expect(engine.list()).toHaveLength(2)
  const again = await open(await crashed(engine), { segmentBytes: 10_000 })
  const second = again.log('a-0')
  fill(second, 100)
  await second.whenDurable(145)
  expect(second.read(0, 1e6, 145, false).sizeBytes).toBe(second.sizeBytes)
})

test('persists the last high watermark checkpoint, clamped to the log’s offsets', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 5_000 })
  const ids = ['plain-0', 'cut-0', 'begun-0', 'anew-0']
  const logs = ids.map(id => store.log(id))
  const [, cut, begun, anew] = logs
  await fillSegments(store, logs, 4)
  for (const log of logs) {
    expect(log.checkpointedHighWatermark).toBe(0)
    log.checkpointHighWatermark(7)
    log.checkpointHighWatermark(9)
    expect(log.checkpointedHighWatermark).toBe(9)
  }
  await cut?.truncate(5)
  for (const log of cut === undefined ? [] : [cut]) fill(log, 6)
  await begun?.setLogStartOffset(11)
  await anew?.restart(3)
  const marks = (from: typeof store) => ids.map(id => from.log(id).checkpointedHighWatermark)
  expect(marks(store)).toEqual([9, 5, 11, 3])
  expect(marks(await open(await crashed(engine)))).toEqual([9, 5, 11, 3])
  // This time the values are recovered from the checkpoint in a later segment.
  await fillSegments(store, [store.log('filler-0')], 40)
  await store.close()
  expect(marks(await open(engine))).toEqual([9, 5, 11, 3])
})

test('persists the compacted end offset, and lowers it on truncation', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 3_000 })
  const [log, cut, anew] = ['log-0', 'cut-0', 'anew-0'].map(id => store.log(id)) as [
    PartitionLog,
    PartitionLog,
    PartitionLog,
  ]
  for (const each of [log, cut, anew]) {
    fill(each, 9)
    await each.whenDurable(9)
    each.compactedTo(6)
    each.checkpointHighWatermark(8)
  }
  await cut.truncate(4)
  await anew.restart(20)
  const ends = (from: typeof store) => {
    return ['log-0', 'cut-0', 'anew-0'].map(id => from.log(id).cleanEndOffset)
  }
  expect(ends(store)).toEqual([6, 4, 0])
  expect(ends(await open(await crashed(engine)))).toEqual([6, 4, 0])
  await fillSegments(store, [store.log('filler-0')], 40)
  await store.close()
  expect(ends(await open(engine))).toEqual([6, 4, 0])
})

test('a segment that could not be removed is removed at the next start', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { segmentBytes: 5_000 })
  const log = store.log('a-0')
  await fillSegments(store, [log], 40)
  const names = engine.list()
  engine.failDrops(new StorageError('io', 'no'))
  await log.setLogStartOffset(log.logEndOffset)
  await settled()
  expect(engine.list()).toEqual(names)
  await store.close()
  engine.failDrops(undefined)
  const again = await open(engine)
  await settled()
  expect(engine.list()).toEqual(names.slice(-1))
  expect(again.log('a-0').logStartOffset).toBe(log.logEndOffset)
})
