// Jobs of one key whose calls take 6 s, and ignore their abort after 500 ms (invariant JOB-95).

import type { JobContext } from '@klamm/client'
import { simulate } from 'klamm/simulation'
import { demand } from '../violation.ts'

export interface IgnoredAborts {
  readonly abort: 'timeout' | 'batchTimeout' | 'stepTimeout' | 'cancel' | 'undo'
  readonly workers: number
  readonly concurrency: number
}

const backoff = { type: 'fixed', delay: 10 } as const
const ids = ['a', 'b', 'c']

export async function runIgnoredAborts(seed: number, given: IgnoredAborts): Promise<void> {
  const { abort, workers, concurrency } = given
  const cancels = abort === 'cancel' || abort === 'undo'
  let [calls, running, most] = [0, 0, 0]
  await simulate({ seed, brokers: 1, faults: [], limit: '1h' }, async world => {
    const queue = await world.client().queue('calls', { ordered: true, attempts: 2, backoff })
    const call = async (): Promise<void> => {
      calls += 1
      running += 1
      most = Math.max(most, running)
      await world.clock.sleep(6_000)
      running -= 1
    }
    const handler = async ({ id }: { id: string }, context: JobContext): Promise<void> => {
      if (abort === 'undo') await context.step.run('book', () => 0, { undo() {} })
      if (cancels) void world.clock.sleep(500).then(() => queue.cancel(id))
      if (abort !== 'stepTimeout') await call()
      else await context.step.run('call', call, { timeout: 500, attempts: 2, backoff })
    }
    for (let i = 0; i < workers; i++) {
      const timeout = abort === 'timeout' ? { timeout: 500 } : {}
      if (abort !== 'batchTimeout') queue.worker(handler, { concurrency, ...timeout })
      else queue.batchWorker(call, { concurrency, size: 2, timeout: 500 })
    }
    await queue.addBulk(ids.map(jobId => ({ name: 'call', data: 0, opts: { jobId, key: 'k' } })))
    await world.clock.sleep(60_000)
  })
  demand('JOB-95', most === 1, () => `${most} calls of one key ran at once`)
  const expected = ids.length * (cancels ? 1 : 2)
  demand('JOB-95', calls === expected, () => `${calls} of ${expected} calls were made`)
}
