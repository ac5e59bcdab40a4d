// The console, the CLI and the metrics say the same about one cluster, and refuse the same changes.

import { Readable } from 'node:stream'
import type { Admin, Kafka } from '@klamm/client'
import { startTestCluster, type TestCluster } from 'klamm/testing'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import {
  type TestConsole,
  testConsole,
} from '../../../packages/console/src/server/testing/test-console.ts'
import { klamm } from '../klamm-command.ts'

let cluster: TestCluster
let kafka: Kafka
let admin: Admin
let web: TestConsole

const patiently = { timeout: 60_000 }
const values = (count: number, partition = 0) =>
  Array.from({ length: count }, (_, i) => ({ value: `${i}`, partition }))

function cli(line: string, format = 'table') {
  return klamm(...line.split(' '), '--format', format, '-b', `${cluster.bootstrapServers}`)
}

async function create(topic: string, numPartitions = 1): Promise<void> {
  await admin.createTopics({ topics: [{ topic, numPartitions }] })
}

async function metric(name: string, group: string): Promise<string[]> {
  const lines = (await cluster.metrics()).split('\n')
  return lines
    .filter(line => line.startsWith(`${name}{consumergroup="${group}"`))
    .map(line => line.split(' ')[1] ?? '')
}

beforeAll(async () => {
  cluster = await startTestCluster({ zones: 1, logLevel: 'silent' })
  kafka = cluster.client()
  admin = kafka.admin()
  web = await testConsole({ cluster, login: false })
  await using queue = await kafka.queue('mail')
  await queue.add('reminder', 1, { delay: 3_600_000 })
  // As a migrated queue has it.
  await admin.createTopics({ topics: [{ topic: 'mail.job-control' }] })
  await admin.listGroups()
})

afterAll(async () => {
  await web[Symbol.asyncDispose]()
  await cluster.close()
})

describe('internal topics and queues', () => {
  test.each([
    ['topic delete __consumer_offsets --yes', 'klamm group delete'],
    ['topic trim __transaction_state --before end --yes', 'klamm txn abort'],
    ['topic partitions __consumer_offsets 99', 'is fixed'],
    ['config set topic __consumer_offsets cleanup.policy=delete', 'internal topic'],
    ['produce __consumer_offsets', 'only brokers'],
    ...['mail', 'mail.later', 'dlq.mail', 'mail.job-events', 'mail.job-control'].map(topic => [
      `topic delete ${topic} --yes`,
      'klamm queue delete mail --yes',
    ]),
    ['topic trim dlq.mail --before end --yes', 'klamm queue discard mail'],
    ['topic alter mail -p 5', 'klamm queue alter mail --partitions'],
    ['topic alter mail -c cleanup.policy=compact', 'queue mail'],
    ['topic alter dlq.mail -c retention.ms=1', '--dead-letter-retention'],
    ['config set topic mail.later klamm.schedule.target=', 'delayed jobs'],
    ['config set group mail share.auto.offset.reset=latest', 'queue mail'],
    ['topic create mail.high', 'reserved'],
    ['produce mail.later', 'klamm queue add mail'],
    ['group delete mail --yes', 'klamm queue delete mail'],
    ['group seek mail -t mail --to end', 'klamm queue cancel mail'],
    ['consume mail -g mail', 'klamm queue peek mail'],
  ])('the CLI refuses %s', async (line, advice) => {
    expect(await cli(line)).toEqual({ code: 1, out: '', err: expect.stringContaining(advice) })
  })

  test.each([
    ['DELETE', '/topics/mail.later', undefined],
    ['PATCH', '/topics/mail', { partitions: 5 }],
    ['PATCH', '/topics/mail.later', { configs: { 'cleanup.policy': 'delete' } }],
    ['POST', '/topics/mail.job-control/messages', { value: null }],
    [
      'POST',
      '/group/reset',
      { groupId: 'mail', topic: 'mail', partitions: [{ partition: 0, offset: '0' }] },
    ],
  ])('the console refuses %s %s', async (method, path, body) => {
    const { error } = (await web.request(method, path, body)).body
    expect(error).toEqual({
      code: 'POLICY_VIOLATION',
      message: expect.stringContaining('`klamm queue '),
    })
  })

  test('the console refuses to delete the offsets of all groups', async () => {
    await create('kept')
    await admin.setOffsets({
      groupId: 'kept',
      topic: 'kept',
      partitions: [{ partition: 0, offset: 0 }],
    })
    expect((await web.request('DELETE', '/topics/__consumer_offsets')).body.error.code).toBe(
      'POLICY_VIOLATION',
    )
  })

  test("lists mark a queue's topics, and topics with similar names are ordinary", async () => {
    await Promise.all(['plain', 'plain.later', 'dlq.plain', 'mail.low'].map(topic => create(topic)))
    expect(
      (await web.get('/topics', { internal: true, search: '.later' })).items.map(
        (each: { queue?: string }) => each.queue,
      ),
    ).toEqual(['mail', undefined])
    expect((await cli('topic ls')).out).toMatch(/mail\.later .* queue mail/)
    expect((await cli('topic delete plain mail.later --yes')).code).toBe(1)
    expect((await cli('topic delete plain.later dlq.plain plain mail.low --yes')).code).toBe(0)
    expect((await cli('topic alter mail.later -c min.insync.replicas=1')).code).toBe(0)
    using _stdin = vi
      .spyOn(process, 'stdin', 'get')
      .mockReturnValue(Readable.from([Buffer.from('1\n')]) as typeof process.stdin)
    expect((await cli('produce mail')).code).toBe(0)
  })

  test('the commands that the refusals name work', async () => {
    await using queue = await kafka.queue('spare', { attempts: 1 })
    await queue.add('job', 1)
    const worker = queue.worker(() => Promise.reject(new Error('no')))
    await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead: 1 })
    expect(await cli('queue delete spare --yes')).toMatchObject({
      code: 1,
      err: expect.stringContaining('workers are connected'),
    })
    await worker.close()
    expect((await cli('queue discard spare --all --yes', 'json')).out).toBe('{"discarded":1}\n')
    expect((await cli('queue alter spare -p 2 --dead-letter-retention 1h')).code).toBe(0)
    expect(await queue.getSettings()).toMatchObject({
      attempts: 1,
      partitions: 2,
      deadLetterRetention: 3_600_000,
    })
    expect((await cli('queue delete spare --yes')).code).toBe(0)
    expect((await admin.listTopics()).filter(name => name.includes('spare'))).toEqual([])
  })

  test('the retention of a job store is one setting of the queue and of its topic', async () => {
    await using queue = await kafka.queue('read')
    const retentionAfter = async (line: string) => {
      expect(await cli(line)).toMatchObject({ code: 0 })
      return (await queue.getSettings()).retention
    }
    expect(await retentionAfter('queue alter read --retention 1h')).toBe(3_600_000)
    expect((await cli('queue describe read')).out).toContain('3600000 ms')
    expect(await retentionAfter('topic alter read -c retention.ms=5000')).toBe(5_000)
    expect(await retentionAfter('queue alter read --retention none')).toBeUndefined()
    expect((await cli('topic alter read -c retention.ms=-1')).err).toContain('-1 counts as 0')
    await queue.delete()
  })
})

test('lag covers a partition without a committed offset, but not deleted records', async () => {
  const [groupId, topic] = ['billing', 'orders']
  await create(topic, 2)
  await kafka.producer().send({ topic, messages: [...values(2_160), ...values(900, 1)] })
  await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: 0 }] })
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 2_160 }] })
  const rows = [
    { partition: 0, lag: 0, note: 'records before 2160 were deleted' },
    { partition: 1, lag: null, maxLag: 900, note: 'no committed offset' },
  ]
  expect((await web.get('/group/partitions', { groupId })).items).toMatchObject(rows)
  expect(JSON.parse((await cli('group lag billing', 'json')).out)).toMatchObject(rows)
  expect((await web.get('/groups', { topic })).items).toMatchObject([
    { lag: 900, isUpperBound: true },
  ])
  expect((await cli('group lag billing')).err).toBe('total lag: up to 900\n')
  expect(await metric('kafka_consumergroup_lag', groupId)).toEqual(['0'])
  expect(await metric('kafka_consumergroup_lag_sum', groupId)).toEqual(['900'])
})

test('jobs in a back-off show their last error', async () => {
  await using queue = await kafka.queue('failing', {
    attempts: 10,
    backoff: { type: 'fixed', delay: 120_000 },
  })
  await queue.addBulk([1, 2, 3].map(data => ({ name: 'job', data })))
  queue.worker(() => Promise.reject(new Error('SMTP is down')))
  await expect.poll(async () => (await queue.getDelayed()).length, patiently).toBe(3)
  const error = expect.stringMatching(/^SMTP is down/)
  expect((await web.get('/queues/failing')).lastFailure).toMatchObject({ error, inARow: 3 })
  expect((await web.get('/queues/failing/jobs', { state: 'delayed' })).items[0]).toMatchObject({
    error,
  })
  expect((await cli('queue describe failing')).out).toMatch(/lastError.* SMTP is down/)
  expect((await cli('queue peek failing -s delayed')).out).toContain('SMTP is down')
  expect(await cli('explain queue failing --window 1s')).toMatchObject({
    code: 10,
    out: expect.stringContaining('SMTP is down'),
  })
})

test('a dead letter shows its stack, cause and inner errors', async () => {
  await using queue = await kafka.queue('dying', { attempts: 1 })
  await queue.add('job', 1)
  const inner = new TypeError('fetch failed', { cause: new Error('refused\u001b[2J') })
  queue.worker(() => Promise.reject(new AggregateError([inner], 'all failed')))
  await expect.poll(() => queue.getJobCounts(), patiently).toMatchObject({ dead: 1 })
  const all = /all failed.*tools-agree\.test\.ts.*fetch failed.*refused/s
  expect((await web.get('/queues/dying/jobs', { state: 'dead' })).items[0].stack).toMatch(all)
  expect(JSON.parse((await cli('queue peek dying -s dead', 'json')).out)[0].stack).toMatch(all)
  const { out } = await cli('queue peek dying -s dead --stack')
  expect(out).toMatch(all)
  expect(out).not.toContain('\u001b')
})

test('records in and behind transactions are counted and marked, and markers are not records', async () => {
  const topic = 'ledger'
  await create(topic)
  const producer = kafka.producer({ transactionalId: topic })
  const write = (value: string, then: () => Promise<unknown>) =>
    producer.transaction(async transaction => {
      await transaction.send({ topic, messages: [{ value }] })
      await then()
    })
  await write('committed', async () => {})
  // The large records put the abort marker beyond the first fetch of the aborted record.
  const large = async () => {
    for (let i = 0; i < 2; i++)
      await kafka.producer().send({ topic, messages: [{ value: Buffer.alloc(200_000) }] })
    throw new Error('abort')
  }
  await expect(write('aborted', large)).rejects.toThrow('abort')
  await write('open', async () => {
    await kafka.producer().send({ topic, messages: values(20) })
    const heldBack = '21 records are in or behind an open transaction in partition 0'
    expect((await web.get(`/topics/${topic}/messages`)).heldBack).toMatch(heldBack)
    const committed = await cli(`consume ${topic} --exit --from start`)
    expect(committed.err).toMatch(heldBack)
    expect(committed.out).not.toMatch(/aborted|open/)
    const all = await cli(`consume ${topic} --exit --from start --isolation-level read_uncommitted`)
    expect(all.out).toMatch(/^aborted$.*^open$/ms)
    for (const from of ['oldest', 'newest']) {
      const { items } = await web.get(`/topics/${topic}/messages`, { from, uncommitted: true })
      const marked = items.flatMap((each: { transaction?: string; value: { text: string } }) =>
        each.transaction ? `${each.value.text} ${each.transaction}` : [],
      )
      expect(marked.sort()).toEqual(['aborted aborted', 'open open'])
    }
    expect(await web.get(`/topics/${topic}`)).toMatchObject({
      records: 24,
      abortedRecords: 1,
      isUpperBound: false,
    })
  })
})

test('a user from whom ACLs hide something is told so', async () => {
  const views = async () => [
    (await web.get('/overview')).health.status,
    JSON.parse((await cli('cluster health', 'json')).out).status,
  ]
  expect(await views()).toEqual(['healthy', 'healthy'])
  const configs = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  await admin.alterConfigs({ resources: [{ type: 'broker', name: '', configs }] })
  expect((await cli('topic ls')).err).toBe('')
  const acl = {
    principal: 'User:other',
    permission: 'allow',
    operation: 'read',
    resourceType: 'topic',
  } as const
  await admin.createAcls([{ ...acl, resourceName: 'mail', patternType: 'prefixed' }])
  for (const noun of ['topic', 'group', 'queue'])
    expect((await cli(`${noun} ls`)).err).toContain('limited view')
  expect(JSON.parse((await cli('cluster health', 'json')).out).status).toBe('limited')
})
