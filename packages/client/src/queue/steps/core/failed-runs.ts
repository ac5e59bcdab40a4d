// Decides whether a failure of an exact job is the job's own, or a fault of the code that replays
// it. The latter holds the job where it would end (docs/internals/design/steps.md#failed-replays).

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
   * - `application`: another error that the application's code has thrown outside steps.
   */
  readonly cause: 'unrecoverable' | 'schema' | 'programming' | 'application' | 'other'
  readonly holdsProgrammingErrors: boolean
  /** The worker's option. */
  readonly holdFailedReplays: boolean | undefined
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
  if (programmingErrors.includes(name)) return 'programming'
  return name === 'KafkaError' ? 'other' : 'application'
}

/** Undefined if the failure may end the job. */
export function holdOfFailure(run: FailedRun): StepHold | undefined {
  const { cause, undoes } = run
  // A job that is being undone ends anyway, and only an operator may skip an undo.
  if (cause === 'unrecoverable' && !undoes) return undefined
  // A program of 0.6.0 ends its jobs that way. For an undo, `UndoRun` applies this rule.
  const holdsAll = run.holdsProgrammingErrors || run.holdFailedReplays
  if (cause === 'application' && !undoes && !holdsAll) return undefined
  const isBug =
    run.holdsProgrammingErrors && !undoes && (cause === 'programming' || cause === 'schema')
  const step = run.unreached ?? (isBug ? run.lastStep : undefined)
  if (step === undefined) return undefined
  const error = run.error.replace(/\s+/g, ' ').slice(0, holdErrorLength).toWellFormed()
  return { step, reason: 'missing', error: error || 'Error' }
}
