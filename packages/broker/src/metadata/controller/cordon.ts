// Moves load off a broker with a full disk, which can neither accept produced records nor
// replicate. Such a broker is called cordoned: it reports cordoned log directories in its
// heartbeats (KIP-1066). As long as other brokers have free space, a cordoned broker gets no new
// replicas, its leaderships are transferred where possible, and it is removed from every ISR that
// is large enough without it.

import type { PartitionChangeRecord } from '../records/records.ts'
import { changePartition, without } from './partition-change.ts'
import { type ControllerState, ElectionConfigs } from './state.ts'

/**
 * How long a broker must be cordoned (report a full disk) before load is moved off it, in ms.
 * Several brokers may share one disk; the delay gives all of them time to report that it is full,
 * so that no load is moved from one of them to another.
 */
const graceMs = 5_000

/**
 * Moves the broker's leaderships to ISR members with free space, and removes the broker from the
 * ISRs of those partitions. The broker is removed from its other ISRs only once each time its disk
 * fills up. A caught-up replica may rejoin the ISR, so repeating the removal would make it leave
 * and rejoin with every heartbeat.
 */
export function cordonRecords(
  state: ControllerState,
  brokerId: number,
  nowMs: number,
): PartitionChangeRecord[] {
  const { heartbeats, image } = state
  if (!heartbeats.isCordoned(brokerId, nowMs - graceMs)) return []
  const isFirst = heartbeats.markCordonApplied(brokerId)
  const mayLead = (id: number) => image.cluster.isActive(id) && !heartbeats.isCordoned(id)
  const configs = new ElectionConfigs(state)
  const records: PartitionChangeRecord[] = []
  for (const { id, name, partitions } of image.topics.values()) {
    for (const [index, partition] of partitions.entries()) {
      const { leader, isr, replicas } = partition
      if (leader !== brokerId && !(isFirst && isr.includes(brokerId))) continue
      const others = isr.filter(mayLead)
      if (others.length === 0) continue
      const config = configs.of(name)
      const suffice = others.length >= Math.min(config.minInsyncReplicas, replicas.length)
      const target = suffice ? { isr: without(isr, brokerId) } : {}
      const context = { election: 'online', config, mayLead } as const
      const record = changePartition(id, index, partition, target, context)
      if (record !== undefined) records.push(record)
    }
  }
  return records
}

/** Whether the broker's disk space allows it to take replicas or leaderships. */
export function hasDiskSpace({ heartbeats, image }: ControllerState, brokerId: number): boolean {
  if (!heartbeats.isCordoned(brokerId)) return true
  // This broker has reported a full disk (it is cordoned). Allow it to take replicas and
  // leaderships anyway if every active broker has a full disk.
  return ![...image.cluster.brokers.keys()].some(id => {
    return image.cluster.isActive(id) && !heartbeats.isCordoned(id)
  })
}
