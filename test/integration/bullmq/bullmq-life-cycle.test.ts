// BullMQ on a cluster that cannot serve it, on a broker that closes, with faked timers, and in a
// process that ends.

import { createRequire } from 'node:module'
import { type Clock, silentLogger } from '@klamm/base/env'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { klammBackend } from '@klamm/client/bullmq'
import type { Cluster } from '@klamm/cluster'
import { Queue } from 'bullmq'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeClock } from '../../../packages/client/src/default-env.ts'
import type { OpenClients } from '../../../packages/cluster/src/clients/open-clients.ts'
import { testCluster } from '../test-cluster.ts'
import { bullmqOn } from './bullmq-objects.ts'

/** A worker must report the problem once, and then leave `runRetryDelay` between its tries. */
async function expectOneError(cluster: Cluster, problem: RegExp): Promise<void> {
  const [producer, bull] = [bullmqOn(cluster.client()), bullmqOn(cluster.client())]
  await expect(producer.queue('mail').add('job', 0)).rejects.toThrow(problem)
  const worker = bull.worker('mail', async () => {}, { runRetryDelay: 20, autorun: false })
  const backend = worker.getBackend()
  const claim = backend.moveToActive.bind(backend)
  const timesMs: number[] = []
  backend.moveToActive = (...args) => {
    timesMs.push(performance.now())
    return claim(...args)
  }
  void worker.run()
  await expect.poll(() => timesMs.length).toBeGreaterThan(4)
  expect((timesMs[4] as number) - (timesMs[0] as number)).toBeGreaterThan(3 * 20)
  expect(bull.errors).toEqual([
    expect.objectContaining({ message: expect.stringMatching(problem) }),
  ])
}

test("a queue of Klamm's own client gives one clear error", async () => {
  await using cluster = await testCluster({ zones: 1 })
  await cluster.client().queue('mail')
  await expectOneError(cluster, /mail exists, but was not created for BullMQ/)
})

test('a queue is refused for a second Redis database, in any process', async () => {
  await using cluster = await testCluster({ zones: 1 })
  const on = (connection: object) => bullmqOn(cluster.client(), connection)
  const mail = on({ host: 'redis', db: 1 }).queue('mail')
  await mail.add('job', 0)
  const problem = /bull:mail belongs to Redis database 1, but .* database (0|2)\..*option prefix/
  const other = on({ url: 'redis://redis/2' })
  await expect(other.queue('mail').add('job', 0)).rejects.toThrow(problem)
  await expect(other.flows().add({ name: 'job', queueName: 'mail' })).rejects.toThrow(problem)
  const tenant = on({ host: 'redis' })
  tenant.worker('mail', async () => {}, { runRetryDelay: 20 })
  await expect.poll(() => tenant.errors[0]?.message).toMatch(problem)
  await other.queue('mail', { prefix: 'other' }).add('job', 0)
  for (const same of [{}, { db: 1 }, { options: { host: 'redis', port: 6379, db: 1 } }])
    expect(await on(same).queue('mail').getWaitingCount()).toBe(1)
  for (const server of [{ host: 'second' }, { host: 'redis', port: 6380 }]) {
    await expect(
      on({ ...server, db: 1 })
        .queue('mail')
        .add('job', 0),
    ).rejects.toThrow(
      /belongs to Redis database 1 of redis:6379, but .* option prefix.* pass connection: \{\}/,
    )
  }
  await on({ db: 0 }).queue('push').add('job', 0)
  await on({ host: 'a' }).queue('push').add('job', 0)
  await expect(on({ host: 'b' }).queue('push').add('job', 0)).rejects.toThrow('0 of a:6379')
  const sentinels = [{ host: 's1', port: 26379 }, { host: 's2' }]
  await on({ sentinels, name: 'a' }).queue('chat').add('job', 0)
  await on({ sentinels: sentinels.toReversed(), name: 'a' }).queue('chat').add('job', 0)
  for (const [connection, server] of [
    [{ sentinels, name: 'b' }, 'b at s1:26379,s2:6379'],
    [{ options: {}, startupNodes: ['redis://:secret@n:1'] }, 'cluster at n:1'],
  ] as const)
    await expect(on(connection).queue('chat').add('job', 0)).rejects.toThrow(`0 of ${server}.`)
  expect(Object.keys(await mail.getBackend().getQueueMeta()).join()).not.toContain('klamm')

  const backend = klammBackend(cluster.client())
  const [first, second] = ['a', 'b'].map(host =>
    new Queue('sms', { connection: { host } }, backend).on('error', () => {}),
  )
  onTestFinished(async () => void (await Promise.all([first?.close(), second?.close()])))
  await first?.add('job', 0)
  await expect(second?.add('job', 0)).rejects.toThrow('database 0 of b:6379')
})

test('a closing broker lets running and claimed jobs finish, and starts no other', async () => {
  const dataDirectory = temporaryDirectory()
  const start = () => testCluster({ zones: 1, dataDirectory })
  const first = await start()
  const bull = bullmqOn(first.client())
  await bull.queue('mail').addBulk([1, 2, 3].map(data => ({ name: 'job', data })))
  const worker = bull.worker('mail', null)
  await worker.waitUntilReady()
  // The claim is on its way when the broker begins to close.
  const claimed = worker.getBackend().moveToActive('token')
  const closed = first.close({ timeoutMs: 60_000 })
  const [json] = await claimed
  await worker.getBackend().moveToCompleted(json, 1, false, 'token', true)
  await closed
  await worker.close()
  await using second = await start()
  const counts = await bullmqOn(second.client()).queue('mail').getJobCounts()
  expect(counts).toMatchObject({ completed: 1, active: 0, waiting: 2 })
  expect(bull.errors).toEqual([])
})

test('a worker that its owner closes names the job whose result no broker has confirmed', async () => {
  await using cluster = await testCluster({ zones: 1 })
  const warn = vi.fn()
  const client = cluster.client({ env: { log: { ...silentLogger, warn } } })
  const owner = Object.assign(client.origin().owner as OpenClients, { isExiting: true })
  const bull = bullmqOn(client)
  await bull.queue('mail').add('job', 0, { jobId: 'welcome' })
  const backend = bull.worker('mail', null).getBackend()
  const [json] = await backend.moveToActive('token')
  await cluster.faults.hold({ api: 'AlterJobs' })
  const ended = Promise.allSettled([backend.moveToCompleted(json, 1, false, 'token', false)])
  const closed = owner.close(50)
  await expect.poll(() => warn).toHaveBeenCalled()
  await cluster.faults.heal()
  await Promise.all([closed, ended])
  expect(owner.hasUnconfirmedResults).toBe(true)
  const fields = { queue: 'mail', jobs: 1, jobIds: 'welcome' }
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('may run again'), fields)
})

test("a worker's close ends at its owner's deadline while the broker does not answer", async () => {
  await using cluster = await testCluster({ zones: 1 })
  // Long timers never fire, so only the owner's deadline can end the wait.
  const setTimer: Clock['setTimer'] = (ms, run) => nodeClock.setTimer(ms > 5_000 ? 1e9 : ms, run)
  const client = cluster.client({ env: { clock: { ...nodeClock, setTimer } } })
  const backend = bullmqOn(client).worker('mail', null).getBackend()
  await backend.waitUntilReady()
  await cluster.faults.hold({ api: 'AlterJobs' })
  const claim = Promise.allSettled([backend.moveToActive('token')])
  await (client.origin().owner as OpenClients).close(50)
  expect(await claim).toMatchObject([{ status: 'rejected' }])
  await cluster.faults.heal()
})

test.for(['close', 'pause'] as const)(
  'a worker can %s before it has reached its queue, and then takes no job',
  async method => {
    await using cluster = await testCluster({ zones: 1 })
    const queue = bullmqOn(cluster.client()).queue('mail')
    await queue.add('job', 0)
    await cluster.faults.hold({ api: 'DescribeJobs' })
    const processor = vi.fn(async () => {})
    const worker = bullmqOn(cluster.client()).worker('mail', processor)
    const claim = vi.spyOn(worker.getBackend(), 'moveToActive')
    await expect.poll(() => claim).toHaveBeenCalled()
    await worker[method]()
    expect(claim).toHaveResolved()
    await cluster.faults.heal()
    if (method === 'pause') await worker.waitUntilReady()
    expect(await queue.getWaitingCount()).toBe(1)
    if (method === 'close') return
    await worker.resume()
    await expect.poll(() => processor).toHaveBeenCalledOnce()
  },
)

test('delays, schedulers and metrics follow the faked time of the application', async () => {
  // A broker in this thread would get the faked timers too.
  await using cluster = await testCluster({ zones: 1, mode: 'worker' })
  const bull = bullmqOn(new Kafka({ brokers: [...cluster.bootstrapServers] }))
  const [queue, worker] = [
    bull.queue('q'),
    bull.worker('q', null, { metrics: { maxDataPoints: 10 } }),
  ]
  const take = () => worker.getNextJob('token', { block: false })
  const now = Date.UTC(2040, 0, 1, 0, 30)
  vi.useFakeTimers({ now, toFake: ['Date', 'setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  await queue.add('delayed', 0, { delay: 60_000 })
  await queue.upsertJobScheduler('hourly', { pattern: '0 * * * *', tz: 'UTC' })
  expect(await take()).toBeUndefined()
  for (const [minutes, name] of [
    [1, 'delayed'],
    [30, 'hourly'],
    [90, 'hourly'],
  ] as const) {
    vi.setSystemTime(now + minutes * 60_000)
    const job = await take()
    expect([job.name, await take()]).toEqual([name, undefined])
    await job.moveToCompleted(1, 'token', false)
  }
  expect(await queue.getJobSchedulers()).toMatchObject([{ next: now + 150 * 60_000 }])
  const metrics = await queue.getMetrics('completed')
  expect([metrics.meta.count, metrics.data.length]).toEqual([3, 10])
  await queue.removeJobScheduler('hourly')
  expect(await queue.getJobCounts()).toMatchObject({ completed: 3, delayed: 0 })
  await Promise.all([queue.close(), worker.close()])
  vi.useRealTimers()
})

test('a process exits by itself after it has closed its BullMQ objects', async () => {
  const { bundledApplication: cwd } = await import('../package/bundled.ts')
  await using cluster = await testCluster({ zones: 1 })
  const program = `
    const bullmq = require(process.argv[1])
    const kafka = new (require('klamm').Kafka)({ brokers: process.argv[2].split(',') })
    const backend = require('klamm/bullmq').klammBackend(kafka)
    const options = { connection: {} }
    const queue = new bullmq.Queue('a', options, backend)
    const events = new bullmq.QueueEvents('a', options, backend)
    const flows = new bullmq.FlowProducer(options, backend)
    const workers = ['a', 'b'].map(q => new bullmq.Worker(q, async () => q, options, backend))
    events.waitUntilReady().then(async () => {
      const children = [{ name: 'c', queueName: 'b' }]
      const { job } = await flows.add({ name: 'p', queueName: 'a', children })
      const result = await job.waitUntilFinished(events)
      await Promise.all([queue, events, flows, ...workers].map(each => each.close()))
      console.log(result)
      setImmediate(() => console.log(process.getActiveResourcesInfo().includes('Timeout')))
    })`
  const bullmq = createRequire(import.meta.url).resolve('bullmq')
  const args = ['-e', program, bullmq, cluster.bootstrapServers.join()]
  const output = await execute(process.execPath, args, { cwd, timeout: 120_000 })
  expect(output).toEqual({ stdout: 'a\nfalse\n', stderr: '' })
})
