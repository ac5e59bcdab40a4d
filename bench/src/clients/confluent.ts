// @confluentinc/kafka-javascript, through its API with promises.

import { loadConfluent } from './confluent-package.ts'
import { type Contestant, Countdown, fetchWaitMs } from './contestant.ts'
import { type BenchRecord, partitions } from './load.ts'

interface Connection {
  connect(): Promise<void>
  disconnect(): Promise<void>
}

interface Producer extends Connection {
  send(records: { topic: string; messages: readonly BenchRecord[] }): Promise<unknown>
}

interface Consumer extends Connection {
  subscribe(subscription: { topic: string }): Promise<void>
  run(handlers: { eachBatch(given: { batch: { messages: BenchRecord[] } }): void }): Promise<void>
  seek(position: { topic: string; partition: number; offset: string }): void
}

interface Kafka {
  producer(config: object): Producer
  consumer(config: object): Consumer
}

const { KafkaJS } = loadConfluent<{ KafkaJS: { Kafka: new (config: object) => Kafka } }>()

export function contestant(brokers: readonly string[]): Contestant {
  const kafka = new KafkaJS.Kafka({ 'bootstrap.servers': brokers.join(','), log_level: 3 })
  return {
    async sender(codec) {
      const producer = kafka.producer({
        'compression.codec': codec,
        // The default of 5 ms delays every awaited send, and is no faster for large ones.
        'linger.ms': 0,
      })
      await producer.connect()
      return {
        send: (topic, messages) => producer.send({ topic, messages }),
        close: () => producer.disconnect(),
      }
    },
    async reader(topic, groupId) {
      const consumer = kafka.consumer({
        'group.id': groupId,
        'auto.offset.reset': 'earliest',
        'enable.auto.commit': false,
        'fetch.wait.max.ms': fetchWaitMs,
        // By default it pauses for a second when its buffer is full, and a batch has 32 records.
        'fetch.queue.backoff.ms': fetchWaitMs,
        'js.consumer.max.batch.size': -1,
      })
      const countdown = new Countdown()
      await consumer.connect()
      await consumer.subscribe({ topic })
      let isRunning = false
      return {
        async read(count) {
          const done = countdown.start(count)
          if (isRunning) {
            for (let partition = 0; partition < partitions; partition++) {
              consumer.seek({ topic, partition, offset: '0' })
            }
            return done
          }
          isRunning = true
          await consumer.run({
            eachBatch: ({ batch }) => {
              for (const { value } of batch.messages) countdown.count(value)
            },
          })
          return done
        },
        close: () => consumer.disconnect(),
      }
    },
  }
}
