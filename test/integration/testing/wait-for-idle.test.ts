// The queues and jobs that `waitForIdle` must not wait for.

import { defineQueue, defineTopic, typed } from 'klamm/queue'
import { useTestCluster } from 'klamm/testing'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFinished,
  test,
  vi,
} from 'vitest'

const cluster = useTestCluster({ beforeAll, afterAll, beforeEach, afterEach }, { isolate: true })

test('a queue with a colon is no subscription', async () => {
  const mail = await cluster.client().queue('orders:mail')
  await expect(cluster.waitForIdle('orders', { timeoutMs: 500 })).rejects.toThrow('to be idle')
  await mail.add('waits', {})
  await cluster.waitForIdle(await cluster.client().queue('orders'))
})

test("a topic's wait covers its subscriptions, and no other queue", async () => {
  const shop = defineTopic('shop', { events: { placed: typed<number>() } })
  await (await cluster.client().queue('shop:mail')).add('waits', {})
  const seen: number[] = []
  await shop.subscribe('billing', event => seen.push(event.data))
  await shop.publish('placed', 1)
  await cluster.waitForIdle(shop)
  expect(seen).toEqual([1])
})

test.each([1, 3])('a job counts once a worker knows its name (%i partitions)', async partitions => {
  const warnings = vi.spyOn(process, 'emitWarning')
  onTestFinished(() => warnings.mockRestore())
  const next = defineQueue('mail', { partitions, jobs: { welcome: {}, digest: {} } })
  const seen: string[] = []
  await defineQueue('mail', { jobs: { welcome: {} } }).worker(job => seen.push(job.name))
  for (const name of ['digest', 'digest', 'welcome'] as const) await next.add(name)
  await cluster.waitForIdle(next)
  await cluster.clock.advance('10s')
  expect([seen, warnings.mock.calls]).toEqual([['welcome'], []])
  await next.worker(job => seen.push(job.name), { name: 'next' })
  await cluster.waitForIdle(next)
  expect(seen).toEqual(['welcome', 'digest', 'digest'])
})
