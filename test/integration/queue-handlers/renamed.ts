// A handler for threads, whose `finally` has a step that is named by the job's data.

import type { Job, JobContext } from '@klamm/client'

export default async function order({ data, attemptsMade }: Job<string>, { step }: JobContext) {
  const work = () => attemptsMade > 0 || Promise.reject(new Error('down'))
  await step.run('work', work).finally(() => step.run(data, () => attemptsMade))
}
