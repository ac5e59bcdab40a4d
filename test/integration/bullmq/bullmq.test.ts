// The real `bullmq` package on an embedded cluster. Most tests take their jobs with `getNextJob`,
// so that nothing depends on timing.

import { once } from 'node:events'
import {
  DelayedError,
  type Job,
  type Queue,
  UnrecoverableError,
  WaitingChildrenError,
} from 'bullmq'
import { afterAll, describe, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { bullmqOn } from './bullmq-objects.ts'

const cluster = await testCluster({ zones: 1 })
afterAll(() => cluster.close())

const hour = 3_600_000
let [nameCount, tokenCount] = [0, 0]

/** A new queue, with a worker that takes jobs only when it is asked to. */
function start(options: Parameters<ReturnType<typeof bullmqOn>['worker']>[2] = {}) {
  const [bull, name] = [bullmqOn(cluster.client()), `queue${++nameCount}`]
  const worker = bull.worker(name, null, options)
  const take = () => worker.getNextJob(`token${++tokenCount}`, { block: false }) as Promise<Job>
  return { bull, name, worker, take, queue: bull.queue(name) as unknown as Queue }
}

const complete = (job: Job, value: unknown = 1) => job.moveToCompleted(value, `${job.token}`, false)
const fail = (job: Job, reason = 'no') => job.moveToFailed(new Error(reason), `${job.token}`, false)
const names = (jobs: readonly Job[]) => jobs.map(({ name }) => name)
const bulk = (length: number, opts = {}) =>
  Array.from({ length }, (_, i) => ({ name: `${i}`, data: i, opts }))

async function countsOf(queue: Pick<Queue, 'getJobCounts'>) {
  return Object.fromEntries(Object.entries(await queue.getJobCounts()).filter(([, count]) => count))
}

describe('jobs', () => {
  test('a job is retried, and a listener in another process gets its events in order', async () => {
    const { bull, name, queue } = start()
    const events = await bullmqOn(cluster.client()).events(name)
    const seen: string[] = []
    const all = ['added', 'waiting', 'active', 'progress', 'delayed', 'completed'] as const
    for (const event of all) events.on(event, () => seen.push(event))
    const job = await queue.add('double', { n: 21, text: '€\n"' }, { attempts: 2, backoff: 1 })
    bull.worker(name, async each => {
      if (each.attemptsMade === 0) throw new Error('not yet')
      await each.updateProgress({ step: 1 })
      return each.data.n * 2
    })
    expect(await job.waitUntilFinished(events as never)).toBe(42)
    await expect.poll(() => seen.at(-1)).toBe('completed')
    expect(seen.join()).toBe('added,waiting,active,delayed,waiting,active,progress,completed')
    expect(await queue.getJob(`${job.id}`)).toMatchObject({
      ...{ data: { text: '€\n"' }, attemptsMade: 2, progress: { step: 1 }, returnvalue: 42 },
      stacktrace: [expect.stringContaining('not yet')],
    })
    expect(bull.errors).toEqual([])
  })

  test('jobs start in the order of LIFO, arrival and priority', async () => {
    const { queue, take } = start()
    const options = {
      low: { priority: 9 },
      high: { priority: 1 },
      a: {},
      b: {},
      top: { lifo: true },
    }
    await queue.addBulk(Object.entries(options).map(([name, opts]) => ({ name, data: 0, opts })))
    await (await queue.add('raised', 0, { priority: 20 })).changePriority({ priority: 2 })
    const taken: Job[] = []
    while (taken.length < 6) taken.push(await take())
    expect(names(taken)).toEqual(['top', 'a', 'b', 'high', 'raised', 'low'])
  })

  test('a job that is unrecoverable fails at once, and can be retried', async () => {
    const { queue, take } = start()
    await queue.add('job', 0, { attempts: 5 })
    const job = await take()
    await job.moveToFailed(new UnrecoverableError('never'), `${job.token}`, false)
    expect(await queue.getFailed()).toMatchObject([{ failedReason: 'never' }])
    await queue.retryJobs()
    expect(await countsOf(queue)).toEqual({ waiting: 1 })
  })

  test('a job stalls, its old lock is worthless, and it fails after too many stalls', async () => {
    const { bull, name, queue, take } = start({ lockDuration: 1, skipStalledCheck: true })
    const sweeper = bull.worker(name, null, { stalledInterval: 20, maxStalledCount: 1 })
    await sweeper.startStalledCheckTimer()
    await queue.add('job', 0)
    for (const stalledCounter of [0, 1]) {
      const [stalled, job] = await Promise.all([once(sweeper, 'stalled'), take()])
      expect([stalled[0], job.stalledCounter]).toEqual([job.id, stalledCounter])
      await expect(complete(job)).rejects.toThrow('Missing lock')
    }
    const [, error] = await once(
      bull.worker(name, async () => {}),
      'failed',
    )
    expect(error.message).toBe('job stalled more than allowable limit')
  })

  test('pause, the concurrency and the rate limit each hold jobs back', async () => {
    const { queue, take, worker } = start()
    await queue.addBulk(bulk(5))
    await queue.pause()
    expect(await take()).toBeUndefined()
    await Promise.all([queue.resume(), queue.setGlobalConcurrency(1)])
    const first = await take()
    expect(await take()).toBeUndefined()
    await complete(first)
    await Promise.all([queue.removeGlobalConcurrency(), queue.setGlobalRateLimit(2, hour)])
    expect([await take(), await take(), await take()].map(Boolean)).toEqual([true, true, false])
    expect(await queue.getRateLimitTtl()).toBeGreaterThan(hour / 2)
    expect(await queue.getWorkers()).toHaveLength(1)
    await worker.close()
    await expect.poll(() => queue.getWorkers()).toEqual([])
  })

  test('each mode of deduplication keeps the job that it should', async () => {
    const { queue, take } = start()
    const add = (name: string, deduplication: object, delay = 0) =>
      queue.add(name, 0, { deduplication: { id: name[0] as string, ...deduplication }, delay })
    const modes = { s: {}, t: { ttl: hour }, k: { keepLastIfActive: true } }
    for (const [key, mode] of Object.entries(modes)) {
      const first = await add(`${key}1`, mode)
      const job = await take()
      for (const i of [2, 3]) expect((await add(key + i, mode)).id).toBe(first.id)
      await complete(job)
    }
    for (const [key, mode] of Object.entries(modes)) await add(`${key}4`, mode)
    for (const name of ['d1', 'd2']) await add(name, { replace: true, ttl: hour }, hour)
    expect(names(await queue.getWaiting())).toEqual(['k3', 's4'])
    expect(names(await queue.getDelayed())).toEqual(['d2'])
  })

  test('lists and logs can be read in pages, and finished jobs are trimmed', async () => {
    const { queue, take } = start()
    await queue.addBulk(bulk(1_500, { removeOnComplete: 2, keepLogs: 3 }))
    expect(names(await queue.getWaiting(999, 1_001))).toEqual(['999', '1000', '1001'])
    expect(await queue.getWaiting()).toHaveLength(1_500)
    const job = await take()
    for (const line of 'abcde') await job.log(line)
    expect(await queue.getJobLogs(`${job.id}`, 0, 1, false)).toEqual({ logs: ['e', 'd'], count: 3 })
    for (const each of [job, await take(), await take()]) await complete(each)
    expect(names(await queue.getCompleted())).toEqual(['2', '1'])
    expect(await queue.clean(-hour, 1_200, 'wait')).toHaveLength(1_200)
    await queue.drain()
    expect(await countsOf(queue)).toEqual({ completed: 2 })
  })

  test('a scheduler with an interval stops at its limit', async () => {
    const { bull, name, queue } = start()
    await queue.upsertJobScheduler('s', { every: 20, limit: 3 }, { name: 'tick', data: 7 })
    bull.worker(name, async job => job.data)
    await expect.poll(() => countsOf(queue)).toEqual({ completed: 3 })
  })
})

describe('flows', () => {
  test('a parent gets the results of its children in other queues and prefixes', async () => {
    const { bull, name, queue } = start()
    const sum = async (job: Job) =>
      Object.values<number>(await job.getChildrenValues()).reduce((a, b) => a + b, job.data)
    const node = (data: number, prefix: string, children: object[] = []) =>
      ({ name: `${data}`, queueName: name, data, prefix, children }) as never
    const middle = node(10, 'shop', [node(100, 'bull'), node(1_000, 'shop')])
    const flows = bull.flows()
    const { job } = await flows.add(node(1, 'bull', [middle]))
    const tree = await flows.getFlow({ id: `${job.id}`, queueName: name, prefix: 'bull' })
    expect(tree.children?.[0]?.children).toHaveLength(2)
    for (const prefix of ['bull', 'shop']) bull.worker(name, sum, { prefix })
    await expect.poll(async () => (await queue.getJob(`${job.id}`))?.returnvalue).toBe(1_111)
  })

  test('each rule for a failed child has its effect, and removal takes the children', async () => {
    const [parents, children] = [start(), start()]
    const flows = parents.bull.flows()
    const states: Record<string, string[]> = {}
    const rules = ['failParent', 'continueParent', 'ignoreDependency', 'removeDependency', 'none']
    for (const rule of rules) {
      const child = { name: 'c', queueName: children.name, opts: { [`${rule}OnFailure`]: true } }
      const { job } = await flows.add({
        name: 'p',
        queueName: parents.name,
        children: [child, child],
      })
      for (const end of [fail, complete]) {
        await end(await children.take())
        states[rule] = [...(states[rule] ?? []), await job.getState()]
      }
      const { deferredFailure } = (await parents.queue.getJob(`${job.id}`)) ?? {}
      expect(deferredFailure !== undefined).toBe(rule === 'failParent')
      await job.remove()
    }
    const [go, wait] = ['waiting', 'waiting-children']
    expect(Object.values(states)).toEqual([
      [go, go],
      [go, go],
      [wait, go],
      [wait, go],
      [wait, wait],
    ])
    expect(await countsOf(children.queue)).toEqual({ failed: 1 })
  })

  test('a running job waits for a time, and then for a child that it adds', async () => {
    const [parents, children] = [start(), start()]
    await parents.queue.add('parent', { step: 0 })
    children.bull.worker(children.name, async () => 'from the child')
    const worker = parents.bull.worker(parents.name, async (job, token = '') => {
      const { step } = job.data
      await job.updateData({ step: step + 1 })
      if (step === 0)
        throw await job.moveToDelayed(Date.now(), token).then(() => new DelayedError())
      const parent = { id: `${job.id}`, queue: job.queueQualifiedName }
      if (step === 1) await children.queue.add('child', 0, { parent })
      if (await job.moveToWaitingChildren(token)) throw new WaitingChildrenError()
      return Object.values(await job.getChildrenValues())
    })
    expect((await once(worker, 'completed'))[1]).toEqual(['from the child'])
  })
})

describe('queues', () => {
  test('obliterate deletes the topics, and another process goes on using the queue', async () => {
    const [name, admin] = ['obliterated', cluster.client().admin()]
    const [first, second] = [1, 2].map(() => bullmqOn(cluster.client()).queue(name))
    await second?.addBulk(bulk(3))
    await first?.obliterate()
    await expect.poll(() => admin.listTopics()).not.toContain(name)
    expect((await second?.add('again', 0))?.id).toBe('1')
    expect(await first?.getWaitingCount()).toBe(1)
  })

  test('queues with odd names and prefixes stay apart', async () => {
    const bull = bullmqOn(cluster.client())
    const queues = [
      ...['a.b', 'a_b', 'a.high', 'dlq.a', '{Größe} 🙂/%', '..', '__proto__'].map(n =>
        bull.queue(n),
      ),
      bull.queue('a.b', { prefix: '{x}:y' }),
    ]
    for (const [i, queue] of queues.entries()) await queue.add(`${i}`, 0)
    const found = await Promise.all(queues.map(queue => queue.getWaiting()))
    expect(found.map(jobs => names(jobs as Job[]).join())).toEqual(queues.map((_, i) => `${i}`))
    await expect(bull.queue('x'.repeat(500)).add('job', 0)).rejects.toThrow(/name of a queue/)
  })

  test('a Kafka record becomes a job, also if it is not JSON', async () => {
    const { queue, name, take } = start()
    await queue.waitUntilReady()
    const messages = [{ value: '{"n":1}', headers: { 'klamm.name': 'mail' } }, { value: 'text' }]
    await cluster.client().producer().send({ topic: name, messages })
    const jobs = [await take(), await take()]
    expect(jobs).toMatchObject([{ name: 'mail', data: { n: 1 } }, { data: 'text' }])
    for (const job of jobs) await complete(job)
    expect(await countsOf(queue)).toEqual({ completed: 2 })
  })

  test("Klamm's client promotes, cancels, retries and removes, and parents learn of it", async () => {
    const { bull, name, queue } = start()
    const opts = { delay: hour, ignoreDependencyOnFailure: true }
    const children = ['a', 'b'].map(jobId => ({
      name: 'c',
      queueName: name,
      opts: { ...opts, jobId },
    }))
    const { job: parent } = await bull.flows().add({ name: 'p', queueName: name, children })
    const klamm = await cluster.client().queue(name)
    const effectOf = async (change: Promise<unknown>) => {
      await change
      return [
        await queue.getJobState('a'),
        await parent.getDependenciesCount({ unprocessed: true }),
      ]
    }
    expect(await effectOf(klamm.promote('a'))).toEqual(['waiting', { unprocessed: 2 }])
    expect(await effectOf(klamm.cancel('a'))).toEqual(['failed', { unprocessed: 1 }])
    expect(await effectOf(klamm.retry('a'))).toEqual(['waiting', { unprocessed: 2 }])
    expect(await effectOf(klamm.remove('a'))).toEqual(['unknown', { unprocessed: 1 }])
    await klamm.remove('b')
    expect(await parent.getState()).toBe('waiting')
    await klamm.pause()
    expect(await queue.isPaused()).toBe(true)
  })
})

describe('limits', () => {
  const text = (length: number) => 'x'.repeat(length)

  test('a job or a flow beyond a limit gets a clear error, and nothing is stored', async () => {
    const { bull, name, queue } = start()
    const flow = (count: number, data: string) => {
      const children = bulk(count).map(() => ({ name: 'c', queueName: name, data }))
      return bull.flows().add({ name: 'p', queueName: name, children })
    }
    const calls = {
      '1048576': () => queue.add('job', text(1_048_600)),
      '65536': () => queue.add('job', 0, { telemetry: { metadata: text(65_536) } }),
      '256': () => queue.add(text(257), 0),
      '1024': () => queue.add('job', 0, { jobId: text(1_025) }),
      '8384512': () => flow(7, text(1_000_000)),
      '20000': () => flow(20_000, ''),
    }
    for (const [limit, call] of Object.entries(calls)) {
      await expect(call()).rejects.toThrow(`the limit is ${limit}`)
    }
    expect(await countsOf(queue)).toEqual({})
    await queue.add(text(256), text(1_047_000), { jobId: text(1_024) })
    await flow(6, text(1_000_000))
  })

  test('a large result fails the attempt, and a long failure is cut', async () => {
    const { bull, name, queue } = start()
    await queue.addBulk([{ name: 'result', data: 0 }, ...bulk(1, { attempts: 9 })])
    bull.worker(name, async job => {
      await expect(job.updateProgress(text(1_048_600))).rejects.toThrow('the limit is 1048576')
      if (job.name === 'result') return text(1_048_600)
      throw new Error(`${job.attemptsMade}${text(70_000)}`)
    })
    await expect.poll(() => queue.getFailedCount()).toBe(2)
    const [result, thrown] = [await queue.getJob('1'), await queue.getJob('2')]
    expect(result?.failedReason).toMatch(/result has \d+ bytes, but the limit is 1048576/)
    expect(thrown?.failedReason).toBe(`8${text(65_535)}`)
    expect(JSON.stringify(thrown?.stacktrace).length).toBeLessThanOrEqual(262_144)
    expect(thrown?.stacktrace?.at(-1)).toMatch(/^Error: 8x/)
  })

  test.each([2e6, 9e6])('a job whose result has %d bytes is not run again', async size => {
    const { bull, name, queue } = start()
    await queue.add('job', 0, { attempts: 3 })
    bull.worker(name, async () => text(size))
    await expect.poll(() => queue.getFailedCount()).toBe(1)
    const failedReason = expect.stringContaining('the limit is 1048576')
    expect(await queue.getJob('1')).toMatchObject({ attemptsStarted: 1, failedReason })
  })

  test('a full log refuses more lines', async () => {
    const { queue } = start()
    const [lines, length] = (await queue.addBulk(bulk(2))) as [Job, Job]
    await expect(lines.log(text(65_537))).rejects.toThrow('the limit is 65536')
    await Promise.all(bulk(10_000).map(() => lines.log('')))
    await Promise.all(bulk(256).map(() => length.log(text(65_536))))
    for (const job of [lines, length]) await expect(job.log('')).rejects.toThrow('set keepLogs')
  })

  test('a parent reads the results that it has no room for from its children', async () => {
    const { bull, name, take } = start()
    const children = bulk(14).map(() => ({ name: 'c', queueName: name }))
    await bull.flows().add({ name: 'p', queueName: name, children })
    let last: Job | undefined
    for (const _ of children) {
      last = await take()
      await complete(last, text(1_000_000))
    }
    const parent = await take()
    const values = Object.values<string>(await parent.getChildrenValues())
    expect(values.map(({ length }) => length)).toEqual(children.map(() => 1_000_000))
    await last?.remove()
    await expect(parent.getChildrenValues()).rejects.toThrow('keep such children')
  })
})
