// Deleting a queue while it is created again, and a deletion that the cluster rejects.

import { DeleteTopics } from '@klamm/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Brokers } from '../../../../packages/client/src/network/brokers.ts'
import { inWorld, kinds } from '../world.ts'

test.each(kinds)(
  '%s that is created before a deletion has returned keeps its settings and jobs',
  (_name, on) =>
    on(async (kafka, world, isStore) => {
      const old = await kafka.queue('mail', { attempts: 2, ordered: isStore })
      const created = Promise.withResolvers<void>()
      const { request } = Brokers.prototype
      const spy = vi.spyOn(Brokers.prototype, 'request')
      onTestFinished(() => spy.mockRestore())
      spy.mockImplementation(async function (this: Brokers, ...args) {
        const response = await request.apply(this, args)
        if (args[1] === DeleteTopics) await created.promise
        return response
      })
      const deleting = old.delete()
      await world.until(async () => (await kafka.listQueues()).length === 0)
      const queue = await kafka.queue('mail', { attempts: 7 })
      const job = await queue.add('a', 1)
      created.resolve()
      await deleting
      expect(await queue.getSettings()).toMatchObject({ attempts: 7, ordered: false })
      queue.worker(({ data }) => data)
      expect(await job.waitUntilFinished()).toBe(1)
    })(),
)

test(
  'a queue whose topics may not be deleted keeps its settings and jobs',
  inWorld(async kafka => {
    const queue = await kafka.queue('mail', { attempts: 7 })
    const job = await queue.add('a', 1)
    const configs = { 'delete.topic.enable': false }
    await kafka.admin().alterConfigs({ resources: [{ type: 'broker', name: '', configs }] })
    await expect(queue.delete()).rejects.toMatchObject({ code: 'TOPIC_DELETION_DISABLED' })
    expect(await queue.getSettings()).toMatchObject({ attempts: 7 })
    queue.worker(({ data }) => data)
    expect(await job.waitUntilFinished()).toBe(1)
  }),
)
