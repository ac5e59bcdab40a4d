import { expect, test } from 'vitest'
import { minRateFor, nextRate, type Sweep, type SweepStep, stepOf, sweepOf } from './sweep.ts'

const limits = { maxP99Ms: 20, firstRate: 1_000, minRate: 34, maxRate: 100_000 }

function measured(recordsPerSecond: number, p99: number) {
  const latencyMs = { p50: 1, p90: 1, p99, 'p99.9': p99, 'p99.99': p99, max: p99 }
  return { recordsPerSecond, latencyMs, errors: [] }
}

/** Sweeps a cluster whose p99 is within the limit up to `capacity`. */
function sweep(capacity: number, within = limits): Sweep {
  const steps: SweepStep[] = []
  for (let rate = nextRate(steps, within); rate !== undefined; rate = nextRate(steps, within)) {
    steps.push(stepOf(rate, measured(rate, rate <= capacity ? 20 : 21), within.maxP99Ms))
    expect(steps.length).toBeLessThan(15)
  }
  return sweepOf(steps, within)
}

test.each([34, 35, 61, 999, 1_000, 1_001, 7_777, 99_999])(
  'finds a capacity of %i to within a tenth, and measures no rate twice',
  capacity => {
    const { status, rate, steps } = sweep(capacity)
    expect(status).toBe('found')
    expect(rate).toBeLessThanOrEqual(capacity)
    expect(rate).toBeGreaterThan(capacity / 1.1)
    expect(new Set(steps.map(step => step.rate)).size).toBe(steps.length)
  },
)

test('ends between neighbouring rates that are more than a tenth apart', () => {
  expect(sweep(2, { ...limits, firstRate: 1, minRate: 1 }).rate).toBe(2)
})

test('if no rate passes, it stops at the lowest one', () => {
  const { status, rate, steps } = sweep(0)
  expect([status, rate, steps.at(-1)?.rate]).toEqual(['none', null, 34])
})

test('if every rate passes, the highest one is only a lower bound', () => {
  expect(sweep(1e9)).toMatchObject({ status: 'at least', rate: 100_000 })
})

test('a sweep that was stopped is incomplete', () => {
  const steps = sweep(7_777).steps.slice(0, 2)
  expect(sweepOf(steps, limits)).toMatchObject({ status: 'incomplete', rate: 2_000 })
})

test('a good p99 does not pass with errors, or below the rate', () => {
  const errors = [{ code: 'ERR_UNKNOWN', count: 1, message: '' }]
  expect(stepOf(100, { ...measured(100, 1), errors }, 20).outcome).toBe('errors')
  expect(stepOf(100, measured(94, 1), 20).outcome).toBe('rate not reached')
})

test('the lowest rate gives 1,000 records', () => {
  expect([30_000, 500].map(minRateFor)).toEqual([34, 2_000])
})
