// Turns the result of a benchmark into the lines of its charts.

import type { Chart, Line } from './chart-script.ts'
import { formatNumber } from './figures-text.ts'
import { metrics, type RoundFigures } from './metrics.ts'
import type { RunReport } from './report.ts'
import { faultLabel } from './summary.ts'
import type { Sweep, SweepStep } from './sweep.ts'
import type { Totals } from './totals.ts'

const colors = { p50: '#2a7f62', p99: '#3b6fb6', max: '#c0562f', run: '#2a7f62', reference: '#777' }
const failureColors = { 'p99 too high': '#d01818', 'rate not reached': '#e09000', errors: '#000' }

export function timeCharts(
  report: RunReport,
  unit: string,
  lateMaxMs: Totals['lateMaxMs'],
): Chart[] {
  const { settings, timeline, comparison, faults = [] } = report
  const x = timeline.map(({ seconds }) => seconds)
  const marks = faults.flatMap(fault => [
    { x: fault.seconds, label: faultLabel(fault) },
    ...(fault.healedSeconds === undefined ? [] : [{ x: fault.healedSeconds, label: 'healed' }]),
  ])
  // Each round's time starts at a multiple of this.
  const period = settings.warmUpSeconds + settings.durationSeconds
  const length = report.rounds.length + (timeline.at(-1)?.isWarmUp ? 1 : 0)
  const rounds = Array.from({ length }, (_, i) => ({
    start: i * period,
    warm: i * period + settings.warmUpSeconds,
  }))
  const note = settings.warmUpSeconds > 0 ? ', with the warm-up shaded' : ''
  const byTime = { xLabel: 'seconds', x, marks, rounds }
  const baseline = (metric: string, label: string, color: string): Line[] => {
    const median = comparison?.metrics.find(({ name }) => name === metric)?.baseline?.median
    if (median === undefined) return []
    return [{ label, color, style: 'dashed', values: x.map(() => median) }]
  }
  const throughput: Chart = {
    title: `Throughput in ${unit}${note}`,
    ...byTime,
    lines: [
      { label: unit, color: colors.run, values: timeline.map(at => at.recordsPerSecond) },
      ...baseline('recordsPerSecond', 'baseline', colors.reference),
    ],
  }
  if (report.latencyMs === undefined) return [throughput]
  const lines = (['p50', 'p99', 'max'] as const).flatMap((name): Line[] => [
    { label: name, color: colors[name], values: timeline.map(at => at.latencyMs?.[name] ?? null) },
    ...baseline(`latencyMs.${name}`, `baseline ${name}`, colors[name]),
  ])
  const late = x.map(seconds => lateMaxMs.get(seconds) ?? null)
  lines.push(...dots('max of those incomplete at the end', '#000', late))
  return [throughput, { title: `Latency in ms${note}`, ...byTime, lines, isLogarithmic: true }]
}

/** Ends at the highest percentile that has a sample above it, and at most at 99.999 %. */
export function percentileCharts(
  totals: Pick<Totals, 'latencyCount' | 'latenciesMs'>,
  completed = totals.latencyCount,
): Chart[] {
  const count = totals.latencyCount
  if (count === 0) return []
  const length = 1 + Math.floor(20 * Math.min(5, Math.log10(count)))
  const x = Array.from({ length }, (_, i) => i / 20)
  const values = totals.latenciesMs(x.map(nines => 100 - 100 / 10 ** nines))
  const late =
    count > completed ? ` (${formatNumber(count - completed)} incomplete at the end)` : ''
  const title = `Latency in ms by percentile, of ${formatNumber(count)} samples${late}`
  const lines = [{ label: 'ms', color: colors.run, values }]
  return [{ title, xLabel: 'percentile', x, lines, isLogarithmic: true }]
}

/** One chart for each compared figure, with the values that its verdict rests on. */
export function roundCharts(
  rounds: readonly RoundFigures[],
  baseline: readonly RoundFigures[],
): Chart[] {
  if (rounds.length + baseline.length < 2) return []
  const x = Array.from({ length: Math.max(rounds.length, baseline.length) }, (_, i) => i + 1)
  return metrics.flatMap((metric): Chart[] => {
    const valuesIn = (side: readonly RoundFigures[]): Line['values'] => {
      const values = side.map(round => metric.of(round))
      return x.map((_, i) => values[i] ?? null)
    }
    const lines = [
      ...dots('baseline', '#aaa', valuesIn(baseline)),
      ...dots('this run', colors.run, valuesIn(rounds)),
    ]
    if (lines.length === 0) return []
    const title = `${metric.name} by round`
    return [{ title, xLabel: 'round', x, lines, isLogarithmic: metric.isLatency }]
  })
}

/** The x axis is the requested rate, because the throughput falls again under overload. */
export function sweepCharts(sweep: Sweep, unit: string): Chart[] {
  const steps = sweep.steps.toSorted((a, b) => a.rate - b.rate)
  const x = steps.map(({ rate }) => rate)
  const marks = sweep.rate === null ? [] : [{ x: sweep.rate, label: 'highest rate' }]
  const byRate = { xLabel: `requested ${unit}`, x, marks }
  const failures = (of: (step: SweepStep) => number | null): Line[] =>
    Object.entries(failureColors).flatMap(([outcome, color]) => {
      const values = steps.map(step => (step.outcome === outcome ? of(step) : null))
      return dots(outcome, color, values)
    })
  const latency = (name: 'p50' | 'p99'): Line => ({
    label: name,
    color: colors[name],
    values: steps.map(step => step.latencyMs?.[name] ?? null),
  })
  const reference = { color: colors.reference, style: 'dashed' } as const
  return [
    {
      title: 'Latency in ms by throughput requested',
      ...byRate,
      lines: [
        latency('p50'),
        latency('p99'),
        { label: 'limit', ...reference, values: x.map(() => sweep.maxP99Ms) },
        ...failures(step => step.latencyMs?.p99 ?? null),
      ],
      isLogarithmic: true,
    },
    {
      title: `Throughput reached in ${unit}`,
      ...byRate,
      lines: [
        { label: 'reached', color: colors.run, values: steps.map(step => step.recordsPerSecond) },
        { label: 'requested', ...reference, values: x },
        ...failures(step => step.recordsPerSecond),
      ],
    },
  ]
}

/** Empty if there is no value, so that the legend has no unused entry. */
function dots(label: string, color: string, values: Line['values']): Line[] {
  return values.some(value => value !== null) ? [{ label, color, values, style: 'dots' }] : []
}
