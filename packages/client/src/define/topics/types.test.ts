// The mistakes that must not compile. The compiler checks this file; nothing in it is called.

import { expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import { defineMiddleware, defineTopic, type EventHandlerOf, typed } from '../index.ts'

const events = {
  placed: z.object({ at: z.date(), n: z.number().default(1) }),
  cancelled: typed<{ id: string }>(),
  ping: z.void(),
}
const orders = defineTopic('orders', { events })

function compiles(name: string, code: () => unknown): void {
  test(name, () => void expectTypeOf(code).toBeFunction())
}

compiles('publishing needs the name of an event, and its data', () => [
  orders.publish('placed', { at: new Date(0) }, { key: 'a' }),
  orders.publish('ping'),
  orders.publishBulk([{ name: 'ping' }, { name: 'cancelled', data: { id: '1' }, key: '1' }]),
  // @ts-expect-error: no such event
  orders.publish('canceled', { id: '1' }),
  // @ts-expect-error: the data of another event
  orders.publish('placed', { id: '1' }),
  // @ts-expect-error: no data
  orders.publish('placed'),
  // @ts-expect-error: the data of another event
  orders.publishBulk([{ name: 'placed', data: { id: '1' } }]),
  // @ts-expect-error: no such event
  defineTopic('orders', { events, defaultEvent: 'other' }),
])

const cancelled: EventHandlerOf<typeof orders, 'cancelled'> = event => event.data.id
const withUser = defineMiddleware((_job, _context, next) => next({ user: 'ada' }))

compiles('a handler gets the output of its schema, and what middleware has added', () => [
  orders.subscribe(
    'a',
    {
      cancelled,
      placed({ data, offset }, { user }) {
        expectTypeOf(data).toEqualTypeOf<{ at: Date; n: number }>()
        expectTypeOf(offset).toBeNumber()
        expectTypeOf(user).toBeString()
      },
    },
    { use: [withUser], timeout: '1s', backoff: { type: 'fixed', delay: '1s' } },
  ),
  orders.subscribe('a', async (_, { step }) => (await step.run('a', () => new Date(0))).getTime()),
  orders.subscribe('a', event => event.name === 'cancelled' && event.data.id),
  // @ts-expect-error: no such event
  orders.subscribe('a', { cancelled, plcaed: () => {} }),
  // @ts-expect-error: the handler of another event
  orders.subscribe('a', { placed: cancelled }),
  // @ts-expect-error: one function gets all events
  orders.subscribe('a', cancelled),
  // @ts-expect-error: no such middleware
  orders.subscribe('a', { ping: (_, { user }) => user }),
  // @ts-expect-error: no such position
  orders.subscribe('a', { cancelled }, { from: 'earliest' }),
])

compiles('an event may be named like a member of a URL or a string', () =>
  defineTopic('site', { events: { search: z.string(), link: z.int() } }).subscribe('a', {
    search: event => expectTypeOf(event.data).toBeString(),
    link: event => expectTypeOf(event.data).toBeNumber(),
  }),
)
