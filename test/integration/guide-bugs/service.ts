// What a program gets in place of its page's first and last lines: PostgreSQL with the methods of
// PGlite, a client, and ways to run until SIGTERM.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { type Consumer, Kafka, KafkaError, type RunOptions } from 'klamm'
import pg from 'pg'

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true })
// A connection that closes also fails its query.
pool.on('error', () => {}).on('connect', client => client.on('error', () => {}))

export const db = {
  query: (text: string, values: unknown[]) => pool.query(text, values),
  /** The search has created the tables. */
  exec: async () => {},
  async transaction(work: (sql: pg.PoolClient) => Promise<void>): Promise<void> {
    const client = await pool.connect()
    try {
      await client.query('BEGIN')
      await work(client)
      await client.query('COMMIT')
      client.release()
    } catch (error) {
      client.release(true)
      throw error
    }
  },
}

/** In place of a `console.log` that stands for a result. */
export const record = (text: string) => db.query('INSERT INTO results VALUES ($1)', [text])

export const kafka = new Kafka({ brokers: `${process.env.KAFKA_BROKERS}` })

export async function runToEnd(consumer: Consumer, options: RunOptions<Buffer, Buffer>) {
  process.once('SIGTERM', () => void consumer.close().catch(() => {}))
  await consumer.run(options)
  await pool.end()
}

/** Closes queues, topics and clients in turn. */
export function closeOnSigterm(...all: { close(): Promise<unknown> }[]): void {
  process.once('SIGTERM', async () => {
    for (const each of all) await each.close()
  })
}

/** Calls `handle` with the body of each request, until SIGTERM. */
export async function serve(handle: (body: string) => Promise<void>): Promise<void> {
  await using server = createServer(async (request, response) => {
    const status = await text(request)
      .then(handle)
      .then(
        () => 200,
        () => 500,
      )
    response.writeHead(status, { connection: 'close' }).end()
  })
  await once(server.listen(Number(process.env.PORT), '127.0.0.1'), 'listening')
  console.log('listening')
  await once(process, 'SIGTERM')
}

/** After a fatal error a producer must be replaced, which a restart does. */
export function exitIfFatal(error: unknown): never {
  if (KafkaError.is(error) && error.fatal) process.exit(1)
  throw error
}
