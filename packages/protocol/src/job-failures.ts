// The job by which a store has the `onFailure` handler of a definition called for a dead job. It
// uses no field of its own in any request, because earlier releases refuse unknown ones. See
// docs/internals/design/job-store.md#handlers-for-dead-jobs.

import type { JobRules } from './job-fields.ts'

/** The name of a failure job. It has the data, key and headers of the dead job. */
export const failureJobName = 'klamm.onFailure'

/** On a failure job: its `JobDeath` as JSON. */
export const deathHeader = 'klamm.death'

/** The id of a worker with an `onFailure` handler begins with this. */
export const failureWorkerPrefix = 'onFailure:'

/** A job as it was when it died. It is stored, so the names of the fields are a stored format. */
export interface JobDeath {
  readonly id: string
  readonly name: string
  readonly rules?: JobRules | undefined
  readonly timestamp: number
  readonly attemptsMade: number
  readonly isLate?: true | undefined
  readonly failedAt: number
  readonly error: string
  readonly stack?: string | undefined
  /** See `StepFailure.thrown`. Missing unless a handler has thrown. */
  readonly thrown?: string | undefined
  /** The schemas of all workers have rejected it. */
  readonly isInvalid?: true | undefined
}
