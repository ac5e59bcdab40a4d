// `RetryAfterError` and `job.isLastAttempt`.

import { RetryAfterError, UnrecoverableError } from '@klamm/client'
import { expect, test, vi } from 'vitest'
import { SimLogger } from '../../../../packages/sim/src/logger.ts'
import { eventsOf, onKafka, onStore } from '../world.ts'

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
  'on Apache Kafka, both report that they need Klamm',
  onKafka(async (kafka, world) => {
    using warn = vi.spyOn(SimLogger.prototype, 'warn')
    const queue = await kafka.queue('q', { attempts: 2 })
    const worker = queue.worker(job =>
      job.attemptsMade > 0 ? job.isLastAttempt : Promise.reject(new RetryAfterError('1h')),
    )
    const events = eventsOf(worker)
    await expect((await queue.add('a', 1)).waitUntilFinished()).rejects.toThrow('failed')
    await world.until(() => events.length === 2)
    expect(events[1]).toContain('needs a Klamm cluster')
    expect(warn.mock.calls.map(([text]) => text).join()).toContain('its ordinary back-off')
  }),
)

test(
  'a step keeps its delay if a parallel one has failed first',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('q', { backoff: false })
    const times: number[] = []
    queue.worker((job, { step }) =>
      Promise.all([
        step.run('a', () => job.attemptsMade > 0 || Promise.reject(new Error('first'))),
        step.run('b', () => {
          if (times.push(clock.wallMs()) === 1) throw new RetryAfterError('5s')
        }),
      ]),
    )
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThanOrEqual(5_000)
  }),
)

test(
  'a batch that asks for a delay in its last attempt does not run again at once',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 1, partitions: 1 })
    const added = await queue.addBulk([1, 2].map(data => ({ name: 'a', data })))
    const sizes: number[] = []
    queue.batchWorker(
      batch => {
        sizes.push(batch.length)
        throw new RetryAfterError('5s')
      },
      { size: 2 },
    )
    await Promise.allSettled(added.map(job => job.waitUntilFinished()))
    expect(sizes).toEqual([2])
  }),
)

test(
  'an UnrecoverableError with another name gets no retry, also in a step',
  onStore(async kafka => {
    const queue = await kafka.queue('q', { attempts: 3, backoff: false })
    let calls = 0
    const fail = (): never => {
      calls += 1
      throw Object.assign(new UnrecoverableError('no'), { name: 'Declined' })
    }
    queue.worker((job, { step }) => (job.data ? step.run('a', fail, { attempts: 3 }) : fail()))
    for (const inStep of [false, true])
      await expect((await queue.add('a', inStep)).waitUntilFinished()).rejects.toThrow('Declined')
    expect(calls).toBe(2)
  }),
)
