// Without exact replay, the run that undoes a job leaves the handler's `finally` blocks.

import { defineQueue } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { z } from 'zod'
import { ClusterLevel } from '../../../../packages/client/src/queue/common/cluster-level.ts'
import { type Code, withBuilds } from '../builds.ts'

const fail = () => Promise.reject(new Error('declined'))
const pack: Code = step => step.run('pack', () => 'box')

test.for<[string, Code, number]>([
  ['a step fails', step => step.run('ship', fail), 7],
  ['a later step fails', async step => step.run(`ship ${await pack(step)}`, fail), 7],
  ['one of two steps fails', step => Promise.all([pack(step), step.run('ship', fail)]), 7],
  ['a race fails', step => Promise.race([step.sleep('late', 9e6), step.run('ship', fail)]), 7],
  ['the handler throws', fail, 8],
])('a pool gets its connections back if %s', ([, rest, level]) =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act, seen }) => {
    using _current = vi.spyOn(ClusterLevel.prototype, 'current', 'get').mockReturnValue(level)
    await deploy(async step => {
      try {
        seen.push(`got ${await act(step, 'charge').catch(() => 'an error')}`)
        await rest(step)
      } finally {
        seen.push('release')
      }
    })
    await add()
    expect(seen).toEqual(['charge', 'got 1', 'release', 'undo charge', 'got 1', 'release'])
  }),
)

test('so it does if the job is cancelled during a step', () =>
  withBuilds({}, async ({ orders, deploy, add, act, seen, clock }) => {
    await deploy(async step => {
      try {
        await act(step, 'charge')
        await step.run('pack', () => orders.cancel('a').then(() => clock.sleep(100)))
        await act(step, 'ship')
      } finally {
        seen.push('release')
      }
    })
    await add()
    expect(seen).toEqual(['charge', 'release', 'undo charge', 'release'])
  }))

test('I/O after the last step does not follow the undos', () =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act, seen, clock }) => {
    await deploy(async step => {
      await act(step, 'charge')
      seen.push('ship')
      await clock.sleep(10).then(fail)
    })
    await add()
    expect(seen).toEqual(['charge', 'ship', 'undo charge'])
  }))

test('the handler gets the result of a later child, and comes to its finally block', () =>
  withBuilds({ attempts: 1 }, async ({ world, deploy, add, act, seen }) => {
    const jobs = { print: { result: z.string().transform(text => text.length) } }
    const labels = defineQueue('labels', { client: world.client(), jobs })
    await labels.worker({ print: () => 'a label' })
    await deploy(async step => {
      try {
        await act(step, 'charge')
        const printed = await step.invoke('label', labels.jobs.print, undefined)
        seen.push(`got ${printed}`)
        await step.run('ship', fail)
      } finally {
        seen.push('release')
      }
    })
    await add()
    expect(seen).toEqual(['charge', 'got 7', 'release', 'undo charge', 'got 7', 'release'])
  }))

test.for(['I/O', 'a wait'])('with rejectAfterUndo, finally runs for a job that ended in %s', how =>
  withBuilds({ attempts: 1 }, async ({ orders, deploy, add, rest, act, nap, seen, clock }) => {
    const code: Code = async step => {
      try {
        await act(step, 'charge')
        seen.push('ship')
        await (how === 'I/O' ? clock.sleep(10).then(fail) : nap(step))
      } finally {
        seen.push('release')
      }
    }
    await expect(deploy(code, {}, { rejectAfterUndo: 1 })).rejects.toThrow('rejectAfterUndo must')
    await deploy(code, {}, { rejectAfterUndo: true })
    await add()
    if (how === 'a wait') await orders.cancel('a').then(rest)
    expect(seen.slice(-2)).toEqual(['undo charge', 'release'])
  }),
)

test.for([
  ['a sequential handler', 'ERR_JOB_CANCELLED'],
  ['a parallel branch', 'ERR_ABORTED'],
])('after the undos and I/O, the step of %s rejects with %s', ([form, code]) =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act, seen, clock }) => {
    await deploy(async step => {
      const ship = () => clock.sleep(500).then(() => step.run('ship', fail))
      try {
        if (form === 'a sequential handler') await act(step, 'charge').then(ship)
        else await Promise.all([act(step, 'charge'), pack(step), ship()])
      } catch (error) {
        seen.push(Object(error).code)
        throw error
      }
    })
    await add()
    expect(seen.slice(-2)).toEqual(['undo charge', code])
  }),
)

test.for([
  [{ continueAfterUndo: false }, []],
  [{ rejectAfterUndo: true }, ['release']],
  [{ continueAfterUndo: true }, ['paid', 'release']],
] as const)('with %j, the undo is followed by %j', ([options, after]) =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act, seen }) => {
    const code: Code = async step => {
      try {
        await act(step, 'charge')
        seen.push('paid')
        await step.run('ship', fail)
      } finally {
        seen.push('release')
      }
    }
    await deploy(code, {}, options)
    await add()
    expect(seen).toEqual(['charge', 'paid', 'release', 'undo charge', ...after])
  }),
)

test('without an option, code that follows the undos causes a warning', () =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act }) => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    await deploy(step => act(step, 'reserve a seat').then(() => step.run('ship', fail)))
    await add()
    const code = 'KLAMM_CODE_AFTER_UNDO'
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('reserve a seat'), { code })
  }))
