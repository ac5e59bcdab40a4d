// @platformatic/kafka as a client of the interop suite.

import {
  Admin,
  Consumer,
  cooperativeStickyAssigner,
  type Message,
  Producer,
  roundRobinAssigner,
} from '@platformatic/kafka'
import {
  heartbeatIntervalMs as heartbeatInterval,
  type InteropClient,
  kip848,
  maxWaitMs as maxWaitTime,
  type Seen,
  sessionTimeoutMs as sessionTimeout,
} from './client.ts'
import { joinElsewhere } from './mortal.ts'

const assigners = {
  roundrobin: roundRobinAssigner,
  'cooperative-sticky': cooperativeStickyAssigner,
}
const topicResource = 2 as const
let readCount = 0

export function openPlatformatic(brokers: readonly string[]): InteropClient {
  const base = {
    clientId: 'interop-platformatic',
    bootstrapBrokers: [...brokers],
    retries: 100,
    retryDelay: 100,
  }
  const withAdmin = async <T>(use: (admin: Admin) => Promise<T>): Promise<T> => {
    const admin = new Admin(base)
    try {
      return await use(admin)
    } finally {
      await admin.close()
    }
  }
  return {
    name: 'platformatic',
    assignors: [...Object.keys(assigners), kip848],
    setsTimestamps: true,
    // If a fetch contains several aborted transactions of one producer, this client filters out
    // only the last one.
    readsCommitted: false,

    async send(topic, batches, { compression = 'none', isIdempotent: idempotent = false }) {
      const producer = new Producer({ ...base, idempotent, acks: -1, autocreateTopics: true })
      for (const batch of batches) {
        const messages = batch.map(({ key, value, headers, timestamp }) => ({
          topic,
          partition: 0,
          ...(key === null ? {} : { key: Buffer.from(key) }),
          ...(value === null ? {} : { value: Buffer.from(value) }),
          // Buffer keys are compared by identity, so the map can hold the same header name twice.
          headers: new Map(headers.map(([name, each]) => [Buffer.from(name), Buffer.from(each)])),
          timestamp: BigInt(timestamp),
        }))
        await producer.send({ messages, compression })
      }
      await producer.close()
    },

    async read(topic, count, { from = { offset: 0 }, isUncommitted = false } = {}) {
      const consumer = new Consumer({ ...base, groupId: `${topic}-platformatic-${readCount++}` })
      let offset = 'offset' in from ? BigInt(from.offset) : 0n
      if ('timestamp' in from) {
        const found = await consumer.listOffsets({
          topics: [topic],
          timestamp: BigInt(from.timestamp),
        })
        offset = found.get(topic)?.[0] ?? 0n
      }
      const stream = await consumer.consume({
        topics: [topic],
        mode: 'manual',
        offsets: [{ topic, partition: 0, offset }],
        isolationLevel: isUncommitted ? 0 : 1,
        autocommit: false,
        maxWaitTime,
      })
      const seen: Seen[] = []
      for await (const message of stream) {
        seen.push(seenOf(message))
        if (seen.length === count) break
      }
      await consumer.close(true)
      return seen
    },

    async join(groupId, topic, assignor) {
      const classic = {
        protocols: [{ name: assignor, version: 1 }],
        partitionAssigner: assigners[assignor as keyof typeof assigners],
        sessionTimeout,
        heartbeatInterval,
        rebalanceTimeout: 10_000,
      }
      const consumer = new Consumer({
        ...base,
        groupId,
        ...(assignor === kip848 ? { groupProtocol: 'consumer' } : classic),
      })
      const stream = await consumer.consume({
        topics: [topic],
        mode: 'committed',
        fallbackMode: 'earliest',
        maxWaitTime,
      })
      const seen: Seen[] = []
      stream.on('data', message => void seen.push(seenOf(message)))
      return {
        seen,
        owned: () => (consumer.assignments ?? []).flatMap(({ partitions }) => partitions),
        leave: () => consumer.close(true),
      }
    },

    joinMortal: (...place) => joinElsewhere('platformatic', brokers, ...place),

    topics: () => withAdmin(admin => admin.listTopics()),

    admin: {
      async createTopic(topic, partitions) {
        await withAdmin(admin => admin.createTopics({ topics: [topic], partitions, replicas: -1 }))
      },
      deleteTopic: topic => withAdmin(admin => admin.deleteTopics({ topics: [topic] })),
      async partitions(topic) {
        const { topics } = await withAdmin(admin => admin.metadata({ topics: [topic] }))
        return topics.get(topic)?.partitionsCount
      },
      async grow(name, count) {
        await withAdmin(admin => admin.createPartitions({ topics: [{ name, count }] }))
      },
      async setConfig(resourceName, name, value) {
        const configs = [{ name, value, configOperation: 0 as const }]
        const resources = [{ resourceType: topicResource, resourceName, configs }]
        await withAdmin(admin => admin.incrementalAlterConfigs({ resources }))
      },
      async config(resourceName, name) {
        const resource = { resourceType: topicResource, resourceName, configurationKeys: [name] }
        const [found] = await withAdmin(a => a.describeConfigs({ resources: [resource] }))
        return found?.configs[0]?.value
      },
      groups: async () => [...(await withAdmin(admin => admin.listGroups())).keys()],
      async describeGroup(groupId) {
        const groups = await withAdmin(admin => admin.describeGroups({ groups: [groupId] }))
        const group = groups.get(groupId)
        return [group?.state ?? '', group?.members.size ?? 0]
      },
      deleteGroup: groupId => withAdmin(admin => admin.deleteGroups({ groups: [groupId] })),
    },
  }
}

function seenOf(message: Message): Seen {
  const { partition, offset, key, value, headers, timestamp } = message
  return {
    partition,
    offset: Number(offset),
    key: key?.toString() ?? null,
    value: value?.toString() ?? null,
    headers: [...headers].map(([name, each]) => [`${name}`, `${each}`] as const),
    timestamp: Number(timestamp),
  }
}
