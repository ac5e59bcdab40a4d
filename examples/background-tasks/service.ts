// The HTTP service: accepts webhooks, responds immediately, and reports their status later.
//
//   POST /webhooks {url, body}  202, with the URL of its status
//   GET /webhooks/:id           the status

import { once } from 'node:events'
import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { json, Kafka, KafkaError, string } from 'klamm'
import { z } from 'zod'
import { stopSignal } from './stop-signal.ts'
import { createTopics, Status, topics, Webhook } from './webhooks.ts'

const signal = stopSignal()
const { KAFKA_BROKERS = '127.0.0.1:9092', PORT = '8080' } = process.env
const kafka = new Kafka({ clientId: 'webhook-service', brokers: KAFKA_BROKERS, logger: 'warn' })
await createTopics(kafka)

// An HTTP client will not wait for the default delivery timeout of two minutes.
await using producer = kafka.producer({ key: string(), value: json(), deliveryTimeoutMs: 10_000 })

// Every instance of the service reads all statuses from the beginning: the topic is the database.
const statuses = new Map<string, Status>()
await using reader = kafka.consumer({
  topics: [topics.statuses],
  partitions: 'all',
  fromBeginning: true,
  value: json(Status),
})
const reading = reader.run({
  signal,
  eachMessage: ({ value: status }) => status && statuses.set(status.id, status),
})
await Promise.race([reader.caughtUp(), reading])

const app = new Hono()

app.post('/webhooks', async context => {
  const asked = Webhook.pick({ url: true, body: true }).safeParse(
    await context.req.json().catch(() => undefined),
  )
  if (!asked.success) return context.json({ error: z.prettifyError(asked.error) }, 400)
  const id = crypto.randomUUID()
  const status: Status = { id, state: 'waiting', attempts: 0 }
  // Write the status first, so that a worker's update comes after it.
  await producer.send({ topic: topics.statuses, messages: [{ key: id, value: status }] })
  statuses.set(id, status)
  await producer.send({ topic: topics.due, messages: [{ key: id, value: { id, ...asked.data } }] })
  return context.json(status, 202, { Location: `/webhooks/${id}` })
})

app.get('/webhooks/:id', context => {
  const status = statuses.get(context.req.param('id'))
  return status === undefined ? context.notFound() : context.json(status)
})

app.onError((error, context) => {
  if (KafkaError.is(error)) {
    // Any other error means that the cluster was unavailable, so the client should retry.
    const status = error.code === 'MESSAGE_TOO_LARGE' ? 413 : 503
    return context.json({ error: error.message }, status)
  }
  console.error(error)
  return context.json({ error: 'internal error' }, 500)
})

const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(PORT) }, address => {
  console.log(`service: http://127.0.0.1:${address.port}/webhooks`)
})
try {
  await reading
} finally {
  server.close()
  await once(server, 'close')
}
