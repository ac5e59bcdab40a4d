// The batch index on disk: what a start reads, what operations load, and what happens when the
// index is stale, corrupt, or does not fit on the disk.

import { seededRandom } from '@klamm/base'
import { TestClock } from '@klamm/base/testing'
import { afterEach, expect, test, vi } from 'vitest'
import { CrashEngine, keysOf } from '../testing/crash-engine.ts'
import {
  contents,
  crashed,
  fill,
  fillSegments,
  type OpenOptions,
  open,
  settled,
} from '../testing/filled-store.ts'
import { RebuildLog } from '../testing/rebuild-log.ts'
import { IndexFile, indexName } from './index-file.ts'
import { SegmentFlusher } from './segment-flusher.ts'
import { segmentIds, segmentName } from './segments.ts'

const sizes = { segmentBytes: 10_000, pageRows: 4, indexCacheBytes: 0, checkpointRows: 20 }
const count = 300

afterEach(() => {
  vi.restoreAllMocks()
})

/** A closed store with one log of `count` batches in several segments. */
async function filled() {
  const engine = new CrashEngine()
  const store = await open(engine, sizes)
  await fillSegments(store, [store.log('a-0')], count / 3)
  const before = await contents(store)
  await store.close()
  return { engine, before }
}

async function reopened(engine: CrashEngine, options: OpenOptions = {}) {
  const log = new RebuildLog()
  return { store: await open(engine, { ...sizes, log, ...options }), reasons: log.reasons }
}

async function change(engine: CrashEngine, key: Uint8Array, isDeleted: boolean): Promise<void> {
  const environment = engine.open(indexName)
  const flipped = environment.get(key)?.map((byte, i) => (i === 8 ? byte ^ 1 : byte))
  await environment.commit([{ key, value: isDeleted ? null : (flipped ?? null) }])
  await environment.close()
}

test('opens sealed segments and loads index pages on reads, not at startup', async () => {
  const { engine, before } = await filled()
  const [opens, loads] = [vi.spyOn(engine, 'open'), vi.spyOn(IndexFile.prototype, 'readPage')]
  const { store, reasons } = await reopened(engine)
  const openedIds = () => segmentIds(opens.mock.calls.map(([name]) => name))
  const ids = segmentIds(engine.list())
  expect(ids.length).toBeGreaterThan(4)
  // Only the active segment, and perhaps the next one, have been opened.
  expect(Math.min(...openedIds())).toBeGreaterThanOrEqual(ids.length - 2)
  expect([reasons, loads.mock.calls.length]).toEqual([[], 0])
  expect(await contents(store)).toEqual(before)
  expect(openedIds()).toEqual(ids)
})

test('lookups by time and size load only the pages at the ends of their range', async () => {
  const log = (await reopened((await filled()).engine)).store.log('a-0')
  const loads = vi.spyOn(IndexFile.prototype, 'readPage')
  expect(log.firstBatchAtOrAfterTimestamp(250)?.baseOffset).toBe(250)
  expect(log.batchWithMaxTimestamp(200)?.baseOffset).toBe(199)
  expect(log.bytesBefore(150)).toBe(15_000)
  expect(loads.mock.calls.length).toBeLessThanOrEqual(4)
})

test('a large deletion loads its pages in steps, and then frees segments and pages', async () => {
  const { engine } = await filled()
  const clock = new TestClock()
  const { store } = await reopened(engine, { clock })
  const loads = vi.spyOn(IndexFile.prototype, 'readPage')
  await store.deleteLog('a-0')
  expect(loads).not.toHaveBeenCalled()
  clock.advance(1)
  expect(loads).toHaveBeenCalledTimes(32)
  clock.advance(10)
  await settled()
  expect(segmentIds(engine.list()).length).toBeLessThanOrEqual(2)
  await store.close()
  expect([await keysOf(engine, indexName), clock.pendingTimers]).toEqual([[expect.anything()], 0])
})

test('a log that gets one batch per checkpoint has few pages', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { checkpointRows: 1 })
  const log = store.log('a-0')
  for (let i = 0; i < 200; i++) {
    fill(log, 1)
    await log.whenDurable(log.logEndOffset)
  }
  await store.close()
  // One key for the header, one for the log, and two per page.
  expect((await keysOf(engine, indexName)).length).toBeLessThanOrEqual(2 + 2 * 4)
})

test('small checkpoints keep only the newest pages in memory', async () => {
  const store = await open(new CrashEngine(), { checkpointRows: 1_024 })
  const log = store.log('a-0')
  for (let i = 0; i < 80; i++) {
    fill(log, 1_024)
    await log.whenDurable(log.logEndOffset)
    await settled()
  }
  const loads = vi.spyOn(IndexFile.prototype, 'readPage')
  expect([log.bytesBefore(79_000), loads.mock.calls.length]).toEqual([7_900_000, 0])
  expect([log.bytesBefore(1_500), loads.mock.calls.length > 0]).toEqual([150_000, true])
  await store.close()
})

test('checkpoints are written though the commit queue is never empty', async () => {
  const engine = new CrashEngine()
  const store = await open(engine, { ...sizes, commitBytes: 100 })
  const log = store.log('a-0')
  fill(log, 50)
  log.onDurable = end => fill(log, end < 500 ? end + 50 - log.logEndOffset : 0)
  const commits = vi.spyOn(IndexFile.prototype, 'commit')
  await log.whenDurable(400)
  expect(commits.mock.calls.length).toBeGreaterThan(2)
})

test('a corrupt or missing entry of the index loses nothing', async () => {
  const { engine, before } = await filled()
  const keys = await keysOf(engine, indexName)
  for (const kind of [1, 2, 3, 4]) {
    for (const isDeleted of [false, true]) {
      let image = await crashed(engine)
      const key = seededRandom(kind).pick(keys.filter(([first]) => first === kind))
      await change(image, key, isDeleted)
      if (kind === 4) {
        // A page is verified when it is read. The broker may be killed right after the error.
        const failures: unknown[] = []
        const { store } = await reopened(image, { onFailure: error => failures.push(error) })
        const log = store.log('a-0')
        expect(() => [...log.batches(0, count)]).toThrow('of the batch index is missing or corrupt')
        expect(failures).toMatchObject([{ code: 'io' }])
        image = await crashed(image)
      }
      const { store, reasons } = await reopened(image)
      expect([reasons.length, store.corruptLogs.size]).toEqual([1, 0])
      expect(await contents(store)).toEqual(before)
      await store.close()
      expect((await reopened(image)).reasons).toEqual([])
    }
  }
})

test('after a failed write to the index, the next start rebuilds it', async () => {
  const { engine, before } = await filled()
  const failures: unknown[] = []
  const { store } = await reopened(engine, { onFailure: error => failures.push(error) })
  vi.spyOn(IndexFile.prototype, 'commit').mockRejectedValueOnce(new Error('MDB_CORRUPTED'))
  store.log('a-0').saveSnapshot({ offset: count, state: null }, count)
  await settled()
  const again = await reopened(await crashed(engine))
  expect([failures.length, again.reasons.length]).toEqual([1, 1])
  expect(await contents(again.store)).toEqual(before)
})

test('a checkpoint waits for only one flush, even if further flushes keep starting', async () => {
  const environment = new CrashEngine().open('segment')
  const flusher = new SegmentFlusher({ clock: undefined, onFlushed() {}, onFailure() {} })
  const commit = () => flusher.committed(environment, { segmentId: 0, item: 0 }, true)
  const sync = vi.spyOn(environment, 'sync').mockImplementation(async () => {
    if (sync.mock.calls.length < 10) commit()
    await new Promise(resolve => setImmediate(resolve))
  })
  commit()
  await flusher.flush()
  expect(sync).toHaveBeenCalledTimes(2)
})

test('a missing segment is detected at every start, though the checkpoint covers it', async () => {
  const { engine } = await filled()
  await engine.drop(segmentName(1))
  for (let i = 0; i < 2; i++) {
    const { store } = await reopened(engine)
    expect([...store.corruptLogs.keys()]).toEqual(['a-0'])
    await store.close()
  }
})

test('a sealed segment that cannot be opened is detected by the first read', async () => {
  const { engine } = await filled()
  engine.refuse(segmentName(0))
  const log = (await reopened(engine)).store.log('a-0')
  expect(() => log.read(0, 1, 1, true)).toThrow(expect.objectContaining({ code: 'corrupt' }))
})

test('an index that is ahead of the segments does not hide their lost tail', async () => {
  const { engine } = await filled()
  const { store } = await reopened(engine)
  await store.close()
  for (const id of segmentIds(engine.list()).slice(-2)) await engine.drop(segmentName(id))
  const again = await reopened(engine, { minEndSequence: store.endSequence })
  expect(again.store.lostTail).toMatchObject({ code: 'corrupt' })
  expect(again.store.log('a-0').logEndOffset).toBeLessThan(count)
})

test('on a full disk the index stays in memory, and a later start catches up', async () => {
  const { engine } = await filled()
  const { store } = await reopened(engine)
  const log = store.log('a-0')
  log.saveSnapshot({ offset: count, state: 'truncated' }, count)
  await settled()
  engine.setFreeBytes(2_000_000)
  const commits = vi.spyOn(IndexFile.prototype, 'commit')
  await log.truncate(count - 1)
  await fillSegments(store, [log], 40)
  const before = await contents(store)
  await store.close()
  const stale = await reopened(await crashed(engine))
  expect([stale.reasons, stale.store.log('a-0').snapshot]).toEqual([[], undefined])
  expect(await contents(stale.store)).toEqual(before)
  await stale.store.close()
  commits.mockClear()
  await engine.drop(indexName)
  const rebuilt = (await reopened(engine)).store
  expect(await contents(rebuilt)).toEqual(before)
  await rebuilt.close()
  expect(commits).not.toHaveBeenCalled()
})

test('a snapshot survives a restart', async () => {
  const { engine } = await filled()
  const { store } = await reopened(engine)
  const snapshot = { offset: count, state: { offsets: [1, 2 ** 50] } }
  store.log('a-0').saveSnapshot(snapshot, 1)
  await store.close()
  expect((await reopened(engine)).store.log('a-0').snapshot).toEqual(snapshot)
})
