// @klamm/client with default options: idempotent, and consuming one message at a time.

import { Kafka } from '@klamm/client'
import { type Contestant, Countdown } from './contestant.ts'
import { partitions } from './load.ts'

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
    async reader(topic) {
      const consumer = kafka.consumer({ groupId: `klamm-${topic}`, topics: [topic] })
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
