// Decides whether a failure is the job's own, or a fault of the code that replays it.
// The latter holds the job where it would end (docs/internals/design/steps.md#failed-replays).

import { holdErrorLength, type StepHold } from '@klamm/protocol/job-holds'

export interface FailedRun {
  /** The stored step or the undo that the run has not reached, if any. */
  readonly unreached: string | undefined
  /** The step that has ended last, if any. */
  readonly lastStep: string | undefined
  readonly undoes: boolean
  /**
   * - `unrecoverable`: the handler has asked for the job's end.
   * - `schema`: a schema or serializer has rejected a value that the job has stored.
   * - `programming`: one of `programmingErrors`, thrown outside steps.
   */
  readonly cause: 'unrecoverable' | 'schema' | 'programming' | 'other'
  /** See `StepHistory`. */
  readonly isUnmarked: boolean
  readonly error: string
}

/** What JavaScript itself throws if code misreads a value. */
const programmingErrors: readonly string[] = [
  'TypeError',
  'ReferenceError',
  'RangeError',
  'SyntaxError',
]

/** For an error with this name that was thrown outside steps. */
export function sourceOf(name: string): FailedRun['cause'] {
  return programmingErrors.includes(name) ? 'programming' : 'other'
}

/** Undefined if the failure may end the job. */
export function holdOfFailure(run: FailedRun): StepHold | undefined {
  const { cause, undoes } = run
  // A job that is being undone ends anyway, and only an operator may skip an undo. The replay of an
  // unmarked job may have come to the error on a path that its earlier runs did not take.
  if (cause === 'unrecoverable' && !undoes && !run.isUnmarked) return undefined
  const isBug = !undoes && (cause === 'programming' || cause === 'schema')
  const step = run.unreached ?? (isBug ? run.lastStep : undefined)
  if (step === undefined) return undefined
  const error = run.error.replace(/\s+/g, ' ').slice(0, holdErrorLength).toWellFormed()
  return { step, reason: 'missing', error: error || 'Error' }
}
