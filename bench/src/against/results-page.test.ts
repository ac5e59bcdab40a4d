// The results page lists the rows that Klamm loses, missing rows and missed targets.

import { expect, test } from 'vitest'
import type { Measurement, Result, Run } from './metrics.ts'
import { resultsPage } from './results-page.ts'

function pair(row: string, system: string, own: Measurement, theirs: Measurement): Result[] {
  return [
    { system: 'klamm', row, round: 0, measurement: own },
    { system, row, round: 0, measurement: theirs },
  ]
}

function runOf(results: Result[], more: Partial<Run> = {}): Run {
  const about = { versions: [], date: '2026-12-17', command: 'a command', machine: 'a machine' }
  const rows = ['kill', 'stop-cold']
  return { other: 'kafka', isQuick: false, warmUps: [], rows, results, ...about, ...more }
}

function kill(klammMs: number, otherMs: number): string {
  return resultsPage(runOf(pair('kill', 'kafka', { 'gap ms': klammMs }, { 'gap ms': otherMs })))
}

test('a page names the rows in which Klamm was worse', () => {
  expect(kill(300, 100)).toContain('Klamm was worse in: kill (gap ms).')
  expect(kill(100, 200)).toContain('Klamm was better in every completed row.')
})

test('a page names the rows that have no result', () => {
  expect(kill(100, 200)).toContain('No round completed on both systems: stop-cold.')
})

test('a page has a line of medians and their ratio per row and metric', () => {
  expect(kill(100, 200)).toContain('| kill | gap ms | 100 | 200 | 0.50 (0.50 to 0.50) | 1 |')
})

test('a page about a system other than Kafka has only its medians and the ratios', () => {
  const results = pair('kill', 'nats', { 'gap ms': 100 }, { 'gap ms': 200 })
  const page = resultsPage(runOf(results, { other: 'nats' }))
  expect(page).toContain('| row | metric | nats | ratio | rounds |')
  expect(page).toContain('| kill | gap ms | 200 | 0.50 (0.50 to 0.50) | 1 |')
})

test('each target is met, missed or not measured', () => {
  const own = { 'CPU s/GB': 9, 'MB under load': 200 }
  const page = resultsPage(
    runOf([
      ...pair('produce-1k', 'kafka', own, { 'CPU s/GB': 10, 'MB under load': 1_000 }),
      { system: 'floor', row: 'floor', round: 0, measurement: { 'CPU s/GB': 3 } },
    ]),
  )
  expect(page).toContain('at most 0.6 × Kafka | 9.0 | 10.0 | 0.90 (0.90 to 0.90) | no |')
  expect(page).toContain('at most 2 × the floor | 9.0 | 3.0 | 3.0 (3.0 to 3.0) | no |')
  expect(page).toContain('at most 0.4 × Kafka | 200 | 1000 | 0.20 (0.20 to 0.20) | yes |')
  expect(page).toMatch(/consume-1k .* not measured/)
})

test('a target is not met against a Kafka that was still warming up', () => {
  const results = pair('produce-1k', 'kafka', { 'CPU s/GB': 3 }, { 'CPU s/GB': 10 })
  const speeds = { seconds: 96, coldMbPerSecond: 20, warmMbPerSecond: 100, diskMb: 1 }
  const warmUp = { system: 'kafka', row: 'produce-1k', round: 0, isFlat: false, ...speeds }
  const page = resultsPage(runOf(results, { warmUps: [warmUp as Run['warmUps'][number]] }))
  expect(page).toContain('0.30 (0.30 to 0.30) | not shown |')
  expect(page).toContain('probably favour Klamm')
})

test('only a run against the release counts for the targets that name it', () => {
  const results = pair('consume-1k', 'checkout', { 'MB/s': 200 }, { 'MB/s': 100 })
  const against = (version: string): string =>
    resultsPage(runOf([]), runOf(results, { other: 'checkout', versions: ['Klamm', version] }))
  expect(against('Klamm af011e7, built package')).toMatch(/consume-1k .* yes/)
  expect(against('Klamm 1234567, built package')).toMatch(/consume-1k .* not measured/)
})
