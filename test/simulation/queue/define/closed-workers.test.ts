import { collectGarbage } from '@klamm/base/collect-garbage'
import { defineQueue, defineTopic } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { onStore } from '../world.ts'

test.for(['worker', 'batchWorker', 'subscribe'] as const)(
  'a closed worker with a name is not kept (%s)',
  method =>
    onStore(async (client, { clock }) => {
      const queue = defineQueue('q', { client, jobs: { a: {} } })
      const topic = defineTopic('t', { client, events: { a: z.void() } })
      const handlers = { a: () => {} }
      const start = {
        worker: (name: string) => queue.worker(handlers, { name }),
        batchWorker: (name: string) => queue.batchWorker(handlers, { name, size: 2 }),
        subscribe: (name: string) => topic.subscribe('s', handlers, { name }),
      }[method]
      const closed: WeakRef<object>[] = []
      for (let i = 0; i < 20; i++) {
        await using worker = await start(`tenant-${i}`)
        closed.push(new WeakRef(worker))
      }
      await clock.sleep(120_000)
      collectGarbage({ shrinks: false })
      expect(closed.filter(each => each.deref()).length).toBeLessThan(10)
    })(),
)
