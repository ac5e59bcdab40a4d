// Measurements that Kafka's tools do not offer, taken with Klamm's client for every system.

import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { nodeClock } from '@klamm/base/node'
import { type LoadSettings, runLoad, Totals } from '@klamm/cli/bench'
import { Kafka } from '@klamm/client'
import type { Measurement } from './metrics.ts'
import { untilQuiet } from './quiet.ts'
import type { Session } from './session.ts'
import type { RunningCluster } from './systems/running.ts'

const partitions = 12
const allPartitions = Array.from({ length: partitions }, (_, partition) => partition)

/** Creates the topic unless it exists. Resolves when every partition has a leader. */
export async function createTopic(
  { bootstrapServers, clientOptions }: RunningCluster,
  topic: string,
  configs: Readonly<Record<string, number>> = {},
  numPartitions = partitions,
): Promise<void> {
  await using admin = new Kafka(clientOptions).admin()
  const replicationFactor = bootstrapServers.length
  const topics = [{ topic, numPartitions, replicationFactor, configs }]
  await admin.createTopics({ topics, ifNotExists: true })
}

/** Resolves with the seconds from the start until the first record is acknowledged. */
export async function firstRecord(cluster: RunningCluster): Promise<number> {
  const { bootstrapServers, tool } = cluster
  // Short backoffs, so that the brokers are measured and not the client.
  const retry = { initialMs: 10, maxMs: 20 }
  const kafka = new Kafka({ ...cluster.clientOptions, clientId: 'start', retry })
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
      if (performance.now() - cluster.startedMs > 300_000) throw error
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

/** The load of `klamm bench latency --rate 200`. */
export async function latency(session: Session): Promise<Measurement> {
  return (await atFixedRate(session, 'latency', {})).latencies
}

/** Keyed records on 100 partitions, each of which three consumer groups read. */
export async function threeGroups(session: Session): Promise<Measurement> {
  const { latencies, cpuPercent } = await atFixedRate(session, 'groups', {
    partitions: Array.from({ length: 100 }, (_, partition) => partition),
    groupIds: ['first', 'second', 'third'],
    keys: 10_000,
    recordBytes: 500,
    compression: 'lz4',
    rate: 2_000,
    maxInFlight: 100_000,
    warmUpMs: 15 * session.timing.stepMs,
  })
  return { ...latencies, 'CPU % of a core': cpuPercent }
}

async function atFixedRate(
  { cluster, timing }: Session,
  topic: string,
  changes: Partial<LoadSettings>,
): Promise<{ latencies: Measurement; cpuPercent: number }> {
  await createTopic(cluster, topic, {}, changes.partitions?.length)
  await untilQuiet(timing)
  const totals = new Totals(1)
  const settings: LoadSettings = {
    workload: 'latency',
    name: topic,
    partitions: allPartitions,
    id: topic,
    recordBytes: 1_024,
    rate: 200,
    maxInFlight: 1_000,
    // At this rate, the JVM takes longer to see the calls after which it compiles a method.
    warmUpMs: 2 * timing.loadWarmUpSteps * timing.stepMs,
    durationMs: 5 * timing.stepMs,
    timeoutMs: 60_000,
    acks: 'all',
    compression: 'none',
    ...changes,
  }
  /** The brokers' CPU seconds at the end of each phase. */
  const cpu = { 'warm-up': 0, measured: 0, drain: 0 }
  await runLoad(settings, {
    kafka: new Kafka(cluster.clientOptions),
    clock: nodeClock,
    signal: cluster.signal,
    ready: async () => {},
    onInterval: interval => {
      cpu[interval.phase] = cluster.cpuSeconds
      totals.add(interval)
    },
  })
  const { latencyMs, errors, seconds } = totals.result()
  if (latencyMs === undefined || errors.length > 0) {
    throw new Error(`not all records arrived: ${JSON.stringify(errors)}`)
  }
  return {
    latencies: { 'p50 ms': latencyMs.p50, 'p99 ms': latencyMs.p99 },
    cpuPercent: (100 * (cpu.measured - cpu['warm-up'])) / seconds,
  }
}

/** The longest time that any partition has no acknowledgement after a broker stops. */
export async function failOver(
  { cluster, timing }: Session,
  signal: Parameters<RunningCluster['endLast']>[0],
): Promise<Measurement> {
  const topic = 'fail-over'
  await createTopic(cluster, topic)
  await using producer = new Kafka(cluster.clientOptions).producer()
  const send = (partition: number) =>
    producer.send({ topic, messages: [{ value: 'x', partition }] })
  await Promise.all(allPartitions.map(send))
  let [gapMs, isDone] = [0, false]
  const sending = allPartitions.map(async partition => {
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
    await Promise.all(allPartitions.map(send))
    await sleep(timing.stepMs / 4)
  }
  const stopped = stopping().finally(() => {
    isDone = true
  })
  await Promise.all([stopped, ...sending])
  return { 'gap ms': gapMs }
}
