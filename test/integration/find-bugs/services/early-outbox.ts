// An HTTP API with an outbox, whose poller marks a row as sent before it sends it.

import { createServer } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { db, isFixed, kafka } from './common.ts'

const producer = kafka.producer()
await producer.connect()

createServer((request, response) => {
  const id = request.url?.slice(1)
  db.query("INSERT INTO orders VALUES ($1, 'unsent') ON CONFLICT DO NOTHING", [id]).then(
    () => response.end(),
    () => response.writeHead(500).end(),
  )
}).listen(Number(process.env.PORT), '127.0.0.1', () => console.log('listening'))

async function publish(): Promise<void> {
  for (const { id } of (await db.query("SELECT id FROM orders WHERE status = 'unsent'")).rows) {
    const mark = () => db.query("UPDATE orders SET status = 'sent' WHERE id = $1", [id])
    if (!isFixed) await mark()
    await producer.send({ topic: 'receipts', messages: [{ value: id }] })
    if (isFixed) await mark()
  }
}

for (; ; await setTimeout(250)) await publish().catch(console.error)
