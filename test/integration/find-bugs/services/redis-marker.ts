// A key in Redis marks a job as done before its work.

import { setDefaultBackendFactory, Worker } from 'bullmq'
import { Redis } from 'ioredis'
import { defaultClient } from 'klamm'
import { klammBackend } from 'klamm/bullmq'
import { chargeOnce, db, isFixed } from './common.ts'

setDefaultBackendFactory(klammBackend(await defaultClient()))
const redis = new Redis(`${process.env.REDIS_URL}`)

async function bill({ data }: { data: string }): Promise<void> {
  if (isFixed ? await redis.get(data) : !(await redis.set(data, 'done', 'NX'))) return
  await db.query(chargeOnce, [data])
  if (isFixed) await redis.set(data, 'done')
}

new Worker('billing', bill, { connection: {} }).on('error', console.error)
