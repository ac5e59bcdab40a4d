// Share groups on three simulated brokers. The test acts as the members by sending raw requests,
// and as the partition leader by using its own persister, so that it sees the stored state
// directly.

import { present, shardPartition } from '@klamm/base'
import { type Admin, Kafka } from '@klamm/client'
import { errorCodes, errorNameOf, FindCoordinator, ShareGroupHeartbeat } from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { beforeAll, expect, test } from 'vitest'
import { CoordinatorPersister } from '../../../packages/broker/src/coordinator/share/coordinator-persister.ts'
import { LogOffsets } from '../../../packages/broker/src/coordinator/share/log-offsets.ts'
import { StateClient } from '../../../packages/broker/src/coordinator/share/state-client.ts'
import {
  PeerChannels,
  type SendToBroker,
} from '../../../packages/broker/src/network/peer-channels.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { RawConnection } from '../raw/raw-connection.ts'

const brokerIds = [1, 2, 3]
const stateTopic = '__share_group_state'
const config = new Map([
  ['offsets.topic.num.partitions', '1'],
  ['share.coordinator.state.topic.num.partitions', '2'],
  ['share.coordinator.state.topic.segment.bytes', '1048576'],
  ['share.coordinator.write.timeout.ms', '30000'],
  ['log.cleaner.backoff.ms', '1000'],
])
const world = new SimWorld({ seed: 1, trace: { keepLines: 0 }, disk: { capacityBytes: 2 ** 40 } })
const cluster = new SimCluster({ world, brokerIds, config })
const env = world.node('client').start()
const { clock } = env
const never = new AbortController().signal
const kafka = new Kafka({ brokers: brokerIds.map(id => `broker-${id}:9092`), env })
const admin: Admin = kafka.admin()
const producer = kafka.producer()
const image = () => present(cluster.running[0], 'a broker runs').quorum.image
const peers = new PeerChannels({ ...env, clientId: 'test' })
const send: SendToBroker = (id, ...request) => peers.to(id).request(...request)
const topicsOnDemand = { ensure() {}, wasRefused: () => false }
const client = new StateClient({ clock, image, topicsOnDemand, send, timeoutMs: 30_000 })
const persister = new CoordinatorPersister(client, new LogOffsets({ clock, image, send }), never)

beforeAll(async () => {
  for (const id of brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
})

/** Each test has a topic and a group with the same name. */
function scenario(name: string, title: string, run: (name: string) => Promise<void>): void {
  test(title, async () => {
    await world.scheduler.settle(run(name))
    expect(cluster.failures).toEqual([])
  })
}

async function createTopic(topic: string, numPartitions = 1, configs: Record<string, string> = {}) {
  await admin.createTopics({
    topics: [{ topic, numPartitions, replicationFactor: 3, configs }],
  })
}

async function produce(topic: string, count: number, partition = 0): Promise<void> {
  await producer.send({
    topic,
    messages: Array.from({ length: count }, () => ({ partition, value: 'job' })),
  })
}

async function setReset(name: string, value: string): Promise<void> {
  await admin.alterConfigs({
    resources: [{ type: 'group', name, configs: { 'share.auto.offset.reset': value } }],
  })
}

async function findCoordinator(keyType: number, key: string) {
  const connection = await RawConnection.open(
    env.network,
    cluster.address(present(cluster.running[0], 'a broker runs').brokerId),
    never,
  )
  const { coordinators } = await connection.request(FindCoordinator, 6, {
    key: '',
    keyType,
    coordinatorKeys: [key],
  })
  connection.close()
  return present(coordinators[0], 'the key has a result')
}

/** Retries like a client, until the response is not a coordinator error. */
async function heartbeat(groupId: string, memberEpoch: number) {
  for (; ; await clock.sleep(50)) {
    const { nodeId } = await findCoordinator(0, groupId)
    if (nodeId < 0 || cluster.broker(nodeId) === undefined) continue
    const connection = await RawConnection.open(env.network, cluster.address(nodeId), never)
    const request = {
      groupId,
      memberId: 'm',
      memberEpoch,
      rackId: null,
      subscribedTopicNames: [groupId],
    }
    const response = await connection.request(ShareGroupHeartbeat, 1, request)
    connection.close()
    if (!errorNameOf(response.errorCode).includes('COORDINATOR')) return response
  }
}

function load(name: string, partition = 0) {
  const topicId = present(image().topics.byName(name), 'the topic exists').id
  return persister.load({ groupId: name, topicId, partition }, 0)
}

async function offsetsOf(groupId: string): Promise<string[]> {
  const topics = await admin.fetchShareOffsets({ groupId })
  return topics.flatMap(({ partitions }) =>
    partitions.map(each => `${each.startOffset}+${each.lag}`),
  )
}

const finished = (firstOffset: number, lastOffset: number) => {
  return {
    firstOffset,
    lastOffset,
    state: 'acknowledged',
    deliveryCount: 0,
    notBeforeMs: 0,
  } as const
}

const storedPartitions = async (groupId: string) => {
  return (await client.request({ groupId, action: 'describe', epoch: 0, partitions: [] }, never))
    .partitions
}

scenario(
  'latest',
  'a group starts where it subscribed, and at 0 in added partitions',
  async name => {
    await createTopic(name)
    await produce(name, 3)
    expect((await heartbeat(name, 0)).assignment?.topicPartitions).toMatchObject([
      { partitions: [0] },
    ])
    await produce(name, 2)
    await admin.createPartitions({ topicPartitions: [{ topic: name, count: 2 }] })
    await produce(name, 4, 1)
    expect((await heartbeat(name, 1)).assignment?.topicPartitions).toMatchObject([
      { partitions: [0, 1] },
    ])
    expect(await offsetsOf(name)).toEqual(['3+2', '0+4'])
    const loaded = await Promise.all([load(name, 0), load(name, 1)])
    expect(loaded.map(({ state }) => state.startOffset)).toEqual([3, 0])
    const [described] = await admin.describeShareGroups([name])
    expect(described).toMatchObject({
      state: 'Stable',
      members: [{ memberId: 'm', topics: [name] }],
    })
    expect(await admin.listGroups({ types: ['share'] })).toMatchObject([{ groupId: name }])
  },
)

scenario('later', 'a topic that is created after the subscription is read from 0', async name => {
  expect((await heartbeat(name, 0)).assignment?.topicPartitions).toEqual([])
  await createTopic(name)
  await produce(name, 3)
  await heartbeat(name, 1)
  expect(await offsetsOf(name)).toEqual(['0+3'])
})

scenario('duration', 'by_duration starts at the first record that is young enough', async name => {
  await createTopic(name)
  await setReset(name, 'by_duration:PT2S')
  await produce(name, 3)
  await clock.sleep(3_000)
  await produce(name, 2)
  await heartbeat(name, 0)
  await clock.sleep(3_000)
  expect(await offsetsOf(name)).toEqual(['3+2'])
  expect((await load(name)).state.startOffset).toBe(3)
})

scenario(
  'queue',
  'a queue has a lag before its first worker, and another topic has none',
  async name => {
    await createTopic(name, 1, { 'klamm.queue.group': name })
    await setReset(name, 'earliest')
    await produce(name, 3)
    expect(await offsetsOf(name)).toEqual(['0+3'])
    const [other] = await admin.fetchShareOffsets({ groupId: 'unknown', topics: [name] })
    expect(other?.partitions).toMatchObject([{ startOffset: -1, lag: undefined }])
  },
)

scenario(
  'reset',
  'offsets change only while the group is empty, and fence the leader',
  async name => {
    await createTopic(name, 2)
    await produce(name, 5)
    await produce(name, 2, 1)
    const set = (offset: number) =>
      admin.setShareOffsets({ groupId: name, topic: name, partitions: [{ partition: 0, offset }] })
    await set(1)
    expect(await offsetsOf(name)).toEqual(['1+4', '2+0'])
    await heartbeat(name, 0)
    const loaded = await load(name)
    await loaded.write({ startOffset: 2, ranges: [finished(3, 4)] }, 0)
    expect(await offsetsOf(name)).toEqual(['2+1', '2+0'])
    const deleteOffsets = () => admin.deleteShareOffsets({ groupId: name, topics: [name] })
    for (const change of [() => set(0), deleteOffsets]) {
      await expect(change()).rejects.toMatchObject({ code: 'NON_EMPTY_GROUP' })
    }
    await heartbeat(name, -1)
    await set(0)
    await expect(loaded.write(loaded.state, 0)).rejects.toMatchObject({
      errorName: 'FENCED_STATE_EPOCH',
    })
    expect((await load(name)).state).toEqual({ startOffset: 0, ranges: [] })
    await deleteOffsets()
    expect(await offsetsOf(name)).toEqual([])
  },
)

scenario('deleted', 'state is deleted with its group, and with its topic', async name => {
  await createTopic(name)
  await heartbeat(name, 0)
  await expect(admin.deleteGroups([name])).rejects.toMatchObject({ code: 'NON_EMPTY_GROUP' })
  expect(await storedPartitions(name)).toHaveLength(1)
  await heartbeat(name, -1)
  await admin.deleteGroups([name])
  await expect(load(name)).rejects.toMatchObject({ errorName: 'UNKNOWN_TOPIC_OR_PARTITION' })
  expect((await heartbeat(name, 0)).memberEpoch).toBe(1)
  expect(await storedPartitions(name)).toHaveLength(1)
  await admin.deleteTopics({ topics: [name] })
  await clock.sleep(500)
  expect(await storedPartitions(name)).toEqual([])
})

scenario('compacted', 'the state log stays small however much is written', async name => {
  await createTopic(name)
  await heartbeat(name, 0)
  const loaded = await load(name)
  const ranges = Array.from({ length: 16 }, (_, i) => ({
    ...finished(1_000 + i, 1_000 + i),
    error: 'x'.repeat(4_096),
  }))
  for (let startOffset = 0; startOffset < 100; startOffset++)
    await loaded.write({ startOffset, ranges }, 0)
  await clock.sleep(5_000)
  const replicas = cluster.running.flatMap(({ partitions }) => [...partitions])
  const sizes = replicas
    .filter(({ topicName }) => topicName === stateTopic)
    .map(({ log }) => log.sizeBytes)
  expect(Math.max(...sizes)).toBeLessThan(2 * 1024 * 1024)
  expect((await load(name)).state).toEqual({ startOffset: 99, ranges })
})

scenario('crash', 'members and writes survive the crash of their coordinators', async name => {
  await createTopic(name)
  const { memberEpoch } = await heartbeat(name, 0)
  const loaded = await load(name)
  const shareKey = `${name}:${image().topics.byName(name)?.id}:0`
  const shard = image().topics.byName(stateTopic)?.partitions[shardPartition(name, 2)]
  expect((await findCoordinator(2, shareKey)).nodeId).toBe(shard?.leader)
  expect((await findCoordinator(2, name)).errorCode).toBe(errorCodes.INVALID_REQUEST)
  const state = { startOffset: 0, ranges: [finished(2, 3)] }
  for (const [keyType, key] of [
    [2, shareKey],
    [0, name],
  ] as const) {
    const { nodeId } = await findCoordinator(keyType, key)
    state.startOffset += 1
    const written = loaded.write(state, 0)
    cluster.crash(nodeId, 'power')
    await written
    expect(await heartbeat(name, memberEpoch)).toMatchObject({ errorCode: 0, assignment: null })
    cluster.start(nodeId)
    while (!cluster.isReady() || !cluster.isRedundant()) await clock.sleep(200)
  }
  expect((await load(name)).state).toEqual(state)
})

scenario('first', 'the first offsets of a group are never preceded by the default', async name => {
  await createTopic(name)
  await produce(name, 5)
  const seen = new Set<number>()
  const partitions = [{ partition: 0, offset: 2 }]
  const setting = admin.setShareOffsets({ groupId: name, topic: name, partitions })
  for (let i = 0; i < 1_000 && !seen.has(2); i++) {
    for (const { startOffset } of await storedPartitions(name)) seen.add(startOffset)
  }
  await setting
  expect([...seen]).toEqual([2])
})
