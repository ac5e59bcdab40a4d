// The settings and reports of one thread of `klamm bench`. Both are copied between threads.

export type Workload = 'produce' | 'consume' | 'latency' | 'queue'

/** The longest run, with all its rounds: the result has a data point for every second. */
export const maxDurationMs = 24 * 3_600_000
export const maxRounds = 100
export const maxRate = 100_000_000
export const maxGroups = 32
export const maxRecordBytes = 16 * 2 ** 20
/** The maximum size of a job's payload. */
export const maxJobBytes = 1_000_000

/** The header that identifies a record if its key does not, as `THREAD:SEQUENCE`. */
export const idHeader = 'id'

/** The latencies of a job other than the one until its handler starts. */
export type JobStage = 'add' | 'completion'

export interface LoadSettings {
  /** `replay` runs in a further thread, beside those of the workload. */
  readonly workload: Workload | 'replay'
  /** The topic or queue. */
  readonly name: string
  /** The partitions of a topic that this thread reads or writes. */
  readonly partitions: readonly number[]
  /** Distinguishes this thread's records from all others. */
  readonly id: string
  readonly recordBytes: number
  /** The value of every record, `recordBytes` long. By default values are generated. */
  readonly payload?: Uint8Array | undefined
  /** The number of different keys, which the records get in turn. */
  readonly keys?: number | undefined
  /** Whether keys repeat on a topic that is compacted, or whose policy is unknown. */
  readonly mayCompact?: boolean | undefined
  /** The consumer groups, each of which reads every record. */
  readonly groupIds?: readonly string[] | undefined
  /** The target rate in records per second. If undefined, only `maxInFlight` limits the rate. */
  readonly rate: number | undefined
  readonly maxInFlight: number
  readonly warmUpMs: number
  readonly durationMs: number
  /** How long to wait for the first record, and for the records in flight at the end. */
  readonly timeoutMs: number
  readonly acks: 'all' | 1 | 0
  readonly compression: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
  /** For `queue`: the number of jobs that the worker runs concurrently. */
  readonly concurrency?: number | undefined
  /** The number of records to write before reading starts. For `produce` they are a backlog. */
  readonly fillRecords?: number
  /** For `queue`: the number of completed jobs, and of delayed ones, that the queue gets first. */
  readonly ageJobs?: number
  /** Whether records are identified and accounted for in a ledger. */
  readonly isTracked?: boolean
}

export interface ErrorCount {
  readonly code: string
  readonly count: number
  /** The message of the first error with this code. */
  readonly message: string
}

/** What one thread's consumers read until they had caught up, or until the run ended. */
export interface BacklogRead {
  readonly isDrained: boolean
  /** The records that were deleted unread, for the group that missed most. */
  readonly deleted: number
  readonly ms: number
  readonly records: number
  readonly bytes: number
}

/** What the replay read during the measurement of one round. */
export interface ReplayRead extends Pick<BacklogRead, 'ms' | 'records' | 'bytes'> {
  /** How often it reached the end of all partitions. */
  readonly passes: number
}

/** The measurements of one thread over an interval of at most one second. */
export interface Interval {
  /**
   * `drain` is the phase after the measurement, in which the thread waits for records in flight.
   */
  readonly phase: 'warm-up' | 'measured' | 'drain'
  /**
   * The scheduled end of the interval, counted from the start of the warm-up. All threads use the
   * same end times.
   */
  readonly endMs: number
  readonly lengthMs: number
  readonly records: number
  readonly bytes: number
  /**
   * Records that should have been sent at the configured rate, but were not before the run ended.
   */
  readonly unsent: number
  readonly errors: readonly ErrorCount[]
  /** An HdrHistogram of microseconds, in its compressed base64 format. */
  readonly latencies: string
  /** For `queue`: further histograms in that format. */
  readonly stages: Readonly<Partial<Record<JobStage, string>>>
  /** Only in the last interval of a run with a backlog. */
  readonly backlog?: BacklogRead | undefined
  /** Only in the last interval of the replay's thread. */
  readonly replay?: ReplayRead | undefined
}
