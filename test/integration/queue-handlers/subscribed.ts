// A topic, and the handler of a subscription with threads.

import { isMainThread } from 'node:worker_threads'
import { defineTopic } from 'klamm/queue'
import { z } from 'zod'

export const orders = defineTopic('orders', {
  partitions: 7,
  events: { placed: z.object({ at: z.date() }), billed: z.string() },
})

export default orders.threadHandler('billing', {
  placed: ({ data, offset }) =>
    orders.publish('billed', `${data.at.getUTCFullYear()} ${offset} ${isMainThread}`),
})
