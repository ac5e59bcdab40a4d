// Combines the per-interval measurements of all threads into the result of a run.

import {
  decodeFromCompressedBase64,
  encodeIntoCompressedBase64,
  type Histogram,
} from 'hdr-histogram-js'
import {
  histogramOf,
  latencyMs,
  newHistogram,
  type Percentiles,
  percentilesOf,
} from './latencies.ts'
import { addErrors } from './meter.ts'
import type { BacklogRead, ErrorCount, Interval, ReplayRead } from './settings.ts'

/** The combined measurements of all threads for one interval. */
export interface TimelinePoint {
  /** The end of the interval, counted from the start of the warm-up. */
  readonly seconds: number
  readonly isWarmUp: boolean
  readonly recordsPerSecond: number
  readonly mbPerSecond: number
  readonly errors: number
  readonly latencyMs: Percentiles | undefined
}

/** How the consumers of `produce --backlog` caught up. */
export interface BacklogResult {
  readonly isDrained: boolean
  /** The records that retention or compaction deleted before they were read. */
  readonly deleted: number
  /** The longest time that any thread took, in any round. */
  readonly seconds: number
  /** What all groups together read while they were catching up. */
  readonly recordsPerSecond: number
  readonly mbPerSecond: number
}

/** What `--replay` read beside the load, in all rounds. */
export interface ReplayResult extends Pick<ReplayRead, 'records' | 'passes'> {
  readonly recordsPerSecond: number
  readonly mbPerSecond: number
}

export interface BenchResult {
  /** The length of the measurement phase, and the number of records completed during it. */
  readonly seconds: number
  readonly records: number
  readonly recordsPerSecond: number
  /** Throughput in MB/s, counting the bytes of record values before compression. */
  readonly mbPerSecond: number
  readonly latencyMs: Percentiles | undefined
  /** For `queue`: until the job's `add` is acknowledged, and until its completion is. */
  readonly addLatencyMs: Percentiles | undefined
  readonly completionLatencyMs: Percentiles | undefined
  /**
   * Records that should have been sent at the configured rate, but were not before the run ended.
   */
  readonly unsent: number
  readonly backlog?: BacklogResult | undefined
  readonly replay?: ReplayResult | undefined
  /** Includes the errors during the warm-up. */
  readonly errors: readonly ErrorCount[]
  readonly timeline: readonly TimelinePoint[]
  /** All latencies in µs, in HdrHistogram's compressed base64 format. */
  readonly histogram: string
}

export class Totals {
  readonly #threads: number
  readonly #latencies = newHistogram()
  readonly #stages = new Map<string, Histogram>()
  readonly #errors = new Map<string, ErrorCount>()
  readonly #timeline: TimelinePoint[] = []
  readonly #lateMaxMs = new Map<number, number>()
  readonly #backlogs: BacklogRead[] = []
  readonly #replays: ReplayRead[] = []
  /**
   * Holds the measurements of a time interval until every thread has reported that interval. The
   * map key is the interval's end time.
   */
  readonly #incomplete = new Map<number, Interval[]>()
  /** Sums over all threads. */
  readonly #measured = { ms: 0, records: 0, bytes: 0, unsent: 0 }

  constructor(threads: number) {
    this.#threads = threads
  }

  /** Whether any thread has got past its warm-up. */
  get hasMeasured(): boolean {
    return this.#measured.ms > 0
  }

  /**
   * Adds one thread's measurements for one time interval. Returns the interval's combined
   * measurements once all threads have reported theirs.
   */
  add(interval: Interval): TimelinePoint | undefined {
    const { phase, endMs } = interval
    const measured = this.#measured
    for (const error of interval.errors) addErrors(this.#errors, error)
    if (interval.backlog !== undefined) this.#backlogs.push(interval.backlog)
    if (interval.replay !== undefined) this.#replays.push(interval.replay)
    if (phase === 'measured') {
      measured.ms += interval.lengthMs
      measured.records += interval.records
      measured.bytes += interval.bytes
    }
    if (phase !== 'warm-up' && this.hasMeasured) {
      measured.unsent += interval.unsent
      const latencies = decode(interval.latencies)
      this.#latencies.add(latencies)
      if (phase === 'drain' && latencies.totalCount > 0) {
        const ofOthers = this.#lateMaxMs.get(endMs / 1_000) ?? 0
        this.#lateMaxMs.set(endMs / 1_000, Math.max(ofOthers, latencyMs(latencies, 100)))
      }
      for (const [stage, encoded] of Object.entries(interval.stages))
        histogramOf(this.#stages, stage).add(decode(encoded))
    }
    if (phase === 'drain') return undefined
    const intervals = [...(this.#incomplete.get(endMs) ?? []), interval]
    this.#incomplete.set(endMs, intervals)
    if (intervals.length < this.#threads) return undefined
    this.#incomplete.delete(endMs)
    const point = pointOf(interval, intervals)
    this.#timeline.push(point)
    return point
  }

  result(): BenchResult {
    const { ms, records, bytes, unsent } = this.#measured
    const seconds = ms / this.#threads / 1_000
    return {
      seconds: rounded(seconds),
      records,
      ...throughputOf(records, bytes, seconds),
      latencyMs: percentilesOf(this.#latencies),
      addLatencyMs: percentilesOf(histogramOf(this.#stages, 'add')),
      completionLatencyMs: percentilesOf(histogramOf(this.#stages, 'completion')),
      unsent,
      backlog: backlogOf(this.#backlogs, this.#threads),
      replay: replayOf(this.#replays),
      errors: [...this.#errors.values()],
      timeline: this.#timeline,
      histogram: encodeIntoCompressedBase64(this.#latencies),
    }
  }

  /**
   * The highest latency of the records that were incomplete at the end of a round, by that end in
   * seconds. These records are in the percentiles, but in no point of the timeline.
   */
  get lateMaxMs(): ReadonlyMap<number, number> {
    return this.#lateMaxMs
  }

  get latencyCount(): number {
    return this.#latencies.totalCount
  }

  /** The latency at each of the percentiles. */
  latenciesMs(percentiles: readonly number[]): number[] {
    return percentiles.map(percentile => latencyMs(this.#latencies, percentile))
  }
}

function pointOf({ phase, endMs }: Interval, intervals: readonly Interval[]): TimelinePoint {
  const sum = (of: (interval: Interval) => number): number =>
    intervals.reduce((total, each) => total + of(each), 0)
  const latencies = newHistogram()
  for (const each of intervals) latencies.add(decode(each.latencies))
  const seconds = sum(({ lengthMs }) => lengthMs) / intervals.length / 1_000
  const [records, bytes] = [sum(each => each.records), sum(each => each.bytes)]
  return {
    seconds: endMs / 1_000,
    isWarmUp: phase === 'warm-up',
    ...throughputOf(records, bytes, seconds),
    errors: sum(({ errors }) => errors.reduce((total, { count }) => total + count, 0)),
    latencyMs: percentilesOf(latencies),
  }
}

function backlogOf(reads: readonly BacklogRead[], threads: number): BacklogResult | undefined {
  if (reads.length === 0) return undefined
  const sum = (field: 'ms' | 'records' | 'bytes' | 'deleted'): number =>
    reads.reduce((total, each) => total + each[field], 0)
  return {
    isDrained: reads.every(({ isDrained }) => isDrained),
    deleted: sum('deleted'),
    seconds: rounded(Math.max(...reads.map(({ ms }) => ms)) / 1_000),
    ...throughputOf(sum('records'), sum('bytes'), sum('ms') / threads / 1_000),
  }
}

function replayOf(reads: readonly ReplayRead[]): ReplayResult | undefined {
  if (reads.length === 0) return undefined
  const sum = (field: keyof ReplayRead): number =>
    reads.reduce((total, each) => total + each[field], 0)
  return {
    records: sum('records'),
    passes: sum('passes'),
    ...throughputOf(sum('records'), sum('bytes'), sum('ms') / 1_000),
  }
}

function decode(encoded: string): Histogram {
  return decodeFromCompressedBase64(encoded, 64)
}

function throughputOf(records: number, bytes: number, seconds: number) {
  const perSecond = (amount: number): number => (seconds > 0 ? rounded(amount / seconds) : 0)
  return { recordsPerSecond: perSecond(records), mbPerSecond: perSecond(bytes / 1e6) }
}

function rounded(value: number): number {
  return Math.round(value * 1_000) / 1_000
}
