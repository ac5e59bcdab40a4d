// Tests the job queue features of a partition leader: dead letters, back-off, per-key ordering,
// rate limits, priorities, deletion of finished records, and record counts.

import { seededRandom } from '@klamm/base'
import { BatchBuilder, type NewRecord, textHeader } from '@klamm/protocol'
import { rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { takeDescriptors } from '../partition/testing/replica.ts'
import { describeSharePartitions } from './describe-share-partitions.ts'
import { ask } from './testing/ask.ts'
import { ack, ShareBroker, topicIds } from './testing/share-broker.ts'

const deadLetters = {
  'errors.deadletterqueue.topic.name': 'dlq.jobs',
  'errors.deadletterqueue.copy.record.enable': true,
}
const backoff = { 'klamm.backoff.type': 'exponential', 'klamm.backoff.jitter': 0 }

const bytesOf = (text: string) => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array | null) => bytes && new TextDecoder().decode(bytes)

function batch(...records: Partial<NewRecord>[]): Uint8Array {
  const builder = new BatchBuilder()
  for (const record of records) {
    builder.append({ key: null, value: bytesOf('job'), timestamp: 1_000, ...record })
  }
  return new Uint8Array(builder.build({}))
}

const jobs = (count: number) => batch(...Array.from({ length: count }, () => ({})))

async function started(batches: readonly Uint8Array[], configs = {}) {
  const broker = await ShareBroker.open(configs)
  const a = await broker.join('a', ['jobs', 'jobs.high'])
  await broker.append(batches)
  const written = () =>
    broker.producer.written.map(({ topic, key, value, headers = [] }) => {
      const texts = Object.fromEntries(headers.map(each => [each.key, textOf(each.value)]))
      return { topic, key: textOf(key), value: textOf(value), headers: texts }
    })
  const startOffset = () => broker.persister.states.get(topicIds.jobs)?.startOffset
  return { broker, a, written, startOffset }
}

async function described({ services }: ShareBroker) {
  const request = { groupId: 'jobs', topics: [{ topicId: topicIds.jobs, partitions: [0] }] }
  const response = await ask(describeSharePartitions, services, { apiVersion: 0 }, request)
  return response.topics[0]?.partitions[0]
}

test('a rejected record becomes a dead letter with its content, origin and error', async () => {
  const headers = [textHeader('klamm.id', 'j1'), textHeader('klamm.omitted', 'stale')]
  const job = batch({ key: bytesOf('k'), headers })
  const { broker, a, written, startOffset } = await started([job], deadLetters)
  await a.take(1)
  await a.acknowledge(ack('reject', 0, 0, { klammError: 'no address' }))
  await broker.pass(0)
  expect(written()).toEqual([
    {
      topic: 'dlq.jobs',
      key: 'k',
      value: 'job',
      headers: {
        '__dlq.errors.topic': 'jobs',
        '__dlq.errors.partition': '0',
        '__dlq.errors.offset': '0',
        '__dlq.errors.group': 'jobs',
        '__dlq.errors.delivery.count': '1',
        '__dlq.errors.message': 'The consumer rejected the record.',
        'klamm.id': 'j1',
        'klamm.error': 'no address',
      },
    },
  ])
  expect(startOffset()).toBe(1)
})

test('a record stays unfinished until its dead letter is written, even across a leader change', async () => {
  const configs = { ...deadLetters, 'klamm.attempts': 1 }
  const { broker, a, written, startOffset } = await started([jobs(2)], configs)
  broker.configure('topic', 'jobs', { 'klamm.queue.group': 'jobs' })
  broker.producer.error = 'NOT_ENOUGH_REPLICAS'
  await a.take(1)
  await a.acknowledge(ack('release', 0, 0, { klammError: 'timeout' }))
  await broker.pass(5_000)
  expect([startOffset(), await a.acquired(9)]).toEqual([0, ['1-1 x1']])
  expect(broker.shares.report()[0]?.records.deadLettering).toBe(1)
  broker.newLeaderEpoch()
  broker.producer.error = 'NONE'
  broker.configure('topic', 'jobs', { 'retention.ms': -1 })
  await broker.pass(5_000)
  expect(written()).toMatchObject([{ value: 'job', headers: { 'klamm.error': 'timeout' } }])
  expect(startOffset()).toBe(1)
})

test('dead letters wait if their topic is not enabled, and are dropped if the config is unset', async () => {
  const { broker, a, written, startOffset } = await started([jobs(1)], deadLetters)
  broker.configure('topic', 'dlq.jobs', { 'errors.deadletterqueue.group.enable': false })
  await a.take(1)
  await a.acknowledge(ack('reject', 0))
  await broker.pass(5_000)
  expect(startOffset()).toBe(0)
  broker.configure('group', 'jobs', { 'errors.deadletterqueue.topic.name': undefined })
  await broker.pass(5_000)
  expect([written(), startOffset()]).toEqual([[], 1])
})

test('an oversized or unreadable record gets a partial dead letter and blocks no others', async () => {
  const noise = seededRandom(1).bytes(5_000)
  const records = batch({ value: noise }, { value: bytesOf('x'.repeat(5_000)) }, { key: noise }, {})
  const unreadable = rawBatch({ body: noise, recordCount: 1 })
  const { broker, a, written, startOffset } = await started([records, unreadable], deadLetters)
  broker.producer.maxBytes = 2_000
  await a.take(9)
  await a.acknowledge(ack('reject', 0, 4))
  await broker.pass(0)
  expect(written().map(({ value, headers }) => [value?.length, headers['klamm.omitted']])).toEqual([
    [undefined, expect.stringContaining('the value of 5000 bytes was not copied')],
    [5_000, undefined],
    [undefined, expect.stringContaining('exceeds max.message.bytes')],
    [3, undefined],
    [undefined, expect.stringContaining('its batch is unreadable')],
  ])
  expect([startOffset(), broker.shares.report()[0]?.events.incompleteDeadLetters]).toEqual([5, 3])
})

test('a record with too many headers gets a dead letter without them', async () => {
  const headers = Array.from({ length: 100_001 }, () => ({ key: '', value: null }))
  const { broker, a, written } = await started([batch({ headers })], deadLetters)
  await a.take(1)
  await a.acknowledge(ack('reject', 0))
  await broker.pass(0)
  expect(written()[0]?.headers['klamm.omitted']).toContain('it has 100001 headers')
})

test('the back-off doubles, survives a leader change, and delays no other record', async () => {
  const { broker, a } = await started([jobs(2)], backoff)
  await a.take(1)
  await a.acknowledge(ack('release', 0))
  expect(await a.acquired(9)).toEqual(['1-1 x1'])
  await a.acknowledge(ack('accept', 1))
  await broker.pass(1_000)
  expect(await a.acquired(9)).toEqual(['0-0 x2'])
  await a.acknowledge(ack('release', 0))
  broker.newLeaderEpoch()
  let acquired: string[] = []
  void a.acquired(9, { maxWaitMs: 60_000 }).then(result => (acquired = result))
  await broker.pass(1_999)
  expect(acquired).toEqual([])
  await broker.pass(1)
  expect(acquired).toEqual(['0-0 x3'])
})

test('a record that was not attempted is available immediately, with the same delivery count', async () => {
  const { a } = await started([jobs(1)], { ...backoff, 'klamm.attempts': 1 })
  await a.take(1)
  await a.acknowledge(ack('release', 0, 0, { klammNotAttempted: true }))
  expect(await a.acquired(1)).toEqual(['0-0 x1'])
})

test('a long back-off moves the job to the back-off topic, with its attempts so far', async () => {
  const earlier = (count: number) => [textHeader('klamm.attempts', count)]
  const records = batch(
    { key: bytesOf('k'), headers: earlier(1) },
    { headers: earlier(3) },
    { value: null },
  )
  const { broker, a, written } = await started([records], {
    ...{ ...backoff, ...deadLetters, 'klamm.attempts': 4 },
    ...{ 'klamm.backoff.ms': 100_000, 'klamm.backoff.topic': 'jobs.later' },
  })
  await a.take(3)
  await a.acknowledge(ack('release', 0, 2))
  await broker.pass(0)
  const at = `${broker.clock.wallMs() + 200_000}`
  expect(written()).toMatchObject([
    {
      topic: 'jobs.later',
      key: `retry:${topicIds.jobs}:0:0`,
      headers: { 'klamm.at': at, 'klamm.attempts': '2', 'klamm.key': 'k' },
    },
    { topic: 'dlq.jobs', headers: { '__dlq.errors.delivery.count': '4' } },
  ])
  // A null value would cancel a scheduled job, so that record waits in place.
  expect(await a.acquired(9)).toEqual([])
  await broker.pass(100_000)
  expect(await a.acquired(9, { maxWaitMs: 500 })).toEqual(['2-2 x2'])
})

test('with per-key ordering, a record waits until its key’s previous record is finished', async () => {
  const keys = ['x', 'x', 'y', null, null, 'y', 'x']
  const records = batch(...keys.map(key => ({ key: key === null ? null : bytesOf(key) })))
  const { broker, a } = await started([records], { ...backoff, 'klamm.ordered': true })
  expect(await a.acquired(9)).toEqual(['0-0 x1', '2-4 x1'])
  await a.acknowledge(ack('release', 0), ack('reject', 2), ack('accept', 3, 4))
  expect(await a.acquired(9)).toEqual(['5-5 x1'])
  broker.newLeaderEpoch()
  expect(await a.acquired(9, { maxWaitMs: 500 })).toEqual(['5-5 x1'])
  await broker.pass(1_000)
  expect(await a.acquired(9)).toEqual(['0-0 x2'])
  await a.acknowledge(ack('accept', 0))
  expect(await a.acquired(9)).toEqual(['1-1 x1'])
})

test("the broker enforces its share of the group's rate limit over a sliding window", async () => {
  const { broker, a } = await started([jobs(50)], { 'klamm.rate.max': 20 })
  expect(await a.acquired(4)).toEqual(['0-3 x1'])
  await broker.pass(600)
  expect(await a.acquired(50, { shareAcquireMode: 0 })).toEqual(['4-9 x1'])
  const parked = a.acquired(50, { maxWaitMs: 5_000 })
  await broker.pass(400)
  expect(await parked).toEqual(['10-13 x1'])
})

test('delivers the higher-priority topic first without starving the lower one', async () => {
  const { broker, a } = await started([jobs(5)], { 'klamm.priority.topics': 'jobs.high,jobs' })
  await broker.append([jobs(21)], 'jobs.high')
  let order = ''
  for (let i = 0; i < 26; i++) order += (await a.take(1)).topicId === topicIds.jobs ? 'l' : 'h'
  expect(order).toBe('hhhhhhhhhhlhhhhhhhhhhlhlll')
})

test('the finished records of a queue are deleted, up to the first unfinished one', async () => {
  const { broker, a } = await started([jobs(2), jobs(2), jobs(2)])
  await a.take(6)
  await a.acknowledge(ack('accept', 0, 1), ack('accept', 3, 5))
  await broker.pass(1_000)
  const { log } = broker.partition()
  expect(log.logStartOffset).toBe(0)
  broker.configure('topic', 'jobs', { 'klamm.queue.group': 'jobs' })
  await broker.pass(0)
  expect(log.logStartOffset).toBe(2)
  await a.acknowledge(ack('accept', 2))
  await broker.pass(1_000)
  expect([log.logStartOffset, log.sizeBytes]).toEqual([6, 0])
})

test('records that an offset reset has made unfinished are not deleted', async () => {
  const { broker, a } = await started([jobs(2), jobs(2)])
  await a.take(4)
  await a.acknowledge(ack('accept', 0, 3))
  broker.persister.reset(topicIds.jobs, 2)
  broker.configure('topic', 'jobs', { 'klamm.queue.group': 'jobs' })
  await broker.pass(1_000)
  expect(broker.partition().log.logStartOffset).toBe(2)
})

test('counts waiting, active and backing-off records separately', async () => {
  const { broker, a } = await started([jobs(5), batch({ timestamp: 7_000 }, {})], backoff)
  await a.take(5)
  await a.acknowledge(ack('release', 0), ack('accept', 1, 2))
  expect(await described(broker)).toMatchObject({
    ...{ errorCode: 0, startOffset: 0, endOffset: 7, oldestWaitingTimestamp: 7_000 },
    ...{ waiting: 2, active: 2, backingOff: 1, deadLettering: 0 },
    finished: [{ firstOffset: 1, lastOffset: 2 }],
  })
})

test('a queue has counts and metrics before any worker has joined', async () => {
  const broker = await ShareBroker.open()
  broker.persister.states.clear()
  await broker.append([batch({ timestamp: broker.clock.wallMs() }, {})])
  expect(await described(broker)).toMatchObject({ errorCode: 0, waiting: 2 })
  expect(broker.shares.group('jobs')).toBeUndefined()
  broker.configure('topic', 'jobs', { 'klamm.queue.group': 'jobs' })
  await broker.pass(300_000)
  expect(broker.shares.report()).toMatchObject([
    { groupId: 'jobs', topic: 'jobs', records: { waiting: 2 }, oldestWaitingMs: 300_000 },
  ])
})

test('a late accept fails if the job has moved to the back-off topic and will run again', async () => {
  const { broker, a, written, startOffset } = await started([jobs(1)], {
    ...{ ...backoff, 'klamm.backoff.ms': 100_000, 'klamm.backoff.topic': 'jobs.later' },
  })
  await a.take(1)
  await broker.pass(30_000)
  await broker.pass(0)
  expect([written().length, startOffset()]).toEqual([1, 1])
  expect(await a.acknowledge(ack('accept', 0))).toBe('INVALID_RECORD_STATE')
})

test('a dead letter waits for a free file descriptor, and then has its content', async () => {
  const { broker, a, written } = await started([jobs(1)], deadLetters)
  await a.take(1)
  const free = takeDescriptors(broker.partition())
  await a.acknowledge(ack('reject', 0))
  await broker.pass(500)
  expect(written()).toEqual([])
  free()
  await broker.pass(500)
  expect(written()).toMatchObject([{ value: 'job' }])
})
