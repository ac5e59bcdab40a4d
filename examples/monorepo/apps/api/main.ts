// The API: takes orders, their payments, and reviews. It runs no job.

import { Order, orders, Payment, Review, reviews } from '@shop/jobs'
import Fastify from 'fastify'
import { defaultBroker } from 'klamm'

type ById = { Params: { id: string } }

const app = Fastify({ logger: { level: 'warn' } })

app.post('/orders', async (request, reply) => {
  const { data: order, error } = Order.safeParse(request.body)
  if (error) return reply.code(400).send(error.issues)
  // Resolves when the job is on disk. A repeated request adds no second job.
  const { id } = await orders.add('checkout', order, { jobId: order.id, dedupFor: '7d' })
  return reply.code(202).send({ id })
})

app.post<ById>('/orders/:id/payment', async (request, reply) => {
  const { data: payment, error } = Payment.safeParse(request.body)
  if (error) return reply.code(400).send(error.issues)
  return { accepted: await orders.signal(request.params.id, 'paid', payment) }
})

app.get<ById>('/orders/:id', async (request, reply) => {
  const job = await orders.jobs.checkout.getJob(request.params.id)
  if (job === undefined) return reply.code(404).send({ error: 'no such order' })
  return { state: job.state, result: job.result }
})

app.post('/reviews', async (request, reply) => {
  const { data: review, error } = Review.safeParse(request.body)
  if (error) return reply.code(400).send(error.issues)
  // The API does not know which services subscribe.
  return reply.code(202).send(await reviews.publish('posted', review, { key: review.product }))
})

const allowDevelopmentDirectory = process.env.NODE_ENV === 'development'
const broker = await defaultBroker({ allowDevelopmentDirectory })
app.addHook('onRequest', (request, reply, done) => broker.probes(request.raw, reply.raw, done))
broker.closeOnSignal({ server: app.server, resources: () => app.close() })

const { HOST = '127.0.0.1', API_PORT = '8080' } = process.env
console.log(`the API is listening on ${await app.listen({ host: HOST, port: Number(API_PORT) })}`)
