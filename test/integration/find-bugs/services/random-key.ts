// Each attempt of a job makes up its own idempotency key.

import { randomUUID } from 'node:crypto'
import { setDefaultBackendFactory, Worker } from 'bullmq'
import { defaultClient } from 'klamm'
import { klammBackend } from 'klamm/bullmq'
import { db, isFixed } from './common.ts'

setDefaultBackendFactory(klammBackend(await defaultClient()))

async function pay({ data }: { data: string }): Promise<void> {
  const headers = { 'idempotency-key': isFixed ? data : randomUUID() }
  const url = `${process.env.PAYMENTS_URL}/charges/${data}`
  const { ok, status } = await fetch(url, { method: 'POST', headers })
  if (!ok) throw new Error(`status ${status}`)
  await db.query('INSERT INTO handled VALUES ($1) ON CONFLICT DO NOTHING', [data])
}

new Worker('billing', pay, { connection: {} }).on('error', console.error)
