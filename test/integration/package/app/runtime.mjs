// An ES module application. It prints, as JSON, what the package did on this version of Node.

import { mkdtempSync } from 'node:fs'
import { createRequire } from 'node:module'
import { changes, snapshot } from './globals.mjs'
import { scenario } from './scenario.cjs'

const require = createRequire(import.meta.url)
const entries = Object.keys(require('klamm/package.json').exports)
  .filter(path => !path.includes('.', 1))
  .map(path => `klamm${path.slice(1)}`)

snapshot()
const before = snapshot()
const klamm = await import('klamm')
const differing = []
for (const entry of entries) {
  const imported = await import(entry)
  const required = Object.entries(require(entry))
  if (required.some(([name, value]) => imported[name] !== value)) differing.push(entry)
}
const jobInThread = await runJobInThread()
const [inline, worker] = await Promise.all([
  scenario(klamm, { mode: 'inline', dataDirectory: mkdtempSync('data-') }, 'zstd'),
  scenario(klamm, { mode: 'worker', dataDirectory: mkdtempSync('data-') }, 'lz4'),
])
const closedInLoop = await closeInLoop()
const simulated = await nodeInSimulation()
await concurrentTransactions()
const changed = changes(before, snapshot())
console.log(
  JSON.stringify({ inline, worker, differing, closedInLoop, simulated, jobInThread, changed }),
)

/** The cluster closes the queue and its worker, whose threads must not keep the process alive. */
async function runJobInThread() {
  const config = {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  }
  const cluster = await klamm.startCluster({ zones: 1, mode: 'inline', logLevel: 'silent', config })
  await cluster.ready()
  const queue = await cluster.client().queue('numbers')
  const isPiscinaPreloaded = Object.keys(require.cache).some(path => path.includes('piscina'))
  queue.worker(new URL('./job.mjs', import.meta.url))
  const run = async data => (await queue.add('double', data)).waitUntilFinished()
  const result = await run(21)
  const error = await run(0).catch(({ message }) => message.split('failed: ')[1])
  await cluster.close()
  return { isPiscinaPreloaded, result, error }
}

/** Enough requests wait on one abort signal to exceed the usual limit of ten listeners. */
async function concurrentTransactions() {
  const { startTestCluster } = await import('klamm/testing')
  const cluster = await startTestCluster({ topics: { orders: {} } })
  const commit = (_, i) => {
    const producer = cluster.client().producer({ transactionalId: `t${i}` })
    return producer.transaction(tx => tx.send({ topic: 'orders', messages: [{ value: 'a' }] }))
  }
  await Promise.all(Array.from({ length: 20 }, commit))
  await cluster.metrics()
  await cluster.close()
}

/** In virtual time, how many whole seconds `close` takes when the loop body calls it. */
async function closeInLoop() {
  const { simulate } = await import('klamm/simulation')
  let seconds
  await simulate({ seeds: 1, brokers: 1, faults: [] }, async simulation => {
    const kafka = simulation.client()
    await kafka.producer().send({ topic: 'orders', messages: [{ value: 'a' }] })
    const consumer = kafka.consumer({ groupId: 'g', topics: ['orders'], fromBeginning: true })
    for await (const _ of consumer.messages()) {
      const startMs = simulation.clock.monotonicMs()
      await consumer.close()
      seconds = Math.floor((simulation.clock.monotonicMs() - startMs) / 1000)
    }
  })
  return seconds
}

/** The virtual seconds that Node's timers take in a simulation, and the error for real I/O. */
async function nodeInSimulation() {
  const { simulate } = await import('klamm/simulation')
  const timers = await import('node:timers/promises')
  const { readdir } = await import('node:fs/promises')
  let seconds
  const error = await simulate({ seeds: 1, brokers: 1, faults: [] }, async () => {
    const startMs = Date.now()
    await new Promise(resolve => setTimeout(resolve, 20_000))
    await timers.setTimeout(10_000)
    seconds = (Date.now() - startMs) / 1000
    await readdir('.')
  }).catch(({ message }) => message)
  return [seconds, error.includes('file I/O outside real()')]
}
