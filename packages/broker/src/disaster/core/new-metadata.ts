// The metadata with which a survivor starts a new quorum: it is the only replica of everything, and
// no broker is registered. The lost members may have issued numbers that the survivor never saw, so
// every counter jumps beyond their reach (REC-3).

import { recoveryGapConfig } from '@klamm/protocol/cluster-health'
import { replicaConfigs, withLostPartitions } from '@klamm/protocol/replica-health'
import { storedAutopilot, storedRecords } from '../../metadata/autopilot/stored.ts'
import { recoveredRecord, recoveryTermJump } from '../../metadata/image/recovered.ts'
import {
  assignBrokerId,
  type ConfigRecord,
  imageFromSnapshot,
  type LogPosition,
  type MetadataImage,
  type MetadataRecord,
  noLeader,
  type PartitionRecord,
  type TopicImage,
} from '../../metadata/index.ts'
import type { Survivor } from './survivor.ts'
import { tierRecords } from './tiers.ts'

/**
 * Terms and epochs are 32-bit numbers, so their jump allows for two thousand recoveries. A broker
 * epoch is an index of the metadata log.
 */
export const jumps = {
  term: recoveryTermJump,
  logIndex: 1_000_000_000,
  epoch: 1_000_000,
  producerId: 1_000_000_000,
  brokerId: 1_000,
} as const

/** `term` is the survivor's current Raft term. `backedUp` is as for `tierRecords`. */
export function newMetadata(
  survivor: Survivor,
  term: number,
  backedUp?: MetadataImage,
  gapText?: string,
): MetadataImage {
  const { image, brokerId } = survivor.disk
  const position: LogPosition = {
    offset: image.position.offset + jumps.logIndex,
    epoch: term + jumps.term,
  }
  const kept = image.toRecords().flatMap((record): MetadataRecord[] => {
    if (record.kind === 'registerBroker' || record.kind === 'producerIds') return []
    return [record.kind === 'partition' ? onlyOn(brokerId, record) : record]
  })
  const nextProducerId = image.producerIds.nextProducerId + jumps.producerId
  return imageFromSnapshot(
    [
      ...kept,
      ...[...image.topics.values()].flatMap(topic => topicConfigs(survivor, topic)),
      ...tierRecords(survivor, backedUp),
      ...brokerIdRecords(image, brokerId),
      ...autopilotRecords(image, brokerId),
      recoveredRecord,
      ...gapRecords(image, gapText),
      { kind: 'producerIds', brokerId, brokerEpoch: position.offset, nextProducerId },
    ],
    position,
  )
}

/** The most characters that are kept of the gaps of successive recoveries. */
const maxGapLength = 4_000

/** A gap of an earlier recovery stays until it is accepted too. */
function gapRecords({ configs }: MetadataImage, text: string | undefined): ConfigRecord[] {
  if (text === undefined) return []
  const earlier = configs.of('broker', '').get(recoveryGapConfig)
  const value = earlier ? `${text} Before that: ${earlier}`.slice(0, maxGapLength) : text
  return [{ ...recoveredRecord, resourceName: '', name: recoveryGapConfig, value }]
}

/** Reserves the id `jumps.brokerId` beyond the next one, and with it all lower ids. */
function brokerIdRecords(image: MetadataImage, brokerId: number): readonly MetadataRecord[] {
  const next = assignBrokerId(image, [brokerId]).reply
  return assignBrokerId(image, [next + jumps.brokerId]).records
}

export function hasAutopilot(image: MetadataImage): boolean {
  return storedAutopilot(image).roles !== undefined
}

/** The survivor stores data, even if it stood by, and the cluster waits for no other broker. */
function autopilotRecords(image: MetadataImage, brokerId: number): ConfigRecord[] {
  const roles = { data: [brokerId], standby: [], leaving: [], needed: [], away: [], awaited: 0 }
  return hasAutopilot(image) ? storedRecords(image, { roles, blocked: undefined }) : []
}

/** The broker is eligible, so it is elected when it has registered. */
function onlyOn(brokerId: number, partition: PartitionRecord): PartitionRecord {
  return {
    ...partition,
    replicas: [brokerId],
    isr: [],
    elr: [brokerId],
    lastKnownElr: [],
    addingReplicas: [],
    removingReplicas: [],
    leader: noLeader,
    leaderRecoveryState: 'recovered',
    leaderEpoch: partition.leaderEpoch + jumps.epoch,
    partitionEpoch: partition.partitionEpoch + jumps.epoch,
  }
}

/** Marks the partitions that may lack records, and remembers how many replicas the topic had. */
function topicConfigs(survivor: Survivor, topic: TopicImage): ConfigRecord[] {
  const own = survivor.disk.image.configs.of('topic', topic.name)
  const values = new Map<string, string>()
  const lost = [...topic.partitions.keys()].filter(index => survivor.isIncomplete(topic, index))
  if (lost.length > 0) values.set(replicaConfigs.lost, withLostPartitions('', lost))
  const count = topic.partitions.reduce(
    (most, each) => Math.max(most, each.replicas.length - each.removingReplicas.length),
    0,
  )
  if (count > 1 && !hasAutopilot(survivor.disk.image) && !own.has(replicaConfigs.expected)) {
    values.set(replicaConfigs.expected, `${count}`)
  }
  return [...values].map(([name, value]) => {
    return { kind: 'config', resourceType: 'topic', resourceName: topic.name, name, value }
  })
}
