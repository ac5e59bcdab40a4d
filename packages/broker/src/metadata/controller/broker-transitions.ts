// Partition changes that result from brokers being fenced, unfenced, restarted or removed.

import type { PartitionImage } from '../image/partition.ts'
import { noLeader, type PartitionChangeRecord } from '../records/records.ts'
import { epochBumpRecord } from './alter-partition.ts'
import { changePartition, type PartitionTarget } from './partition-change.ts'
import { type ControllerState, ElectionConfigs } from './state.ts'

export interface BrokerTransitions {
  /** The brokers that are removed from every ISR and stop leading their partitions. */
  readonly leaving: ReadonlySet<number>
  /**
   * A broker that this change unfences. It may be elected leader, although the metadata image still
   * shows it as fenced.
   */
  readonly joining?: number
  /**
   * A broker that may have lost data in an unclean shutdown. It must also be listed in `leaving`.
   * It is removed from the eligible leader replicas (ELR) of every partition.
   */
  readonly lost?: number
  /** A broker that has lost all its data. It must also be listed in `leaving`. */
  readonly emptied?: number
}

/** Returns the change records for all affected partitions, in the order of the metadata image. */
export function partitionChangesFor(
  state: ControllerState,
  moves: BrokerTransitions,
): PartitionChangeRecord[] {
  const { cluster, topics } = state.image
  const configs = new ElectionConfigs(state)
  const mayLead = (id: number) =>
    !moves.leaving.has(id) && (id === moves.joining || cluster.isActive(id))
  const records: PartitionChangeRecord[] = []
  for (const topic of topics.values()) {
    for (let index = 0; index < topic.partitions.length; index++) {
      const partition = topic.partitions[index]
      if (partition === undefined || !isAffected(partition, moves)) continue
      const config = configs.of(topic.name)
      const election = config.uncleanLeaderElection ? 'unclean' : 'online'
      const target = targetOf(partition, moves)
      const context = { election, config, mayLead } as const
      const record = changePartition(topic.id, index, partition, target, context)
      if (record !== undefined) records.push(record)
    }
  }
  return records
}

/**
 * Starts a new leader epoch in each partition that the broker leads, so that followers truncate
 * what they had received but the leader had not flushed.
 */
export function renewedLeaderships(
  { image }: ControllerState,
  brokerId: number,
): PartitionChangeRecord[] {
  const records: PartitionChangeRecord[] = []
  for (const { id: topicId, partitions } of image.topics.values()) {
    for (const [partitionIndex, { leader }] of partitions.entries()) {
      if (leader !== brokerId) continue
      records.push({ ...epochBumpRecord(topicId, partitionIndex), leader })
    }
  }
  return records
}

function isAffected(partition: PartitionImage, moves: BrokerTransitions): boolean {
  if (moves.joining !== undefined && partition.leader === noLeader) return true
  for (const id of moves.leaving) if (partition.isr.includes(id)) return true
  return (
    (moves.lost !== undefined && partition.elr.includes(moves.lost)) ||
    (moves.emptied !== undefined && partition.lastKnownElr.includes(moves.emptied))
  )
}

function targetOf(partition: PartitionImage, moves: BrokerTransitions): PartitionTarget {
  const { lost, emptied } = moves
  return {
    isr: partition.isr.filter(id => !moves.leaving.has(id)),
    ...(lost === undefined ? {} : { lost }),
    ...(emptied === undefined ? {} : { emptied }),
  }
}
