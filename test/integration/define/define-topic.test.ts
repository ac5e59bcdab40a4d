// `defineTopic` on a test cluster: its waits and its clock, threads, traces and other clients.

import { execute } from '@klamm/base/fixture'
import type { TopicEvent } from 'klamm/queue'
import { useTestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { Sdk } from '../../../packages/client/src/opentelemetry/testing/sdk.ts'
import { isKcatInstalled } from '../interop/kcat.ts'
import { installLibrdkafka } from '../interop/librdkafka.ts'
import { orders } from '../queue-handlers/subscribed.ts'

const cluster = useTestCluster({ beforeAll, afterAll, beforeEach, afterEach }, { isolate: true })
const at = new Date('2030-01-01')
const json = JSON.stringify({ at })

async function subscribeToAll(): Promise<TopicEvent[]> {
  const seen: TopicEvent[] = []
  await orders.subscribe('all', event => void seen.push(event), { from: 'start' })
  return seen
}

test('waitForIdle also waits for the event that a handler publishes in a thread', async () => {
  const seen = await subscribeToAll()
  const module = new URL('../queue-handlers/subscribed.ts', import.meta.url)
  await expect(orders.subscribe('other', module)).rejects.toThrow('no handler for the event billed')
  expect(await orders.listSubscriptions()).toHaveLength(1)
  await orders.subscribe('billing', module, { events: ['placed'] })
  await orders.publish('placed', { at })
  await cluster.waitForIdle(orders, { timeoutMs: 60_000 })
  expect(seen.map(({ data }) => data)).toEqual([{ at }, '2030 0 false'])
})

test('waitForIdle waits for the events of a transaction that has just committed', async () => {
  const seen = await subscribeToAll()
  const producer = cluster.client().producer({ transactionalId: 'shop' })
  for (const count of [1, 2, 3]) {
    await producer.transaction(transaction => orders.publish('placed', { at }, { transaction }))
    await cluster.waitForIdle(orders)
    expect(seen).toHaveLength(count)
  }
})

test('waitForIdle reports the events that are not jobs yet', async () => {
  const worker = await orders.subscribe('billing', { placed: () => {} })
  await worker.close()
  await orders.publish('billed', 'the next deploy may handle it')
  const wait = () =>
    cluster.waitForIdle(orders.subscription('billing'), { timeoutMs: 500 }).catch(String)
  await expect
    .poll(wait, { timeout: 30_000 })
    .toContain("1 event(s) of subscription 'billing' are not jobs yet; no worker")
})

test('clock.advance lets a published event run before the time moves', async () => {
  let count = 0
  await orders.subscribe('reminders', (_, { step }) => step.sleep('a', '3d').then(() => count++))
  for (const expected of [1, 2, 3]) {
    await orders.publish('placed', { at })
    await cluster.clock.advance('73h', { waitMs: 30_000 })
    expect(count).toBe(expected)
  }
})

test('a handler continues the trace of publish', async () => {
  using sdk = new Sdk()
  const tenants: unknown[] = []
  await orders.subscribe('billing', () => tenants.push(sdk.tenant))
  await sdk.withTenant('acme', () => orders.publish('placed', { at }))
  await cluster.waitForIdle(orders)
  const handled = sdk.spans.find(({ name }) => name.startsWith('process'))
  expect(handled?.parentSpanContext?.spanId).toBe(sdk.named('send orders').spanContext().spanId)
  expect(tenants).toEqual(['acme'])
})

/** `other` writes an event, and prints the first record of the partition. */
async function exchange(other: (broker: string, partition: string) => Promise<{ stdout: string }>) {
  const seen = await subscribeToAll()
  const { partition } = await orders.publish('placed', { at }, { key: 'ada' })
  const { stdout } = await other(cluster.bootstrapServers.join(), `${partition}`)
  const [key, header, value = ''] = stdout.split(' ')
  expect([key, header?.split(',')[0], value.trim()]).toEqual(['ada', 'klamm.event=placed', json])
  await cluster.waitForIdle(orders)
  expect(seen).toMatchObject([0, 1].map(offset => ({ data: { at }, partition, offset })))
}

test.skipIf(!isKcatInstalled)('kcat writes and reads events', async () => {
  const script = `echo '${json}' |
    kcat -P -b $0 -t orders -k ada -H klamm.event=placed -X partitioner=murmur2_random &&
    kcat -C -b $0 -t orders -p $1 -c 1 -f '%k %h %s'`
  await exchange((...args) => execute('sh', ['-c', script, ...args]))
})

test('Python writes and reads events', async () => {
  const env = { ...process.env, ...(await installLibrdkafka()) }
  const script = `import sys
from confluent_kafka import Consumer, Producer, TopicPartition
producer = Producer({'bootstrap.servers': sys.argv[1], 'partitioner': 'murmur2_random'})
producer.produce('orders', '${json}', 'ada', headers={'klamm.event': 'placed'})
producer.flush()
consumer = Consumer({'bootstrap.servers': sys.argv[1], 'group.id': 'python'})
consumer.assign([TopicPartition('orders', int(sys.argv[2]), 0)])
record = consumer.poll()
name, value = record.headers()[0]
print(record.key().decode(), name + '=' + value.decode(), record.value().decode())
consumer.close()`
  await exchange((...args) => execute('python3', ['-c', script, ...args], { env }))
})
