// Saves runs of the queue benchmark as JSON, and formats them as a page.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Plan } from './figures.ts'
import { curvesOf, ratesTable, type Turn } from './rates-page.ts'
import { type Line, tableOf } from './tables.ts'

export interface Run {
  /** The version of Klamm, or undefined if it did not take part. */
  readonly klamm: string | undefined
  readonly versions: readonly string[]
  readonly date: string
  readonly machine: string
  readonly command: string
  /** Default: `fsync`. */
  readonly durability?: Plan['durability']
  readonly isQuick: boolean
  /** Whether other work was running when the run began. */
  readonly wasBusy: boolean
  readonly lines: readonly Line[]
}

/** Keeps the earlier runs that measured other rows. The page names the commit of each. */
export function withRun(earlier: readonly Run[], run: Run): Run[] {
  const isRepeated = ({ title }: Line): boolean => run.lines.some(line => line.title === title)
  return [...earlier.filter(each => !each.lines.some(isRepeated)), run]
}

export function saveRun(directory: string, run: Run): void {
  mkdirSync(directory, { recursive: true })
  const path = join(directory, 'queues.json')
  const runs = withRun(existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : [], run)
  writeFileSync(path, `${JSON.stringify(runs, undefined, 2)}\n`)
  writeFileSync(join(directory, 'RESULTS-queues.md'), pageOf(runs))
}

type Origin = Omit<Run, 'lines'>

export async function saveRates(
  directory: string,
  run: Origin,
  turns: readonly Turn[],
): Promise<void> {
  mkdirSync(directory, { recursive: true })
  const write = (name: string, text: string) => writeFileSync(join(directory, name), `${text}\n`)
  write('rates.json', JSON.stringify({ ...run, turns }, undefined, 2))
  const curves = curvesOf(turns)
  const paragraphs = [
    '# Latency against rate',
    'Figures are medians over the rounds. [Method](README.md#job-queues).',
    ...originOf(run),
    '![The latency of add against the rate](rates.svg)',
    ratesTable(curves),
  ]
  write('RESULTS-rates.md', paragraphs.join('\n\n'))
  // Loaded late: the more memory this process has, the slower it spawns another.
  const { ratesChart } = await import('./rates-chart.ts')
  write('rates.svg', ratesChart(curves))
}

function pageOf(runs: readonly Run[]): string {
  const paragraphs = [
    '# Results of the queues',
    `Figures are medians over the rounds, and percentiles are over the jobs of all rounds.
A ratio is taken within a round, and is bold where Klamm is worse.
The brackets contain at least the middle half of the rounds.
[Method and rows](README.md#job-queues).`,
    ...runs.flatMap(run => [...originOf(run), tableOf(run.lines)]),
  ]
  return `${paragraphs.join('\n\n')}\n`
}

function originOf(run: Origin): string[] {
  return [
    `${run.versions.join(', ')}; ${run.date}; ${run.machine}.${warningOf(run)}`,
    `    ${run.command}`,
  ]
}

function warningOf({ isQuick, wasBusy }: Origin): string {
  if (isQuick)
    return '\n**A smoke test with `--quick` or a small `--scale`: these figures say little about performance.**'
  return wasBusy ? '\n**Other work ran on the machine, which distorts speeds and latencies.**' : ''
}
