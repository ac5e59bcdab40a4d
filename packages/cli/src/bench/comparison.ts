// Compares the rounds of a run with those of a baseline.

import type { Machine } from './machine.ts'
import {
  drainSpeed,
  type Metric,
  metrics,
  type RoundFigures,
  replaySpeed,
  valuesOf,
} from './metrics.ts'
import { changeOf, type Range, rangeOf } from './statistics.ts'

/** The spread of fewer rounds says too little about the noise. */
export const minRounds = 3

const noiseReason = 'too much noise for this many rounds; raise --rounds or --duration'

export type Verdict = 'slower' | 'inconclusive' | 'faster' | 'none'

/** The first of these that any metric has is the verdict of the comparison. */
const precedence: readonly Verdict[] = ['slower', 'inconclusive', 'faster', 'none']

/** What a comparison needs of a result. */
export interface ComparedRun {
  /** Undefined in a result of 0.4.0 or earlier, as is `machine`. */
  readonly version?: string | undefined
  readonly machine?: Readonly<Partial<Record<keyof Machine, unknown>>> | undefined
  readonly settings: Readonly<Record<string, unknown>>
  readonly isInterrupted: boolean
  readonly errors: readonly unknown[]
  readonly rounds: readonly RoundFigures[]
  readonly loss?: { readonly status?: unknown } | undefined
  readonly backlog?: { readonly isDrained?: unknown } | undefined
}

export interface MetricComparison {
  readonly name: string
  readonly baseline: Range | undefined
  readonly current: Range | undefined
  /** The change of the median. Undefined if either side has none, or the baseline's is 0. */
  readonly changePercent: number | undefined
  readonly verdict: Verdict
  /** Why the verdict is `inconclusive`. */
  readonly reason?: string
}

export interface Comparison {
  readonly verdict: Verdict
  readonly thresholdPercent: number
  readonly baselineVersion: string | undefined
  readonly metrics: readonly MetricComparison[]
  readonly warnings: readonly string[]
}

export function compare(
  current: ComparedRun,
  baseline: ComparedRun,
  thresholdPercent: number,
  currentName = 'this run',
): Comparison {
  // A baseline without a replay shows what the replay costs the load.
  const bothReplay = [current, baseline].every(({ settings }) => settings.replay !== undefined)
  const compared = metrics
    .filter(metric => metric !== replaySpeed || bothReplay)
    .filter(metric => valuesOf(metric, [...current.rounds, ...baseline.rounds]).length > 0)
    .map(metric => compareMetric(metric, current, baseline, thresholdPercent / 100, currentName))
  const verdict = precedence.find(each => compared.some(metric => metric.verdict === each))
  return {
    verdict: verdict ?? 'inconclusive',
    thresholdPercent,
    baselineVersion: baseline.version,
    metrics: compared,
    warnings: warningsOf(current, baseline),
  }
}

function compareMetric(
  metric: Metric,
  current: ComparedRun,
  baseline: ComparedRun,
  threshold: number,
  currentName: string,
): MetricComparison {
  const [now, before] = [current, baseline].map(({ rounds }) => {
    const values = valuesOf(metric, rounds)
    return values.length === 0 ? undefined : rangeOf(values)
  })
  const changePercent =
    now && before && before.median > 0
      ? Math.round(1_000 * (now.median / before.median - 1)) / 10
      : undefined
  const figures = { name: metric.name, baseline: before, current: now, changePercent }
  const reason = doubtOf(metric, baseline, 'the baseline') ?? doubtOf(metric, current, currentName)
  if (reason !== undefined) return { ...figures, verdict: 'inconclusive', reason }
  const difference = changeOf(
    valuesOf(metric, current.rounds),
    valuesOf(metric, baseline.rounds),
    threshold,
  )
  if (difference === 'noisy') return { ...figures, verdict: 'inconclusive', reason: noiseReason }
  if (difference === 'none') return { ...figures, verdict: 'none' }
  return {
    ...figures,
    verdict: (difference === 'higher') === metric.isLatency ? 'slower' : 'faster',
  }
}

/** Why the run's values of this metric cannot be compared. Undefined if they can. */
function doubtOf(metric: Metric, run: ComparedRun, name: string): string | undefined {
  const { rounds } = run
  if (run.isInterrupted) return `${name} was interrupted`
  if (rounds.length < minRounds)
    return `${name} has fewer than ${minRounds} rounds, so its spread is unknown`
  if (valuesOf(metric, rounds).length < rounds.length) return `${name} lacks this figure`
  if (metric === drainSpeed && run.backlog?.isDrained === false)
    return `${name} did not drain its backlog`
  if (rounds.some(({ records }) => records < metric.minRecords))
    return `${name} has a round with fewer than ${metric.minRecords} records`
  return undefined
}

/** Results of 0.4.0 and earlier do not state these settings, whatever their values were. */
const settingsSinceVersions: readonly string[] = ['durationSeconds', 'config', 'fill']

function warningsOf(current: ComparedRun, baseline: ComparedRun): string[] {
  const unknown = [baseline.version, current.version].includes(undefined)
    ? settingsSinceVersions
    : []
  const settings = differences(normal(current.settings), normal(baseline.settings), unknown)
  const machine = differences(current.machine ?? {}, baseline.machine ?? {}, [])
  const warnings: string[] = []
  if (settings !== '') warnings.push(`the baseline has other settings: ${settings}`)
  if (baseline.machine === undefined) warnings.push('the baseline does not name its machine')
  else if (machine !== '') warnings.push(`the baseline is from another machine: ${machine}`)
  if (baseline.errors.length > 0) warnings.push('the run of the baseline had errors')
  if (baseline.backlog?.isDrained === false)
    warnings.push('the run of the baseline did not drain its backlog')
  return warnings
}

function normal(settings: ComparedRun['settings']): ComparedRun['settings'] {
  return settings.acks === '-1' ? { ...settings, acks: 'all' } : settings
}

function differences(
  now: Readonly<Record<string, unknown>>,
  before: Readonly<Record<string, unknown>>,
  ignored: readonly string[],
): string {
  const text = (of: typeof now, name: string): string =>
    (Object.hasOwn(of, name) ? JSON.stringify(of[name]) : undefined) ?? 'not set'
  return Object.keys({ ...now, ...before })
    .filter(name => !ignored.includes(name) && text(now, name) !== text(before, name))
    .map(name => `${name} was ${text(before, name)}, is now ${text(now, name)}`)
    .join('; ')
}
