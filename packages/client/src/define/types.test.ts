// The mistakes that must not compile. The compiler checks this file; nothing in it is called.

import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import type { JobOptions, Queue, Steps } from '../index.ts'
import {
  addFlow,
  type DefinedContext,
  defineMiddleware,
  defineQueue,
  type HandlerOf,
  type JobOf,
  typed,
} from './index.ts'

const mail = defineQueue('mail', {
  jobs: {
    welcome: { data: z.object({ to: z.string(), n: z.number().default(1) }), result: z.date() },
    receipt: { data: typed<{ id: number }>(), signals: { paid: z.number() } },
    sweep: {},
  },
})
const { jobs } = mail
const to = { to: 'a' }
const all = { welcome: () => new Date(0), receipt: () => {}, sweep: () => {} }

function compiles(name: string, code: () => unknown): void {
  test(name, () => void expectTypeOf(code).toBeFunction())
}

compiles('adding needs the name and the data of one job', async () => {
  const job = await mail.add('welcome', to, { delay: '5 minutes' })
  expectTypeOf(await job.waitUntilFinished()).toEqualTypeOf<Date>()
  await mail.add('sweep')
  await mail.addBulk([1, 2].map(id => ({ name: 'receipt', data: { id } })))
  // @ts-expect-error: a wrong name
  await mail.add('welcom', to)
  // @ts-expect-error: the data of another job
  await mail.add('receipt', to)
  // @ts-expect-error: data that fits only one of the names
  await mail.add('welcome' as 'welcome' | 'receipt', to)
  // @ts-expect-error: no data
  await jobs.welcome.add()
  // @ts-expect-error: options in place of data
  await mail.add('sweep', { delay: 5 })
  // @ts-expect-error: no duration
  await mail.add('welcome', to, { delay: '5 months' })
  // @ts-expect-error: the data of another job
  await mail.addBulk([{ name: 'receipt', data: to }])
  // @ts-expect-error: the data of another job
  await mail.upsertJobScheduler('s', { every: '1h' }, { name: 'receipt', data: to })
  // @ts-expect-error: a wrong value
  await mail.signal('id', 'paid', 'yes')
  // @ts-expect-error: the signal of another job
  await jobs.welcome.signal('id', 'paid', 1)
  // @ts-expect-error: a wrong setting
  defineQueue('q', { atempts: 1, jobs: { a: {} } })
  // @ts-expect-error: a schema in place of a job
  defineQueue('q', { jobs: { a: z.string() } })
})

compiles('a union of jobs is added if each of its names has its data', () => {
  type Item =
    | { name: 'welcome'; data: typeof to }
    | { name: 'receipt'; data: { id: number } }
    | { name: 'sweep'; data?: undefined }
  return async (item: Item, wrong: Item | { name: 'receipt'; data: { id: string } }) => {
    await mail.add(item.name, item.data, { delay: '1s' })
    // @ts-expect-error: data of no job
    await mail.add(wrong.name, wrong.data)
    // @ts-expect-error: the data of other jobs too
    await mail.add('welcome', item.data)
    // @ts-expect-error: a misspelled member
    await mail.add('welcome', { to: 'a', m: 1 })
    expectTypeOf(
      await (await mail.add<'welcome'>('welcome', to)).waitUntilFinished(),
    ).toEqualTypeOf<Date>()
    defineQueue('q', {
      jobs: { a: { options: { delay: '1s', backoff: { type: 'fixed', delay: '1m' } } } },
    })
    // @ts-expect-error: a wrong default
    defineQueue('q', { jobs: { a: { options: { attempts: 'many' } } } })
  }
})

compiles('one handler for all names, batches and threads have the types of the jobs', async () => {
  const withUser = defineMiddleware((job, _context, next) => next({ user: job.queueName }))
  await mail.worker(
    async (job, { step, user }) => {
      if (job.name === 'receipt') expectTypeOf(job.data).toEqualTypeOf<{ id: number }>()
      expectTypeOf(await step.waitForEvent('paid')).toEqualTypeOf<number>()
      expectTypeOf(user).toEqualTypeOf<string>()
    },
    { use: [withUser] },
  )
  const general = (job: JobOf<typeof mail>, _: DefinedContext) =>
    job.name === 'welcome' && job.data.to
  const shared = (_job: unknown, { step }: DefinedContext) => step.sleep('a', 1)
  await mail.worker(general)
  await mail.worker(general, { use: [(job, _context, next) => next({ n: job.queueName.length })] })
  await mail.worker({ ...all, sweep: shared, receipt: shared })
  mail.threadHandler(
    { ...all, receipt: (job, { user }) => job.data.id + user },
    { use: [withUser] },
  )
  await mail.batchWorker(
    { ...all, welcome: ([job]) => job?.complete(new Date(job.data.n + job.context.user)) },
    { size: 2, use: [withUser] },
  )
  // @ts-expect-error: the data of only one job
  await mail.worker(job => job.data.to)
  // @ts-expect-error: a wrong result
  await mail.batchWorker({ ...all, welcome: ([job]) => job?.complete(1) }, { size: 2 })
  // @ts-expect-error: a missing handler
  mail.threadHandler({ sweep: all.sweep })
})

compiles('a flow has the types of its jobs', async () => {
  const flow = await addFlow([
    { ref: 'a', queue: jobs.welcome, data: to },
    { ref: 'b', queue: jobs.sweep },
  ])
  expectTypeOf(await flow.jobs.a.waitUntilFinished()).toEqualTypeOf<Date>()
  // @ts-expect-error: the data of another job
  await addFlow([{ ref: 'a', queue: jobs.receipt, data: to }])
  // @ts-expect-error: no data
  await addFlow([{ ref: 'a', queue: jobs.receipt }])
})

compiles('a worker has one fitting handler for each job', async () => {
  await mail.worker({ ...all, welcome: job => new Date(job.data.n) })
  // @ts-expect-error: a missing handler
  await mail.worker({ welcome: all.welcome, sweep: all.sweep })
  // @ts-expect-error: a wrong name
  await mail.worker({ ...all, welcom: () => {} })
  // @ts-expect-error: a wrong result
  await mail.worker({ ...all, welcome: () => 'sent' })
})

compiles('steps have the types of their jobs and signals', (): HandlerOf<typeof jobs.receipt> => {
  return async (_, { step, enqueue }) => {
    expectTypeOf(await step.invoke('a', jobs.welcome, to)).toEqualTypeOf<Date>()
    expectTypeOf(await step.waitForEvent('paid')).toEqualTypeOf<number>()
    const paid = await step.waitForEvent('paid', { timeout: '1d' })
    expectTypeOf(paid).toEqualTypeOf<number | undefined>()
    const date = await step.run('a', ({ attempt }) => new Date(attempt), {
      timeout: '1s',
      undo: at => at?.getTime(),
    })
    expectTypeOf(date).toEqualTypeOf<Date>()
    // @ts-expect-error: a wrong signal
    await step.waitForEvent('payed')
    // @ts-expect-error: the data of another job
    await step.invoke('a', jobs.receipt, to)
    // @ts-expect-error: no data
    await step.invoke('a', jobs.receipt)
    // @ts-expect-error: a queue in place of a job
    await step.invoke('a', mail, to)
    // @ts-expect-error: the data of another job
    enqueue(jobs.receipt, to)
  }
})

compiles('a handler gets the context that its middleware adds', async () => {
  const withUser = defineMiddleware((_job, _context, next) => next({ user: 'a' }))
  const withSize = defineMiddleware((_, context: DefinedContext & { user: string }, next) =>
    next({ size: context.user.length }),
  )
  const sweep: HandlerOf<typeof jobs.sweep, { size: number }> = (_, { size }) => size
  await mail.worker(
    { ...all, sweep, receipt: (_, { user }) => user.length },
    { use: [withUser, withSize] },
  )
  await mail.worker(all, { use: [(_job, _context, next) => next()] })
  await mail.worker({ ...all, sweep: job => job.id }, { use: [(_job, _context, next) => next()] })
  // @ts-expect-error: no middleware
  await mail.worker({ ...all, sweep })
  // @ts-expect-error: other middleware
  await mail.worker({ ...all, sweep }, { use: [withUser] })
  // @ts-expect-error: the wrong order
  await mail.worker(all, { use: [withSize, withUser] })
  // @ts-expect-error: it does not return the outcome
  defineMiddleware(async () => {})
})

compiles('the released options are still read as numbers', async () => {
  type Ms = number | undefined
  expectTypeOf<JobOptions['delay']>().toEqualTypeOf<Ms>()
  expectTypeOf<NonNullable<Parameters<Queue['add']>[2]>['delay']>().toEqualTypeOf<Ms>()
  expectTypeOf<Parameters<Steps['sleep']>[1]>().toEqualTypeOf<number>()
  const double: Pick<Queue, 'add'> = {
    add: async (name, _, options) => ({
      id: `${(options?.delay ?? 0) * 2}`,
      name,
      duplicate: false,
      waitUntilFinished: async () => {},
    }),
  }
  const slept: number[] = []
  const steps: Pick<Steps, 'sleep'> = { sleep: async (_, ms) => void slept.push(ms, ms + 1) }
  await steps.sleep('a', '1s')
  return double
})

compiles('a declared scheduler has a job of its definition, with its data', () => {
  const own = { digest: { data: typed<{ id: number }>() }, sweep: {} }
  defineQueue('mail', {
    jobs: own,
    schedulers: {
      a: { job: 'digest', pattern: '0 3 * * *', data: { id: 1 }, options: { timeout: '1m' } },
      b: { job: 'sweep', every: '5m' },
      // @ts-expect-error
      c: { job: 'digest', every: '5m' },
      // @ts-expect-error
      d: { job: 'other', every: '5m' },
    },
  })
})

test('the value of a step keeps its types only in an exact definition', () => {
  const exact = defineQueue('exact', { replay: 'exact', jobs: { a: { removedSteps: [/x/] } } })
  const handler: HandlerOf<typeof exact.jobs.a> = async (_, context) => {
    expectTypeOf(context).toExtend<DefinedContext>()
    const at = await context.step.run('at', () => new Date(), { undo: at => at?.getTime() })
    expectTypeOf(await context.step.run('x', ({ attempt }) => attempt)).toEqualTypeOf<number>()
    expectTypeOf(at).toEqualTypeOf<Date>()
  }
  void (() => [
    exact.worker({ a: handler }, { errors: { TypeError } }),
    exact.worker(async (_, { step }) => (await step.run('at', () => new Date())).getTime()),
    async ({ step }: Parameters<HandlerOf<typeof mail.jobs.sweep>>[1]) =>
      expectTypeOf(await step.run('at', () => new Date())).toEqualTypeOf<Date>(),
  ])
})
