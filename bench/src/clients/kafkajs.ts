// KafkaJS. It consumes with `eachBatch`, which is faster than `eachMessage`. lz4 is plugged in as
// its documentation describes, with the library that Klamm uses, called synchronously.

import kafkajs, { CompressionTypes, Kafka, logLevel } from 'kafkajs'
import { compressFrameSync, decompressFrameSync } from 'lz4-napi'
import { type Contestant, Countdown, fetchWaitMs } from './contestant.ts'
import { partitions } from './load.ts'

kafkajs.CompressionCodecs[CompressionTypes.LZ4] = () => ({
  compress: async (encoder: { readonly buffer: Buffer }) => compressFrameSync(encoder.buffer),
  decompress: async (bytes: Buffer) => decompressFrameSync(bytes),
})

export function contestant(brokers: readonly string[]): Contestant {
  const kafka = new Kafka({ brokers: [...brokers], logLevel: logLevel.ERROR })
  return {
    async sender(codec) {
      const compression = codec === 'lz4' ? CompressionTypes.LZ4 : CompressionTypes.None
      const producer = kafka.producer()
      await producer.connect()
      return {
        send: (topic, messages) =>
          producer.send({ topic, messages: messages as (typeof messages)[number][], compression }),
        close: () => producer.disconnect(),
      }
    },
    async reader(topic, groupId) {
      const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: fetchWaitMs })
      const countdown = new Countdown()
      const joined = Promise.withResolvers<void>()
      consumer.on(consumer.events.GROUP_JOIN, () => joined.resolve())
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: false })
      await consumer.run({
        autoCommit: false,
        eachBatch: async ({ batch }) => {
          for (const { value } of batch.messages) countdown.count(value)
        },
      })
      await joined.promise
      return {
        read(count) {
          const done = countdown.start(count)
          for (let partition = 0; partition < partitions; partition++) {
            consumer.seek({ topic, partition, offset: '0' })
          }
          return done
        },
        close: () => consumer.disconnect(),
      }
    },
  }
}
