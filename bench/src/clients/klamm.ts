// Klamm's client from the built package. Its producer has the default options, so it is idempotent.

import { createRequire } from 'node:module'
import type * as Client from '@klamm/client'
import { installationOf } from '../against/systems/klamm.ts'
import { type Contestant, Countdown, fetchWaitMs } from './contestant.ts'
import { partitions } from './load.ts'

const { Kafka }: typeof Client = createRequire(`${installationOf('klamm')}/`)('klamm')

export function contestant(brokers: readonly string[]): Contestant {
  const kafka = new Kafka({ brokers })
  return {
    async sender(compression) {
      const producer = kafka.producer({ compression })
      await producer.connect()
      return {
        send: (topic, messages) => producer.send({ topic, messages }),
        close: () => producer.close(),
      }
    },
    async reader(topic, groupId) {
      const consumer = kafka.consumer({ groupId, topics: [topic], maxWaitMs: fetchWaitMs })
      const countdown = new Countdown()
      const running = consumer.run({
        eachBatch: ({ messages }) => {
          for (const { value } of messages) countdown.count(value)
        },
      })
      await consumer.joined()
      return {
        read(count) {
          const done = countdown.start(count)
          for (let partition = 0; partition < partitions; partition++) {
            consumer.seek({ topic, partition, offset: 0 })
          }
          return done
        },
        async close() {
          await consumer.close()
          await running
        },
      }
    },
  }
}
