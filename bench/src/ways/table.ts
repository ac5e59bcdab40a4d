// The medians of each system, and its CPU time in relation to others within each round.

import type { MetricName, Result } from '../against/metrics.ts'
import { markdownTable, medianOf, numberText, spreadOf, spreadText } from '../report.ts'

const shown: readonly MetricName[] = [
  ...([
    'CPU s/GB',
    'MB/s',
    'GC CPU %',
    'GC %',
    'V8 helpers %',
    'full GCs/GB',
    'MB under load',
  ] as const),
]

/** Each of `bases` has the names of systems, of which a round's cheapest is the reference. */
export function tableOf(
  results: readonly Result[],
  bases: ReadonlyMap<string, readonly string[]>,
): string {
  const cpuOf = ({ measurement }: Result): number => measurement['CPU s/GB'] ?? Number.NaN
  const ratioText = (own: readonly Result[], names: readonly string[]): string => {
    const ratios = own.flatMap(result => {
      const others = results.filter(
        ({ row, round, system }) =>
          row === result.row && round === result.round && names.includes(system),
      )
      return others.length === 0 ? [] : [cpuOf(result) / Math.min(...others.map(cpuOf))]
    })
    if (ratios.length < 2) return ratios.map(numberText)[0] ?? '–'
    return spreadText(spreadOf(ratios))
  }
  const medianText = (own: readonly Result[], metric: MetricName): string => {
    const values = own.flatMap(({ measurement }) => measurement[metric] ?? [])
    return values.length === 0 ? '–' : numberText(medianOf(values))
  }
  const lines = [...Map.groupBy(results, ({ row }) => row)].flatMap(([row, ofRow]) =>
    [...Map.groupBy(ofRow, ({ system }) => system)].map(([system, own]) => [
      ...[row, system, ...shown.map(metric => medianText(own, metric))],
      ...[...bases.values()].map(names => ratioText(own, names)),
    ]),
  )
  const ratioColumns = [...bases.keys()].map(name => `CPU / ${name}`)
  return markdownTable(['row', 'system', ...shown, ...ratioColumns], lines)
}
