// The order of a removal and an add with the same id.

import { expect, test } from 'vitest'
import { listAll, onStore } from '../world.ts'

test(
  'a removal spares the job that its client adds right after it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const removing = queue.remove('j')
    await world.clock.sleep(0)
    await queue.add('job', 1, { jobId: 'j' })
    expect([await removing, await listAll(queue)]).toMatchObject([false, [{ state: 'waiting' }]])
  }),
)
