// What a benchmark that compares systems has found, as it saves it with `--out`, and as a table.

import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Curve } from './queues/rates-page.ts'
import { markdownTable, medianOf, numberText, ratiosOf, type Spread, spreadOf } from './report.ts'

export interface Comparison {
  /** Of the systems and the load generators. */
  readonly versions: readonly string[]
  readonly lines: readonly Line[]
  /** Only from the `rates` load. */
  readonly curves?: readonly Curve[] | undefined
  /** Sentences that must stand wherever the figures do. */
  readonly caveats?: readonly string[]
}

export interface Line {
  /** Ends with the unit. */
  readonly title: string
  readonly better: 'more' | 'less'
  readonly rounds: number
  /** By system. */
  readonly values: Readonly<Record<string, number>>
  /** Klamm's value divided by each other system's, within each round. */
  readonly ratios: Readonly<Record<string, Spread>>
}

/** Each system has one value per round. */
export function lineOf(
  title: string,
  better: Line['better'],
  systems: readonly (readonly [name: string, values: readonly number[]])[],
): Line {
  const own = systems.find(([name]) => name === 'klamm')?.[1] ?? []
  const others = systems.filter(
    ([name, values]) => name !== 'klamm' && own.length > 0 && !values.includes(0),
  )
  return {
    title,
    better,
    rounds: systems[0]?.[1].length ?? 0,
    values: Object.fromEntries(systems.map(([name, values]) => [name, medianOf(values)])),
    ratios: Object.fromEntries(others.map(([name, all]) => [name, spreadOf(ratiosOf(own, all))])),
  }
}

/** Values that differ by less than this factor are a tie. */
const leastLead = 1.05

/** False for a tie: the values are close, or Klamm's ratio lies on both sides of 1. */
function beats({ values, ratios, better }: Line, system: string, other: string): boolean {
  const [own = 0, theirs = 0] = [values[system], values[other]]
  const ratio = system === 'klamm' ? ratios[other] : other === 'klamm' ? ratios[system] : undefined
  if (ratio !== undefined && ratio.low <= 1 && ratio.high >= 1) return false
  return better === 'more' ? own > theirs * leastLead : own * leastLead < theirs
}

/** Bold if it beats all other values among the systems. */
export function valueText(line: Line, system: string, among: readonly string[]): string {
  const value = line.values[system]
  if (value === undefined) return '–'
  const others = among.filter(name => name !== system && name in line.values)
  const isBest = others.every(other => beats(line, system, other))
  const text = Number.isInteger(value) ? `${value}` : numberText(value)
  return isBest && others.length > 0 ? `**${text}**` : text
}

/** After another system's value stands the range of Klamm's ratio to it. */
export function tableOf(lines: readonly Line[]): string {
  const systems = [...new Set(lines.flatMap(({ values }) => Object.keys(values)))]
  const cellOf = (line: Line, system: string): string => {
    const [value, ratio] = [valueText(line, system, systems), line.ratios[system]]
    if (ratio === undefined || line.rounds < 2) return value
    return `${value} (${numberText(ratio.low)}–${numberText(ratio.high)})`
  }
  const rows = lines.map(line => [line.title, ...systems.map(name => cellOf(line, name))])
  return markdownTable(['row', ...systems], rows)
}

/** An interrupt leaves the old file or the new one. */
export function saveComparison(path: string, comparison: Comparison): void {
  const rounded = (_: string, value: unknown): unknown =>
    typeof value === 'number' ? Number(value.toPrecision(6)) : value
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.partial`, `${JSON.stringify(comparison, rounded, 2)}\n`)
  renameSync(`${path}.partial`, path)
}
