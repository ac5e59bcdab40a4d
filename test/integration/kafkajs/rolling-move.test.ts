// "Moving from KafkaJS" of docs/streams/consumer.md, under load.

import { setTimeout as sleep } from 'node:timers/promises'
import type { ConsumerOptions } from '@klamm/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

const [topic, groupId, partitionCount] = ['orders', 'billing', 6]

test('a group moves from KafkaJS one instance at a time, and skips no message', async () => {
  await using cluster = await testCluster({ zones: 1, durability: 'memory' })
  await using stack = new AsyncDisposableStack()
  const kafka = cluster.client()
  const [admin, producer] = [stack.use(kafka.admin()), stack.use(kafka.producer())]
  await admin.createTopics({ topics: [{ topic, numPartitions: partitionCount }] })
  const offsets = Array.from({ length: partitionCount }, (): number[] => [])
  const failures: unknown[] = []
  const memberOf = (close: () => Promise<void>) => {
    stack.defer(close)
    return { close, count: 0 }
  }

  async function startOld() {
    const client = new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
    const consumer = client.consumer({ groupId, heartbeatInterval: 200, maxWaitTimeInMs: 100 })
    const member = memberOf(() => consumer.disconnect())
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      async eachMessage({ partition, message }) {
        offsets[partition]!.push(Number(message.offset))
        member.count += 1
      },
    })
    return member
  }

  function startNew(options: ConsumerOptions) {
    const consumer = kafka.consumer({ groupId, topics: [topic], fromBeginning: true, ...options })
    const member = memberOf(() => consumer.close())
    const running = consumer.run({
      eachMessage({ partition, offset }) {
        offsets[partition]!.push(offset)
        member.count += 1
      },
    })
    running.catch(error => failures.push(error))
    return member
  }

  let [rounds, isSending] = [0, true]
  const sending = (async () => {
    const messages = offsets.map((_, partition) => ({ partition, value: 'x' }))
    for (; isSending; rounds++) await Promise.all([producer.send({ topic, messages }), sleep(10)])
  })()
  const stopSending = (): Promise<void> => {
    isSending = false
    return sending
  }
  stack.defer(stopSending)
  const members = await Promise.all([startOld(), startOld(), startOld()])
  const allWork = async (): Promise<void> => {
    for (const member of members) member.count = 0
    const state = () => [failures, members.every(({ count }) => count > 0)]
    await expect.poll(state, { timeout: 60_000 }).toEqual([[], true])
  }
  await allWork()
  const both = ['cooperative-sticky', 'RoundRobinAssigner'] as const
  for (const options of [{ assignors: both }, {}]) {
    for (const [i, old] of members.entries()) {
      members[i] = startNew(options)
      await allWork()
      await old.close()
    }
  }
  await allWork()
  await stopSending()
  const all = Array.from({ length: rounds }, (_, offset) => offset)
  await expect
    .poll(() => offsets.map(each => each.at(-1)), { timeout: 60_000 })
    .toEqual(offsets.map(() => rounds - 1))
  // KafkaJS may repeat the batch that a rebalance interrupts.
  expect(offsets.map(each => [...new Set(each)])).toEqual(offsets.map(() => all))
  expect(await admin.describeGroups([groupId])).toMatchObject([{ protocol: 'cooperative-sticky' }])
}, 180_000)
