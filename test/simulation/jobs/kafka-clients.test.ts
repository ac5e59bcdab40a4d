// Programs that have only a Kafka client use a queue, in virtual time.

import { seeds } from '@klamm/base/testing'
import { expect, test, vi } from 'vitest'
import { ForwardingProgress } from '../../../packages/broker/src/jobs/forwarding/forwarding-progress.ts'
import { config, simulateKafkaReaders, simulateKafkaWorkers } from './kafka-clients.ts'
import { type Delivery, KafkaMember } from './kafka-member.ts'
import { add, base64, StoreCluster } from './store-cluster.ts'

test.each(seeds(3))('share consumers run each job once and by priority (seed %i)', seed =>
  simulateKafkaWorkers(seed),
)

test.each(seeds(3))('plain consumers get the due jobs and no row (seed %i)', seed =>
  simulateKafkaReaders(seed),
)

async function start(id = 'member') {
  const site = await StoreCluster.start({ config, group: { 'klamm.attempts': 1 } })
  await site.settle(site.admin.createTopics({ topics: [{ topic: 'q.job-events' }] }))
  const member = new KafkaMember(site, 'q', id)
  const poll: KafkaMember['poll'] = (...args) => site.settle(member.poll(...args))
  return { site, member, poll }
}

function readEvents(site: StoreCluster): string[] {
  const events: string[] = []
  const options = { groupId: 'reader', fromBeginning: true, maxWaitMs: 20_000 }
  void site.kafka.consumer({ ...options, topics: ['q.job-events'] }).run({
    eachMessage({ key, value, headers }) {
      if (!headers.has('klamm.store')) return
      events.push(`${key} ${headers.get('klamm.event')} ${value ?? headers.get('klamm.error')}`)
    },
  })
  return events
}

test('a report gives its own attempt a result or a reason, which a later reader gets', async () => {
  const { site, poll } = await start()
  await site.alter(['a', 'b', 'c', 'd'].map(id => add(id)))
  const [a, b, c, d] = (await poll([], 10)) as [Delivery, Delivery, Delivery, Delivery]
  const report = (job: Delivery, event: string, text: string, claim?: string) => {
    const headers = { 'klamm.event': event, 'klamm.claim': claim ?? job.header('klamm.claim')! }
    if (event === 'completed') return { key: job.id, value: text, headers }
    return { key: job.id, value: null, headers: { ...headers, 'klamm.error': text } }
  }
  const messages = [
    report(a, 'completed', '42'),
    report(a, 'failed', 'of another attempt', `0-${a.offset}-7`),
    report(a, 'failed', 'of another job', b.header('klamm.claim')),
    report(a, 'failed', 'malformed', 'x'),
    ...[b, c, d].map(job => report(job, 'failed', `no ${job.id}`)),
  ]
  await site.settle(site.kafka.producer().send({ topic: 'q.job-events', messages }))
  await poll([
    [a, 'accept'],
    [b, 'release'],
    [c, 'reject'],
    [d, 'accept'],
  ])
  const [found] = await site.ask({ op: 'find', ids: ['a'], parts: ['result'] })
  expect(found).toMatchObject({ state: 'completed', result: base64('42') })
  const events = readEvents(site)
  await site.runFor(10_000)
  expect(events).toEqual(['a completed 42', 'b dead no b', 'c dead no c', 'd dead no d'])
})

test('the acknowledgement decides how a job ends while reports cannot be read', async () => {
  const { site, poll } = await start()
  const ids = ['a', 'b', 'c']
  await site.alter(ids.map(id => add(id)))
  const [a, b, c] = (await poll([], 10)) as [Delivery, Delivery, Delivery]
  using _behind = vi.spyOn(ForwardingProgress.prototype, 'caughtUp').mockResolvedValue(false)
  await poll([
    [a, 'accept'],
    [b, 'release'],
    [c, 'reject'],
  ])
  const found = await site.ask({ op: 'find', ids })
  expect(found.map(job => job?.state)).toEqual(['completed', 'dead', 'dead'])
})

test('a failure that was reported and then accepted outlasts an outage of the reports', async () => {
  const { site, member, poll } = await start()
  await site.alter(['a', 'b'].map(id => add(id)))
  const [a, b] = (await poll([], 10)) as [Delivery, Delivery]
  using behind = vi.spyOn(ForwardingProgress.prototype, 'caughtUp').mockResolvedValue(false)
  const accepted = member.poll([[a, 'accept']])
  await site.runFor(12_000)
  const messages = [
    { key: 'a', value: null, headers: { 'klamm.event': 'failed', 'klamm.error': 'no' } },
  ]
  await site.settle(site.kafka.producer().send({ topic: 'q.job-events', messages }))
  behind.mockReset()
  await site.settle(accepted)
  // An acceptance of such a worker says nothing, however long the outage is.
  behind.mockResolvedValue(false)
  await poll([[b, 'accept']])
  expect(await site.ask({ op: 'find', ids: ['a', 'b'] })).toMatchObject([
    { state: 'dead', error: 'no' },
    { state: 'dead', error: expect.stringContaining('outcome is unknown') },
  ])
})

test('a reader of results still gets them after an idle hour', async () => {
  const { site, member } = await start()
  member.freeze()
  const events = readEvents(site)
  await site.runFor(30_000)
  site.world.node('broker-1').setWallOffset(2 * 3_600_000)
  await site.runFor(600_000)
  await site.alter([add('a'), { op: 'cancel', id: 'a' }])
  await site.runFor(1_000)
  expect(events).toEqual(['a cancelled undefined'])
})

test('a lock is not extended past the timeout, nor for a record that was dropped', async () => {
  const { site, poll } = await start()
  await site.alter([add('dropped'), add('done'), add('hung', { rules: { timeoutMs: 50_000 } })])
  await poll()
  await poll([[(await poll())[0]!, 'accept']])
  const errors = async () =>
    (await site.ask({ op: 'find', ids: ['dropped', 'hung'] })).map(job => job?.error)
  await site.runFor(45_000)
  expect(await errors()).toEqual([expect.stringContaining('did not acknowledge'), undefined])
  await site.runFor(10_000)
  expect((await errors())[1]).toContain('exceeded its timeout')
})

test("Java's consumer gets no second job from a fetch before its acknowledgement", async () => {
  const { site, member, poll } = await start()
  await site.settle(member.stateSoftware('apache-kafka-java'))
  await site.alter(['a', 'b', 'c', 'd'].map(id => add(id)))
  const [first] = await poll()
  const startMs = site.wallMs
  expect(await poll()).toEqual([])
  // Its acknowledgement waits for that response.
  expect(site.wallMs - startMs).toBeLessThan(100)
  let fetches = 0
  for (; site.wallMs < startMs + 10_000; fetches++) expect(await poll()).toEqual([])
  expect(fetches).toBeLessThan(50)
  expect(await poll([[first!, 'accept']])).toMatchObject([{ id: 'b' }])
  // A job that it has dropped stops it only once.
  await site.runFor(30_000)
  const [third] = await poll()
  expect(await poll([[third!, 'accept']])).toMatchObject([{ id: 'd' }])
})

test('a job does not arrive with the version or the claim that its producer has copied', async () => {
  const { site, poll } = await start()
  const messages = [{ value: '1', headers: { 'klamm.job.version': '9', 'klamm.claim': '9-9-9' } }]
  await site.settle(site.kafka.producer().send({ topic: 'q', messages }))
  const [job] = await poll()
  expect(job?.header('klamm.claim')).toBe(`0-${job?.offset}-1`)
  expect(job?.header('klamm.job.version')).toBeUndefined()
})

test('a job with a version wakes the waiting fetch of a member that may take it', async () => {
  const { site, member } = await start('app-job-version-7')
  const versions: unknown[] = []
  void member.poll().then(jobs => versions.push(jobs[0]?.header('klamm.job.version')))
  await site.runFor(1_000)
  await site.alter([8, 6].map(version => add(`${version}`, { rules: { version } })))
  await site.runFor(200)
  expect(versions).toEqual(['6'])
})

test('batches grow while a consumer is quick, and hold only jobs like the quick ones', async () => {
  const { site, poll } = await start()
  const many = (length: number, name: string, rules = {}) =>
    site.alter(Array.from({ length }, (_, i) => add(`${name} ${length} ${i}`, { name, rules })))
  let held: Delivery[] = []
  const sizesOf = async (jobs: number): Promise<number[]> => {
    const sizes: number[] = []
    for (let left = jobs; left > 0; left -= held.length) {
      held = await poll(held.map(each => [each, 'accept']))
      sizes.push(held.length)
    }
    return sizes
  }
  await many(500, 'quick')
  const sizes = await sizesOf(500)
  expect([sizes[0], Math.max(...sizes)]).toEqual([1, 8])
  await many(5, 'quick', { priority: 9 })
  await many(3, 'quick', { priority: 1 })
  await many(9, 'slow', { priority: 9 })
  expect(await sizesOf(9)).toEqual([3, 5, 1])
  await site.runFor(1_500)
  expect(await sizesOf(8)).toEqual([1, 1, 1, 1, 1, 1, 1, 1])
  await site.alter(Array.from({ length: 120 }, (_, i) => add(`new ${i}`, { name: `new ${i}` })))
  expect(Math.max(...(await sizesOf(120)))).toBe(1)
})
