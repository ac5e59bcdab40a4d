// A job handler with state, which runs in a thread.

import type { Job, JobContext } from '@klamm/client'

export default async function handle(job: Job<number>, context: JobContext<number>) {
  const { state, enqueue, step } = context
  state.set((state.value ?? 0) + job.data)
  enqueue(job.name === 'forbidden' ? 'secrets' : 'receipts', 'total', state.value)
  if (job.name === 'fail') throw new Error('no')
  if (job.name === 'sleep') await step.sleep('nap', 1)
  if (job.name === 'inside') await step.run('step', () => state.delete())
  return state.value
}
