// Merges the statistics of a queue's partitions into series for charts.

import {
  addCells,
  bucketsIn,
  durationBoundsMs,
  eventCells,
  type Figures,
  maxStatisticsNames,
  otherNames,
  type StatisticsSpan,
  type StoreStatistics,
  spanStart,
  statisticsSpans,
} from '@klamm/protocol/job-statistics'
import { quantileMs } from './quantile.ts'

export interface QueueStatistics {
  /** The starts of the intervals. The last one has not ended. */
  readonly times: readonly number[]
  readonly intervalMs: number
  readonly all: JobSeries
  /** Up to 20 job names, the busiest first, and then `(other)` for all further ones. */
  readonly names: readonly (JobSeries & { readonly name: string })[]
}

interface JobSeries {
  readonly total: JobFigures
  /** One for each of `times`. Null where the brokers do not know. */
  readonly points: readonly (JobFigures | null)[]
}

export interface JobFigures {
  readonly added: number
  readonly completed: number
  /** Attempts, also those that are retried. */
  readonly failed: number
  readonly dead: number
  /** From when a job was due until a worker claimed it. Null if none was claimed. */
  readonly waitingMs: Percentiles | null
  /** From the claim until the job completed, failed or was suspended. Null if none did. */
  readonly runningMs: Percentiles | null
}

interface Percentiles {
  readonly p50: number
  readonly p99: number
}

type Intervals = StoreStatistics['names'][number]['intervals']

export function mergeStatistics(
  partitions: readonly StoreStatistics[],
  span: StatisticsSpan,
): QueueStatistics {
  const { intervalMs, intervals: length } = statisticsSpans[span]
  const firstMs = spanStart(Math.max(...partitions.map(({ lastMs }) => lastMs)), span)
  const times = Array.from({ length }, (_, i) => firstMs + i * intervalMs)
  // All partitions begin to count at once, so one without a job since then has had none.
  const since = Math.min(...partitions.flatMap(each => each.since ?? []))
  const lostAt = Math.max(...partitions.flatMap(each => each.lostAt ?? []))
  const isKnown = (startMs: number): boolean =>
    startMs >= firstMs && startMs + intervalMs > since && startMs >= lostAt
  const seriesOf = (intervals: Intervals): JobSeries => {
    const total: Figures = new Map()
    const byTime = new Map(
      times.filter(isKnown).map((time): [number, Figures] => [time, new Map()]),
    )
    for (const [startMs, cells] of intervals) {
      addCells(total, cells)
      addCells(byTime.get(startMs) as Figures, cells)
    }
    const points = times.map(time => byTime.get(time)).map(each => (each ? figuresOf(each) : null))
    return { total: figuresOf(total), points }
  }
  const byName = intervalsByName(partitions, isKnown)
  return {
    ...{ times, intervalMs },
    all: seriesOf([...byName.values()].flat()),
    names: [...byName].map(([name, intervals]) => ({ name, ...seriesOf(intervals) })),
  }
}

/** Per minute. `failed` counts attempts. */
export type Throughput = Pick<JobFigures, 'completed' | 'failed'>

/** The whole intervals that a throughput covers, beside the one that has not ended. */
const throughputIntervals = 5

/** The average of the last intervals that are known. Null if none is. */
export function throughputOf(
  { times, intervalMs, all }: Pick<QueueStatistics, 'times' | 'intervalMs' | 'all'>,
  nowMs: number,
): Throughput | null {
  const points = all.points.slice(-1 - throughputIntervals).filter(point => point !== null)
  if (points.length === 0) return null
  // The caller's clock may differ from those of the brokers.
  const openMs = Math.min(intervalMs, Math.max(0, nowMs - (times.at(-1) ?? nowMs)))
  const minutes = Math.max(intervalMs, (points.length - 1) * intervalMs + openMs) / 60_000
  const rateOf = (event: keyof Throughput): number =>
    points.reduce((sum, point) => sum + point[event], 0) / minutes
  return { completed: rateOf('completed'), failed: rateOf('failed') }
}

/** The busiest names come first, and `otherNames` last. */
function intervalsByName(
  partitions: readonly StoreStatistics[],
  isKnown: (startMs: number) => boolean,
): Map<string, Intervals> {
  const all = new Map<string, Intervals>()
  const overflowed: Set<string>[] = []
  for (const { names } of partitions) {
    for (const { name, intervals } of names) {
      const known = intervals.filter(([startMs]) => isKnown(startMs))
      if (known.length === 0) continue
      all.set(name, [...(all.get(name) ?? []), ...known])
      if (name === otherNames) overflowed.push(new Set(names.map(each => each.name)))
    }
  }
  // The figures of a name would be too low if a partition had counted it among the others.
  const whole = [...all]
    .filter(([name]) => name !== otherNames && overflowed.every(names => names.has(name)))
    .map(([name, intervals]) => ({ name, intervals, events: eventsIn(intervals) }))
    .sort((a, b) => b.events - a.events || (a.name < b.name ? -1 : 1))
    .slice(0, maxStatisticsNames)
  const byName = new Map(whole.map(({ name, intervals }) => [name, intervals]))
  const others = [...all].flatMap(([name, intervals]) => (byName.has(name) ? [] : intervals))
  return others.length === 0 ? byName : byName.set(otherNames, others)
}

function eventsIn(intervals: Intervals): number {
  const figures = intervals.reduce<Figures>((sum, [, cells]) => addCells(sum, cells), new Map())
  return Object.values(eventCells).reduce<number>((sum, cell) => sum + (figures.get(cell) ?? 0), 0)
}

function figuresOf(figures: Figures): JobFigures {
  const count = (event: keyof typeof eventCells): number => figures.get(eventCells[event]) ?? 0
  const percentiles = (buckets: readonly number[]): JobFigures['waitingMs'] => {
    const [p50, p99] = [0.5, 0.99].map(at => Math.round(quantileMs(buckets, durationBoundsMs, at)))
    return p50 === undefined || p99 === undefined || Number.isNaN(p50) ? null : { p50, p99 }
  }
  return {
    ...{ added: count('added'), completed: count('completed') },
    ...{ failed: count('failed'), dead: count('dead') },
    waitingMs: percentiles(bucketsIn(figures, 'waiting')),
    runningMs: percentiles(bucketsIn(figures, 'running')),
  }
}
