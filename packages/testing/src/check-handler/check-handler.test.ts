import type { JobHandler } from '@klamm/client'
import { expect, expectTypeOf, test } from 'vitest'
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

class Declined extends Error {}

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
  'the class of a stored error': [
    async (_, { step }) => {
      const error = await step.run('card', () => Promise.reject(new Declined())).catch(e => e)
      return error instanceof Declined
    },
    /after the step 'card': it returned false, but at first it returned true/,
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
