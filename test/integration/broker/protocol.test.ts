import type { Cluster } from '@klamm/cluster'
import {
  type ApiSchema,
  ApiVersions,
  apiSchemas,
  BatchBuilder,
  CreateTopics,
  decodeResponse,
  encodeRequest,
  errorCodes,
  Fetch,
  FindCoordinator,
  JoinGroup,
  Metadata,
  OffsetCommit,
  OffsetFetch,
  Produce,
  readBatches,
} from '@klamm/protocol'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let client: RawClient

beforeAll(async () => {
  cluster = await testCluster()
  client = new RawClient(serverOf(1))
})

afterAll(async () => {
  client?.[Symbol.dispose]()
  await cluster?.close()
})

function serverOf(brokerId: number): string {
  const broker = cluster.brokers.find(each => each.brokerId === brokerId)
  return `${broker?.host}:${broker?.port}`
}

/** Creates a topic with one partition, led by broker 1, and returns the topic id. */
async function newTopic(name: string, configs: Readonly<Record<string, string>> = {}) {
  const { topics } = await client.ask(CreateTopics, 7, {
    topics: [
      {
        name,
        numPartitions: -1,
        replicationFactor: -1,
        assignments: [{ partitionIndex: 0, brokerIds: [1, 2, 3] }],
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      },
    ],
    timeoutMs: 10_000,
  })
  expect(topics[0]?.errorCode).toBe(errorCodes.NONE)
  const topicId = topics[0]?.topicId ?? ''
  // If another broker is the controller, its response may arrive before broker 1 has the new
  // metadata.
  return eventually(async () => {
    const known = await client.ask(Metadata, 12, { topics: [{ topicId, name: null }] })
    return known.topics[0]?.partitions[0]?.leaderId === 1 ? topicId : undefined
  }, `broker 1 to lead ${name}`)
}

interface Sent {
  readonly key: string | null
  readonly value: string
}

function produce(version: number, topic: string, topicId: string, records: readonly Sent[]) {
  const builder = new BatchBuilder()
  for (const { key, value } of records) {
    builder.append({
      key: key === null ? null : Buffer.from(key),
      value: Buffer.from(value),
      timestamp: 1_700_000_000_000,
    })
  }
  const partitionData = [{ index: 0, records: [builder.build()] }]
  const topicData = [{ name: topic, topicId, partitionData }]
  return client.ask(Produce, version, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 30_000,
    topicData,
  })
}

test('responds to an empty request in every advertised API and version', async () => {
  const { apiKeys } = await client.ask(ApiVersions, 0, {})
  const unanswered: string[] = []
  for (const { apiKey, minVersion, maxVersion } of apiKeys) {
    const schema = apiSchemas.find(({ key }) => key === apiKey) as ApiSchema
    // Produce is advertised from version 0, but supported only from version 3.
    const first = schema === Produce ? 3 : minVersion
    for (let version = first; version <= maxVersion; version++) {
      using other = new RawClient(serverOf(1))
      const extra = schema === Produce ? { acks: 1 } : {}
      await other.ask(schema, version, extra).catch((error: Error) => {
        unanswered.push(error.message)
      })
    }
  }
  expect(unanswered).toEqual([])
})

test('a too-new ApiVersions request gets the supported versions, and the client can retry', async () => {
  using other = new RawClient(serverOf(2))
  const [first = new Uint8Array(), ...rest] = encodeRequest(ApiVersions, 4, 7, 'new', {
    clientSoftwareName: 'new',
    klammUnordered: false,
    clientSoftwareVersion: '9',
    clusterId: null,
    nodeId: -1,
  })
  const fromTheFuture = Uint8Array.from(first)
  new DataView(fromTheFuture.buffer).setInt16(6, 77)
  const frame = (await other.send(fromTheFuture, ...rest)) ?? new Uint8Array()
  const { body } = decodeResponse(ApiVersions, 0, frame)
  expect(body.errorCode).toBe(errorCodes.UNSUPPORTED_VERSION)
  expect(body.apiKeys).toContainEqual({ apiKey: 18, minVersion: 0, maxVersion: 5 })
  const software = { clientSoftwareName: 'new', klammUnordered: false, clientSoftwareVersion: '9' }
  expect((await other.ask(ApiVersions, 5, software)).errorCode).toBe(errorCodes.NONE)
})

test('a new cluster finalizes every feature at its highest level', async () => {
  const software = { clientSoftwareName: 'raw', klammUnordered: false, clientSoftwareVersion: '1' }
  const { finalizedFeatures } = await client.ask(ApiVersions, 4, software)
  const levels = finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])
  expect(Object.fromEntries(levels)).toEqual({
    'klamm.version': 8,
    'share.version': 2,
    'transaction.version': 2,
    'group.version': 1,
    'metadata.version': 25,
  })
})

test('closes a connection that sends malformed data, without affecting other connections', async () => {
  for (const bytes of ['GET / HTTP/1.1\r\n\r\n', '\xff\xff\xff\xff', '\x00\x00\x00\x02??']) {
    using other = new RawClient(serverOf(1))
    expect(await other.send(Buffer.from(bytes, 'latin1'))).toBe(undefined)
  }
  expect((await client.ask(ApiVersions, 0, {})).errorCode).toBe(errorCodes.NONE)
})

test('CreateTopics and Metadata both reject invalid names with INVALID_TOPIC_EXCEPTION', async () => {
  for (const name of ['', '.', '..', 'a b', 'ä', 'x'.repeat(250)]) {
    const topic = { name, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
    const created = await client.ask(CreateTopics, 7, { topics: [topic], timeoutMs: 10_000 })
    const asked = { topics: [{ name, topicId: 'A'.repeat(22) }], allowAutoTopicCreation: true }
    const told = await client.ask(Metadata, 12, asked)
    const codes = [created.topics[0]?.errorCode, told.topics[0]?.errorCode]
    expect(codes).toEqual(codes.map(() => errorCodes.INVALID_TOPIC_EXCEPTION))
  }
})

test('a fetch from the middle of a batch returns the whole batch', async () => {
  const topicId = await newTopic('middle')
  const values = ['a', 'b', 'c', 'd']
  await produce(
    13,
    'middle',
    topicId,
    values.map(value => ({ key: null, value })),
  )
  for (const version of [4, 11, 12, 18]) {
    const partition = {
      partition: 0,
      currentLeaderEpoch: -1,
      fetchOffset: 2,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      partitionMaxBytes: 1,
      replicaDirectoryId: 'A'.repeat(22),
      highWatermark: -1,
    }
    const { responses } = await client.ask(Fetch, version, {
      replicaId: -1,
      maxWaitMs: 1_000,
      minBytes: 1,
      maxBytes: 1,
      sessionEpoch: -1,
      topics: [{ topic: 'middle', topicId, partitions: [partition] }],
    })
    const [answer] = responses[0]?.partitions ?? []
    expect(answer?.errorCode).toBe(errorCodes.NONE)
    const headers = readBatches(Buffer.concat([...(answer?.records ?? [])]))
    expect(headers).toMatchObject([{ baseOffset: 0, lastOffsetDelta: 3 }])
  }
})

test('a compacted topic rejects records without a key, and reports their indexes', async () => {
  const topicId = await newTopic('by-key', { 'cleanup.policy': 'compact' })
  const sent = [null, 'k', null].map(key => ({ key, value: 'v' }))
  for (const version of [7, 8, 13]) {
    const { responses } = await produce(version, 'by-key', topicId, sent)
    const [answer] = responses[0]?.partitionResponses ?? []
    expect(answer?.errorCode).toBe(errorCodes.INVALID_RECORD)
    const named = answer?.recordErrors.map(({ batchIndex }) => batchIndex)
    expect(named).toEqual(version >= 8 ? [0, 2] : [])
  }
  const { responses } = await produce(13, 'by-key', topicId, [{ key: 'k', value: 'v' }])
  expect(responses[0]?.partitionResponses[0]).toMatchObject({ errorCode: 0, baseOffset: 0 })
})

/** Waits until the group's coordinator is ready, and returns a connection to it. */
async function coordinatorOf(groupId: string): Promise<RawClient> {
  return eventually(async () => {
    const found = await client.ask(FindCoordinator, 4, { keyType: 0, coordinatorKeys: [groupId] })
    const [told] = found.coordinators
    if (told === undefined || told.errorCode !== errorCodes.NONE) return undefined
    const coordinator = new RawClient(`${told.host}:${told.port}`)
    const probe = { groupId, memberId: 'nobody', protocolType: 'consumer' }
    const { errorCode } = await coordinator.ask(JoinGroup, 5, {
      ...probe,
      sessionTimeoutMs: 10_000,
    })
    if (errorCode === errorCodes.UNKNOWN_MEMBER_ID) return coordinator
    coordinator[Symbol.dispose]()
    return undefined
  }, `the coordinator of ${groupId}`)
}

test('returns the offset and metadata committed with each OffsetCommit version', async () => {
  const name = 'noted'
  const topicId = await newTopic(name)
  using coordinator = await coordinatorOf('notes')
  await eventually(async () => {
    const known = await coordinator.ask(Metadata, 12, { topics: [{ topicId, name: null }] })
    return known.topics[0]?.partitions[0]
  }, `the coordinator to know ${name}`)
  for (let version = 1; version <= 10; version++) {
    const noted = { committedOffset: version, committedMetadata: `note ${version}` }
    const partitions = [
      { partitionIndex: 0, committedLeaderEpoch: 0, commitTimestamp: 0, ...noted },
    ]
    const { topics } = await coordinator.ask(OffsetCommit, version, {
      groupId: 'notes',
      generationIdOrMemberEpoch: -1,
      retentionTimeMs: -1,
      topics: [{ name, topicId, partitions }],
    })
    expect(topics[0]?.partitions[0]?.errorCode).toBe(errorCodes.NONE)
    const asked = [{ name, topicId, partitionIndexes: [0] }]
    const old = await coordinator.ask(OffsetFetch, 5, { groupId: 'notes', topics: asked })
    const group = { groupId: 'notes', memberId: null, memberEpoch: -1, topics: asked }
    const { groups } = await coordinator.ask(OffsetFetch, 10, { groups: [group] })
    for (const told of [old.topics[0]?.partitions[0], groups[0]?.topics[0]?.partitions[0]]) {
      expect(told).toMatchObject({ errorCode: 0, committedOffset: version })
      expect(told?.metadata).toBe(`note ${version}`)
    }
  }
})

test('OffsetFetch for an unknown group returns offset -1 and no error', async () => {
  const name = 'unread'
  const topicId = await newTopic(name)
  using coordinator = await coordinatorOf('strangers')
  for (let version = 1; version <= 10; version++) {
    const topics = [{ name, topicId, partitionIndexes: [0] }]
    const answer = await coordinator.ask(OffsetFetch, version, {
      groupId: 'strangers',
      topics,
      groups: [{ groupId: 'strangers', memberId: null, memberEpoch: -1, topics }],
    })
    const [group] = answer.groups
    const told = version >= 8 ? group?.topics[0] : answer.topics[0]
    expect([answer.errorCode, group?.errorCode ?? 0]).toEqual([0, 0])
    expect(told?.partitions[0]).toMatchObject({ errorCode: 0, committedOffset: -1 })
  }
})
