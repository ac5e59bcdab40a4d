// Writes the contents of the recorded clusters, and reads them back. Uses only the public API, so
// that the same code runs against the release that wrote the data and against every later one.

import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import type { Kafka } from '@klamm/client'
import type { ClusterSpec } from '@klamm/cluster'
import type { ProvisionSpec } from 'klamm/provision'
import { eventually } from '../integration/eventually.ts'

export const users = [
  { name: 'admin', password: 'a secret of admin' },
  { name: 'alice', password: 'a secret of alice' },
] as const

/** The recorded data must not expire, however many years later the test runs. */
const forever = { 'offsets.retention.minutes': 2_000_000_000, 'log.retention.ms': -1 }

const cleaner = { 'log.cleaner.backoff.ms': 100 }

const config = { ...forever, ...cleaner, 'offsets.topic.num.partitions': 2 }

export function clusterSpec(dataDirectory: string, durability: 'fsync' | 'os'): ClusterSpec {
  return {
    dataDirectory,
    durability,
    users: [...users],
    logLevel: 'error',
    config: { ...config, 'super.users': 'User:admin' },
  }
}

export function provisionSpec(port: number): ProvisionSpec {
  const everything = (resourceType: 'topic' | 'group' | 'cluster', resourceName: string) =>
    ({ principal: 'User:admin', operation: 'all', resourceType, resourceName }) as const
  return {
    name: 'lab',
    network: { subnets: { a: '127.0.1.0/24', b: '127.0.2.0/24', c: '127.0.3.0/24' } },
    brokerType: 'small',
    storage: { size: '1GiB', autoExpand: { targetUtilization: 60, maximum: '10GiB' } },
    access: { listeners: [{ protocol: 'SASL_PLAINTEXT', port }] },
    config,
    topics: [{ name: 'declared', partitions: 2, config: { 'max.message.bytes': 500_000 } }],
    users: [...users],
    acls: [
      everything('topic', '*'),
      everything('group', '*'),
      everything('cluster', 'kafka-cluster'),
    ],
  }
}

export async function fill(kafka: Kafka): Promise<void> {
  await using admin = kafka.admin()
  await admin.createTopics({
    topics: [
      { topic: 'orders', numPartitions: 3 },
      { topic: 'prices', numPartitions: 1, configs: compacted },
      { topic: 'deleted', numPartitions: 1 },
    ],
  })
  await sendOrders(kafka)
  await admin.deleteTopics({ topics: ['deleted'] })
  await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 2, offset: 3 }] })
  const partitions = [0, 1, 2].map(partition => {
    return { partition, offset: 4 + partition, metadata: `note ${partition}` }
  })
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions })
  await admin.createAcls([
    { principal: 'User:alice', operation: 'read', ...topics('ord') },
    { principal: 'User:alice', operation: 'all', permission: 'deny', ...topics('pri') },
  ])
  await admin.alterQuotas({
    quotas: [
      { entity: { user: 'alice' }, limits: { producer_byte_rate: 1_000_000 } },
      { entity: { clientId: null }, limits: { consumer_byte_rate: 50_000_000 } },
    ],
  })
  await sendAndCompactPrices(kafka)
}

const compacted = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': 10_000_000_000_000,
  'min.cleanable.dirty.ratio': 0.01,
  'segment.ms': 1,
}

function topics(prefix: string) {
  return { resourceType: 'topic', resourceName: prefix, patternType: 'prefixed' } as const
}

async function sendOrders(kafka: Kafka): Promise<void> {
  for (const compression of ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const) {
    await using producer = kafka.producer({ compression })
    const messages = [0, 0, 1, 1, 2, 2].map((partition, i) => ({
      partition,
      key: i % 2 === 0 ? `${compression}-${i}` : null,
      value: i === 1 ? Buffer.alloc(40_000, compression) : Buffer.from([0xff, 0, i]),
      headers: { codec: compression },
    }))
    await producer.send({ topic: 'orders', messages })
    await producer.send({ topic: 'deleted', messages: [{ value: 'gone' }] })
  }
}

async function sendAndCompactPrices(kafka: Kafka): Promise<void> {
  await using producer = kafka.producer()
  const timestamp = Date.now() - 60_000
  const prices = [
    ['a', '1'],
    ['b', '1'],
    ['c', '1'],
    ['a', '2'],
    ['c', null],
    ['d', '1'],
  ] as const
  for (const [key, value] of prices) {
    await producer.send({ topic: 'prices', messages: [{ key, value, timestamp }] })
  }
  await using admin = kafka.admin()
  await admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs: cleaner }] })
  await eventually(async () => {
    if ((await recordsOf(kafka, 'prices')).length !== 4) return undefined
    // Wait for every replica to be compacted, because any of them may be the leader when the data
    // is reopened.
    const partitions = [{ topic: 'prices', partition: 0 }]
    const brokers = await admin.describeLogDirs({ partitions })
    const sizes = brokers.map(({ logDirs }) => logDirs[0]?.replicas[0]?.sizeBytes)
    return new Set(sizes).size === 1 || undefined
  }, 'compaction of every replica of prices')
}

/** Everything that the cluster stores, as plain JSON. */
export async function contentsOf(kafka: Kafka): Promise<unknown> {
  await using admin = kafka.admin()
  const names = (await admin.listTopics()).filter(name => !name.startsWith('__')).sort()
  const resources = [
    { type: 'broker', name: '' } as const,
    ...names.map(name => ({ type: 'topic', name }) as const),
  ]
  const configs = (await admin.describeConfigs({ resources })).flatMap(({ name, configs }) =>
    [...configs.values()]
      .filter(({ source }) => source === (name === '' ? 'dynamic-default-broker' : 'topic'))
      .map(entry => `${name} ${entry.name}=${entry.value}`),
  )
  const stored: Record<string, unknown> = {}
  for (const { topic, topicId, partitions } of await admin.describeTopics(names)) {
    stored[topic] = {
      topicId,
      replicas: partitions.map(({ replicas }) => `${replicas}`),
      offsets: (await admin.fetchTopicOffsets(topic)).map(({ low, high }) => `${low} to ${high}`),
      records: await recordsOf(kafka, topic),
    }
  }
  const committed = (await admin.fetchOffsets({ groupId: 'billing' })).flatMap(each =>
    each.partitions.map(at => `${each.topic}-${at.partition} ${at.offset} ${at.metadata}`),
  )
  return {
    clusterId: (await admin.describeCluster()).clusterId,
    topics: stored,
    configs: configs.sort(),
    groups: (await admin.listGroups()).map(({ groupId }) => groupId),
    committed: committed.sort(),
    users: (await admin.describeScramUsers())
      .flatMap(({ user, credentials }) => credentials.map(each => `${user} ${each.mechanism}`))
      .sort(),
    acls: (await admin.describeAcls())
      .map(acl => {
        const { principal, permission, operation, resourceType, patternType } = acl
        return `${[principal, permission, operation, resourceType, patternType]} ${acl.resourceName}`
      })
      .sort(),
    quotas: (await admin.describeQuotas())
      .map(({ entity, limits }) => `${Object.entries(entity)} ${Object.entries(limits)}`)
      .sort(),
  }
}

export async function recordsOf(kafka: Kafka, topic: string): Promise<string[]> {
  const records: string[] = []
  const consumer = kafka.consumer({ topics: [topic], partitions: 'all', fromBeginning: true })
  const running = consumer.run({
    eachMessage: ({ partition, offset, timestamp, key, value, headers }) => {
      const hash = value && createHash('sha256').update(value).digest('hex').slice(0, 12)
      const place = `${partition}@${`${offset}`.padStart(2, '0')}`
      records.push(`${place} ${timestamp} key ${key} value ${hash} headers ${[...headers]}`)
    },
  })
  await Promise.race([running, consumer.caughtUp()])
  await consumer.close()
  await running
  return records.sort()
}
