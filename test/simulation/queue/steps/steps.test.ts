// Durable steps: run, sleep, waitForEvent and invoke.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { UnrecoverableError } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import type { ProcessEvent, SendEvent } from '../../../../packages/client/src/diagnostics.ts'
import { aborted, eventsOf, expectCounts, onKafka, onStore } from '../world.ts'

test(
  'a finished step is not repeated, and returns its result as stored from the first time',
  onStore(async kafka => {
    const queue = await kafka.queue('orders', { backoff: false })
    const calls: string[] = []
    queue.worker(async (_, { step }) => {
      const charged = await step.run('charge', () => calls.push('charge') && new URL('a:b'))
      calls.push(typeof charged)
      await step.run('ship', () => {
        if (calls.push('ship') < 4) throw new Error('no van')
      })
      return charged
    })
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished()).toBe('a:b')
    expect(calls).toEqual(['charge', 'string', 'ship', 'string', 'ship'])
    expect((await queue.getJob(job.id))?.steps).toMatchObject([
      { name: 'charge', kind: 'run', value: 'a:b' },
      { name: 'ship', kind: 'run', endedAt: expect.any(Number) },
    ])
  }),
)

test(
  'a sleeping job holds no slot and uses no attempt, even if its handler catches errors',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number, number>('orders', { attempts: 1 })
    const worker = queue.worker(async ({ data, timestamp }, { step }) => {
      for (const name of ['first', 'second']) await step.sleep(name, data).catch(() => {})
      return timestamp
    })
    const events = eventsOf(worker)
    const startMs = world.clock.wallMs()
    const [long, short] = [await queue.add('long', 600_000), await queue.add('short', 1_000)]
    await short.waitUntilFinished({ timeoutMs: 2_500 })
    expect(await queue.getJob(long.id)).toMatchObject({
      state: 'suspended',
      steps: [{ kind: 'sleep', until: expect.closeTo(startMs + 600_000, -3) }],
    })
    await long.waitUntilFinished({ timeoutMs: 1_300_000 })
    expect(Math.floor((world.clock.wallMs() - startMs) / 1_000)).toBe(1_200)
    await worker.close()
    expect(events).toEqual(['completed short', 'completed long'])
  }),
)

test(
  'waitForEvent gets a signal that comes early or late, or times out',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { partitions: 2 })
    const [early, late, never] = [
      await queue.add('a', 1),
      await queue.add('a', 1),
      await queue.add('a', 1),
    ]
    expect(await queue.signal(early.id, 'paid', { euros: 1 })).toBe(true)
    expect(await queue.signal(early.id, 'paid', { euros: 9 })).toBe(false)
    queue.worker(
      async (_, { step }) => (await step.waitForEvent('paid', { timeout: 60_000 })) ?? 'unpaid',
    )
    await world.clock.sleep(30_000)
    await queue.signal(late.id, 'paid', { euros: 2 })
    const results = await Promise.all([early, late, never].map(job => job.waitUntilFinished()))
    expect(results).toEqual([{ euros: 1 }, { euros: 2 }, 'unpaid'])
    expect(await queue.signal(never.id, 'other')).toBe(false)
    expect(await queue.signal('unknown', 'paid')).toBe(false)
  }),
)

test(
  'invoked jobs are added once and run in parallel, beside steps that are still running',
  onStore(async (kafka, world) => {
    const orders = await kafka.queue('orders')
    const squares = await world.client().queue<number, number>('squares', { partitions: 2 })
    const square = async ({ data }: { data: number }): Promise<number> => {
      await world.clock.sleep(10_000)
      if (data < 0) throw new UnrecoverableError('negative')
      return data * data
    }
    const events = eventsOf(squares.worker(square, { concurrency: 3 }))
    let runs = 0
    orders.worker(async (_, { step }) => {
      const slowly = () => world.clock.sleep(1_000).then(() => ++runs)
      return await Promise.all([
        step.invoke('two', 'squares', 2),
        step.invoke('three', squares, 3, { name: 'square', group: 'g' }),
        step.invoke('bad', 'squares', -1).catch(error => error.message),
        step.run('a', slowly).then(() => step.run('b', slowly)),
      ])
    })
    const job = await orders.add('a', 1)
    const failed = expect.stringMatching(/in queue squares failed: UnrecoverableError: negative$/)
    expect(await job.waitUntilFinished({ timeoutMs: 13_000 })).toEqual([4, 9, failed, 2])
    expect(events).toHaveLength(3)
    const child = (await orders.getJob(job.id))?.steps.find(({ name }) => name === 'three')?.child
    expect(await squares.getJob(`${child?.id}`)).toMatchObject({
      name: 'square',
      parent: { queue: 'orders', id: job.id },
    })
  }),
)

test(
  'a race of waits has the same winner when the handler starts again',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    queue.worker(async (_, { step }) => {
      const winner = await Promise.race([step.sleep('patience', 60_000), step.waitForEvent('paid')])
      await step.sleep('later', 120_000)
      return winner
    })
    const job = await queue.add('a', 1)
    await world.clock.sleep(1_000)
    await queue.signal(job.id, 'paid', 'in time')
    expect(await job.waitUntilFinished()).toBe('in time')
  }),
)

test(
  'a suspended job can be cancelled',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    queue.worker((_, { step }) => step.waitForEvent('never'))
    const job = await queue.add('a', 1)
    await world.until(async () => (await queue.getSummary()).counts.suspended === 1)
    await queue.cancel(job.id)
    await expect(job.waitUntilFinished()).rejects.toMatchObject({ code: 'ERR_JOB_CANCELLED' })
  }),
)

test(
  'a step past a limit, or with a name that is taken, gets a clear error',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    queue.worker(async ({ name }, { step }) => {
      if (name === 'large') await step.run('a', () => 'x'.repeat(1_000_000))
      if (name === 'nowhere') await step.invoke('a', 'unknown')
      if (name === 'no number') await step.sleep('a', Number.NaN)
      for (let i = 0; ; i++) {
        await step.run(name === 'twice' ? 'a' : `${i}`, () =>
          name === 'heavy' ? 'x'.repeat(900_000) : i,
        )
      }
    })
    const cases = {
      large: ['is 1000002 bytes, but the limit is 1000000', 1],
      nowhere: ['queue unknown does not exist', 0],
      'no number': ['the duration of step.sleep must be a number of ms', 0],
      twice: ['the step name a is used twice', 1],
      heavy: ['may hold at most 3145728 bytes', 4],
      many: ['the limit of 1000 steps', 1_000],
    } as const
    for (const [name, [message, steps]] of Object.entries(cases)) {
      const job = await queue.add(name, 1)
      await expect(job.waitUntilFinished()).rejects.toThrow(message)
      expect((await queue.getJob(job.id))?.steps).toHaveLength(steps)
    }
    await expectCounts(world, queue, { dead: 6 })
  }),
)

test(
  'steps and logs are refused on Apache Kafka',
  onKafka(async kafka => {
    const queue = await kafka.queue('orders', { attempts: 2 })
    queue.worker(
      async (job, { step }) =>
        await (job.name === 'log' ? job.log('a') : step.run('a', () => 1)).catch(String),
    )
    for (const name of ['log', 'step']) {
      const job = await queue.add(name, 1)
      expect(await job.waitUntilFinished()).toContain('needs a Klamm cluster')
    }
  }),
)

test(
  'each run of a job is traced with its error, and gets the headers of the add',
  onStore(async kafka => {
    const runs: unknown[] = []
    const listeners: Record<string, (event: unknown) => void> = {
      'producer.send:start': event => Object.assign((event as SendEvent).headers, { trace: 't' }),
      'consumer.process:asyncEnd': event => {
        const { job, messages, error } = event as ProcessEvent & { error?: Error }
        runs.push([job?.isFirstRun, `${messages[0]?.headers.get('trace')}`, error?.message])
      },
    }
    for (const [name, listener] of Object.entries(listeners)) {
      subscribe(`tracing:klamm:client:${name}`, listener)
      onTestFinished(() => void unsubscribe(`tracing:klamm:client:${name}`, listener))
    }
    const queue = await kafka.queue('orders')
    queue.worker(async (_, { step }) => {
      if (runs.length === 0) throw new Error('once')
      await step.sleep('nap', 1_000)
    })
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(runs).toEqual([
      [true, 't', 'once'],
      [false, 't', undefined],
      [false, 't', undefined],
    ])
  }),
)

test.each([0, 20, 3_000])('a handler that awaits %i ms after a race goes on', ms =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    queue.worker(async (job, { step }) => {
      const winner = await Promise.race([step.waitForEvent('a'), step.waitForEvent('b')])
      await (ms === 0 ? job.log('x') : world.clock.sleep(ms))
      return winner
    })
    const job = await queue.add('a', 1)
    await world.until(async () => (await queue.getSummary()).counts.suspended === 1)
    await queue.signal(job.id, 'a')
    expect(await job.waitUntilFinished({ timeoutMs: 8_000 })).toBe(true)
  })(),
)

test(
  'a job goes on if its worker stops while the handler only seems to wait',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const work = (client: typeof queue) =>
      client.worker(async (_, { step }) => {
        void step.waitForEvent('never')
        await world.clock.sleep(5_000)
        return 'done'
      })
    const other = await world.client().queue('orders')
    work(other)
    const job = await queue.add('a', 1)
    await world.until(async () => (await queue.getSummary()).counts.suspended === 1)
    await other.close()
    work(queue)
    expect(await job.waitUntilFinished({ timeoutMs: 60_000 })).toBe('done')
  }),
)

test(
  'a timeout that has won a race wins it again after the signal has come',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    const effects: string[] = []
    queue.worker(async (_, { step }) => {
      const late = step.run('a', () => 1).then(() => step.sleep('patience', 100))
      const isPaid = await Promise.race([step.waitForEvent('paid'), late])
      await step.run(isPaid ? 'ship' : 'void', () => effects.push(isPaid ? 'ship' : 'void'))
      await step.sleep('archive', 5_000)
    })
    const job = await queue.add('a', 1)
    await world.clock.sleep(2_000)
    await queue.signal(job.id, 'paid')
    await job.waitUntilFinished()
    expect(effects).toEqual(['void'])
  }),
)

test(
  'a caught failure stays, through a wait, a retry and an operator, and keeps its class',
  onStore(async kafka => {
    class Declined extends Error {}
    const queue = await kafka.queue('orders', { attempts: 2, backoff: false })
    const effects: string[] = []
    queue.worker(
      async (_, { step }) => {
        const run = (name: string, failures: number) =>
          step.run(name, () => {
            effects.push(name)
            if (effects.filter(each => each === name).length <= failures) throw new Declined(name)
          })
        await run('card', 1).catch(error =>
          error instanceof Declined ? run('invoice', 0) : undefined,
        )
        await step.sleep('rest', 1_000)
        await run('ship', 2)
      },
      { errors: { Declined } },
    )
    const job = await queue.add('a', 1)
    await expect(job.waitUntilFinished()).rejects.toThrow('ship')
    await queue.retry(job.id)
    await queue.waitUntilFinished(job.id)
    expect(effects).toEqual(['card', 'invoice', 'ship', 'ship', 'ship'])
  }),
)

test(
  'a replay takes the same path after an error with an object',
  onStore(async kafka => {
    const queue = await kafka.queue('orders')
    const effects: string[] = []
    queue.worker(async (_, { step }) => {
      const declined = Object.assign(new Error('declined'), { response: { status: 402 } })
      const error = await step.run('card', () => Promise.reject(declined)).catch(error => error)
      const next = error.response?.status === 402 ? 'invoice' : 'other card'
      await step.run(next, () => effects.push(next))
      await step.sleep('rest', 1_000)
    })
    const job = await queue.add('a', 1)
    await job.waitUntilFinished()
    expect(effects).toEqual(['invoice'])
  }),
)

test(
  'an error that no retry can change is final',
  onStore(async kafka => {
    const queue = await kafka.queue('orders', { backoff: false })
    const children = await kafka.queue('children', { attempts: 1 })
    const fail = () => Promise.reject(new Error('broken'))
    children.worker(fail)
    queue.worker(async ({ name }, { step }) => {
      if (name === 'child') await step.invoke('a', children)
      if (name === 'own attempts') await step.run('a', fail, { attempts: 2 })
      if (name === 'undone') {
        await step.run('a', fail, { attempts: 1 }).finally(() => step.run('undo', () => 1))
      }
      await step.run('a', () => Promise.resolve().then(() => step.sleep('a', 1)))
    })
    for (const name of ['child', 'own attempts', 'undone', 'nested']) {
      const job = await queue.add(name, 1)
      const message = name === 'nested' ? 'is used twice' : 'broken'
      await expect(job.waitUntilFinished()).rejects.toThrow(message)
      expect((await queue.getJob(job.id))?.attempts).toHaveLength(1)
    }
  }),
)

test(
  'a step that is running when another one fails is stored before the retry',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { backoff: false })
    const calls = { mail: 0, crm: 0 }
    queue.worker((_, { step }) =>
      Promise.all([
        step.run('mail', () => world.clock.sleep(300).then(() => ++calls.mail)),
        step.run('crm', () => (++calls.crm < 3 ? Promise.reject(new Error('down')) : 1)),
      ]),
    )
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(calls).toEqual({ mail: 1, crm: 3 })
  }),
)

test(
  'no step starts after a cancellation',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    const effects: string[] = []
    queue.worker(async ({ id }, { step }) => {
      const optional = () => queue.cancel(id).then(() => effects.push('optional'))
      await step.run('optional', optional).catch(() => {})
      await step.run('charge', () => effects.push('charge'))
    })
    await queue.add('a', 1)
    await world.clock.sleep(10_000)
    expect(effects).toEqual(['optional'])
  }),
)

test(
  'a sleep, a signal and a child end while a step is running',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders')
    const children = await kafka.queue('children')
    children.worker(() => 'child')
    queue.worker(async ({ id }, { step }) => {
      const slow = step.run('slow', () => world.clock.sleep(3_000).then(() => 'slow'))
      void world.clock.sleep(500).then(() => queue.signal(id, 'go', 'signal'))
      return [
        await Promise.race([slow, step.sleep('short', 100).then(() => 'sleep')]),
        await Promise.race([slow, step.waitForEvent('go')]),
        await Promise.race([slow, step.invoke('child', children)]),
      ]
    })
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished({ timeoutMs: 1_000 })).toEqual(['sleep', 'signal', 'child'])
  }),
)

test(
  'a sleep ends at its time, or at once if that has passed',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const startMs = world.clock.wallMs()
    queue.worker(async (_, { step }) => {
      await step.sleep('negative', -5)
      await step.sleepUntil('past', startMs - 60_000)
      await step.sleepUntil('eve', startMs + 20_000)
    })
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(Math.floor((world.clock.wallMs() - startMs) / 1_000)).toBe(20)
  }),
)

test(
  'a step with attempts shows its errors, and holds no slot during its back-off',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const backoff = { type: 'fixed', delay: 20_000, jitter: 0 } as const
    queue.worker((_, { step }) =>
      step.run(
        'charge',
        async ({ attempt, signal }) => {
          if (attempt === 1) throw new Error('the bank is busy')
          return attempt === 2 ? await aborted(signal) : attempt
        },
        { attempts: 3, backoff, timeout: 500 },
      ),
    )
    const job = await queue.add('a', 1)
    await world.clock.sleep(30_000)
    const failing = await queue.getJob(job.id)
    const errors = [{ error: 'the bank is busy' }, { error: expect.stringContaining('of 500 ms') }]
    expect(failing).toMatchObject({ state: 'suspended', steps: [{ endedAt: undefined, errors }] })
    expect(failing?.steps[0]?.retryAt).toBeCloseTo(world.clock.wallMs() + 10_500, -3)
    expect(await job.waitUntilFinished()).toBe(3)
  }),
)

test(
  'an attempt uses one start of a rate limit, however often it waits',
  onStore(async kafka => {
    const limiter = { max: 2, duration: 3_600_000 }
    const queue = await kafka.queue('orders', { groups: { limiter } })
    queue.worker(async (_, { step }) => {
      for (let i = 0; i < 8; i++) await step.sleep(`${i}`, 1_000)
    })
    await (await queue.add('a', 1, { group: 'acme' })).waitUntilFinished({ timeoutMs: 20_000 })
  }),
)

test.each(['its group', 'the queue'])(
  'a job goes on after its waits while the limit of %s is used up, and no other starts',
  whose =>
    onStore(async (kafka, world) => {
      const limiter = { max: 2, duration: 3_600_000 }
      const options = whose === 'the queue' ? { limiter } : { groups: { limiter } }
      const [queue, parts] = [await kafka.queue('orders', options), await kafka.queue('parts')]
      parts.worker(() => 1)
      const started = new Set<string>()
      queue.worker(
        async ({ name }, { step }) => {
          started.add(name)
          for (let i = 0; i < 8; i++) await step.invoke(`${i}`, parts, i)
        },
        { concurrency: 4 },
      )
      const add = (name: string, priority = 0) => queue.add(name, 1, { group: 'acme', priority })
      const [a, b] = [await add('a'), await add('b')]
      await world.until(() => started.size === 2)
      const urgent = await add('urgent', -1)
      for (const job of [a, b]) await job.waitUntilFinished({ timeoutMs: 20_000 })
      expect([...started]).toEqual(['a', 'b'])
      await world.clock.sleep(3_600_000)
      await urgent.waitUntilFinished({ timeoutMs: 20_000 })
    })(),
)

test(
  'steps can be removed and added under a job, also with a short timeout',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const effects: string[] = []
    let names = ['a', 'b', 'c']
    queue.worker(
      async (_, { step }) => {
        for (const name of names) await step.run(name, () => effects.push(name))
        if (names.includes('a')) await step.waitForEvent('go')
      },
      { removedSteps: ['a', 'go'] },
    )
    const job = await queue.add('a', 1, { timeout: 500 })
    await world.until(async () => (await queue.getSummary()).counts.suspended === 1)
    names = ['b', 'c', 'new']
    await queue.signal(job.id, 'go')
    await job.waitUntilFinished({ timeoutMs: 2_000 })
    expect(effects).toEqual(['a', 'b', 'c', 'new'])
  }),
)

test(
  'a job that is invoked without an await is added',
  onStore(async (kafka, world) => {
    const [queue, children] = [await kafka.queue('orders'), await kafka.queue('children')]
    queue.worker((_, { step }) => void step.invoke('a', 'children'))
    await (await queue.add('a', 1)).waitUntilFinished()
    await expectCounts(world, children, { waiting: 1 })
  }),
)

test(
  'a retry repeats the failure that the handler has thrown, also after a step in finally',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { backoff: false })
    const effects: string[] = []
    queue.worker(async (_, { step }) => {
      const run = (name: string, failures = 0) =>
        step.run(name, () => {
          effects.push(name)
          if (effects.filter(each => each === name).length <= failures) throw new Error(name)
        })
      await run('card', 1).catch(() => run('invoice'))
      await Promise.all([run('charge', 2), run('mail')]).finally(() => run('unlock'))
      await step.sleep('rest', 100)
    })
    const startMs = world.clock.wallMs()
    await (await queue.add('a', 1)).waitUntilFinished()
    expect(effects).toEqual(['card', 'invoice', 'charge', 'mail', 'unlock', 'charge', 'charge'])
    // `mail` may have lost a race, so the last two runs each wait a second for `unlock`.
    expect(Math.floor((world.clock.wallMs() - startMs) / 1_000)).toBe(2)
  }),
)

test.each([
  ['before', 3_000],
  ['during', 6_500],
])('a race keeps its winner in a slow replay, if the signal comes %s it', (_when, signalMs) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const effects: string[] = []
    let loadMs = 20
    queue.worker(async (_, { step }) => {
      const [paid, late] = [step.waitForEvent('paid'), step.sleep('late', 10)]
      await world.clock.sleep(loadMs)
      const next = (await Promise.race([paid, late])) ? 'ship' : 'void'
      await step.run(next, () => effects.push(next))
      loadMs = 20_000
      await step.sleep('archive', 5_000)
    })
    const job = await queue.add('a', 1)
    await world.clock.sleep(signalMs)
    await queue.signal(job.id, 'paid')
    await job.waitUntilFinished()
    expect(effects).toEqual(['void'])
  })(),
)

test.each(['its back-off', 'memory', 'the handler', 'the job'])(
  'a step that is retried by %s repeats only the inner steps that have failed',
  by =>
    onStore(async (kafka, world) => {
      const queue = await kafka.queue('orders', { attempts: by === 'the job' ? 2 : 1 })
      const calls = { good: 0, flaky: 0 }
      queue.worker(async (_, { step }) => {
        const both = async () => [
          await step.run('good', () => ++calls.good),
          await step.run('flaky', () => (++calls.flaky < 2 ? JSON.parse('{') : calls.flaky)),
        ]
        const outer = (attempts?: number) => step.run('outer', both, { attempts })
        if (by === 'the job') return await outer().finally(() => step.run('unlock', () => 1))
        if (by === 'memory') void step.run('slow', () => world.clock.sleep(5_000))
        if (by !== 'the handler') return await outer(2)
        return await outer().catch(() => step.sleep('pause', 1_000).then(() => outer()))
      })
      expect(await (await queue.add('a', 1)).waitUntilFinished()).toEqual([1, 2])
    })(),
)

test(
  'inner steps go on while the steps of a handler that has thrown get to end',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { backoff: false })
    const calls = { outer: 0, fails: 0 }
    queue.worker((_, { step }) =>
      Promise.all([
        step.run('outer', async () => {
          calls.outer += 1
          await step.run('slow', () => world.clock.sleep(300))
          return await step.run('next', ({ attempt }) => (attempt < 2 ? JSON.parse('{') : 'next'), {
            attempts: 2,
          })
        }),
        step.run('fails', () => (++calls.fails < 2 ? JSON.parse('{') : 'second')),
      ]),
    )
    const job = await queue.add('a', 1)
    expect(await job.waitUntilFinished({ timeoutMs: 5_000 })).toEqual(['next', 'second'])
    expect(calls).toEqual({ outer: 1, fails: 2 })
  }),
)

test(
  'a job that is invoked without an await, and cannot be added, fails each attempt',
  onStore(async kafka => {
    const queue = await kafka.queue('orders', { attempts: 2, backoff: false })
    const never = () => new Promise<void>(() => {})
    const data = { serialize: String, deserialize: String, prepareSerialize: never }
    const stuck = await kafka.queue<string>('stuck', { data })
    queue.worker(({ name }, { step }) => void step.invoke('a', name === 'stuck' ? stuck : name, ''))
    const cases = { unknown: 'queue unknown does not exist', stuck: 'has not awaited took more' }
    for (const [name, message] of Object.entries(cases)) {
      const job = await queue.add(name, 1)
      await expect(job.waitUntilFinished({ timeoutMs: 25_000 })).rejects.toThrow(message)
      expect((await queue.getJob(job.id))?.attempts).toHaveLength(2)
    }
  }),
)

test.each([
  ['takes 70 s', 70_000, undefined, false],
  ['takes 5 minutes', 300_000, undefined, false],
  ['takes most of the timeout', 1_400, 2_000, false],
  ['follows a removed step', 500, undefined, true],
])('a race keeps its winner in a replay that %s', (_what, slowMs, timeout, removes) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const effects: string[] = []
    let loadMs = 20
    queue.worker(
      async (_, { step }) => {
        if (!removes || loadMs === 20) await step.run('old', () => 1)
        await step.run('first', () => 1)
        const [paid, late] = [step.waitForEvent('paid'), step.sleep('late', 10)]
        await world.clock.sleep(loadMs)
        const next = (await Promise.race([paid, late])) ? 'ship' : 'void'
        await step.run('notify', () => 1)
        await step.run(next, () => effects.push(next))
        loadMs = slowMs
        await step.sleep('archive', 5_000)
      },
      { removedSteps: removes ? ['old'] : [] },
    )
    const job = await queue.add('a', 1, { timeout })
    await world.clock.sleep(3_000)
    await queue.signal(job.id, 'paid')
    await job.waitUntilFinished({ timeoutMs: 5 * slowMs + 10_000 })
    expect(effects).toEqual(['void'])
  })(),
)

test(
  'a job goes on without a removed step, also if an ordinary await follows',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const effects: string[] = []
    let names = ['a', 'b', 'c', 'd', 'e']
    queue.worker(
      async (_, { step }) => {
        for (const name of names) {
          await step.run(name, () => effects.push(name))
          await world.clock.sleep(200)
        }
        await step.waitForEvent('go')
        if (!names.includes('b')) await step.run('new', () => effects.push('new'))
      },
      { removedSteps: ['b', 'd'] },
    )
    const job = await queue.add('a', 1)
    await world.until(async () => (await queue.getSummary()).counts.suspended === 1)
    names = ['a', 'c', 'e']
    await queue.signal(job.id, 'go')
    await job.waitUntilFinished({ timeoutMs: 10_000 })
    expect(effects).toEqual(['a', 'b', 'c', 'd', 'e', 'new'])
  }),
)

test.each(['return', 'run', 'sleep'])(
  'a refused invoke that is ignored before a %s fails the job, unlike one that is caught',
  next =>
    onStore(async kafka => {
      const queue = await kafka.queue('orders', { attempts: 2, backoff: false })
      const children = await kafka.queue('children', { attempts: 1 })
      children.worker(() => Promise.reject(new Error('broken')))
      queue.worker(async ({ name, data: catches }, { step }) => {
        if (name === 'twice') await step.run('a', () => 1)
        const options = name === 'option' ? { attempts: -1 } : {}
        const invoked = step.invoke('a', name === 'queue' ? 'unknown' : children, 1, options)
        if (catches) await invoked.catch(() => {})
        if (next === 'run') await step.run('b', () => 1)
        if (next === 'sleep') await step.sleep('b', 1_000)
      })
      const cases = { queue: 'does not exist', option: 'attempts', twice: 'is used twice' }
      for (const [name, message] of Object.entries(cases)) {
        await expect((await queue.add(name, false)).waitUntilFinished()).rejects.toThrow(message)
        await (await queue.add(name, true)).waitUntilFinished()
      }
      await (await queue.add('the child fails', false)).waitUntilFinished()
    })(),
)

test(
  'a retry adds the job of an ignored invoke that was refused',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    queue.worker(async (_, { step }) => {
      void step.invoke('a', 'later')
      await step.sleep('b', 1_000)
      await step.run('c', () => 1)
    })
    const job = await queue.add('a', 1)
    await expect(job.waitUntilFinished()).rejects.toThrow('does not exist')
    const later = await kafka.queue('later')
    await queue.retry(job.id)
    await queue.waitUntilFinished(job.id)
    await expectCounts(world, later, { waiting: 1 })
  }),
)

test.each([
  ['beside another', 0, ['old', 'kept']],
  ['beside another, after an await', 50, ['kept', 'old']],
  ['after an await, and may have won a race', 50, ['old', 'kept']],
])('a removed step that ran %s does not delay a replay', (_what, awaitMs, before) =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    const workerWith = (names: readonly string[], removedSteps: string[]) =>
      queue.worker(
        async (_, { step }) => {
          await world.clock.sleep(awaitMs)
          await Promise.all(names.map(name => step.run(name, () => name)))
          await step.waitForEvent('go')
        },
        { removedSteps },
      )
    const [old, job] = [workerWith(before, []), await queue.add('a', 1)]
    // Until then, the store would replay the jobs of a worker that leaves.
    await world.clock.sleep(200_000)
    await old.close()
    workerWith(['kept'], ['old'])
    await queue.signal(job.id, 'go')
    await job.waitUntilFinished({ timeoutMs: 300 })
  })(),
)

test(
  'a wait inside a step ends, may lose a race, and gives its slot back when it is cancelled',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    queue.worker(async ({ data: ms }, { step }) => {
      const work = () => world.clock.sleep(ms as number).then(() => 'done')
      const end = await step.run('a', () => Promise.race([step.waitForEvent('stop'), work()]))
      await step.sleep('rest', 100)
      return end
    })
    const [cancelled, stopped] = [await queue.add('a', 60_000), await queue.add('a', 60_000)]
    await world.clock.sleep(1_000)
    await queue.cancel(cancelled.id)
    await world.clock.sleep(500)
    await queue.signal(stopped.id, 'stop', 'stopped')
    expect(await stopped.waitUntilFinished({ timeoutMs: 900 })).toBe('stopped')
    expect(await (await queue.add('a', 10)).waitUntilFinished({ timeoutMs: 900 })).toBe('done')
  }),
)

test(
  'a job that has lost a step is held, while the step keeps its win in the slow replay of another',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue('orders', { attempts: 1 })
    let loadMs = 20
    queue.worker(async ({ data: losesStep }, { step }) => {
      const late = step.sleep('late', 500).then(() => 'late')
      const quote = () => world.clock.sleep(loadMs).then(() => step.run('quote', () => 'quote'))
      const winner = await (losesStep && loadMs > 20 ? late : Promise.race([late, quote()]))
      await late
      await step.waitForEvent('go')
      return winner
    })
    const [lost, slow] = [await queue.add('a', true), await queue.add('a', false)]
    await world.clock.sleep(3_000)
    loadMs = 5_000
    for (const job of [lost, slow]) await queue.signal(job.id, 'go')
    expect(await slow.waitUntilFinished({ timeoutMs: 70_000 })).toBe('quote')
    expect((await queue.getJob(lost.id))?.held).toEqual({ step: 'quote', reason: 'missing' })
  }),
)

test(
  'the failures of a step with attempts count like those of its job, until it succeeds',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('orders')
    const send = ({ attempt }: { attempt: number }) =>
      attempt > 3 || Promise.reject(new Error('down'))
    queue.worker(async (_, { step }) => {
      await step.run('send', send, { attempts: 50, backoff: { type: 'fixed', delay: 60_000 } })
      await step.sleep('rest', 3_600_000)
    })
    await queue.addBulk([1, 2].map(data => ({ name: 'a', data })))
    await clock.sleep(30_000)
    const failing = { retrying: 2, totals: { failed: 2 }, lastError: { error: 'down' } }
    expect(await queue.getSummary()).toMatchObject(failing)
    await clock.sleep(600_000)
    const over = { retrying: 0, totals: { failed: 6 }, counts: { suspended: 2 } }
    expect(await queue.getSummary()).toMatchObject(over)
  }),
)
