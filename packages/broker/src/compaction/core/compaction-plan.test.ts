// Tests when a log is compacted, and up to which offset.

import { expect, test } from 'vitest'
import { type CompactableBatch, type CompactionLimits, compactionPlan } from './compaction-plan.ts'

const dayMs = 86_400_000
const nowMs = 100 * dayMs

/** Limits under which everything but the last batch is compacted immediately. */
const eager: CompactionLimits = {
  minCompactionLagMs: 0,
  maxCompactionLagMs: Number.MAX_SAFE_INTEGER,
  minCleanableDirtyRatio: 0,
  segmentBytes: 0,
  segmentMs: 0,
}

interface Facts {
  readonly agesMs: readonly number[]
  readonly cleanEndOffset?: number
  readonly lastStableOffset?: number
  readonly logStartOffset?: number
  readonly maxRecords?: number
  readonly compactedAgoMs?: number
}

/** Plans the compaction of a log whose batches have ten records and 100 bytes each. */
function planned(limits: Partial<CompactionLimits>, facts: Facts) {
  const { agesMs, cleanEndOffset = 0, logStartOffset = 0, maxRecords = 1e6 } = facts
  const all = agesMs.map((ageMs, i): CompactableBatch => {
    const maxTimestamp = nowMs - ageMs
    return {
      lastOffset: i * 10 + 9,
      maxTimestamp,
      attributes: 1,
      recordCount: 10,
      sizeInBytes: 100,
    }
  })
  const batches = (from: number, to: number) => {
    return all.filter(({ lastOffset }) => lastOffset >= from && lastOffset - 9 < to)
  }
  const log = {
    openedMs: 0,
    compactedMs: facts.compactedAgoMs && nowMs - facts.compactedAgoMs,
    logStartOffset,
    cleanEndOffset,
    lastStableOffset: facts.lastStableOffset ?? all.length * 10,
    sizeBytes: batches(logStartOffset, Number.POSITIVE_INFINITY).length * 100,
    bytesBefore: (offset: number) => batches(logStartOffset, offset).length * 100,
    batches,
  }
  const steps = compactionPlan(log, { ...eager, ...limits }, nowMs, maxRecords)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

const old = [900, 800, 700, 600, 500]

test('compacts everything but a recent last batch', () => {
  const plan = { dirtyOffset: 0, endOffset: 40, recordCount: 40, dirtyRatio: 1 }
  expect(planned({}, { agesMs: old })).toEqual(plan)
  expect(planned({}, { agesMs: [900] })).toBeUndefined()
  expect(planned({}, { agesMs: [] })).toBeUndefined()
})

test('does not compact beyond the last stable offset', () => {
  expect(planned({}, { agesMs: old, lastStableOffset: 30 })?.endOffset).toBe(30)
  expect(planned({}, { agesMs: old, lastStableOffset: 29 })?.endOffset).toBe(20)
  expect(planned({}, { agesMs: old, lastStableOffset: 9 })).toBeUndefined()
})

test('skips the newest records while they are within both segment.bytes and segment.ms', () => {
  const limits = { segmentBytes: 200, segmentMs: 750 }
  expect(planned(limits, { agesMs: old })?.endOffset).toBe(30)
  expect(planned({ ...limits, segmentBytes: 1_000 }, { agesMs: old })?.endOffset).toBe(20)
  expect(planned({ segmentBytes: 1_000, segmentMs: 5_000 }, { agesMs: old })).toBeUndefined()
})

test('waits until the log reaches min.cleanable.dirty.ratio', () => {
  const facts = { agesMs: old, cleanEndOffset: 30 }
  expect(planned({ minCleanableDirtyRatio: 0.26 }, facts)).toBeUndefined()
  expect(planned({ minCleanableDirtyRatio: 0.25 }, facts)).toEqual({
    dirtyOffset: 30,
    endOffset: 40,
    recordCount: 10,
    dirtyRatio: 0.25,
  })
  expect(planned({}, { agesMs: old, cleanEndOffset: 40 })).toBeUndefined()
})

test('honours min.compaction.lag.ms and max.compaction.lag.ms', () => {
  expect(planned({ minCompactionLagMs: 750 }, { agesMs: old })?.endOffset).toBe(20)
  const waiting = { minCleanableDirtyRatio: 0.9, segmentBytes: 1_000, segmentMs: 5_000 }
  const facts = { agesMs: old, cleanEndOffset: 10 }
  expect(planned({ ...waiting, maxCompactionLagMs: 800 }, facts)).toBeUndefined()
  expect(planned({ ...waiting, maxCompactionLagMs: 650 }, facts)?.endOffset).toBe(30)
})

test('a batch of over a week is compacted, also the last one and below the dirty ratio', () => {
  const limits = { minCleanableDirtyRatio: 0.9, segmentBytes: 1_000, segmentMs: 7 * dayMs }
  const endOf = (lastDays: number, more = {}, compactedAgoMs = 7 * dayMs) => {
    const agesMs = [20, 20, lastDays].map(days => days * dayMs)
    return planned({ ...limits, ...more }, { agesMs, cleanEndOffset: 20, compactedAgoMs })
      ?.endOffset
  }
  expect([endOf(6.9), endOf(7.1), endOf(-400)]).toEqual([undefined, 30, 30])
  expect(endOf(2, { maxCompactionLagMs: dayMs }, 1)).toBe(30)
  expect(endOf(8, {}, 7 * dayMs - 1)).toBeUndefined()
  expect(endOf(8, { segmentMs: 9 * dayMs })).toBeUndefined()
  expect(endOf(8, { minCompactionLagMs: 9 * dayMs })).toBeUndefined()
})

test('plans at most maxRecords records per pass, but at least one batch', () => {
  expect(planned({}, { agesMs: old, maxRecords: 25 })?.endOffset).toBe(20)
  expect(planned({}, { agesMs: old, maxRecords: 1 })?.endOffset).toBe(10)
})

test('treats the whole log as dirty if it starts after the clean end offset', () => {
  const facts = { agesMs: old, cleanEndOffset: 10, logStartOffset: 20 }
  expect(planned({}, facts)).toMatchObject({ dirtyOffset: 20, endOffset: 40, dirtyRatio: 1 })
})

test('a long log is planned in steps', () => {
  const count = 50_000
  const batch = { maxTimestamp: nowMs - 1, attributes: 0, recordCount: 1, sizeInBytes: 100 }
  const log = {
    ...{ logStartOffset: 0, cleanEndOffset: 0, lastStableOffset: count, openedMs: 0 },
    sizeBytes: count * 100,
    bytesBefore: () => 0,
    *batches(from: number, to: number) {
      for (let lastOffset = from; lastOffset < to; lastOffset++) yield { lastOffset, ...batch }
    },
  }
  const steps = compactionPlan(log, eager, nowMs, count)
  expect([steps.next().done, steps.next().done]).toEqual([false, false])
  expect(steps.next().value).toMatchObject({ endOffset: count - 1, recordCount: count - 1 })
})
