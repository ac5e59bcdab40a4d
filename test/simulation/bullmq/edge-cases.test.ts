// Rare situations of a BullMQ queue, each in its smallest form.

import { AlterJobs } from '@klamm/protocol'
import { type BullmqCommand, type BullmqResult, bullmqLimits } from '@klamm/protocol/bullmq'
import { expect, onTestFinished, test } from 'vitest'
import { batchesOf } from '../checkers/log-reading.ts'
import { add, base64, StoreCluster } from '../jobs/store-cluster.ts'
import { Application, claim, obliterate } from './calls.ts'
import { refuseChildLate } from './late-refusal.ts'

/** Has the BullMQ queue `b`, and a worker that has claimed nothing yet. */
async function start(config = {}) {
  const site = await StoreCluster.start({ config })
  const process = (name: string) => new Application(site.world.node(name).start(), [1])
  const app = process('app')
  const queue = app.open('b')
  const worker = app.worker('b', { lockDuration: 1_000, stalledInterval: 500 })
  await site.settle(worker.waitUntilReady())
  const run = async (command: BullmqCommand) =>
    (await site.alter([{ op: 'bullmq', command }], 'b'))[0] as BullmqResult
  const sweepTwice = async (): Promise<string[]> => {
    const stalled: string[] = []
    for (const _ of [1, 2]) {
      await site.runFor(1_500)
      stalled.push(...(await site.settle(worker.moveStalledJobsToWait())))
    }
    return stalled
  }
  return { site, process, app, queue, worker, run, sweepTwice, settle: site.settle.bind(site) }
}

test('a repeated claim does not return a job that another worker has by then', async () => {
  const { site, app, queue, worker, sweepTwice, settle } = await start()
  await settle(app.add(queue, 1))
  const command = { do: 'claim', now: app.now, claimer: { worker: 'w', token: 'a', lockMs: 1 } }
  const body = { session: 's', sequence: 1, operations: [{ op: 'bullmq', command }] }
  const repeat = async () =>
    (await settle(site.send<BullmqResult[]>(AlterJobs, 'b', () => body)))[0]?.claimed?.job?.id
  expect([await repeat(), await repeat()]).toEqual(['1', '1'])
  await sweepTwice()
  expect(await settle(claim(worker, 'b'))).toMatchObject({ id: '1' })
  expect(await repeat()).toBeUndefined()
})

test('a claim that is answered with an add follows it, and the next one misses no request', async () => {
  const { site, app, queue, worker, settle } = await start()
  const { clock } = site.world.node('observer').start()
  const answeredMs = new Map<string, number>()
  const note = (name: string) => () => answeredMs.set(name, clock.monotonicMs())
  const first = app.add(queue, 1).then(note('add 1'))
  const claims = claim(worker, 'a')
    .then(note('claim 1'))
    .then(() => claim(worker, 'b'))
    .then(note('claim 2'))
  await site.runFor(0.001)
  // The first request is in flight, so this add waits for the second.
  await settle(Promise.all([first, claims, app.add(queue, 2).then(note('add 2'))]))
  expect([...answeredMs.keys()]).toEqual(['add 1', 'claim 1', 'add 2', 'claim 2'])
  expect(answeredMs.get('claim 2')).toBe(answeredMs.get('add 2'))
})

test('a record or an add of Klamm with the id of an existing job is a duplicate', async () => {
  const { site, app, queue, settle } = await start()
  await settle(app.add(queue, 1, { jobId: 'a' }))
  expect(await site.alter([add('a'), add('c')], 'b')).toEqual([false, true])
  const messages = ['a', 'd'].map(id => ({ value: '1', headers: { 'klamm.id': id } }))
  await settle(site.kafka.producer().send({ topic: 'b', messages }))
  expect(await settle(queue.getRanges(['wait'], 0, -1))).toEqual([['d', 'c', 'a']])
})

test('a job stalls although the clock was ahead when its leader started', async () => {
  const { site, app, queue, worker, sweepTwice, settle } = await start()
  site.cluster.node(1).setWallOffset(3_600_000)
  site.cluster.crash(1, 'process')
  site.cluster.start(1)
  await settle(app.add(queue, 1))
  site.cluster.node(1).setWallOffset(0)
  await settle(claim(worker, 'a'))
  expect(await sweepTwice()).toEqual(['1'])
})

test('a job stalls although its leader restarts more often than its lock lasts', async () => {
  const { site, process, app, queue, worker, settle } = await start()
  await settle(app.add(queue, 1))
  await settle(claim(process('killed').worker('b', { lockDuration: 30_000 }), 'a'))
  site.world.node('killed').crash('process')
  const stalled: string[] = []
  for (const _ of [1, 2, 3]) {
    site.cluster.crash(1, 'process')
    site.cluster.start(1)
    await site.runFor(20_000)
    stalled.push(...(await settle(worker.moveStalledJobsToWait())))
  }
  expect(stalled).toEqual(['1'])
})

test('a window of the rate limit is not prolonged by a clock that was ahead', async () => {
  const { site, queue, settle } = await start()
  site.cluster.node(1).setWallOffset(3_600_000)
  await settle(queue.setRateLimit(5_000))
  site.cluster.node(1).setWallOffset(0)
  const leftMs = await settle(queue.getRateLimitTtl())
  expect(leftMs).toBeGreaterThan(4_000)
  expect(leftMs).toBeLessThan(6_000)
})

test('a job wakes another worker if the first one has stopped waiting', async () => {
  const { site, app, queue, worker, settle } = await start()
  const other = app.worker('b')
  await settle(other.waitUntilReady())
  // The first wait of a process is a short one, which notices a silent broker.
  void app.open('c').readEvents('$', 60_000)
  await site.runFor(3_000)
  const first = worker.waitForJob(10)
  await site.runFor(100)
  const second = other.waitForJob(10)
  await site.runFor(100)
  await settle(Promise.all([worker.disconnectBlocking(), first]))
  const startMs = app.now
  await settle(app.add(queue, 1))
  expect(await settle(second)).toMatchObject({ score: 0 })
  expect(app.now - startMs).toBeLessThan(300)
})

test('renewing and stalling many jobs with large options takes several commits', async () => {
  const { site, app, queue, settle } = await start()
  const worker = app.worker('b', { lockDuration: 20_000, stalledInterval: 1 })
  const ids = Array.from({ length: 100 }, (_, i) => `j${i}`)
  const telemetry = { metadata: 'x'.repeat(60_000) }
  await settle(Promise.all(ids.map(jobId => app.add(queue, 1, { jobId, telemetry }))))
  await settle(Promise.all(ids.map(id => claim(worker, id))))
  const { log } = site.leader('b')!
  const largest = async (work: Promise<string[]>): Promise<[string[], boolean]> => {
    const from = log.logEndOffset
    const result = await settle(work)
    const batches = [...batchesOf(site.leader('b')!, from, log.logEndOffset)]
    return [result, batches.every(({ bytes }) => bytes.length < 2_000_000)]
  }
  expect(await largest(worker.extendLocks([...ids, 'gone'], ids, 1))).toEqual([['gone'], true])
  await settle(worker.moveStalledJobsToWait())
  await site.runFor(100)
  expect(await largest(worker.moveStalledJobsToWait())).toEqual([ids, true])
})

test('obliterate ends although jobs keep coming', async () => {
  const { site } = await start()
  const job = { name: '', data: base64('1'), options: '{}', timestamp: 0 }
  const commands: BullmqCommand[] = [
    { do: 'pause', isPaused: true },
    { do: 'add', job },
    { do: 'obliterate', force: false },
  ]
  const operations = commands.map(command => ({ op: 'bullmq', command }) as const)
  expect((await site.alter(operations, 'b'))[2]).toEqual({ value: false })
})

test('cancelling a delayed job leaves the count of retries right', async () => {
  const { site, app, queue, settle } = await start()
  await settle(app.add(queue, 1, { delay: 60_000 }))
  await site.alter([{ op: 'cancel', id: '1' }], 'b')
  expect(await site.ask({ op: 'summary' }, 'b')).toMatchObject({ retrying: 0, counts: { dead: 1 } })
})

test('an existing job gets a parent only if the add asks for that', async () => {
  const { app, queue, run, settle } = await start()
  await settle(Promise.all(['parent', 'child'].map(jobId => app.add(queue, 1, { jobId }))))
  const parent = { topic: 'b', id: 'parent', queue: 'bull:b', childQueue: 'bull:b' }
  const job = { id: 'child', name: '', data: '', options: '{}', timestamp: 0, parent }
  expect(await run({ do: 'add', job })).toEqual({ denied: 'otherParent' })
  expect(await run({ do: 'add', job: { ...job, mayAdopt: true } })).toEqual({ value: 'child' })
})

test.each([
  ['has completed', 'waiting'],
  ['was removed', 'waiting'],
  // So does Redis.
  ['had completed before the flow', 'waiting-children'],
])(
  'a parent learns late of a refused child; its other child %s, so it is %s',
  async (how, state) => {
    expect(await refuseChildLate(how)).toEqual(['waiting-children', state])
  },
)

test('a query that is refused does not fail those that were sent with it', async () => {
  const { queue, settle } = await start()
  const calls = [queue.getState('1'), queue.getRanges(['wait'], 2 ** 50, -1), queue.getState('2')]
  const results = await settle(Promise.allSettled(calls))
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
})

test('a flow creates the queue of a child again that another process has obliterated', async () => {
  const { site, process, app, settle } = await start()
  const producer = app.open()
  const flow = (id: string) => [{ queue: 'b', id, children: [{ queue: 'c', id }] }]
  await settle(app.addFlow(producer, flow('first')))
  const other = process('other').open('c')
  await settle(obliterate(other))
  await site.until(() => site.leader('c') === undefined)
  await settle(app.addFlow(producer, flow('second')))
  expect(await site.counts('c')).toEqual({ waiting: 1 })
})

test('obliterate keeps the topic until the parents in other queues have been told', async () => {
  const config = { 'default.replication.factor': '3' }
  const site = await StoreCluster.start({ brokers: 3, config })
  const app = new Application(site.world.node('app').start(), [1, 2, 3])
  const [parents, children] = [app.open('b'), app.open('c')]
  const flow = { queue: 'b', id: 'parent', children: [{ queue: 'c', id: 'child' }] }
  await site.settle(app.addFlow(app.open(), [flow]))
  const configure = (count: number) => {
    const resource = {
      type: 'topic',
      name: 'b',
      configs: { 'min.insync.replicas': count },
    } as const
    return site.settle(site.admin.alterConfigs({ resources: [resource] }))
  }
  await configure(3)
  const down = [1, 2, 3].find(id => id !== site.leader('b')?.brokerId) as number
  site.cluster.crash(down, 'process')
  await site.runFor(15_000)
  await site.settle(obliterate(children))
  await configure(2)
  await site.runFor(5_000)
  expect(await site.settle(parents.getState('parent'))).toBe('waiting')
})

test("obliterate deletes the topic of children whose parents' queue is gone", async () => {
  const { site, app, settle } = await start()
  await settle(
    app.addFlow(app.open(), [{ queue: 'p', id: 'a', children: [{ queue: 'c', id: 'a' }] }]),
  )
  for (const name of ['p', 'c']) await settle(obliterate(app.open(name)))
  await site.runFor(1_000)
  expect([site.leader('p'), site.leader('c')].map(Boolean)).toEqual([false, false])
})

test('a parent takes a limited number of children, from its own queue and from others', async () => {
  const { children } = bullmqLimits
  Object.assign(bullmqLimits, { children: 2 })
  onTestFinished(() => void Object.assign(bullmqLimits, { children }))
  const { site, app, queue, settle } = await start()
  const parent = { id: await settle(app.add(queue, 1)), queue: 'bull:b' }
  const queues = [queue, app.open('c')]
  for (const each of queues) await settle(app.add(each, 1, { parent }))
  for (const each of queues) {
    await expect(settle(app.add(each, 1, { parent }))).rejects.toThrow(
      '2 children, which is the limit',
    )
  }
  expect([await site.counts('b'), await site.counts('c')]).toEqual([{ waiting: 2 }, { waiting: 1 }])
})

test('a queue takes a limited number of workers and listeners', async () => {
  const { site } = await start()
  const clients = Array.from({ length: 1_000 }, (_, i) => ({ id: `${i}`, name: '' }))
  const present = (process: string) =>
    site.ask({ op: 'bullmqWait', wait: { for: 'present', process, clients } }, 'b')
  for (const process of '123456789') await present(process)
  await expect(present('last')).rejects.toThrow('at most 10000 workers and listeners')
})

test('a full store holds up only adds, which keep their order', async () => {
  const { site, app, queue, worker, settle } = await start({ 'log.dir.min.free.bytes': '64000000' })
  await settle(Promise.all([1, 2].map(data => app.add(queue, data))))
  const { disk } = site.cluster.node(1)
  disk.set({ capacityBytes: 1e9 })
  disk.fillUpTo(45e6)
  await site.runFor(6_000)
  const startMs = app.now
  const adds = [app.add(queue, 3)]
  expect(await settle(claim(worker, 'a'))).toMatchObject({ id: '1' })
  adds.push(app.add(queue, 4))
  const cleaned = queue.cleanJobsByState('wait', app.now)
  adds.push(app.add(queue, 5))
  expect(await settle(queue.getCounts(['wait', 'active']))).toEqual([0, 1])
  expect(await settle(cleaned)).toEqual(['2'])
  expect(app.now - startMs).toBeLessThan(1_000)
  disk.set({ capacityBytes: 1e10 })
  expect(await settle(Promise.all(adds))).toEqual(['3', '4', '5'])
})

test('an idle worker writes nothing, and gets a delayed job when it is due', async () => {
  const { site, app, queue, worker, settle } = await start()
  await settle(app.add(queue, 1, { delay: 65_000 }))
  const dueAt = (await settle(worker.moveToActive('a')))[3] as number
  const endOffset = () => site.leader('b')!.log.logEndOffset
  const before = endOffset()
  for (let i = 0; i < 6; i++) {
    await settle(worker.moveStalledJobsToWait())
    expect(await settle(worker.waitForJob(10))).toBeNull()
    expect(await settle(worker.moveToActive('a'))).toEqual([null, 0, 0, dueAt])
  }
  expect(endOffset()).toBe(before)
  await settle(worker.waitForJob((dueAt - app.now) / 1_000))
  expect(await settle(claim(worker, 'a'))).toMatchObject({ id: '1' })
})
