// Deploys that change the steps of a handler: behind `step.patched`, or by renaming a step.

import type { PatchOptions, Steps } from '@klamm/client'
import { defineQueue, typed } from '@klamm/client/queue'
import { expect, test, vi } from 'vitest'
import { checkHandler } from '../../../../packages/testing/src/check-handler/check-handler.ts'
import { type Code, withBuilds } from '../builds.ts'
import { onStore } from '../world.ts'

test('a patch in a loop applies from the next turn if it has its name, and else to new jobs', () =>
  withBuilds({}, async ({ deploy, add, wake, act, nap, seen }) => {
    const billing = (isNew: boolean) => async (step: Steps) => {
      for (const month of [1, 2]) {
        if (isNew && step.patched('fee')) await act(step, `fee ${month}`)
        if (isNew && step.patched(`check ${month}`)) await act(step, `check ${month}`)
        await nap(step, `month ${month}`)
      }
    }
    await deploy(billing(false))
    await add()
    await deploy(billing(true))
    await wake()
    expect(seen.splice(0)).toEqual(['check 2'])
    await add('b')
    await wake()
    expect(seen).toEqual(['fee 1', 'check 1', 'fee 2', 'check 2'])
  }))

test('old and new jobs are undone along their own branches', () =>
  withBuilds({}, async ({ orders, deploy, add, rest, act, nap, seen }) => {
    const code = (isNew: boolean) => async (step: Steps) => {
      if (isNew && step.patched('check')) (await act(step, 'check')).toFixed()
      await act(step, 'charge')
      await nap(step)
    }
    await deploy(code(false))
    await add()
    await deploy(code(true))
    await add('b')
    for (const id of ['a', 'b']) await orders.cancel(id).then(rest)
    expect(seen.slice(3)).toEqual(['undo charge', 'undo charge', 'undo check'])
  }))

test.for([
  ['adds', [], ['check']],
  ['removes', ['check'], []],
  ['renames', ['charge'], ['pay']],
] as const)('each deploy of a patch that %s a step can be rolled back', ([, before, after]) =>
  withBuilds({}, async ({ orders, deploy, add, act, rest, job }) => {
    const builds: [(step: Steps) => boolean, object?][] = [
      [() => false],
      [step => step.patched('p', { enabled: false })],
      [step => step.patched('p')],
      [step => step.patched('p') || true],
      [() => true, { removedSteps: ['patch:p'] }],
    ]
    let last: [id: string, steps: readonly string[]] | undefined
    // Each job begins under one build, and ends under the next.
    for (const [i, index] of [0, 1, 0, 1, 2, 1, 2, 3, 2, 3, 4, 3].entries()) {
      const [isNew, options] = builds[index] ?? []
      await deploy(
        async step => {
          for (const name of isNew?.(step) ? after : before) await act(step, name)
          await step.waitForEvent('go')
        },
        { ...options, jobs: { order: { signals: { go: typed() } } } },
      )
      if (last !== undefined) {
        await (await orders.open()).signal(last[0], 'go').then(rest)
        const { state, steps = [] } = (await job(last[0])) ?? {}
        const names = steps.map(({ name }) => name).filter(name => name !== 'patch:p')
        expect([state, names]).toEqual(['completed', [...last[1], 'go']])
      }
      last = [`j${i}`, index < 2 ? before : after]
      await add(last[0])
    }
  }),
)

test('a rename is held, and impliedBy releases the jobs of both builds', () =>
  withBuilds({}, async ({ deploy, add, wake, act, nap, seen, job }) => {
    const code =
      (name: (step: Steps) => string): Code =>
      step =>
        act(step, name(step)).then(() => nap(step))
    await deploy(code(() => 'charge'))
    await add()
    await deploy(code(() => 'pay'))
    await wake()
    await add('b')
    expect((await job())?.held).toEqual({ step: 'charge', reason: 'missing', newStep: 'pay' })
    await deploy(code(step => (step.patched('pay', { impliedBy: 'pay' }) ? 'pay' : 'charge')))
    await wake()
    expect([(await job())?.state, (await job('b'))?.state]).toEqual(['completed', 'completed'])
    expect(seen).toEqual(['charge', 'pay'])
  }))

test.for(['defineQueue', 'kafka.queue'])(
  'with no option, a worker of %s holds a job whose finished step was renamed',
  kind =>
    onStore(async (client, { clock }) => {
      const charged: string[] = []
      const orders = defineQueue('orders', { client, jobs: { order: {} } })
      const deploy = async (name: string) => {
        const order = async (_: unknown, { step }: { step: Pick<Steps, 'run' | 'sleep'> }) => {
          await step.run(name, () => charged.push(name))
          await step.sleep('nap', 5_000)
        }
        return kind === 'defineQueue'
          ? await orders.worker({ order })
          : (await client.queue('orders')).worker(order)
      }
      const [first, job] = [await deploy('charge'), await orders.add('order')]
      await clock.sleep(1_000)
      await first.close()
      await deploy('pay')
      await clock.sleep(600_000)
      const held = { step: 'charge', reason: 'missing', newStep: 'pay' }
      expect(await orders.getJob(job.id)).toMatchObject({ state: 'waiting', attemptsMade: 0, held })
      await deploy('charge')
      await job.waitUntilFinished()
      expect(charged).toEqual(['charge'])
    })(),
)

test.for(['a step', 'an await'])('a rename after %s is held while another branch backs off', how =>
  withBuilds({ backoff: { type: 'fixed', delay: 100_000 } }, async service => {
    const { deploy, add, wake, act, seen, job, clock } = service
    const mail = vi.fn().mockRejectedValueOnce(new Error('down'))
    const code = (name: string) => async (step: Steps) => {
      const before = how === 'a step' ? step.sleep('before', 500) : clock.sleep(500)
      const all = [step.run('mail', mail), before.then(() => act(step, name))]
      const [sent] = await Promise.allSettled(all)
      if (sent?.status === 'rejected') await act(step, 'report')
      await Promise.all(all)
      await act(step, 'ship')
    }
    await deploy(code('charge'))
    await add()
    await deploy(code('pay'))
    await wake()
    expect((await job())?.held).toEqual({ step: 'charge', reason: 'missing', newStep: 'pay' })
    await deploy(code('charge'))
    expect(seen).toEqual(['charge', 'report', 'ship'])
  }),
)

test('a job whose step with an undo was cut off keeps the old branch', () =>
  withBuilds({ backoff: { type: 'fixed', delay: 100_000 } }, async service => {
    const { deploy, add, wake, act, seen } = service
    await deploy(step => step.run('charge', () => new Promise(() => {}), { undo() {}, timeout: 9 }))
    await add()
    await deploy(step => act(step, step.patched('pay') ? 'pay' : 'charge'))
    await wake()
    expect(seen).toEqual(['charge'])
  }))

test('a job keeps the old branch for a step in the finally block of a failure that is retried', () =>
  withBuilds({ backoff: { type: 'fixed', delay: 100_000 } }, async service => {
    const { deploy, add, wake, act, seen, job } = service
    const mail = vi.fn().mockRejectedValueOnce(new Error('down'))
    const code = (isNew: boolean) => (step: Steps) =>
      step.run('mail', mail).finally(() => act(step, isNew && step.patched('p') ? 'pay' : 'charge'))
    await deploy(code(false))
    await add()
    await deploy(code(true))
    await wake()
    expect([seen, (await job())?.state]).toEqual([['charge'], 'completed'])
  }))

test.for<[Code, string]>([
  [step => step.patched(''), 'the name of a patch must'],
  [step => step.patched('p', false as never), 'the options of step.patched must'],
  [step => step.patched('p', { enable: false } as PatchOptions), 'did you mean enabled?'],
  [step => step.run('a', () => step.patched('p')), "call step.patched('p') before it"],
])('a misuse fails the job at once (%#)', ([code, message]) =>
  withBuilds({}, async ({ deploy, add, job }) => {
    await deploy(code)
    await add()
    const error = expect.stringContaining(message)
    expect(await job()).toMatchObject({ state: 'dead', attemptsMade: 1, error })
  }),
)

test.for([true, false])(
  'checkHandler takes the branch of a new job (enabled: %s)',
  async enabled => {
    const checked = await checkHandler(
      async (_, { step }) => {
        await step.sleep('first', 10)
        await step.run(step.patched('p', { enabled }) ? 'pay' : 'charge', () => 1, { undo() {} })
        await step.sleep('nap', 10)
      },
      { cancelAfter: 'nap' },
    )
    const name = enabled ? 'pay' : 'charge'
    expect(checked).toMatchObject({ steps: ['first', name, 'nap'], undone: [name] })
  },
)

test.for([true, false])('a new job reports a failure in a step (patch at the top: %s)', isAtTop =>
  withBuilds({}, async ({ deploy, add, act, seen }) => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const quote = vi.fn().mockRejectedValueOnce(new Error('down'))
    await deploy(async step => {
      if (isAtTop) step.patched('fraud')
      await step.run('quote', quote).catch(async error => {
        await act(step, 'report')
        throw error
      })
      if (step.patched('fraud')) await act(step, 'check')
      await act(step, 'pay')
    })
    await add()
    expect(seen).toEqual(isAtTop ? ['report', 'check', 'pay'] : ['report', 'pay'])
    const codes = warn.mock.calls.map(([, details]) => details)
    expect(codes).toEqual(isAtTop ? [] : [{ code: 'KLAMM_PATCH_PLACE' }])
  }),
)

test('a wait whose signal is renamed does not expire in silence', () =>
  withBuilds(
    { jobs: { order: { signals: { ok: typed(), approved: typed() } } } },
    async service => {
      const { orders, deploy, add, wake, stop, act, seen, job } = service
      const code = (name: string, event: string) => async (step: Steps) =>
        act(step, `${(await step.waitForEvent(name, { event, timeout: 150_000 })) ?? 'expired'}`)
      const queue = await orders.open()
      await deploy(code('review', 'ok'))
      await Promise.all([add(), add('b')])
      await stop()
      await queue.signal('b', 'ok', 'early')
      await deploy(code('review', 'approved'))
      await queue.signal('a', 'approved', 'late')
      await wake()
      expect((await job())?.held?.error).toContain('misses the signal approved')
      await deploy(code('approval', 'approved'), { removedSteps: ['review'] })
      expect(seen).toEqual(['early', 'late'])
    },
  ))
