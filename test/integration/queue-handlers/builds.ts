// A handler for threads, whose build is in the file that the job's data names.

import { appendFileSync, readFileSync } from 'node:fs'
import type { Job, JobContext } from '@klamm/client'

export default async function ({ name, data }: Job<string>, { step }: JobContext): Promise<string> {
  if (name === 'borrow') {
    step.onRunEnd(() => appendFileSync(data, 'released;'))
    await step.run('charge', () => 12, { undo() {} })
    return await step.run('ship', () => Promise.reject(new Error('declined')))
  }
  const build = readFileSync(data, 'utf8')
  const first = build !== 'old' && step.patched('pay') ? 'pay' : 'charge'
  await step.run(first, () => 1)
  if (build === 'broken') throw new TypeError('no card')
  await step.waitForEvent('go')
  if (name === 'decline') throw new Error('declined')
  return first
}
