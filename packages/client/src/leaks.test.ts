// Checks that closing a client in any state leaks no timer, connection or listener.

import { ApiVersions, JoinGroup } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from './consumer/testing/consumer-bench.ts'
import { Kafka } from './kafka.ts'
import { countListeners } from './testing/count-listeners.ts'

interface Closable {
  close(options?: { readonly timeoutMs?: number }): Promise<void>
}

/** An opened client, and a function that keeps it busy until it is closed. */
interface Opened {
  readonly client: Closable
  use(signal: AbortSignal): Promise<unknown>
}

const kinds: Readonly<Record<string, (kafka: Kafka) => Opened>> = {
  producer(kafka) {
    const client = kafka.producer()
    const messages = [{ value: 'a' }, { value: 'b' }]
    return { client, use: signal => client.send({ topic: 't', messages }, { signal }) }
  },
  'group consumer': kafka => {
    const client = kafka.consumer({ groupId: 'g', topics: ['t'], fromBeginning: true })
    return { client, use: signal => client.run({ eachMessage: () => {}, signal }) }
  },
  'standalone consumer': kafka => {
    const partitions = [{ topic: 't', partition: 0 }]
    const client = kafka.consumer({ partitions, fromBeginning: true })
    return { client, use: signal => client.messages({ signal }).next() }
  },
  admin(kafka) {
    const client = kafka.admin()
    return { client, use: signal => client.fetchTopicOffsets('t', { signal }) }
  },
}

/** The conditions of the cluster at the time the client is closed. */
const states: Readonly<Record<string, (bench: ConsumerBench) => void>> = {
  working: () => {},
  'connecting, without a response': ({ cluster }) => cluster.on(ApiVersions, () => 'drop'),
  'joining, without a response': ({ cluster }) => cluster.on(JoinGroup, () => 'drop'),
  'refused by all brokers': ({ cluster }) => {
    for (const id of [1, 2, 3]) cluster.kill(id, { keepLeaders: true })
  },
  'without any brokers': ({ cluster }) => {
    for (const id of [1, 2, 3]) cluster.vanish(id, { keepLeaders: true })
  },
}

async function expectNothingLeft({ cluster }: ConsumerBench, listeners: () => number) {
  expect({ timers: cluster.pendingTimers, listeners: listeners() }).toEqual({
    timers: 0,
    listeners: 0,
  })
  // Brokers see a close a moment later.
  await cluster.run(1_000)
  expect(cluster.openConnections).toBe(0)
  expect(cluster.pendingTimers).toBe(0)
}

for (const [kind, open] of Object.entries(kinds)) {
  test(`${kind}: leaks nothing if it was never used`, async () => {
    await using bench = new ConsumerBench({ topics: { t: 1 } })
    const { signal } = new AbortController()
    const listeners = countListeners(signal)
    const { client } = open(new Kafka(bench.cluster.options({ signal })))
    await bench.cluster.settle(client.close())
    await expectNothingLeft(bench, listeners)
  })

  for (const [state, arrange] of Object.entries(states)) {
    for (const when of ['before', 'while'] as const) {
      test(`${kind}: leaks nothing (${state}, ${when} it was used)`, async () => {
        await using bench = new ConsumerBench({ topics: { t: 1 } })
        const { cluster } = bench
        bench.produce(0, ['a'])
        const { signal } = new AbortController()
        const listeners = countListeners(signal)
        const { client, use } = open(new Kafka(cluster.options({ signal })))
        if (when === 'before') arrange(bench)
        // Other tests cover the result of the call.
        const used = use(signal).catch(() => {})
        await cluster.run(2_000)
        if (when === 'while') arrange(bench)
        await cluster.run(2_000)
        await cluster.settle(client.close({ timeoutMs: 500 }))
        await cluster.settle(used)
        await expectNothingLeft(bench, listeners)
      })
    }
  }
}

test('the abort signal of a Kafka instance closes all its clients without leaks', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const abort = new AbortController()
  const listeners = countListeners(abort.signal)
  const kafka = new Kafka(cluster.options({ signal: abort.signal }))
  const used = Object.values(kinds).map(open => {
    return open(kafka)
      .use(new AbortController().signal)
      .catch(() => {})
  })
  await cluster.run(2_000)
  abort.abort()
  await cluster.settle(Promise.all(used))
  await cluster.run(1_000)
  await expectNothingLeft(bench, listeners)
})
