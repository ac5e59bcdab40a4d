// Formats a run as Markdown, with the details needed to repeat it.

import { markdownTable, numberText, spreadText } from '../report.ts'
import { isMainRun, type Run } from './metrics.ts'
import { durabilityOf } from './rows.ts'
import { summariesOf, wins } from './summary.ts'
import { targetColumns, targetRows, wasWarm } from './targets.ts'

const notWarmWarning = `**Kafka's throughput was not flat at the end of every
[warm-up](#warm-up), so these ratios probably favour Klamm.**
Repeat the run with a longer \`--warm-up\`.`

/** Only the main comparison has targets and charts; `checkout` has some of the targets. */
export function resultsPage(run: Run, checkout?: Run): string {
  const isMain = isMainRun(run)
  const paragraphs = [
    '# Results',
    ...originOf(run),
    `Figures are medians over the rounds. A ratio is Klamm's figure divided by the other within a
round; the brackets contain at least the middle half of the rounds.
[Method and rows](README.md#against-other-systems).`,
    !wasWarm(run, 'kafka') && notWarmWarning,
    ...(isMain ? ['## Targets', markdownTable(targetColumns, targetRows(run, checkout))] : []),
    '## All rows',
    'Rows named `-cold`, `start` and `idle` are from a new cluster, all others from a warm one.',
    ...allRows(run),
    isMain && '![The ratios as bars](results.svg)',
    ...(run.warmUps.length === 0 ? [] : ['## Warm-up', warmUps(run)]),
    isMain && run.warmUps.length > 0 && '![Throughput during the warm-up](warm-up.svg)',
    ...(isMain && checkout
      ? ['## Against another version of Klamm', ...originOf(checkout), ...allRows(checkout)]
      : []),
  ]
  return `${paragraphs.filter(Boolean).join('\n\n')}\n`
}

function originOf(run: Run): string[] {
  const warning = '**A smoke test with `--quick`: these figures say nothing about performance.**'
  return [
    run.isQuick ? warning : '',
    `${run.versions.join(', ')}; ${run.date}; ${run.machine}. To repeat the run:`,
    `    ${run.command}`,
  ]
}

function allRows({ results, rows, other }: Run): string[] {
  const summaries = summariesOf(results, other)
  const lost = summaries.filter(({ metric, ratio }) => !wins(metric, ratio.median))
  const losses = lost.map(({ row, metric }) => `${row} (${metric})`).join(', ')
  const hasResult = (name: string): boolean =>
    summaries.some(({ row }) => row === name) ||
    results.some(({ row, system }) => row === name && system !== 'klamm' && system !== other)
  const failed = rows.filter(name => !hasResult(name))
  // Klamm's own figures stand once, beside Kafka's: those of a shorter run would contradict them.
  const showsKlamm = other === 'kafka' || other === 'checkout'
  const durability = showsKlamm ? 'durability' : "Klamm's durability"
  const systems = showsKlamm ? ['Klamm', other] : [other]
  const lines = summaries.map(({ row, metric, klamm, other: theirs, ratio, rounds }) => {
    const shown = showsKlamm ? [klamm, theirs] : [theirs]
    const medians = shown.map(({ median }) => numberText(median))
    return [row, metric, ...medians, spreadText(ratio), `${rounds}`, durabilityOf(row)]
  })
  return [
    lost.length === 0
      ? `Klamm was better in every ${failed.length === 0 ? '' : 'completed '}row.`
      : `Klamm was worse in: ${losses}.`,
    failed.length === 0 ? '' : `No round completed on both systems: ${failed.join(', ')}.`,
    markdownTable(['row', 'metric', ...systems, 'ratio', 'rounds', durability], lines),
  ]
}

function warmUps(run: Run): string {
  const columns = ['system', 'round', 'row', 'warm-up, s', 'flat', 'cold MB/s', 'warm MB/s']
  const lines = run.warmUps.map(each => [
    each.system,
    `${each.round + 1}`,
    each.row,
    each.seconds.toFixed(0),
    each.isFlat ? 'yes' : 'no',
    ...[each.coldMbPerSecond, each.warmMbPerSecond, each.diskMb].map(numberText),
  ])
  return markdownTable([...columns, 'MB on disk'], lines)
}
