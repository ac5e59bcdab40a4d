// @platformatic/kafka. It cannot seek in an open stream, so each read opens a new one from the
// beginning. `data` events are its fastest way to receive messages.

import { Consumer, ProduceAcks, Producer } from '@platformatic/kafka'
import { type Contestant, Countdown, fetchWaitMs } from './contestant.ts'
import { partitions } from './load.ts'

export function contestant(brokers: readonly string[]): Contestant {
  const common = { clientId: 'bench', bootstrapBrokers: [...brokers] }
  return {
    async sender(compression) {
      const producer = new Producer({ ...common, compression })
      await producer.connectToBrokers()
      return {
        send: (topic, records) => {
          const messages = records.map(({ key, value }) => ({ topic, key, value }))
          return producer.send({ messages, acks: ProduceAcks.ALL })
        },
        close: () => producer.close(),
      }
    },
    async reader(topic, groupId) {
      const consumer = new Consumer({ ...common, groupId, maxWaitTime: fetchWaitMs })
      // Otherwise each stream would join the group again.
      consumer.topics.track(topic)
      const offsets = Array.from({ length: partitions }, (_, partition) => {
        return { topic, partition, offset: 0n }
      })
      let reads = 0
      return {
        async read(count) {
          const countdown = new Countdown()
          const done = countdown.start(count)
          const from = { mode: 'manual', offsets, autocommit: false } as const
          const stream = await consumer.consume({ topics: [topic], ...from })
          stream.on('data', ({ value }) => countdown.count(value))
          const bytes = await done
          // The measured read must include the closing of neither stream.
          const closed = stream.close()
          if (++reads === 1) await closed
          return bytes
        },
        close: () => consumer.close(true),
      }
    },
  }
}
