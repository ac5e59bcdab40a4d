// Jobs whose steps earlier releases have stored under other rules continue, or are held with advice
// that works. test/compatibility has the same for recorded jobs.

import { once } from 'node:events'
import { type JobContext, type Steps, UnrecoverableError } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import type { JobSteps } from '../../../../packages/client/src/queue/steps/job-steps.ts'
import {
  restoreError,
  storeError,
} from '../../../../packages/client/src/queue/steps/stored-errors.ts'
import { runOf } from '../../../../packages/client/src/queue/working/job-run.ts'
import { checkDeploy } from '../../../../packages/testing/src/check-deploy/check-deploy.ts'
import { inMode } from '../../steps/modes.ts'
import { type Code, withBuilds } from '../builds.ts'

type Service = Parameters<Parameters<typeof withBuilds>[1]>[0]

class PaymentError extends UnrecoverableError {}
class Declined extends PaymentError {}

const fields = { name: 'Error', message: 'no', frames: [], properties: { code: 'NO_FUNDS' } }
const classes = ['Declined', 'PaymentError', 'UnrecoverableError']
const declined = { ...fields, classes, isUnrecoverable: true }
const stored = {
  '0.9.0': { error: declined, className: 'Declined', classHash: 7, isPartial: false },
  '0.4.0': { error: fields, className: 'Declined', isPartial: false },
  'a cause': { error: { ...fields, cause: declined }, className: 'Error', isPartial: false },
}

/** Runs the job `a` as an unmarked one, whose failures are stored as `thrown`. */
async function begin({ orders, add }: Service, code: Code, thrown?: object): Promise<void> {
  const handler = inMode('unmarked', (_: unknown, context: object) => {
    const host = runOf(context as JobContext).steps
    const { fail } = host
    host.fail = (name, failure) =>
      fail.call(host, name, { ...failure, thrown: JSON.stringify(thrown) })
    return code((context as JobContext).step)
  })
  await using _ = await (await orders.open()).worker(handler, { errors: { Declined } })
  await add()
}

function payment({ act, nap, seen }: Service, isDeclined: (error: Error) => boolean): Code {
  return async step => {
    const charge = () => Promise.reject(new Error(`${seen.push('charge')}`))
    await step.run('charge', charge).catch(error => {
      if (!isDeclined(error?.cause ?? error)) throw error
    })
    await act(step, 'remind')
    await nap(step)
    await act(step, 'close')
  }
}

test.for(Object.entries(stored))(
  'an error of %s holds its job until its class is listed',
  ([, thrown]) =>
    withBuilds({ attempts: 1 }, async service => {
      const code = payment(service, error => error instanceof Declined)
      await begin(service, code, thrown)
      await service.deploy(code)
      await service.wake()
      const error = expect.stringContaining(
        'has the class Declined; add that class to the option errors',
      )
      const held = { step: 'charge', error }
      expect(await service.job()).toMatchObject({ state: 'waiting', attemptsMade: 0, held })
      await service.deploy(code, { errors: { Declined } })
      expect(service.seen).toEqual(['charge', 'remind', 'close'])
    }),
)

test.for<[string, object, (error: Error) => boolean]>([
  ['under another key', { Refused: Declined }, error => error instanceof Declined],
  ['by an ancestor', { PaymentError }, error => error instanceof PaymentError],
  ['as an empty class', { Declined: class extends Error {} }, error => 'code' in error],
])('the class of a stored error may be listed %s', ([, errors, isDeclined]) =>
  withBuilds({ attempts: 1, errors }, async service => {
    await begin(
      service,
      payment(service, () => true),
      stored['0.9.0'],
    )
    await service.deploy(payment(service, isDeclined))
    await service.wake()
    expect(service.seen).toEqual(['charge', 'remind', 'close'])
  }),
)

test.for<[object, (error: unknown) => boolean]>([
  [{ value: 402, isPartial: false }, thrown => thrown === 402],
  [{ error: fields, className: 'TypeError' }, thrown => thrown instanceof TypeError],
])('%j needs no list', ([thrown, isDeclined]) =>
  withBuilds({ attempts: 1 }, async service => {
    await begin(
      service,
      payment(service, () => true),
      thrown,
    )
    await service.deploy(payment(service, isDeclined))
    await service.wake()
    expect(service.seen).toEqual(['charge', 'remind', 'close'])
  }),
)

test('a replay that rethrows a permanent error on another path is held, and is not undone', () =>
  withBuilds({ attempts: 1, errors: { PaymentError } }, async service => {
    const code = payment(service, error => error instanceof Declined)
    await begin(service, code, stored['0.9.0'])
    await service.deploy(code)
    await service.wake()
    expect(await service.job()).toMatchObject({ state: 'waiting', held: { step: 'remind' } })
    await service.deploy(code, { errors: { PaymentError, Declined } })
    expect(service.seen).toEqual(['charge', 'remind', 'close'])
  }))

test('a cancelled job keeps its undo until the class is listed', () =>
  withBuilds({}, async service => {
    const code = payment(service, error => error instanceof Declined)
    await begin(service, code, stored['0.9.0'])
    await service.orders.cancel('a')
    await service.deploy(code)
    expect((await service.job())?.held?.error).toContain('has the class Declined')
    await service.deploy(code, { errors: { Declined } })
    expect(service.seen).toEqual(['charge', 'remind', 'undo remind'])
  }))

test('a new error is also stored in the form that a worker of 0.9.0 reads', () => {
  const text = storeError(new Declined('no'), { Declined }, true)
  expect(JSON.parse(text)).toMatchObject({ error: { message: 'no', classes }, className: 'Error' })
  expect(restoreError(text, { Declined }, true)).toBeInstanceOf(Declined)
  expect(JSON.parse(storeError({ status: 402 }, {}, true)).value).toEqual({ status: 402 })
  expect(restoreError(storeError(1n, {}, true), {}, true)).toBe(1n)
})

test.for(['completed', 'cancelled'])(
  'a step that an earlier run has inserted holds the job, which removedSteps lets end as %s',
  state =>
    withBuilds({}, async service => {
      const { orders, deploy, wake, act, nap, seen, job } = service
      const code = (checks: boolean) => async (step: Steps) => {
        if (checks) await step.run('check', () => seen.push('check'))
        await act(step, 'charge')
        await nap(step)
        await nap(step, 'second')
      }
      const lists = { removedSteps: ['charge', 'nap'] }
      await begin(service, code(false))
      // This stores the same rows as a replay that has stopped waiting for those steps.
      await deploy(code(true), lists)
      await wake()
      await deploy(code(true))
      if (state === 'cancelled') await orders.cancel('a')
      await wake()
      expect((await job())?.held).toEqual({ step: 'charge', reason: 'missing' })
      await deploy(code(true), lists)
      expect((await job())?.state).toBe(state)
      expect(seen).toEqual(['charge', 'check', ...(state === 'cancelled' ? ['undo charge'] : [])])
    }),
)

/** Stores `reserve`, and then `charge` with `mail` within its time, all without numbers. */
async function beginUnnumbered({ orders, add, clock }: Service): Promise<void> {
  const old = (await orders.open()).worker(async (_, context) => {
    const host = runOf(context).steps as JobSteps
    const { claim } = host.held.job
    const save = async (name: string, startedAt = clock.wallMs()): Promise<void> => {
      await clock.sleep(10)
      const step = { op: 'step', claim, name, value: btoa('1'), startedAt } as const
      await host.store.operations.runPastLimit<'step'>(0, step)
    }
    await save('reserve')
    const startedAt = clock.wallMs()
    await save('mail')
    await save('charge', startedAt)
    await once(context.signal, 'abort')
  })
  await add()
  await old.close({ timeoutMs: 0 })
}

test.for([
  ['charge', undefined, ['ship']],
  ['pay', { step: 'charge', reason: 'missing', newStep: 'pay' }, []],
] as const)('after steps without numbers, a call of %s gives the hold %j', ([name, held, ran]) =>
  withBuilds({}, async service => {
    await beginUnnumbered(service)
    await service.deploy(async step => {
      for (const each of ['reserve', name, 'ship']) await service.act(step, each)
    })
    expect([(await service.job())?.held, service.seen]).toEqual([held, ran])
  }),
)

test.for([0, 200])('a parallel step without a number, renamed after %i ms, is held', ms =>
  withBuilds({}, async service => {
    const { deploy, act, job, seen, clock } = service
    const code = (name: string) => async (step: Steps) => {
      await act(step, 'reserve')
      const mail = async () => {
        if (ms > 0) await clock.sleep(ms)
        await act(step, name)
      }
      await Promise.all([mail(), act(step, 'charge')])
      await act(step, 'ship')
    }
    await beginUnnumbered(service)
    await deploy(code('notify'))
    expect((await job())?.held).toEqual({ step: 'mail', reason: 'missing', newStep: 'notify' })
    await deploy(code('mail'))
    expect([(await job())?.state, seen]).toEqual(['completed', ['ship']])
  }),
)

test('the steps that addedSteps has stored without a place continue without that option', () =>
  withBuilds({}, async ({ orders, deploy, stop, add, wake, act, nap, seen, job }) => {
    const code = (isNew: boolean) => async (step: Steps) => {
      if (isNew) await act(step, 'check').then(() => nap(step, 'pause'))
      await act(step, 'charge')
      await nap(step)
      await act(step, 'ship')
    }
    const inserting = (_: unknown, context: JobContext) => {
      const host = runOf(context).steps
      const { begin } = host
      host.begin = request => begin.call(host, { ...request, after: undefined })
      return code(true)(context.step)
    }
    await deploy(code(false))
    await add()
    await stop()
    const worker = (await orders.open()).worker(inserting, { removedSteps: ['charge', 'nap'] })
    await wake()
    await worker.close()
    await deploy(code(true))
    await wake()
    expect([seen, (await job())?.state]).toEqual([['charge', 'check', 'ship'], 'completed'])
  }))

test('checkDeploy replays an unmarked job, and runs neither a step nor the code after the last', () =>
  withBuilds({}, async service => {
    const code = payment(service, error => error instanceof Declined)
    await begin(service, code, stored['0.9.0'])
    await service.wake()
    const end = vi.fn()
    const check = (order: Code, errors = {}) => {
      const client = service.world.client()
      const orders = defineQueue('orders', { client, errors, jobs: { order: {} } })
      const handlers = { order: async (_: unknown, { step }: JobContext) => end(await order(step)) }
      return checkDeploy([[orders, handlers]], { against: client })
    }
    await expect(check(code)).rejects.toThrow(/held \(1\): its stored error has the class Declined/)
    await expect(check(step => service.act(step, 'pay'), { Declined })).rejects.toThrow(
      /held.*"charge".*"pay"/,
    )
    const { jobs, findings } = await check(code, { Declined })
    expect([jobs, findings.filter(({ outcome }) => outcome !== 'change')]).toEqual([1, []])
    expect([service.seen, end.mock.calls]).toEqual([['charge', 'remind'], []])
  }))
