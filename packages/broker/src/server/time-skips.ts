// Lets a test cluster skip time. Only the wall clock jumps, so no heartbeat or request times out.
// This file tells what must be awaited before a jump, and ends the locks that do not outlive it.

import { KafkaError } from '@klamm/protocol'
import { type PendingWork, pendingWork } from '../jobs/rules/pending-work.ts'
import type { StoreReplica } from '../jobs/store-replica.ts'
import type { Partition } from '../partition/partition.ts'
import type { BrokerComponents } from './broker-components.ts'

/** The work of a replica of a job store or a schedule topic. */
export interface ReplicaWork {
  readonly topic: string
  readonly partition: number
  /** Undefined unless this broker leads the partition and has loaded it. */
  readonly work: PendingWork | undefined
}

type Parts = Pick<BrokerComponents, 'jobStores' | 'schedules' | 'sharePartitions'>

export function replicaWork({ jobStores, schedules }: Parts): ReplicaWork[] {
  const all = [
    ...[...jobStores.replicas()].map(each => described(each.partition, storeWork(each))),
    ...[...schedules.replicas()].map(each => described(each.partition, each.pendingWork())),
  ]
  jobStores.trimCache()
  return all
}

/**
 * Call after the wall clock has jumped by `ms`. Locks that were renewed since the monotonic time
 * `renewedSinceMs` keep their whole duration.
 */
export function timeSkipped(parts: Parts, ms: number, renewedSinceMs: number): void {
  parts.jobStores.timeSkipped(ms)
  parts.schedules.timeSkipped()
  parts.sharePartitions.timeSkipped(ms, renewedSinceMs)
}

function storeWork({ leading }: StoreReplica): PendingWork | undefined {
  if (leading?.leader.isReady !== true) return undefined
  try {
    const work = leading.leader.view(pendingWork)
    if (!leading.leader.hasNews) return work
    return { ...work, underWay: [...work.underWay, 'produced records have not become jobs'] }
  } catch (error) {
    // The leader has reported the failure of its table already.
    if (error instanceof KafkaError) return undefined
    throw error
  }
}

function described(replica: Partition, work: PendingWork | undefined): ReplicaWork {
  const { topicName: topic, partitionIndex: partition, highWatermark, log } = replica
  if (work === undefined || highWatermark >= log.logEndOffset) return { topic, partition, work }
  const underWay = [...work.underWay, `offset ${highWatermark} is not replicated`]
  return { topic, partition, work: { ...work, underWay } }
}
