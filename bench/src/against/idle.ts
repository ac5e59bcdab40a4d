// What nobody uses should cost nothing: how much of its speed a producer keeps beside many idle
// partitions or connections.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Kafka } from '@klamm/client'
import { spreadOf } from '../numbers.ts'
import { createTopic, patiently, pause } from './client.ts'
import type { Measurement, MetricName } from './metrics.ts'
import type { RunningCluster } from './systems/running.ts'
import { type ProduceOptions, SteadyProducer } from './throughput.ts'

/** Has something idle begin; resolves with what ends it. */
type Idle = (cluster: RunningCluster) => Promise<() => Promise<void>>

const [idlePartitions, idleConnections] = [2_000, 1_000]

/**
 * While one producer goes on, it is there and not, in turns, for so long each time: as long as a
 * follower with nothing to copy waits, so that its next request is within every turn.
 */
const turnMs = 3_000
/** Turns differ by more than what is looked for, so there are as many as fit into this time. */
const [allTurnsMs, leastTurns] = [150_000, 4]
/** By then most of the code of the producer is compiled. */
const warmUpMs = 10_000
/** What has just come or gone is not idle yet: brokers still work on it. */
const settleMs = 2_000

/** Each is compared with what was measured just before and just after. */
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
 * A page cache that only grows costs more at times than what is looked for. Kafka frees the room
 * minutes later and Klamm at once, so here a system is compared with itself alone.
 */
async function deleteRecords(cluster: RunningCluster, topic: string, count: number): Promise<void> {
  await using admin = new Kafka({ brokers: cluster.bootstrapServers }).admin()
  const all = Array.from({ length: count }, (_, partition) => ({ partition, offset: -1 }))
  await admin.deleteTopicRecords({ topic, partitions: all }, patiently)
}

export async function partitions(cluster: RunningCluster): Promise<() => Promise<void>> {
  // Some systems take their time to forget a name.
  const topic = `idle-${process.hrtime.bigint()}`
  await createTopic(cluster, topic, idlePartitions)
  return async () => {
    await using admin = new Kafka({ brokers: cluster.bootstrapServers }).admin()
    await admin.deleteTopics({ topics: [topic] }, patiently)
  }
}

/** Each has asked once: brokers close connections that never do. */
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
