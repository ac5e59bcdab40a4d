import { expect, test } from 'vitest'
import { percentileCharts, roundCharts, sweepCharts, timeCharts } from './chart-data.ts'
import { Meter } from './meter.ts'
import type { RunReport } from './report.ts'
import type { SweepStep } from './sweep.ts'
import { Totals } from './totals.ts'

test.each([
  [0, undefined],
  [989, 2.95],
  [1e7, 5],
])('the percentiles of %i samples end at %s nines', (latencyCount, nines) => {
  expect(percentileCharts({ latencyCount, latenciesMs: () => [] })[0]?.x.at(-1)).toBe(nines)
})

test('the rounds are drawn beside those of the baseline', () => {
  const rounds = (...all: number[]) => all.map(each => ({ records: 1, recordsPerSecond: each }))
  expect(roundCharts(rounds(5), rounds(7, 8))).toMatchObject([
    { lines: [{ label: 'baseline', values: [7, 8] }, { values: [5, null] }] },
  ])
  expect(roundCharts(rounds(5), [])).toEqual([])
})

test('a sweep is in the order of its rates, and shows a step that completed nothing', () => {
  const steps: SweepStep[] = [
    { rate: 200, recordsPerSecond: 0, outcome: 'errors', latencyMs: undefined, errors: [] },
    { rate: 100, recordsPerSecond: 99, outcome: 'passed', latencyMs: undefined, errors: [] },
  ]
  expect(sweepCharts({ maxP99Ms: 5, rate: 100, status: 'found', steps }, '')[1]).toMatchObject({
    x: [100, 200],
    lines: [{ values: [99, 0] }, {}, { label: 'errors', values: [null, 0] }],
  })
})

test('the charts show the records that were incomplete at the end', () => {
  const [meter, totals] = [new Meter(), new Totals(2)]
  for (const lateMs of [2, 1.5]) {
    meter.latency(1, 5)
    totals.add(meter.take({ phase: 'measured', endMs: 1_000, lengthMs: 1_000 }))
    meter.latency(lateMs, 3)
    totals.add(meter.take({ phase: 'drain', endMs: 1_000, lengthMs: 2 }))
  }
  const report = { ...totals.result(), settings: {}, rounds: [] } as unknown as RunReport
  expect(timeCharts(report, '', totals.lateMaxMs)[1]?.lines.at(-1)?.values).toEqual([2])
  expect(percentileCharts(totals, 10)[0]?.title).toContain('16 samples (6 incomplete at the end)')
})
