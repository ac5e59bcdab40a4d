// Formats the results of both systems and their ratio.

import { textTable } from '@klamm/base'
import { numberText, type Spread, spreadOf, spreadText } from '../numbers.ts'
import { type MetricName, metrics } from './metrics.ts'
import type { Turn } from './turns.ts'

export interface Summary {
  readonly row: string
  readonly metric: MetricName
  readonly klamm: Spread
  readonly other: Spread
  /** The ratio of the two systems within a round. */
  readonly ratio: Spread
  readonly rounds: number
}

export function summariesOf(turns: readonly Turn[]): Summary[] {
  const names = Object.keys(metrics) as MetricName[]
  const summaries: Summary[] = []
  for (const [row, ofRow] of Map.groupBy(turns, turn => turn.row)) {
    for (const metric of names) {
      const pairs = [...Map.groupBy(ofRow, ({ round }) => round).values()].flatMap(ofRound => {
        const own = ofRound.find(({ system }) => system === 'klamm')?.measurement[metric]
        const others = ofRound.find(({ system }) => system !== 'klamm')?.measurement[metric]
        return own === undefined || others === undefined ? [] : [{ own, others }]
      })
      if (pairs.length === 0) continue
      summaries.push({
        row,
        metric,
        klamm: spreadOf(pairs.map(({ own }) => own)),
        other: spreadOf(pairs.map(({ others }) => others)),
        ratio: spreadOf(pairs.map(({ own, others }) => own / others)),
        rounds: pairs.length,
      })
    }
  }
  return summaries
}

export function summaryTable(summaries: readonly Summary[], other: string): string {
  const lines = summaries.map(({ row, metric, klamm, other: others, ratio }) => [
    row,
    metric,
    numberText(klamm.median),
    numberText(others.median),
    spreadText(ratio),
    wins(metric, ratio.median) ? 'Klamm' : other,
  ])
  return textTable(lines, ['row', 'of', 'klamm', other, 'ratio', 'better'])
}

/** Whether this ratio of Klamm to the other system favours Klamm. */
export function wins(metric: MetricName, ratio: number): boolean {
  return metrics[metric] === 'more' ? ratio >= 1 : ratio <= 1
}
