// A job handler with durable steps, which runs in a thread.

import { threadId } from 'node:worker_threads'
import type { Job, JobContext } from '@klamm/client'

export default async function handle(job: Job<number>, { step }: JobContext): Promise<unknown> {
  const isInThread = await step.run('first', async () => {
    await job.log('first')
    return threadId > 0
  })
  const waited = await Promise.all([
    step.sleep('nap', 1),
    step.waitForEvent('go'),
    step.invoke('child', 'doubles', job.data),
  ])
  const error = await step.run('broken', () => JSON.parse('{')).catch(({ name }) => name)
  return [isInThread, ...waited, error, (await job.dependencies()).before?.result]
}
