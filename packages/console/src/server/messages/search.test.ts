import { seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import { fetchedRecords } from '@klamm/client/internal'
import type { FetchAll } from '@klamm/inspect/state/fetch'
import { BatchBuilder, readBatchHeader } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { sliceMs } from './pacer.ts'
import type { Remainder } from './partition-scan.ts'
import { type Search, search } from './search.ts'

interface Batch {
  readonly bytes: Uint8Array
  readonly offsets: readonly number[]
}

/** The timestamp of a record is its offset. */
function batchAt(first: number, count: number, valueBytes: number): Batch {
  const builder = new BatchBuilder()
  const offsets = Array.from({ length: count }, (_, i) => first + i)
  const value = Buffer.alloc(valueBytes)
  for (const timestamp of offsets) builder.append({ key: null, value, timestamp })
  return { bytes: builder.build({ baseOffset: first }), offsets }
}

/** Each fetch takes 10 ms. As on a broker, only its first batch may exceed `maxBytes`. */
function searchIn(logs: readonly (readonly Batch[])[], logStart = 0) {
  let nowMs = 0
  const sleep = async (ms: number) => {
    nowMs += ms
  }
  const fetchAll: FetchAll = async fetches => {
    nowMs += 10
    return fetches.map((key, i) => {
      if (key.offset < logStart)
        return { key, error: new KafkaError('OFFSET_OUT_OF_RANGE', 'gone') }
      const rest = logs[key.partition]!.filter(({ offsets }) => offsets.at(-1)! >= key.offset)
      const maxBytes = Math.max(key.maxBytes, i === 0 ? rest[0]!.bytes.length : 0)
      const bytes = Buffer.concat(rest.map(batch => batch.bytes)).subarray(0, maxBytes)
      const fetched = fetchedRecords([bytes], key.offset, null)
      return { key, value: { ...fetched, bytes: bytes.length, endOffset: 1e9 } }
    })
  }
  const remainders: Remainder[] = logs.map((log, partition) => {
    return { partition, start: 0, end: log.at(-1)!.offsets.at(-1)! + 1, window: 3, fetchBytes: 100 }
  })
  const clock = { monotonicMs: () => nowMs, sleep } as Partial<Clock> as Clock
  const defaults = { topic: 't', remainders, clock, fetchAll, startOf: async () => logStart }
  return (options: Partial<Search>) =>
    search({
      ...defaults,
      isBackwards: false,
      limit: 50,
      isMatch: () => true,
      maxBytes: 1e9,
      maxMs: 1e9,
      ...options,
    })
}

test('with any budget, paging returns every match once and in partition order', async () => {
  for (let seed = 0; seed < 24; seed++) {
    const random = seededRandom(seed)
    const logs = Array.from({ length: 1 + (seed % 4) }, () => {
      let next = 0
      return Array.from({ length: 20 }, () => {
        // Compaction leaves gaps.
        const batch = batchAt(
          next + random.pick([0, 0, 0, 7, 5_000]),
          random.pick([1, 2, 9]),
          random.pick([1, 300]),
        )
        next = batch.offsets.at(-1)! + 1
        return batch
      })
    })
    const [isBackwards, every] = [seed % 3 > 0, random.pick([1, 3, 20])]
    const budget = random.pick([{}, { maxBytes: 500 }, { maxMs: 10 }])
    const options = { isBackwards, limit: random.pick([1, 4, 500]), ...budget }
    const read = searchIn(logs)
    const found: { partition: number; offset: number }[] = []
    let from = {}
    for (let pages = 0; ; pages++) {
      const page = await read({
        ...options,
        ...from,
        isMatch: ({ offset }) => offset % every === 0,
      })
      found.push(
        ...page.records.map(({ partition, record }) => ({ partition, offset: record.offset })),
      )
      if (page.stoppedBy === 'end') break
      from = { remainders: page.remainders }
      if (pages > 2_000) throw new Error(`seed ${seed}: the search makes no progress`)
    }
    if (isBackwards) found.reverse()
    for (const [partition, log] of logs.entries()) {
      const offsets = found.filter(each => each.partition === partition).map(each => each.offset)
      expect(offsets, `seed ${seed}`).toEqual(
        log.flatMap(batch => batch.offsets).filter(offset => offset % every === 0),
      )
    }
    const times = found.map(({ offset }) => offset)
    if (Object.keys(budget).length === 0)
      expect(times, `seed ${seed}`).toEqual(times.toSorted((a, b) => a - b))
  }
})

test('a search without matches stops at its budget', async () => {
  const read = searchIn([Array.from({ length: 200 }, (_, i) => batchAt(i, 1, 100))])
  const isMatch = () => false
  const byBytes = await read({ isMatch, maxBytes: 2_000 })
  expect(byBytes.stoppedBy).toBe('bytes')
  expect(byBytes.scanned.bytes).toBeLessThan(5_000)
  expect(await read({ isMatch, maxMs: 25 })).toMatchObject({ stoppedBy: 'time', records: [] })
})

/** A clock on which only `work` takes time, 1 ms each. It notes the longest unpaused time. */
function busyClock() {
  const time = { nowMs: 0, pausedAtMs: 0, longestMs: 0 }
  const sleep = async (_ms: number, signal?: AbortSignal) => {
    signal?.throwIfAborted()
    time.pausedAtMs = time.nowMs
  }
  const work = () => {
    time.longestMs = Math.max(time.longestMs, ++time.nowMs - time.pausedAtMs)
  }
  return { time, work, clock: { monotonicMs: () => time.nowMs, sleep } as Partial<Clock> as Clock }
}

test.each([false, true])(
  'a search pauses within a batch, and finishes it after its time is up (backwards: %s)',
  async isBackwards => {
    const { time, work, clock } = busyClock()
    const isMatch: Search['isMatch'] = ({ offset }) => {
      work()
      return offset % 400 === 0
    }
    const read = searchIn([[batchAt(0, 1_000, 1)]])
    const remainders = [{ partition: 0, start: 0, end: 1_000, window: 1_000, fetchBytes: 100 }]
    const found = await read({ clock, isMatch, isBackwards, remainders, maxMs: 100 })
    const offsets = found.records.map(({ record }) => record.offset)
    expect(offsets).toEqual(isBackwards ? [800, 400, 0] : [0, 400, 800])
    expect([found.stoppedBy, time.longestMs]).toEqual(['end', sliceMs])
  },
)

test('a search ends within a batch when the browser has left', async () => {
  const { time, work, clock } = busyClock()
  const left = new AbortController()
  const isMatch = () => {
    work()
    left.abort(new Error('left'))
    return false
  }
  const read = searchIn([[batchAt(0, 1_000, 1)]])
  await expect(read({ clock, isMatch, signal: left.signal })).rejects.toThrow('left')
  expect(time.nowMs).toBe(sliceMs)
})

test('a search skips offsets that retention deleted, and reports a corrupt batch', async () => {
  const log = [0, 1, 2, 3].map(i => batchAt(i, 1, 1))
  log[2]!.bytes[readBatchHeader(log[2]!.bytes).sizeInBytes - 8] = 0x7e
  for (const isBackwards of [false, true]) {
    const { records, warnings, stoppedBy } = await searchIn([log], 1)({ isBackwards })
    expect(records.map(({ record }) => record.offset).sort()).toEqual([1, 3])
    expect(warnings).toEqual([expect.stringContaining('the batch at offset 2 of partition 0')])
    expect(stoppedBy).toBe('end')
  }
})

test('the budget counts the whole decompressed batch, and headers are limited', async () => {
  const logOf = (...records: Omit<Parameters<BatchBuilder['append']>[0], 'timestamp'>[]) => {
    const builder = new BatchBuilder()
    for (const record of records) builder.append({ ...record, timestamp: 0 })
    return [{ bytes: builder.build({ compression: 'gzip' }), offsets: records.map((_, i) => i) }]
  }
  const empty = { key: null, value: null }
  const padded = logOf(empty, empty, { key: null, value: Buffer.alloc(100_000) })
  expect((await searchIn([padded])({ limit: 1 })).scanned.bytes).toBeGreaterThan(100_000)
  const headers = Array(500_001).fill({ key: '', value: null })
  const { records, warnings } = await searchIn([logOf({ ...empty, headers })])({})
  expect(records[0]?.record.headers.length).toBe(0)
  expect(warnings).toEqual([expect.stringContaining('too many headers')])
})
