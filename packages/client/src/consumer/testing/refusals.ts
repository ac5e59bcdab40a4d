// Builders of error responses for each API that a consumer uses.

import {
  type ApiSchema,
  type ErrorName,
  errorCodes,
  Fetch,
  FindCoordinator,
  Heartbeat,
  JoinGroup,
  LeaveGroup,
  ListOffsets,
  OffsetCommit,
  OffsetFetch,
  OffsetForLeaderEpoch,
  type RequestOf,
  type ResponseOf,
  SyncGroup,
} from '@klamm/protocol'

type Refuse<S extends ApiSchema> = (request: RequestOf<S>, errorCode: number) => ResponseOf<S>

interface Refusal {
  readonly schema: ApiSchema
  readonly refuse: (request: never, errorCode: number) => unknown
}

function refusal<S extends ApiSchema>(schema: S, refuse: Refuse<S>): Refusal {
  return { schema, refuse }
}

const throttleTimeMs = 0
const noBytes = new Uint8Array(0)
const noLeader = { leaderId: -1, leaderEpoch: -1 }

/** Keyed by the API and the position of the error: at the top level, or per partition or member. */
export const refusals = {
  FindCoordinator: refusal(FindCoordinator, ({ coordinatorKeys }, errorCode) => {
    const nowhere = { errorCode, errorMessage: null, nodeId: -1, host: '', port: -1 }
    const coordinators = coordinatorKeys.map(key => ({ key, ...nowhere }))
    return { throttleTimeMs, ...nowhere, coordinators }
  }),
  JoinGroup: refusal(JoinGroup, ({ memberId }, errorCode) => {
    const nothing = { protocolType: null, protocolName: null, leader: '', members: [] }
    const generation = { generationId: -1, skipAssignment: false }
    return { throttleTimeMs, errorCode, memberId, ...generation, ...nothing }
  }),
  SyncGroup: refusal(SyncGroup, (_, errorCode) => {
    const nothing = { protocolType: null, protocolName: null, assignment: noBytes }
    return { throttleTimeMs, errorCode, ...nothing }
  }),
  Heartbeat: refusal(Heartbeat, (_, errorCode) => ({ throttleTimeMs, errorCode })),
  LeaveGroup: refusal(LeaveGroup, (_, errorCode) => ({ throttleTimeMs, errorCode, members: [] })),
  'LeaveGroup, of the member': refusal(LeaveGroup, ({ members }, errorCode) => {
    return { throttleTimeMs, errorCode: 0, members: members.map(each => ({ ...each, errorCode })) }
  }),
  OffsetCommit: refusal(OffsetCommit, ({ topics }, errorCode) => ({
    throttleTimeMs,
    topics: topics.map(({ name, topicId, partitions }) => {
      const refused = partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode }))
      return { name, topicId, partitions: refused }
    }),
  })),
  OffsetFetch: refusal(OffsetFetch, ({ groups }, errorCode) => {
    const refused = groups.map(({ groupId }) => ({
      groupId,
      topics: [],
      errorCode,
      klammHasStarted: false,
    }))
    return { throttleTimeMs, topics: [], errorCode, groups: refused }
  }),
  'OffsetFetch, of a partition': refusal(OffsetFetch, ({ groups }, errorCode) => {
    const nothing = { committedOffset: -1, committedLeaderEpoch: -1, metadata: null }
    const answered = groups.map(({ groupId, topics }) => ({
      groupId,
      errorCode: 0,
      klammHasStarted: false,
      topics: (topics ?? []).map(({ name, topicId, partitionIndexes }) => {
        const partitions = partitionIndexes.map(partitionIndex => {
          return { partitionIndex, ...nothing, errorCode }
        })
        return { name, topicId, partitions }
      }),
    }))
    return { throttleTimeMs, topics: [], errorCode: 0, groups: answered }
  }),
  ListOffsets: refusal(ListOffsets, ({ topics }, errorCode) => ({
    throttleTimeMs,
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        return { partitionIndex, errorCode, offset: -1, timestamp: -1, leaderEpoch: -1 }
      }),
    })),
  })),
  OffsetForLeaderEpoch: refusal(OffsetForLeaderEpoch, ({ topics }, errorCode) => ({
    throttleTimeMs,
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => {
        return { partition, errorCode, leaderEpoch: -1, endOffset: -1 }
      }),
    })),
  })),
  Fetch: refusal(Fetch, (_, errorCode) => {
    return { throttleTimeMs, errorCode, sessionId: 0, responses: [], nodeEndpoints: [] }
  }),
  'Fetch, of a partition': refusal(Fetch, ({ topics }, errorCode) => ({
    throttleTimeMs,
    errorCode: 0,
    sessionId: 0,
    responses: topics.map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode,
        highWatermark: -1,
        lastStableOffset: -1,
        logStartOffset: -1,
        divergingEpoch: { epoch: -1, endOffset: -1 },
        currentLeader: noLeader,
        snapshotId: { endOffset: -1, epoch: -1 },
        abortedTransactions: null,
        preferredReadReplica: -1,
        records: [],
      })),
    })),
    nodeEndpoints: [],
  })),
}

export type RefusalName = keyof typeof refusals

/** Builds the response that reports `error` at the position that `name` identifies. */
export function refuse(name: RefusalName, request: unknown, error: ErrorName): never {
  return refusals[name].refuse(request as never, errorCodes[error]) as never
}
