// Services with one ordinary bug each, and the `act` and `check` that their authors would write.

import assert from 'node:assert/strict'
import { Queue } from 'bullmq'
import { klammBackend } from 'klamm/bullmq'
import type { FindBugsOptions, TestCluster } from 'klamm/testing'
import { commandOf } from './launch.ts'
import type { Shop } from './shop.ts'

interface Case {
  readonly client: string
  /** Default: one record in `orders`. */
  readonly act?: FindBugsOptions['act']
  /** Default: exactly one charge. */
  readonly check?: (id: string, cluster: TestCluster, shop: Shop) => Promise<unknown>
  /** Default: `DATABASE_URL`. */
  readonly needs?: readonly (keyof Shop['urls'])[]
  readonly instances?: number
}

function order(id: string, cluster: TestCluster): Promise<void> {
  return cluster.seed({ orders: { messages: [id] } })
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

/** By the service's file. */
export const cases: Readonly<Record<string, Case>> = {
  'double-charge.ts': { client: 'KafkaJS' },
  'check-then-insert.ts': { client: 'KafkaJS', instances: 2 },
  'auto_commit.py': { client: 'Python' },
  'DualWrite.java': { client: 'Java', needs: ['JDBC_URL'], check: hasReceipt },
  'random-key.ts': { client: 'BullMQ', needs: ['DATABASE_URL', 'PAYMENTS_URL'], act: addBullmqJob },
  'swallowed-error.ts': { client: 'defineQueue', act: addJob },
}

export async function optionsOf(
  file: string,
  shop: Shop,
  isFixed: boolean,
): Promise<FindBugsOptions> {
  const given = cases[file] ?? assert.fail(`the services are ${Object.keys(cases).join(', ')}`)
  const { act = order, check = isChargedOnce, needs = ['DATABASE_URL'], instances } = given
  return {
    command: await commandOf(file),
    env: isFixed ? { FIXED: '1' } : {},
    topics: { orders: {}, receipts: {} },
    dependencies: Object.fromEntries(needs.map(name => [name, shop.urls[name]])),
    instances,
    act,
    check: (id, cluster) => check(id, cluster, shop),
  }
}
