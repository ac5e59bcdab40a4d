import { expect, test } from 'vitest'
import { type ComparedRun, compare } from './comparison.ts'
import type { RoundFigures } from './metrics.ts'

function round(recordsPerSecond: number, p99 = 10): RoundFigures {
  return { records: 5_000, recordsPerSecond, latencyMs: { p50: 2, p99 } }
}

function run(rounds: readonly RoundFigures[], more: Partial<ComparedRun> = {}): ComparedRun {
  const settings = { workload: 'produce', size: 100, acks: 'all', durationSeconds: 30 }
  const machine = { cores: 2 }
  return { version: '1', machine, settings, isInterrupted: false, errors: [], rounds, ...more }
}

const speeds = (...each: number[]): ComparedRun => run(each.map(speed => round(speed)))
const p99s = (...each: number[]): ComparedRun => run(each.map(p99 => round(1_000, p99)))
const usual = speeds(900, 1_000, 1_100)

function metric(current: ComparedRun, baseline: ComparedRun, name: string) {
  return compare(current, baseline, 10).metrics.find(each => each.name === name)
}

test.each([
  ['the same rounds', [900, 1_000, 1_100], 'none'],
  ['a much lower median with one round inside the spread', [300, 400, 950], 'inconclusive'],
  ['rounds below the spread, but within the threshold', [700, 750, 810], 'inconclusive'],
  ['rounds below the spread and the threshold', [700, 750, 809], 'slower'],
  ['no throughput', [0, 0, 0], 'slower'],
  ['rounds above the spread and the threshold', [1_211, 1_300, 1_400], 'faster'],
])('a run with %s', (_, rounds, verdict) => {
  expect(compare(speeds(...rounds), usual, 10)).toMatchObject({ verdict, warnings: [] })
})

test('the threshold decides how far apart the rounds must be', () => {
  const lower = speeds(700, 750, 800)
  expect([0, 30].map(each => compare(lower, usual, each).verdict)).toEqual(['slower', 'none'])
})

test('a higher latency is slower, and a lower one faster', () => {
  expect(metric(p99s(20, 22, 30), p99s(9, 11, 12), 'latencyMs.p99')).toMatchObject({
    verdict: 'slower',
    changePercent: 100,
    baseline: { median: 11, min: 9, max: 12 },
  })
  expect(compare(p99s(9, 11, 12), p99s(20, 22, 30), 10).verdict).toBe('faster')
})

test('a faster metric does not hide a slower one', () => {
  const current = run([1, 2, 3].map(() => round(5_000, 100)))
  expect(compare(current, usual, 10).verdict).toBe('slower')
})

test.each([
  ['the baseline has fewer than 3 rounds', usual, speeds(1_000)],
  ['the baseline has fewer than 3 rounds', speeds(1, 1, 1), speeds(1_000)],
  ['this run has fewer than 3 rounds', speeds(1_000, 1_000), usual],
  ['this run was interrupted', { ...usual, isInterrupted: true }, usual],
  ['the baseline was interrupted', usual, { ...usual, isInterrupted: true }],
])('there is no verdict if %s', (reason, current, baseline) => {
  const { verdict, metrics } = compare(current, baseline, 10)
  expect(verdict).toBe('inconclusive')
  expect(metrics[0]).toMatchObject({
    reason: expect.stringContaining(reason),
    changePercent: expect.any(Number),
  })
})

test('a p99 of few records is not compared, but their p50 is', () => {
  const few = run(usual.rounds.map(each => ({ ...each, records: 999 })))
  const { verdict, metrics } = compare(few, usual, 10)
  expect(metrics.map(each => each.verdict)).toEqual(['none', 'none', 'inconclusive'])
  expect(verdict).toBe('inconclusive')
})

test('a figure that one side lacks is inconclusive, and one that both lack is left out', () => {
  const without = run(usual.rounds.map(each => ({ ...each, latencyMs: undefined })))
  expect(metric(usual, without, 'latencyMs.p50')).toMatchObject({
    verdict: 'inconclusive',
    reason: 'the baseline lacks this figure',
    changePercent: undefined,
  })
  expect(compare(without, without, 10).metrics).toMatchObject([{ name: 'recordsPerSecond' }])
  expect(compare(run([]), usual, 10).verdict).toBe('inconclusive')
})

test('a baseline of zero has no change in percent', () => {
  expect(metric(p99s(1, 1, 1), p99s(0, 0, 0), 'latencyMs.p99')?.changePercent).toBeUndefined()
})

test('other settings, another machine and errors in the baseline are warnings', () => {
  const settings = { ...usual.settings, size: 200, acks: '-1', faults: ['kill@1s'] }
  const baseline = { ...usual, version: '0', settings, machine: { cores: 8 }, errors: [{}] }
  expect(compare(usual, baseline, 10)).toMatchObject({
    verdict: 'none',
    warnings: [
      'the baseline has other settings: size was 200, is now 100; faults was ["kill@1s"], is now not set',
      'the baseline is from another machine: cores was 8, is now 2',
      'the run of the baseline had errors',
    ],
  })
})

test('a setting that a result of 0.4.0 does not state is not reported as different', () => {
  const settings = { ...usual.settings, durationSeconds: undefined }
  const baseline = { ...usual, version: undefined, machine: undefined, settings }
  expect(compare(usual, baseline, 10).warnings).toEqual(['the baseline does not name its machine'])
})

function draining(recordsPerSecond: number, isDrained = true): ComparedRun {
  const backlog = { recordsPerSecond, isDrained }
  return run(
    usual.rounds.map(each => ({ ...each, backlog })),
    { backlog },
  )
}

test('a backlog that is read more slowly makes the run slower', () => {
  expect(compare(draining(30), draining(3_000), 10).verdict).toBe('slower')
})

test('a baseline that did not drain its backlog gives a warning and no verdict', () => {
  expect(compare(draining(30), draining(30, false), 10)).toMatchObject({
    verdict: 'inconclusive',
    warnings: ['the run of the baseline did not drain its backlog'],
  })
})
