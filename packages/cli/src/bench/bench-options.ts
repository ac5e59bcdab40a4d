// The options of a benchmark run: their defaults and limits, and how the load is split among the
// threads.

import { accessSync, constants, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { InvalidArgumentError } from 'commander'
import type { LoadSettings, Workload } from './settings.ts'

/** The flags as parsed. A flag that a subcommand does not have is undefined. */
export interface BenchFlags {
  readonly topic?: string
  readonly partitions: number
  readonly replicas?: number
  readonly config?: Readonly<Record<string, string>>
  readonly rate?: number
  readonly inFlight?: number
  readonly size: number
  readonly duration: number
  readonly warmUp: number
  readonly threads: number
  readonly acks?: 'all' | '-1' | '1' | '0'
  readonly compression?: LoadSettings['compression']
  readonly concurrency?: number
  readonly fill?: number
  readonly chart?: string
}

export interface BenchOptions extends BenchFlags {
  readonly workload: Workload
  readonly inFlight: number
}

/** Default limits on in-flight data, per thread: enough for full speed on a local network. */
const defaultInFlight = { records: 20_000, waitingJobs: 2_000, bytes: 16 * 2 ** 20 }

/** Throws InvalidArgumentError for flags that contradict each other. */
export function benchOptions(workload: Workload, flags: BenchFlags): BenchOptions {
  const { threads, size, partitions, topic, chart, concurrency = 0 } = flags
  const { records, waitingJobs, bytes } = defaultInFlight
  const count = workload === 'queue' ? waitingJobs + concurrency : records
  const perThread = Math.min(count, Math.ceil(bytes / size))
  const { inFlight = perThread * threads } = flags
  const atLeastThreads = (flag: string, value: number): void => {
    if (value >= threads) return
    throw new InvalidArgumentError(`${flag} must be at least --threads (${threads}), got ${value}`)
  }
  atLeastThreads('--in-flight', inFlight)
  const splitsPartitions = workload === 'consume' || workload === 'latency'
  if (splitsPartitions && topic === undefined) atLeastThreads('--partitions', partitions)
  if (chart !== undefined) checkWritable(chart)
  return { ...flags, workload, inFlight }
}

/** Checks before the run that the output file can be written, so that the result is not lost. */
function checkWritable(path: string): void {
  try {
    const existing = statSync(path, { throwIfNoEntry: false })
    if (path === '' || existing?.isDirectory()) throw new Error('the path must name a file')
    accessSync(existing === undefined ? dirname(path) : path, constants.W_OK)
  } catch (error) {
    throw new InvalidArgumentError(`--chart: cannot write '${path}': ${(error as Error).message}`)
  }
}

/**
 * Splits the load among the threads. Thread `i` of `n` gets the partitions `i`, `i + n`, ... and an
 * equal share of the rate, of the in-flight limit and of the records to prefill.
 */
export function threadSettings(
  options: BenchOptions,
  run: Pick<LoadSettings, 'id' | 'timeoutMs'> & { names: readonly string[]; partitions: number },
): LoadSettings[] {
  const { threads, rate, acks = 'all', fill = 0 } = options
  const fillRecords = options.topic === undefined ? Math.ceil(fill / options.size) : 0
  const partitions = Array.from({ length: run.partitions }, (_, partition) => partition)
  return run.names.map((name, i) => ({
    workload: options.workload,
    name,
    partitions: partitions.filter(partition => partition % threads === i),
    id: `${run.id}-${i}`,
    recordBytes: options.size,
    rate: rate === undefined ? undefined : rate / threads,
    maxInFlight: Math.floor((options.inFlight + i) / threads),
    warmUpMs: options.warmUp,
    durationMs: options.duration,
    timeoutMs: run.timeoutMs,
    acks: acks === '0' ? 0 : acks === '1' ? 1 : 'all',
    compression: options.compression ?? 'none',
    concurrency: options.concurrency,
    fillRecords: Math.ceil(fillRecords / threads),
  }))
}
