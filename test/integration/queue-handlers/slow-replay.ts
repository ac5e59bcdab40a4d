// A handler whose first replay is stuck in an ordinary await until its run has been dropped.

import type { Job, JobContext } from '@klamm/client'

let [runs, ends] = [0, 0]

export default async function handle(_job: Job, { step }: JobContext): Promise<unknown> {
  const run = ++runs
  const ended = new Promise(resolve => step.onRunEnd(() => resolve(++ends)))
  const render = async (): Promise<string> => {
    if (run === 2) await ended
    return await step.run('render', () => 'rendered')
  }
  const winner = await Promise.race([render(), step.waitForEvent('late')])
  await step.waitForEvent('go')
  return { winner, runs, ends }
}
