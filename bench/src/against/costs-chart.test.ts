// The panels of the chart depend on the rows that were measured.

import { expect, test } from 'vitest'
import { costsChart } from './costs-chart.ts'
import { summariesOf } from './report.ts'

function chartOf(...rows: readonly string[]): string | undefined {
  const turns = rows.flatMap(row =>
    ['klamm', 'other'].map(system => {
      return { system, row, round: 0, measurement: { 'CPU s/GB': 10 } }
    }),
  )
  return costsChart(summariesOf(turns), 'other')
}

test('a parameter with one measured value has no panel', () => {
  expect(chartOf('produce-1k', 'consume-1k')).toBeUndefined()
})

test('a parameter with several measured values has a panel', () => {
  const chart = chartOf('produce-1k', 'produce-1k-brokers1', 'produce-10k')
  expect(chart).toContain('>brokers<')
  expect(chart).toContain('>bytes of a record<')
  expect(chart).not.toContain('>partitions<')
})
