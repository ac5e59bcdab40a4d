// The two kinds of jobs with steps, as which the generated handlers run.

import type { JobContext } from '@klamm/client'
import { JobSteps } from '../../../packages/client/src/queue/steps/job-steps.ts'
import { runOf } from '../../../packages/client/src/queue/working/job-run.ts'

/** See docs/internals/design/steps.md#unmarked-jobs. */
export type Mode = 'marked' | 'unmarked'

export const modes: readonly Mode[] = ['marked', 'unmarked']

/** Call before a handler reads `step`. Its job then stores its steps without the mark. */
function unmark(context: object): void {
  const host = runOf(context as JobContext).steps
  const { open } = host
  Object.assign(host, { replay: undefined, values: undefined })
  host.open = onEnd => ({ ...open.call(host, onEnd), isUnmarked: true })
}

/** Whether this call of a handler only replays an attempt that has failed. */
export function isRehearsal(context: object): boolean {
  return !(runOf(context as JobContext).steps instanceof JobSteps)
}

export function inMode<Job, Context extends object, Result>(
  mode: Mode,
  handler: (job: Job, context: Context) => Result,
): typeof handler {
  return (job, context) => {
    if (mode === 'unmarked') unmark(context)
    return handler(job, context)
  }
}
