// Replica assignment for new partitions: automatic placement, or validation of a manual assignment.

import type { Random } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import { dataBrokerIds } from '../autopilot/requests.ts'
import { avoidedLeaders } from '../image/demotions.ts'
import { electionConfig } from '../image/effective-config.ts'
import { type ExistingReplicas, placeReplicas } from '../placement/placement.ts'
import type { PartitionRecord, TopicId } from '../records/records.ts'
import { hasDiskSpace } from './cordon.ts'
import { type ControllerState, layersOf, refused } from './state.ts'
import type { ItemResult } from './types.ts'

/** The replicas of each new partition, or an error. */
export type Assignment =
  | { readonly kind: 'assigned'; readonly replicas: readonly (readonly number[])[] }
  | { readonly kind: 'refused'; readonly result: ItemResult }

export interface AssignmentRequest {
  readonly partitionCount: number
  readonly replicationFactor: number
  /** Replicas of the topic's existing partitions. */
  readonly existing: ExistingReplicas
}

/** Places the replicas automatically; with the autopilot, on its data brokers. */
export function automaticAssignment(
  state: ControllerState,
  wanted: AssignmentRequest,
  random: Random,
): Assignment {
  const { cluster } = state.image
  const data = dataBrokerIds(state)
  const brokers = (data ?? cluster.sortedIds()).flatMap(id => {
    const broker = cluster.broker(id)
    if (broker === undefined) return []
    return [{ id, zone: broker.zone, fenced: !cluster.isActive(id) || !hasDiskSpace(state, id) }]
  })
  const placement = placeReplicas({ ...wanted, brokers }, random)
  if (placement.kind === 'placed') return { kind: 'assigned', replicas: placement.replicas }
  const times = `${wanted.replicationFactor} time(s)`
  const hasStandbys = brokers.length < Math.min(wanted.replicationFactor, cluster.brokers.size)
  const reason = hasStandbys
    ? `only ${brokers.length} broker(s) store data; see klamm.autopilot.data.brokers.`
    : placement.reason
  const message = `Unable to replicate the partition ${times}: ${reason}`
  return { kind: 'refused', result: refused('INVALID_REPLICATION_FACTOR', message) }
}

/** Validates a manual assignment. Every list must have `replicationFactor` entries. */
export function validateManualAssignment(
  state: ControllerState,
  replicas: readonly (readonly number[])[],
  replicationFactor: number | undefined,
): Assignment {
  const { cluster } = state.image
  const expected = replicationFactor ?? replicas[0]?.length
  for (const ids of replicas) {
    if (ids.length === 0) return invalid('Each partition must be assigned at least one replica.')
    if (ids.length !== expected) {
      return invalid(`Each partition must be assigned ${expected} replicas, got ${ids.length}.`)
    }
    if (new Set(ids).size < ids.length) return invalid(`Replicas must be distinct, got ${ids}.`)
    const unknown = ids.find(id => cluster.broker(id) === undefined)
    if (unknown !== undefined) return invalid(`Broker ${unknown} is not registered.`)
    if (!ids.some(id => cluster.isActive(id))) {
      return invalid(`All assigned brokers (${ids}) are fenced or in controlled shutdown.`)
    }
  }
  return { kind: 'assigned', replicas }
}

/**
 * Builds the metadata record that creates a partition. The replicas on active brokers form the
 * initial ISR, and the first of them that is not among `avoidedLeaders` becomes the leader.
 *
 * Suppose that this ISR is smaller than min.insync.replicas. Then no message can be committed, so
 * even an empty replica outside the ISR is not missing any committed data. Such replicas are listed
 * in `lastKnownElr` as fallback leaders, in case the leader loses its disk
 * (docs/internals/design/replication.md#elections-after-crashes).
 */
export function newPartition(
  state: ControllerState,
  topic: { readonly id: TopicId; readonly configs: ReadonlyMap<string, string> },
  partitionIndex: number,
  replicas: readonly number[],
): PartitionRecord {
  const isr = replicas.filter(id => state.image.cluster.isActive(id))
  const { minInsyncReplicas } = electionConfig(topic.configs, layersOf(state))
  const avoided = avoidedLeaders(state.image)
  const mayCommit = isr.length >= minInsyncReplicas
  return {
    kind: 'partition',
    topicId: topic.id,
    partitionIndex,
    replicas,
    isr,
    elr: [],
    lastKnownElr: mayCommit ? [] : replicas.filter(id => !isr.includes(id)),
    addingReplicas: [],
    removingReplicas: [],
    leader: isr.find(id => !avoided.includes(id)) ?? isr[0] ?? -1,
    leaderRecoveryState: 'recovered',
    leaderEpoch: 0,
    partitionEpoch: 0,
  }
}

function invalid(message: string): Assignment {
  const error: ErrorName = 'INVALID_REPLICA_ASSIGNMENT'
  return { kind: 'refused', result: refused(error, message) }
}
