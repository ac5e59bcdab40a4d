// Prints the result of `klamm bench` to standard output, and its warnings to standard error.

import {
  type Column,
  counted,
  isHumanReadable,
  type OutputOptions,
  printFields,
  printJson,
  printRows,
  printStatus,
  write,
} from '../output.ts'
import type { Comparison, MetricComparison } from './comparison.ts'
import { formatNumber, rangeText, unitOf } from './figures-text.ts'
import { minRecordsFor } from './metrics.ts'
import {
  endsStalled,
  type Heading,
  missesRate,
  type RunReport,
  type SweepReport,
} from './report.ts'
import type { ErrorCount } from './settings.ts'
import {
  backlogAdvice,
  changeText,
  lossText,
  runSummary,
  sweepSummary,
  verdictText,
} from './summary.ts'
import type { SweepStep } from './sweep.ts'

/** A load thread that is busy for this share of its time may limit the throughput. */
const busyUtilization = 0.9

const comparisonColumns = (currentTitle: string): Column<MetricComparison>[] => [
  { title: 'median (range)', cell: ({ name }) => name },
  { title: 'baseline', cell: ({ baseline }) => baseline && rangeText(baseline) },
  { title: currentTitle, cell: ({ current }) => current && rangeText(current) },
  { title: 'change', cell: changeText },
  { title: 'difference', cell: ({ verdict }) => verdict },
]

const stepColumns: readonly Column<SweepStep>[] = [
  { title: 'rate', cell: ({ rate }) => formatNumber(rate) },
  { title: 'throughput', cell: ({ recordsPerSecond }) => formatNumber(recordsPerSecond) },
  { title: 'p50, ms', cell: ({ latencyMs }) => latencyMs && formatNumber(latencyMs.p50) },
  { title: 'p99, ms', cell: ({ latencyMs }) => latencyMs && formatNumber(latencyMs.p99) },
  { title: 'outcome', cell: ({ outcome }) => outcome },
]

export function printRun(output: OutputOptions, report: RunReport): void {
  const { settings, comparison, loss } = report
  if (!isHumanReadable(output)) printJson(report)
  else {
    printFields(output, runSummary(report))
    if (comparison !== undefined)
      printTable(output, comparison.metrics, comparisonColumns('this run'))
  }
  printLoadWarnings(report)
  printErrors(report.errors)
  if (comparison !== undefined) printFindings(comparison)
  if (loss !== undefined && loss.status !== 'none')
    printStatus(`klamm: lost: ${lossText(loss, unitOf(settings))}`)
}

export function printComparison(output: OutputOptions, comparison: Comparison): void {
  if (!isHumanReadable(output)) printJson(comparison)
  else {
    printFields(output, { verdict: verdictText(comparison) })
    printTable(output, comparison.metrics, comparisonColumns('result'))
  }
  printFindings(comparison)
}

function printFindings(comparison: Comparison): void {
  for (const warning of comparison.warnings) printStatus(`warning: ${warning}`)
  if (comparison.verdict === 'slower' || comparison.verdict === 'inconclusive')
    printStatus(`klamm: compared with the baseline: ${verdictText(comparison)}`)
}

export function printSweep(output: OutputOptions, report: SweepReport): void {
  const { steps, status, maxP99Ms } = report.sweep
  if (!isHumanReadable(output)) printJson(report)
  else {
    printFields(output, sweepSummary(report))
    printTable(
      output,
      steps.toSorted((a, b) => a.rate - b.rate),
      stepColumns,
    )
  }
  printErrors(steps.flatMap(({ errors }) => errors))
  if (status === 'found') printBusyWarning(report)
  if (status === 'none') printStatus(`klamm: no rate has passed with a p99 of ${maxP99Ms} ms`)
  if (status === 'incomplete') printStatus('the sweep was stopped early; this is the result so far')
}

function printTable<Row>(
  output: OutputOptions,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
): void {
  write('')
  printRows(output, rows, columns)
}

function printLoadWarnings(report: RunReport): void {
  const { settings, seconds, records, rounds, unsent, isInterrupted } = report
  const unit = unitOf(settings)
  if (seconds === 0) printStatus('the run was stopped before the end of the warm-up')
  else if (isInterrupted) printStatus('the run was stopped early; this is the result so far')
  else if (rounds.some(round => round.records === 0))
    printStatus(
      `klamm: no ${unit} were completed during ${records === 0 ? 'the measurement' : 'a round'}`,
    )
  else if (report.latencyMs !== undefined && records < minRecordsFor.p99)
    printStatus(
      `warning: a reliable p99 needs ${minRecordsFor.p99} ${unit}, got ${records} within the measured time`,
    )
  if (endsStalled(report)) printStatus('reading did not resume between the fault and the end')
  if (unsent > 0) {
    const effect = 'their waiting time until the end of the run is counted as latency'
    printStatus(
      `--rate ${settings.rate} was not reached: ${unsent} ${unit} were never sent; ${effect}`,
    )
  } else if (missesRate(report)) {
    const reached = `${formatNumber(report.recordsPerSecond)} ${unit}/s were completed`
    printStatus(`warning: --rate ${settings.rate} was not reached: only ${reached}`)
  }
  if (report.backlog?.isDrained === false)
    printStatus(
      `klamm: the backlog was not drained: ${backlogAdvice(report.backlog.deleted, report.faults)}`,
    )
  // `consume` and a run without a rate go as fast as the slower of cluster and load generator.
  if (seconds > 0 && (unsent > 0 || missesRate(report) || settings.rate === undefined))
    printBusyWarning(report)
}

function printBusyWarning({ loadThreadUtilization }: Heading): void {
  if (loadThreadUtilization < busyUtilization) return
  const busy = `a load thread was busy ${Math.round(100 * loadThreadUtilization)} % of the time`
  printStatus(`warning: ${busy}, so the limit may be the load generator's; see --threads`)
}

function printErrors(errors: readonly ErrorCount[]): void {
  for (const { code, count, message } of errors)
    printStatus(`klamm: ${counted(count, 'error')} ${code}, first: ${message}`)
}
