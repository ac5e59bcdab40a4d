// What a handler sees and does beside its steps: signals, limiters, errors, job and context.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { Steps } from '@klamm/client'
import { defineQueue, type JobMiddleware, typed } from '@klamm/client/queue'
import pLimit from 'p-limit'
import { expect, test } from 'vitest'
import { limiter } from '../../steps/limiter.ts'
import { checkLimiter, checkSignals, limiterCases } from '../../steps/surroundings.ts'
import { eventsOf, inWorld, onStore } from '../world.ts'

class PaymentError extends Error {}
class Declined extends PaymentError {
  readonly code = 'DECLINED'
}

test('signals are read in the order in which they were sent, each once', () => checkSignals(1))

test.each(limiterCases)('jobs that share a limiter complete after a %s', how =>
  checkLimiter(1, how),
)

test(
  'unread signals have a limit, and those for a job in a transaction are all kept',
  onStore(async kafka => {
    const queue = await kafka.queue('chats')
    const send = (id: string) => queue.signal(id, 'message', 'same', { repeat: true })
    const id = await kafka.producer({ transactionalId: 't' }).transaction(async transaction => {
      const { id } = await queue.add('a', 1, { transaction })
      expect(await Promise.all([send(id), send(id)])).toEqual([true, true])
      return id
    })
    await queue.waitUntilFinished(id, { timeoutMs: 2_000 }).catch(() => {})
    await Promise.all(Array.from({ length: 248 }, () => send(id)))
    await expect(send(id)).rejects.toThrow('the limit of 250 unread signals named "message"')
    expect(await queue.signal(id, 'stop')).toBe(true)
  }),
)

test(
  'a suspension reaches no catch, and a branch that is left behind no rejection handler',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    const caught: unknown[] = []
    queue.worker(async (_, { step }) => {
      void step.waitForEvent('never').catch(error => caught.push(error))
      await world.clock.sleep(500)
      await step.run('late', () => 1).catch(error => caught.push(error))
      void step.run('slow', () => world.clock.sleep(500)).then(() => step.run('next', () => 1))
    })
    await (await queue.add('a', 1)).waitUntilFinished()
    await world.clock.sleep(2_000)
    expect(caught).toEqual([])
  }),
)

test(
  'a parent gets the code and the class of the error of its child',
  onStore(async kafka => {
    const [queue, cards] = [
      await kafka.queue('orders'),
      await kafka.queue('cards', { attempts: 2 }),
    ]
    cards.worker(() => Promise.reject(new Declined('no')), { errors: { Declined } })
    queue.worker(
      (_, { step }) =>
        step
          .invoke('a', cards)
          .catch(({ code, cause }) => [code, cause.code, cause instanceof Declined]),
      { errors: { Declined } },
    )
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished()).toEqual(['ERR_JOB_FAILED', 'DECLINED', true])
  }),
)

test(
  'the fields of a job are the same after each wait of an attempt',
  onStore(async kafka => {
    const queue = await kafka.queue('orders')
    const seen: string[] = []
    queue.worker(async (job, { step }) => {
      if (job.attemptsMade === 0) throw new Error('once')
      seen.push(JSON.stringify(job))
      for (const name of ['a', 'b']) await step.sleep(name, 1_000)
    })
    const job = await queue.add('a', 1, { delay: 100, priority: 3, headers: { a: 'b' } })
    await job.waitUntilFinished()
    expect(seen).toEqual([seen[0], seen[0], seen[0]])
    expect((await queue.getJob(job.id))?.attempts).toHaveLength(1)
  }),
)

test(
  'a worker that closes stops between two steps, without an error or an attempt',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const calls: number[] = []
    const start = () =>
      queue.worker(
        async (_, { step }) => {
          for (const i of [0, 1, 2, 3]) {
            await step
              .run(`${i}`, () => {
                calls.push(i)
                return world.clock.sleep(4_000)
              })
              .catch(() => calls.push(-1))
          }
        },
        { stopBetweenSteps: true },
      )
    const worker = start()
    const events = eventsOf(worker)
    const job = await queue.add('a', 1)
    await world.until(() => calls.length === 2)
    await worker.close({ timeoutMs: 5_000 })
    expect([calls, events]).toEqual([[0, 1], []])
    start()
    await job.waitUntilFinished()
    expect(calls).toEqual([0, 1, 2, 3])
  }),
)

test(
  'a context can be spread, and no job starts in the asynchronous context of another',
  inWorld(async kafka => {
    const queue = await kafka.queue('orders')
    const storage = new AsyncLocalStorage<string>()
    const added = await queue.addBulk([1, 2, 3, 4, 5].map(data => ({ name: 'a', data })))
    queue.worker(
      ({ id }, context) => {
        const inherited = storage.getStore()
        storage.enterWith(id)
        return inherited ?? Object.keys({ ...context })
      },
      { concurrency: 2 },
    )
    for (const job of added) {
      expect(await job.waitUntilFinished()).toEqual(['signal', 'step', 'state', 'enqueue'])
    }
    storage.disable()
  }),
)

test(
  'a value that is too large fails the job at once',
  onStore(async kafka => {
    const queue = await kafka.queue('orders', { state: { serialize: String, deserialize: String } })
    const other = await kafka.queue('other')
    const large = 'x'.repeat(1_100_000)
    const names = ['state', 'write', 'write in a step', 'enqueue', 'invoke', 'ignored invoke']
    const runs: string[] = []
    queue.worker(async (job, { step, state, enqueue }) => {
      runs.push(job.name)
      if (job.name === 'state') state.set(large)
      if (job.name === 'write') await job.write(large)
      if (job.name === 'write in a step')
        await step.run('a', () => job.write(large), { attempts: 3 })
      if (job.name === 'enqueue') enqueue(other, 'a', large)
      if (job.name === 'invoke') await step.invoke('a', other, large)
      else void step.invoke('a', other, large)
    })
    for (const name of names) {
      const job = await queue.add(name, 1, { key: name })
      await expect(job.waitUntilFinished()).rejects.toThrow('limit')
    }
    expect(runs).toEqual(names)
  }),
)

test.each([
  [20, 1_700],
  [0, 1_700],
  [20, 5_000],
])('a branch that took %i ms keeps its win if it takes %i ms on a new worker', (firstMs, slowMs) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const start = (loadMs: number) =>
      queue.worker(async (_, { step }) => {
        const late = step.sleep('late', 500)
        const quote = world.clock.sleep(loadMs).then(() => step.run('quote', () => 'won'))
        const winner = await Promise.race([late, quote])
        await step.waitForEvent('go')
        return winner
      })
    const first = start(firstMs)
    const job = await queue.add('a', 1, { timeout: 3_000 })
    await world.clock.sleep(3_000)
    await first.close()
    start(slowMs)
    await queue.signal(job.id, 'go')
    expect(await job.waitUntilFinished()).toBe('won')
  })(),
)

test(
  'a run that a closing worker has dropped returns its lock when the next worker needs it',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const lock = limiter(1)
    const start = () =>
      queue.worker(
        async (_, { step }) => {
          for (const name of 'abc')
            await step.withLimit(lock, () => step.run(name, () => world.clock.sleep(1_000)))
        },
        { stopBetweenSteps: true },
      )
    const [worker, job] = [start(), await queue.add('a', 1)]
    await world.clock.sleep(500)
    await worker.close()
    start()
    expect(await job.waitUntilFinished({ timeoutMs: 6_000 })).toBeUndefined()
  }),
)

test(
  'a shutdown runs no catch block because another job is slow outside its steps',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    const [charged, caught]: [string[], unknown[]] = [[], []]
    const worker = queue.worker(
      async ({ name }, { step }) => {
        await step.run('charge', () => {
          charged.push(name)
          return world.clock.sleep(1_000)
        })
        if (name === 'slow') await world.clock.sleep(3_000)
        await step.run('ship', () => 1).catch(error => caught.push(error))
      },
      { concurrency: 2, stopBetweenSteps: true },
    )
    await queue.add('fast', 1)
    await world.clock.sleep(100)
    await queue.add('slow', 1)
    await world.until(() => charged.length === 2)
    await worker.close()
    expect(caught).toEqual([])
  }),
)

test(
  'a step with a computed name keeps its win if a cache that was warm is cold on a new worker',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const start = (load: () => Promise<void>) =>
      queue.worker(async ({ data: vendor }, { step }) => {
        const late = step.sleep('late', 500)
        const quote = load().then(() => step.run(`quote-${vendor}`, () => 'won'))
        const winner = await Promise.race([late, quote])
        await step.waitForEvent('go')
        return winner
      })
    const first = start(async () => {})
    const job = await queue.add('a', 1)
    await world.clock.sleep(200_000)
    await first.close()
    start(() => world.clock.sleep(20_000))
    await queue.signal(job.id, 'go')
    expect(await job.waitUntilFinished()).toBe('won')
  }),
)

test.each(['plain', 'middleware'])(
  'a job that is slow outside its steps runs no catch block of a suspended one (%s)',
  kind =>
    onStore(async (client, world) => {
      const use =
        kind === 'plain' ? [] : ([(_job, _context, next) => next()] satisfies JobMiddleware[])
      const orders = defineQueue('orders', { client, jobs: { order: { data: typed<number>() } } })
      const caught: unknown[] = []
      const note = (error: unknown): void => void caught.push(error)
      const backoff = { type: 'fixed', delay: 200_000 } as const
      const rest = async (step: Pick<Steps, 'sleep'>) => await step.sleep('rest', 200_000)
      await orders.worker(
        {
          async order({ data: slowMs }, { step }) {
            if (slowMs > 0) await world.clock.sleep(slowMs)
            await step.run('first', () => 1)
            await Promise.all([
              step.sleep('nap', 200_000).catch(note),
              rest(step).catch(note),
              ...['a', 'b'].map(name =>
                step
                  .run(name, ({ attempt }) => attempt > 1 || JSON.parse('{'), {
                    attempts: 2,
                    backoff,
                  })
                  .catch(note),
              ),
            ])
          },
        },
        { use },
      )
      const added = [await orders.add('order', 0), await orders.add('order', 100_000)]
      for (const job of added) await job.waitUntilFinished()
      expect(caught).toEqual([])
    })(),
)

test(
  'a run that gives up its slot runs no catch block, and its job sleeps without further replays',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const lock = pLimit(1)
    const effects: string[] = []
    let runs = 0
    queue.worker(async (job, { step }) => {
      runs += 1
      try {
        await step.withLimit(lock, () => step.sleep('nap', 700_000))
      } catch {
        void job.log('caught').catch(() => {})
        void job.updateProgress(1).catch(() => {})
        await world.clock.sleep(20)
        await step.run('refund', () => effects.push('refund'))
      }
      await step.run('ship', () => effects.push('ship'))
    })
    const added = await queue.addBulk([1, 2, 3].map(data => ({ name: 'a', data })))
    await world.clock.sleep(600_000)
    expect([runs, (await queue.getSummary()).counts.suspended]).toEqual([3, 3])
    for (const job of added) {
      await job.waitUntilFinished()
      expect(await queue.getJob(job.id)).toMatchObject({ log: [], progress: undefined })
    }
    expect(effects).toEqual(['ship', 'ship', 'ship'])
  }),
)

test(
  "a run that a closing worker has dropped returns its lock to another queue's job",
  onStore(async (kafka, world) => {
    const [orders, mails] = [await kafka.queue('orders'), await kafka.queue('mails')]
    const lock = pLimit(1)
    const worker = orders.worker(
      (_, { step }) =>
        step.withLimit(lock, async () => {
          for (const name of 'ab') await step.run(name, () => world.clock.sleep(1_000))
        }),
      { stopBetweenSteps: true },
    )
    await orders.add('order', 1)
    await world.clock.sleep(500)
    await worker.close()
    mails.worker((_, { step }) => step.withLimit(lock, () => step.run('send', () => 'sent')))
    expect(await (await mails.add('mail', 1)).waitUntilFinished({ timeoutMs: 8_000 })).toBe('sent')
  }),
)

test.for([
  ['kafka.queue', undefined, ['a', 'b', 'finally']],
  ['defineQueue', undefined, ['a']],
  ['defineQueue', false, ['a', 'b', 'finally']],
] as const)(
  'a closing worker of %s with stopBetweenSteps: %s runs %j',
  ([kind, stopBetweenSteps, all]) =>
    onStore(async (client, world) => {
      const calls: string[] = []
      const order = async (_: unknown, { step }: { step: Pick<Steps, 'run'> }): Promise<void> => {
        try {
          for (const name of 'ab')
            await step.run(name, () => world.clock.sleep(500 * calls.push(name)))
        } finally {
          calls.push('finally')
        }
      }
      const defined = defineQueue('orders', { client, jobs: { order: { data: typed<number>() } } })
      await defined.add('order', 1)
      const worker =
        kind === 'defineQueue'
          ? await defined.worker({ order }, { stopBetweenSteps })
          : (await client.queue('orders')).worker(order)
      await world.until(() => calls.length > 0)
      await worker.close()
      expect(calls).toEqual(all)
    })(),
)
