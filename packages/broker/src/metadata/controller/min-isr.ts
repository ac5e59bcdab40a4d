// Updates the eligible leader replicas (ELR) when min.insync.replicas changes. Once the value is
// lowered, a leader can immediately commit records that the ELR members do not have, so the Raft
// entry that changes the config must also clear the ELR.

import { imageAfter } from '../image/delta.ts'
import type { ConfigRecord, PartitionChangeRecord } from '../records/records.ts'
import { changePartition } from './partition-change.ts'
import { type ControllerState, ElectionConfigs } from './state.ts'

/** The partition changes to append in the same Raft entry as `records`. */
export function recordsAfterMinIsrChange(
  state: ControllerState,
  records: readonly ConfigRecord[],
): PartitionChangeRecord[] {
  const isAffected = records.some(record => record.name === 'min.insync.replicas')
  if (!isAffected) return []
  const image = imageAfter(state.image, records, state.image.position)
  const configs = new ElectionConfigs({ ...state, image })
  const changes: PartitionChangeRecord[] = []
  for (const topic of image.topics.values()) {
    topic.partitions.forEach((partition, index) => {
      if (partition.elr.length === 0 && partition.lastKnownElr.length === 0) return
      const config = configs.of(topic.name)
      const mayLead = (id: number) => image.cluster.isActive(id)
      const context = { election: 'online', config, mayLead } as const
      const record = changePartition(topic.id, index, partition, {}, context)
      if (record !== undefined) changes.push(record)
    })
  }
  return changes
}
