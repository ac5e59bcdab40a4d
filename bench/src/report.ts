// What every benchmark's report is made of: statistics over rounds, numbers and tables as text, and
// the description of the machine.

import { currentMachine, machineText } from '@klamm/cli/bench/machine'
import type { Spread } from '@klamm/cli/bench/statistics'

export { medianOf, type Spread, spreadOf } from '@klamm/cli/bench/statistics'

/** The smallest value that at least `percent` of the values do not exceed. */
export function percentileOf(values: readonly number[], percent: number): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.ceil((sorted.length * percent) / 100) - 1] ?? Number.NaN
}

/** The ratio of two subjects within each round. Both lists have one figure per round. */
export function ratiosOf(figures: readonly number[], references: readonly number[]): number[] {
  return figures.map((figure, round) => figure / (references[round] ?? Number.NaN))
}

export function spreadText({ median, low, high }: Spread): string {
  return `${numberText(median)} (${numberText(low)} to ${numberText(high)})`
}

export function numberText(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toPrecision(value >= 10 ? 3 : 2)
}

export function markdownTable(
  columns: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const lines = [columns, columns.map(() => '---'), ...rows]
  return lines.map(cells => `| ${cells.join(' | ')} |`).join('\n')
}

export function thisMachine(): string {
  return machineText(currentMachine())
}

/** The command that repeats this run. It does not contain the path of `checkout`. */
export function commandOf(benchmark: string, checkout: string | undefined): string {
  const shown = (each: string): string => (checkout ? each.replace(checkout, 'DIRECTORY') : each)
  return `npm run bench -- ${benchmark} ${process.argv.slice(2).map(shown).join(' ')}`
}
