// A value that only another build can read makes its job wait, and does not undo it.

import { defineQueue } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { explain } from '../../../packages/inspect/src/explain/explain.ts'
import { onSite } from '../definitions/deploying.ts'

const serializer = {
  serialize: (value: unknown) => Buffer.from(JSON.stringify(value)),
  deserialize: (bytes: Uint8Array) => JSON.parse(`${Buffer.from(bytes)}`),
}

test.for(['result', 'signal'])('a saga is held for a %s that its build cannot read', kind =>
  onSite(async site => {
    const seen: string[] = []
    const build = async (isNew: boolean) => {
      const common = { client: (await site.start()).kafka, attempts: 1 } as const
      const labels = defineQueue('labels', {
        ...common,
        jobs: { print: { result: isNew ? z.any() : z.number() } },
      })
      const jobs = { order: { signals: { paid: z.number() } } }
      const orders = defineQueue('orders', { ...common, jobs, ...(isNew && { serializer }) })
      const work = () =>
        orders.worker(async (_, { step }) => {
          await step.run('charge', () => seen.push('charge'), { undo: () => seen.push('refund') })
          await (kind === 'signal'
            ? step.waitForEvent('paid')
            : step.invoke('label', labels.jobs.print))
          await step.run('ship', () => seen.push('ship'))
        })
      return { labels, orders, work }
    }
    const [old, next] = [await build(false), await build(true)]
    await next.labels.worker(() => 'text')
    await old.work()
    const { id } = await old.orders.add('order')
    await site.sleep(5_000)
    await next.orders.jobs.order.signal(id, 'paid', 1)
    await site.sleep(5_000)
    expect((await next.orders.getJob(id))?.held?.error).toMatch(/serializer|is invalid/)
    await next.work()
    await site.sleep(5_000)
    expect(seen).toEqual(['charge', 'ship'])
  })(),
)

test('a rejected job waits, and explain says why', async () => {
  await onSite(async site => {
    const { kafka: client } = await site.start()
    const jobs = { send: { data: z.number() } }
    await defineQueue('mail', { client, jobs }).worker(() => {})
    const queue = await site.operator()
    await queue.add('send', 'text')
    await site.sleep(1_000)
    expect((await queue.getSummary()).invalid).toEqual({ waiting: 1, dead: 0 })
    await using core = client.core()
    const { diagnosis } = await explain(core, { kind: 'queue', name: 'mail', windowMs: 1_000 })
    expect(diagnosis.summary).toContain('schema')
  })()
})
