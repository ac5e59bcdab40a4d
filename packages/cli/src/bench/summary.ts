// The lines that summarize a result, in a terminal and above the charts.

import { counted } from '../output.ts'
import type { Comparison, MetricComparison } from './comparison.ts'
import type { FaultEvent } from './fault-schedule.ts'
import { formatNumber, rangeText, throughputText, unitOf } from './figures-text.ts'
import type { Percentiles } from './latencies.ts'
import type { Loss } from './ledger.ts'
import { machineText } from './machine.ts'
import type { Heading, RunReport, SweepReport } from './report.ts'
import type { BacklogResult, ReplayResult } from './totals.ts'

/** Texts by their labels. */
export type Summary = Record<string, string>

export function runSummary(report: RunReport): Summary {
  const { settings, errors, rounds, spread, faults, loss, comparison } = report
  const unit = unitOf(settings)
  const of = rounds.length > 1 ? `, in ${rounds.length} rounds` : ''
  return defined({
    ...headingSummary(report),
    measured: `${formatNumber(report.records)} ${unit} in ${formatNumber(report.seconds)} s${of}`,
    throughput: throughputText(settings, report),
    'latency, ms': percentilesText(report.latencyMs),
    'add, ms': percentilesText(report.addLatencyMs),
    'completion, ms': percentilesText(report.completionLatencyMs),
    [`${unit}/s by round`]: spread?.recordsPerSecond && rangeText(spread.recordsPerSecond),
    'p99 by round, ms': spread?.['latencyMs.p99'] && rangeText(spread['latencyMs.p99']),
    backlog: report.backlog && backlogText(settings, report.backlog),
    replay: report.replay && replayText(report.replay),
    unsent: report.unsent === 0 ? undefined : formatNumber(report.unsent),
    errors: formatNumber(errors.reduce((sum, { count }) => sum + count, 0)),
    faults: faults && (faults.map(faultText).join('; ') || 'none was injected'),
    lost: loss && lossText(loss, unit),
    baseline: comparison && verdictText(comparison),
  })
}

export function sweepSummary(report: SweepReport): Summary {
  const { maxP99Ms, rate, status, steps } = report.sweep
  const perSecond = (value: number): string => `${formatNumber(value)} ${unitOf(report.settings)}/s`
  const highest = rate === null ? 'no rate has passed' : perSecond(rate)
  const texts = {
    found: highest,
    'at least': `at least ${highest}; no higher rate was tried (--max-rate)`,
    none: `${highest}, down to ${perSecond(steps.at(-1)?.rate ?? 0)}; a lower one needs a longer --duration`,
    incomplete: `unknown, because the sweep was stopped; so far: ${highest}`,
  }
  return { ...headingSummary(report), [`highest rate with p99 ≤ ${maxP99Ms} ms`]: texts[status] }
}

function headingSummary({
  settings: { workload, ...settings },
  version,
  machine,
}: Heading): Summary {
  const given = Object.entries(settings).filter(([, value]) => value !== undefined)
  return {
    [workload]: given.map(([name, value]) => `${name}=${[value].flat().join(';')}`).join(' '),
    'run with': `Klamm ${version}, Node ${machine.node}, ${machineText(machine)}`,
  }
}

function backlogText(settings: Heading['settings'], backlog: BacklogResult): string {
  const time = `${backlog.isDrained ? 'drained' : 'not drained'} in ${formatNumber(backlog.seconds)} s`
  const deleted = backlog.deleted > 0 ? `; ${formatNumber(backlog.deleted)} deleted unread` : ''
  return `${time}, read at ${throughputText(settings, backlog)}${deleted}`
}

function replayText(replay: ReplayResult): string {
  const end =
    replay.passes === 0
      ? 'did not reach the end'
      : `reached the end ${counted(replay.passes, 'time')}`
  return `${throughputText({ workload: 'consume' }, replay)}; ${end}`
}

/** Why a backlog was not drained, and what to do. */
export function backlogAdvice(deleted: number, faults: readonly FaultEvent[] = []): string {
  if (deleted > 0) {
    const advice = "raise the topic's retention, or set -c cleanup.policy=delete if it is compacted"
    return `the topic deleted ${formatNumber(deleted)} of its records unread; ${advice}`
  }
  const lasting = faults.find(({ healedSeconds }) => healedSeconds === undefined)
  if (lasting !== undefined)
    return `the fault "${faultLabel(lasting)}" lasted until the end; heal it earlier with for=`
  return `raise --duration, ${faults.length > 0 ? 'shorten the --fault, ' : ''}or lower --rate`
}

export function faultLabel({ kind, brokerIds }: FaultEvent): string {
  return `${kind} ${brokerIds.length === 1 ? 'broker' : 'brokers'} ${brokerIds.join(', ')}`
}

function faultText(fault: FaultEvent): string {
  const { seconds, healedSeconds } = fault
  const end = healedSeconds === undefined ? '' : ` until ${formatNumber(healedSeconds)} s`
  return `${faultLabel(fault)} at ${formatNumber(seconds)} s${end}`
}

export function lossText({ lost, acknowledged, duplicates, reason }: Loss, unit: string): string {
  if (lost === null) return `unknown, could not verify: ${reason}`
  const count = `${reason === undefined ? '' : 'at least '}${lost === 0 ? 'none' : formatNumber(lost)}`
  const twice = duplicates === 0 ? '' : `; ${counted(duplicates, 'duplicate')}`
  return `${count} of ${formatNumber(acknowledged)} acknowledged ${unit}${twice}`
}

export function verdictText({ verdict, metrics, thresholdPercent }: Comparison): string {
  if (verdict === 'none') return `no difference beyond ${thresholdPercent} %`
  const deciding = metrics.filter(metric => metric.verdict === verdict)
  const details = deciding.map(
    each => each.reason ?? `${each.name} ${changeText(each) ?? ''}`.trim(),
  )
  return `${verdict}: ${[...new Set(details)].join(', ')}`
}

export function changeText({ changePercent }: MetricComparison): string | undefined {
  if (changePercent === undefined) return undefined
  return `${changePercent < 0 ? '-' : '+'}${formatNumber(Math.abs(changePercent))} %`
}

function percentilesText(percentiles: Percentiles | undefined): string | undefined {
  const texts = Object.entries(percentiles ?? {}).map(([name, ms]) => `${name} ${formatNumber(ms)}`)
  return percentiles && texts.join(', ')
}

function defined(lines: Readonly<Record<string, string | undefined>>): Summary {
  const entries = Object.entries(lines)
  return Object.fromEntries(
    entries.filter((line): line is [string, string] => line[1] !== undefined),
  )
}
