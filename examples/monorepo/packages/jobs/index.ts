// The shop's queues and its topic. Every app imports them, and they use the broker of its process.

import { defineQueue, defineTopic } from 'klamm/queue'
import { z } from 'zod'

export const Signup = z.object({ to: z.email(), at: z.date() })
export const Order = z.object({
  id: z.string().regex(/^[\w-]{1,64}$/),
  email: z.email(),
  cents: z.int().positive(),
})
export const Payment = z.object({ reference: z.string().max(100) })
export const Review = z.object({
  product: z.string().min(1).max(100),
  email: z.email(),
  stars: z.int().min(1).max(5),
})

export const mail = defineQueue('mail', {
  attempts: 3,
  jobs: {
    welcome: { data: Signup, result: z.string() },
    receipt: { data: z.object({ order: Order, payment: Payment }), result: z.string() },
    thanks: { data: Review },
  },
})

export const orders = defineQueue('orders', {
  jobs: { checkout: { data: Order, signals: { paid: Payment }, result: z.string() } },
})

export const reviews = defineTopic('reviews', {
  events: { posted: Review },
  retention: '30d',
})
