// `job.dependencies()` under a leader of the previous release.

import { KafkaError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { Leaders } from '../../../../packages/client/src/queue/store/leaders.ts'
import { expectCounts, onStore } from '../world.ts'

/** It refuses the field `number`, and sends no `runsAfterFailure`. */
function olderLeader(findsJob: boolean): Disposable {
  const { query } = Leaders.prototype
  const spy = vi.spyOn(Leaders.prototype, 'query')
  return spy.mockImplementation(async function (this: Leaders, partition, asked, ...rest) {
    if (asked.op !== 'dependencies') return await query.call(this, partition, asked, ...rest)
    if ('number' in asked) throw new KafkaError('INVALID_REQUEST', 'unknown field')
    const page = await query.call(this, partition, asked, ...rest)
    return { items: findsJob ? Reflect.get(Object(page), 'items') : [] }
  })
}

for (const [onDependencyFailure, end] of [
  ['run', 'completed'],
  [undefined, 'dead'],
] as const) {
  test(
    `with onDependencyFailure: ${onDependencyFailure}, a job that misses a result waits for the upgrade`,
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('q', { attempts: 1 })
      const { jobs } = await kafka.addFlow([
        { ref: 'huge', queue },
        {
          ref: 'sum',
          queue,
          dependsOn: ['huge'],
          ...(onDependencyFailure && { onDependencyFailure }),
        },
      ])
      const errors: unknown[] = []
      {
        using _ = olderLeader(true)
        queue.worker(async job => {
          if (job.name === 'huge') return 'x'.repeat(1_100_000)
          return errors.push((await job.dependencies()).huge?.error)
        })
        await world.clock.sleep(35_000)
        expect(errors).toEqual([])
        await expectCounts(world, queue, { delayed: 1 })
      }
      await world.clock.sleep(15_000)
      expect((await queue.getJob(jobs.sum.id))?.state).toBe(end)
      expect(errors).toEqual(end === 'completed' ? [expect.any(String)] : [])
    }),
  )
}

test(
  'a job whose dependencies the leader does not find waits for the upgrade, and uses no attempt',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const { jobs } = await kafka.addFlow([
      { ref: 'part', queue },
      { ref: 'sum', queue, dependsOn: ['part'], opts: { jobId: 'sum' } },
    ])
    {
      using _ = olderLeader(false)
      queue.worker(async job => (job.name === 'part' ? 7 : (await job.dependencies()).part?.result))
      await world.clock.sleep(35_000)
      await expectCounts(world, queue, { delayed: 1 })
    }
    expect(await jobs.sum.waitUntilFinished()).toBe(7)
  }),
)
