import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import type { JobHandler } from '@klamm/client'
import { defineMiddleware, defineQueue, type HandlerOf, typed } from '@klamm/client/queue'
import { expect, expectTypeOf, test, vi } from 'vitest'
import { checkHandler } from './check-handler.ts'

const day = 86_400_000

test('a handler that keeps all chance inside its steps passes, without waiting', async () => {
  const { Date: before } = globalThis
  const checked = await checkHandler<number, unknown>(
    async ({ data }, { step }) => {
      const id = await step.run('id', () => `${Math.random()} ${Date.now()}`)
      const card = await step.run('card', () => JSON.parse('{')).catch(({ name }) => name)
      const paid = await Promise.race([step.sleep('patience', day), step.waitForEvent('paid')])
      const own = await step.run('own', ({ attempt }) => attempt > 1 || JSON.parse('{'), {
        attempts: 2,
      })
      const packed = await step.waitForEvent('packed', { timeout: 2 * day })
      const lost = await step.invoke('lost', 'labels').catch(({ code }) => code)
      return [data, card, paid, own, packed, lost, await step.invoke('label', 'labels', id)]
    },
    { data: 7, signals: { paid: 12 }, invoked: { label: 'a label', lost: new Error('no ink') } },
  )
  expect(checked).toEqual({
    result: [7, 'SyntaxError', 12, true, undefined, 'ERR_JOB_FAILED', 'a label'],
    steps: ['id', 'card', 'paid', 'own', 'patience', 'packed', 'lost', 'label'],
  })
  expect(globalThis.Date).toBe(before)
})

test('a check that has tested nothing, or the wrong signal, has no conclusion', async () => {
  await expect(checkHandler(() => {})).rejects.toThrow(/^inconclusive: .*nothing to compare/)
  const waiting: JobHandler = (_, { step }) => step.waitForEvent('paid', { timeout: day })
  await expect(checkHandler(waiting, { signals: { payed: 1 } })).rejects.toThrow(
    /^inconclusive: .*never waited for the signal 'payed'/,
  )
  expect(await checkHandler(waiting)).toMatchObject({ steps: ['paid'] })
})

class Declined extends Error {
  explain(): void {}
}

const differing: Record<string, [JobHandler, RegExp]> = {
  'a random branch': [
    (_, { step }) => step.run(Math.random() < 0.5 ? 'a' : 'b', () => 1),
    /before its first step has ended: it calls step.run\('[ab]'\), in place of step.run\('[ab]'\)/,
  ],
  'the time as a result': [() => Date.now(), /it returned \d+, but at first it returned \d+/],
  'the day in the data of a child': [
    (_, { step }) => step.invoke('child', 'q', new Date().getDay()),
    /it calls step.invoke\('child', …, \d\), in place of/,
  ],
  'a variable that a step sets': [
    async (_, { step }) => {
      let isPaid = false
      await step.run('first', () => 1)
      await step.run('charge', () => {
        isPaid = true
      })
      if (isPaid) await step.run('ship', () => 1)
    },
    /after the step 'charge': it does not call step.run\('ship'\)/,
  ],
  'a variable that a step sets before a sleep': [
    async (_, { step }) => {
      let total = 0
      await step.run('add', () => ++total)
      await step.sleep('nap', day)
      return total
    },
    /after the step 'add': it returned 0, but at first it returned 1/,
  ],
  'a random idempotency key': [
    async (_, { step }) => {
      const key = randomUUID()
      await step.run('charge', () => void [key])
    },
    /the step 'charge' uses the variable key, which has another randomUUID/,
  ],
  'a random key in a request that a helper sends': [
    async (_, { step }) => {
      const request = { headers: { key: `order-${crypto.randomUUID()}` } }
      const send = () => void [request]
      await step.run('charge', () => send())
    },
    /the step 'charge' uses the variable send/,
  ],
}

test.each(Object.entries(differing))('%s is found', async (_, [handler, message]) => {
  await expect(checkHandler(handler, { invoked: { child: 1 } })).rejects.toThrow(message)
})

test("bad arguments and the handler's own error are reported", async () => {
  await expect(checkHandler('a.js' as never)).rejects.toThrow('needs a function')
  await expect(checkHandler(() => 1, { signal: {} } as never)).rejects.toThrow('signals')
  await expect(checkHandler((_, { step }) => step.invoke('a', 'q'))).rejects.toThrow('in invoked')
  await expect(checkHandler((_, { step }) => step.waitForEvent('a'))).rejects.toThrow('in signals')
  await expect(checkHandler((_, { step }) => step.sleep('', 1))).rejects.toThrow('name of a step')
  const broken: JobHandler = (_, { step }) => step.run('a', () => JSON.parse('{'))
  await expect(checkHandler(broken)).rejects.toThrow(SyntaxError)
})

test('the data and the result have the types of the handler', async () => {
  const handler: JobHandler<{ to: string }, string> = ({ data }) => `${data.to}`
  const { result } = await checkHandler(handler, { data: { to: 'ada' } })
  expectTypeOf(result).toEqualTypeOf<string>()
  expect(result).toBe('ada')
  type Options = NonNullable<Parameters<typeof checkHandler<{ to: string }, string>>[1]>
  expectTypeOf<Options['data']>().toEqualTypeOf<{ to: string } | undefined>()
})

test('state and enqueued jobs are reported, and must not differ after an interruption', async () => {
  const handlerWith =
    (amount: () => number): JobHandler<unknown, void, unknown, number> =>
    async ({ key }, { state, step, enqueue }) => {
      state.set((state.value ?? 0) + amount())
      await step.sleep('nap', 1_000)
      enqueue('mail', 'total', { key, total: state.value })
    }
  expect(
    await checkHandler(
      handlerWith(() => 2),
      { key: 'a', state: 1 },
    ),
  ).toMatchObject({
    state: 3,
    enqueued: [{ queue: 'mail', name: 'total', data: { key: 'a', total: 3 } }],
  })
  await expect(checkHandler(handlerWith(() => Math.random()))).rejects.toThrow('with {"state":')
})

test('error classes, a key from a step and a random id that no step uses pass', async () => {
  const { result } = await checkHandler(
    async (job, { step }) => {
      const runId = randomUUID()
      const log = () => job.log(runId)
      const key = await step.run('key', () => randomUUID())
      await log()
      await job.write(key)
      const error = await step.run('card', () => Promise.reject(new Declined(key))).catch(e => e)
      return error instanceof Declined
    },
    { errors: { Declined } },
  )
  expect(result).toBe(true)
})

test('values have the limits and the identity that they have in a worker', async () => {
  const large: JobHandler = (_, { step }) => step.run('large', () => 'x'.repeat(2_000_000))
  await expect(checkHandler(large)).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' })
  const push: JobHandler<unknown, void, unknown, string[]> = (_, { state }) => {
    state.value?.push('x')
    state.set(state.value ?? [])
  }
  expect((await checkHandler(push, { state: ['a'] })).state).toEqual(['a', 'x'])
})

test('a cancellation and a failure run the undos, and a failed undo is reported', async () => {
  const refund = vi.fn()
  const saga: JobHandler = async (_, { step }) => {
    await step.run('reserve', () => 1, { undo() {} })
    await step.run('charge', () => 12, { undo: euros => refund(euros) })
    await step.sleep('nap', day)
    throw new Declined()
  }
  await expect(checkHandler(saga)).rejects.toThrow(Declined)
  expect(refund).toHaveBeenCalledWith(12)
  expect(await checkHandler(saga, { cancelAfter: 'charge' })).toEqual({
    steps: ['reserve', 'charge'],
    undone: ['charge', 'reserve'],
  })
  await expect(checkHandler(() => 1, { cancelAfter: 'a' })).rejects.toThrow('cancelAfter')
  refund.mockRejectedValue(new Error('the bank is down'))
  await expect(checkHandler(saga, { cancelAfter: 'nap' })).rejects.toThrow('the bank is down')
})

test('waits take the values of an event in order, also under fake timers', async () => {
  const chat: JobHandler = async (_, { step }) => {
    const read: unknown[] = []
    do read.push(await step.waitForEvent(`turn-${read.length}`, { event: 'say', timeout: day }))
    while (read.at(-1) !== undefined)
    return read
  }
  vi.useFakeTimers()
  const checked = checkHandler(chat, { events: { say: ['a', 'a', 'b'] } }).finally(vi.useRealTimers)
  expect((await checked).result).toEqual(['a', 'a', 'b', undefined])
  await expect(checkHandler(chat, { events: { say: 'a' as never } })).rejects.toThrow('an array')
})

test('real awaits, timeouts, inner steps and sleeps of random length pass', async () => {
  const { result } = await checkHandler(
    async (_, { step }) => {
      const hung = step.run('hung', () => new Promise(() => {}), { timeout: 5 }).catch(e => e.code)
      const slow = step.run('slow', () => setTimeout(5).then(() => step.run('inner', () => 1)))
      const won = await Promise.race([slow, step.sleepUntil('late', Date.now() + 400 * day)])
      await setTimeout(2)
      await Promise.all(['a', 'b', 'c'].map(name => step.sleep(name, Math.random() * day)))
      const child = step.invoke('child', { name: 'q' }, 1, { jobId: 'a', key: 'b', delay: day })
      return [await hung, won, await child.catch(e => [e.message, e.cause instanceof Declined])]
    },
    { invoked: { child: new Declined('no') }, errors: { Declined } },
  )
  expect(result).toEqual(['ERR_JOB_TIMEOUT', 1, ['job child failed: no', true]])
})

test('a stored error with a list of errors does not become an AggregateError', async () => {
  const invalid = Object.assign(new Declined(), { errors: ['no name'] })
  const { result } = await checkHandler(async (_, { step }) => {
    const error = await step.run('validate', () => Promise.reject(invalid)).catch(e => e)
    return [error instanceof AggregateError, error.errors]
  })
  expect(result).toEqual([false, ['no name']])
})

test("the handler of a definition's job gets its values and its middleware", async () => {
  const [at, dates] = [new Date(0), typed<Date>()]
  const { jobs } = defineQueue('q', {
    jobs: { a: { data: dates, signals: { paid: dates } }, b: { data: dates, result: dates } },
  })
  const withUser = defineMiddleware((_job, _context, next) => next({ user: 'u' }))
  const handler: HandlerOf<typeof jobs.a, { user: string }> = async (
    job,
    { step, enqueue, user },
  ) => {
    await step.sleep('nap', '1d')
    enqueue(jobs.b, job.data, { delay: '1h' })
    return [user, await step.waitForEvent('paid'), await step.invoke('b', jobs.b, job.data)]
  }
  const options = { job: jobs.a, data: at, signals: { paid: at }, invoked: { b: at } }
  expect(await checkHandler(handler, { ...options, use: [withUser] })).toMatchObject({
    result: ['u', at, at],
    enqueued: [{ queue: 'q', name: 'b', data: at }],
  })
  const { result } = await checkHandler(job => job.data, { job: jobs.b, data: at })
  expectTypeOf(result).toEqualTypeOf<Date>()
  const undone: unknown[] = []
  const saga: typeof handler = async ({ data }, { step, user }) => {
    await step.run('reserve', () => 1, { undo: () => void undone.push([user, data]) })
    await step.sleep('nap', '1d')
  }
  await checkHandler(saga, { ...options, use: [withUser], cancelAfter: 'reserve' })
  expect(undone[0]).toEqual(['u', at])
  await expect(checkHandler(() => at, { job: jobs.b, data: /x/ as never })).rejects.toThrow(
    'RegExp',
  )
})

test('a wait for several events gets their values in the order of its list', async () => {
  const { result } = await checkHandler(
    async (_, { step }) => {
      const read: string[] = []
      for (const name of 'abcd') {
        const next = await step.waitForAnyEvent(name, ['message', 'stop'], { timeout: '1h' })
        read.push(next ? `${next.event} ${next.value}` : 'late')
      }
      return read
    },
    { events: { message: [1, 2] }, signals: { stop: 3 } },
  )
  expect(result).toEqual(['message 1', 'message 2', 'stop 3', 'late'])
})

test('a handler gets its listed classes, and the values of its definition', async () => {
  class Declined extends Error {}
  const { jobs } = defineQueue('exact', { jobs: { order: {} } })
  const order: HandlerOf<typeof jobs.order> = async (_, { step }) => {
    const at = await step.run('at', () => new Date(5), { undo: at => at?.getTime() })
    const own = await step.run('pay', () => Promise.reject(new Declined())).catch(error => error)
    const cause = await step.invoke('child', 'other').catch(error => error.cause)
    return [at.getTime(), own instanceof Declined, cause instanceof Declined]
  }
  const options = { job: jobs.order, invoked: { child: new Declined() } }
  expect((await checkHandler(order, options)).result).toEqual([5, false, false])
  const listed = { ...options, errors: { Declined } }
  expect((await checkHandler(order, listed)).result).toEqual([5, true, true])
  expect((await checkHandler(order, { ...options, cancelAfter: 'pay' })).undone).toEqual(['at'])
})
