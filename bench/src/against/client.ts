// Measurements that Kafka's tools do not offer, taken with Klamm's client for every system.

import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from '@klamm/client'
import type { Measurement } from './metrics.ts'
import { untilQuiet } from './quiet.ts'
import type { Session } from './session.ts'
import type { RunningCluster } from './systems/running.ts'

const partitions = 12

/** Creates the topic unless it exists. Resolves when every partition has a leader. */
export async function createTopic(
  { bootstrapServers }: RunningCluster,
  topic: string,
  configs: Readonly<Record<string, number>> = {},
): Promise<void> {
  await using admin = new Kafka({ brokers: bootstrapServers }).admin()
  const replicationFactor = bootstrapServers.length
  const topics = [{ topic, numPartitions: partitions, replicationFactor, configs }]
  await admin.createTopics({ topics, ifNotExists: true })
}

/** Resolves with the seconds from the start until the first record is acknowledged. */
export async function firstRecord(cluster: RunningCluster): Promise<number> {
  const { bootstrapServers, tool } = cluster
  // Short backoffs, so that the brokers are measured and not the client.
  const retry = { initialMs: 10, maxMs: 20 }
  const kafka = new Kafka({ brokers: bootstrapServers, clientId: 'start', retry })
  await using admin = kafka.admin()
  await using producer = kafka.producer()
  const topics = [{ topic: 'start', numPartitions: 1, replicationFactor: bootstrapServers.length }]
  for (;;) {
    try {
      if (tool === undefined) {
        for (const address of bootstrapServers) await knock(address)
        await admin.createTopics({ topics, ifNotExists: true })
        await producer.send({ topic: 'start', messages: [{ value: 'first' }] })
      } else await tool.firstRecord(bootstrapServers)
      return (performance.now() - cluster.startedMs) / 1_000
    } catch (error) {
      cluster.check()
      if (performance.now() - cluster.startedMs > 120_000) throw error
      await sleep(10)
    }
  }
}

/** Rejects until a broker listens. A retrying client would take CPU time from the brokers. */
async function knock(address: string): Promise<void> {
  const [host, port] = address.split(':')
  const socket = connect(Number(port), host)
  await once(socket, 'connect')
  socket.destroy()
}

/** Latency from `send` to a consumer's handler, at a low rate. */
export async function latency({ cluster, timing }: Session): Promise<Measurement> {
  const [perSecond, seconds, warmUpSeconds] = [
    200,
    (3 * timing.stepMs) / 1_000,
    timing.stepMs / 1_000,
  ]
  const topic = 'latency'
  await createTopic(cluster, topic)
  await untilQuiet(timing)
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId: topic })
  const timesMs: number[] = []
  const consumer = kafka.consumer({ topics: [topic], partitions: 'all', fromBeginning: true })
  const running = consumer.run({
    eachMessage: ({ value }) => {
      timesMs.push(performance.now() - Number(value?.subarray(0, 20)))
    },
  })
  await consumer.joined()
  await using producer = kafka.producer()
  const filler = ' '.repeat(1_000)
  const sends: Promise<unknown>[] = []
  const startMs = performance.now()
  for (let sent = 0; sent < perSecond * seconds; ) {
    const due = ((performance.now() - startMs) / 1_000) * perSecond
    for (; sent < due; sent++) {
      const value = `${performance.now()}`.padEnd(20) + filler
      sends.push(producer.send({ topic, messages: [{ value, partition: sent % partitions }] }))
    }
    await sleep(1)
  }
  await Promise.all(sends)
  while (timesMs.length < sends.length) await sleep(10)
  await consumer.close()
  await running
  const sorted = timesMs.slice(perSecond * warmUpSeconds).sort((a, b) => a - b)
  const at = (share: number): number => sorted[Math.floor(share * sorted.length)] ?? Number.NaN
  return { 'p50 ms': at(0.5), 'p99 ms': at(0.99) }
}

/** The longest time that any partition has no acknowledgement after a broker stops. */
export async function failOver(
  { cluster, timing }: Session,
  signal: 'SIGKILL' | 'SIGTERM',
): Promise<Measurement> {
  const topic = 'fail-over'
  await createTopic(cluster, topic)
  await using producer = new Kafka({ brokers: cluster.bootstrapServers }).producer()
  const send = (partition: number) =>
    producer.send({ topic, messages: [{ value: 'x', partition }] })
  const all = Array.from({ length: partitions }, (_, partition) => partition)
  await Promise.all(all.map(send))
  let [gapMs, isDone] = [0, false]
  const sending = all.map(async partition => {
    for (let ackedMs = performance.now(); !isDone; await sleep(5)) {
      await send(partition)
      gapMs = Math.max(gapMs, performance.now() - ackedMs)
      ackedMs = performance.now()
    }
  })
  const stopping = async (): Promise<void> => {
    await sleep(timing.stepMs / 2)
    gapMs = 0
    await cluster.endLast(signal)
    // Continue until every partition has recovered, and a little longer.
    await Promise.all(all.map(send))
    await sleep(timing.stepMs / 4)
  }
  const stopped = stopping().finally(() => {
    isDone = true
  })
  await Promise.all([stopped, ...sending])
  return { 'gap ms': gapMs }
}
