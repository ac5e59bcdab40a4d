// The search for the highest rate that keeps the p99 of the latency within a limit. It doubles or
// halves the rate until one rate has passed and one has failed, and then bisects between them.

import { minRecordsFor } from './metrics.ts'
import type { BenchResult } from './totals.ts'

/** The search ends when a failed rate is at most this many times a passed one. */
const resolution = 1.1
/** A rate counts as reached if the throughput is at least this fraction of it. */
export const reachedShare = 0.95

export interface SweepLimits {
  readonly maxP99Ms: number
  readonly firstRate: number
  readonly minRate: number
  readonly maxRate: number
}

type Measured = Pick<BenchResult, 'recordsPerSecond' | 'latencyMs' | 'errors' | 'replay'>

export interface SweepStep extends Measured {
  readonly rate: number
  readonly outcome: 'passed' | 'errors' | 'rate not reached' | 'p99 too high'
}

export interface Sweep {
  readonly maxP99Ms: number
  /** The highest rate that passed. */
  readonly rate: number | null
  /** `at least`: the highest rate that may be tried has passed. */
  readonly status: 'found' | 'at least' | 'none' | 'incomplete'
  /** In the order in which they ran. */
  readonly steps: readonly SweepStep[]
}

/** The lowest rate at which a measurement of this length has enough records for a p99. */
export function minRateFor(measuredMs: number): number {
  return Math.ceil((1_000 * minRecordsFor.p99) / measuredMs)
}

export function stepOf(rate: number, result: Measured, maxP99Ms: number): SweepStep {
  const { recordsPerSecond, latencyMs, errors, replay } = result
  const outcome = (): SweepStep['outcome'] => {
    if (errors.length > 0) return 'errors'
    if (latencyMs === undefined || recordsPerSecond < reachedShare * rate) return 'rate not reached'
    return latencyMs.p99 <= maxP99Ms ? 'passed' : 'p99 too high'
  }
  return { rate, outcome: outcome(), recordsPerSecond, latencyMs, errors, replay }
}

/** The rate to measure next, or undefined if the search is complete. */
export function nextRate(steps: readonly SweepStep[], limits: SweepLimits): number | undefined {
  const { firstRate, minRate, maxRate } = limits
  const { passed, failed } = boundsOf(steps)
  if (passed === undefined) {
    if (failed === undefined) return firstRate
    return failed > minRate ? Math.max(minRate, Math.floor(failed / 2)) : undefined
  }
  if (failed === undefined) return passed < maxRate ? Math.min(maxRate, 2 * passed) : undefined
  const isNarrow = failed <= Math.max(resolution * passed, passed + 1)
  return isNarrow ? undefined : Math.floor((passed + failed) / 2)
}

export function sweepOf(steps: readonly SweepStep[], limits: SweepLimits): Sweep {
  const { passed, failed } = boundsOf(steps)
  const status = (): Sweep['status'] => {
    if (nextRate(steps, limits) !== undefined) return 'incomplete'
    if (passed === undefined) return 'none'
    return failed === undefined ? 'at least' : 'found'
  }
  return { maxP99Ms: limits.maxP99Ms, rate: passed ?? null, status: status(), steps }
}

/** The highest rate that passed and the lowest that failed. Every later step lies between them. */
function boundsOf(steps: readonly SweepStep[]): Record<'passed' | 'failed', number | undefined> {
  return {
    passed: steps.findLast(({ outcome }) => outcome === 'passed')?.rate,
    failed: steps.findLast(({ outcome }) => outcome !== 'passed')?.rate,
  }
}
