// A service of which several processes run on one host, under node:cluster or PM2. Each adds and
// works on jobs, and appends what it does to the file in EVENTS.

import { appendFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker } from 'klamm'

const record = (event, fields) => {
  appendFileSync(process.env.EVENTS, `${JSON.stringify({ event, pid: process.pid, ...fields })}\n`)
}
const log = (fields, message) => record('log', { message, fields })
const logger = { messageFirst: false, level: 'info', debug: log, info: log, warn: log, error: log }

const broker = await startBroker({ ...JSON.parse(process.env.OPTIONS), logger })
const server = createServer()
broker.closeOnSignal({
  before: () => server.close(),
  after: () => record('closed'),
  leave: process.env.LEAVE === 'true',
})
await broker.ready()
const queue = await broker.client().queue('jobs', { partitions: 1 })
const worker = queue.worker(
  async ({ data }) => {
    record('begun', { job: data.job })
    await sleep(data.ms)
    record('done', { job: data.job })
  },
  { concurrency: 5 },
)
await worker.waitUntilReady()

server.on('request', async (request, response) => {
  const { job, ms = 0 } = Object.fromEntries(new URL(request.url, 'http://host').searchParams)
  if (job !== undefined) await queue.add('job', { job, ms: Number(ms) })
  const state = job ?? { ...(await broker.health()), metrics: await broker.metrics() }
  response.end(JSON.stringify(state))
})
server.listen({ port: 0, host: '127.0.0.1', exclusive: process.env.OWN_PORT === 'true' }, () => {
  record('serving', { port: server.address().port, id: broker.id, clusterId: broker.clusterId })
  process.send?.('ready')
})
