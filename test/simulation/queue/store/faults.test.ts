// The queue API under broker and network faults. The main simulation checks the jobs.

import { seeds } from '@klamm/base/testing'
import { KafkaError } from '@klamm/client'
import { type Simulation, simulate } from 'klamm/simulation'
import { expect, test } from 'vitest'
import { config, expectCounts } from '../world.ts'

/** Repeats a call that failed because the cluster was unavailable. */
async function persistently<T>(world: Simulation, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (!KafkaError.is(error) || !(error.retriable || error.code.endsWith('_TIMEOUT')))
        throw error
      await world.clock.sleep(500)
    }
  }
}

test.each(seeds(2))(
  'under faults, waits settle, and repeated redrives add a dead letter once (seed %i)',
  seed =>
    simulate({ seed, config, limit: '1h' }, async world => {
      const open = (attempts?: number) =>
        persistently(world, () =>
          world.client().queue<number, number>('mail', { attempts, backoff: false }),
        )
      const [queue, other] = await Promise.all([open(4), open()])
      let isBroken = true
      other.worker(
        ({ data }) => {
          if (data % 2 === 0 && isBroken) throw new Error('broken')
          return -data
        },
        { concurrency: 3 },
      )
      const jobs = []
      for (let data = 1; data <= 8; data++) {
        const job = await persistently(world, () => queue.add('a', data, { jobId: `${data}` }))
        const result = job.waitUntilFinished({ timeoutMs: 900_000 })
        if (data % 2 === 0) await expect(result).rejects.toMatchObject({ code: 'ERR_JOB_FAILED' })
        else expect(await result).toBe(-data)
        jobs.push(job)
        await world.clock.sleep(2_000)
      }
      isBroken = false
      const redrive = (each: typeof queue) =>
        persistently(world, () => each.deadLetters.redrive({ all: true }))
      const counts = await Promise.all([queue, other].map(redrive))
      expect(counts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(4)
      await world.heal()
      for (const job of jobs) expect(await job.waitUntilFinished()).toBe(-Number(job.id))
      await redrive(queue)
      await expectCounts(world, queue, {})
      expect(await queue.getSettings()).toMatchObject({ attempts: 4 })
    }),
)
