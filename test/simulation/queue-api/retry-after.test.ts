// `RetryAfterError` and `job.isLastAttempt`.

import { RetryAfterError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { SimLogger } from '../../../packages/sim/src/logger.ts'
import { onLegacy, onStore } from './world.ts'

test(
  'a handler, a step and a batch choose the time of their retry',
  onStore(async (kafka, { clock }) => {
    class Throttled extends RetryAfterError {
      override name = 'Throttled'
    }
    const errors: Record<string, () => Error> = {
      date: () => new RetryAfterError(new Date(clock.wallMs() + 10_000)),
      wrapped: () => new Error('busy', { cause: new Throttled(10_000) }),
    }
    const firsts = new Map<string, number>()
    const call = (name: string): number => {
      const firstMs = firsts.get(name)
      if (firstMs !== undefined) return Math.floor((clock.wallMs() - firstMs) / 1_000)
      firsts.set(name, clock.wallMs())
      throw errors[name]?.() ?? new RetryAfterError('10s')
    }
    const [queue, batches] = [await kafka.queue('q'), await kafka.queue('batches')]
    queue.worker(({ name }, { step }) => {
      if (name === 'step') return step.run('a', () => call(name))
      return name === 'attempts' ? step.run('a', () => call(name), { attempts: 2 }) : call(name)
    })
    batches.batchWorker(([job]) => job?.complete(call('batch')), { size: 2 })
    const names = ['plain', 'date', 'wrapped', 'step', 'attempts']
    const all = [
      ...(await queue.addBulk(names.map(name => ({ name, data: 1 })))),
      await batches.add('a', 1),
    ]
    for (const job of all) expect(await job.waitUntilFinished(), job.name).toBe(10)
    const last = await queue.add('last', 1, { attempts: 1 })
    await expect(last.waitUntilFinished()).rejects.toThrow('retry after 10000 ms')
    for (const bad of ['30', NaN, null, new Date(NaN)])
      expect(() => new RetryAfterError(bad as number)).toThrow('must be')
  }),
)

test(
  'isLastAttempt follows the attempts that a step gives back',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 2, backoff: false })
    const seen: boolean[] = []
    queue.worker(async (job, { step }) => {
      if (seen.length > 0) await step.run('a', () => seen.push(job.isLastAttempt))
      seen.push(job.isLastAttempt)
      throw new Error(job.queueName)
    })
    await expect((await queue.add('a', 1)).waitUntilFinished()).rejects.toThrow('failed: q')
    expect(seen).toEqual([false, true, false, true])
    await expect((await queue.add('a', 1, { attempts: 1 })).waitUntilFinished()).rejects.toThrow()
    expect(seen.slice(4)).toEqual([true, true])
  }),
)

test(
  'without a job store, both report that they need one',
  onLegacy(async kafka => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const queue = await kafka.queue('q', { attempts: 2 })
    queue.worker(job =>
      job.attemptsMade > 0 ? job.isLastAttempt : Promise.reject(new RetryAfterError('1h')),
    )
    await expect((await queue.add('a', 1)).waitUntilFinished()).rejects.toThrow('needs a job store')
    expect(warn.mock.calls.map(([text]) => text).join()).toContain('its ordinary back-off')
  }),
)
