// `queue.erase` and the periodic purge, in virtual time.

import { seeds } from '@klamm/base/testing'
import { json, type Queue, UnrecoverableError } from '@klamm/client'
import { expect, test } from 'vitest'
import { recordCounts, simulateErasure, watchFiles } from './erasure.ts'
import { StoreCluster } from './store-cluster.ts'
import { addTenantJobs, runTenantJobs, secretOf } from './tenant-data.ts'

const [gone, kept] = ['tenant-gone', 'tenant-kept']
const incomplete = (text: RegExp) => ({
  code: 'ERR_ERASURE_INCOMPLETE',
  message: expect.stringMatching(text),
})

interface Site extends Pick<StoreCluster, 'cluster' | 'kafka' | 'admin'> {
  readonly queue: Queue<string>
  readonly filesWith: (tenant: string) => string[]
  readonly sleep: (ms: number) => Promise<void>
}

function onSite(body: (site: Site) => Promise<void>, brokers = 1, more = {}) {
  return async () => {
    const config = {
      'transaction.state.log.num.partitions': '1',
      'default.replication.factor': `${brokers}`,
      ...more,
    }
    const { world, cluster, kafka, admin } = await StoreCluster.start({ brokers, config })
    const filesWith = watchFiles(cluster, [gone, kept])
    const { clock } = world.node('test').start()
    const run = async () => {
      const queue = await kafka.queue<string>('mail', { priorities: true })
      await body({ cluster, kafka, admin, queue, filesWith, sleep: ms => clock.sleep(ms) })
    }
    await world.scheduler.settle(run(), 600_000)
    expect(cluster.failures).toEqual([])
  }
}

test.each(seeds(2))('tenants are erased under faults with seed %i', async seed => {
  expect((await simulateErasure(seed)).failure).toBeUndefined()
})

test(
  'a broker that is down is named, and a second call completes the erasure',
  onSite(async ({ cluster, kafka, queue, filesWith, sleep }) => {
    runTenantJobs(queue)
    await addTenantJobs(kafka, queue, [gone, kept])
    await sleep(3_000)
    await cluster.stop(3, 5_000)
    await expect(queue.erase({ group: gone })).rejects.toMatchObject(
      incomplete(/broker 3 .* is down.*so far: 14/),
    )
    expect(new Set(filesWith(gone).map(file => file[0]))).toEqual(new Set(['3']))
    cluster.start(3)
    expect(await queue.erase({ group: gone })).toEqual({ jobs: 0, brokers: [1, 2, 3] })
    expect(filesWith(gone)).toEqual([])
  }, 3),
)

test(
  'a broker that has given up its replica is purged too',
  onSite(async ({ admin, queue, filesWith, sleep }) => {
    await queue.add('job', secretOf(gone), { group: gone })
    await sleep(3_000)
    await admin.alterPartitionReassignments([{ topic: 'mail', partition: 0, replicas: [1, 2] }])
    await sleep(3_000)
    expect(filesWith(gone)).toContain('3/jobs-1')
    await queue.erase({ group: gone })
    expect(filesWith(gone)).toEqual([])
  }, 3),
)

test(
  'a key loses its state, also while its jobs run, and can be used again',
  onSite(async ({ kafka, filesWith, sleep }) => {
    const queue = await kafka.queue('notes', { data: json<string>(), state: json<string>() })
    queue.worker(
      async ({ data }, { state }) => {
        const before = state.value ?? 'none'
        state.set(data)
        await sleep(20)
        return before
      },
      { concurrency: 2 },
    )
    for (const key of [kept, gone]) {
      await queue.addBulk(Array(200).fill({ name: 'note', data: secretOf(key), opts: { key } }))
    }
    await sleep(3_000)
    expect((await queue.erase({ key: gone })).jobs).toBe(200)
    expect(filesWith(gone)).toEqual([])
    expect(await queue.getState(kept)).toBe(secretOf(kept))
    expect(await (await queue.add('note', '', { key: gone })).waitUntilFinished()).toBe('none')
  }),
)

test(
  'all jobs that have had an id go, with the id and a long output',
  onSite(async ({ queue, filesWith }) => {
    queue.worker(async job => {
      if (job.name === 'dead') throw new UnrecoverableError(job.data)
      for (let i = 0; i < 1_200 && job.name === 'long'; i++) await job.write(job.data)
    })
    const run = async (name: string, jobId: string, dedupFor: number) =>
      (await queue.add(name, secretOf(jobId), { jobId, dedupFor }))
        .waitUntilFinished()
        .catch(() => {})
    await run('dead', gone, 0)
    await run('long', gone, 0)
    await run('short', gone, 1e9)
    await queue.remove(gone)
    await queue.signal(gone, 'late', secretOf(gone))
    await run('dead', kept, 0)
    expect((await queue.erase({ id: [gone, 'unknown'] })).jobs).toBe(2)
    expect(filesWith(gone)).toEqual([])
    expect((await queue.getJob(kept))?.data).toBe(secretOf(kept))
  }),
)

test.each([0, 1e9])('an open transaction with a delay of %i holds an erasure up', delay =>
  onSite(async ({ kafka, queue, filesWith }) => {
    await kafka.producer({ transactionalId: 't' }).transaction(async transaction => {
      await queue.add('job', secretOf(gone), { group: gone, delay, transaction })
      const erasing = queue.erase({ group: gone }, { timeoutMs: 2_000 })
      await expect(erasing).rejects.toMatchObject(incomplete(/a transaction is open in mail/))
    })
    expect((await queue.erase({ group: gone })).jobs).toBe(1)
    expect(filesWith(gone)).toEqual([])
  })(),
)

test(
  'dead letters of 0.4.0 and events, which name no tenant, go with their jobs',
  onSite(async ({ cluster, kafka, queue, filesWith }) => {
    const producer = kafka.producer()
    const ids: string[] = []
    for (const group of [gone, kept]) ids.push((await queue.add('job', '', { group })).id)
    for (const [i, group] of [gone, kept].entries()) {
      const [value, id] = [secretOf(group), ids[i] as string]
      const headers = {
        '__dlq.errors.topic': 'mail',
        '__dlq.errors.store': 'true',
        '__dlq.errors.offset': `${i + 1}`,
      }
      await producer.send({ topic: 'dlq.mail', messages: [{ value, headers }] })
      await producer.send({ topic: 'mail.job-events', messages: [{ key: id, value }] })
      await producer.send({
        topic: 'mail.high',
        messages: [{ value, headers: { 'klamm.rules': JSON.stringify({ group }) } }],
      })
    }
    expect((await queue.erase({ group: gone })).jobs).toBe(2)
    expect(filesWith(gone)).toEqual([])
    for (const topic of ['dlq.mail', 'mail.job-events'])
      expect(recordCounts(cluster, topic, kept)).toEqual([1])
  }),
)

test(
  'a wrong target, and a retention that it would cut short, change nothing',
  onSite(async ({ admin, queue, sleep }) => {
    await queue.add('job', '')
    await queue.add('job', '', { group: gone })
    for (const target of [
      undefined,
      null,
      gone,
      {},
      { group: undefined },
      { group: '' },
      { id: [] },
      { key: [1] },
      { group: gone, id: 'a' },
      { tenant: gone },
    ]) {
      await expect(queue.erase(target as never)).rejects.toMatchObject({
        code: 'ERR_INVALID_ARGUMENT',
      })
    }
    await admin.alterConfigs({
      resources: [{ type: 'topic', name: 'mail', configs: { 'retention.ms': 1e9 } }],
    })
    await sleep(100)
    await expect(queue.erase({ group: gone })).rejects.toThrow(/ignoreRetention/)
    expect((await queue.erase({ group: gone }, { ignoreRetention: true })).jobs).toBe(1)
    expect((await queue.getJobCounts()).waiting).toBe(1)
  }),
)

test(
  'a job that is only removed leaves the files within four purge intervals, and only that causes a rewrite',
  onSite(
    async ({ queue, filesWith, sleep }) => {
      const [first, second] = await queue.addBulk(
        [gone, kept].map(each => ({ name: 'job', data: secretOf(each) })),
      )
      await sleep(100_000)
      expect(filesWith(kept)).toContain('1/segment-0000000000')
      await queue.remove(first!.id)
      await sleep(10_000)
      expect(filesWith(gone)).not.toEqual([])
      await sleep(110_000)
      expect(filesWith(gone)).toEqual([])
      const files = filesWith(kept)
      await sleep(100_000)
      expect(filesWith(kept)).toEqual(files)
      expect((await queue.getJob(second!.id))?.data).toBe(secretOf(kept))
    },
    1,
    { 'klamm.queue.purge.interval.ms': '30000' },
  ),
)

test(
  'a foreign record in the dead letter topic stays',
  onSite(async ({ cluster, kafka, queue }) => {
    await kafka
      .producer()
      .send({ topic: 'dlq.mail', messages: [{ key: gone, value: secretOf(kept) }] })
    await queue.erase({ key: gone })
    expect(recordCounts(cluster, 'dlq.mail', kept)).toEqual([1])
  }),
)

test(
  'an erasure waits for space before it would get new jobs refused',
  onSite(
    async ({ cluster, queue, filesWith, sleep }) => {
      const { disk } = cluster.node(1)
      await queue.add('job', secretOf(gone), { group: gone })
      disk.set({ capacityBytes: 1e9 })
      disk.fillUpTo(70e6)
      await sleep(6_000)
      const erasing = queue.erase({ group: gone }, { timeoutMs: 20_000 })
      await expect(erasing).rejects.toMatchObject(
        incomplete(/broker 1 .* waits for free disk space/),
      )
      await queue.add('job', '')
      disk.fillUpTo(500e6)
      await queue.erase({ group: gone })
      expect(filesWith(gone)).toEqual([])
    },
    1,
    { 'log.dir.min.free.bytes': '64000000' },
  ),
)
