// Measures committed transactions per second and commit latency with Kafka's Java producer.

import { fileURLToPath } from 'node:url'
import { createTopic } from './client.ts'
import type { Measurement } from './metrics.ts'
import type { Session } from './session.ts'
import { kafkaTool } from './systems/kafka.ts'

const program = fileURLToPath(new URL('../../peers/TransactionLoad.java', import.meta.url))

/** The numbers of producers that are measured, in this order, after a warm-up with the first. */
const producerCounts = [16, 1] as const
const measuredSteps = 3

/** One client process runs all phases, so that the rows of a cluster share the warm-up. */
const runs = new WeakMap<Session, Promise<string>>()

export async function transactions(session: Session, producers: 1 | 16): Promise<Measurement> {
  const run = runs.get(session) ?? runPhases(session)
  runs.set(session, run)
  const lines = (await run).trim().split('\n')
  const line = lines[1 + producerCounts.indexOf(producers)] ?? ''
  const [perSecond, p50, p99] = line.split(' ').map(Number)
  if (perSecond === undefined || p50 === undefined || p99 === undefined) {
    throw new Error(`no transactions were measured: ${lines.join('\n')}`)
  }
  return { 'transactions/s': perSecond, 'p50 ms': p50, 'p99 ms': p99 }
}

async function runPhases({ cluster, timing }: Session): Promise<string> {
  const topic = 'transactions'
  await createTopic(cluster, topic)
  const phase = (producers: number, steps: number): string =>
    `${producers}:${Math.ceil((steps * timing.stepMs) / 1_000)}`
  const specs = [
    phase(producerCounts[0], timing.minWarmUpSteps),
    ...producerCounts.map(producers => phase(producers, measuredSteps)),
  ]
  return kafkaTool(program, [cluster.bootstrapServers.join(','), topic, ...specs], cluster.signal)
}
