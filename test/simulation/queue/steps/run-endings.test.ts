// What a run leaves behind when it ends, and what a slow or changed replay does.

import { collectGarbage } from '@klamm/base/collect-garbage'
import type { JobHandler } from '@klamm/client'
import { defineQueue } from '@klamm/client/queue'
import pLimit from 'p-limit'
import { expect, test, vi } from 'vitest'
import { limiter } from '../../steps/limiter.ts'
import { onStore } from '../world.ts'

test(
  'a step that has succeeded does not reject when it is undone',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const seen: string[] = []
    queue.worker(async (_, { step }) => {
      step.onRunEnd(() => seen.push('end'))
      const caught = () => seen.push('catch')
      void step.run('beside', () => 1).catch(caught)
      void clock.sleep(20).then(() => step.run('late', () => 1).catch(caught))
      await step
        .run('reserve', () => clock.sleep(50), { undo: () => seen.push('undo') })
        .catch(caught)
      await step.waitForEvent('go')
    })
    const { id } = await queue.add('a', 1)
    await clock.sleep(1_000)
    await queue.cancel(id)
    await clock.sleep(100_000)
    expect(seen).toEqual(['end', 'undo', 'end'])
  }),
)

test(
  'a race keeps its winner while its limiter is busy',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const [limit, seen] = [limiter(1), [] as string[]]
    queue.worker(async (_, { step }) => {
      const render = step.withLimit(limit, () => step.run('render', () => 'deliver'))
      const name = (await Promise.race([render, step.sleep('late', 2_000)])) ?? 'refund'
      await step.run(name, () => seen.push(name))
      await step.waitForEvent('go', { timeout: 5_000 })
    })
    const job = await queue.add('a', 1)
    await clock.sleep(1_000)
    await limit(() => clock.sleep(200_000).then(() => seen.push('free')))
    await job.waitUntilFinished({ timeoutMs: 5_000 })
    expect(seen).toEqual(['deliver', 'free'])
  }),
)

test(
  'a new step before an undo holds a cancelled job until a rollback',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const seen: string[] = []
    const deploy = (checks: boolean) =>
      queue.worker(
        async (_, { step }) => {
          if (checks) await step.run('check', () => seen.push('check'))
          await step.run('charge', () => 1, { undo: () => seen.push('refund') })
          await step.waitForEvent('go')
        },
        { timeout: 500 },
      )
    const [first, job] = [deploy(false), await queue.add('a', 1)]
    await clock.sleep(1_000)
    await first.close()
    deploy(true)
    await queue.cancel(job.id)
    await clock.sleep(2_000)
    expect((await queue.getJob(job.id))?.held).toEqual({
      step: 'charge',
      reason: 'missing',
      newStep: 'check',
    })
    deploy(false)
    await expect(job.waitUntilFinished({ timeoutMs: 20_000 })).rejects.toThrow('cancelled')
    expect(seen).toEqual(['refund'])
  }),
)

test(
  'onRunEnd calls the last function first, and reports its error',
  onStore(async kafka => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const queue = await kafka.queue('q')
    const seen: number[] = []
    queue.worker(async (_, { step }) => {
      expect(() => step.onRunEnd(1 as never)).toThrow('needs a function')
      step.onRunEnd(() => step.onRunEnd(() => seen.push(1)))
      step.onRunEnd(() => Promise.reject(new Error(`${seen.push(2)}`)))
      await step.sleep('nap', 1_000)
    })
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(seen).toEqual([2, 1, 2, 1])
    expect(warn.mock.lastCall?.[1]).toMatchObject({ code: 'KLAMM_RUN_END' })
  }),
)

test(
  'the lock around an undone step is freed for the next job',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const lock = limiter(1)
    queue.worker(async (_, { step }) => {
      await step.withLimit(lock, () => step.run('reserve', () => 1, { undo() {} }))
      throw new Error('declined')
    })
    for (const data of [1, 2, 3]) {
      const job = await queue.add('a', data)
      await expect(job.waitUntilFinished({ timeoutMs: 5_000 })).rejects.toThrow('declined')
    }
  }),
)

test(
  'the dropped runs of ended jobs are freed',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const variables: WeakRef<object>[] = []
    queue.worker(async (_, { step }) => {
      const variable = {}
      variables.push(new WeakRef(variable))
      await step.withLimit(pLimit(1), async () => await step.sleep('nap', 1_000))
      return variable
    })
    await queue.addBulk(Array.from({ length: 100 }, (_, data) => ({ name: 'a', data })))
    await clock.sleep(10_000)
    collectGarbage({ shrinks: false })
    expect(variables).toHaveLength(200)
    expect(variables.filter(each => each.deref()).length).toBeLessThan(25)
  }),
)

test(
  'a renamed step holds its job, and starts when the old one is removed',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const seen: string[] = []
    const handler =
      (name: string): JobHandler =>
      async (_, { step }) => {
        await step.sleep('first', 10)
        await Promise.all([step.run(name, () => seen.push(name)), step.sleep('nap', 2_000)])
      }
    const [first, job] = [queue.worker(handler('old')), await queue.add('a', 1)]
    await clock.sleep(1_000)
    await first.close()
    queue.worker(handler('new'), { timeout: 300 })
    await clock.sleep(60_000)
    expect((await queue.getJob(job.id))?.held).toEqual({
      step: 'old',
      reason: 'missing',
      newStep: 'new',
    })
    expect(seen).toEqual(['old'])
    queue.worker(handler('new'), { removedSteps: ['old'] })
    await job.waitUntilFinished({ timeoutMs: 20_000 })
    expect(seen).toEqual(['old', 'new'])
  }),
)

test(
  'a replay that is only slow continues by itself',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    let runs = 0
    queue.worker(async (_, { step }) => {
      const render = clock.sleep(runs++ && 100_000).then(() => step.run('render', () => 'won'))
      const winner = await Promise.race([render, step.run('late', () => clock.sleep(500))])
      await step.sleep('nap', 2_000)
      return winner
    })
    expect(await (await queue.add('a', 1)).waitUntilFinished({ timeoutMs: 250_000 })).toBe('won')
  }),
)

test(
  'functions exclude each other if a replay takes a lock in another order',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const lock = limiter(1)
    let [runs, inside, most] = [0, 0, 0]
    const work = async (): Promise<void> => {
      most = Math.max(most, ++inside)
      await clock.sleep(3_000)
      inside -= 1
    }
    queue.worker(async (_, { step }) => {
      const section = async (name: string): Promise<void> => {
        if (name === 'a') await step.sleep('nap', 500)
        await step.run(name, work)
      }
      const names = runs++ === 0 ? ['a', 'b'] : ['b', 'a']
      await Promise.all(names.map(name => step.withLimit(lock, () => section(name))))
    })
    await (await queue.add('a', 1)).waitUntilFinished({ timeoutMs: 10_000 })
    expect(most).toBe(1)
  }),
)

test(
  'a run that times out settles nothing',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const settled = vi.fn()
    queue.worker(
      (_, { step }) =>
        step.run('a', ({ signal }) => clock.sleep(9_000, signal), {}).finally(settled),
      { timeout: 100 },
    )
    const job = await queue.add('a', 1)
    await expect(job.waitUntilFinished({ timeoutMs: 900 })).rejects.toThrow('timeout of 100')
    expect(settled).not.toHaveBeenCalled()
  }),
)

test(
  'output is written once beside steps, also from a callback',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    let runs = 0
    queue.worker(async (job, { step }) => {
      const run = ++runs
      await clock.sleep(10)
      await job.write(`start ${run}`)
      const nap = (ms: number) => step.sleep(`${ms}`, ms).then(() => job.write(`${ms} ${run}`))
      await Promise.all([nap(1_000), nap(2_000)])
      clock.setTimer(10, () => void job.write('token'))
      await step.run('answer', () => clock.sleep(100))
    })
    const job = await queue.add('a', 1)
    const values: unknown[] = []
    for await (const { value } of queue.output(job.id)) values.push(value)
    expect(values).toEqual(['start 1', '1000 2', '2000 3', 'token'])
  }),
)

test(
  'a replay gets past an invalid call that its handler has caught',
  onStore(async kafka => {
    const queue = await kafka.queue('q')
    queue.worker(async (_, { step }) => {
      const code = await step.run('a', () => 1, { attempts: -1 }).catch(error => error.code)
      await step.sleep('nap', 1_000)
      return code
    })
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished({ timeoutMs: 5_000 })).toBe('ERR_INVALID_ARGUMENT')
  }),
)

test(
  'a held job that is cancelled is undone, and held again at a removed undo',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { backoff: false })
    const undo = vi.fn()
    const deploy = (isOld: boolean) =>
      queue.worker(
        async (_, { step }) => {
          if (isOld) await step.run('reserve', () => 1, { undo })
          await step.run('charge', () => 2, { undo })
          if (isOld) await step.sleep('nap', 2_000)
        },
        { removedSteps: isOld ? [] : ['reserve'] },
      )
    const [first, job] = [deploy(true), await queue.add('a', 1)]
    await clock.sleep(1_000)
    await first.close()
    deploy(false)
    await clock.sleep(5_000)
    expect((await queue.getJob(job.id))?.held).toEqual({ step: 'nap', reason: 'missing' })
    await queue.cancel(job.id)
    await clock.sleep(60_000)
    expect((await queue.getJob(job.id))?.held?.error).toContain('step reserve with an undo')
    expect(undo.mock.calls.map(([result]) => result)).toEqual([2])
  }),
)

test(
  'the context of a definition has onRunEnd, also in a job without steps',
  onStore(async client => {
    const orders = defineQueue('orders', { client, jobs: { order: {} } })
    const cleanup = vi.fn()
    await orders.worker({ order: (_, { onRunEnd }) => onRunEnd(cleanup) })
    await (await orders.add('order')).waitUntilFinished()
    expect(cleanup).toHaveBeenCalledOnce()
  }),
)

test(
  'a replay does not expect a step that a function has called after its timeout',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    queue.worker(async (_, { step }) => {
      const slow = () => clock.sleep(200).then(() => step.run('inner', () => 1))
      await step.run('outer', slow, { timeout: 100 }).catch(() => {})
      const attempt = await step.run('long', (context?: { attempt: number }) =>
        clock.sleep(500).then(() => context?.attempt),
      )
      return await step.sleep('nap', 1_000).then(() => attempt)
    })
    expect(await (await queue.add('a', 1)).waitUntilFinished({ timeoutMs: 9_000 })).toBe(1)
  }),
)

test(
  'neither an invalid call nor an undo on an earlier path prevents a refund',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { backoff: false })
    const [undo, flaky] = [vi.fn(), vi.fn().mockRejectedValueOnce(new Error('once'))]
    queue.worker(async (_, { step }) => {
      await step.sleepUntil('invalid', Number.NaN).catch(() => {})
      await step
        .run('flaky', () => flaky())
        .catch(async error => {
          await step.run('note', () => 1, { undo })
          throw error
        })
      await step.run('charge', () => 2, { undo })
      await step.waitForEvent('go')
    })
    const job = await queue.add('a', 1)
    await clock.sleep(5_000)
    await queue.cancel(job.id)
    await clock.sleep(60_000)
    expect((await queue.getJob(job.id))?.held?.error).toContain('step note with an')
    expect(undo.mock.calls.map(([result]) => result)).toEqual([2])
  }),
)

test(
  'a function that ignores its abort keeps the resources of its run',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    const [lock, seen] = [limiter(1), [] as string[]]
    const work = () => clock.sleep(60_000).then(() => seen.push('work'))
    queue.worker(
      (_, { step }) => {
        step.onRunEnd(() => seen.push('cleanup'))
        return step.withLimit(lock, () => step.run('a', work))
      },
      { timeout: 100 },
    )
    await expect((await queue.add('a', 1)).waitUntilFinished()).rejects.toThrow('timeout')
    expect(await lock(async () => [...seen])).toEqual(['work', 'cleanup'])
  }),
)

test(
  'a handler that no longer reads step holds a job with steps',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    let runs = 0
    queue.worker((_, context) => runs++ === 0 && context.step.sleep('nap', 1_000))
    const { id } = await queue.add('a', 1)
    await clock.sleep(5_000)
    expect((await queue.getJob(id))?.held).toEqual({ step: 'nap', reason: 'missing' })
  }),
)

test.for([0, 5_000])('a renamed wait gets a signal that is sent after %i ms, once', ms =>
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const deploy = (name: string, removedSteps: string[]) =>
      queue.worker(
        async (_, { step }) => {
          const wait = (name: string) => step.waitForEvent(name, { event: 'ok', timeout: 20_000 })
          const [value] = await Promise.all([wait(name), step.sleep('nap', 3_000)])
          return `${value} ${await wait('next')}`
        },
        { removedSteps },
      )
    const [first, job] = [deploy('a', []), await queue.add('a', 1)]
    await clock.sleep(1_000)
    await first.close()
    deploy('b', ['a'])
    await clock.sleep(ms)
    await queue.signal(job.id, 'ok', 'yes')
    expect(await job.waitUntilFinished({ timeoutMs: 60_000 })).toBe('yes undefined')
  })(),
)

test.for([0, 500])('an ignored refusal fails the job after %i ms', ms =>
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    queue.worker(async (_, { step }) => {
      void step.invoke('mail', queue, 1, { attempts: -1 })
      await step.run('x', () => clock.sleep(ms))
    })
    await expect((await queue.add('invoke', 1)).waitUntilFinished()).rejects.toThrow('attempts')
  })(),
)

test(
  'a job comes to rest although onRunEnd rejects what its handler awaits',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { attempts: 1 })
    let running = 0
    queue.worker((_, { step }) => {
      running += 1
      step.onRunEnd(() => running--)
      const watch = new Promise((_, reject) => step.onRunEnd(() => reject(new Error('aborted'))))
      return Promise.race([step.waitForEvent('go'), watch])
    })
    const job = await queue.add('a', 1)
    await clock.sleep(300_000)
    expect(running).toBe(0)
    await queue.signal(job.id, 'go', 7)
    expect(await job.waitUntilFinished()).toBe(7)
  }),
)

test(
  'a cancellation that crosses the return does not undo a step that still runs',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const seen: string[] = []
    queue.worker(async ({ id }, { step }) => {
      const charge = () => clock.sleep(5_000).then(() => seen.push('charge'))
      const loser = step.run('charge', charge, { undo: () => seen.push('refund') })
      await Promise.race([loser, step.sleep('late', 500)])
      void queue.cancel(id)
    })
    await queue.add('a', 1)
    await clock.sleep(10_000)
    expect(seen).toEqual(['charge', 'refund'])
  }),
)

test.for(['in', 'before'])('a job that is cancelled %s a step keeps its slot only as it runs', at =>
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q')
    const seen: string[] = []
    const work = () => clock.sleep(3_000).then(() => seen.push('worked'))
    queue.worker(async ({ name }, { step }) => {
      seen.push(name)
      if (name === 'next') return
      await (at === 'in' ? step.run('work', work) : work())
      await step.run('more', () => seen.push('more'))
    })
    const job = await queue.add('slow', 1)
    await queue.add('next', 1)
    while (seen.length === 0) await clock.sleep(100)
    await clock.sleep(200)
    await queue.cancel(job.id)
    await clock.sleep(4_000)
    expect(seen).toEqual(['slow', 'worked', 'next'])
  })(),
)

test.for(['in', 'before', 'in the back-off of'])(
  'a job that is cancelled %s a nested step keeps its slot only as it runs',
  at =>
    onStore(async (kafka, { clock }) => {
      const queue = await kafka.queue('q')
      const seen: string[] = []
      const work = () => clock.sleep(3_000).then(() => seen.push('worked'))
      const retried = { attempts: 2, backoff: { type: 'fixed', delay: 60_000 } } as const
      queue.worker(async ({ name }, { step }) => {
        seen.push(name)
        if (name === 'next') return
        await step.run('outer', async () => {
          if (at === 'in') await step.run('work', work)
          else if (at === 'before') await work()
          else await step.run('work', () => Promise.reject(new Error('no')), retried).catch(work)
          await step.run('more', () => seen.push('more'))
        })
      })
      const job = await queue.add('slow', 1)
      await queue.add('next', 1)
      while (seen.length === 0) await clock.sleep(100)
      await clock.sleep(200)
      await queue.cancel(job.id)
      await clock.sleep(5_000)
      expect(seen).toEqual(['slow', 'worked', 'next'])
    })(),
)
