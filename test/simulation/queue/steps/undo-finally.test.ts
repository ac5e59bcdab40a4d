// The run that undoes a job returns its resources, and runs no code of the handler after the undos.

import { expect, test } from 'vitest'
import { type Code, withBuilds } from '../builds.ts'

const fail = () => Promise.reject(new Error('declined'))
const pack: Code = step => step.run('pack', () => 'box')

test.for<[string, Code]>([
  ['a step fails', step => step.run('ship', fail)],
  ['a later step fails', async step => step.run(`ship ${await pack(step)}`, fail)],
  ['one of two steps fails', step => Promise.all([pack(step), step.run('ship', fail)])],
  ['a race fails', step => Promise.race([step.sleep('late', 9e6), step.run('ship', fail)])],
  ['the handler throws', fail],
])('a pool gets its connections back if %s', ([, rest]) =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act, seen }) => {
    await deploy(async step => {
      step.onRunEnd(() => seen.push('release'))
      seen.push(`got ${await act(step, 'charge').catch(() => 'an error')}`)
      await rest(step)
    })
    await add()
    expect(seen).toEqual(['charge', 'got 1', 'release', 'undo charge', 'release'])
  }),
)

test('so it does if the job is cancelled during a step', () =>
  withBuilds({}, async ({ orders, deploy, add, act, seen, clock }) => {
    await deploy(async step => {
      step.onRunEnd(() => seen.push('release'))
      await act(step, 'charge')
      await step.run('pack', () => orders.cancel('a').then(() => clock.sleep(100)))
      await act(step, 'ship')
    })
    await add()
    expect(seen).toEqual(['charge', 'release', 'undo charge', 'release'])
  }))

test('neither I/O between steps nor a finally block follows the undos', () =>
  withBuilds({ attempts: 1 }, async ({ deploy, add, act, seen, clock }) => {
    await deploy(async step => {
      try {
        await act(step, 'charge')
        seen.push('paid')
        await pack(step)
        await clock.sleep(10).then(fail)
      } finally {
        seen.push('finally')
      }
    })
    await add()
    expect(seen).toEqual(['charge', 'paid', 'finally', 'undo charge'])
  }))

test.for([
  ['in its back-off', 200_000, false],
  ['during its retry', 0, false],
  ['in its back-off, with an undo of the failed step', 200_000, true],
] as const)('a job that has gone on after a failure is undone %s', ([, delay, undoOnError]) =>
  withBuilds({ backoff: { type: 'fixed', delay } }, async service => {
    const { orders, deploy, add, act, job, seen, clock, rest } = service
    let calls = 0
    await deploy(async step => {
      const mail = () => (++calls > 1 ? clock.sleep(30_000) : fail())
      const options = undoOnError ? { undo: () => seen.push('undo mail'), undoOnError } : {}
      const [end] = await Promise.allSettled([step.run('mail', mail, options)])
      await act(step, 'ship')
      if (end.status === 'rejected') throw end.reason
    })
    await add()
    await orders.cancel('a')
    for (let i = 0; i < 3; i++) await rest()
    const undos = undoOnError ? ['undo ship', 'undo mail'] : ['undo ship']
    expect([(await job())?.state, ...seen]).toEqual(['cancelled', 'ship', ...undos])
  }),
)

test('a job whose deadline has beaten its retried step is undone on that path', () =>
  withBuilds({}, async ({ orders, deploy, add, act, job, seen, clock }) => {
    let calls = 0
    await deploy(async step => {
      const call = step.run('call', () => (++calls > 1 ? clock.sleep(100_000) : fail()))
      const deadline = step.sleep('deadline', 2_000).then(() => 'fallback')
      const first = await Promise.race([call.then(() => 'ship'), deadline]).catch(async error => {
        await step.run('report', () => 1)
        throw error
      })
      await act(step, first)
      await step.sleep('long', 9e6)
    })
    await add()
    await orders.cancel('a')
    await clock.sleep(300_000)
    expect([(await job())?.state, ...seen]).toEqual(['cancelled', 'fallback', 'undo fallback'])
  }))
