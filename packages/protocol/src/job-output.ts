// The parts of the job store's requests that carry the output of jobs; see `jobs.ts`.

export const outputLimits = {
  /** One value, before base64. */
  valueBytes: 262_144,
  /** The output of one job, over all its attempts. The length is that of its base64: 12 MiB. */
  values: 100_000,
  length: 16 * 1024 * 1024,
  /** A write, and a read of one job, take no further value beyond this length. */
  pieceLength: 65_536,
  /** The characters for each value in `OutputWrite.keeps`. */
  hashLength: 7,
} as const

export interface OutputWrite {
  /** In base64. */
  readonly values: readonly string[]
  /** The step whose function has written them. */
  readonly step?: string | undefined
  /** They are the first values of this call of the step's function. */
  readonly isFirst?: boolean | undefined
  /** The handler has started again within the claim, which readers see as a new attempt. */
  readonly restarts?: boolean | undefined
  /** The hashes of further values that a replay must not write again. The store only keeps them. */
  readonly keeps?: string | undefined
}

/** What the earlier runs of a claimed job have written. */
export interface WrittenOutput {
  readonly count: number
  readonly length: number
  /** All that they have given as `keeps`. */
  readonly kept: string
}

export interface OutputRead {
  readonly id: string
  /** The job's number. Default: that of the job which `find` returns. */
  readonly number?: number | undefined
  /** How many values to leave out. */
  readonly after: number
}

/** Values that follow each other. `end` counts the job's values up to and with the last of them. */
export type OutputPiece = readonly [
  end: number,
  attempt: number,
  step: string | null,
  values: readonly string[],
]

export interface OutputPage {
  readonly number: number
  readonly pieces: readonly OutputPiece[]
  readonly hasMore?: boolean | undefined
  /** Missing until the job has finished. */
  readonly state?: 'completed' | 'dead' | 'cancelled' | undefined
  /** Why it is dead. */
  readonly error?: string | undefined
}

/** Null if the job is unknown. `invalid` if it has another id, or fewer values than `after`. */
export type OutputAnswer = OutputPage | null | 'invalid'
