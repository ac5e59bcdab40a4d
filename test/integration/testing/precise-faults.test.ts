// Faults that match particular requests, with real clients. The first tests run in every mode,
// because there the brokers ask their parent; the others do not depend on the mode.

import { spawnSync } from 'node:child_process'
import { present } from '@klamm/base'
import { Kafka, string } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { ApiVersions, errorCodes, Metadata, OffsetCommit, Produce } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { startTestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

const patient = { timeoutMs: 60_000 }
let cluster: Cluster

function useCluster(mode: 'inline' | 'worker' | 'process'): void {
  beforeAll(async () => {
    // The tests count on their leaders, so a busy machine must not get a broker fenced.
    const config = { 'broker.session.timeout.ms': 120_000, 'replica.lag.time.max.ms': 120_000 }
    cluster = await testCluster({ mode, durability: 'memory', config })
  })
  afterEach(() => cluster.faults.heal())
  afterAll(() => cluster?.close())
}

/** Creates topics whose partitions have these leaders, and stores one record in each. */
async function create(topics: readonly string[], leaders: readonly number[]): Promise<void> {
  await using admin = cluster.client().admin()
  const replicaAssignment = leaders.map((leader, partition) => {
    return { partition, replicas: [leader, ...cluster.brokerIds.filter(id => id !== leader)] }
  })
  await admin.createTopics({ topics: topics.map(topic => ({ topic, replicaAssignment })) })
  await using producer = cluster.client().producer()
  const messages = leaders.map((_, partition) => ({ partition, value: 'first' }))
  for (const topic of topics) await producer.send({ topic, messages })
}

async function endsOf(topic: string): Promise<number[]> {
  await using admin = cluster.client().admin()
  return (await admin.fetchTopicOffsets(topic)).map(({ high }) => high)
}

const addressOf = (brokerId: number): string =>
  present(cluster.bootstrapServers[brokerId - 1], 'the broker runs')

describe.each(['inline', 'worker', 'process'] as const)('in mode %s', mode => {
  useCluster(mode)

  test('skip and count select the same requests whichever broker gets them', async () => {
    await create(['orders', 'other'], [1, 2, 3])
    const rule = { api: 'Produce', topic: 'orders', skip: 1, count: 2 } as const
    const fault = await cluster.faults.answer({ ...rule, error: 'INVALID_RECORD' })
    await using producer = cluster.client().producer()
    const hits: number[] = []
    for (const partition of [0, 1, 2, 0]) {
      const messages = [{ partition, value: 'x' }]
      await producer.send({ topic: 'other', messages })
      await Promise.allSettled([producer.send({ topic: 'orders', messages })])
      hits.push(fault.hits)
    }
    expect(hits).toEqual([0, 1, 2, 2])
    expect(await endsOf('orders')).toEqual([3, 1, 1])
    expect(fault.requests).toMatchObject([
      { brokerId: 2, api: 'Produce', partitions: [{ topic: 'orders', partition: 1 }] },
      { brokerId: 3, clientId: 'klamm', topics: ['orders'] },
    ])
  })

  test('a held request has not run, and one whose response is held has', async () => {
    await create(['held'], [1])
    await using producer = cluster.client().producer()
    for (const [i, at] of (['request', 'response'] as const).entries()) {
      const held = await cluster.faults.hold({ api: 'Produce', topic: 'held', at })
      let isSent = false
      const sending = producer.send({ topic: 'held', messages: [{ value: at }] }).then(() => {
        isSent = true
      })
      await held.hit(patient)
      expect([await endsOf('held'), isSent]).toEqual([[1 + 2 * i], false])
      await held.release()
      await sending
    }
  })

  test.each(['silent', 'reset'] as const)('a %s cut stops only its client', async how => {
    const topic = `cut-${how}`
    await create([topic], [1])
    const messages = [{ value: 'x' }]
    const brokers = cluster.bootstrapServers
    await using inProcess = cluster.client({ clientId: 'cut' }).producer()
    await using remote = new Kafka({ brokers, clientId: 'cut' }).producer()
    await using spared = cluster.client().producer()
    const sendBoth = () => Promise.all([inProcess, remote].map(p => p.send({ topic, messages })))
    await sendBoth()
    const cut = await cluster.faults.cutClients({ clientId: 'cut', brokerId: 1, how })
    const open = cut.hits
    expect(open).toBeGreaterThanOrEqual(2)
    const sending = sendBoth()
    await using late = cluster.client({ clientId: 'cut' }).producer()
    const sendingLate = late.send({ topic, messages })
    await cut.hit({ ...patient, count: open + 1 })
    await spared.send({ topic, messages })
    expect(await endsOf(topic)).toEqual([4])
    await cut.heal()
    await Promise.all([sending, sendingLate])
    expect(await endsOf(topic)).toEqual([7])
  })

  test.runIf(mode === 'process')('a fault of a whole API works while the test blocks', async () => {
    const fault = await cluster.faults.answer({ api: 'ApiVersions', loses: 'request' })
    const [host, port] = addressOf(1).split(':')
    const program =
      `const socket = net.connect(${port}, '${host}').on('close', () => console.log('closed'));` +
      'socket.resume().write(Buffer.of(0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 255, 255))'
    const { stdout } = spawnSync(process.execPath, ['-e', program], { timeout: 60_000 })
    expect(`${stdout}`).toBe('closed\n')
    await fault.hit(patient)
  })

  test('closing the cluster lets held requests and cut clients finish', async () => {
    await create(['last'], [1])
    const send = (clientId: string) =>
      cluster
        .client({ clientId })
        .producer()
        .send({ topic: 'last', messages: [{ value: 'x' }] })
    const held = await cluster.faults.hold({ api: 'Produce' })
    const cut = await cluster.faults.cutClients({ clientId: 'cut' })
    const sending = Promise.all([send('held'), send('cut')])
    await Promise.all([held.hit(patient), cut.hit(patient)])
    await cluster.close(patient)
    expect(
      (await sending)
        .flat()
        .map(({ offset }) => offset)
        .sort(),
    ).toEqual([1, 2])
  })
})

describe('in any mode', () => {
  useCluster('inline')

  test.each([9, 13])('Produce v%i fails only in the matching partition', async version => {
    const names = [`a${version}`, `b${version}`]
    await create(names, [1, 1])
    using raw = new RawClient(addressOf(1))
    const topics = names.map(name => ({ name, topicId: 'A'.repeat(22) }))
    const described = await raw.ask(Metadata, 12, { topics })
    const rule = { api: 'Produce', topic: names[0], partition: 0 } as const
    await cluster.faults.answer({ ...rule, error: 'KAFKA_STORAGE_ERROR' })
    const topicData = described.topics.map(({ name, topicId }) => {
      const partitionData = [0, 1].map(index => ({ index, records: [rawBatch()] }))
      return { name: name ?? '', topicId, partitionData }
    })
    const { responses } = await raw.ask(Produce, version, {
      acks: -1,
      timeoutMs: 60_000,
      topicData,
    })
    const errors = responses.map(each => each.partitionResponses.map(p => p.errorCode))
    expect(errors).toEqual([
      [errorCodes.KAFKA_STORAGE_ERROR, 0],
      [0, 0],
    ])
    expect(await Promise.all(names.map(endsOf))).toEqual([
      [1, 2],
      [2, 2],
    ])
  })

  test('admin calls and commits fail only for the matching topic', async () => {
    const { faults } = cluster
    await create(['bad', 'good'], [1])
    const error = 'POLICY_VIOLATION'
    await using admin = cluster.client().admin()
    await faults.answer({ api: 'CreateTopics', topic: 'never', error })
    const topics = [{ topic: 'never' }, { topic: 'created' }]
    await expect(admin.createTopics({ topics })).rejects.toThrow('never')
    expect((await admin.listTopics()).filter(name => /never|created/.test(name))).toEqual([
      'created',
    ])

    await faults.moveCoordinator({ groupId: 'committer', to: 1 })
    await admin.fetchOffsets({ groupId: 'committer' })
    await faults.answer({ api: 'OffsetCommit', groupId: 'committer', topic: 'bad', error })
    await faults.answer({ api: 'Metadata', topic: 'bad', error })
    using raw = new RawClient(addressOf(1))
    const offset = {
      committedOffset: 1,
      committedLeaderEpoch: -1,
      commitTimestamp: -1,
      committedMetadata: null,
    }
    const both = ['bad', 'good'].map(name => {
      return { name, topicId: 'A'.repeat(22), partitions: [{ partitionIndex: 0, ...offset }] }
    })
    const commit = await raw.ask(OffsetCommit, 8, { groupId: 'committer', topics: both })
    expect(commit.topics.map(each => each.partitions[0]?.errorCode)).toEqual([errorCodes[error], 0])
    const metadata = await raw.ask(Metadata, 12, { topics: both })
    expect(metadata.topics.map(({ errorCode }) => errorCode)).toEqual([errorCodes[error], 0])
    expect(metadata.brokers).toHaveLength(3)
  })

  test.each(['Fetch', 'ShareFetch'] as const)('a %s session loses one partition', async api => {
    const [topic, groupId] = [`of-${api}`, `group-of-${api}`]
    await create([topic], [1, 1])
    const kafka = cluster.client()
    await using admin = kafka.admin()
    const configs = { 'share.auto.offset.reset': 'earliest' }
    await admin.alterConfigs({ resources: [{ type: 'group', name: groupId, configs }] })
    const options = { groupId, topics: [topic], value: string(), maxWaitMs: 50 }
    await using consumer =
      api === 'Fetch'
        ? kafka.consumer({ ...options, fromBeginning: true })
        : kafka.shareConsumer(options)
    const seen: unknown[] = []
    const running = consumer.run({ eachMessage: ({ value }) => void seen.push(value) })
    await expect.poll(() => seen, { timeout: 60_000 }).toEqual(['first', 'first'])
    // The session is idle now, so its requests name no partition.
    const error = 'KAFKA_STORAGE_ERROR'
    const fault = await cluster.faults.answer({ api, topic, partition: 0, error })
    await fault.hit(patient)
    await using producer = kafka.producer()
    for (const partition of [0, 1]) {
      await producer.send({ topic, messages: [{ partition, value: `${partition}` }] })
    }
    await expect.poll(() => seen.slice(2), { timeout: 60_000 }).toEqual(['1'])
    await fault.heal()
    await expect.poll(() => seen.slice(2), { timeout: 60_000 }).toEqual(['1', '0'])
    await consumer.close()
    await running
  })

  test('requests are matched by queue and by transactional id', async () => {
    const { faults } = cluster
    const kafka = cluster.client()
    await using mail = await kafka.queue<string, string>('mail')
    const claims = await faults.hold({ api: 'ClaimJobs', topic: mail.topic, at: 'response' })
    const adds = await faults.answer({ api: 'AlterJobs', topic: 'mail', loses: 'answer', count: 1 })
    const job = await mail.add('send', 'x')
    mail.worker(() => 'sent')
    await claims.hit(patient)
    await claims.release()
    expect([await job.waitUntilFinished(), adds.hits]).toEqual(['sent', 1])

    const log = await faults.logRequests({ transactionalId: 'mine' })
    for (const transactionalId of ['other', 'mine']) {
      await using producer = kafka.producer({ transactionalId })
      await producer.transaction(each =>
        each.send({ topic: 'txn', messages: [{ value: 'secret' }] }),
      )
    }
    expect([...new Set(log.requests.map(({ api }) => api))]).toEqual([
      'FindCoordinator',
      'InitProducerId',
      'Produce',
      'EndTxn',
    ])
    expect(JSON.stringify(log.requests)).not.toMatch(/secret|other/)
  })

  test('a held request is dropped when its client disconnects', async () => {
    await create(['dropped'], [1])
    const held = await cluster.faults.hold({ api: 'Produce', count: 1 })
    const producer = cluster.client({ clientId: 'gone' }).producer()
    const sending = producer.send({ topic: 'dropped', messages: [{ value: 'x' }] })
    await held.hit(patient)
    await cluster.faults.cutClients({ clientId: 'gone', how: 'reset' })
    await held.release()
    await Promise.allSettled([sending, producer.close({ timeoutMs: 0 })])
    await using other = cluster.client().producer()
    const [stored] = await other.send({ topic: 'dropped', messages: [{ value: 'y' }] })
    expect(stored?.offset).toBe(1)
  })

  test('limitVersions makes connected and new clients use an older version', async () => {
    const { faults } = cluster
    await create(['old'], [1])
    await using producer = cluster.client().producer()
    const send = () => producer.send({ topic: 'old', messages: [{ value: 'x' }] })
    await send()
    await faults.limitVersions({ api: 'Produce', maxVersion: 7 })
    const log = await faults.logRequests({ api: 'Produce' })
    await send()
    expect(log.requests.map(({ apiVersion }) => apiVersion)).toEqual([13, 7])
    expect(await endsOf('old')).toEqual([3])

    await faults.limitVersions({ api: 'ApiVersions', maxVersion: 2 })
    await faults.limitVersions({ api: 'ListGroups', maxVersion: -1 })
    await using admin = cluster.client().admin()
    await expect(admin.listGroups()).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED_VERSION' })
    using raw = new RawClient(addressOf(1))
    const { apiKeys } = await raw.ask(ApiVersions, 2, {})
    expect(apiKeys).toContainEqual({ apiKey: ApiVersions.key, minVersion: 0, maxVersion: 2 })
  })

  test.each(['classic', 'consumer', 'share'] as const)('expires a %s member', async type => {
    const groupId = `expiring-${type}`
    await create([groupId], [1])
    const { faults } = cluster
    await expect(faults.expireMember({ groupId })).rejects.toThrow('the group has no members')
    const kafka = cluster.client({ clientId: 'slow' })
    const options = { groupId, topics: [groupId] }
    await using consumer =
      type === 'share'
        ? kafka.shareConsumer(options)
        : kafka.consumer({ ...options, groupProtocol: type })
    const running = consumer.run({ eachMessage() {} })
    await consumer.joined()
    await using admin = cluster.client().admin()
    const members = async (): Promise<string[]> => {
      const ids = [groupId]
      const [group] = await (type === 'share'
        ? admin.describeShareGroups(ids)
        : admin.describeGroups(ids))
      return group?.members.map(({ memberId }) => memberId) ?? []
    }
    const before = await members()
    const cut = await faults.cutClients({ clientId: 'slow' })
    await expect(faults.expireMember({ groupId, clientId: 'x' })).rejects.toThrow("clientId 'slow'")
    expect(await faults.expireMember({ groupId, clientId: 'slow' })).toEqual(before)
    expect(await members()).toEqual([])
    await cut.heal()
    await expect.poll(members, { timeout: 60_000 }).toHaveLength(1)
    await consumer.close()
    await running
  })
})

test('a reset drops a held request, and ends the waits for its fault', async () => {
  await using resettable = await startTestCluster({ topics: { t: {} } })
  const send = () =>
    resettable
      .client()
      .producer()
      .send({ topic: 't', messages: [{ value: 'x' }] })
  const held = await resettable.faults.hold({ api: 'Produce' })
  const waits = Promise.allSettled([send(), held.hit({ ...patient, count: 2 })])
  await held.hit(patient)
  await resettable.reset()
  expect((await waits).map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  expect(await send()).toMatchObject([{ offset: 0 }])
})
