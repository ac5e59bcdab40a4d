// Formats a run as `bench/RESULTS.md`, with the details needed to repeat it.

import { cpus, release, totalmem } from 'node:os'
import { numberText, spreadText } from '../numbers.ts'
import { type Summary, wins } from './report.ts'

export interface Run {
  /** The version of the other system. */
  readonly name: string
  readonly versions: readonly string[]
  readonly date: string
  /** The command that repeats the run. */
  readonly command: string
  readonly machine: string
  /** All requested rows. */
  readonly rows: readonly string[]
  readonly summaries: readonly Summary[]
  /** The chart's path relative to the page, if there is one. */
  readonly chart: string | undefined
  readonly costs: string | undefined
}

export function resultsPage(run: Run): string {
  const { name, versions, date, command, machine, summaries, chart, costs } = run
  const lost = summaries.filter(({ metric, ratio }) => !wins(metric, ratio.median))
  const losses = lost.map(({ row, metric }) => `${row} (${metric})`).join(', ')
  const failed = run.rows.filter(name => !summaries.some(({ row }) => row === name))
  const gaps =
    failed.length === 0 ? '' : ` No round completed on both systems: ${failed.join(', ')}.`
  const lines = summaries.map(({ row, metric, klamm, other, ratio, rounds }) => {
    const cells = [numberText(klamm.median), numberText(other.median), spreadText(ratio)]
    return `| ${[row, metric, ...cells, rounds].join(' | ')} |`
  })
  return `# Results

${versions.join(', ')}; ${date}; ${machine}. Again with

    ${command}

Medians over the rounds; the ratio is Klamm's number by that of ${name} within a round, with the
middle half of the rounds in brackets. The rows are explained in [the README](README.md).

${lost.length === 0 ? 'Klamm was better in all that was measured.' : `Klamm was worse in: ${losses}.`}${gaps}

| row | of | Klamm | ${name} | ratio | rounds |
| --- | --- | --- | --- | --- | --- |
${lines.join('\n')}
${picture('The ratios as bars', chart)}${picture('Costs as lines', costs)}`
}

function picture(words: string, file: string | undefined): string {
  return file === undefined ? '' : `\n![${words}](${file})\n`
}

export function thisMachine(): string {
  const processors = cpus()
  const gigabytes = Math.round(totalmem() / 1e9)
  return `${processors.length} × ${processors[0]?.model}, ${gigabytes} GB, Linux ${release()}`
}
