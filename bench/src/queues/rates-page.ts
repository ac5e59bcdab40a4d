// Summarizes the turns of the `rates` load as a curve for each system, and formats them.

import { markdownTable, medianOf, numberText } from '../report.ts'

/** One system at one rate in one round. */
export interface Turn {
  readonly system: string
  readonly durability: string
  readonly round: number
  readonly rate: number
  readonly p50Ms: number
  readonly p99Ms: number
  /** From the planned end of the turn until its last job was added and handled. */
  readonly behindMs: number
}

export interface Curve {
  readonly system: string
  readonly durability: string
  readonly points: readonly Point[]
}

interface Point extends Pick<Turn, 'rate' | 'p50Ms' | 'p99Ms'> {
  /** Whether the system kept up in more than half of all rounds. */
  readonly isSustained: boolean
}

export function keptUp({ behindMs }: Turn): boolean {
  return behindMs <= 1_000
}

/** A curve ends at the first rate that is not sustained: only lucky rounds went further. */
export function curvesOf(turns: readonly Turn[]): Curve[] {
  return [...Map.groupBy(turns, ({ system }) => system)].map(([system, own]) => {
    const rounds = new Set(own.map(({ round }) => round)).size
    const points: Point[] = []
    for (const [rate, some] of Map.groupBy(own, each => each.rate)) {
      const median = (name: 'p50Ms' | 'p99Ms'): number => medianOf(some.map(each => each[name]))
      const isSustained = some.filter(keptUp).length > rounds / 2
      points.push({ rate, p50Ms: median('p50Ms'), p99Ms: median('p99Ms'), isSustained })
      if (!isSustained) break
    }
    return { system, durability: own[0]?.durability ?? '', points }
  })
}

export function ratesTable(curves: readonly Curve[]): string {
  const rates = new Set(curves.flatMap(({ points }) => points.map(({ rate }) => rate)))
  const cellOf = (point: Point | undefined): string => {
    if (point === undefined) return '–'
    const text = `${numberText(point.p50Ms)} / ${numberText(point.p99Ms)}`
    return point.isSustained ? text : `${text}, falls behind`
  }
  const rows = [...rates].map(rate => [
    `${rate} jobs/s`,
    ...curves.map(({ points }) => cellOf(points.find(point => point.rate === rate))),
  ])
  return markdownTable(['p50 / p99 of add, ms', ...curves.map(({ system }) => system)], rows)
}
