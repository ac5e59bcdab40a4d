// A self-contained guest book: the cluster that stores it runs inside the service.
//
//   GET /         the guest book, for a browser
//   POST /entries {name, text}
//   GET /entries  all entries, then new ones as they come (server-sent events)

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { streamSSE } from 'hono/streaming'
import { json, KafkaError, startCluster } from 'klamm'
import { z } from 'zod'

const Entry = z.object({ name: z.string().min(1).max(50), text: z.string().min(1).max(1_000) })

const { DATA = './data', PORT = '8080' } = process.env
const stop = new AbortController()
process.on('SIGINT', () => stop.abort())
process.on('SIGTERM', () => stop.abort())

// Three brokers in worker threads, each with a replica of all data. An entry is acknowledged when
// all in-sync replicas have flushed it.
await using cluster = await startCluster({ dataDirectory: DATA })
await cluster.ready()

// An in-process client, which needs no sockets.
const kafka = cluster.client({ clientId: 'guest-book' })
const topic = 'entries'
await using admin = kafka.admin()
// Unlimited retention; the default is a week.
const configs = { 'retention.ms': -1 }
await admin.createTopics({ topics: [{ topic, numPartitions: 1, configs }], ifNotExists: true })
await using producer = kafka.producer({ value: json(Entry) })
// Each reader streams until the service stops.
const readers = cluster.client({ clientId: 'guest-book-reader', signal: stop.signal })

const app = new Hono()
const page = readFileSync(new URL('page.html', import.meta.url), 'utf8')

app.get('/', context => context.html(page))

app.post('/entries', async context => {
  const entry = Entry.safeParse(await context.req.json().catch(() => undefined))
  if (!entry.success) return context.json({ error: z.prettifyError(entry.error) }, 400)
  const [stored] = await producer.send({ topic, messages: [{ value: entry.data }] })
  return context.json({ id: stored?.offset }, 201)
})

app.get('/entries', context =>
  streamSSE(context, async stream => {
    await using reader = readers.consumer({
      partitions: [{ topic, partition: 0 }],
      fromBeginning: true,
      value: json(Entry),
    })
    stream.onAbort(() => reader.close())
    // A reconnecting browser sends the id of its last entry, which is that entry's offset.
    const last = context.req.header('Last-Event-ID')
    if (last !== undefined) reader.seek({ topic, partition: 0, offset: Number(last) + 1 })
    for await (const { offset, value } of reader.messages()) {
      await stream.writeSSE({ id: `${offset}`, data: JSON.stringify(value) })
    }
  }),
)

app.onError((error, context) => {
  if (KafkaError.is(error)) return context.json({ error: error.message }, 503)
  console.error(error)
  return context.json({ error: 'internal error' }, 500)
})

const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(PORT) }, address => {
  console.log(`guest book: http://127.0.0.1:${address.port}`)
})
await once(stop.signal, 'abort')
server.close()
await once(server, 'close')
