// The HTTP service: accepts webhooks, responds immediately, and reports their status later.
//
//   POST /webhooks {url, body}  202, with the URL of its status
//   GET /webhooks/:id           the status

import { once } from 'node:events'
import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { KafkaError } from 'klamm'
import { z } from 'zod'
import { stopSignal } from './stop-signal.ts'
import { Webhook, webhooks } from './webhooks.ts'

const stopped = once(stopSignal(), 'abort')
// Otherwise the first request would wait until the queue is created.
await webhooks.open()
const app = new Hono()

app.post('/webhooks', async context => {
  const webhook = Webhook.safeParse(await context.req.json().catch(() => undefined))
  if (!webhook.success) return context.json({ error: z.prettifyError(webhook.error) }, 400)
  const { id } = await webhooks.add('post', webhook.data)
  return context.json({ id }, 202, { Location: `/webhooks/${id}` })
})

app.get('/webhooks/:id', async context => {
  return context.json(await webhooks.getJobStatus(context.req.param('id')))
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

const port = Number(process.env.PORT ?? 8080)
const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port }, address => {
  console.log(`service: http://127.0.0.1:${address.port}/webhooks`)
})
await stopped
await once(server.close(), 'close')
await webhooks.close()
