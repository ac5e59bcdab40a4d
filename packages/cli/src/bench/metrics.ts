// The figures of a round that are compared between runs.

import type { Percentiles } from './latencies.ts'

type Compared = Partial<Pick<Percentiles, 'p50' | 'p99'>> | undefined

/** The part of a round's result that is compared. */
export interface RoundFigures {
  readonly records: number
  readonly recordsPerSecond: number
  readonly latencyMs?: Compared
  readonly addLatencyMs?: Compared
  readonly completionLatencyMs?: Compared
  readonly backlog?: { readonly recordsPerSecond: number } | undefined
  readonly replay?: { readonly recordsPerSecond: number } | undefined
}

export interface Metric {
  /** The path of the figure in the JSON result. */
  readonly name: string
  readonly isLatency: boolean
  /** A round with fewer records has no reliable value. */
  readonly minRecords: number
  of(round: RoundFigures): number | undefined
}

/** Enough records for ten of them to lie above the percentile. */
export const minRecordsFor = { p50: 20, p99: 1_000 } as const

export const latencyFields = ['latencyMs', 'addLatencyMs', 'completionLatencyMs'] as const

export const drainSpeed: Metric = {
  name: 'backlog.recordsPerSecond',
  isLatency: false,
  minRecords: 0,
  of: each => each.backlog?.recordsPerSecond,
}

export const replaySpeed: Metric = {
  name: 'replay.recordsPerSecond',
  isLatency: false,
  minRecords: 0,
  of: each => each.replay?.recordsPerSecond,
}

export const metrics: readonly Metric[] = [
  { name: 'recordsPerSecond', isLatency: false, minRecords: 0, of: each => each.recordsPerSecond },
  ...latencyFields.flatMap(field =>
    (['p50', 'p99'] as const).map(percentile => ({
      name: `${field}.${percentile}`,
      isLatency: true,
      minRecords: minRecordsFor[percentile],
      of: (round: RoundFigures) => round[field]?.[percentile],
    })),
  ),
  drainSpeed,
  replaySpeed,
]

/** The metric's value in each round that has one. */
export function valuesOf(metric: Metric, rounds: readonly RoundFigures[]): number[] {
  return rounds.flatMap(round => metric.of(round) ?? [])
}
