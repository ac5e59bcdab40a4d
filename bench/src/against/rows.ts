// What is compared: one row per kind of load.

import { failOver, latency, pause } from './client.ts'
import { connections, partitions, speedBeside } from './idle.ts'
import type { Measurement } from './metrics.ts'
import type { RunningCluster } from './systems/running.ts'
import type { Shape, System } from './systems/system.ts'
import { catchUp, latencyAlone, type ProduceOptions, produce, tail } from './throughput.ts'

export interface Row {
  readonly name: string
  readonly shape: Shape
  /** On a cluster of its own, with no other beside it: it would disturb, or be disturbed. */
  readonly isAlone?: boolean
  /** Undefined: more than producing, which takes a client that speaks Kafka's protocol. */
  readonly load?: ProduceOptions
  /** `startSeconds`: from the start of its processes to its first record. */
  measure(cluster: RunningCluster, startSeconds: number): Promise<Measurement>
}

const three: Shape = { brokers: 3, durability: 'os' }
const one: Shape = { brokers: 1, durability: 'os' }
const flushed: Shape = { brokers: 3, durability: 'fsync' }

const usual: ProduceOptions = { recordBytes: 1_024, partitions: 12, acks: 'all', megabytes: 200 }

export const rows: readonly Row[] = [
  {
    name: 'start',
    shape: three,
    isAlone: true,
    measure: async (_, startSeconds) => ({ 'start s': startSeconds }),
  },
  { name: 'idle', shape: three, measure: idle },
  produceRow('produce-100', three, { recordBytes: 100, megabytes: 100 }),
  produceRow('produce-1k', three, {}),
  produceRow('produce-10k', three, { recordBytes: 10_240 }),
  produceRow('produce-1k-prepared', three, { isPrepared: true }),
  produceRow('produce-1k-acks1', three, { acks: '1' }),
  produceRow('produce-1k-partitions1', three, { partitions: 1 }),
  produceRow('produce-1k-partitions200', three, { partitions: 200 }),
  produceRow('produce-1k-brokers1', one, {}),
  produceRow('produce-1k-fsync', flushed, { megabytes: 100 }),
  { name: 'consume-1k', shape: three, measure: cluster => catchUp(cluster, usual) },
  { name: 'tail-1k', shape: three, measure: cluster => tail(cluster, usual) },
  { name: 'latency', shape: three, measure: latency },
  { name: 'latency-alone', shape: three, measure: latencyAlone },
  {
    name: 'idle-connections',
    shape: three,
    measure: cluster => speedBeside(connections, cluster, usual),
  },
  {
    name: 'idle-partitions',
    shape: three,
    isAlone: true,
    measure: cluster => speedBeside(partitions, cluster, usual),
  },
  {
    name: 'kill',
    shape: three,
    isAlone: true,
    measure: cluster => failOver(cluster, 'SIGKILL'),
  },
  {
    name: 'stop',
    shape: three,
    isAlone: true,
    measure: cluster => failOver(cluster, 'SIGTERM'),
  },
]

function produceRow(name: string, shape: Shape, options: Partial<ProduceOptions>): Row {
  const load = { ...usual, ...options }
  return { name, shape, load, measure: cluster => produce(cluster, load) }
}

/** Why the row is not measured on that system; undefined: it is. */
export function refusal({ tool }: System, { name, shape, load }: Row): string | undefined {
  if (tool === undefined || name === 'start' || name === 'idle') return undefined
  if (load === undefined) return "it does not speak Kafka's protocol"
  if (load.isPrepared === true) return "that is an option of Kafka's tool"
  return tool.refusal(shape, load)
}

/** Comes before anything else is done with the cluster. */
async function idle(cluster: RunningCluster, startSeconds: number): Promise<Measurement> {
  // Runtimes take ten seconds or more to see that nobody needs the memory of the start any more.
  await pause(Math.max(0, cluster.startedMs + 1_000 * startSeconds + 30_000 - performance.now()))
  return { 'MB idle': cluster.memoryMb }
}
