// Which batches retention may delete, by age and by size.

import { expect, test } from 'vitest'
import { type AgingBatch, firstRetainedOffset, type RetentionLimits } from './retention-policy.ts'

const noLimits: RetentionLimits = { retentionMs: -1, retentionBytes: -1 }

/**
 * Returns the first retained offset of a log with one batch per timestamp in `times`. Each batch
 * has ten records and 100 bytes.
 */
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

test('without limits, retains all batches however old they are', () => {
  expect(from([0, 0, 0], {})).toBe(0)
})

test('deletes batches whose newest record has expired, up to the first unexpired batch', () => {
  expect(from([100, 200, 300, 100], { retentionMs: 800 })).toBe(10)
  expect(from([100, 200, 300, 100], { retentionMs: 799 })).toBe(20)
  expect(from([100, 200, 300, 100], { retentionMs: 0 })).toBe(40)
  // A batch with a future timestamp retains all later batches until it expires itself.
  expect(from([5_000, 100], { retentionMs: 10 })).toBe(0)
})

test('never shrinks the log below retention.bytes', () => {
  expect(from([1, 1, 1, 1], { retentionBytes: 400 })).toBe(0)
  expect(from([1, 1, 1, 1], { retentionBytes: 399 })).toBe(0)
  expect(from([1, 1, 1, 1], { retentionBytes: 300 })).toBe(10)
  expect(from([1, 1, 1, 1], { retentionBytes: 150 })).toBe(20)
  expect(from([1, 1, 1, 1], { retentionBytes: 0 })).toBe(40)
})

test('applies whichever limit deletes more', () => {
  expect(from([100, 900, 900, 900], { retentionMs: 500, retentionBytes: 150 })).toBe(20)
  expect(from([100, 100, 100, 900], { retentionMs: 500, retentionBytes: 250 })).toBe(30)
})

test('retains every batch that has records at or after the last stable offset', () => {
  const limits = { retentionMs: 0 }
  expect(from([1, 1, 1], limits, { lastStableOffset: 20 })).toBe(20)
  expect(from([1, 1, 1], limits, { lastStableOffset: 19 })).toBe(10)
})

test('deletes batches without a timestamp when the next batch that has one expires', () => {
  expect(from([-1, -1], { retentionMs: 500 })).toBe(0)
  expect(from([-1, 100, -1], { retentionMs: 500 })).toBe(20)
  expect(from([-1, 900], { retentionMs: 500 })).toBe(0)
  expect(from([-1, -1, -1], { retentionMs: 500, retentionBytes: 150 })).toBe(10)
})

test('also deletes batches without a timestamp once the log has been open for retention.ms', () => {
  expect(from([-1, -1, 900], { retentionMs: 500 }, { openedMs: 500 })).toBe(0)
  expect(from([-1, -1, 900], { retentionMs: 500 }, { openedMs: 499 })).toBe(20)
  expect(from([-1], {}, { openedMs: 0 })).toBe(0)
})

test('does not move back a log start offset that is inside the first batch', () => {
  expect(from([900, 900], { retentionMs: 500 }, { logStartOffset: 5 })).toBe(5)
})
