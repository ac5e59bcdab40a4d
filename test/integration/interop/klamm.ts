// @klamm/client as a client of the interop suite.

import { type Admin, Kafka, type Message, string } from '@klamm/client'
import {
  heartbeatIntervalMs,
  type InteropClient,
  kip848,
  maxWaitMs,
  type Seen,
  sessionTimeoutMs,
} from './client.ts'
import { joinElsewhere } from './mortal.ts'

const text = { key: string(), value: string() }

export function openKlamm(brokers: readonly string[]): InteropClient {
  const kafka = new Kafka({ clientId: 'interop-klamm', brokers })
  const withAdmin = async <T>(use: (admin: Admin) => Promise<T>): Promise<T> => {
    await using admin = kafka.admin()
    return await use(admin)
  }
  return {
    name: 'klamm',
    assignors: [
      'cooperative-sticky',
      'sticky',
      'range',
      'roundrobin',
      'RoundRobinAssigner',
      kip848,
    ],
    setsTimestamps: true,
    readsCommitted: true,

    async send(topic, batches, { compression, isIdempotent = false }) {
      await using producer = kafka.producer({ compression, idempotent: isIdempotent })
      const sends = batches.map(batch => {
        const messages = batch.map(record => ({ ...record, partition: 0 }))
        return producer.send({ topic, messages })
      })
      await Promise.all(sends)
    },

    async read(topic, count, { from = { offset: 0 }, isUncommitted = false } = {}) {
      const isolationLevel = isUncommitted ? 'read_uncommitted' : 'read_committed'
      const partition = { topic, partition: 0 }
      const options = { partitions: [partition], isolationLevel, maxWaitMs, ...text } as const
      await using consumer = kafka.consumer(options)
      consumer.seek({ ...partition, ...from })
      const seen: Seen[] = []
      for await (const message of consumer.messages()) {
        seen.push(seenOf(message))
        if (seen.length === count) break
      }
      return seen
    },

    async join(groupId, topic, assignor) {
      const classic = { assignors: [assignor as 'range'], sessionTimeoutMs, heartbeatIntervalMs }
      const consumer = kafka.consumer({
        groupId,
        topics: [topic],
        fromBeginning: true,
        ...(assignor === kip848 ? { groupProtocol: 'consumer' } : classic),
        maxWaitMs,
        ...text,
      })
      const seen: Seen[] = []
      const run = consumer.run({ eachMessage: message => void seen.push(seenOf(message)) })
      await consumer.joined()
      return {
        seen,
        owned: () => consumer.assignment().map(({ partition }) => partition),
        async leave() {
          await consumer.close()
          await run
        },
      }
    },

    joinMortal: (...place) => joinElsewhere('klamm', brokers, ...place),

    topics: () => withAdmin(admin => admin.listTopics()),

    admin: {
      async createTopic(topic, numPartitions) {
        await withAdmin(admin => admin.createTopics({ topics: [{ topic, numPartitions }] }))
      },
      async deleteTopic(topic) {
        await withAdmin(admin => admin.deleteTopics({ topics: [topic] }))
      },
      async partitions(topic) {
        return (await withAdmin(admin => admin.describeTopics([topic])))[0]?.partitions.length
      },
      async grow(topic, count) {
        await withAdmin(admin => admin.createPartitions({ topicPartitions: [{ topic, count }] }))
      },
      async setConfig(name, config, value) {
        const resource = { type: 'topic', name, configs: { [config]: value } } as const
        await withAdmin(admin => admin.alterConfigs({ resources: [resource] }))
      },
      async config(name, config) {
        const resource = { type: 'topic', name } as const
        const [found] = await withAdmin(a => a.describeConfigs({ resources: [resource] }))
        return found?.configs.get(config)?.value
      },
      async groups() {
        return (await withAdmin(admin => admin.listGroups())).map(({ groupId }) => groupId)
      },
      async describeGroup(groupId) {
        const [group] = await withAdmin(admin => admin.describeGroups([groupId]))
        return [group?.state ?? '', group?.members.length ?? 0]
      },
      async deleteGroup(groupId) {
        await withAdmin(admin => admin.deleteGroups([groupId]))
      },
    },
  }
}

function seenOf(message: Message<string, string>): Seen {
  const { partition, offset, key, value, headers, timestamp } = message
  const pairs = [...headers].map(([name, bytes]) => [name, `${bytes}`] as const)
  return { partition, offset, key, value, headers: pairs, timestamp }
}
