// The result of `klamm bench` as it is printed and saved, and the exit code that follows from it.

import { createHash } from 'node:crypto'
import { releaseVersion } from '@klamm/base/version'
import type { exitCodes } from '../exit-codes.ts'
import type { BenchOptions } from './bench-options.ts'
import { describeClusterConfig } from './cluster-config.ts'
import { type Comparison, compare } from './comparison.ts'
import type { FaultEvent } from './fault-schedule.ts'
import { type Loss, lossOf, totalLoss } from './ledger.ts'
import { currentMachine, type Machine } from './machine.ts'
import { metrics, valuesOf } from './metrics.ts'
import type { Measurement } from './rounds.ts'
import { type Range, rangeOf } from './statistics.ts'
import { reachedShare, type Sweep } from './sweep.ts'
import type { Target } from './target.ts'
import type { BenchResult } from './totals.ts'

export type RunSettings = ReturnType<typeof describeRun>

/** What every result begins with. */
export interface Heading {
  readonly version: string
  readonly startedAt: string
  readonly machine: Machine
  readonly settings: RunSettings
  readonly isInterrupted: boolean
  readonly loadThreadUtilization: number
}

export interface RunReport extends Heading, BenchResult {
  readonly rounds: readonly Omit<BenchResult, 'timeline' | 'histogram'>[]
  /** By the name of the metric. Undefined for a single round. */
  readonly spread: Readonly<Record<string, Range>> | undefined
  readonly faults: readonly FaultEvent[] | undefined
  readonly loss: Loss | undefined
  readonly comparison: Comparison | undefined
}

export interface SweepReport extends Heading {
  readonly sweep: Sweep
}

/** Returns the settings of a run for display. Settings that do not apply to it are undefined. */
function describeRun(options: BenchOptions, target: Target | undefined) {
  const { workload, topic, threads, rate, acks, concurrency, cluster, config, fault } = options
  const isReadOnly = workload === 'consume' && topic !== undefined
  const configs = Object.entries(config ?? {}).map(([name, value]) => `${name}=${value}`)
  return {
    workload,
    topic,
    partitions: target?.partitions,
    replicas: target?.replicas,
    threads,
    size: isReadOnly ? undefined : options.size,
    payloadSha256: options.payload && createHash('sha256').update(options.payload).digest('hex'),
    keys: options.keys,
    groups: options.groups,
    backlog: options.backlog,
    replay: options.replay,
    rate: options.maxP99 === undefined ? rate : undefined,
    inFlight: workload === 'consume' ? undefined : options.inFlight,
    acks,
    compression: isReadOnly ? undefined : options.compression,
    concurrency,
    warmUpSeconds: options.warmUp / 1_000,
    durationSeconds: options.duration / 1_000,
    fill: isReadOnly ? undefined : options.fill,
    age: options.age,
    config: configs.length === 0 ? undefined : configs.sort(),
    cluster,
    durability: cluster === undefined ? undefined : options.durability,
    clusterConfig:
      cluster === undefined ? undefined : describeClusterConfig(cluster, options.clusterConfig),
    faults: fault.length === 0 ? undefined : fault.map(({ text }) => text),
  }
}

export function headingOf(
  options: BenchOptions,
  { target, loadThreadUtilization }: Pick<Measurement, 'target' | 'loadThreadUtilization'>,
  { startedMs, isInterrupted }: { readonly startedMs: number; readonly isInterrupted: boolean },
): Heading {
  return {
    version: releaseVersion,
    startedAt: new Date(startedMs).toISOString(),
    machine: currentMachine(),
    settings: describeRun(options, target),
    isInterrupted,
    loadThreadUtilization: Math.round(100 * loadThreadUtilization) / 100,
  }
}

export function runReportOf(
  heading: Heading,
  { fault, rounds: planned, baselineRun, threshold }: BenchOptions,
  { totals, rounds, faults, losses }: Measurement,
): RunReport {
  const ranges = metrics
    .map(metric => [metric.name, valuesOf(metric, rounds)] as const)
    .flatMap(([name, values]) => (values.length === 0 ? [] : [[name, rangeOf(values)] as const]))
  // An interrupted run may lack whole rounds.
  const isComplete = losses.length === planned
  const checks = isComplete ? losses : [...losses, lossOf([], 'the run was stopped early')]
  const run = {
    ...heading,
    ...totals.result(),
    rounds: rounds.map(({ timeline: _, histogram: __, ...figures }) => figures),
    spread: rounds.length > 1 ? Object.fromEntries(ranges) : undefined,
    faults: fault.length === 0 ? undefined : faults,
    loss: fault.length === 0 ? undefined : totalLoss(checks),
  }
  return { ...run, comparison: baselineRun && compare(run, baselineRun, threshold) }
}

export type Outcome = keyof typeof exitCodes
type Compared = Pick<Comparison, 'verdict'>

/**
 * Whether reading has not resumed after a fault. A consumer retries without an error, and has no
 * latency that would show the outage.
 */
export function endsStalled(report: {
  readonly settings: Pick<RunSettings, 'workload' | 'faults'>
  readonly timeline: readonly { readonly recordsPerSecond: number }[]
}): boolean {
  const { workload, faults } = report.settings
  const isSilent = report.timeline.at(-1)?.recordsPerSecond === 0
  return workload === 'consume' && faults !== undefined && isSilent
}

/** Whether fewer records were completed than the rate asks for, even if all of them were sent. */
export function missesRate(
  report: Pick<RunReport, 'records' | 'seconds'> & {
    readonly settings: Pick<RunSettings, 'rate' | 'threads'>
    readonly rounds: readonly unknown[]
  },
): boolean {
  const { rate = 0, threads } = report.settings
  // The last record of each thread may be due just before a round ends.
  return report.records + threads * report.rounds.length < reachedShare * rate * report.seconds
}

/** The most serious finding decides. */
export function outcomeOfRun(
  report: Pick<RunReport, 'isInterrupted' | 'errors' | 'backlog'> &
    Parameters<typeof endsStalled>[0] & {
      readonly rounds: readonly { readonly records: number }[]
      readonly loss?: Pick<Loss, 'status'> | undefined
      readonly comparison?: Compared | undefined
    },
): Outcome {
  const { loss, comparison, errors, rounds, isInterrupted } = report
  if (loss?.status === 'lost') return 'unhealthy'
  const isEmpty = !isInterrupted && rounds.some(({ records }) => records === 0)
  if (errors.length > 0 || isEmpty) return 'failed'
  const compared = comparison && outcomeOfComparison(comparison)
  if (compared === 'tooSlow') return compared
  if (report.backlog?.isDrained === false) return 'inconclusive'
  const isOpen = compared === 'inconclusive' || loss?.status === 'unverified'
  return isOpen || endsStalled(report) ? 'inconclusive' : 'done'
}

export function outcomeOfComparison({ verdict }: Compared): Outcome {
  if (verdict === 'slower') return 'tooSlow'
  return verdict === 'inconclusive' ? 'inconclusive' : 'done'
}

export function outcomeOfSweep({ status }: Sweep): Outcome {
  if (status === 'incomplete') return 'inconclusive'
  return status === 'none' ? 'tooSlow' : 'done'
}
