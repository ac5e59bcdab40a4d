// Tests dynamic broker configs. Each change takes effect immediately, and DescribeConfigs reports
// the source of the value.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { zeroUuid } from '@klamm/base'
import { type Admin, type ConfigEntry, KafkaError } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import {
  ApiVersions,
  DescribeTopicPartitions,
  errorNameOf,
  FindCoordinator,
  JoinGroup,
  Metadata,
  OffsetCommit,
} from '@klamm/protocol'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let admin: Admin
let client: RawClient

beforeAll(async () => {
  // With a single broker, an acknowledged config change is already in effect. Two quota windows
  // limit a burst to one second's worth of the rate.
  cluster = await testCluster({ zones: 1, mode: 'inline', config: { 'quota.window.num': 2 } })
  admin = cluster.client().admin()
  client = new RawClient(cluster.bootstrapServers[0] ?? '')
  await admin.createTopics({ topics: [{ topic: 'there', numPartitions: 2 }] })
  const isReady = async () => {
    // The first FindCoordinator request triggers the creation of the offsets topic.
    await client.ask(FindCoordinator, 1, { key: 'first' })
    return (await join()) === 'NONE' ? true : undefined
  }
  await eventually(isReady, 'a coordinator for groups')
})

afterAll(async () => {
  client?.[Symbol.dispose]()
  await admin?.close()
  await cluster?.close()
})

type Value = number | boolean | string | null

/** Sets a config for all brokers, or for the broker `brokerId`. */
async function set(name: string, value: Value, brokerId = ''): Promise<void> {
  const resource = { type: 'broker', name: brokerId, configs: { [name]: value } } as const
  await admin.alterConfigs({ resources: [resource] })
}

async function described(): Promise<ReadonlyMap<string, ConfigEntry>> {
  const resources = [{ type: 'broker', name: '1' }] as const
  const [found] = await admin.describeConfigs({
    resources,
    includeSynonyms: true,
    includeDocumentation: true,
  })
  return found?.configs ?? new Map()
}

function outcomeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'NONE',
    (error: unknown) => (KafkaError.is(error) ? error.code : 'closed'),
  )
}

let made = 0

/** Returns an unused name. */
function newName(): string {
  made += 1
  return `new-${made}`
}

async function createTopic(): Promise<number | undefined> {
  const [created] = await admin.createTopics({ topics: [{ topic: newName() }] })
  return created?.numPartitions
}

async function deleteTopic(): Promise<void> {
  const topic = newName()
  await admin.createTopics({ topics: [{ topic }] })
  await admin.deleteTopics({ topics: [topic] })
}

async function produce(): Promise<void> {
  await using producer = cluster.client().producer()
  await producer.send({ topic: 'there', messages: [{ value: 'x'.repeat(500) }] })
}

async function join(groupId = newName(), version = 3): Promise<string> {
  const { errorCode } = await client.ask(JoinGroup, version, {
    groupId,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: new Uint8Array() }],
  })
  return errorNameOf(errorCode)
}

/**
 * Joins a new group as its second member. From JoinGroup version 4 on, a group that is not full
 * responds immediately with MEMBER_ID_REQUIRED.
 */
async function joinAsSecond(): Promise<string> {
  const groupId = newName()
  await join(groupId)
  return join(groupId, 4)
}

async function commit(): Promise<string> {
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: 'a note' }]
  const topics = [{ name: 'there', partitions }]
  const response = await client.ask(OffsetCommit, 5, { groupId: 'simple', topics } as object)
  return errorNameOf(response.topics[0]?.partitions[0]?.errorCode ?? 0)
}

/**
 * Opens three connections concurrently, so that all count towards the limit. Returns 'closed' if
 * the broker rejects any of them.
 */
async function connect(): Promise<string> {
  const clients = [1, 2, 3].map(() => new RawClient(cluster.bootstrapServers[0] ?? ''))
  const outcome = await outcomeOf(Promise.all(clients.map(each => each.ask(ApiVersions, 0, {}))))
  for (const each of clients) each[Symbol.dispose]()
  return outcome
}

async function partitionsPerPage(): Promise<number | undefined> {
  const { topics } = await client.ask(DescribeTopicPartitions, 0, { topics: [{ name: 'there' }] })
  return topics[0]?.partitions.length
}

/**
 * Each row has a config name, a value, a probe, and the probe's expected results before and after
 * the config is set.
 */
const probes: readonly (readonly [string, Value, () => Promise<unknown>, unknown, unknown])[] = [
  ['message.max.bytes', 300, () => outcomeOf(produce()), 'NONE', 'MESSAGE_TOO_LARGE'],
  ['num.partitions', 4, createTopic, 1, 4],
  [
    'default.replication.factor',
    2,
    () => outcomeOf(createTopic()),
    'NONE',
    'INVALID_REPLICATION_FACTOR',
  ],
  ['max.partitions', 1, () => outcomeOf(createTopic()), 'NONE', 'POLICY_VIOLATION'],
  ['delete.topic.enable', false, () => outcomeOf(deleteTopic()), 'NONE', 'TOPIC_DELETION_DISABLED'],
  ['max.request.partition.size.limit', 1, partitionsPerPage, 2, 1],
  ['group.min.session.timeout.ms', 20_000, () => join(), 'NONE', 'INVALID_SESSION_TIMEOUT'],
  ['group.max.session.timeout.ms', 7_000, () => join(), 'NONE', 'INVALID_SESSION_TIMEOUT'],
  ['group.max.size', 1, joinAsSecond, 'MEMBER_ID_REQUIRED', 'GROUP_MAX_SIZE_REACHED'],
  ['offset.metadata.max.bytes', 5, commit, 'NONE', 'OFFSET_METADATA_TOO_LARGE'],
  ['max.connections', 4, connect, 'NONE', 'closed'],
  ['max.connections.per.ip', 3, connect, 'NONE', 'closed'],
  ['max.connections.per.ip.overrides', '127.0.0.1:3', connect, 'NONE', 'closed'],
  ['max.connection.creation.rate', 2, connect, 'NONE', 'closed'],
]

test.each(probes)('%s can be set to %s at any time', async (name, value, probe, before, after) => {
  expect(await probe()).toBe(before)
  await set(name, value)
  expect(await probe()).toBe(after)
  await set(name, null)
  expect(await probe()).toBe(before)
})

test('all clients together are throttled to max.ingress.bytes.per.second', async () => {
  const throttled = Promise.withResolvers<void>()
  const hear = () => throttled.resolve()
  subscribe('klamm:client:throttle', hear)
  await set('max.ingress.bytes.per.second', 100)
  await produce()
  await throttled.promise
  unsubscribe('klamm:client:throttle', hear)
  await set('max.ingress.bytes.per.second', null)
})

test('auto.create.topics.enable can be switched at any time', async () => {
  const ask = async (name: string) => {
    const request = { topics: [{ name, topicId: zeroUuid }], allowAutoTopicCreation: true }
    const { topics } = await client.ask(Metadata, 9, request)
    return topics[0]?.errorCode === 0 ? true : undefined
  }
  await set('auto.create.topics.enable', false)
  await ask('unwanted')
  await set('auto.create.topics.enable', true)
  await eventually(() => ask('wanted'), 'the topic')
  expect(await admin.listTopics()).not.toContain('unwanted')
})

test('an idle connection is closed as soon as connections.max.idle.ms is lowered', async () => {
  using idle = new RawClient(cluster.bootstrapServers[0] ?? '')
  await idle.ask(ApiVersions, 0, {})
  const gone = idle.send()
  await set('connections.max.idle.ms', 1)
  expect(await gone).toBeUndefined()
  await set('connections.max.idle.ms', null)
  client = new RawClient(cluster.bootstrapServers[0] ?? '')
})

test('a per-broker value overrides the cluster default, and both are described', async () => {
  await set('group.max.size', 10)
  await set('group.max.size', 20, '1')
  expect((await described()).get('group.max.size')).toMatchObject({
    value: '20',
    source: 'dynamic-broker',
    isReadOnly: false,
    synonyms: [
      { value: '20', source: 'dynamic-broker' },
      { value: '10', source: 'dynamic-default-broker' },
      { value: '2147483647', source: 'default' },
    ],
  })
  await set('group.max.size', null, '1')
  const known = (await described()).get('group.max.size')
  expect(known).toMatchObject({ value: '10', source: 'dynamic-default-broker' })
  await set('group.max.size', null)
  expect((await described()).get('group.max.size')?.source).toBe('default')
})

/**
 * Configs that are covered by their own test above, or by the tests of groups, logs, quotas, access
 * control and the autopilot.
 */
const shownElsewhere = [
  'allow.everyone.if.no.acl.found',
  'allowed.connections',
  'authorizer.class.name',
  'auto.create.topics.enable',
  'connections.max.idle.ms',
  'group.consumer.assignment.interval.ms',
  'group.consumer.assignors',
  'group.consumer.heartbeat.interval.ms',
  'group.consumer.max.assignment.interval.ms',
  'group.consumer.max.heartbeat.interval.ms',
  'group.consumer.max.session.timeout.ms',
  'group.consumer.max.size',
  'group.consumer.migration.policy',
  'group.consumer.min.assignment.interval.ms',
  'group.consumer.min.heartbeat.interval.ms',
  'group.consumer.min.session.timeout.ms',
  'group.consumer.session.timeout.ms',
  'group.initial.rebalance.delay.ms',
  'klamm.autopilot.copy.bytes.per.second',
  'klamm.autopilot.data.brokers',
  'klamm.autopilot.deploy.window.ms',
  'klamm.autopilot.enable',
  'klamm.autopilot.expected.brokers',
  'klamm.autopilot.replace.after.ms',
  'klamm.demotion.enable',
  'klamm.interrupted.job.hold.ms',
  'klamm.queue.purge.interval.ms',
  'klamm.regroup.enable',
  'klamm.upgrade.after.ms',
  'max.egress.bytes.per.second',
  'max.ingress.bytes.per.second',
  'offsets.retention.check.interval.ms',
  'offsets.retention.minutes',
  'producer.id.expiration.ms',
  'super.users',
]

test('every other dynamic config is a log config, is a topic default, or has no effect', async () => {
  const resources = [{ type: 'topic', name: 'there' }] as const
  const [topic] = await admin.describeConfigs({ resources, includeSynonyms: true })
  const ofTopics = [...(topic?.configs.values() ?? [])].flatMap(({ synonyms }) => synonyms)
  const known = [...ofTopics, ...probes.map(([name]) => ({ name }))].map(({ name }) => name)
  const changeable = [...(await described()).values()].filter(
    ({ isReadOnly, documentation }) => !isReadOnly && !documentation?.startsWith('No effect'),
  )
  const names = changeable.map(({ name }) => name).filter(name => !name.startsWith('log.'))
  // Key store and trust store types and passwords are read at startup. They are marked "No effect"
  // only once they are set at run time.
  const isOfStore = (name: string) => /\.password$|store\.type$/.test(name)
  // share-group-config.test.ts changes these at run time.
  const isOfShare = (name: string) => /^(group\.share|errors\.deadletterqueue)\./.test(name)
  const others = names.filter(name => !known.includes(name) && !isOfStore(name) && !isOfShare(name))
  expect(others).toEqual(shownElsewhere)
})
