// A build that fails while it replays a job holds that job, and loses neither it nor its undos.

import { type Steps, UnrecoverableError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { ClusterLevel } from '../../../../packages/client/src/queue/common/cluster-level.ts'
import { describeStuck } from '../../../../packages/inspect/src/state/core/stuck-text.ts'
import { type Code, withBuilds } from '../builds.ts'

type Service = Parameters<Parameters<typeof withBuilds>[1]>[0]

const [exact, newest] = [{ replay: 'exact' }, { defaults: '0.7' }]

function bug(): never {
  throw new TypeError('no card')
}

function saga({ act, nap }: Service, at: Record<string, Code> = {}): Code {
  return async step => {
    await at.top?.(step)
    await act(step, 'charge')
    await at.middle?.(step)
    await nap(step)
    await at.end?.(step)
    await act(step, 'ship')
  }
}

async function begin(service: Service): Promise<void> {
  await service.deploy(saga(service))
  await service.add()
}

const otherKind = (step: Steps) => step.run('nap', () => 1)
const faults = {
  'throws before the first step': { at: { top: bug }, step: 'charge', error: 'no card' },
  'misreads a result': { at: { middle: bug }, step: 'nap', error: 'TypeError: no card' },
  'changes the kind of a step': { at: { middle: otherKind }, step: 'nap', error: 'step.sleep' },
  'has a middleware that throws': { worker: { use: [bug] }, step: 'charge', error: 'no card' },
  'times out': {
    ...{ at: { top: () => new Promise(() => {}) }, worker: { timeout: 100 } },
    ...{ step: 'charge', error: 'timeout' },
  },
  'rejects the data': {
    options: { jobs: { order: { data: z.object({ id: z.string() }) } } },
    ...{ step: 'charge', error: 'data of job order' },
  },
} as Record<
  string,
  { at?: Record<string, Code>; options?: object; worker?: object; step: string; error: string }
>

test.for(Object.entries(faults))('a build that %s holds the job until a rollback', ([, fault]) =>
  withBuilds(exact, async service => {
    await begin(service)
    await service.deploy(saga(service, fault.at), fault.options, fault.worker)
    await service.wake()
    const held = { step: fault.step, error: expect.stringContaining(fault.error) }
    expect(await service.job()).toMatchObject({ state: 'waiting', attemptsMade: 0, held })
    const { stuck } = await service.orders.getSummary()
    expect(stuck && describeStuck(stuck).text).toContain(fault.error)
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', 'ship'])
  }),
)

test.for(Object.entries(faults))('a build that %s loses no undo', ([, fault]) =>
  withBuilds(exact, async service => {
    await begin(service)
    await service.deploy(saga(service, fault.at), fault.options, fault.worker)
    await service.orders.cancel('a')
    await service.rest()
    const error = (await service.job())?.held?.error
    if (fault.step === 'charge') expect(error).toContain(fault.error)
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', 'undo charge'])
    expect((await service.job())?.state).toBe('cancelled')
  }),
)

test('each further worker tries a held job once, and retry lets all try again', () =>
  withBuilds(exact, async service => {
    const top = vi.fn<() => unknown>(bug)
    await begin(service)
    await service.deploy(saga(service, { top }))
    await service.start(saga(service, { top }))
    await service.wake()
    expect(top).toHaveBeenCalledTimes(3 + 1)
    top.mockReturnValue(undefined)
    await service.orders.retry('a')
    await service.rest()
    expect(service.seen).toEqual(['charge', 'ship'])
  }))

test('UnrecoverableError ends the job, but only an operator skips its undo', () =>
  withBuilds(newest, async service => {
    await begin(service)
    await service.deploy(saga(service, { top: () => Promise.reject(new UnrecoverableError('no')) }))
    await service.wake()
    expect(await service.job()).toMatchObject({
      undo: { cause: 'failed' },
      held: { step: 'charge' },
    })
    await service.orders.retry('a', { force: true })
    await service.rest()
    const undo = { state: 'done', steps: [{ name: 'charge', state: 'skipped' }] }
    expect(await service.job()).toMatchObject({ state: 'dead', undo })
  }))

test.for<[string, object, Code, string]>([
  ['a TypeError', newest, bug, 'waiting'],
  ['a TypeError without the option', exact, bug, 'dead'],
  ['an Error', newest, () => Promise.reject(new Error('declined')), 'dead'],
  ['a TypeError in a step', newest, step => step.run('fetch', bug), 'dead'],
])('after the last stored step: %s', ([, options, end, state]) =>
  withBuilds(options, async service => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    await begin(service)
    await service.deploy(saga(service, { end }))
    await service.wake()
    expect((await service.job())?.state).toBe(state)
    const warnings = warn.mock.calls.map(([, details]) => details)
    expect(warnings).toEqual(options === exact ? [{ code: 'KLAMM_JOB_NOT_HELD' }] : [])
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', state === 'dead' ? 'undo charge' : 'ship'])
  }),
)

test('a build that no longer catches a stored failure does not repeat its step', () =>
  withBuilds(exact, async ({ deploy, add, wake, act, nap, seen, job }) => {
    const card = vi.fn().mockRejectedValueOnce(new Error('declined'))
    const code = (catches: boolean) => async (step: Steps) => {
      await step.run('card', card).catch(catches ? () => act(step, 'invoice') : undefined)
      await nap(step)
    }
    await deploy(code(true))
    await add()
    await deploy(code(false))
    await wake()
    await deploy(code(true))
    expect([seen, card.mock.calls.length]).toEqual([['invoice'], 1])
    expect((await job())?.state).toBe('completed')
  }))

test('an added step is retried, and its failure is that of the job', () =>
  withBuilds(exact, async service => {
    const check = vi.fn(bug)
    await begin(service)
    const middle: Code = step => step.run('check', check)
    await service.deploy(saga(service, { middle }), { addedSteps: ['check'] })
    await service.wake()
    expect([service.seen, check.mock.calls.length]).toEqual([['charge', 'undo charge'], 3])
  }))

test('a cancelled job whose handler reads the result of an added step keeps its undo', () =>
  withBuilds(exact, async service => {
    await begin(service)
    const top: Code = async step => (await step.run('check', () => ({ risk: 1 }))).risk
    await service.stop()
    await service.orders.cancel('a')
    await service.deploy(saga(service, { top }), { addedSteps: ['check'] })
    expect((await service.job())?.held?.error).toContain("reading 'risk'")
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', 'undo charge'])
  }))

test('at klamm.version 7 the job is held without its error', () =>
  withBuilds(exact, async service => {
    using _current = vi.spyOn(ClusterLevel.prototype, 'current', 'get').mockReturnValue(7)
    await begin(service)
    await service.deploy(saga(service, { top: bug }))
    await service.wake()
    expect((await service.job())?.held).toEqual({ step: 'charge', reason: 'missing' })
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', 'ship'])
  }))

const deleted = (): Promise<never> => Promise.reject(new Error('the account is deleted'))

test.for<[object, object, string]>([
  [exact, { use: [deleted] }, 'dead'],
  [exact, { use: [deleted], holdFailedReplays: true }, 'waiting'],
  [exact, { use: [bug], holdFailedReplays: false }, 'dead'],
  [newest, { use: [deleted] }, 'waiting'],
])('with %j and the failing middleware of %j, the job is %s', ([options, worker, state]) =>
  withBuilds(options, async service => {
    await begin(service)
    await service.deploy(saga(service), {}, worker)
    await service.wake()
    expect((await service.job())?.state).toBe(state)
  }),
)

test('a failed replay is tried again with a back-off, until its outage is over', () =>
  withBuilds(newest, async service => {
    const top = vi.fn<() => unknown>(() => Promise.reject(new Error('no database')))
    await begin(service)
    await service.deploy(saga(service, { top }))
    await service.wake()
    await service.clock.sleep(300_000)
    // After 3 and 6 minutes.
    expect(top).toHaveBeenCalledTimes(3 + 2)
    expect(await service.job()).toMatchObject({ attemptsMade: 0, held: { error: 'no database' } })
    top.mockReturnValue(undefined)
    await service.clock.sleep(300_000)
    expect(service.seen).toEqual(['charge', 'ship'])
  }))
