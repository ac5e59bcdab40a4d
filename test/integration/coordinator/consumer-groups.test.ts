// Tests KIP-848 groups with third-party clients as members: partition assignment, coordinator
// failover, and live migration from and to a classic group.

import type { Cluster } from '@klamm/cluster'
import { Consumer, type FetchOptions } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const partitions = [0, 1, 2, 3]
let cluster: Cluster

beforeAll(async () => {
  const config = {
    'group.consumer.heartbeat.interval.ms': 100,
    'group.consumer.assignment.interval.ms': 0,
    'offsets.topic.num.partitions': 1,
  }
  cluster = await testCluster({ mode: 'inline', config })
})

afterAll(() => cluster.close())

interface Member {
  /** The values that this member has consumed. */
  readonly values: string[]
  owned(): readonly number[]
  /** The partitions of this member's fetches that have not been answered yet. */
  fetching(): readonly number[]
  leave(): Promise<void>
}

type FetchRequest = FetchOptions<Buffer, Buffer, Buffer, Buffer>

/** The group and the topic have the same name. */
async function joinPlatformatic(name: string): Promise<Member> {
  const consumer = new Consumer({
    clientId: 'platformatic',
    bootstrapBrokers: [...cluster.bootstrapServers],
    groupId: name,
    groupProtocol: 'consumer',
  })
  onTestFinished(() => consumer.close(true))
  const fetches = new Set<FetchRequest>()
  const fetch = consumer.fetch.bind(consumer)
  consumer.fetch = ((request: FetchRequest, done: (...outcome: unknown[]) => void) => {
    fetches.add(request)
    fetch(request, (...outcome) => {
      fetches.delete(request)
      done(...outcome)
    })
  }) as typeof fetch
  const options = { mode: 'committed', fallbackMode: 'earliest', maxWaitTime: 100 } as const
  const stream = await consumer.consume({ topics: [name], ...options })
  const values: string[] = []
  stream.on('data', ({ value }) => values.push(`${value}`))
  return {
    values,
    owned: () => (consumer.assignments ?? []).flatMap(each => each.partitions),
    fetching: () =>
      [...fetches]
        .flatMap(({ topics }) => topics.flatMap(topic => topic.partitions))
        .map(({ partition }) => partition),
    leave: () => consumer.close(true),
  }
}

async function joinKafkaJs(name: string): Promise<Member> {
  const kafka = new Kafka({ brokers: [...cluster.bootstrapServers], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: name, heartbeatInterval: 100, maxWaitTimeInMs: 100 })
  onTestFinished(() => consumer.disconnect())
  let owned: readonly number[] = []
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    owned = payload.memberAssignment[name] ?? []
  })
  const values: string[] = []
  await consumer.subscribe({ topics: [name], fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void values.push(`${message.value}`) })
  // KafkaJS ends its fetches before it joins again.
  return { values, owned: () => owned, fetching: () => [], leave: () => consumer.disconnect() }
}

async function createTopic(topic: string): Promise<void> {
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic, numPartitions: partitions.length }] })
}

/** Whether the metrics have a sample of the group whose line contains all of `parts`. */
async function hasSample(groupId: string, ...parts: readonly string[]): Promise<boolean> {
  const lines = (await cluster.metrics()).split('\n').map(line => `${line}\n`)
  return lines.some(line => [`"${groupId}"`, ...parts].every(part => line.includes(part)))
}

/** Waits for an even split, then checks that each member consumes and commits its partitions. */
async function expectShared(name: string, type: string, round: number, members: readonly Member[]) {
  await eventually(async () => {
    const isEven = members.every(({ owned }) => owned().length === 4 / members.length)
    const isReported =
      (await hasSample(name, 'klamm_consumergroup_state', `type="${type}"`, 'state="Stable"')) &&
      (await hasSample(name, 'kafka_consumergroup_members', ` ${members.length}\n`))
    return (isEven && isReported) || undefined
  }, `an even split in a ${type} group`)
  // Platformatic's client gives up a partition while a fetch for it is still waiting at the broker,
  // and delivers the records of that fetch. A Fetch names no group, so no broker can refuse it.
  await eventually(async () => {
    const isOwn = ({ owned, fetching }: Member) => fetching().every(each => owned().includes(each))
    return members.every(isOwn) || undefined
  }, 'the end of the fetches for revoked partitions')
  await using producer = cluster.client().producer()
  const messages = partitions.map(partition => ({ partition, value: `${round}/${partition}` }))
  await producer.send({ topic: name, messages })
  await eventually(async () => {
    return (await hasSample(name, 'current_offset_sum', ` ${4 * round}\n`)) || undefined
  }, `the commits of round ${round}`)
  for (const { values, owned } of members) {
    const consumed = [...new Set(values.filter(value => value.startsWith(`${round}/`)))]
    expect(consumed.sort()).toEqual(
      owned()
        .map(index => `${round}/${index}`)
        .sort(),
    )
  }
}

test('members keep splitting the partitions evenly after the coordinator moves', async () => {
  await createTopic('shared')
  const first = await joinPlatformatic('shared')
  const second = await joinPlatformatic('shared')
  await expectShared('shared', 'consumer', 1, [first, second])
  for (const to of [2, 3]) await cluster.faults.moveCoordinator({ groupId: 'shared', to })
  await expectShared('shared', 'consumer', 2, [first, second])
  await first.leave()
  await expectShared('shared', 'consumer', 3, [second])
})

test('a KafkaJS member keeps consuming while its group migrates to KIP-848 and back', async () => {
  await createTopic('migrating')
  const classic = await joinKafkaJs('migrating')
  await expectShared('migrating', 'classic', 1, [classic])
  const modern = await joinPlatformatic('migrating')
  await expectShared('migrating', 'consumer', 2, [classic, modern])
  await modern.leave()
  await expectShared('migrating', 'classic', 3, [classic])
  expect([...classic.values, ...modern.values]).toHaveLength(12)
})
