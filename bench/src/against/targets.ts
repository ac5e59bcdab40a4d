// The project's performance targets, as limits on ratios, and whether a run meets them.

import { numberText, spreadText } from '../report.ts'
import { type MetricName, metrics, type Run } from './metrics.ts'
import { summaryOf, wins } from './summary.ts'

interface Target {
  readonly row: string
  readonly metric: MetricName
  readonly system: string
  /** The other system's row, if it is not `row`. */
  readonly otherRow?: string
  readonly limit: number
}

/** The release that no row of the streams may fall behind. */
export const streamsRelease = { version: '0.2.0', commit: 'af011e7' }

const targets: readonly Target[] = [
  { row: 'produce-1k', metric: 'CPU s/GB', system: 'kafka', limit: 0.6 },
  { row: 'produce-1k', metric: 'MB under load', system: 'kafka', limit: 0.4 },
  { row: 'produce-1k', metric: 'CPU s/GB', system: 'floor', otherRow: 'floor', limit: 2 },
  { row: 'produce-1k', metric: 'MB/s', system: 'checkout', limit: 1 },
  { row: 'consume-1k', metric: 'MB/s', system: 'checkout', limit: 1 },
]

const names: Readonly<Record<string, string>> = {
  kafka: 'Kafka',
  floor: 'the floor',
  checkout: `release ${streamsRelease.version}`,
}

export const targetColumns = ['row', 'metric', 'target', 'Klamm', 'other', 'ratio', 'met']

/** Whether the system's throughput became flat in every round. */
export function wasWarm({ warmUps }: Run, system: string): boolean {
  return warmUps.every(each => each.system !== system || each.isFlat)
}

/** `checkout` is a run against another checkout; it counts only if that was the release. */
export function targetRows(run: Run, checkout: Run | undefined): string[][] {
  const isRelease =
    checkout?.versions[1]?.startsWith(`Klamm ${streamsRelease.commit}`) && !checkout.isQuick
  return targets.map(({ row, metric, system, otherRow = row, limit }) => {
    const source = system !== 'checkout' ? run : isRelease ? checkout : undefined
    const summary = summaryOf(source?.results ?? [], row, metric, { system, row: otherRow })
    const bound = metrics[metric] === 'more' ? 'at least' : 'at most'
    const target = [row, metric, `${bound} ${limit} × ${names[system]}`]
    if (summary === undefined) return [...target, '', '', '', 'not measured']
    const { klamm, other, ratio } = summary
    const yes = system === 'kafka' && !wasWarm(run, system) ? 'not shown' : 'yes'
    const met = wins(metric, ratio.median / limit) ? yes : 'no'
    return [...target, numberText(klamm.median), numberText(other.median), spreadText(ratio), met]
  })
}
