// Writes a run of the clients as a page, and its headline rows into the README.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { updateReadme } from '../readme.ts'
import { markdownTable, numberText } from '../report.ts'
import { type LoadSummary, tablesOf } from './summary.ts'

export interface Run {
  readonly versions: readonly string[]
  readonly date: string
  readonly machine: string
  readonly command: string
  readonly rounds: number
  /** Whether other work was running when the run began. */
  readonly wasBusy: boolean
  readonly summaries: readonly LoadSummary[]
}

export function saveRun(directory: string, run: Run): void {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'RESULTS-clients.md'), pageOf(run))
  updateReadme(directory, 'clients', [headlineTable(run), ...warningsOf(run)].join('\n\n'))
}

function pageOf(run: Run): string {
  const paragraphs = [
    '# Results of the clients',
    ...warningsOf(run),
    `${run.versions.join(', ')}; ${run.date}; ${run.machine}. To repeat the run:`,
    `    ${run.command}`,
    `Figures are medians over ${run.rounds} rounds.
A ratio is Klamm's figure divided by the other within a round, and is bold where Klamm is worse.
The brackets contain at least the middle half of the rounds. [Method](README.md#clients).`,
    ...tablesOf(run.summaries, text => `**${text}**`).map(({ columns, rows }) =>
      markdownTable(columns, rows),
    ),
  ]
  return `${paragraphs.join('\n\n')}\n`
}

function warningsOf({ wasBusy }: Run): string[] {
  return wasBusy ? ['**Other work ran on the machine, which distorts speeds.**'] : []
}

/** The README has the same rows whoever wins them. */
const headlines = ['produce-1024-none', 'consume-1024-none']

function headlineTable({ summaries }: Run): string {
  const shown = summaries.filter(({ load }) => headlines.includes(load.name))
  const rows = shown.map(({ load, clients }) => {
    const figures = clients.map(({ mbPerSecond }) => mbPerSecond)
    const best = Math.max(...figures)
    return [load.kind, ...figures.map(n => (n === best ? `**${numberText(n)}**` : numberText(n)))]
  })
  return markdownTable(['MB/s', 'Klamm', 'KafkaJS', 'Platformatic', 'Confluent'], rows)
}
