// Consumers that get nowhere although no request fails.

import { SimLogger } from '@klamm/sim'
import { Kafka } from 'klamm/kafkajs'
import { expect, test, vi } from 'vitest'
import { onStore } from '../queue/world.ts'

test(
  'a pattern that matches no topic is logged',
  onStore(async (kafka, { clock }) => {
    await kafka.admin().createTopics({ topics: [{ topic: 'orders' }] })
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    for (const [i, pattern] of [/^ordres/, /^orders/].entries())
      void kafka.consumer({ groupId: `${i}`, topics: [pattern] }).run({ eachMessage() {} })
    await clock.sleep(5_000)
    expect(warn.mock.calls).toEqual([[expect.stringContaining('no topic matches /^ordres/')]])
  }),
)

test(
  'a KafkaJS handler that hangs is logged, unless it calls heartbeat',
  onStore(async (kafka, { clock }) => {
    await kafka.admin().createTopics({ topics: [{ topic: 't', numPartitions: 2 }] })
    const messages = [0, 1].map(partition => ({ partition, value: 'v' }))
    await kafka.producer().send({ topic: 't', messages })
    const lines: string[] = []
    const { brokers, env: { log: _log, ...env } = {} } = kafka.origin().options
    const consumer = new Kafka({
      brokers: [brokers].flat(),
      env,
      logLevel: 2,
      logCreator: () => entry => void lines.push(entry.log.message),
    }).consumer({ groupId: 'g' })
    await consumer.connect()
    await consumer.subscribe({ topic: 't', fromBeginning: true })
    await consumer.run({
      partitionsConsumedConcurrently: 2,
      async eachMessage({ partition, heartbeat }) {
        await clock.sleep(20_000)
        if (partition === 0) await heartbeat()
        await clock.sleep(45_000)
      },
    })
    await clock.sleep(70_000)
    await consumer.disconnect()
    expect(lines).toEqual([expect.stringContaining('a handler has blocked t-1 for over 60 s')])
  }),
)
