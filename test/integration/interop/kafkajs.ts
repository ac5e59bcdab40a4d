// KafkaJS as a client of the interop suite.

import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import kafkajs, { type KafkaMessage, type Message } from 'kafkajs'
import { compressFrameSync, decompressFrameSync } from 'lz4-napi'
import { compressSync, uncompressSync } from 'snappy'
import { eventually } from '../eventually.ts'
import {
  heartbeatIntervalMs as heartbeatInterval,
  type InteropClient,
  maxWaitMs as maxWaitTimeInMs,
  type Seen,
  type Sent,
  sessionTimeoutMs as sessionTimeout,
} from './client.ts'
import { joinElsewhere } from './mortal.ts'

const { CompressionTypes, CompressionCodecs, Kafka, logLevel } = kafkajs

type Codec = (bytes: Buffer) => unknown

function codec(compress: Codec, decompress: Codec) {
  return () => ({
    compress: async ({ buffer }: { buffer: Buffer }) => compress(buffer),
    decompress: async (buffer: Buffer) => decompress(buffer),
  })
}
CompressionCodecs[CompressionTypes.Snappy] = codec(compressSync, bytes => uncompressSync(bytes))
CompressionCodecs[CompressionTypes.LZ4] = codec(compressFrameSync, decompressFrameSync)
CompressionCodecs[CompressionTypes.ZSTD] = codec(zstdCompressSync, zstdDecompressSync)

const codecs = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const
const topicResource = 2
let readCount = 0

export function openKafkaJs(brokers: readonly string[]): InteropClient {
  const kafka = new Kafka({
    clientId: 'interop-kafkajs',
    brokers: [...brokers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 10, initialRetryTime: 50 },
  })
  const withAdmin = async <T>(use: (admin: kafkajs.Admin) => Promise<T>): Promise<T> => {
    const admin = kafka.admin()
    await admin.connect()
    try {
      return await use(admin)
    } finally {
      await admin.disconnect()
    }
  }
  return {
    name: 'kafkajs',
    assignors: ['RoundRobinAssigner'],
    setsTimestamps: true,
    readsCommitted: true,

    async send(topic, batches, { compression = 'none', isIdempotent: idempotent = false }) {
      const producer = kafka.producer({ idempotent, maxInFlightRequests: 1 })
      await producer.connect()
      for (const batch of batches) {
        const messages = batch.map(messageOf)
        await producer.send({ topic, messages, acks: -1, compression: codecs[compression] })
      }
      await producer.disconnect()
    },

    async read(
      topic,
      count,
      { from = { offset: 0 }, isUncommitted: readUncommitted = false } = {},
    ) {
      const groupId = `${topic}-kafkajs-${readCount++}`
      const consumer = kafka.consumer({ groupId, maxWaitTimeInMs, readUncommitted })
      const seen: Seen[] = []
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      let offset = 'offset' in from ? `${from.offset}` : undefined
      if ('timestamp' in from) {
        const found = await withAdmin(a => a.fetchTopicOffsetsByTimestamp(topic, from.timestamp))
        offset = found[0]?.offset
      }
      // After a rejoin KafkaJS resumes from its committed offset, so seek again.
      consumer.on('consumer.group_join', () => {
        seen.length = 0
        consumer.seek({ topic, partition: 0, offset: offset ?? '0' })
      })
      await consumer.run({
        eachMessage: async ({ partition, message }) => {
          seen.push(seenOf(partition, message))
        },
      })
      await eventually(
        async () => seen.length >= count || undefined,
        `${count} records of ${topic}`,
      )
      await consumer.disconnect()
      return seen
    },

    async join(groupId, topic) {
      const options = { groupId, maxWaitTimeInMs, sessionTimeout, heartbeatInterval }
      const consumer = kafka.consumer(options)
      const seen: Seen[] = []
      let owned: readonly number[] = []
      consumer.on('consumer.group_join', ({ payload }) => {
        owned = payload.memberAssignment[topic] ?? []
      })
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ partition, message }) => {
          seen.push(seenOf(partition, message))
        },
      })
      return { seen, owned: () => owned, leave: () => consumer.disconnect() }
    },

    joinMortal: (...place) => joinElsewhere('kafkajs', brokers, ...place),

    topics: () => withAdmin(admin => admin.listTopics()),

    admin: {
      async createTopic(topic, numPartitions) {
        // With waitForLeaders, KafkaJS would query a broker that may not know the topic yet, and
        // fail.
        const request = { topics: [{ topic, numPartitions }], waitForLeaders: false }
        await withAdmin(admin => admin.createTopics(request))
      },
      deleteTopic: topic => withAdmin(admin => admin.deleteTopics({ topics: [topic] })),
      async partitions(topic) {
        const { topics } = await withAdmin(admin => admin.fetchTopicMetadata())
        return topics.find(({ name }) => name === topic)?.partitions.length
      },
      async grow(topic, count) {
        await withAdmin(admin => admin.createPartitions({ topicPartitions: [{ topic, count }] }))
      },
      async setConfig(topic, name, value) {
        const resource = { type: topicResource, name: topic, configEntries: [{ name, value }] }
        const resources = [resource]
        await withAdmin(admin => admin.alterConfigs({ validateOnly: false, resources }))
      },
      async config(topic, name) {
        const resources = [{ type: topicResource, name: topic, configNames: [name] }]
        const found = await withAdmin(admin =>
          admin.describeConfigs({ resources, includeSynonyms: false }),
        )
        return found.resources[0]?.configEntries[0]?.configValue
      },
      async groups() {
        return (await withAdmin(admin => admin.listGroups())).groups.map(({ groupId }) => groupId)
      },
      async describeGroup(groupId) {
        const [group] = (await withAdmin(admin => admin.describeGroups([groupId]))).groups
        return [group?.state ?? '', group?.members.length ?? 0]
      },
      async deleteGroup(groupId) {
        await withAdmin(admin => admin.deleteGroups([groupId]))
      },
    },
  }
}

function messageOf({ key, value, headers, timestamp }: Sent): Message {
  const byName: Record<string, string[]> = {}
  for (const [name, each] of headers) byName[name] = [...(byName[name] ?? []), each]
  return { key, value, headers: byName, timestamp: `${timestamp}`, partition: 0 }
}

function seenOf(partition: number, message: KafkaMessage): Seen {
  const headers = Object.entries(message.headers ?? {}).flatMap(([name, values]) =>
    [values].flat().map(value => [name, `${value}`] as const),
  )
  const { key, value, offset, timestamp } = message
  return {
    partition,
    offset: Number(offset),
    key: key?.toString() ?? null,
    value: value?.toString() ?? null,
    headers,
    timestamp: Number(timestamp),
  }
}
