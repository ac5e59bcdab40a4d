// Measures how much throughput a producer keeps beside many idle partitions or connections.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Kafka } from '@klamm/client'
import { spreadOf } from '../numbers.ts'
import { createTopic, patiently, pause } from './client.ts'
import type { Measurement, MetricName } from './metrics.ts'
import type { RunningCluster } from './systems/running.ts'
import { type ProduceOptions, SteadyProducer } from './throughput.ts'

/** Adds the idle load; resolves with a function that removes it. */
type Idle = (cluster: RunningCluster) => Promise<() => Promise<void>>

const [idlePartitions, idleConnections] = [2_000, 1_000]

/**
 * The idle load is added and removed at this interval while one producer runs. It equals an idle
 * follower's fetch wait, so that every interval contains one of its requests.
 */
const turnMs = 3_000
/**
 * The noise between intervals exceeds the effect, so as many as fit into this time are measured.
 */
const [allTurnsMs, leastTurns] = [150_000, 4]
/** By then most of the producer's code is compiled. */
const warmUpMs = 10_000
/** Brokers still work on partitions and connections that were just added or removed. */
const settleMs = 2_000

/** Each interval is compared with the ones just before and after it. */
export async function speedBeside(
  begin: Idle,
  cluster: RunningCluster,
  options: ProduceOptions,
): Promise<Measurement> {
  const topic = `steady-${process.hrtime.bigint()}`
  await createTopic(cluster, topic, options.partitions)
  await using producer = new SteadyProducer(cluster, topic, options)
  const turn = async (): Promise<Measurement> => {
    await deleteRecords(cluster, topic, options.partitions)
    await pause(settleMs)
    return producer.speed(turnMs)
  }
  await producer.speed(warmUpMs)
  const alone = [await turn()]
  const beside: Measurement[] = []
  const endMs = performance.now() + allTurnsMs
  while (beside.length < leastTurns || performance.now() < endMs) {
    const end = await begin(cluster)
    beside.push(await turn())
    await end()
    alone.push(await turn())
  }
  const percentOf = (metric: MetricName): number => {
    const of = (measured: Measurement | undefined): number => measured?.[metric] ?? Number.NaN
    const shares = beside.map((its, i) => (200 * of(its)) / (of(alone[i]) + of(alone[i + 1])))
    return spreadOf(shares).median
  }
  return { '% of speed': percentOf('MB/s'), '% of CPU per GB': percentOf('CPU s/GB') }
}

/**
 * A growing page cache can cost more than the measured effect. Kafka frees deleted data minutes
 * later and Klamm immediately, so each system is compared only with itself.
 */
async function deleteRecords(cluster: RunningCluster, topic: string, count: number): Promise<void> {
  await using admin = new Kafka({ brokers: cluster.bootstrapServers }).admin()
  const all = Array.from({ length: count }, (_, partition) => ({ partition, offset: -1 }))
  await admin.deleteTopicRecords({ topic, partitions: all }, patiently)
}

export async function partitions(cluster: RunningCluster): Promise<() => Promise<void>> {
  // Some systems reject the name of a recently deleted topic.
  const topic = `idle-${process.hrtime.bigint()}`
  await createTopic(cluster, topic, idlePartitions)
  return async () => {
    await using admin = new Kafka({ brokers: cluster.bootstrapServers }).admin()
    await admin.deleteTopics({ topics: [topic] }, patiently)
  }
}

/** Each connection sends one request, because brokers close connections that never do. */
export async function connections({
  bootstrapServers,
}: RunningCluster): Promise<() => Promise<void>> {
  const sockets: Socket[] = []
  for (let i = 0; i < idleConnections; i++) {
    const [host, port] = bootstrapServers[i % bootstrapServers.length]?.split(':') ?? []
    const socket = connect(Number(port), host)
    sockets.push(socket)
    socket.write(apiVersionsRequest)
    await once(socket, 'data')
  }
  return async () => {
    for (const socket of sockets) socket.destroy()
  }
}

/** Length; key 18, version 0, correlation id 1, no client id. */
const apiVersionsRequest = Buffer.from('0000000a' + '00120000' + '00000001' + 'ffff', 'hex')
