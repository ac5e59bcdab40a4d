// Passed-over and rejected events in the command, the metrics and a worker with threads.

import { Kafka } from '@klamm/client'
import { defineTopic, type TopicEvent, typed } from 'klamm/queue'
import { useTestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { orders } from '../queue-handlers/subscribed.ts'
import { testCluster } from '../test-cluster.ts'

const cluster = useTestCluster({ beforeAll, afterAll, beforeEach, afterEach })
const polling = { timeout: 60_000 }

test('the next build gets the events that a thread has rejected or passed over', async () => {
  const run = (...args: string[]) => klamm('-b', cluster.bootstrapServers.join(), ...args)
  const passedOver = (...args: string[]) =>
    run('subscription', 'passed-over', 'orders:billing', ...args)
  const module = new URL('../queue-handlers/subscribed.ts', import.meta.url)
  await orders.subscribe('billing', module, { events: ['placed'], schemaWait: '1h' })
  const next = defineTopic('orders', { events: { placed: typed<number>(), paid: typed<number>() } })
  await next.publish('placed', 0, { key: 'k' })
  await next.publish('paid', 1, { key: 'k' })
  const metrics = /invalid_jobs\S+"waiting"\S+ 1\n.*passed_over_events\S+ 1\n/s
  await expect.poll(() => cluster.metrics(), polling).toMatch(metrics)
  expect((await run('cluster', 'health')).out).toMatch(/rejected 1 job.*passed over 1 event/s)
  expect((await passedOver()).out).toMatch(/paid\D+1/)
  expect((await passedOver('--drop')).err).toContain('--yes')
  expect((await passedOver('paid', '--deliver')).err).toContain('no build has a handler')

  const seen: TopicEvent[] = []
  await next.subscribe('billing', event => void seen.push(event))
  expect((await passedOver('--deliver')).code).toBe(0)
  await expect.poll(() => seen.map(({ isLate }) => isLate), polling).toEqual([false, true])
  await next.close()
})

test('without Read on the topic, a user sees no names and drops no events', async () => {
  await using secured = await testCluster({
    zones: 1,
    users: [{ name: 'app', password: 'secret' }],
    config: { listeners: 'SASL_PLAINTEXT://127.0.0.1:0' },
  })
  const client = secured.client()
  const acl = { principal: 'User:app', resourceType: 'topic', patternType: 'prefixed' } as const
  await client.admin().createAcls([
    { ...acl, operation: 'describe', resourceName: 'orders' },
    { ...acl, operation: 'all', resourceName: '_orders-3a' },
  ])
  await orders.using(client).subscribe('billing', () => {})
  await defineTopic('orders', { client, events: { paid: typed<number>() } }).publish('paid', 1)
  const sasl = { mechanism: 'scram-sha-256', username: 'app', password: 'secret' } as const
  const limited = orders.using(new Kafka({ brokers: secured.bootstrapServers, sasl }))
  const billing = limited.subscription('billing')
  await expect
    .poll(billing.describe, polling)
    .toMatchObject({ passedOver: { count: 1, names: [] } })
  await expect(billing.dropPassedOver()).rejects.toThrow('needs Read on the topic orders')
  await limited.close()
})
