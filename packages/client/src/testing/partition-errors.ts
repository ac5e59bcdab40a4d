// The errors and leader hints that a fake broker returns for partitions that it does not lead.

import { errorCodes } from '@klamm/protocol'
import type { RequestContext } from './fake-cluster.ts'
import type { FakePartition, FakeTopic } from './fake-state.ts'

/** Host and port of a broker of the fake cluster. */
export function endpointOf(brokerId: number): { host: string; port: number } {
  return { host: `broker-${brokerId}`, port: 9092 }
}

/** The error code that this broker returns for a partition, or 0 if there is no error. */
export function errorOf(
  topic: FakeTopic | undefined,
  partition: FakePartition | undefined,
  context: RequestContext,
  isById: boolean,
  leaderEpoch = -1,
): number {
  if (topic === undefined && isById) return errorCodes.UNKNOWN_TOPIC_ID
  if (partition === undefined) return errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  if (partition.leaderId !== context.brokerId) return errorCodes.NOT_LEADER_OR_FOLLOWER
  if (leaderEpoch === -1 || leaderEpoch === partition.leaderEpoch) return 0
  return leaderEpoch < partition.leaderEpoch
    ? errorCodes.FENCED_LEADER_EPOCH
    : errorCodes.UNKNOWN_LEADER_EPOCH
}

const noLeader = { leaderId: -1, leaderEpoch: -1 }

export function hintOf(errorCode: number, partition: FakePartition | undefined) {
  const isMoved =
    errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER || errorCode === errorCodes.FENCED_LEADER_EPOCH
  if (!isMoved || partition === undefined) return noLeader
  return { leaderId: partition.leaderId, leaderEpoch: partition.leaderEpoch }
}

/** The endpoints of the leaders that the hints refer to. */
export function endpointsOf(hints: readonly { readonly leaderId: number }[]) {
  const ids = new Set(hints.map(({ leaderId }) => leaderId).filter(id => id >= 0))
  return [...ids].map(nodeId => ({ nodeId, ...endpointOf(nodeId), rack: null }))
}
