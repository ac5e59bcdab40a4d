// A step that has finished after a failure does not run again under a new name in the job's retry.

import type { Job, JobContext, Steps } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { expect, test } from 'vitest'
import { checkDeploy } from '../../../../packages/testing/src/check-deploy/check-deploy.ts'
import { type Code, withBuilds } from '../builds.ts'

type Service = Parameters<Parameters<typeof withBuilds>[1]>[0]

interface Tools {
  readonly step: Steps
  work(): Promise<unknown>
  charge(): Promise<unknown>
  /** An ordinary await. */
  pause(): Promise<unknown>
}

class Down extends Error {}

const retriesLater = { backoff: { type: 'fixed', delay: 100_000, jitter: 0 }, errors: { Down } }
const rethrowing = (then: () => Promise<unknown>) => async (error: unknown) => {
  if (error instanceof Down) await then()
  throw error
}

const shapes: Record<string, (tools: Tools) => Promise<unknown>> = {
  'a finally': ({ work, charge }) => work().finally(charge),
  'a catch': ({ work, charge }) => work().catch(rethrowing(charge)),
  'a finally with an await': ({ work, charge, pause }) =>
    work().finally(() => pause().then(charge)),
  'a catch with an await': ({ work, charge, pause }) =>
    work().catch(rethrowing(() => pause().then(charge))),
  'a finally, after another step': ({ step, work, charge }) =>
    work().finally(() => step.sleep('first', 10).then(charge)),
  'a finally beside another branch': ({ step, work, charge }) =>
    Promise.all([work().finally(charge), step.sleep('other', 1_000)]),
  'the code after allSettled': async ({ step, work, charge }) => {
    const [end] = await Promise.allSettled([work(), step.sleep('other', 1_000)])
    await charge()
    if (end.status === 'rejected') throw end.reason
  },
}

function builds({ act, seen, clock }: Service, shape: (typeof shapes)[string], failures = 1) {
  let calls = 0
  const work = () => ++calls > failures || Promise.reject(new Down())
  return (nameOf: (step: Steps) => string): Code =>
    async step => {
      const name = nameOf(step)
      await shape({
        step,
        work: () => step.run('work', work),
        charge: () => step.run(name, () => seen.push('charge')),
        pause: () => clock.sleep(50),
      })
      await act(step, 'ship')
    }
}

function check({ world }: Service, code: Code) {
  const client = world.client()
  const orders = defineQueue('orders', { client, errors: { Down }, jobs: { order: {} } })
  const order = (_: unknown, { step }: JobContext) => code(step)
  return checkDeploy([[orders, { order }]], { against: client })
}

test.for(Object.entries(shapes))('a rename in %s holds the job until a patch', ([, shape]) =>
  withBuilds(retriesLater, async service => {
    const { deploy, add, wake, job, seen } = service
    const build = builds(service, shape)
    const [old, renamed] = [build(() => 'charge'), build(() => 'pay')]
    const patched = build(step => (step.patched('pay') ? 'pay' : 'charge'))
    await deploy(old)
    await add()
    await expect(check(service, renamed)).rejects.toThrow(/held \(1\).*"charge".*"pay"/)
    for (const code of [old, patched]) expect((await check(service, code)).jobs).toBe(1)
    await deploy(renamed)
    await wake()
    expect((await job())?.held).toEqual({ step: 'charge', reason: 'missing', newStep: 'pay' })
    await deploy(patched)
    expect([(await job())?.state, seen]).toEqual(['completed', ['charge', 'ship']])
  }),
)

test.for(Object.entries(shapes))('a rename in %s is also held after two failures', ([, shape]) =>
  withBuilds(retriesLater, async service => {
    const { deploy, add, wake, job, seen } = service
    const build = builds(service, shape, 2)
    await deploy(build(() => 'charge'))
    await add()
    await wake()
    await deploy(build(() => 'pay'))
    await wake()
    expect((await job())?.held).toMatchObject({ step: 'charge', newStep: 'pay' })
    await deploy(build(() => 'charge'))
    expect([(await job())?.state, seen]).toEqual(['completed', ['charge', 'ship']])
  }),
)

test('a rename is held in a step that only a second failure has led to', () =>
  withBuilds(retriesLater, async ({ deploy, add, wake, job, act, seen }) => {
    let calls = 0
    const code = (name: string) => (step: Steps) =>
      step
        .run('work', () => Promise.reject(new Error(++calls === 1 ? 'busy' : 'declined')))
        .catch(error =>
          act(step, error.message === 'busy' ? 'warn' : name).then(() => Promise.reject(error)),
        )
    await deploy(code('refund'))
    await add()
    await wake()
    await deploy(code('repay'))
    await wake()
    expect([(await job())?.held?.step, seen]).toEqual(['refund', ['warn', 'refund']])
  }))

const unsent = ['alert']
const alerts: Record<string, (job: Job) => string | undefined> = {
  'the number of the attempt': job => `alert ${job.attemptsMade}`,
  'the last attempt': job => (job.isLastAttempt ? 'give up' : 'warn'),
  'the world outside': () => unsent.pop(),
}

test.for(Object.entries(alerts))('a catch that depends on %s holds no job', ([, alertOf]) =>
  withBuilds({ attempts: 2 }, async ({ orders, add, act, job, rest }) => {
    let [calls, taken] = [0, 0]
    await orders.worker(async (given, context) => {
      const step = context.step as Steps
      taken += 1
      try {
        await step.run('work', () => ++calls > 2 || Promise.reject(new Error('down')))
      } catch (error) {
        const name = alertOf(given as Job)
        if (name !== undefined) await step.run(name, () => 1)
        throw error
      } finally {
        taken -= 1
      }
      await act(step, 'ship')
    })
    await add()
    if ((await job())?.state === 'dead') await orders.retry('a')
    await rest()
    expect([(await job())?.state, calls, taken]).toEqual(['completed', 3, 0])
  }),
)

test('a job without branches replays its failure only until it has gone on', () =>
  withBuilds({}, async ({ deploy, add, act, nap, wake, job }) => {
    let [calls, caught] = [0, 0]
    await deploy(async step => {
      await step
        .run('work', () => ++calls > 1 || Promise.reject(new Error('down')))
        .catch(error => act(step, `alert${++caught && ''}`).then(() => Promise.reject(error)))
      await nap(step)
    })
    await add()
    await wake()
    expect([(await job())?.state, caught]).toEqual(['completed', 2])
  }))

test('a rename is held if the retry also repeats a refused invoke', () =>
  withBuilds(retriesLater, async service => {
    const { deploy, add, wake, job, seen, world } = service
    const build = builds(service, async ({ step, work, charge }) => {
      const ends = await Promise.allSettled([work(), step.invoke('mail', 'mails')])
      const errors = ends.flatMap(end => (end.status === 'rejected' ? end.reason : []))
      if (errors.length === 0) return
      await charge()
      throw new AggregateError(errors)
    })
    await deploy(build(() => 'charge'))
    await add()
    ;(await world.client().queue('mails')).worker(() => 1)
    await deploy(build(() => 'pay'))
    await wake()
    expect((await job())?.held).toMatchObject({ step: 'charge', newStep: 'pay' })
    await deploy(build(() => 'charge'))
    expect([(await job())?.state, seen]).toEqual(['completed', ['charge', 'ship']])
  }))

test('the rename of a child that was running when the attempt failed is held', () =>
  withBuilds(retriesLater, async ({ deploy, add, act, wake, job, clock, world }) => {
    await world.client().queue('mails')
    let calls = 0
    const build =
      (name: string): Code =>
      step => {
        const other = step.sleep('other', 200)
        const work = step.run('work', () => ++calls > 1 || Promise.reject(new Error('down')))
        const logged = () => Promise.all([act(step, 'log'), other]).then(() => clock.sleep(300))
        return Promise.all([work.finally(logged), other.then(() => step.invoke(name, 'mails'))])
      }
    await deploy(build('mail'))
    await add()
    await deploy(build('send'))
    await wake()
    expect((await job())?.held).toMatchObject({ step: 'mail', newStep: 'send' })
  }))

test('a slow await before the failure does not make a branch look renamed', () =>
  withBuilds({}, async ({ deploy, add, job, clock }) => {
    let calls = 0
    await deploy(async step => {
      let failure: unknown
      const work = () =>
        clock.sleep(1_000).then(() => ++calls > 1 || Promise.reject(new Error('x')))
      step.run('work', work).catch(error => (failure = error))
      await clock.sleep(calls > 0 ? 5_000 : 0)
      await (failure ? step.run('report', () => 1) : step.sleep('wait', 2_000))
      await step.run('ship', () => 1)
      if (failure) throw failure
    })
    await add()
    await clock.sleep(120_000)
    expect(await job()).toMatchObject({ state: 'completed' })
  }))
