// The routes that an on-call engineer needs: brokers, deletions, quotas, reassignments, sorted
// lists and what needs attention. They share one cluster with users.

import { nodeClock } from '@klamm/base/node'
import { type Admin, type Kafka, UnrecoverableError } from '@klamm/client'
import { avro, jsonSchema, protobuf, SchemaRegistry } from '@klamm/client/schema-registry'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Attention } from '../api/attention.ts'
import type { Messages } from '../api/messages.ts'
import { type Reply, TestBrowser, type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let kafka: Kafka
let admin: Admin
let root: TestConsole
let bob: TestBrowser

const records = (count: number, partition = 0) =>
  Array.from({ length: count }, (_, i) => ({
    value: 'x'.repeat(100),
    partition,
    timestamp: t0 + i,
  }))

const t0 = nodeClock.wallMs()

beforeAll(async () => {
  cluster = await startTestCluster({
    zones: 3,
    schemaRegistry: true,
    logLevel: 'silent',
    users: ['root', 'bob'].map(name => ({ name, password: `secret of ${name}` })),
    config: { 'super.users': 'User:root' },
    topics: {
      'size-a': { numPartitions: 1, messages: records(1) },
      'size-b': { numPartitions: 2, messages: [...records(30), ...records(30, 1)] },
      'size-c': { numPartitions: 1, messages: records(40) },
      trimmed: { numPartitions: 2, messages: [...records(10), ...records(4, 1)] },
    },
  })
  kafka = cluster.client()
  admin = kafka.admin()
  const acl = { principal: 'User:bob', permission: 'allow', operation: 'describe' } as const
  await admin.createAcls([
    { ...acl, resourceType: 'topic', resourceName: 'trimmed' },
    { ...acl, resourceType: 'group', resourceName: 'old' },
  ])
  root = await testConsole({ cluster })
  bob = new TestBrowser(root.url)
  await bob.open(root.url)
  for (const [username, browser] of Object.entries({ root, bob })) {
    await browser.post('/session', { username, password: `secret of ${username}` })
  }
})

afterAll(async () => {
  await root[Symbol.asyncDispose]()
  await cluster.close()
})

async function errorOf(reply: Promise<Reply<{ error?: { message: string } }>>): Promise<string> {
  const { status, body } = await reply
  return `${status} ${body.error?.message}`
}

const commit = (groupId: string, topic: string, offset: number) =>
  admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset }] })

const names = async (path: string, query: object, browser: TestBrowser = root) =>
  (await browser.get(path, { ...query })).items.map((each: { name: string }) => each.name)

test('a broker has its replicas with their sizes, its disks and its configs', async () => {
  const [id] = (await admin.describeCluster()).brokers.map(({ brokerId }) => brokerId)
  const path = `/brokers/${id}`
  const broker = await root.get(path)
  expect(broker).toMatchObject({ brokerId: id, state: 'up', directories: [{ error: null }] })
  expect(broker.directories[0].sizeBytes).toBeGreaterThan(10_000)
  const largest = await root.get(`${path}/partitions`, { search: 'size-', sort: '-size' })
  expect(largest).toMatchObject({
    total: 4,
    items: [{ topic: 'size-c' }, {}, {}, { topic: 'size-a' }],
  })
  const config = 'log.cleaner.backoff.ms'
  const shown = async () =>
    (await root.get(`${path}/configs`)).configs.find(
      ({ name }: { name: string }) => name === config,
    )
  expect((await root.request('PATCH', path, { configs: { [config]: '1234' } })).status).toBe(200)
  await expect.poll(shown).toMatchObject({ value: '1234', source: 'dynamic-broker' })
  await root.request('PATCH', path, { configs: { [config]: null } })
  await expect.poll(shown).not.toMatchObject({ value: '1234' })
  expect(await errorOf(root.request('GET', '/brokers/99'))).toBe('404 there is no broker 99')
  expect(await errorOf(root.request('GET', '/brokers/x'))).toMatch(/^400 the broker id/)
  expect(await bob.get(path)).toMatchObject({ replicas: 2, directories: null })
  expect((await bob.request('GET', `${path}/configs`)).status).toBe(403)
})

test('topics are sorted by size across pages, and unknown sizes are counted', async () => {
  const query = { search: 'size-', pageSize: 1 }
  expect(await names('/topics', { ...query, sort: '-size' })).toEqual(['size-b'])
  expect(await names('/topics', { ...query, sort: 'size', page: 2 })).toEqual(['size-c'])
  expect(await bob.get('/topics', { sort: 'size' })).toMatchObject({ total: 1, unsorted: 1 })
})

test('records are deleted up to the previewed offsets', async () => {
  const path = '/topics/trimmed/delete-records'
  expect((await root.get(path, { before: 'time', value: t0 + 6 })).partitions).toEqual([
    { partition: 0, offset: '6', deleted: 6, kept: 4 },
    { partition: 1, offset: '4', deleted: 4, kept: 0 },
  ])
  const preview = await root.get(path, { before: 'end', partitions: '1' })
  await using producer = kafka.producer()
  await producer.send({ topic: 'trimmed', messages: records(1, 1) })
  expect((await bob.post(path, preview)).status).toBe(403)
  expect((await root.post(path, preview)).status).toBe(200)
  expect(await admin.fetchTopicOffsets('trimmed')).toMatchObject([{ low: 0 }, { low: 4, high: 5 }])
  const post = (topic: string, partition: number, offset: string) =>
    errorOf(root.post(`/topics/${topic}/delete-records`, { partitions: [{ partition, offset }] }))
  expect(await post('trimmed', 0, '11')).toMatch(/^400 .* at most its end offset 10/)
  expect(await post('trimmed', 0, '-1')).toMatch(/^400 /)
  expect(await post('trimmed', 2, '0')).toMatch(/^400 .* between 0 and 1/)
  await admin.createTopics({
    topics: [{ topic: 'table', configs: { 'cleanup.policy': 'compact' } }],
  })
  expect(await post('table', 0, '0')).toMatch(/^409 .* tombstone/)
})

test('a group and its offsets are deleted, but not while it has members', async () => {
  await commit('old', 'size-a', 0)
  await commit('old', 'trimmed', 1)
  const remove = (query: string, browser: TestBrowser = root) =>
    browser.request('DELETE', `/group${query}`)
  expect((await remove('/offsets?groupId=old&topic=trimmed', bob)).status).toBe(403)
  expect((await remove('?groupId=old', bob)).status).toBe(403)
  expect((await remove('/offsets?groupId=old&topic=trimmed')).status).toBe(200)
  expect(await admin.fetchOffsets({ groupId: 'old' })).toMatchObject([{ topic: 'size-a' }])
  expect((await remove('/offsets?groupId=old&topic=trimmed')).status).toBe(404)
  {
    await using consumer = kafka.consumer({ groupId: 'old' })
    await consumer.subscribe({ topics: ['size-a'] })
    await new Promise(eachMessage => consumer.run({ eachMessage: async m => eachMessage(m) }))
    expect(await errorOf(remove('?groupId=old'))).toMatch(/^409 .* stop its consumers first/)
    expect(await errorOf(remove('/offsets?groupId=old&topic=size-a'))).toMatch(/^409 /)
  }
  expect((await remove('?groupId=old')).status).toBe(200)
  expect((await remove('?groupId=old')).status).toBe(404)
})

test('quotas are set, changed and removed', async () => {
  const alter = (entity: object, limits: object, browser: TestBrowser = root) =>
    browser.request('PATCH', '/quotas', { entity, limits })
  const listed = async () => (await root.get('/quotas', { search: 'ETL' })).items
  const entity = { user: 'etl', clientId: null }
  await alter(entity, { producer_byte_rate: 1e6, request_percentage: 12.5 })
  await alter(entity, { producer_byte_rate: null })
  await expect.poll(listed).toEqual([{ entity, limits: { request_percentage: 12.5 } }])
  expect(await errorOf(alter(entity, { speed: 1 }))).toMatch(/^400 .*speed/)
  expect(await errorOf(alter({}, { producer_byte_rate: 1 }))).toMatch(/^400 entity: must have/)
  expect((await alter(entity, { request_percentage: null }, bob)).status).toBe(403)
  await alter(entity, { request_percentage: null })
  await expect.poll(listed).toEqual([])
})

test('a reassignment is planned with warnings, and refused once the plan is outdated', async () => {
  const ids = (await admin.describeCluster()).brokers.map(({ brokerId }) => brokerId)
  const [a, b] = ids
  const replicasOf = async () =>
    (await admin.describeTopics(['size-b']))[0]?.partitions.map(({ replicas }) => replicas)
  const plan = (placement: string, brokers: string) =>
    root.request(
      'GET',
      `/operations/reassignments/plan?topic=size-b&placement=${placement}&brokers=${brokers}`,
    )
  const start = (moves: unknown, browser: TestBrowser = root) =>
    browser.post('/operations/reassignments', { topic: 'size-b', moves })
  expect(await errorOf(plan('spread', `${a}`))).toMatch(/^409 .* only 1 broker would be left/)
  expect(await errorOf(plan('exact', `${a},99`))).toMatch(/^400 the brokers must be unique/)
  const { moves, warnings } = (await plan('exact', `${a}`)).body
  expect(warnings).toEqual([
    expect.stringMatching(/^2 partitions .* fewer replicas/),
    expect.stringMatching(/fewer zones/),
  ])
  expect((await start(moves, bob)).status).toBe(403)
  expect((await start(moves)).status).toBe(201)
  await expect.poll(replicasOf).toEqual([[a], [a]])
  expect(await errorOf(start(moves))).toMatch(/^409 /)
  await expect
    .poll(async () => (await plan('spread', `${a},${b}`)).body.moves)
    .toEqual([
      { partition: 0, before: [a], replicas: [b], copyBytes: expect.toSatisfy(n => n > 3_000) },
    ])
})

test('the overview finds groups without consumers and dying jobs, and lists sort by them', async () => {
  await commit('behind', 'size-c', 5)
  await commit('current', 'size-c', 40)
  await admin.createTopics({ topics: [{ topic: 'paid', numPartitions: 1 }] })
  await using producer = kafka.producer({ transactionalId: 'payer' })
  await producer.transaction(each => each.send({ topic: 'paid', messages: [{ value: 'a' }] }))
  await commit('before-a-marker', 'paid', 1)
  await expect
    .poll(async () => (await root.get('/group', { groupId: 'before-a-marker' })).lag)
    .toBe(1)
  await using idle = await kafka.queue('idle')
  await idle.add('wait', {})
  await using mail = await kafka.queue('mail')
  await mail.add('send', {})
  await using _worker = mail.worker(() => {
    throw new UnrecoverableError('no such mailbox\nsecond line')
  })
  await expect
    .poll(() => root.get<Attention>('/attention'))
    .toMatchObject({
      groups: {
        items: [{ groupId: 'behind', kind: 'stopped', lag: 35 }],
        checked: 3,
        unchecked: [],
      },
      queues: {
        items: [
          {
            name: 'mail',
            kind: 'dying',
            dead: 1,
            last: { error: expect.stringMatching(/mailbox$/) },
          },
          { name: 'idle', kind: 'no-workers', waiting: 1 },
        ],
        unchecked: [],
      },
    })
  expect(await names('/queues', { sort: '-dead', pageSize: 1 })).toEqual(['mail'])
  expect(await names('/queues', { sort: '-waiting', pageSize: 1 })).toEqual(['idle'])
  expect(await bob.get('/attention')).toMatchObject({
    groups: { total: 0, unchecked: [expect.stringContaining('ACLs may hide')] },
    queues: { total: 0, unchecked: [expect.stringContaining('ACLs may hide')] },
  })
  for (const path of ['/group?groupId=mail', '/group/offsets?groupId=mail&topic=mail']) {
    expect(await errorOf(root.request('DELETE', path))).toMatch(/^400 .* jobs of queue mail/)
  }
  for (const topic of ['mail', '__consumer_offsets']) {
    const body = { partitions: [{ partition: 0, offset: '0' }] }
    expect(await errorOf(root.post(`/topics/${topic}/delete-records`, body))).toMatch(
      /^400 cannot delete records of topic/,
    )
  }
})

test("the cluster's own registry decodes all three formats, with each user's ACLs", async () => {
  const auth = { username: 'root', password: 'secret of root' }
  const registry = new SchemaRegistry({ url: cluster.schemaRegistryUrl, auth })
  const fields = [{ name: 'name', type: 'string' }]
  const serdes = [
    avro(registry, { subject: 'a', schema: { type: 'record', name: 'Guest', fields } }),
    protobuf(registry, {
      subject: 'p',
      schema: 'syntax = "proto3"; message G { string name = 1; }',
    }),
    jsonSchema(registry, { subject: 'j', schema: { type: 'object' } }),
  ]
  await admin.createTopics({ topics: [{ topic: 'guests', numPartitions: 1 }] })
  for (const value of serdes) {
    await using producer = kafka.producer({ value })
    await producer.send({ topic: 'guests', messages: [{ value: { name: 'Ada' } }] })
  }
  const acl = { principal: 'User:bob', permission: 'allow', operation: 'read' } as const
  await admin.createAcls([{ ...acl, resourceType: 'topic', resourceName: 'guests' }])
  const filters = [{ field: 'value', path: 'name', op: 'equals', value: 'Ada' }]
  const { items } = await root.get<Messages>('/topics/guests/messages', { from: 'oldest', filters })
  expect(items.map(({ value }) => value?.format)).toEqual(['avro', 'protobuf', 'json-schema'])
  expect(await root.get('/schemas', { id: items[1]?.value?.schemaId })).toMatchObject({
    items: [{ subject: 'p', latest: { schemaType: 'PROTOBUF' }, compatibility: 'BACKWARD' }],
  })
  expect((await root.get('/schemas')).total).toBe(3)
  expect((await bob.get('/schemas')).total).toBe(0)
  expect((await bob.request('GET', '/schema?subject=a')).status).toBe(403)
})

test('the overview says so if it cannot tell when the dead jobs of a queue died', async () => {
  await using queue = await kafka.queue('sealed')
  await using _worker = queue.worker(() => Promise.reject(new UnrecoverableError('no')))
  await queue.add('send', {})
  const acl = { principal: 'User:bob', permission: 'allow', resourceName: '*' } as const
  const acls = (['topic', 'group'] as const).flatMap(resourceType =>
    (['describe', 'describeConfigs'] as const).map(operation => ({
      ...acl,
      resourceType,
      operation,
    })),
  )
  await admin.createAcls(acls)
  await expect
    .poll(async () => (await bob.get<Attention>('/attention')).queues.unchecked)
    .toContainEqual(expect.stringMatching(/may be recent .*sealed/))
})
