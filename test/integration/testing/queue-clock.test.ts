// A test cluster's clock and its waits for jobs. The tests share a cluster, so all but the first
// begin days ahead of real time.

import { once } from 'node:events'
import { Kafka, string } from '@klamm/client'
import { defineQueue, typed } from 'klamm/queue'
import { startTestCluster } from 'klamm/testing'
import {
  afterAll,
  afterEach,
  describe,
  expect,
  expectTypeOf,
  onTestFinished,
  test,
  vi,
} from 'vitest'
import { bullmqOn } from '../bullmq/bullmq-objects.ts'
import { eventually } from '../eventually.ts'

const cluster = await startTestCluster()
afterEach(() => cluster.heal())
afterAll(() => cluster.close())

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000]
const patient = { timeoutMs: 30_000 }
const advance = (duration: string | number) => cluster.clock.advance(duration, { waitMs: 30_000 })
const fixed = (delay: number) => ({ type: 'fixed', delay, jitter: 0 }) as const

async function newQueue(options: Parameters<Kafka['queue']>[1] = {}, kafka = cluster.client()) {
  const queue = await kafka.queue(cluster.uniqueName('queue'), options)
  onTestFinished(async () => {
    for (const { id } of await queue.getJobSchedulers()) await queue.removeJobScheduler(id)
    await queue.close({ timeoutMs: 0 })
  })
  return queue
}

function warnings(): string[] {
  const seen: string[] = []
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation(text => void seen.push(`${text}`))
  onTestFinished(() => spy.mockRestore())
  return seen
}

describe('advance', () => {
  test.each([1, 2])('a delay of a day ends after a day in test %i', async () => {
    const queue = await newQueue()
    const ran: string[] = []
    queue.worker(job => void ran.push(job.name))
    await queue.add('later', null, { delay: day })
    await using producer = cluster.client().producer({ transactionalId: queue.name })
    await producer.transaction(transaction => queue.add('in tx', null, { delay: day, transaction }))
    await advance('23h')
    expect(ran).toEqual([])
    await advance('1h')
    expect(ran).toEqual(['later', 'in tx'])
  })

  test('a daily job runs three times in 72 hours, each at its time', async () => {
    const queue = await newQueue({ partitions: 3 })
    const times: number[] = []
    queue.worker(() => void times.push(cluster.clock.now()))
    const at = new Date(cluster.clock.now() + 12 * hour)
    await queue.upsertJobScheduler('daily', { pattern: `0 ${at.getUTCHours()} * * *` })
    await advance('72h')
    const first = at.setUTCMinutes(0, 0, 0)
    expect(times).toEqual([first, first + day, first + 2 * day])
  })

  test('the clock makes no stop for a declared scheduler that is paused', async () => {
    const reports = defineQueue(cluster.uniqueName('reports'), {
      client: cluster.client(),
      jobs: { tick: {}, later: { result: typed<string>() } },
      schedulers: { often: { job: 'tick', pattern: '* * * * *', missed: 'all' } },
    })
    onTestFinished(async () => {
      await reports.pauseJobScheduler('often')
      await reports.close()
    })
    let ticks = 0
    await reports.worker({ tick: () => void ticks++, later: () => 'done' })
    const { id } = await reports.add('later', undefined, { delay: '7d' })
    await reports.pauseJobScheduler('often')
    await cluster.waitForIdle(reports, patient)
    // It would warn after 10,000 stops.
    const [seen, before] = [warnings(), ticks]
    await advance('8d')
    const job = await cluster.waitForJob(reports, id, 'completed', patient)
    expectTypeOf(job.state).not.toBeAny()
    expect([job.result, ticks - before, seen]).toEqual(['done', 0, []])
    await reports.resumeJobScheduler('often')
    await advance('3m')
    expect(ticks - before).toBeOneOf([3, 4])
  })

  test('retries, step sleeps and rate limits that begin on the way end on the way', async () => {
    const queue = await newQueue({ attempts: 3, backoff: fixed(10 * minute) })
    const limited = await newQueue({ limiter: { max: 1, duration: hour } })
    const times: number[] = []
    limited.worker(() => void times.push(cluster.clock.now()))
    queue.worker(async (job, { step }) => {
      await step.run('flaky', () => {
        if (job.attemptsMade < 2) throw new Error('not yet')
      })
      await step.sleep('rest', 2 * hour)
      await Promise.all(['a', 'b'].map(name => step.invoke(name, limited)))
    })
    const startMs = cluster.clock.now() + day
    const { id } = await queue.add('job', null, { runAt: startMs })
    await advance('2d')
    expect(times.map(ms => (ms - startMs) / minute)).toEqual([140, 200])
    expect(await queue.getJob(id)).toMatchObject({ state: 'completed' })
  })

  test('a worker that connects by TCP, or is still loading its module, gets its jobs', async () => {
    const remote = await newQueue({}, new Kafka({ brokers: cluster.bootstrapServers }))
    const threaded = await newQueue()
    await remote.worker(() => 1).waitUntilReady()
    for (const queue of [remote, threaded]) await queue.upsertJobScheduler('s', { every: day })
    threaded.worker(new URL('../queue-handlers/by-name.ts', import.meta.url))
    await advance('2d')
    for (const queue of [remote, threaded]) {
      expect((await queue.getSummary()).totals).toMatchObject({ added: 2, completed: 2 })
    }
  })

  test('no tick is missed while a queue fails over', async () => {
    const queue = await newQueue()
    await queue.upsertJobScheduler('daily', { every: day, missed: 'all' })
    await using admin = cluster.client().admin()
    const [topic] = await admin.describeTopics([queue.topic])
    await cluster.kill(topic?.partitions[0]?.leaderId ?? 0)
    await advance('3d')
    expect(await queue.getJobCounts()).toMatchObject({ waiting: 3 })
  })

  test('a handler that waits for the test delays the clock once, and loses nothing', async () => {
    const warned = warnings()
    const queue = await newQueue()
    const gate = Promise.withResolvers<string>()
    queue.worker(() => gate.promise, { timeout: minute })
    const { id } = await queue.add('slow', null)
    await cluster.waitForJob(queue, id, 'active', patient)
    await cluster.clock.advance('1h', { waitMs: 0 })
    expect(warned).toEqual([])
    await cluster.clock.advance('1h', { waitMs: 50 })
    await advance('1d')
    expect(warned).toEqual([expect.stringContaining(`${queue.name}-0, job ${id} is running`)])
    gate.resolve('done')
    const job = await cluster.waitForJob(queue, id, 'completed', patient)
    expect(job).toMatchObject({ result: 'done', attempts: [] })
  })

  test('jobs that keep adding jobs do not keep the clock from moving', async () => {
    const warned = warnings()
    const queue = await newQueue()
    queue.worker(async () => void (await queue.add('next', null)))
    await queue.add('first', null)
    const startMs = cluster.clock.now()
    await cluster.clock.advance('1h', { waitMs: 30 })
    expect(cluster.clock.now()).toBeGreaterThanOrEqual(startMs + hour)
    expect(warned).not.toEqual([])
  })

  test('the lifetime of a fault passes', async () => {
    await cluster.faults.answer({ api: 'Produce', error: 'INVALID_RECORD', forMs: hour })
    await advance('59m')
    expect(cluster.faults.list()).toHaveLength(1)
    await advance('1m')
    expect(cluster.faults.list()).toEqual([])
  })

  test('the delay of a response passes', async () => {
    await using admin = cluster.client().admin()
    const fault = await cluster.faults.answer({ api: 'CreateTopics', delayMs: hour })
    const topic = cluster.uniqueName()
    let isAnswered = false
    const created = admin.createTopics({ topics: [{ topic }] }).then(() => (isAnswered = true))
    await fault.hit(patient)
    await advance('59m')
    expect(isAnswered).toBe(false)
    await advance('1m')
    await created
    expect(fault.hits).toBe(1)
  })

  test('the claim of a worker that has died ends', async () => {
    const queue = await newQueue({ backoff: false })
    const killed = new AbortController()
    const doomed = await cluster.client({ signal: killed.signal }).queue(queue.name)
    doomed.worker(() => new Promise(() => {}))
    const { id } = await queue.add('job', null)
    await cluster.waitForJob(queue, id, 'active', patient)
    killed.abort()
    queue.worker(() => 'second')
    await advance('1m')
    expect(await queue.getJob(id)).toMatchObject({ state: 'completed', result: 'second' })
  })

  test('a reset ends it, and sets the clock back', async () => {
    await using own = await startTestCluster({ zones: 1 })
    const queue = await own.client().queue('ticks')
    await queue.upsertJobScheduler('often', { every: day })
    const failure = own.clock.advance('3650d').then(String, String)
    await expect.poll(() => own.clock.now(), { timeout: 20_000 }).toBeGreaterThan(Date.now() + day)
    await own.reset()
    expect(own.clock.now()).toBeLessThan(Date.now() + hour)
    await failure
    expect(own.clock.now()).toBeLessThan(Date.now() + hour)
  })

  test('bad arguments are refused', async () => {
    const { advance } = cluster.clock
    await expect(advance('soon')).rejects.toThrow('7d, got soon')
    await expect(advance(1e18)).rejects.toThrow('after the year 9999')
    await expect(advance(1, { waitMs: -1 })).rejects.toThrow('waitMs must be')
    await expect(advance(1, { waitms: 1 } as never)).rejects.toThrow('did you mean waitMs?')
  })
})

describe('what outlives a jump', () => {
  test.each(['classic', 'consumer'] as const)(
    'a %s member of cluster.client() stays, and one with real time expires',
    async groupProtocol => {
      const topic = cluster.uniqueName()
      await cluster.seed({ [topic]: {} })
      const join = async (kafka: Kafka, groupId: string, options: object) => {
        const consumer = kafka.consumer({ groupId, topics: [topic], ...options })
        onTestFinished(() => consumer.close())
        void consumer.run({ eachMessage() {} })
        await consumer.joined()
      }
      await join(cluster.client(), `${topic}-own`, { groupProtocol })
      const seldom = { groupProtocol: 'classic', heartbeatIntervalMs: 14_000 }
      await join(new Kafka({ brokers: cluster.bootstrapServers }), `${topic}-other`, seldom)
      await using admin = cluster.client().admin()
      const members = async () => {
        const groups = await admin.describeGroups([`${topic}-own`, `${topic}-other`])
        return groups.map(({ members }) => members.map(({ memberId }) => memberId))
      }
      const state = async () => [await admin.describeTopics([topic]), (await members())[0]]
      const before = await state()
      await eventually(async () => {
        // A heartbeat that arrives during the jump renews the session.
        await advance('1h')
        return (await members())[1]?.length === 0 || undefined
      }, 'the session expiring')
      expect(await state()).toEqual(before)
    },
  )

  test('a member of cluster.client() that is cut off expires', async () => {
    const topic = cluster.uniqueName()
    await cluster.seed({ [topic]: {} })
    const consumer = cluster
      .client({ clientId: topic })
      .consumer({ groupId: topic, topics: [topic] })
    onTestFinished(() => consumer.close({ timeoutMs: 0 }))
    void consumer.run({ eachMessage() {} })
    await consumer.joined()
    await cluster.faults.cutClients({ clientId: topic })
    await advance('46s')
    await using admin = cluster.client().admin()
    expect(await admin.describeGroups([topic])).toMatchObject([{ members: [] }])
  })

  test('a share consumer of cluster.client() keeps its lock, and another loses it', async () => {
    const topic = cluster.uniqueName()
    await cluster.seed({ [topic]: {} })
    const take = async (kafka: Kafka, groupId: string) => {
      const consumer = kafka.shareConsumer({ groupId, topics: [topic] })
      const gate = Promise.withResolvers<void>()
      onTestFinished(() => consumer.close({ timeoutMs: 0 }))
      const counts: number[] = []
      const eachMessage = ({ deliveryCount }: { deliveryCount: number }) => {
        counts.push(deliveryCount)
        return gate.promise
      }
      void consumer.run({ eachMessage, concurrency: 2 })
      await consumer.joined()
      return counts
    }
    const own = await take(cluster.client(), `${topic}-own`)
    const other = await take(new Kafka({ brokers: cluster.bootstrapServers }), `${topic}-other`)
    await cluster.seed({ [topic]: { messages: ['a'] } })
    await eventually(async () => own.length + other.length === 2 || undefined, 'the deliveries')
    await advance('31s')
    await expect.poll(() => other, { timeout: 20_000 }).toEqual([1, 2])
    expect(own).toEqual([1])
  })

  test('retention counts from the cluster’s time, and an open transaction times out', async () => {
    const topic = cluster.uniqueName()
    await cluster.seed({ [topic]: { configs: { 'retention.ms': day }, messages: ['old'] } })
    await using producer = cluster.client().producer({ transactionalId: topic, value: string() })
    const open = await producer.beginTransaction()
    await open.send({ topic, messages: [{ value: 'aborted' }] })
    await advance('23h')
    await cluster.seed({ [topic]: { messages: ['new'] } })
    const values = async (count: number) =>
      (await cluster.waitForRecords(topic, { count, ...patient })).map(({ value }) => value)
    expect(await values(2)).toEqual(['old', 'new'])
    await expect(open.commit()).rejects.toThrow()
    await advance('2h')
    expect(await values(1)).toEqual(['new'])
  })

  test('BullMQ keeps its locks, and its delays stay in real time', async () => {
    const [bull, name] = [bullmqOn(cluster.client()), cluster.uniqueName('bull')]
    const queue = bull.queue(name)
    const gate = Promise.withResolvers<void>()
    const worker = bull.worker(name, () => gate.promise)
    const active = once(worker, 'active')
    const [running, delayed] = await queue.addBulk([
      { name: 'running', data: 1 },
      { name: 'delayed', data: 2, opts: { delay: hour } },
    ])
    await active
    await advance('45s')
    await advance('2h')
    gate.resolve()
    await cluster.waitForIdle(name, patient)
    expect([await running?.getState(), await delayed?.getState()]).toEqual(['completed', 'delayed'])
    await delayed?.promote()
    await cluster.waitForJob(name, `${delayed?.id}`, 'completed', patient)
    expect(bull.errors).toEqual([])
  })
})

describe('waits', () => {
  /** Retries with more time until the wait has read the state. */
  async function failureOf(wait: (options: { timeoutMs: number }) => Promise<unknown>) {
    for (let timeoutMs = 100; ; timeoutMs *= 2) {
      const message = await wait({ timeoutMs }).then(String, String)
      if (!message.includes('could not be read')) return message
    }
  }

  test('waitForIdle resolves after the last job, and ignores later ones', async () => {
    const queue = await newQueue({ partitions: 3 })
    let count = 0
    await queue.add('later', null, { delay: day })
    await queue.add('chain', null)
    queue.worker(async () => void (++count < 30 && (await queue.add('chain', null))))
    await cluster.waitForIdle(queue.name, patient)
    expect(count).toBe(30)
  })

  test('a timeout of waitForIdle shows the jobs, and what holds them up', async () => {
    const queue = await newQueue()
    await queue.add('mail', null, { jobId: 'first' })
    await queue.pause()
    expect(await failureOf(options => cluster.waitForIdle(queue, options))).toMatch(
      "to be idle: 1 waiting, 0 active; the queue is paused; no worker is connected; job 'first' (mail) is waiting",
    )
    expect(await failureOf(options => cluster.waitForIdle('typo', options))).toMatch(
      "queue 'typo' to be idle: there is no such queue; the cluster has ",
    )
  })

  test('a failure of waitForJob shows what the job is waiting for', async () => {
    const queue = await newQueue({ backoff: fixed(hour) })
    queue.worker(async (job, { step }) => {
      if (job.name === 'fails') throw new Error('no route')
      await step.waitForEvent('paid')
    })
    const { jobs } = await cluster.client().addFlow([
      { ref: 'fails', queue },
      { ref: 'waits', queue },
      { ref: 'last', queue, dependsOn: ['fails'] },
    ])
    await cluster.waitForIdle(queue, patient)
    const failure = (id: string) =>
      failureOf(options => cluster.waitForJob(queue, id, 'completed', options))
    expect(await failure(jobs.fails.id)).toMatch(
      /it is delayed for another 3\d{3} s \(see clock.advance\) after 1 attempt\(s\), error: .*no route/,
    )
    expect(await failure(jobs.waits.id)).toMatch("it waits in the event step 'paid'")
    expect(await failure(jobs.last.id)).toMatch(`is blocked; it waits for 'fails' in ${queue.name}`)
    expect(await failure('typo')).toMatch('there is no such job')
    await advance('5h')
    await expect(cluster.waitForJob(queue, jobs.fails.id, 'completed', patient)).rejects.toThrow(
      /^cannot wait for job .* it is dead after 5 attempt\(s\), error: .*no route/,
    )
  })

  test('bad arguments are refused, and a signal ends a wait', async () => {
    await expect(cluster.waitForIdle(undefined as never)).rejects.toThrow('queue must be a Queue')
    await expect(cluster.waitForIdle('q', { timeout: 1 } as never)).rejects.toThrow('timeoutMs')
    await expect(cluster.waitForJob('q', 'a', 'failed' as never)).rejects.toThrow('valid names')
    await expect(cluster.waitForJob('q', {} as never, 'dead')).rejects.toThrow('jobId must be')
    const stop = new AbortController()
    const waiting = cluster.waitForIdle('missing', { signal: stop.signal })
    stop.abort(new Error('enough'))
    await expect(waiting).rejects.toThrow('enough')
  })
})
