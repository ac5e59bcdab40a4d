// Writes a run of the clients as a page.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { markdownTable } from '../report.ts'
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
