// The page names the rows that Klamm lost before the table.

import { expect, test } from 'vitest'
import { summariesOf } from './report.ts'
import { resultsPage } from './results-page.ts'
import type { Turn } from './turns.ts'

function page(klammMs: number, otherMs: number): string {
  const turn = (system: string, ms: number): Turn => {
    return { system, row: 'kill', round: 0, measurement: { 'gap ms': ms } }
  }
  return resultsPage({
    name: 'other',
    versions: ['Other 1.0'],
    date: '2026-12-17',
    command: 'npm run it',
    machine: 'a machine',
    rows: ['kill', 'stop'],
    summaries: summariesOf([turn('klamm', klammMs), turn('other', otherMs)]),
    chart: undefined,
    costs: undefined,
  })
}

test('a page names the rows in which Klamm was worse', () => {
  expect(page(300, 100)).toContain('Klamm was worse in: kill (gap ms).')
  expect(page(100, 200)).toContain('Klamm was better in all that was measured.')
})

test('a page names the rows that have no result', () => {
  expect(page(100, 200)).toContain('No round completed on both systems: stop.')
})

test('a page has a line of medians and their ratio per row and metric', () => {
  expect(page(100, 200)).toContain('| kill | gap ms | 100 | 200 | 0.50 (0.50 to 0.50) | 1 |')
})
