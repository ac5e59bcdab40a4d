// What a subscriber survives if its program sets no option.

import { defineTopic } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { onSite } from '../definitions/deploying.ts'
import type { Site } from '../definitions/site.ts'

type Events = Record<string, z.ZodType>

async function ordersOf(site: Site, events: Events) {
  const { kafka: client } = await site.start()
  return defineTopic('orders', { client, events })
}

test(
  'a database outage of one minute makes no dead letter',
  onSite(async site => {
    const orders = await ordersOf(site, { placed: z.number() })
    const stored: unknown[] = []
    let isDown = true
    await orders.subscribe('billing', ({ data }) => {
      if (isDown) throw new Error('connect ECONNREFUSED')
      stored.push(data)
    })
    for (const n of [1, 2]) await orders.publish('placed', n, { key: 'k' })
    await site.sleep(60_000)
    isDown = false
    await site.sleep(120_000)
    expect(stored).toEqual([1, 2])
    expect(await orders.subscription('billing').describe()).toMatchObject({ deadLetters: 0 })
  }),
)

const before = { placed: z.object({ total: z.number() }) }

test.for([
  ['a new event', { ...before, paid: z.number() }, 'paid', 7],
  ['a changed schema', { placed: z.object({ cents: z.number() }) }, 'placed', { cents: 700 }],
] as const)('%s survives an API that deploys 3 s before the worker', ([, after, name, data]) =>
  onSite(async site => {
    const handled: unknown[] = []
    const subscribe = async (events: Events) =>
      (await ordersOf(site, events)).subscribe('billing', event => void handled.push(event.data))
    const old = await subscribe(before)
    const api = await ordersOf(site, after)
    await api.publish(name, data)
    await site.sleep(3_000)
    expect(handled).toEqual([])
    await subscribe(after)
    await old.close()
    await site.sleep(70_000)
    expect(handled).toEqual([data])
    expect(await api.subscription('billing').describe()).toMatchObject({ deadLetters: 0, lag: 0 })
  })(),
)
