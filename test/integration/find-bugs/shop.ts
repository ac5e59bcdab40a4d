// The dependencies of the services: Redis, PostgreSQL, and a payment API that writes to it.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { spawn } from '@klamm/base/fixture'
import pg from 'pg'
import { freePorts } from '../free-ports.ts'
import { startPostgres } from '../outbox/postgres.ts'

export interface Shop extends AsyncDisposable {
  readonly db: pg.Pool
  readonly urls: Readonly<
    Record<'DATABASE_URL' | 'JDBC_URL' | 'PAYMENTS_URL' | 'REDIS_URL', string>
  >
  /** For a service that has an API. */
  readonly servicePort: number
}

export const password = 'open-sesame'

async function startRedis(stack: AsyncDisposableStack): Promise<string> {
  const port = await freePorts(1)
  const flags = ['--bind', '127.0.0.1', '--port', `${port}`, '--save', '']
  const server = stack.use(spawn('redis-server', [...flags, '--requirepass', password]))
  for await (const text of server.stdout.iterator({ destroyOnReturn: false }))
    if (`${text}`.includes('Ready to accept')) return `redis://:${password}@127.0.0.1:${port}`
  throw new Error('Redis did not start')
}

export async function startShop(programs: string, { hasRedis = false } = {}): Promise<Shop> {
  await using stack = new AsyncDisposableStack()
  const { url } = stack.use(await startPostgres(programs))
  const db = stack.adopt(new pg.Pool({ connectionString: url }), pool => pool.end())
  // The server may stop before a connection has closed.
  db.on('error', () => {})
  await db.query(`CREATE TABLE charges (id text, key text UNIQUE);
    CREATE TABLE handled (id text PRIMARY KEY);
    CREATE TABLE orders (id text PRIMARY KEY, status text)`)
  const payments = createServer((request, response) => {
    const values = [request.url?.split('/').at(-1), request.headers['idempotency-key']]
    db.query('INSERT INTO charges VALUES ($1, $2) ON CONFLICT DO NOTHING', values).then(
      () => response.end(),
      () => response.destroy(),
    )
  })
  await once(stack.use(payments).listen(0, '127.0.0.1'), 'listening')
  const urls = {
    REDIS_URL: hasRedis ? await startRedis(stack) : '',
    DATABASE_URL: url.replace('@', `:${password}@`),
    JDBC_URL: `jdbc:postgresql://${new URL(url).host}/postgres?user=test&password=${password}`,
    PAYMENTS_URL: `http://127.0.0.1:${(payments.address() as AddressInfo).port}`,
  }
  const servicePort = await freePorts(1)
  const owned = stack.move()
  return { db, urls, servicePort, [Symbol.asyncDispose]: () => owned.disposeAsync() }
}
