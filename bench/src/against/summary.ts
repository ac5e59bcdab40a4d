// Pairs the results of two systems by round, and formats them with their ratio.

import { textTable } from '@klamm/base'
import type { Line } from '../comparison.ts'
import { numberText, type Spread, spreadOf, spreadText } from '../report.ts'
import { type MetricName, metrics, type Result, type Run } from './metrics.ts'

export interface Summary {
  readonly row: string
  readonly metric: MetricName
  readonly klamm: Spread
  readonly other: Spread
  /** The ratio of the two systems within a round. */
  readonly ratio: Spread
  readonly rounds: number
}

export function summariesOf(results: readonly Result[], system: string): Summary[] {
  const names = Object.keys(metrics) as MetricName[]
  return [...new Set(results.map(({ row }) => row))].flatMap(row =>
    names.flatMap(metric => summaryOf(results, row, metric, { system, row }) ?? []),
  )
}

/** Compares Klamm's row with `other`. Undefined if no round has both. */
function summaryOf(
  results: readonly Result[],
  row: string,
  metric: MetricName,
  other: Pick<Result, 'system' | 'row'>,
): Summary | undefined {
  const others = results.filter(each => each.system === other.system && each.row === other.row)
  const pairs = results
    .filter(each => each.system === 'klamm' && each.row === row)
    .flatMap(({ round, measurement }) => {
      const own = measurement[metric]
      const theirs = others.find(each => each.round === round)?.measurement[metric]
      return own === undefined || theirs === undefined ? [] : [{ own, theirs }]
    })
  if (pairs.length === 0) return undefined
  return {
    row,
    metric,
    klamm: spreadOf(pairs.map(({ own }) => own)),
    other: spreadOf(pairs.map(({ theirs }) => theirs)),
    ratio: spreadOf(pairs.map(({ own, theirs }) => own / theirs)),
    rounds: pairs.length,
  }
}

export function findingsOf(run: Run, system: string): { lines: Line[]; caveats: string[] } {
  const lines = summariesOf(run.results, system).map(each => ({
    title: `${each.row}: ${each.metric}`,
    better: metrics[each.metric],
    rounds: each.rounds,
    values: { klamm: each.klamm.median, [system]: each.other.median },
    ratios: { [system]: each.ratio },
  }))
  const wasWarm = run.warmUps.every(each => each.system !== 'kafka' || each.isFlat)
  const caveat = "Kafka's throughput was not flat after every warm-up, which may favour Klamm."
  return { lines, caveats: wasWarm ? [] : [caveat] }
}

export function summaryTable(summaries: readonly Summary[], other: string): string {
  const lines = summaries.map(({ row, metric, klamm, other: others, ratio }) => [
    row,
    metric,
    numberText(klamm.median),
    numberText(others.median),
    spreadText(ratio),
    wins(metric, ratio.median) ? 'klamm' : other,
  ])
  return textTable(lines, ['row', 'metric', 'klamm', other, 'ratio', 'better'])
}

/** Whether this ratio of Klamm to the other system favours Klamm. */
export function wins(metric: MetricName, ratio: number): boolean {
  return metrics[metric] === 'more' ? ratio >= 1 : ratio <= 1
}
