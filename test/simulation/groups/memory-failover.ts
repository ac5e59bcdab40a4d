// Clients fill the group coordinators of three brokers, and then one broker fails (RES-3). The
// random load stays far below the memory budget.

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { memoryLimits, minMemoryBytes } from '../../../packages/broker/src/config/memory-limits.ts'
import { offsetBytes } from '../../../packages/broker/src/coordinator/group/core/group-bytes.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

const limitMs = 120_000
const topic = 'orders'
const partitionCount = 4
const metadata = 'm'.repeat(4_000)
const memory = { totalBytes: minMemoryBytes, heapBytes: 0 }

/** Rejects with a Violation if the offsets that were accepted would not fit into one broker. */
export async function runMemoryFailover(
  seed: number,
): Promise<{ accepted: number; refused: number }> {
  const world = new SimWorld({ seed })
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work, limitMs)
  const config = new Map([['offsets.topic.num.partitions', '6']])
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config, memory })
  for (const id of cluster.brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const brokers = cluster.brokerIds.map(id => `broker-${id}:9092`)
  const admin = new Kafka({ brokers, env: world.node('client').start() }).admin()
  await settle(
    admin.createTopics({
      topics: [{ topic, numPartitions: partitionCount, replicationFactor: 3 }],
    }),
  )
  const partitions = Array.from({ length: partitionCount }, (_, partition) => ({
    partition,
    offset: 7,
    metadata,
  }))
  const commit = (groupId: string) =>
    settle(admin.setOffsets({ groupId, topic, partitions }).then(() => true, refusal))

  const groupIds = Array.from({ length: 200 }, (_, i) => `group-${i}`)
  const accepted: string[] = []
  for (const groupId of groupIds) if (await commit(groupId)) accepted.push(groupId)
  const bytes = accepted.length * partitionCount * (offsetBytes + 2 * metadata.length)
  const { groups: limitBytes } = memoryLimits(memory)
  demand(
    'RES-3',
    bytes <= limitBytes,
    () => `accepted ${bytes} bytes, of which one broker can hold ${limitBytes}`,
  )

  cluster.crash(1 + (seed % 3), 'process')
  for (const groupId of accepted) {
    demand('RES-3', await commit(groupId), () => `${groupId} cannot commit after the fail-over`)
  }
  await settle(admin.close())
  return { accepted: accepted.length, refused: groupIds.length - accepted.length }
}

function refusal(error: unknown): false {
  if (/INVALID_COMMIT_OFFSET_SIZE/.test(`${error}`)) return false
  throw error
}
