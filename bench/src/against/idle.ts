// What nobody uses should cost nothing: how much of its speed a producer keeps beside many idle
// partitions or connections.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Kafka } from '@klamm/client'
import { spreadOf } from '../numbers.ts'
import { createTopic, patiently, pause } from './client.ts'
import type { Measurement } from './metrics.ts'
import type { RunningCluster } from './systems/running.ts'
import { type ProduceOptions, SteadyProducer } from './throughput.ts'

/** Has something idle begin; resolves with what ends it. */
type Idle = (cluster: RunningCluster) => Promise<() => Promise<void>>

const [idlePartitions, idleConnections] = [2_000, 1_000]

/** While one producer goes on, so often it is idle and not, in turns, for so long each time. */
const [turns, turnMs] = [3, 4_000]
/** By then the code of the producer is compiled, on both sides. */
const warmUpMs = 6_000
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
  await producer.speed(warmUpMs)
  const alone = [await producer.speed(turnMs)]
  const beside: Measurement[] = []
  for (let turn = 0; turn < turns; turn++) {
    const end = await begin(cluster)
    await pause(settleMs)
    beside.push(await producer.speed(turnMs))
    await end()
    await pause(settleMs)
    alone.push(await producer.speed(turnMs))
  }
  const kept = beside.map((measured, turn) => {
    const [before, after] = alone.slice(turn, turn + 2)
    return (200 * speedOf(measured)) / (speedOf(before) + speedOf(after))
  })
  const cpuSeconds = beside.map(measured => measured['CPU s/GB'] ?? Number.NaN)
  return {
    'MB/s': spreadOf(beside.map(speedOf)).median,
    '% of speed': spreadOf(kept).median,
    'CPU s/GB': spreadOf(cpuSeconds).median,
  }
}

function speedOf(measured: Measurement | undefined): number {
  return measured?.['MB/s'] ?? Number.NaN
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
