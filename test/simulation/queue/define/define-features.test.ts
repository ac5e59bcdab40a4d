// Default options, batches and the serializer of a definition, and its schemas in a replay.

import { Buffer } from 'node:buffer'
import { bytes, json, type Serde } from '@klamm/client'
import { addFlow, defineMiddleware, defineQueue, typed } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { z as z3 } from 'zod/v3'
import { inWorld, onStore } from '../world.ts'

const plusOne = z.number().transform(n => n + 1)

test(
  'each way of adding a job applies its default options',
  onStore(async (client, world) => {
    const options = {
      attempts: 7,
      timeout: '1m',
      dedupFor: 'finished',
      delay: '1s',
      headers: { a: '1' },
    } as const
    const queue = defineQueue('q', {
      client,
      jobs: { a: { data: z.string(), options }, parent: {} },
      schedulers: { declared: { job: 'a', every: '2s', data: 'declared' } },
    })
    const seen = new Map<string, unknown>()
    await queue.worker(async (job, { step, enqueue }) => {
      if (job.name === 'a') return void seen.set(job.data, { ...job.opts, ...job.headers })
      await step.invoke('child', queue.jobs.a, 'invoke')
      enqueue(queue.jobs.a, 'enqueue')
    })
    await queue.add('parent')
    await queue.add('a', 'add', { jobId: 'id', attempts: undefined })
    await queue.jobs.a.add('runAt', { runAt: 1 })
    await queue.addBulk([{ name: 'a', data: 'bulk', opts: { jobId: 'b', debounce: { wait: 1 } } }])
    await addFlow([{ ref: 'a', queue: queue.jobs.a, data: 'flow' }])
    await queue.upsertJobScheduler('s', { every: '2s' }, { name: 'a', data: 'scheduler' })
    await client
      .producer({ transactionalId: 't' })
      .transaction(transaction => queue.add('a', 'transaction', { transaction }))
    await world.until(() => seen.size === 9)
    for (const [way, got] of seen)
      expect(got, way).toEqual({ attempts: 7, timeout: 60_000, a: '1' })
    await (
      await queue.add('a', 'own', { jobId: 'id', attempts: 2, headers: { b: '2' } })
    ).waitUntilFinished()
    expect(seen.get('own')).toEqual({ attempts: 2, timeout: 60_000, a: '1', b: '2' })
    const inserted: unknown[] = []
    const query = async (_: string, values: unknown[]) => ({ rows: [inserted.push(values)] })
    await queue.add('a', 'outbox', { db: { query }, autocommit: true })
    expect(inserted.join()).toMatch(/attempts\W+7/)
    expect(() => defineQueue('q', { jobs: { a: { options: { attempts: 0 } } } })).toThrow(
      'job a in queue q: attempts',
    )
  }),
)

test(
  'each job of a batch has its schemas, its middleware and its own outcome',
  onStore(async client => {
    const jobs = { a: { data: plusOne, result: z.int() }, b: { data: z.boolean() } }
    const queue = defineQueue('q', { client, attempts: 1, schemaWait: false, jobs })
    const plain = await client.queue('q')
    const added = await queue.addBulk([1, 2, 0.5, 98].map(data => ({ name: 'a', data })))
    const others = [
      await plain.add('a', 'x'),
      await queue.add('b', true),
      await queue.add('b', false),
    ]
    const unknown = await plain.add('c', 1)
    const tenfold = defineMiddleware(async (job, _context, next) =>
      job.data === 99
        ? { status: 'completed', result: 0 }
        : await next({ more: Number(job.data) * 10 }),
    )
    const batches: unknown[] = []
    const worker = await queue.batchWorker(
      {
        a(batch) {
          batches.push(batch.map(job => job.data))
          for (const job of batch) job.complete(job.data + job.context.more)
        },
        b: batch => batch.every(job => job.data) || Promise.reject(new Error('bad row')),
      },
      { size: 10, use: [tenfold] },
    )
    worker.on('error', () => {})
    const ends = await Promise.all(
      [...added, ...others].map(job => job.waitUntilFinished().catch(String)),
    )
    const has = (text: string) => expect.stringContaining(text)
    expect(ends).toEqual([
      22,
      33,
      has('completed, but'),
      0,
      has('is invalid'),
      undefined,
      has('bad row'),
    ])
    expect(batches).toEqual([[2, 3, 1.5]])
    expect(await queue.getJob(unknown.id)).toMatchObject({ attemptsMade: 0 })
  }),
)

test(
  'middleware that holds a lock splits a batch, and sees its timeout',
  onStore(async client => {
    const queue = defineQueue('q', { client, attempts: 1, jobs: { a: {}, hangs: {} } })
    let lock: Promise<unknown> = Promise.resolve()
    const locking = defineMiddleware((_job, _context, next) => {
      const outcome = lock.then(() => next())
      lock = outcome.catch(error => error.code)
      return outcome
    })
    const added = await queue.addBulk([{ name: 'a' }, { name: 'a' }, { name: 'hangs' }])
    await queue.batchWorker(([job]) => job?.name === 'a' || new Promise(() => {}), {
      size: 3,
      timeout: '1s',
      use: [locking],
    })
    const ends = await Promise.allSettled(added.map(job => job.waitUntilFinished()))
    expect(ends.map(end => end.status)).toEqual(['fulfilled', 'fulfilled', 'rejected'])
    expect(await lock).toBe('ERR_JOB_TIMEOUT')
  }),
)

test(
  'the serializer gets every value of a definition, also from other queues',
  onStore(async (client, world) => {
    let hasKey = false
    const loadKey = () =>
      hasKey
        ? undefined
        : world.clock.sleep(10).then(() => {
            hasKey = true
          })
    const written = new Set<string>()
    const flip = (data: Uint8Array) => Buffer.from(data.map(byte => (hasKey ? ~byte : 0)))
    const serializer: Serde<unknown> = {
      prepareSerialize: loadKey,
      serialize(value) {
        written.add(JSON.stringify(value))
        return flip(Buffer.from(JSON.stringify(value)))
      },
      deserialize: data => JSON.parse(flip(data).toString()),
    }
    const set = z.set(plusOne)
    const secret = defineQueue('secret', {
      client: world.client(),
      serializer,
      state: z.string(),
      jobs: { echo: { data: set, result: set }, all: { signals: { go: z.string() } } },
    })
    const open = defineQueue('open', { client, jobs: { a: {} } })
    await secret.worker({
      echo: job => job.data,
      async all(job, { step, state }) {
        await step.run('a', () => 'step')
        await step.waitForEvent('go')
        await job.write('output')
        state.set('state')
      },
    })
    await open.worker(async (job, { step, enqueue }) => {
      enqueue(secret.jobs.echo, new Set([20]), { jobId: 'later' })
      return [
        Object.values(await job.dependencies())[0]?.result,
        await step.invoke('a', secret.jobs.echo, new Set([10])),
      ]
    })
    const flow = await client.addFlow([
      { ref: 'a', queue: secret.jobs.echo, data: new Set([1]) },
      { ref: 'b', queue: open.jobs.a, dependsOn: ['a'] },
    ])
    expect(await flow.jobs.b.waitUntilFinished()).toEqual([new Set([2]), new Set([12])])
    const all = await secret.add('all', undefined, { key: 'k' })
    await secret.signal(all.id, 'go', 'signal')
    await all.waitUntilFinished()
    expect(await secret.jobs.echo.waitUntilFinished('later')).toEqual(new Set([22]))
    expect(await secret.getState('k')).toBe('state')
    for (const each of ['step', 'signal', 'output', 'state']) expect(written).toContain(`"${each}"`)
    const raw = await world.client().queue('secret', { data: bytes() })
    const { jobs } = await raw.getJobs({ name: 'echo' })
    expect(jobs.map(job => job.data?.[0])).toEqual(Array(3).fill(0xff - '{'.charCodeAt(0)))
  }),
)

test(
  'a job that has started keeps the data, signals and results that have expired since',
  onStore(async (client, { clock }) => {
    const future = z.date().refine(at => at.getTime() > clock.wallMs(), 'past')
    const data = z.object({ at: future, n: plusOne })
    const queue = defineQueue('q', {
      client,
      backoff: { type: 'fixed', delay: '20s' },
      schemaWait: false,
      jobs: { trip: { data, signals: { go: future } }, quote: { result: future }, flaky: { data } },
    })
    const at = new Date(clock.wallMs() + 10_000)
    const refunds: number[] = []
    await queue.worker({
      quote: () => at,
      flaky: job => (job.attemptsMade > 0 ? job.data : Promise.reject(new Error('once'))),
      async trip({ data }, { step }) {
        await step.run('charge', () => 1, { undo: () => refunds.push(data.n) })
        const times = [await step.waitForEvent('go'), await step.invoke('quote', queue.jobs.quote)]
        await step.sleepUntil('start', data.at)
        return [data, ...times]
      },
    })
    const [trip, cancelled] = [
      await queue.add('trip', { at, n: 1 }),
      await queue.add('trip', { at, n: 5 }),
    ]
    const foreign = await (await client.queue('q')).add('flaky', { at, n: 1 })
    const unstarted = await queue.add('flaky', { at, n: 1 }, { runAt: at })
    await queue.signal(trip.id, 'go', at)
    expect(await trip.waitUntilFinished()).toEqual([{ at, n: 2 }, at, at])
    await queue.cancel(cancelled.id)
    expect(await queue.waitUntilFinished(foreign.id)).toEqual({ at, n: 2 })
    await expect(unstarted.waitUntilFinished()).rejects.toThrow('at: past')
    expect(refunds).toEqual([6])
  }),
)

test(
  'a job whose data has another type after a deploy is held, and can be undone',
  onStore(async (client, { clock }) => {
    const refunds: unknown[] = []
    const deploy = async (data: z.ZodType) => {
      const queue = defineQueue('q', { client, schemaWait: false, jobs: { a: { data } } })
      await queue.worker(async (job, { step }) => {
        await step.run('charge', () => 1, { undo: () => refunds.push(job.data) })
        await step.sleep('nap', '5s')
      })
      return queue
    }
    const job = await (await deploy(plusOne)).add('a', 1)
    await clock.sleep(2_000)
    const queue = await deploy(z.string())
    await clock.sleep(10_000)
    expect(JSON.stringify((await queue.getJob(job.id))?.held)).toContain('expected string')
    expect(refunds).toEqual([])
    await queue.cancel(job.id)
    await clock.sleep(10_000)
    expect(refunds).toEqual([2])
  }),
)

test(
  'defaults that add has not stored are the same in each attempt',
  onStore(async client => {
    let count = 0
    const id = z.number().default(() => ++count)
    const data = z.object({
      id,
      key: id.transform(n => `k${n}`),
      flag: z.stringbool().default(false),
    })
    const queue = defineQueue('q', { client, backoff: false, jobs: { a: { data } } })
    const seen: unknown[] = []
    await queue.worker(job => seen.push(job.data) === 3 || Promise.reject(new Error('again')))
    await (await (await client.queue('q')).add('a', {})).waitUntilFinished()
    expect(seen).toEqual(Array(3).fill(seen[0]))
  }),
)

test(
  'a job has its data as it was at the call, and a sleep may be a computed text',
  onStore(async client => {
    const queue = defineQueue('q', { client, jobs: { a: { data: typed<number[]>() } } })
    const data = [125, -1_000]
    const adding = queue.addBulk([{ name: 'a', data }])
    data.length = 0
    await queue.worker(async (job, { step }) => {
      for (const ms of job.data) await step.sleep(`${ms}`, `${ms / 1_000}s`)
      return job.data
    })
    expect(await (await adding)[0]?.waitUntilFinished()).toEqual([125, -1_000])
  }),
)

test(
  'json(schema) takes a job without data if the schema does',
  inWorld(async kafka => {
    const queue = await kafka.queue('q', { data: json(z.void()) })
    queue.worker(job => typeof job.data)
    expect(await (await queue.add('a', undefined)).waitUntilFinished()).toBe('undefined')
  }),
)

test(
  'a default debounce applies only to a job with an id',
  onStore(async client => {
    const queue = defineQueue('q', {
      client,
      jobs: { a: { options: { debounce: { wait: '1h' } } } },
    })
    await queue.addBulk([{ name: 'a' }, { name: 'a', opts: { jobId: 'id' } }])
    expect(await queue.getJobCounts()).toMatchObject({ waiting: 1, delayed: 1 })
  }),
)

test(
  'concurrent adds keep their order, unless a schema waits',
  onStore(async (client, world) => {
    const slow = z3.any().refine(() => world.clock.sleep(1_000).then(() => true))
    const jobs = {
      slow: { data: slow },
      a: { data: z3.object({ n: z3.number().default(1) }) },
      b: { data: typed<number>() },
    }
    const queue = defineQueue('q', { client, partitions: 1, jobs })
    await Promise.all([
      queue.add('slow', 4),
      queue.add('a', {}),
      queue.add('a', { n: 2 }),
      queue.add('b', 3),
    ])
    expect((await queue.getWaiting()).map(job => job.data)).toEqual([{ n: 1 }, { n: 2 }, 3, 4])
  }),
)
