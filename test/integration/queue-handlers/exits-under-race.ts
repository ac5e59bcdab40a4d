// A handler whose thread is ended by another job, while it goes on after its suspension.

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Job, JobContext } from '@klamm/client'

export default async function handle(job: Job<string>, { step }: JobContext): Promise<unknown> {
  if (job.name === 'exit') process.exit(1)
  await Promise.race([step.waitForEvent('never'), step.run('quick', () => 1)])
  if (!existsSync(job.data)) await sleep(600_000)
  return 'done'
}
