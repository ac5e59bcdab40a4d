// A producer with acks 0 gets no responses, so it must not send faster than its connection can
// write, or close the connection while data is still unsent.

import { Kafka } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { startInMode } from '../test-cluster.ts'

test.each(['none', 'zstd'] as const)(
  'close() loses no record: compression %s',
  async compression => {
    await using cluster = await startCluster({ mode: 'inline', zones: 1 })
    await cluster.ready()
    await using admin = cluster.client().admin()
    await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
    const producer = new Kafka({ brokers: cluster.bootstrapServers }).producer({
      acks: 0,
      compression,
    })
    const messages = Array.from({ length: 800 }, () => ({ value: Buffer.alloc(1_000) }))
    for (let i = 0; i < 25; i++) await producer.send({ topic: 't', messages })
    await producer.close()
    await expect
      .poll(async () => (await admin.fetchTopicOffsets('t'))[0]?.high, { timeout: 20_000 })
      .toBe(20_000)
  },
)

test('send() waits while the broker does not read', async () => {
  await using cluster = await startInMode({ mode: 'process', zones: 1 })
  await cluster.ready()
  const kafka = new Kafka({ brokers: cluster.bootstrapServers })
  await using producer = kafka.producer({ acks: 0 })
  await using admin = kafka.admin()
  await admin.createTopics({ topics: [{ topic: 't', numPartitions: 1 }] })
  const record = { topic: 't', messages: [{ value: Buffer.alloc(500_000) }] }
  await producer.send(record)
  cluster.pause(1)
  // 100 MB: more than the buffers of the two sockets hold.
  const sendAll = async (signal: AbortSignal) => {
    for (let i = 0; i < 200; i++) await producer.send(record, { signal })
  }
  const outcome = await sendAll(AbortSignal.timeout(1_500)).catch(error => error.code)
  cluster.resume(1)
  expect(outcome).toBe('ERR_ABORTED')
  await producer.send(record)
})
