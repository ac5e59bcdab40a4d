// npm run bench -- rebalances [deploy] [busy]: a rolling deploy of six consumers, and one busy
// partition of 200, on four clients. bench/README.md has the method.

import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { siblingUrl } from '@klamm/base/node'
import { type Cluster, startCluster } from '@klamm/cluster'
import { freePorts } from '../against/systems/running.ts'
import { installClients } from '../clients/install.ts'
import { Peer } from '../clients/peer.ts'
import { type Line, lineOf, saveComparison, tableOf } from '../comparison.ts'
import { thisMachine } from '../report.ts'
import { interleave } from '../rounds.ts'
import type { Task } from './client-main.ts'
import { delayingProxy } from './delaying-proxy.ts'
import { members } from './members.ts'

const { values, positionals: chosen } = parseArgs({
  options: { out: { type: 'string' }, quick: { type: 'boolean', default: false } },
  allowPositionals: true,
})
const names = Object.keys(members)
const topic = 'bench'
const fetchApiKey = 1

async function clusterWith(numPartitions: number, listeners = {}): Promise<Cluster> {
  const config = { 'group.initial.rebalance.delay.ms': 0, ...listeners }
  const cluster = await startCluster({
    mode: 'inline',
    durability: 'memory',
    zones: 1,
    logLevel: 'error',
    config,
  })
  await cluster
    .client()
    .admin()
    .createTopics({ topics: [{ topic, numPartitions }] })
  return cluster
}

function peersIn(stack: DisposableStack): Peer<Task, number[]>[] {
  const entry = siblingUrl('client-main', import.meta.url)
  return names.map(name => stack.adopt(new Peer(entry, [name]), peer => peer.kill('SIGKILL')))
}

/** The groups mostly wait, so all run at the same time on the same messages. */
async function deploy(): Promise<Line[]> {
  await using cluster = await clusterWith(24)
  using stack = new DisposableStack()
  const brokers = [...cluster.bootstrapServers]
  const results = Promise.all(
    peersIn(stack).map((peer, i) => peer.ask({ kind: 'deploy', brokers, topic, groupId: `g${i}` })),
  )
  const producer = cluster.client().producer()
  for (let sequence = 0; !(await Promise.race([results, sleep(200)]));) {
    const nowMs = Date.now()
    const messages = Array.from({ length: 24 }, (_, partition) => {
      return { partition, value: `${sequence++} ${nowMs}` }
    })
    await producer.send({ topic, messages })
  }
  const figures = await results
  return ['longest delay, ms', 'mean delay, ms', 'repeats', 'missing'].map((title, n) =>
    lineOf(
      `deploy: ${title}`,
      'less',
      names.map((name, i) => [name, figures[i]?.slice(n, n + 1) ?? []]),
    ),
  )
}

async function busy(): Promise<Line[]> {
  const port = await freePorts(24_000, 1)
  let firstFetchMs = 0
  const proxyPort = await delayingProxy(port, 40, request => {
    if (request.length > 6 && request.readInt16BE(4) === fetchApiKey) firstFetchMs ||= Date.now()
  })
  const brokers = [`127.0.0.1:${proxyPort}`]
  await using cluster = await clusterWith(200, {
    listeners: `PLAINTEXT://127.0.0.1:${port}`,
    'advertised.listeners': `PLAINTEXT://${brokers}`,
  })
  using stack = new DisposableStack()
  const [count, rounds] = values.quick ? [2_000, 1] : [60_000, 3]
  const messages = Array(count).fill({ partition: 7, value: Buffer.alloc(1_000) })
  await cluster.client().producer({ batchBytes: 16_384 }).send({ topic, messages })
  const turns = await interleave(peersIn(stack), { rounds }, async (peer, round) => {
    firstFetchMs = 0
    const groupId = `g${peer.pid}-${round}`
    const [endMs = 0] = await peer.ask({ kind: 'busy', brokers, topic, count, groupId })
    return count / (endMs - firstFetchMs)
  })
  return [
    lineOf(
      'busy: MB/s',
      'more',
      names.map((name, i) => [name, turns[i] ?? []]),
    ),
  ]
}

if (chosen.some(name => name !== 'deploy' && name !== 'busy')) {
  console.error('unknown load; the loads are deploy, busy')
  process.exit(2)
}
const versions = await installClients()
const lines: Line[] = []
for (const load of [deploy, busy])
  if (chosen.length === 0 || chosen.includes(load.name)) lines.push(...(await load()))
console.log(`${versions.join(', ')}; ${thisMachine()}\n\n${tableOf(lines)}`)
if (values.out !== undefined) saveComparison(values.out, { versions, lines })
process.exit()
