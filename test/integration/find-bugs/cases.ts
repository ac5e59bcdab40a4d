// Services with one ordinary bug each, and the `act` and `check` that their authors would write.

import assert from 'node:assert/strict'
import { Queue } from 'bullmq'
import { klammBackend } from 'klamm/bullmq'
import type { FindBugsOptions, TestCluster } from 'klamm/testing'
import { commandOf } from './launch.ts'
import type { Shop } from './shop.ts'

type Step = (id: string, cluster: TestCluster, shop: Shop) => Promise<void>

interface Case {
  readonly client: string
  /** Default: one record in `orders`. */
  readonly act?: Step
  /** Default: exactly one charge. */
  readonly check?: Step
  /** Default: `DATABASE_URL`. */
  readonly needs?: readonly (keyof Shop['urls'])[]
  readonly instances?: number
  readonly ready?: string
}

function order(id: string, cluster: TestCluster): Promise<void> {
  return cluster.seed({ orders: { messages: [id] } })
}

async function postOrder(id: string, _: TestCluster, { servicePort }: Shop): Promise<void> {
  const { status } = await fetch(`http://127.0.0.1:${servicePort}/${id}`, { method: 'POST' })
  assert.equal(status, 200)
}

async function addJob(id: string, cluster: TestCluster): Promise<void> {
  await using queue = await cluster.client().queue('billing', { create: false })
  await queue.add('charge', id)
}

async function addBullmqJob(id: string, cluster: TestCluster): Promise<void> {
  const queue = new Queue('billing', { connection: {} }, klammBackend(cluster.client()))
  await queue.add('charge', id, { attempts: 5, backoff: 60_000 })
  await queue.close()
}

async function isChargedOnce(id: string, _: TestCluster, { db }: Shop): Promise<void> {
  assert.equal((await db.query('SELECT 1 FROM charges WHERE id = $1', [id])).rowCount, 1)
}

async function receipts(id: string, cluster: TestCluster): Promise<number> {
  await using consumer = cluster.client().consumer({
    topics: ['receipts'],
    partitions: 'all',
    fromBeginning: true,
    isolationLevel: 'read_committed',
  })
  let count = 0
  const eachMessage = ({ value }: { value: unknown }): void => {
    if (`${value}` === id) count += 1
  }
  await Promise.race([consumer.run({ eachMessage }), consumer.caughtUp()])
  return count
}

async function hasReceipt(id: string, cluster: TestCluster): Promise<void> {
  assert.ok((await receipts(id, cluster)) > 0, 'no receipt')
}

async function hasOneReceipt(id: string, cluster: TestCluster): Promise<void> {
  assert.equal(await receipts(id, cluster), 1)
}

async function isPaid(id: string, _: TestCluster, { db }: Shop): Promise<void> {
  const { rows } = await db.query('SELECT status FROM orders WHERE id = $1', [id])
  assert.equal(rows[0]?.status, 'paid')
}

/** By the service's file. */
export const cases: Readonly<Record<string, Case>> = {
  'double-charge.ts': { client: 'KafkaJS' },
  'check-then-insert.ts': { client: 'KafkaJS', instances: 2 },
  'auto_commit.py': { client: 'Python' },
  'DualWrite.java': { client: 'Java', needs: ['JDBC_URL'], check: hasReceipt },
  'random-key.ts': { client: 'BullMQ', needs: ['DATABASE_URL', 'PAYMENTS_URL'], act: addBullmqJob },
  'swallowed-error.ts': { client: 'defineQueue', act: addJob },
  'nest-missing-await.ts': { client: 'NestJS' },
  'early-outbox.ts': { client: 'KafkaJS', ready: 'listening', act: postOrder, check: hasReceipt },
  'timeout_fallback.py': { client: 'Python', needs: ['DATABASE_URL', 'PAYMENTS_URL'] },
  'OffsetsOutside.java': { client: 'Java', needs: [], check: hasOneReceipt },
  'redis-marker.ts': { client: 'BullMQ', needs: ['DATABASE_URL', 'REDIS_URL'], act: addBullmqJob },
  'stale-status.ts': { client: 'defineQueue', instances: 2, act: addJob, check: isPaid },
}

export async function optionsOf(
  file: string,
  shop: Shop,
  isFixed: boolean,
): Promise<FindBugsOptions> {
  const given = cases[file] ?? assert.fail(`the services are ${Object.keys(cases).join(', ')}`)
  const { act = order, check = isChargedOnce, needs = ['DATABASE_URL'], instances, ready } = given
  return {
    command: await commandOf(file),
    env: { FIXED: isFixed ? '1' : undefined, PORT: `${shop.servicePort}` },
    topics: { orders: {}, receipts: {} },
    dependencies: Object.fromEntries(needs.map(name => [name, shop.urls[name]])),
    instances,
    ready,
    act: (id, cluster) => act(id, cluster, shop),
    check: (id, cluster) => check(id, cluster, shop),
  }
}
