// The behaviours that every client can expect from every cluster. Each check throws if the
// behaviour differs.

import assert from 'node:assert/strict'
import type { CompressionName } from '@klamm/protocol'
import { eventually } from '../eventually.ts'
import { type InteropAdmin, type InteropClient, kip848, type Seen, type Sent } from './client.ts'
import { groupStory, migrationStory } from './group-story.ts'
import type { Site } from './site.ts'
import { TransactionWriter } from './transactions.ts'
import { Unsupported } from './unsupported.ts'

export interface Behaviour {
  readonly name: string
  /** Whether the client supports this behaviour. By default, every client does. */
  readonly isOffered?: (client: InteropClient) => boolean
  /** `witness` is a different client, which must read the same results. */
  check(site: Site, client: InteropClient, witness: InteropClient): Promise<void>
}

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
const assignors = [
  'cooperative-sticky',
  'sticky',
  'range',
  'roundrobin',
  'RoundRobinAssigner',
  kip848,
]

export const behaviours: readonly Behaviour[] = [
  ...codecs.map(codec => ({
    name: `produced records are consumed unchanged: ${codec}`,
    check: (...all: CheckArguments) => recordsComeBack(codec, ...all),
  })),
  { name: 'an idempotent producer writes each record once, in order', check: recordsInOrder },
  { name: 'a consumer starts at an offset or a timestamp', check: readFromThere },
  {
    name: 'a read_committed consumer skips aborted transactions',
    isOffered: ({ readsCommitted }) => readsCommitted,
    check: transactions,
  },
  { name: 'a group resumes from its committed offsets', check: resume },
  ...assignors.map(assignor => ({
    name: `a group shared with @klamm/client: ${assignor}`,
    isOffered: (client: InteropClient) => client.assignors.includes(assignor),
    check: (site: Site, client: InteropClient) => groupStory(site, client, assignor),
  })),
  {
    name: 'a running classic group migrates to KIP-848 and back',
    // Platformatic's classic member sends OffsetFetch with epoch -1, which Apache Kafka rejects
    // after the migration.
    isOffered: ({ name }) => name !== 'platformatic',
    check: migrationStory,
  },
  { name: 'producing to an unknown topic auto-creates it', check: createdBySending },
  { name: 'topics are created, expanded with partitions and deleted', ...administered(topics) },
  { name: 'topic configs are altered and described', ...administered(configs) },
  { name: 'groups are listed, described and deleted', ...administered(groups) },
]

type CheckArguments = Parameters<Behaviour['check']>

const startMs = 1_700_000_000_000

function numbered(from: number, to: number): Sent[] {
  return Array.from({ length: to - from }, (_, i) => record(from + i))
}

function record(index: number, value: string | null = `${index}`): Sent {
  return { key: `${index % 3}`, value, headers: [], timestamp: startMs + index * 1_000 }
}

const valuesOf = (records: readonly Sent[]): (string | null)[] => records.map(({ value }) => value)

async function recordsComeBack(
  compression: CompressionName,
  ...[site, client, witness]: CheckArguments
): Promise<void> {
  const topic = await site.newTopic()
  const headers = [
    ['a', 'x'],
    ['b', '1'],
    ['b', '2'],
  ] as const
  const sent: Sent[] = [
    { ...record(0, 'with headers'), headers },
    { ...record(1, 'no key'), key: null },
    record(2, null),
    { ...record(3, ''), key: '' },
    record(4, 'z'.repeat(100_000)),
  ]
  const sentMs = Date.now()
  await client.send(topic, [sent], { compression })
  for (const reader of [client, witness]) {
    const seen = await reader.read(topic, sent.length)
    const times = seen.map(({ timestamp }) => timestamp)
    if (!client.setsTimestamps) {
      assert(
        times.every(each => each >= sentMs && each <= Date.now()),
        `the timestamps must be the time of the send, got ${times}`,
      )
    }
    const expected = sent.map((each, offset): Seen => {
      const timestamp = client.setsTimestamps ? each.timestamp : (times[offset] ?? 0)
      return { ...each, timestamp, partition: 0, offset }
    })
    assert.deepEqual(seen, expected, `as consumed by ${reader.name}`)
  }
}

async function recordsInOrder(...[site, client]: CheckArguments): Promise<void> {
  const topic = await site.newTopic()
  const sent = numbered(0, 50)
  const oneByOne = sent.map(each => [each])
  await client.send(topic, oneByOne, { isIdempotent: true })
  assert.deepEqual(valuesOf(await client.read(topic, sent.length)), valuesOf(sent))
  const [offsets] = await site.admin.fetchTopicOffsets(topic)
  assert.equal(offsets?.high, sent.length)
}

async function readFromThere(...[site, client]: CheckArguments): Promise<void> {
  const topic = await site.newTopic()
  const sent = numbered(0, 10)
  const messages = sent.map(each => ({ ...each, partition: 0 }))
  await site.producer.send({ topic, messages })
  const byOffset = await client.read(topic, 3, { from: { offset: 7 } })
  assert.deepEqual(valuesOf(byOffset), ['7', '8', '9'])
  const between = startMs + 5_500
  const byTime = await client.read(topic, 4, { from: { timestamp: between } })
  assert.deepEqual(valuesOf(byTime), ['6', '7', '8', '9'])
}

async function transactions(...[site, client]: CheckArguments): Promise<void> {
  await site.demand('EndTxn')
  const topic = await site.newTopic()
  await using writer = await TransactionWriter.open(site, topic)
  await writer.commits(['0', '1'])
  await writer.aborts(['x'])
  await site.producer.send({ topic, messages: [{ value: '2' }] })
  await writer.aborts(['y'])
  await writer.commits(['3'])
  const all = await client.read(topic, 6, { isUncommitted: true })
  assert.deepEqual(valuesOf(all), ['0', '1', 'x', '2', 'y', '3'])
  // A read_committed consumer blocks at an open transaction until the transaction completes.
  const open = await writer.begins(['z'])
  const committed = client.read(topic, 5)
  await open.abort()
  await writer.commits(['4'])
  assert.deepEqual(valuesOf(await committed), ['0', '1', '2', '3', '4'])
}

async function resume(...[site, client]: CheckArguments): Promise<void> {
  const topic = await site.newTopic()
  const groupId = site.newName()
  const readOn = async (from: number, to: number): Promise<void> => {
    await client.send(topic, [numbered(from, to)], {})
    const member = await client.join(groupId, topic, client.assignors[0] ?? '')
    const isDone = async (): Promise<true | undefined> =>
      member.seen.length >= to - from || undefined
    await eventually(
      isDone,
      () => `consuming records ${from} to ${to} (got ${valuesOf(member.seen)})`,
    )
    await member.leave()
    assert.deepEqual(valuesOf(member.seen), valuesOf(numbered(from, to)))
  }
  await readOn(0, 10)
  await readOn(10, 20)
}

async function createdBySending(...[site, client]: CheckArguments): Promise<void> {
  const name = 'auto.create.topics.enable'
  if ((await site.brokerConfig(name)) === 'false') throw new Unsupported(`${name} is false`)
  const topic = site.newName()
  await client.send(topic, [numbered(0, 1)], {})
  assert.deepEqual(valuesOf(await client.read(topic, 1)), ['0'])
  assert((await client.topics()).includes(topic))
}

type AdminCheck = (site: Site, admin: InteropAdmin, client: InteropClient) => Promise<void>

/** Builds a behaviour that applies only to clients with an admin API. */
function administered(check: AdminCheck): Omit<Behaviour, 'name'> {
  return {
    isOffered: ({ admin }) => admin !== undefined,
    async check(site, client) {
      assert(client.admin)
      await check(site, client.admin, client)
    },
  }
}

async function topics(site: Site, admin: InteropAdmin, client: InteropClient): Promise<void> {
  const topic = site.newName()
  const hasPartitions = (count: number): Promise<true> =>
    eventually(
      async () => (await admin.partitions(topic)) === count || undefined,
      `${topic} has ${count} partitions`,
    )
  await admin.createTopic(topic, 2)
  await hasPartitions(2)
  await admin.grow(topic, 4)
  await hasPartitions(4)
  await admin.deleteTopic(topic)
  await eventually(
    async () => !(await client.topics()).includes(topic) || undefined,
    `the deletion of ${topic}`,
  )
}

async function configs(site: Site, admin: InteropAdmin): Promise<void> {
  const topic = await site.newTopic()
  await admin.setConfig(topic, 'retention.ms', '86400000')
  await eventually(
    async () => (await admin.config(topic, 'retention.ms')) === '86400000' || undefined,
    'the new retention.ms',
  )
}

async function groups(site: Site, admin: InteropAdmin, client: InteropClient): Promise<void> {
  const groupId = site.newName()
  const topic = await site.newTopic()
  const is = (...expected: readonly [state: string, members: number]): Promise<true> =>
    eventually(
      async () => `${await admin.describeGroup(groupId)}` === `${expected}` || undefined,
      `${groupId} is ${expected}`,
    )
  const member = await client.join(groupId, topic, client.assignors[0] ?? '')
  await is('Stable', 1)
  assert((await admin.groups()).includes(groupId))
  await member.leave()
  await is('Empty', 0)
  await admin.deleteGroup(groupId)
  assert(!(await admin.groups()).includes(groupId))
}
