// Measurements that Kafka's tools do not offer, taken with Klamm's client for every system.

import { once } from 'node:events'
import { connect } from 'node:net'
import { Kafka } from '@klamm/client'
import type { Measurement } from './metrics.ts'
import type { RunningCluster } from './systems/running.ts'

const partitions = 12

/** Creating or deleting thousands of partitions is slow beside a producer at full speed. */
export const patiently = { timeoutMs: 180_000 }

/** Resolves when every partition has a leader. */
export async function createTopic(
  { bootstrapServers }: RunningCluster,
  topic: string,
  numPartitions: number,
  kafka = new Kafka({ brokers: bootstrapServers }),
): Promise<void> {
  await using admin = kafka.admin()
  const replicationFactor = bootstrapServers.length
  await admin.createTopics({ topics: [{ topic, numPartitions, replicationFactor }] }, patiently)
}

/** Resolves with the seconds from the start until the first record is acknowledged. */
export async function firstRecord(cluster: RunningCluster): Promise<number> {
  const { bootstrapServers, tool } = cluster
  // Short backoffs, so that the brokers are measured and not the client.
  const retry = { initialMs: 10, maxMs: 20 }
  const kafka = new Kafka({ brokers: bootstrapServers, clientId: 'start', retry })
  await using producer = kafka.producer()
  for (;;) {
    try {
      if (tool === undefined) {
        for (const address of bootstrapServers) await knock(address)
        await createTopic(cluster, 'start', 1, kafka)
        await producer.send({ topic: 'start', messages: [{ value: 'first' }] })
      } else await tool.firstRecord(bootstrapServers)
      return (performance.now() - cluster.startedMs) / 1_000
    } catch (error) {
      cluster.check()
      if (performance.now() - cluster.startedMs > 120_000) throw error
      await pause(10)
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
export async function latency(cluster: RunningCluster): Promise<Measurement> {
  const [perSecond, seconds, warmUpSeconds] = [200, 20, 5]
  const topic = 'latency'
  await createTopic(cluster, topic, partitions)
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, clientId: topic })
  const timesMs: number[] = []
  const consumer = kafka.consumer({ groupId: topic, topics: [topic], fromBeginning: true })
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
    await pause(1)
  }
  await Promise.all(sends)
  while (timesMs.length < sends.length) await pause(10)
  await consumer.close()
  await running
  const sorted = timesMs.slice(perSecond * warmUpSeconds).sort((a, b) => a - b)
  const at = (share: number): number => sorted[Math.floor(share * sorted.length)] ?? Number.NaN
  return { 'p50 ms': at(0.5), 'p99 ms': at(0.99), 'p99.9 ms': at(0.999) }
}

/** The longest time that any partition has no acknowledgement after a broker stops. */
export async function failOver(
  cluster: RunningCluster,
  signal: 'SIGKILL' | 'SIGTERM',
): Promise<Measurement> {
  const topic = 'fail-over'
  await createTopic(cluster, topic, partitions)
  await using producer = new Kafka({ brokers: cluster.bootstrapServers }).producer()
  const ackedMs = new Array<number>(partitions).fill(performance.now())
  let gapMs = 0
  let endMs = Number.POSITIVE_INFINITY
  const loops = ackedMs.map(async (_, partition) => {
    while (performance.now() < endMs) {
      await producer.send({ topic, messages: [{ value: 'x', partition }] })
      const nowMs = performance.now()
      gapMs = Math.max(gapMs, nowMs - (ackedMs[partition] ?? nowMs))
      ackedMs[partition] = nowMs
      await pause(5)
    }
  })
  await pause(3_000)
  gapMs = 0
  cluster.end(cluster.bootstrapServers.at(-1) ?? '', signal)
  // Longer than any system's failure detection. Each loop ends with an acknowledgement.
  endMs = performance.now() + 15_000
  await Promise.all(loops)
  return { 'gap ms': gapMs }
}

export function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
