// The metrics, and the results of a run.

/** Whether a higher or a lower value is better. */
export const metrics = {
  'MB/s': 'more',
  'requests/s': 'more',
  'transactions/s': 'more',
  'CPU s/GB': 'less',
  'CPU µs/request': 'less',
  'CPU % of a core': 'less',
  'MB under load': 'less',
  'GC %': 'less',
  'GC CPU %': 'less',
  'V8 helpers %': 'less',
  'full GCs/GB': 'less',
  'p50 ms': 'less',
  'p99 ms': 'less',
  'gap ms': 'less',
  'start s': 'less',
  'MB idle': 'less',
} as const satisfies Readonly<Record<string, 'more' | 'less'>>

export type MetricName = keyof typeof metrics

export type Measurement = Readonly<Partial<Record<MetricName, number>>>

/** One row, on one system, in one round. */
export interface Result {
  readonly system: string
  readonly row: string
  readonly round: number
  readonly measurement: Measurement
}

export interface WarmUp {
  /** The time under load before the measured interval. */
  readonly seconds: number
  /** False if the warm-up ended at its time limit. */
  readonly isFlat: boolean
  readonly coldMbPerSecond: number
  readonly warmMbPerSecond: number
  /** The size of all brokers' data at the end. */
  readonly diskMb: number
}

export interface Run {
  readonly results: Result[]
  readonly warmUps: (WarmUp & Omit<Result, 'measurement'>)[]
}
