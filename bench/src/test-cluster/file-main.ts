// Stands for one test file: gives each of its tests a seeded cluster in one way, and prints the
// median costs as JSON.
//
//   node file-main.ts CHECKOUT new|copy|reset TESTS

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as testing from '../../../packages/testing/src/test-cluster/index.ts'
import { medianOf } from '../report.ts'

/** All in ms. */
export interface Costs {
  /** Until the cluster is ready and seeded. A reset includes the end of the old brokers. */
  readonly start: number
  readonly startCpu: number
  /** The start, a send and a read of the seeded topic, and closing the cluster if it is new. */
  readonly test: number
}

const [checkout = '', way = '', tests = ''] = process.argv.slice(2)
const entry = pathToFileURL(join(checkout, 'packages/testing/src/test-cluster/index.ts'))
const { startTestCluster } = (await import(entry.href)) as typeof testing

const messages = Array.from({ length: 100 }, (_, i) => ({ key: `${i}`, value: `order ${i}` }))
const topics = { orders: { numPartitions: 3, messages }, payments: { numPartitions: 3 } }

// Loads the code, which every way must do once.
await using first = await startTestCluster({ topics })
if (way !== 'reset' && way !== 'copy') await first.close()
const from = way === 'copy' ? await first.snapshot() : undefined
if (from !== undefined) await first.close()

async function start(): Promise<testing.TestCluster> {
  if (way !== 'reset') return await startTestCluster(from === undefined ? { topics } : { from })
  await first.reset()
  return first
}

async function runTest(): Promise<Costs> {
  const [startMs, startCpu] = [performance.now(), process.cpuUsage()]
  const cluster = await start()
  const [readyMs, { user, system }] = [performance.now(), process.cpuUsage(startCpu)]
  const producer = cluster.client().producer()
  await producer.send({ topic: 'orders', messages: [{ value: 'new' }] })
  await producer.close()
  await cluster.waitForRecords('orders', { count: messages.length + 1, timeoutMs: 60_000 })
  if (cluster !== first) await cluster.close()
  const test = performance.now() - startMs
  return { start: readyMs - startMs, startCpu: (user + system) / 1_000, test }
}

const all: Costs[] = []
while (all.length < Number(tests)) all.push(await runTest())
const median = (key: keyof Costs): number => medianOf(all.map(costs => costs[key]))
const costs: Costs = { start: median('start'), startCpu: median('startCpu'), test: median('test') }
console.log(JSON.stringify(costs))
