// When the jobs of a job store start: pauses, limits, priorities, ids and schedulers.

import { expect, test } from 'vitest'
import { eventsOf, expectCounts, jobs, listAll, onStore } from '../world.ts'

test(
  'a pause stops all workers, also in partitions that are added later',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    const events = eventsOf((await world.client().queue('mail')).worker(() => {}))
    await queue.pause()
    await queue.setGroup('slow', { paused: true })
    const grown = await kafka.queue<number>('mail', { partitions: 4 })
    await grown.addBulk([...jobs(20), ...jobs(2, { group: 'slow' })])
    await world.clock.sleep(5_000)
    expect(await grown.getSummary()).toMatchObject({ paused: true, heldBy: 'pause' })
    expect(events).toEqual([])
    await grown.resume()
    await world.until(() => events.length === 20, '35s')
    await expectCounts(world, queue, { waiting: 2 })
  }),
)

test(
  'the concurrency of a queue holds across workers',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { concurrency: 3 })
    expect(await queue.getSettings()).toMatchObject({ concurrency: 3 })
    await queue.addBulk(jobs(30))
    let [running, most] = [0, 0]
    const handler = async (): Promise<void> => {
      most = Math.max(most, ++running)
      await world.clock.sleep(100)
      running -= 1
    }
    for (const _ of [1, 2]) queue.worker(handler, { concurrency: 10 })
    await expectCounts(world, queue, {})
    expect(most).toBe(3)
  }),
)

test(
  'a job has its own priority, attempts, back-off and timeout',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { attempts: 5 })
    const priorities = [5, 'low', -3, 0, 'high'] as const
    await queue.addBulk(
      priorities.map((priority, data) => ({ name: 'a', data, opts: { priority } })),
    )
    const seen: unknown[] = []
    const times: number[] = []
    queue.worker(async ({ name, opts, priority }) => {
      if (name === 'a') return void seen.push(`${opts?.priority} ${priority}`)
      times.push(Math.round(world.clock.monotonicMs() / 100))
      await world.clock.sleep(500)
    })
    await expectCounts(world, queue, {})
    expect(seen).toEqual(['-3 high', '-1 high', '0 normal', '1 low', '5 low'])
    const backoff = { type: 'fixed', delay: 7_000, jitter: 0 } as const
    const slow = await queue.add('slow', 0, { attempts: 2, backoff, timeout: 100 })
    await expect(slow.waitUntilFinished()).rejects.toThrow('its timeout of 100 ms')
    expect(times.map(time => Math.round((time - (times[0] ?? 0)) / 10))).toEqual([0, 8])
  }),
)

test(
  'S1: thousands of jobs under one key do not delay another key',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { ordered: true })
    await queue.addBulk(jobs(5_000, { key: 'hot' }))
    queue.worker(() => world.clock.sleep(1_000), { concurrency: 50 })
    await (await queue.add('a', 1, { key: 'other' })).waitUntilFinished({ timeoutMs: 1_200 })
    expect((await queue.getJobCounts()).waiting).toBeGreaterThan(4_990)
    await expect(queue.add('a', 1, { group: 'g' })).rejects.toThrow('its jobs have no group')
    await expect(queue.add('a', 1, { priority: 1 })).rejects.toThrow('its jobs have no priority')
  }),
)

test(
  'S2: 2,500 slow jobs all run at once in 3,000 slots',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail')
    await queue.addBulk(jobs(2_500))
    const events = eventsOf(queue.worker(() => world.clock.sleep(60_000), { concurrency: 3_000 }))
    await expectCounts(world, queue, { active: 2_500 })
    await world.until(() => events.length === 2_500, '61s')
    expect(events.every(event => event.startsWith('completed'))).toBe(true)
  }),
)

test(
  'S4: an open transaction does not delay a plain job',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('mail')
    const transaction = await kafka.producer({ transactionalId: 't' }).beginTransaction()
    await queue.add('uncommitted', 1, { transaction })
    const plain = await queue.add('plain', 2)
    await expectCounts(world, queue, { waiting: 1 })
    const events = eventsOf(queue.worker(({ data }) => data))
    expect(await plain.waitUntilFinished({ timeoutMs: 1_000 })).toBe(2)
    await world.clock.sleep(90_000)
    expect(events).toEqual(['completed plain'])
  }),
)

test(
  'S6: cancelled jobs do not use up the rate limit',
  onStore(async kafka => {
    const queue = await kafka.queue<number, number>('mail', {
      limiter: { max: 10, duration: 60_000 },
    })
    await Promise.all((await queue.addBulk(jobs(200))).map(({ id }) => queue.cancel(id)))
    queue.worker(({ data }) => data)
    expect(await (await queue.add('a', -1)).waitUntilFinished({ timeoutMs: 1_000 })).toBe(-1)
  }),
)

test(
  'a job that a busy worker hands back does not use up the rate limit',
  onStore(async (kafka, world) => {
    const limiter = { max: 4, duration: 3_600_000 }
    const queue = await kafka.queue<number>('mail', { partitions: 4, limiter })
    const worker = queue.worker(() => world.clock.sleep(1_000))
    const events = eventsOf(worker)
    await world.clock.sleep(1_000)
    const messages = [0, 1, 2, 3].map(partition => ({ value: '1', partition }))
    await kafka.producer().send({ topic: 'mail', messages })
    await world.until(() => events.length === 4, '10s')
  }),
)

test(
  'runs that cannot start follow the option missed, also in another partition than the scheduler',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    for (const missed of ['once', 'skip', 'all'] as const) {
      for (const group of 'abc') {
        const template = { name: `${missed} ${group}`, opts: { group } }
        await queue.upsertJobScheduler(template.name, { every: 20_000, missed }, template)
      }
    }
    await kafka.queue('mail', { partitions: 3 })
    await world.clock.sleep(110_000)
    const counts = new Map<string, number>()
    for (const { name } of await listAll(queue)) counts.set(name, (counts.get(name) ?? 0) + 1)
    const countsOf = (missed: string) => [...'abc'].map(group => counts.get(`${missed} ${group}`))
    expect(['once', 'skip', 'all'].map(countsOf).join(' ')).toBe('1,1,1 1,1,1 5,5,5')
  }),
)

test(
  "with missed: 'all', at most 1,000 runs wait",
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    await queue.upsertJobScheduler('often', { every: 1_000, missed: 'all' })
    await world.clock.sleep(1_010_000)
    expect(await queue.getJobCounts()).toMatchObject({ waiting: 1_000 })
  }),
)

test(
  'S8: a scheduler with overlap: skip adds one job while no worker runs',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('mail')
    await queue.upsertJobScheduler('once', { every: 60_000, overlap: 'skip' })
    await queue.upsertJobScheduler(
      'each',
      { every: 60_000, missed: 'all' },
      { opts: { group: 'g', attempts: 2 } },
    )
    await world.clock.sleep(24 * 60_000)
    expect(await listAll(queue, { name: 'once' })).toHaveLength(1)
    const each = await listAll(queue, { name: 'each' })
    expect(each).toHaveLength(24)
    expect(each[0]).toMatchObject({ group: 'g', opts: { attempts: 2 } })
    const schedulers = await queue.getJobSchedulers()
    expect(schedulers.find(({ id }) => id === 'once')).toMatchObject({
      every: 60_000,
      overlap: 'skip',
    })
    queue.worker(() => {})
    await world.clock.sleep(2 * 60_000)
    expect(await listAll(queue, { name: 'once', state: 'completed' })).toHaveLength(3)
  }),
)

test(
  "S9: with dedupFor: 'finished' an id is taken until its job is completed or dead",
  onStore(async kafka => {
    const queue = await kafka.queue<number, number>('mail', { attempts: 1, partitions: 4 })
    const add = (data: number, group?: string) =>
      queue.add('a', data, { jobId: 'sync', dedupFor: 'finished', group })
    const added = await Promise.all([add(1, 'a'), add(2, 'b'), add(3)])
    added.push(await add(4, 'c'), await add(5, 'd'))
    expect(added.map(job => job.duplicate)).toEqual([false, true, true, true, true])
    queue.worker(({ data }) => (data === 6 ? Promise.reject(new Error('no')) : data))
    for (const job of added) expect(await job.waitUntilFinished()).toBe(1)
    await expect((await add(6, 'b')).waitUntilFinished()).rejects.toThrow('failed: no')
    await add(7)
    expect(await queue.waitUntilFinished('sync')).toBe(7)
  }),
)

test(
  'S12: jobs with a delay, an id or a key spread over the partitions',
  onStore(async (kafka, world) => {
    const admin = kafka.admin()
    const kinds = {
      delay: () => ({ delay: 100 }),
      jobId: (id: string) => ({ jobId: id }),
      key: (key: string) => ({ key }),
    }
    for (const [name, optsOf] of Object.entries(kinds)) {
      const queue = await kafka.queue<number>(name, { partitions: 6, ordered: name === 'key' })
      await queue.addBulk(jobs(120).map(job => ({ ...job, opts: optsOf(job.name) })))
      await expectCounts(world, queue, { waiting: 120 })
      const partitions = new Set<number>()
      let count = 0
      await using consumer = kafka.consumer({
        groupId: `of-${name}`,
        topics: [name],
        fromBeginning: true,
      })
      for await (const { partition } of consumer.messages()) {
        partitions.add(partition)
        if (++count === 120) break
      }
      expect(partitions.size).toBe(6)
      expect(await admin.fetchTopicOffsets(`${name}.later`)).toMatchObject([{ high: 0 }])
    }
  }),
)

test(
  'a worker with one slot serves every partition in turn',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('mail', { partitions: 3 })
    const send = (partition: number, length: number) =>
      producer.send({
        topic: 'mail',
        messages: Array.from({ length }, () => ({ value: `${partition}`, partition })),
      })
    const producer = kafka.producer()
    await Promise.all([send(0, 200), send(1, 200)])
    const seen: number[] = []
    queue.worker(({ data }) => world.clock.sleep(20).then(() => void seen.push(data)))
    await world.until(() => seen.length >= 20)
    expect(seen.filter(partition => partition === 0).length).toBeGreaterThan(7)
    expect(seen.filter(partition => partition === 1).length).toBeGreaterThan(7)
    await send(2, 1)
    await world.until(() => seen.includes(2), 300)
  }, 3),
)
