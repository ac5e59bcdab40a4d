// What may go of a log, by age and by size.

import { expect, test } from 'vitest'
import { type AgingBatch, firstRetainedOffset, type RetentionLimits } from './retention-policy.ts'

const noLimits: RetentionLimits = { retentionMs: -1, retentionBytes: -1 }

/** Batches of ten records and 100 bytes each, told by their times. */
function from(
  times: readonly number[],
  limits: Partial<RetentionLimits>,
  {
    wallMs = 1_000,
    lastStableOffset = times.length * 10,
    logStartOffset = 0,
    openedMs = 1_000,
  } = {},
): number {
  const batches: AgingBatch[] = times.map((maxTimestamp, i) => {
    return { lastOffset: i * 10 + 9, maxTimestamp, sizeInBytes: 100 }
  })
  const sizeBytes = batches.length * 100
  const log = { logStartOffset, lastStableOffset, sizeBytes, openedMs, batches }
  return firstRetainedOffset(log, { ...noLimits, ...limits }, wallMs)
}

test('without limits everything stays, however old', () => {
  expect(from([0, 0, 0], {})).toBe(0)
})

test('batches go when their newest record is too old, up to the first that is not', () => {
  expect(from([100, 200, 300, 100], { retentionMs: 800 })).toBe(10)
  expect(from([100, 200, 300, 100], { retentionMs: 799 })).toBe(20)
  expect(from([100, 200, 300, 100], { retentionMs: 0 })).toBe(40)
  // From a clock that is ahead: it keeps what is behind it until that time has come.
  expect(from([5_000, 100], { retentionMs: 10 })).toBe(0)
})

test('the size that is allowed is never gone below', () => {
  expect(from([1, 1, 1, 1], { retentionBytes: 400 })).toBe(0)
  expect(from([1, 1, 1, 1], { retentionBytes: 399 })).toBe(0)
  expect(from([1, 1, 1, 1], { retentionBytes: 300 })).toBe(10)
  expect(from([1, 1, 1, 1], { retentionBytes: 150 })).toBe(20)
  expect(from([1, 1, 1, 1], { retentionBytes: 0 })).toBe(40)
})

test('whichever limit lets more go decides', () => {
  expect(from([100, 900, 900, 900], { retentionMs: 500, retentionBytes: 150 })).toBe(20)
  expect(from([100, 100, 100, 900], { retentionMs: 500, retentionBytes: 250 })).toBe(30)
})

test('what is not stable stays, and so does the batch that reaches into it', () => {
  const limits = { retentionMs: 0 }
  expect(from([1, 1, 1], limits, { lastStableOffset: 20 })).toBe(20)
  expect(from([1, 1, 1], limits, { lastStableOffset: 19 })).toBe(10)
})

test('batches without a time wait for one that is too old', () => {
  expect(from([-1, -1], { retentionMs: 500 })).toBe(0)
  expect(from([-1, 100, -1], { retentionMs: 500 })).toBe(20)
  expect(from([-1, 900], { retentionMs: 500 })).toBe(0)
  expect(from([-1, -1, -1], { retentionMs: 500, retentionBytes: 150 })).toBe(10)
})

test('batches without a time also go when the log has been open for the retention time', () => {
  expect(from([-1, -1, 900], { retentionMs: 500 }, { openedMs: 500 })).toBe(0)
  expect(from([-1, -1, 900], { retentionMs: 500 }, { openedMs: 499 })).toBe(20)
  expect(from([-1], {}, { openedMs: 0 })).toBe(0)
})

test('a log that begins inside of its first batch is not moved back', () => {
  expect(from([900, 900], { retentionMs: 500 }, { logStartOffset: 5 })).toBe(5)
})
