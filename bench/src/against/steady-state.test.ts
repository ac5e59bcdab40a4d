// Tests the rule that decides when a warm-up has reached steady state.

import { expect, test } from 'vitest'
import { flatSteps, type Sample, thorough, warmUpState } from './steady-state.ts'

/** Runs a load with the given records per second at each time, until its warm-up ends. */
function warmUp(rateAt: (seconds: number) => number): { state: string; seconds: number } {
  const samples: Sample[] = []
  const stepSeconds = thorough.stepMs / 1_000
  for (let step = 0, records = 0; ; step++) {
    samples.push({ ms: step * thorough.stepMs, records, cpuSeconds: 0, memoryMb: 0 })
    const state = warmUpState(samples, thorough)
    if (state !== 'warming') return { state, seconds: (step - flatSteps) * stepSeconds }
    records += rateAt(step * stepSeconds) * stepSeconds
  }
}

test('a system that is fast from the start is still warmed up for three minutes', () => {
  expect(warmUp(() => 100)).toEqual({ state: 'flat', seconds: 180 })
})

test('a warm-up continues while throughput climbs', () => {
  const { state, seconds } = warmUp(at => Math.min(230, 30 + at))
  expect(state).toBe('flat')
  expect(seconds).toBeGreaterThan(200)
})

test('a one-minute plateau in rising throughput does not end a warm-up', () => {
  const { state, seconds } = warmUp(at => (at < 160 ? 40 : 100))
  expect(state).toBe('flat')
  expect(seconds).toBeGreaterThan(200)
})

test.each([
  ['climbs', (at: number) => 30 + at],
  ['falls', (at: number) => 400 - at],
  ['is zero', () => 0],
])('a warm-up times out without a steady state if throughput %s throughout', (_, rateAt) => {
  expect(warmUp(rateAt)).toEqual({ state: 'not flat', seconds: 256 })
})
