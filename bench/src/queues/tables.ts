// Summarizes the figures by row.

import type { Line } from '../comparison.ts'
import { medianOf, percentileOf, type Spread, spreadOf } from '../report.ts'
import type { Figure } from './figures.ts'

export function linesOf(figures: readonly Figure[]): Line[] {
  return [...Map.groupBy(figures, ({ row }) => row.title)].map(([title, all]) => {
    const { better = 'more', percentile } = all[0]?.row ?? {}
    const figureOf = (system: string, among: readonly Figure[]): number => {
      const values = among.filter(each => each.system === system).flatMap(each => each.values)
      return percentile === undefined ? medianOf(values) : percentileOf(values, percentile)
    }
    const rounds = [...Map.groupBy(all, ({ round }) => round).values()]
    const ratioTo = (other: string): Spread =>
      spreadOf(rounds.map(round => figureOf('klamm', round) / figureOf(other, round)))
    const systems = [...new Set(all.map(({ system }) => system))]
    const others = systems.includes('klamm') ? systems.filter(name => name !== 'klamm') : []
    return {
      title,
      better,
      rounds: rounds.length,
      values: Object.fromEntries(systems.map(name => [name, figureOf(name, all)])),
      ratios: Object.fromEntries(others.map(name => [name, ratioTo(name)])),
    }
  })
}
