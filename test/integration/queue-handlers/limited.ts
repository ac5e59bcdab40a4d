// A handler whose jobs share a limiter, in a thread.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Job, JobContext } from '@klamm/client'
import { limiter } from '../../simulation/steps/limiter.ts'

const limit = limiter(2)

export default async function handle(job: Job, { step }: JobContext): Promise<void> {
  if (job.name === 'large') await job.write('x'.repeat(1_100_000))
  const work = (i: number) =>
    job.name === 'throw' && i === 1 && job.attemptsMade === 0 ? JSON.parse('{') : sleep(5)
  const all = Array.from({ length: job.name === 'long' ? 900 : 6 }, (_, i) =>
    job.name === 'wait'
      ? step.withLimit(limit, () => step.sleep(`${i}`, 10))
      : step.withLimit(limit, () => step.run(`${i}`, () => work(i))),
  )
  await (job.name === 'race' ? Promise.race(all) : Promise.all(all))
}
