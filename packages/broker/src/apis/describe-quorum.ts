// DescribeQuorum (55, KIP-595): the voters and observers of the metadata log and their progress.
// Runs on the active controller.
//
// v1 adds timestamps (KIP-836); v2 adds directory ids, error messages and voter endpoints
// (KIP-853). Klamm does not track when a replica was last caught up: it reports the current time
// for a replica that is caught up, and "unknown" for any other replica.

import {
  DescribeQuorum,
  type DescribeQuorumResponse,
  type ErrorName,
  errorCodes,
  KafkaError,
} from '@klamm/protocol'
import type { FollowerStatus } from '@klamm/raft'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'clock' | 'metadata' | 'quorumStatus'>
type Partition = DescribeQuorumResponse['topics'][number]['partitions'][number]

/** Kafka's name for the metadata log, which has a single partition. */
const metadataTopic = '__cluster_metadata'

export const describeQuorum = handler({
  schema: DescribeQuorum,
  versions: [0, 2],
  runsOn: 'controller',
  handle(needs: Needs, _context, request) {
    const { image } = needs.metadata
    const found = describe(needs)
    return {
      errorCode: errorCodes.NONE,
      errorMessage: null,
      topics: request.topics.map(({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) =>
          topicName === metadataTopic && partitionIndex === 0
            ? found
            : unknownPartition(partitionIndex, 'UNKNOWN_TOPIC_OR_PARTITION'),
        ),
      })),
      nodes: found.currentVoters.map(({ replicaId }) => ({
        nodeId: replicaId,
        listeners: (image.cluster.broker(replicaId)?.endpoints ?? []).map(
          ({ listener, host, port }) => ({ name: listener, host, port }),
        ),
      })),
    }
  },
})

function describe({ quorumStatus, clock }: Needs): Partition {
  const { id, role, term, followers, configuration, lastIndex, commitIndex } = quorumStatus()
  if (role !== 'leader')
    throw new KafkaError('NOT_CONTROLLER', 'this broker is not the quorum leader')
  const wallMs = clock.wallMs()
  const monotonicMs = clock.monotonicMs()
  const self = {
    replicaId: id.nodeId,
    replicaDirectoryId: id.directoryId,
    logEndOffset: lastIndex + 1,
    lastFetchTimestamp: wallMs,
    lastCaughtUpTimestamp: wallMs,
  }
  const others = (isVoter: boolean) =>
    followers
      .filter(follower => follower.isVoter === isVoter)
      .map(({ id: other, matchIndex, lastContactMs }: FollowerStatus) => ({
        replicaId: other.nodeId,
        replicaDirectoryId: other.directoryId,
        logEndOffset: matchIndex + 1,
        lastFetchTimestamp:
          lastContactMs === undefined ? -1 : Math.round(wallMs - (monotonicMs - lastContactMs)),
        lastCaughtUpTimestamp: matchIndex === lastIndex ? wallMs : -1,
      }))
  const leads = configuration.voters.some(({ nodeId }) => nodeId === id.nodeId)
  return {
    partitionIndex: 0,
    errorCode: errorCodes.NONE,
    errorMessage: null,
    leaderId: id.nodeId,
    leaderEpoch: term,
    highWatermark: commitIndex + 1,
    currentVoters: leads ? [self, ...others(true)] : others(true),
    observers: leads ? others(false) : [self, ...others(false)],
  }
}

function unknownPartition(partitionIndex: number, error: ErrorName): Partition {
  return {
    partitionIndex,
    errorCode: errorCodes[error],
    errorMessage: `Only partition 0 of ${metadataTopic} can be described.`,
    leaderId: -1,
    leaderEpoch: -1,
    highWatermark: -1,
    currentVoters: [],
    observers: [],
  }
}
