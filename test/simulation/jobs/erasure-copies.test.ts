// An erasure follows a job's bytes into other queues, absent disks and the backup.

import { uuidFrom } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { RestorePoint } from '@klamm/broker/restore'
import { Kafka, UnrecoverableError } from '@klamm/client'
import { defineTopic, typed } from '@klamm/client/queue'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { StagedRestore } from '../../../packages/broker/src/restore/staged-restore.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { recordCounts, watchFiles } from './erasure.ts'
import { simulateErasureAcrossQueues } from './erasure-across-queues.ts'
import { hasTenant, secretOf } from './tenant-data.ts'

const [gone, kept] = ['tenant-gone', 'tenant-kept']
const { signal } = new AbortController()

async function start({ brokerIds = [1], hasBackup = false }) {
  const world = new SimWorld({ seed: 1 })
  const objects = new SimObjectStore(world.scheduler, world.random('objects'))
  const config = new Map([['default.replication.factor', `${brokerIds.length}`]])
  const backup = hasBackup ? { objects, backup: { intervalMs: 3_600_000 } } : {}
  const cluster = new SimCluster({
    world,
    brokerIds,
    config,
    storeSizes: { segmentBytes: 200_000 },
    ...backup,
  })
  for (const id of brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  const env = world.node('test').start()
  const kafka = new Kafka({ brokers: ['broker-1:9092'], env })
  const people = await world.scheduler.settle(kafka.queue<string>('people'), 60_000)
  const sleep = (ms: number) => env.clock.sleep(ms)
  return {
    cluster,
    objects,
    env,
    kafka,
    people,
    sleep,
    filesWith: watchFiles(cluster, [gone, kept]),
  }
}

type Site = Awaited<ReturnType<typeof start>>

function onSite(
  name: string,
  options: Parameters<typeof start>[0],
  body: (site: Site) => Promise<void>,
): void {
  test(name, async () => {
    const site = await start(options)
    await site.cluster.world.scheduler.settle(body(site), 600_000)
    expect(site.cluster.failures).toEqual([])
  })
}

async function addDeadLetters({ people, sleep }: Site): Promise<void> {
  people.worker(job => Promise.reject(new UnrecoverableError(job.data))).on('error', () => {})
  for (const group of [gone, kept]) await people.add('job', secretOf(group), { group })
  await sleep(3_000)
}

async function enqueueFrom({ kafka, people, sleep }: Site, options = {}) {
  const nightly = await kafka.queue('nightly', options)
  nightly.worker((_, { enqueue }) => void enqueue(people, 'job', secretOf(gone), { group: gone }))
  await nightly.add('job', 0)
  await sleep(3_000)
  return nightly
}

test.each(seeds(2))('generated programs across queues leave no copy with seed %i', async seed => {
  expect((await simulateErasureAcrossQueues(seed, 4_000)).failure).toBeUndefined()
})

onSite('an enqueued job leaves the log of its sender, whose own job stays', {}, async site => {
  const nightly = await enqueueFrom(site)
  expect(await site.people.erase({ group: gone })).toStrictEqual({ jobs: 1, brokers: [1] })
  expect(site.filesWith(gone)).toEqual([])
  expect((await nightly.getJobs({ state: 'completed' })).jobs).toHaveLength(1)
})

onSite('a sender with a retention keeps its records, and is named', {}, async site => {
  const nightly = await enqueueFrom(site, { retention: '7d' })
  const { remaining } = await site.people.erase({ group: gone }, { ignoreRetention: true })
  expect(remaining).toMatchObject([{ kind: 'log', queue: 'nightly' }])
  expect(site.filesWith(gone)).not.toEqual([])
  await nightly.erase({ group: gone }, { ignoreRetention: true })
  expect(site.filesWith(gone)).toEqual([])
})

onSite(
  'children are named, and a later call erases those that are not shared',
  {},
  async ({ kafka, people, sleep, filesWith }) => {
    const mail = await kafka.queue<string>('mail')
    await mail.add('rates', 'public', { jobId: 'rates', delay: 1_000 })
    mail.worker(job => job.data)
    people.worker(async ({ data }, { step, enqueue }) => {
      await step.invoke('rates', mail, '', { jobId: 'rates' })
      await step.invoke('send', mail, data)
      enqueue(mail, 'later', data, { delay: 1e9 })
    })
    for (const group of [gone, kept]) await people.add('job', secretOf(group), { group })
    await sleep(5_000)
    const shared = { kind: 'children', queue: 'mail', ids: ['rates'] }
    const own = { ...shared, ids: [expect.any(String), expect.any(String)] }
    expect(await people.erase({ group: gone })).toMatchObject({ jobs: 1, remaining: [shared, own] })
    expect(await people.erase({ group: 'other' }, { children: true })).toEqual({
      jobs: 0,
      brokers: [1],
    })
    expect(await people.erase({ group: gone }, { children: true })).toMatchObject({
      jobs: 2,
      remaining: [shared],
    })
    expect(filesWith(gone)).toEqual([])
    expect((await mail.getJobs({ state: 'completed' })).jobs).toHaveLength(2)
    expect(await mail.getDelayed()).toHaveLength(1)
  },
)

onSite(
  'a broker that was removed during an erasure cleans its disk on its return',
  { brokerIds: [1, 2, 3] },
  async site => {
    const { cluster, kafka, people, sleep, filesWith } = site
    await addDeadLetters(site)
    await cluster.stop(3, 5_000)
    await kafka.admin().unregisterBroker(3)
    expect(await people.erase({ group: gone })).toMatchObject({
      brokers: [1, 2],
      remaining: [{ kind: 'unchecked' }],
    })
    expect(filesWith(gone)).not.toEqual([])
    cluster.start(3)
    await sleep(30_000)
    expect(recordCounts(cluster, 'dlq.people', gone)).toEqual([0, 0, 0])
    expect(recordCounts(cluster, 'dlq.people', kept)).toEqual([1, 1, 1])
    expect(filesWith(gone)).toEqual([])
  },
)

onSite(
  'a successor that began its download before an erasure gets no erased byte',
  { hasBackup: true },
  async site => {
    const { cluster, objects, kafka, people } = site
    const node = cluster.world.node('successor')
    const env = node.start()
    const files = new Map([gone, kept].map(tenant => [tenant, new WeakSet<object>()]))
    node.disk.onDurable = (name, puts) => {
      for (const [tenant, found] of files)
        if (puts.some(({ value }) => value !== null && hasTenant(value, tenant)))
          found.add(node.disk.file(name))
    }
    const broker = {
      brokerId: 1,
      directoryId: uuidFrom(env.random),
      isVoter: true,
      zone: 'zone-1',
      storage: env.storage,
    }
    await using staged = new StagedRestore(env, broker, undefined)
    const downloadTenants = async (): Promise<string[]> => {
      await staged.catchUp(
        await RestorePoint.open(objects.view(env.clock), {}, signal),
        () => {},
        signal,
      )
      return [gone, kept].filter(tenant =>
        node.disk.names.some(name => files.get(tenant)?.has(node.disk.file(name))),
      )
    }
    await addDeadLetters(site)
    await kafka.admin().backUpNow()
    expect(await downloadTenants()).toEqual([gone, kept])
    expect((await people.erase({ group: gone })).remaining).toMatchObject([{ kind: 'backup' }])
    expect(await downloadTenants()).toEqual([kept])
  },
)

onSite(
  'the files of an unrelated topic stay, also after a restart',
  {},
  async ({ cluster, kafka, people, filesWith }) => {
    await people.add('job', secretOf(gone), { group: gone })
    const producer = kafka.producer()
    for (let i = 0; i < 30; i++)
      await producer.send({ topic: 'clicks', messages: [{ value: secretOf(kept, 4_000) }] })
    await cluster.stop(1, 5_000)
    cluster.start(1)
    const between = filesWith(kept).slice(1, -1)
    expect(between.length).toBeGreaterThan(4)
    await people.erase({ group: gone })
    expect(filesWith(gone)).toEqual([])
    expect(filesWith(kept)).toEqual(expect.arrayContaining(between))
  },
)

onSite(
  'a subscription names its topic, whose deleted records leave the files',
  {},
  async ({ kafka, sleep, filesWith }) => {
    const orders = defineTopic('orders', {
      client: kafka,
      events: { placed: typed<string>() },
      partitions: 1,
    })
    await orders.subscribe('billing', () => {})
    await orders.publish('placed', secretOf(gone), { key: gone })
    await sleep(3_000)
    const billing = await kafka.queue('orders:billing', { create: false })
    expect(await billing.erase({ key: gone })).toMatchObject({
      jobs: 1,
      remaining: [{ kind: 'topic', topic: 'orders' }],
    })
    await kafka
      .admin()
      .deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: -1 }] })
    await billing.erase({ key: gone })
    expect(filesWith(gone)).toEqual([])
    await kafka.admin().deleteTopics({ topics: ['orders'] })
    expect((await billing.erase({ key: gone })).remaining).toBeUndefined()
  },
)

onSite(
  "children cost neither another tenant's dead letter nor a retention",
  {},
  async ({ cluster, kafka, people, sleep }) => {
    const mail = await kafka.queue<string>('mail')
    const audit = await kafka.queue<string>('audit', { retention: '7d' })
    await mail.add('job', secretOf(kept), { jobId: 'digest', group: kept, delay: 1_000 })
    mail.worker(job => Promise.reject(new UnrecoverableError(job.data))).on('error', () => {})
    people.worker(async (_, { step, enqueue }) => {
      await step.invoke('digest', mail, '', { jobId: 'digest' }).catch(() => {})
      enqueue(audit, 'job', '')
    })
    await people.add('job', '', { group: gone })
    await sleep(5_000)
    await mail.remove('digest')
    const { jobs, remaining } = await people.erase(
      { group: gone },
      { children: true, ignoreRetention: true },
    )
    expect(remaining?.map(({ kind, queue }) => `${kind} ${queue}`)).toEqual([
      'children mail',
      'children audit',
      'log audit',
    ])
    expect([jobs, recordCounts(cluster, 'dlq.mail', kept)]).toEqual([1, [1]])
  },
)
