// The routes for groups, queues, operations and Explain, on one cluster with users. The diagnoses
// that depend on time are in test/simulation/explain/explain.test.ts.

import type { Admin, Kafka } from '@klamm/client'
import { throttleMoves } from '@klamm/cluster/moves'
import type { Explanation } from '@klamm/inspect/explain/core/explanation'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { TestBrowser, type TestConsole, testConsole } from './testing/test-console.ts'

let cluster: TestCluster
let kafka: Kafka
let admin: Admin
let root: TestConsole
let bob: TestBrowser

const values = (count: number, partition = 0) =>
  Array.from({ length: count }, (_, i) => ({ value: `${i}`, partition }))

/** An id that cannot be used as a segment of a URL path. */
const odd = '../a b/<i>'

beforeAll(async () => {
  cluster = await startTestCluster({
    logLevel: 'silent',
    users: ['root', 'bob'].map(name => ({ name, password: `secret of ${name}` })),
    config: { 'super.users': 'User:root' },
    topics: { orders: { numPartitions: 2, messages: [...values(10), ...values(4, 1)] }, other: {} },
  })
  kafka = cluster.client({ clientId: 'shop' })
  admin = kafka.admin()
  const commit = (groupId: string, topic: string, ...offsets: number[]) =>
    admin.setOffsets({
      groupId,
      topic,
      partitions: offsets.map((offset, partition) => ({ partition, offset })),
    })
  await commit(odd, 'orders', 3, 1)
  await commit('billing', 'orders', 9, 4)
  await commit('audit', 'other', 0)
  const acl = { principal: 'User:bob', permission: 'allow', operation: 'describe' } as const
  await admin.createAcls([
    { ...acl, resourceType: 'topic', resourceName: 'orders' },
    { ...acl, resourceType: 'group', resourceName: 'billing' },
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

async function errorOf(reply: Promise<{ status: number; body: { error?: { message: string } } }>) {
  const { status, body } = await reply
  return `${status} ${body.error?.message}`
}

function explain(kind: string, name: string, browser: TestBrowser = root): Promise<Explanation> {
  return browser.get('/explain', { kind, name, windowMs: 1_000 })
}

describe('groups', () => {
  test('are listed by page with their lag, and can be sorted by it or selected by topic', async () => {
    expect(await root.get('/groups', { pageSize: 2, page: 2 })).toEqual({
      hidden: 0,
      items: [
        {
          verdict: expect.objectContaining({ kind: 'stopped', lag: 1, partitions: 1 }),
          groupId: 'billing',
          type: 'classic',
          state: 'Empty',
          members: 0,
          topics: 1,
          lag: 1,
          error: null,
        },
      ],
      total: 3,
      page: 2,
      pageSize: 2,
    })
    const ids = async (query: Record<string, string>, browser: TestBrowser = root) =>
      (await browser.get('/groups', query)).items.map((each: { groupId: string }) => each.groupId)
    expect(await ids({ sort: '-lag' })).toEqual([odd, 'billing', 'audit'])
    expect(await ids({ topic: 'orders', search: 'BILL' })).toEqual(['billing'])
    expect(await ids({ topic: 'other' })).toEqual(['audit'])
    expect(await ids({ sort: '-lag' }, bob)).toEqual(['billing'])
  })

  test('show their lag by topic, by partition and over time', async () => {
    const detail = await root.get('/group', { groupId: odd })
    expect(detail).toMatchObject({
      lag: 10,
      topicLags: [{ topic: 'orders', partitions: 2, lag: 10 }],
    })
    expect(detail.history.at(-1)).toEqual({ timeMs: expect.any(Number), lag: 10 })
    expect(
      (await root.get('/group/partitions', { groupId: odd, sort: 'lag' })).items,
    ).toMatchObject([
      { topic: 'orders', partition: 1, offset: '1', endOffset: '4', lag: 3, memberId: null },
      { topic: 'orders', partition: 0, offset: '3', endOffset: '10', lag: 7 },
    ])
    expect(await errorOf(root.request('GET', '/group?groupId=nope'))).toBe(
      '404 there is no group nope',
    )
    expect((await bob.request('GET', '/group?groupId=audit')).status).toBe(403)
  })

  test.each(['classic', 'consumer'] as const)(
    'of type %s show their members, and reject an offset reset while they have any',
    async type => {
      const groupId = `live-${type}`
      await using consumer = kafka.consumer({
        groupId,
        topics: ['orders'],
        groupProtocol: type,
        fromBeginning: true,
      })
      void consumer.run({ eachMessage: () => {} })
      await cluster.waitForZeroLag(groupId, 'orders', { timeoutMs: 60_000 })
      expect(await root.get('/group', { groupId })).toMatchObject({ type, members: 1, lag: 0 })
      expect((await root.get('/group/members', { groupId })).items).toMatchObject([
        { clientId: 'shop', partitions: 2, assignment: [{ topic: 'orders', partitions: [0, 1] }] },
      ])
      expect((await root.get('/group/partitions', { groupId })).items[0].clientId).toBe('shop')
      const reset = { groupId, topic: 'orders', partitions: [{ partition: 0, offset: '0' }] }
      expect(await errorOf(root.post('/group/reset', reset))).toMatch(/^409 .*stop its consumers/)
    },
  )

  test.each(['classic', 'share'])(
    'of type %s are reset to the offsets that the preview showed',
    async type => {
      const [groupId, topic] = [`reset-${type}`, 'orders']
      const start = { groupId, topic, partitions: [{ partition: 0, offset: 6 }] }
      await (type === 'share' ? admin.setShareOffsets(start) : admin.setOffsets(start))
      // In partitions without a start offset, a share group starts at the end offset.
      const unset = type === 'share' ? { before: '4', change: 0 } : { before: null, change: null }
      const unread = type === 'share' ? 0 : 4
      const preview = (query: object) =>
        root.get('/group/reset-preview', { groupId, topic, ...query })
      expect(await preview({ to: 'offset', value: 8 })).toEqual({
        members: 0,
        partitions: [
          { partition: 0, before: '6', offset: '8', change: 2, lag: 2 },
          { partition: 1, ...unset, offset: '4', lag: 0 },
        ],
      })
      const future = await preview({ to: 'time', value: 2 ** 50, partitions: '1,0' })
      expect(future.partitions).toMatchObject([{ offset: '4' }, { offset: '10' }])
      const { partitions } = await preview({ to: 'earliest', partitions: '0' })
      expect(await root.get('/group', { groupId })).toMatchObject({ type, lag: 4 + unread })
      expect((await root.post('/group/reset', { groupId, topic, partitions })).status).toBe(200)
      expect(await root.get('/group', { groupId })).toMatchObject({ lag: 10 + unread })
    },
  )

  test('reject a reset to an offset or a partition that does not exist', async () => {
    const reset = (partition: number, offset: string) =>
      errorOf(
        root.post('/group/reset', {
          groupId: 'billing',
          topic: 'orders',
          partitions: [{ partition, offset }],
        }),
      )
    expect(await reset(0, '11')).toMatch(/^400 .*at most its end offset 10, got 11/)
    expect(await reset(2, '0')).toMatch(/^400 .*between 0 and 1, got 2/)
    expect(await reset(0, '-1')).toMatch(/^400 /)
    const path = '/group/reset-preview?groupId=billing&topic=orders&to=time'
    expect(await errorOf(root.request('GET', path))).toMatch(/^400 value/)
  })
})

test('a queue shows its jobs in each state, and redrives and cancels them', async () => {
  await using queue = await kafka.queue('mail', { attempts: 1 })
  const dead = await queue.add('welcome', { to: 'nobody' })
  const worker = queue.worker(() => Promise.reject(new Error('not an address')))
  await expect(dead.waitUntilFinished()).rejects.toThrow()
  await expect.poll(() => queue.getJobCounts()).toMatchObject({ active: 0, dead: 1 })
  await worker.close()
  await queue.add('large', 'ü'.repeat(20_000))
  await kafka.producer().send({ topic: 'mail', messages: [{ value: Uint8Array.of(0xff, 0) }] })
  await queue.add('reminder', 1, { delay: 3_600_000, jobId: '../r' })

  const counts = { waiting: 2, active: 0, delayed: 1, dead: 1 }
  await expect
    .poll(() => root.get('/queues'))
    .toMatchObject({ items: [{ name: 'mail', counts, workers: 0, error: null }] })
  expect(await root.get('/queues/mail')).toMatchObject({ counts, settings: { attempts: 1 } })
  const jobs = (state: string, limit = 50) => root.get('/queues/mail/jobs', { state, limit })
  expect((await jobs('waiting')).items.map((job: { data: unknown }) => job.data)).toEqual([
    { text: `"${'ü'.repeat(8_191)}`, encoding: 'utf8', bytes: 40_002, isTruncated: true },
    { text: '/wA=', encoding: 'base64', bytes: 2, isTruncated: false },
  ])
  expect(await jobs('waiting', 1)).toMatchObject({ items: [{ name: 'large' }], hasMore: true })
  expect((await jobs('delayed')).items).toMatchObject([{ id: '../r', name: 'reminder' }])
  expect((await jobs('dead')).items).toMatchObject([
    {
      id: dead.id,
      data: { text: '{"to":"nobody"}' },
      error: expect.stringContaining('not an address'),
    },
  ])
  await queue.upsertJobScheduler('digest', { pattern: '0 0 29 2 *' })
  expect((await root.get('/queues/mail/schedulers')).items).toMatchObject([
    { id: 'digest', tz: null },
  ])

  expect((await bob.post('/queues/mail/redrive', { all: true })).status).toBe(403)
  expect((await root.post('/queues/mail/redrive', { ids: [] })).status).toBe(400)
  expect((await root.post('/queues/mail/redrive', { ids: [dead.id] })).body).toEqual({
    redriven: 1,
  })
  expect((await root.post('/queues/mail/cancel', { ids: ['../r'] })).body).toEqual({
    results: [{ id: '../r', result: 'removed' }],
  })
  await expect.poll(() => queue.getJobCounts()).toMatchObject({ waiting: 3, delayed: 0, dead: 0 })
  expect(await errorOf(root.request('GET', '/queues/orders/jobs'))).toBe(
    '404 queue orders does not exist',
  )
})

describe('operations', () => {
  test('show the quorum', async () => {
    const { leaderId, replicas } = await root.get('/operations/quorum')
    expect(replicas).toMatchObject(
      [1, 2, 3].map(brokerId => ({ brokerId, role: brokerId === leaderId ? 'leader' : 'voter' })),
    )
    expect(replicas[leaderId - 1].lag).toBe(0)
  })

  test('show the progress of a reassignment, and cancel it', async () => {
    const at = { topic: 'moving', partition: 0 }
    await admin.createTopics({
      topics: [{ topic: at.topic, replicaAssignment: [{ partition: 0, replicas: [1] }] }],
    })
    const producer = kafka.producer()
    for (let i = 0; i < 4; i++)
      await producer.send({ topic: at.topic, messages: [{ value: Buffer.alloc(900_000) }] })
    const moves = [{ ...at, replicas: [2] }]
    await using _ = await throttleMoves(admin, moves, 1)
    await admin.alterPartitionReassignments(moves)
    const [moving] = (await root.get('/operations/reassignments')).items
    expect(moving).toMatchObject({
      ...at,
      adding: [2],
      removing: [1],
      copiedBytes: expect.any(Number),
    })
    expect(moving.totalBytes).toBeGreaterThan(3_600_000)
    expect(moving.copiedBytes).toBeLessThan(moving.totalBytes)
    expect((await root.post('/operations/reassignments/cancel', at)).status).toBe(200)
    expect((await root.get('/operations/reassignments')).total).toBe(0)
  })

  test('show an open transaction, and abort it without fencing an idle producer', async () => {
    const producer = kafka.producer({ transactionalId: odd })
    const abort = async () =>
      (await root.post('/operations/transactions/abort', { transactionalId: odd })).body
    const running = producer.transaction(async transaction => {
      await transaction.send({ topic: 'other', messages: values(1) })
      expect((await root.get('/operations/transactions')).items).toMatchObject([
        {
          transactionalId: odd,
          state: 'Ongoing',
          partitions: ['other-0'],
          startedAt: expect.any(Number),
        },
      ])
      expect(await abort()).toEqual({ isFenced: true, state: 'Ongoing' })
    })
    await expect(running).rejects.toMatchObject({ code: expect.stringMatching(/FENCED|EPOCH/) })
    await expect.poll(() => root.get('/operations/transactions')).toMatchObject({ total: 0 })
    expect(await abort()).toMatchObject({ isFenced: false })
  })
})

describe('Explain', () => {
  test('lists the checks that ACLs prevented, and rejects unknown names', async () => {
    const [topic, hidden] = await Promise.all([
      explain('topic', 'orders', bob),
      explain('group', 'audit', bob),
    ])
    expect(topic.diagnosis).toMatchObject({ code: 'no_members', severity: 'warning' })
    expect(topic.unchecked.map(({ what }) => what).sort()).toEqual([
      'all groups that read the topic',
      'disk space and throughput in bytes',
      'lost partitions and the number of replicas',
      'quotas',
    ])
    expect(hidden.diagnosis.code).toBe('unknown')
    expect(hidden.unchecked[0]).toEqual({
      what: 'group audit',
      reason: expect.stringMatching(/lacks an ACL/),
    })
    expect((await root.request('GET', '/explain?kind=queue&name=orders')).status).toBe(404)
    expect(
      (await root.request('GET', '/explain?kind=topic&name=orders&windowMs=61000')).status,
    ).toBe(400)
  })

  test('finds a full disk, an offline partition and too few in-sync replicas', async () => {
    const topics = { full: [1], offline: [3], thin: [2, 3], degraded: [2, 3] }
    await admin.createTopics({
      topics: Object.entries(topics).map(([topic, replicas]) => ({
        topic,
        replicaAssignment: [{ partition: 0, replicas }],
        configs: { 'min.insync.replicas': topic === 'thin' ? 2 : 1 },
      })),
    })
    await cluster.stop(3)
    await cluster.faults.fillDisk({ brokerId: 1 })
    const explained = await Promise.all(Object.keys(topics).map(topic => explain('topic', topic)))
    expect(
      explained.map(({ diagnosis: { severity, code, evidence } }) => [severity, code, ...evidence]),
    ).toEqual([
      [
        'problem',
        'disk_full',
        expect.stringMatching(/^Broker 1 has .* MiB free, and leads full-0/),
      ],
      ['problem', 'offline_partitions', 'offline-0 is offline; its replicas are on broker 3.'],
      [
        'problem',
        'under_min_isr',
        'thin-0 has 1 of 2 replicas in sync (missing: broker 3), and `min.insync.replicas` is 2.',
      ],
      [
        'warning',
        'under_replicated',
        'degraded-0 has 1 of 2 replicas in sync (missing: broker 3).',
      ],
    ])
  })
})
