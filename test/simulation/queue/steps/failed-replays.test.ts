// A build that fails while it replays a job holds that job, and loses neither it nor its undos.

import { type Steps, UnrecoverableError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { describeStuck } from '../../../../packages/inspect/src/state/core/stuck-text.ts'
import { type Code, withBuilds } from '../builds.ts'

type Service = Parameters<Parameters<typeof withBuilds>[1]>[0]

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
  withBuilds({}, async service => {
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
  withBuilds({}, async service => {
    await begin(service)
    await service.deploy(saga(service, fault.at), fault.options, fault.worker)
    await service.orders.cancel('a')
    await service.rest()
    // A handler that ignores its timeout has 30 s more.
    if (fault.error === 'timeout') await service.world.clock.sleep(30_000)
    const error = (await service.job())?.held?.error
    if (fault.step === 'charge') expect(error).toContain(fault.error)
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', 'undo charge'])
    expect((await service.job())?.state).toBe('cancelled')
  }),
)

test('each further worker tries a held job once, and retry lets all try again', () =>
  withBuilds({}, async service => {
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
  withBuilds({}, async service => {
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

test.for<[string, Code, string]>([
  ['a TypeError', bug, 'waiting'],
  ['an Error', () => Promise.reject(new Error('declined')), 'dead'],
  ['a TypeError in a step', step => step.run('fetch', bug), 'dead'],
])('after the last stored step: %s', ([, end, state]) =>
  withBuilds({}, async service => {
    await begin(service)
    await service.deploy(saga(service, { end }))
    await service.wake()
    expect((await service.job())?.state).toBe(state)
    await service.deploy(saga(service))
    expect(service.seen).toEqual(['charge', state === 'dead' ? 'undo charge' : 'ship'])
  }),
)

test('a build that no longer catches a stored failure does not repeat its step', () =>
  withBuilds({}, async ({ deploy, add, wake, act, nap, seen, job }) => {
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

const deleted = (): Promise<never> => Promise.reject(new Error('the account is deleted'))

test('a middleware that fails with an error of its own holds the job', () =>
  withBuilds({}, async service => {
    await begin(service)
    await service.deploy(saga(service), {}, { use: [deleted] })
    await service.wake()
    expect((await service.job())?.held?.error).toBe('the account is deleted')
  }))

test('a failed replay is tried again with a back-off, until its outage is over', () =>
  withBuilds({}, async service => {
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
