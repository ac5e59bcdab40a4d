// The parts of the job store's requests that carry the output of jobs; see `jobs.ts`.

export const outputLimits = {
  /** One value, before base64. */
  valueBytes: 262_144,
  /** The output of one job, without void values. The length is that of its base64: 12 MiB. */
  values: 100_000,
  length: 16 * 1024 * 1024,
  /** A write, and a read of one job, take no further value beyond this length. */
  pieceLength: 65_536,
  /** The characters for each value in `OutputWrite.keeps`. */
  hashLength: 7,
  /** All `OutputWrite.marks` of a job: hashes of values and lines, and some JSON per step. */
  marksLength: 4 * 1024 * 1024,
  /** Of a job that is retried without end: how often values became void, and the highest cursor. */
  voids: 100_000,
  valuesEver: 999_999_999,
} as const

/** The `step` of the values that an undo writes. They must not replace those of its step. */
export function undoLabel(step: string): string {
  return `undo ${step}`.slice(0, 256)
}

/** Some of the job's values: `count` of those behind the first `after`, up to the `until`th. */
export interface OutputSpan {
  readonly after: number
  readonly until: number
  readonly count: number
  readonly length: number
}

/** The values with this step, behind the job's first `after` values and up to the `until`th. */
export interface VoidValues {
  readonly step: string | null
  readonly after: number
  readonly until: number
}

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
  /**
   * More for a replay, which the store only keeps. Like `keeps`, it says that the handler has gone
   * past its values outside steps.
   */
  readonly marks?: string | undefined
  /** The last values outside steps, which it has not gone past: a step's callbacks wrote them. */
  readonly tail?: OutputSpan | undefined
  /** That step, if it ends now. */
  readonly tailStep?: string | undefined
}

/** What the earlier runs of a claimed job have written. */
export interface WrittenOutput {
  /** Without void values. */
  readonly count: number
  readonly length: number
  /** All that they have given as `keeps`. */
  readonly kept: string
  /** The `order` of the last end before any `keeps` that came without `marks`, or -1. */
  readonly keptUntil?: number | undefined
  readonly marks?: readonly string[] | undefined
  readonly voidCount?: number | undefined
}

export interface OutputRead {
  readonly id: string
  /** The job's number. Default: that of the job which `find` returns. */
  readonly number?: number | undefined
  /** How many values to leave out. */
  readonly after: number
  /** Asks for `OutputPage.voids`, without this many. */
  readonly voids?: number | undefined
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
  /** In the order in which they became void. A page has no pieces until these are complete. */
  readonly voids?: readonly VoidValues[] | undefined
  /** How many values were stored below `klamm.version` 6, which `voids` does not cover. */
  readonly untracked?: number | undefined
  /** For values that `voids` does not cover: a new attempt repeats only some outside steps. */
  readonly hasKept?: boolean | undefined
  readonly hasMore?: boolean | undefined
  /** Missing until the job has finished. */
  readonly state?: 'completed' | 'dead' | 'cancelled' | undefined
  /** Why it is dead. */
  readonly error?: string | undefined
}

/** Null if the job is unknown. `invalid` if it has another id, or fewer values than `after`. */
export type OutputAnswer = OutputPage | null | 'invalid'
