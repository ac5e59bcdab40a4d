// Summarizes the figures by row, and formats them with Klamm's ratio to each other system.

import {
  markdownTable,
  medianOf,
  numberText,
  percentileOf,
  type Spread,
  spreadOf,
  spreadText,
} from '../report.ts'
import type { Figure } from './figures.ts'

export interface Line {
  readonly title: string
  readonly better: 'more' | 'less'
  readonly rounds: number
  /** By system. */
  readonly values: Readonly<Record<string, number>>
  /** Klamm's value divided by each other system's, within each round. */
  readonly ratios: Readonly<Record<string, Spread>>
}

export function linesOf(figures: readonly Figure[]): Line[] {
  return [...Map.groupBy(figures, ({ row }) => row.title)].map(([title, all]) => {
    const { better = 'more', percentile, isMean } = all[0]?.row ?? {}
    const figureOf = (system: string, among: readonly Figure[]): number => {
      const values = among.filter(each => each.system === system).flatMap(each => each.values)
      if (isMean) return values.reduce((sum, value) => sum + value, 0) / values.length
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

/** A ratio is bold where Klamm is worse. */
export function tableOf(lines: readonly Line[]): string {
  const systems = [...new Set(lines.flatMap(({ values }) => Object.keys(values)))]
  const others = [...new Set(lines.flatMap(({ ratios }) => Object.keys(ratios)))]
  const rows = lines.map(({ title, better, rounds, values, ratios }) => {
    const ratioText = (ratio: Spread | undefined): string => {
      if (ratio === undefined) return '–'
      const text = rounds > 1 ? spreadText(ratio) : numberText(ratio.median)
      return (better === 'more' ? ratio.median < 1 : ratio.median > 1) ? `**${text}**` : text
    }
    const cells = systems.map(name => valueText(values[name]))
    return [title, ...cells, ...others.map(name => ratioText(ratios[name])), `${rounds}`]
  })
  const head = ['row', ...systems, ...others.map(name => `klamm ÷ ${name}`), 'rounds']
  if (systems.length <= 4) return markdownTable(head, rows)
  // One table would be wider than a page.
  const parts = [
    (cells: string[]) => cells.slice(0, 1 + systems.length),
    (cells: string[]) => cells.toSpliced(1, systems.length),
  ]
  return parts.map(part => markdownTable(part(head), rows.map(part))).join('\n\n')
}

function valueText(value: number | undefined): string {
  return value === undefined ? '–' : numberText(value)
}
