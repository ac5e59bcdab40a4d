// Compares the admin client of `@klamm/client/kafkajs` with that of KafkaJS. The same programs must
// get the same results.

import * as ours from '@klamm/client/kafkajs'
import type { Cluster } from '@klamm/cluster'
import theirs from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'
import { maxWaitTimeInMs, programsOn, timestamp } from './kafkajs-programs.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster()
})

afterAll(() => cluster?.close())

const { kafkaOf, newTopic, same, fill } = programsOn(() => cluster)

test('admin calls return the same results as in KafkaJS', async () => {
  const answers = await same('admin', 2, async (library, topic) => {
    await fill(library, topic, 5)
    const admin = kafkaOf(library).admin()
    await admin.connect()
    const byId = <T extends { partition: number }>(list: T[]) =>
      list.sort((a, b) => a.partition - b.partition)
    const other = `${topic}-other`
    const create = (numPartitions: number) =>
      admin.createTopics({
        topics: [
          { topic: other, numPartitions, configEntries: [{ name: 'retention.ms', value: '1000' }] },
        ],
      })
    const created = [await create(2), await create(2)]
    const failed = await admin.createTopics({ topics: [{ topic: 'no/topic' }] }).then(
      () => 'nothing',
      error => [error.name, error.errors.length],
    )
    await admin.createPartitions({ topicPartitions: [{ topic: other, count: 4 }] })
    const grownTo = await eventually(async () => {
      const { topics } = await admin.fetchTopicMetadata({ topics: [other] })
      return topics[0]?.partitions.length === 4 ? 4 : undefined
    }, 'the new partitions')
    const metadata = await admin.fetchTopicMetadata({ topics: [topic] })
    const groupId = `${topic}-group`
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '3' }] })
    const committed = await admin.fetchOffsets({ groupId, topics: [topic] })
    const { groups } = await admin.listGroups()
    const described = await admin.describeGroups([groupId])
    const deleted = await admin.deleteGroups([groupId])
    const notDeleted = await admin.deleteGroups([groupId]).then(
      () => 'nothing',
      error => [error.name, error.groups[0].errorCode, error.groups[0].error.type],
    )
    const offsets = byId(await admin.fetchTopicOffsets(topic))
    const byTime = [
      byId(await admin.fetchTopicOffsetsByTimestamp(topic, Number(timestamp))),
      byId(await admin.fetchTopicOffsetsByTimestamp(topic)),
    ]
    const listed = (await admin.listTopics()).filter(name => name === topic || name === other)
    await admin.deleteTopics({ topics: [other] })
    const { brokers, clusterId } = await admin.describeCluster()
    await admin.disconnect()
    const text = JSON.stringify({
      created,
      failed,
      grownTo,
      partitions: metadata.topics[0]?.partitions
        .sort((a, b) => a.partitionId - b.partitionId)
        .map(each => [Object.keys(each).sort(), each.partitionId, each.replicas.length]),
      committed: committed.map(each => ({ ...each, partitions: byId(each.partitions) })),
      groups: groups.filter(each => each.groupId === groupId).length,
      described: described.groups.map(({ groupId: id, state, members }) => [id, state, members]),
      deleted,
      notDeleted,
      offsets,
      byTime,
      listed: listed.sort(),
      brokers: brokers.sort((a, b) => a.nodeId - b.nodeId),
      clusterId,
    })
    return JSON.parse(text.replaceAll(topic, 'TOPIC'))
  })
  expect(answers).toMatchObject({ created: [true, false], grownTo: 4 })
  expect(answers.offsets[0]).toEqual({ partition: 0, offset: '5', high: '5', low: '0' })
})

test('describeConfigs() and deleteTopicRecords() behave as in KafkaJS', async () => {
  const result = await same('configs', 1, async (library, topic) => {
    await fill(library, topic, 5)
    const admin = kafkaOf(library).admin()
    await admin.connect()
    const { ConfigResourceTypes } = library
    const { resources } = await admin.describeConfigs({
      includeSynonyms: true,
      resources: [
        { type: ConfigResourceTypes.TOPIC, name: topic, configNames: ['cleanup.policy'] },
        { type: ConfigResourceTypes.BROKER, name: '1', configNames: ['num.partitions'] },
      ],
    })
    await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '3' }] })
    const [offsets] = await admin.fetchTopicOffsets(topic)
    await admin.disconnect()
    const text = JSON.stringify(resources.sort((a, b) => b.resourceType - a.resourceType))
    return { resources: JSON.parse(text.replaceAll(topic, 'TOPIC')), offsets }
  })
  expect(result.offsets).toMatchObject({ low: '3', high: '5' })
  expect(result.resources[1]).toMatchObject({ resourceName: 'TOPIC', errorCode: 0 })
})

test('failed admin calls reject with the same error classes and types as in KafkaJS', async () => {
  const errors = await same('failures', 2, async (library, topic) => {
    const kafka = kafkaOf(library)
    const admin = kafka.admin()
    await admin.connect()
    const member = kafka.consumer({ groupId: topic, maxWaitTimeInMs })
    await member.connect()
    await member.subscribe({ topic })
    await member.run({ eachMessage: async () => {} })
    const none = `${topic}-none`
    const partitions = [{ partition: 0, offset: '0' }]
    const calls: (() => Promise<unknown>)[] = [
      () => admin.deleteTopics({ topics: [none] }),
      () => admin.fetchTopicOffsets(none),
      () => admin.fetchTopicMetadata({ topics: [none] }),
      () => admin.createPartitions({ topicPartitions: [{ topic, count: 1 }] }),
      () => admin.createTopics({ topics: [{ topic: 'no/topic' }, { topic }] }),
      () => admin.createTopics({ topics: 'text' as never }),
      () => admin.setOffsets({ groupId: topic, topic, partitions }),
      () => admin.resetOffsets({ groupId: topic, topic, earliest: true }),
      () => admin.deleteGroups([topic]),
      () =>
        admin.describeAcls({
          resourceType: 2,
          resourcePatternType: 3,
          operation: 1,
          permissionType: 1,
        }),
    ]
    const told: unknown[] = []
    // Run the calls sequentially, because KafkaJS mixes up the errors of concurrent calls.
    for (const call of calls) told.push(await call().then(() => 'nothing', shapeOf))
    const nobody = await admin.describeGroups([none])
    await Promise.all([admin.disconnect(), member.disconnect()])
    return { told, nobody: nobody.groups.map(({ groupId, ...group }) => group) }
  })
  expect(errors.told[0]).toMatchObject({ name: 'KafkaJSNumberOfRetriesExceeded' })
})

/** Extracts the error fields that applications inspect. */
function shapeOf(error: unknown): unknown {
  if (!(error instanceof Error)) return error
  const { name, type, code, retriable, errors, groups, topic, cause } = error as Error & {
    readonly [field: string]: unknown
  }
  const isWrapped = name === 'KafkaJSNumberOfRetriesExceeded'
  return {
    name,
    ...{ type, code, retriable, hasTopic: topic !== undefined },
    errors: Array.isArray(errors) ? errors.map(each => each.type).sort() : undefined,
    groups: Array.isArray(groups) ? groups.map(each => shapeOf(each.error)) : undefined,
    cause: isWrapped ? shapeOf(cause) : undefined,
  }
}

test('alterConfigs() changes only the named configs', async () => {
  const topic = await newTopic('altered', 1)
  const admin = new ours.Kafka({ brokers: [...cluster.bootstrapServers], logLevel: 0 }).admin()
  await admin.connect()
  const type = ours.ConfigResourceTypes.TOPIC
  const alter = (name: string, value: string) => {
    return admin.alterConfigs({
      resources: [{ type, name: topic, configEntries: [{ name, value }] }],
    })
  }
  await alter('retention.ms', '1000')
  const answer = await alter('cleanup.policy', 'compact')
  expect(answer.resources).toMatchObject([{ errorCode: 0, resourceName: topic, resourceType: 2 }])
  const configNames = ['retention.ms', 'cleanup.policy']
  const read = async () => {
    const resources = [{ type, name: topic, configNames }]
    const { resources: found } = await admin.describeConfigs({ resources })
    return found[0]?.configEntries.map(({ configValue }) => configValue).sort()
  }
  await eventually(async () => {
    return `${await read()}` === '1000,compact' ? true : undefined
  }, 'both configs')
  await expect(alter('retention.ms', 'soon')).rejects.toMatchObject({ type: 'INVALID_CONFIG' })
  await admin.disconnect()
})

test('resetOffsets() commits the current earliest or latest offset', async () => {
  const topic = await newTopic('reset', 1)
  await fill(theirs, topic, 5)
  const admin = new ours.Kafka({ brokers: [...cluster.bootstrapServers], logLevel: 0 }).admin()
  await admin.connect()
  const groupId = topic
  const offsetAfter = async (earliest: boolean) => {
    await admin.resetOffsets({ groupId, topic, earliest })
    const found = await admin.fetchOffsets({ groupId })
    return found[0]?.partitions
  }
  expect(await offsetAfter(false)).toEqual([{ partition: 0, offset: '5', metadata: null }])
  expect(await offsetAfter(true)).toEqual([{ partition: 0, offset: '0', metadata: null }])
  await admin.disconnect()
  await expect(admin.listTopics()).rejects.toThrow(ours.KafkaJSError)
})
