// The dependencies of the services: PostgreSQL, and a payment API that stores its charges there.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import pg from 'pg'
import { startPostgres } from '../outbox/postgres.ts'

export interface Shop extends AsyncDisposable {
  readonly db: pg.Pool
  readonly urls: Readonly<Record<'DATABASE_URL' | 'JDBC_URL' | 'PAYMENTS_URL', string>>
}

export const password = 'open-sesame'

export async function startShop(programs: string): Promise<Shop> {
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
    DATABASE_URL: url.replace('@', `:${password}@`),
    JDBC_URL: `jdbc:postgresql://${new URL(url).host}/postgres?user=test&password=${password}`,
    PAYMENTS_URL: `http://127.0.0.1:${(payments.address() as AddressInfo).port}`,
  }
  const owned = stack.move()
  return { db, urls, [Symbol.asyncDispose]: () => owned.disposeAsync() }
}
