// A consumer with the usual kinds of configuration, which stores each order in an HTTP server.

import { existsSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'

const { BROKER, KAFKA_BROKER, STORE_HOST, STORE_PORT, POLL_MS, LATE_MS } = process.env
const { STARTED_FILE, RESTART_MS = 600_000 } = process.env
const store = `http://${STORE_HOST}:${STORE_PORT}`

if (STARTED_FILE && existsSync(STARTED_FILE)) await setTimeout(Number(RESTART_MS))
if (STARTED_FILE) writeFileSync(STARTED_FILE, '')

const failed: string[] = []

/** It gives up after an error. With LATE_MS, it retries after that time or at the next order. */
async function save(id: string): Promise<void> {
  await retry()
  const { ok } = await fetch(`${store}/orders/${id}`, { method: 'PUT' })
  if (ok || !LATE_MS) return
  failed.push(id)
  void setTimeout(Number(LATE_MS)).then(() => (failed.includes(id) ? retry() : undefined))
}

/** It has its own path, so that no fault of a later run hits it. */
async function retry(): Promise<void> {
  for (const id of failed.splice(0)) await fetch(`${store}/retries/${id}`, { method: 'PUT' })
}

if (process.env.OLD_REQUEST) {
  // The header of an OffsetFetch v0.
  const socket = connect(Number(KAFKA_BROKER?.split(':')[1]), '127.0.0.1')
  socket.on('error', () => {}).end(Buffer.from('0000000a0009000000000001ffff', 'hex'))
}

const kafka = new Kafka({ brokers: [`${BROKER ?? KAFKA_BROKER}`], logLevel: logLevel.ERROR })
const consumer = kafka.consumer({ groupId: 'billing' })
await consumer.subscribe({ topic: 'orders', fromBeginning: !process.env.FROM_END })
await consumer.run({
  autoCommit: !process.env.NO_COMMITS,
  eachMessage: ({ message }) => save(`${message.value}`),
})

for (; POLL_MS; await setTimeout(Number(POLL_MS))) await (await fetch(`${store}/outbox`)).text()
