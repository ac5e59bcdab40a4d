// `defineQueue`, durations as strings, and the values and failures that used to be lost silently.

import { json } from '@klamm/client'
import { addFlow, defineMiddleware, defineQueue, typed } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { SimLogger } from '../../../../packages/sim/src/logger.ts'
import { inWorld, onStore } from '../world.ts'

const at = new Date(1_700_000_000_000)
const plusOne = z.number().transform(n => n + 1)
const jobs = {
  echo: { data: z.object({ at: z.date(), n: plusOne }), result: z.tuple([z.date(), plusOne]) },
}
const echo = ({ data }: { data: { at: Date; n: number } }): [Date, number] => [data.at, data.n]

test(
  'data and results arrive with their Dates, and each transform is applied once',
  onStore(async client => {
    const mail = defineQueue('mail', { client, jobs })
    await mail.worker({ echo })
    const job = await mail.add('echo', { at, n: 1 }, { delay: '1s' })
    expect(await job.waitUntilFinished()).toEqual([at, 3])
    const plain = await (await client.queue('mail')).add('echo', { at, n: 5 })
    expect(await mail.jobs.echo.waitUntilFinished(plain.id)).toEqual([at, 7])
  }),
)

test(
  'an invalid value is rejected with its field, wherever it is given',
  onStore(async client => {
    const any = {
      data: typed<unknown>(),
      result: z.object({ n: z.int() }),
      signals: { paid: z.int() },
    }
    const slow = { data: z.string().refine(async text => text !== '', 'empty') }
    const mail = defineQueue('mail', { client, jobs: { ...jobs, any, slow } })
    const data = { at, n: Number.NaN }
    const { id } = await mail.add('echo', { at, n: 1 })
    const problem = 'the data of job echo in queue mail is invalid: n: '
    await expect(mail.add('echo', data)).rejects.toThrow(problem)
    await expect(mail.addBulk([{ name: 'any' }, { name: 'echo', data }])).rejects.toThrow(problem)
    await expect(mail.update(id, { data })).rejects.toThrow(problem)
    await expect(
      mail.upsertJobScheduler('s', { every: '1h' }, { name: 'echo', data }),
    ).rejects.toThrow(problem)
    await expect(addFlow([{ ref: 'a', queue: mail.jobs.echo, data }])).rejects.toThrow(problem)
    await expect(mail.add('any', { a: [/x/] })).rejects.toThrow('a.0: an instance of RegExp')
    await expect(mail.add('slow', '')).rejects.toThrow('empty')
    await expect(mail.add('toString' as 'any')).rejects.toThrow('has echo, any, slow')
    await expect(mail.signal(id, 'paid', 0.5)).rejects.toThrow('the signal paid of job any')
    expect(await mail.getJobCounts()).toMatchObject({ waiting: 1 })
    await expect(mail.worker({ echo } as never)).rejects.toThrow('the handler of job any')
    await mail.worker({
      echo,
      any: () => ({ n: 0.5 }),
      slow: (_, { step }) => step.invoke('bad', mail.jobs.echo, data).catch(String),
    })
    await expect((await mail.add('any')).waitUntilFinished()).rejects.toThrow(
      /completed, but .* n: /,
    )
    expect(await (await mail.add('slow', 'a')).waitUntilFinished()).toContain(problem)
  }),
)

test(
  'steps, enqueue and flows reach a queue that has never been opened',
  onStore(async (client, world) => {
    const mail = defineQueue('mail', { client, attempts: 2, jobs })
    const orders = defineQueue('orders', {
      client,
      jobs: { order: { signals: { paid: z.set(plusOne), go: z.void() } } },
    })
    await orders.worker({
      async order(_, { step, enqueue }) {
        const result = await step.invoke('greet', mail.jobs.echo, { at, n: 1 }, { delay: '1s' })
        enqueue(mail.jobs.echo, { at, n: 10 }, { jobId: 'later', delay: '1s' })
        return [
          result,
          await step.waitForEvent('paid', { timeout: '1d' }),
          await step.waitForEvent('go'),
        ]
      },
    })
    const order = await orders.add('order')
    await orders.signal(order.id, 'paid', new Set([1]))
    await orders.jobs.order.signal(order.id, 'go')
    await world.clock.sleep(5_000)
    expect(await (await world.client().queue('mail')).getSettings()).toMatchObject({ attempts: 2 })
    await mail.using(world.client()).worker({ echo })
    expect(await order.waitUntilFinished()).toEqual([[at, 3], new Set([2]), true])
    const flow = await addFlow([
      { ref: 'a', queue: mail.jobs.echo, data: { at, n: 5 }, opts: { delay: '5s' } },
    ])
    expect(await flow.jobs.a.waitUntilFinished()).toEqual([at, 7])
    expect(await mail.jobs.echo.getJob('later')).toMatchObject({
      data: { at, n: 11 },
      result: [at, 12],
    })
  }),
)

test(
  'a job with a new name waits for the new worker, which replaces the old one',
  onStore(async (client, world) => {
    const old = defineQueue('q', { client, attempts: 1, jobs: { a: {} } })
    const next = defineQueue('q', { client, attempts: 1, jobs: { a: {}, b: {} } })
    await old.worker({ a: () => 'old' })
    const job = await next.add('b')
    expect(await (await next.add('a')).waitUntilFinished()).toBe('old')
    await world.clock.sleep(120_000)
    expect(await next.open()).toBe(await old.open())
    await next.worker({ a: () => 'new', b: ({ attemptsMade }) => attemptsMade })
    expect(await job.waitUntilFinished()).toBe(0)
    for (const each of await old.addBulk([{ name: 'a' }, { name: 'a' }, { name: 'a' }])) {
      expect(await each.waitUntilFinished()).toBe('new')
    }
    await next.close()
    await old.add('a')
  }),
)

test(
  'middleware adds context and sees each run end, and a default is the same in each',
  onStore(async client => {
    let count = 0
    const data = z.object({ id: z.number().default(() => ++count) })
    const queue = defineQueue('q', { client, backoff: false, jobs: { a: { data } } })
    const seen: unknown[] = []
    const withLog = defineMiddleware(async (_job, _context, next) => {
      const outcome = next({ log: (id: number) => seen.push(id) })
      seen.push(
        await outcome.then(
          ({ status }) => status,
          error => error.code ?? error.message,
        ),
      )
      return await outcome
    })
    await queue.worker(
      {
        async a(job, { step, log }) {
          log(job.data.id)
          await step.sleep('nap', '20s')
          if (job.attemptsMade === 0) throw new Error('boom')
          return job.attemptsMade === 1 ? await new Promise(() => {}) : 'done'
        },
      },
      { use: [withLog], timeout: '5s' },
    )
    expect(await (await queue.add('a', {})).waitUntilFinished()).toBe('done')
    expect(seen).toEqual([1, 'suspended', 1, 'boom', 1, 'ERR_JOB_TIMEOUT', 1, 'completed'])
  }),
)

test(
  'a plain queue takes durations as strings',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', {
      state: json<number>(),
      deadLetterRetention: '2 days',
      limiter: { max: 9, duration: '1s' },
    })
    expect(await queue.getSettings()).toMatchObject({
      deadLetterRetention: 172_800_000,
      limiter: { duration: 1_000 },
    })
    queue.worker(async (job, { step, state }) => {
      await step.run('a', () => 1, {
        timeout: '1s',
        attempts: 2,
        backoff: { type: 'fixed', delay: '1s' },
      })
      await step.sleep('b', '10s')
      await step.waitForEvent('c', { timeout: '20s' })
      state.set(1, { ttl: '1h' })
      return [job.data, job.opts?.timeout]
    })
    const startMs = world.clock.monotonicMs()
    const [job] = await queue.addBulk([
      { name: 'a', data: { delay: '5s' }, opts: { key: 'k', timeout: '1h30m' } },
    ])
    expect(await job?.waitUntilFinished()).toEqual([{ delay: '5s' }, 5_400_000])
    expect(Math.floor((world.clock.monotonicMs() - startMs) / 5_000)).toBe(6)
    await expect(queue.add('a', 1, { delay: '5M' as '5m' })).rejects.toThrow("such as '30s'")
  }),
)

test(
  'json(schema) delivers a Date, and rejects what it could not read',
  inWorld(async kafka => {
    const data = json(z.object({ at: z.date(), tags: z.set(z.string()).optional() }))
    const queue = await kafka.queue('q', { data })
    queue.worker(job => job.data.at.getTime())
    expect(await (await queue.add('a', { at })).waitUntilFinished()).toBe(at.getTime())
    await expect(queue.add('a', { at, tags: new Set(['a']) })).rejects.toThrow('(tags: ')
  }),
)

test(
  'failed jobs are logged with their stack at a bounded rate, unless a listener gets them',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('q', { attempts: 2, backoff: false })
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const worker = queue.worker(() => Promise.reject(new Error('boom')))
    const failMany = async () => {
      for (let i = 0; i < 10; i++) await queue.add('a', i)
      await world.clock.sleep(15_000)
    }
    await failMany()
    worker.on('failed', () => {})
    await failMany()
    const fields = { queue: 'q', job: 'a', stack: expect.stringMatching(/boom\n +at /) }
    expect(warn.mock.calls).toMatchObject([
      ['an attempt of a job has failed', fields],
      ['a job has failed and is now a dead letter', fields],
    ])
  }),
)

test(
  'json(schema) refuses a value that its schema could not read',
  onStore(async kafka => {
    const url = new URL('https://example.com/')
    const add = async (schema: z.ZodType) =>
      (await kafka.queue('q', { data: json(z.object({ url: schema })) })).add('a', { url })
    await expect(add(z.instanceof(URL))).rejects.toThrow('the schema rejects it (url: ')
    await add(z.unknown())
  }),
)

test(
  'steps and enqueue wait for an asynchronous schema, and ignore the serde of an open queue',
  onStore(async client => {
    let count = 0
    const data = z
      .object({ ok: z.boolean(), id: z.number().default(() => ++count) })
      .refine(async ({ ok }) => ok, 'not ok')
    await client.queue('q', { data: json(z.never()) })
    const queue = defineQueue('q', {
      client,
      attempts: 1,
      jobs: { child: { data }, invokes: { data: z.boolean() }, enqueues: {} },
    })
    await queue.worker({
      child: job => job.data.id,
      invokes: (job, { step }) => step.invoke('a', queue.jobs.child, { ok: job.data }),
      enqueues: (_, { enqueue }) => enqueue(queue.jobs.child, { ok: false }),
    })
    const id = await (await queue.add('invokes', true)).waitUntilFinished()
    await expect((await queue.add('invokes', false)).waitUntilFinished()).rejects.toThrow('not ok')
    await expect((await queue.add('enqueues')).waitUntilFinished()).rejects.toThrow('not ok')
    expect((await queue.getJobs({ name: 'child' })).jobs).toMatchObject([{ data: { id } }])
  }),
)

test(
  'middleware does not take an undo for a failure, and a required undefined arrives',
  onStore(async (client, world) => {
    const data = z.custom<{ a: undefined }>(value => 'a' in Object(value))
    const queue = defineQueue('q', { client, jobs: { a: { data } } })
    const seen: unknown[] = []
    const noting = defineMiddleware(async (_job, _context, next) => {
      const outcome = await next()
      seen.push(outcome.status)
      return outcome
    })
    await queue.worker(
      {
        async a(_, { step }) {
          await step.run('book', () => 1, { undo: () => seen.push('undo') })
          await step.sleep('nap', '1h')
        },
      },
      { use: [noting] },
    )
    const { id } = await queue.add('a', { a: undefined })
    await world.clock.sleep(2_000)
    await queue.cancel(id)
    await world.clock.sleep(5_000)
    expect(seen).toEqual(['suspended', 'undo', 'undoing'])
    expect(await queue.getJob(id)).toMatchObject({ state: 'cancelled' })
  }),
)

test(
  'a stored value that its schema rejects holds the job with that error, also in an undo',
  onStore(async (client, world) => {
    const queue = defineQueue('q', {
      client,
      schemaWait: false,
      jobs: { a: { data: z.boolean(), signals: { paid: z.int() } } },
    })
    await queue.worker({
      async a({ data }, { step }) {
        if (data) await step.run('book', () => 1, { undo: () => {} })
        await step.waitForEvent('paid')
      },
    })
    const [signalled, undone, plain] = [
      await queue.add('a', false),
      await queue.add('a', true),
      await client.queue('q'),
    ]
    await world.clock.sleep(2_000)
    await plain.signal(signalled.id, 'paid', 'yes')
    await plain.update(undone.id, { data: 1 })
    await plain.cancel(undone.id)
    await world.clock.sleep(5_000)
    expect(JSON.stringify((await queue.getJob(signalled.id))?.held)).toContain('the signal paid')
    expect(JSON.stringify((await queue.getJob(undone.id))?.held)).toContain(
      'the data of job a in queue q is invalid',
    )
  }),
)
