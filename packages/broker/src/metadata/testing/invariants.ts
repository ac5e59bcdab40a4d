// The invariants that must hold after every controller decision, written independently of the code
// under test. Each check returns a description of the first violation.

import { imageFromSnapshot } from '../image/delta.ts'
import type { MetadataImage } from '../image/image.ts'
import { imageHash } from '../image/image-hash.ts'
import type { PartitionImage } from '../image/partition.ts'
import { noLeader } from '../records/records.ts'
import { batchFromPlain, batchToPlain } from '../records/registry.ts'
import { describePartition } from './describe-image.ts'

/** The topic's min.insync.replicas. Only the topic config is read, not the broker defaults. */
export function minIsrOf(image: MetadataImage, topic: string): number {
  return Number(image.configs.of('topic', topic).get('min.insync.replicas') ?? 1)
}

/** Checks the invariants of a single image. */
export function violationOf(image: MetadataImage, minIsrOf: (topic: string) => number) {
  for (const topic of image.topics.values()) {
    if (image.topics.byName(topic.name) !== topic) return `${topic.name} is not found by name`
    for (const partition of topic.partitions) {
      const minIsr = Math.min(minIsrOf(topic.name), partition.replicas.length)
      const violation = violationOfPartition(image, partition, minIsr)
      if (violation !== undefined) return `${violation}: ${describePartition(partition)}`
    }
  }
  return undefined
}

function violationOfPartition(image: MetadataImage, partition: PartitionImage, minIsr: number) {
  const { replicas, isr, elr, leader, lastKnownElr } = partition
  if (new Set(replicas).size < replicas.length) return 'a broker is in the replica list twice'
  if (new Set(isr).size < isr.length) return 'a broker is in the ISR twice'
  if (!isr.every(id => replicas.includes(id))) return 'the ISR is not a subset of the replicas'
  if (!elr.every(id => replicas.includes(id))) return 'the ELR is not a subset of the replicas'
  if (elr.some(id => isr.includes(id))) return 'a broker is in ISR and ELR'
  if (elr.length > 0 && isr.length >= minIsr) return 'the ELR is not empty at or above min ISR'
  if (leader !== noLeader && !isr.includes(leader)) return 'the leader is not in the ISR'
  if (leader === noLeader && isr.length > 0) return 'an ISR without a leader'
  if (!lastKnownElr.every(id => replicas.includes(id)))
    return 'the last known ELR has a non-replica'
  if (lastKnownElr.some(id => isr.includes(id))) return 'a broker is in ISR and last known ELR'
  if (lastKnownElr.length > 0 && isr.length >= minIsr)
    return 'the last known ELR is not empty at or above min ISR'
  for (const id of isr) {
    if (!image.cluster.isActive(id)) return `broker ${id} is in the ISR and not active`
  }
  if (leader !== noLeader) return undefined
  const eligible = elr.filter(id => image.cluster.isActive(id))
  return eligible.length > 0 ? `no leader, although broker ${eligible[0]} is eligible` : undefined
}

/** Checks the invariants that relate the images before and after one decision. */
export function violationBetween(before: MetadataImage, after: MetadataImage) {
  for (const broker of after.cluster.brokers.values()) {
    const epoch = before.cluster.broker(broker.id)?.epoch ?? -1
    if (broker.epoch < epoch) return `the epoch of broker ${broker.id} decreased`
  }
  if (after.producerIds.nextProducerId < before.producerIds.nextProducerId) {
    return 'the next producer id decreased'
  }
  for (const topic of after.topics.values()) {
    const old = before.topics.byId(topic.id)
    for (const [index, partition] of topic.partitions.entries()) {
      const violation = violationOfChange(old?.partitions[index], partition)
      if (violation === undefined) continue
      return `${violation}: ${topic.name}-${index} ${describePartition(partition)}`
    }
    if ((old?.partitions.length ?? 0) > topic.partitions.length) return 'a topic lost partitions'
  }
  return undefined
}

function violationOfChange(before: PartitionImage | undefined, after: PartitionImage) {
  if (before === undefined || before === after) return undefined
  // An unchanged partition can be two distinct objects if the images were built separately.
  if (describePartition(before) === describePartition(after)) return undefined
  if (after.partitionEpoch !== before.partitionEpoch + 1)
    return 'the partition epoch did not increase by 1'
  const raise = after.leaderEpoch - before.leaderEpoch
  if (raise !== 0 && raise !== 1) return 'the leader epoch decreased or skipped a value'
  if (after.leader !== before.leader && raise !== 1)
    return 'the leader changed without an epoch bump'
  const isUnclean =
    after.leaderRecoveryState === 'recovering' && before.leaderRecoveryState === 'recovered'
  const knew = [...before.isr, ...before.elr]
  if (after.leader !== noLeader && raise === 1 && !knew.includes(after.leader)) {
    // A replica that completes a reassignment by joining the ISR may be elected in the same change.
    const completes = before.removingReplicas.length > 0 && after.removingReplicas.length === 0
    const isKnown = isUnclean || completes || before.leaderRecoveryState === 'recovering'
    if (!isKnown) return 'a leader from outside the ISR and ELR is not marked as recovering'
  }
  return after.elr.every(id => knew.includes(id))
    ? undefined
    : 'the ELR gained a broker that was in neither ISR nor ELR'
}

/** Checks that replaying the log and restoring a snapshot both reproduce `image`. */
export function violationOfCopies(image: MetadataImage, replayed: MetadataImage) {
  const hash = imageHash(image)
  if (imageHash(replayed) !== hash) return 'replaying the log produces a different image'
  const plain = JSON.parse(JSON.stringify(batchToPlain(image.toRecords())))
  const restored = imageFromSnapshot(batchFromPlain(plain), image.position)
  return imageHash(restored) === hash
    ? undefined
    : 'restoring the snapshot produces a different image'
}
