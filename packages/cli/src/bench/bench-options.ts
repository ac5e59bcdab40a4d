// The options of a benchmark run: their defaults and limits, and how the load is split among the
// threads.

import type { Durability } from '@klamm/cluster'
import { InvalidArgumentError } from 'commander'
import { printStatus } from '../output.ts'
import { readResult } from './baseline-file.ts'
import { type ComparedRun, minRounds } from './comparison.ts'
import { checkFaults, type FaultSpec } from './fault-spec.ts'
import { checkOutputFiles } from './output-files.ts'
import { readPayload } from './payload-file.ts'
import { type LoadSettings, maxDurationMs, maxRate, type Workload } from './settings.ts'
import { minRateFor, type SweepLimits } from './sweep.ts'

/** The flags as parsed. A flag that a subcommand does not have is undefined. */
export interface BenchFlags {
  readonly topic?: string
  readonly partitions: number
  readonly replicas?: number
  readonly config?: Readonly<Record<string, string>>
  readonly rate?: number
  readonly inFlight?: number
  readonly size: number
  readonly payloadFile?: string
  readonly keys?: number
  readonly groups?: number
  /** In bytes. */
  readonly backlog?: number
  /** The topic that is read beside the load. */
  readonly replay?: string
  readonly duration: number
  readonly warmUp: number
  readonly threads: number
  readonly acks?: 'all' | '-1' | '1' | '0'
  readonly compression?: LoadSettings['compression']
  readonly concurrency?: number
  readonly fill?: number
  readonly age?: number
  readonly chart?: string
  readonly save?: string
  readonly rounds?: number
  readonly baseline?: string
  /** In percent. */
  readonly threshold: number
  /** The number of brokers of a temporary cluster. */
  readonly cluster?: number
  readonly clusterConfig?: Readonly<Record<string, string>>
  readonly durability: Durability
  readonly fault?: readonly FaultSpec[]
  readonly maxP99?: number
  readonly maxRate?: number
}

export interface BenchOptions extends BenchFlags {
  readonly workload: Workload
  readonly payload?: Uint8Array | undefined
  readonly inFlight: number
  readonly rounds: number
  readonly fault: readonly FaultSpec[]
  readonly baselineRun: ComparedRun | undefined
  readonly sweep: SweepLimits | undefined
}

/** Default limits on in-flight data, per thread: enough for full speed on a local network. */
const defaultInFlight = { records: 20_000, waitingJobs: 2_000, bytes: 16 * 2 ** 20 }

/** Where a sweep starts without --rate. */
const defaultFirstRate = 1_000

/** Reads the input files. Throws InvalidArgumentError for flags that contradict each other. */
export function benchOptions(workload: Workload, flags: BenchFlags): BenchOptions {
  const { threads, partitions, topic, cluster, replicas, fault = [], concurrency = 0 } = flags
  const { payloadFile, groups, backlog } = flags
  if (workload === 'produce' && groups !== undefined && backlog === undefined)
    throw new InvalidArgumentError('--groups needs --backlog; or use `klamm bench latency`')
  const payload = payloadFile === undefined ? undefined : readPayload(payloadFile, workload)
  const size = payload?.length ?? flags.size
  const { records, waitingJobs, bytes } = defaultInFlight
  const count = workload === 'queue' ? waitingJobs + concurrency : records
  const perThread = Math.min(count, Math.ceil(bytes / size))
  const { inFlight = perThread * threads } = flags
  const atLeastThreads = (flag: string, value: number): void => {
    if (value >= threads) return
    throw new InvalidArgumentError(`${flag} must be at least --threads (${threads}), got ${value}`)
  }
  atLeastThreads('--in-flight', inFlight)
  const splitsPartitions = workload === 'consume' || workload === 'latency' || backlog !== undefined
  if (splitsPartitions && topic === undefined) atLeastThreads('--partitions', partitions)
  if (cluster !== undefined) {
    checkFaults(fault, cluster, flags.duration)
    if (replicas !== undefined && replicas > cluster)
      throw new InvalidArgumentError(
        `--replicas must be at most --cluster (${cluster}), got ${replicas}`,
      )
  }
  const baselineRun =
    flags.baseline === undefined ? undefined : readResult('--baseline', flags.baseline, workload)
  checkOutputFiles({ ...flags, 'payload-file': payloadFile })
  const rounds = roundsOf(flags, baselineRun)
  return {
    ...flags,
    size,
    payload,
    workload,
    inFlight,
    fault,
    rounds,
    baselineRun,
    sweep: sweepLimitsOf(flags, rounds),
  }
}

function roundsOf(flags: BenchFlags, baseline: ComparedRun | undefined): number {
  const rounds = flags.rounds ?? baseline?.rounds.length ?? 1
  if (rounds > 1 && rounds * (flags.warmUp + flags.duration) > maxDurationMs)
    throw new InvalidArgumentError(`${rounds} rounds with their warm-ups must take at most 24h`)
  if (baseline !== undefined && Math.min(rounds, baseline.rounds.length) < minRounds) {
    const found = `the baseline has ${baseline.rounds.length} and this run ${rounds}`
    printStatus(`warning: a verdict needs --rounds ${minRounds} or more on both sides; ${found}`)
  }
  return rounds
}

function sweepLimitsOf(flags: BenchFlags, rounds: number): SweepLimits | undefined {
  const { maxP99: maxP99Ms, maxRate: highest = maxRate } = flags
  if (maxP99Ms === undefined) return undefined
  const minRate = minRateFor(rounds * flags.duration)
  if (highest < minRate) {
    const advice = 'so that a step has enough records for a p99; or raise --duration'
    throw new InvalidArgumentError(`--max-rate must be at least ${minRate}, ${advice}`)
  }
  const firstRate = Math.min(highest, Math.max(minRate, flags.rate ?? defaultFirstRate))
  return { maxP99Ms, firstRate, minRate, maxRate: highest }
}

/**
 * Splits the load among the threads. Thread `i` of `n` gets the partitions `i`, `i + n`, ... and an
 * equal share of the rate, of the in-flight limit and of the records to prefill.
 */
export function threadSettings(
  options: BenchOptions,
  run: Pick<LoadSettings, 'id' | 'timeoutMs' | 'groupIds' | 'mayCompact'> & {
    names: readonly string[]
    partitions: number
  },
): LoadSettings[] {
  const { threads, rate, acks = 'all', fill = options.backlog ?? 0, age = 0 } = options
  const fillRecords = options.topic === undefined ? Math.ceil(fill / options.size) : 0
  const partitions = Array.from({ length: run.partitions }, (_, partition) => partition)
  return run.names.map((name, i) => ({
    workload: options.workload,
    name,
    partitions: partitions.filter(partition => partition % threads === i),
    id: `${run.id}-${i}`,
    recordBytes: options.size,
    payload: options.payload,
    keys: options.keys,
    mayCompact: run.mayCompact,
    groupIds: run.groupIds,
    rate: rate === undefined ? undefined : rate / threads,
    maxInFlight: Math.floor((options.inFlight + i) / threads),
    warmUpMs: options.warmUp,
    durationMs: options.duration,
    timeoutMs: run.timeoutMs,
    acks: acks === '0' ? 0 : acks === '1' ? 1 : 'all',
    compression: options.compression ?? 'none',
    concurrency: options.concurrency,
    fillRecords: Math.ceil(fillRecords / threads),
    ageJobs: Math.floor((age + i) / threads),
    // Also without a fault, so that a run with one has the same load as its baseline.
    isTracked: options.cluster !== undefined,
  }))
}
