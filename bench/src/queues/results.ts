// Saves runs of the queue benchmark as JSON, and formats them as a page and for the README.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { updateReadme } from '../readme.ts'
import { markdownTable } from '../report.ts'
import { type Line, tableOf, valueText } from './tables.ts'

export interface Run {
  /** The version of Klamm, or undefined if it did not take part. */
  readonly klamm: string | undefined
  readonly versions: readonly string[]
  readonly date: string
  readonly machine: string
  readonly command: string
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
  updateReadme(directory, 'queues', headlinesOf(runs, headlineSystems, headlines))
  updateReadme(directory, 'service', headlinesOf(runs, serviceSystems, [/^20 queues, /]))
}

function pageOf(runs: readonly Run[]): string {
  const paragraphs = [
    '# Results of the queues',
    `Figures are medians over the rounds, and percentiles are over the jobs of all rounds.
A ratio is taken within a round, and is bold where Klamm is worse.
The brackets contain at least the middle half of the rounds.
[Method and rows](README.md#job-queues).`,
    ...runs.flatMap(run => [
      `${run.versions.join(', ')}; ${run.date}; ${run.machine}.${warningOf(run)}`,
      `    ${run.command}`,
      tableOf(run.lines),
    ]),
  ]
  return `${paragraphs.join('\n\n')}\n`
}

function warningOf({ isQuick, wasBusy }: Run): string {
  if (isQuick)
    return '\n**A smoke test with `--quick` or a small `--scale`: these figures say little about performance.**'
  return wasBusy ? '\n**Other work ran on the machine, which distorts speeds and latencies.**' : ''
}

const headlineSystems = {
  klamm: 'Klamm',
  bullmq: 'BullMQ on Redis',
  'bullmq-on-postgres': 'BullMQ on PostgreSQL',
  'pg-boss': 'pg-boss',
}

const serviceSystems = {
  klamm: 'Klamm',
  rabbitmq: 'RabbitMQ',
  'bullmq-3': 'BullMQ, three Redis',
  jetstream: 'JetStream',
  bullmq: 'BullMQ, one Redis',
}

/** The README has the same rows whoever wins them. */
const headlines = [
  /^embedded, 30 .*CPU/,
  /^embedded, 300 .*(CPU|p99|memory)/,
  /^aged queue: (p99 of add,|written in|anonymous)/,
  /^(process, concurrency 100|add, one at a time), jobs\/s$/,
]

function headlinesOf(
  runs: readonly Run[],
  systems: Readonly<Record<string, string>>,
  patterns: readonly RegExp[],
): string {
  const lines = runs.flatMap(run => run.lines)
  const shown = patterns.flatMap(pattern => lines.filter(({ title }) => pattern.test(title)))
  const rows = shown.map(({ title, better, values }) => {
    const figures = Object.keys(systems).map(name => values[name])
    const best = (better === 'more' ? Math.max : Math.min)(...figures.flatMap(each => each ?? []))
    const cells = figures.map(each => (each === best ? `**${valueText(each)}**` : valueText(each)))
    return [title.includes(':') ? title : `one node: ${title}`, ...cells]
  })
  const sources = runs.filter(run => run.lines.some(line => shown.includes(line)))
  const warnings = [...new Set(sources.map(warningOf))].join('')
  return `${markdownTable(['', ...Object.values(systems)], rows)}\n${warnings}`.trim()
}
