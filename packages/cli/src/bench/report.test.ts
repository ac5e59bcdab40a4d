import { expect, test } from 'vitest'
import { exitCodes } from '../exit-codes.ts'
import { missesRate, outcomeOfRun, outcomeOfSweep } from './report.ts'

const fine = {
  isInterrupted: false,
  errors: [],
  rounds: [{ records: 1 }],
  settings: { workload: 'consume' as const, faults: ['kill@1s'] },
  timeline: [{ recordsPerSecond: 0 }, { recordsPerSecond: 1 }],
}
const errors = [{ code: 'ERR_UNKNOWN', count: 1, message: '' }]

test.each([
  [0, {}],
  [0, { comparison: { verdict: 'faster' }, loss: { status: 'none' } }],
  [0, { isInterrupted: true, rounds: [{ records: 0 }] }],
  [1, { rounds: [{ records: 1 }, { records: 0 }] }],
  [1, { errors, comparison: { verdict: 'slower' } }],
  [10, { errors, loss: { status: 'lost' } }],
  [11, { comparison: { verdict: 'slower' }, loss: { status: 'unverified' } }],
  [12, { comparison: { verdict: 'inconclusive' } }],
  [12, { timeline: [{ recordsPerSecond: 1 }, { recordsPerSecond: 0 }] }],
  [12, { comparison: { verdict: 'none' }, loss: { status: 'unverified' } }],
] as const)('the exit code is %i for %j', (code, more) => {
  expect(exitCodes[outcomeOfRun({ ...fine, ...more })]).toBe(code)
})

test.each([
  ['found', 0],
  ['at least', 0],
  ['none', 11],
  ['incomplete', 12],
] as const)('a sweep with the status %s exits with %i', (status, code) => {
  expect(exitCodes[outcomeOfSweep({ status, maxP99Ms: 1, rate: null, steps: [] })]).toBe(code)
})

test.each([
  [100, 16, true],
  [100, 96, false],
  [2, 1, false],
  [undefined, 16, false],
])('at a rate of %s, %i records in a second are too few: %s', (rate, records, expected) => {
  expect(missesRate({ settings: { rate, threads: 1 }, records, seconds: 1, rounds: [{}] })).toBe(
    expected,
  )
})
