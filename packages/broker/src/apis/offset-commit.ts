// OffsetCommit (8): commits a consumer's offsets. Only v2 to v4 have a retention time. v3 adds the
// throttle time, v6 the leader epoch (KIP-320) and v7 static members (KIP-345). v8 is the first
// flexible version. v9 adds member epochs and returns GROUP_ID_NOT_FOUND for an unknown group
// (KIP-848). v10 adds topic ids.
//
// The commitTimestamp of v1 is ignored, so that a client's wrong clock cannot expire an offset.

import { KafkaError, OffsetCommit } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import { commitResponse, commitTopics } from './commit-topics.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups' | 'metadata' | 'hasCaughtUp'>

export const offsetCommit = handler({
  schema: OffsetCommit,
  versions: [1, 10],
  async handle({ groups, metadata, hasCaughtUp }: Needs, { apiVersion, signal }, request) {
    // With stale metadata, clients would conclude that existing topics do not exist.
    if (!hasCaughtUp()) throw new KafkaError('NOT_COORDINATOR', 'the broker is loading metadata')
    const naming = { image: metadata.image, isById: apiVersion >= 10 }
    return commitTopics(request.topics, naming, topics => {
      const commit = {
        groupId: request.groupId,
        generationId: request.generationIdOrMemberEpoch,
        memberId: request.memberId,
        groupInstanceId: request.groupInstanceId ?? undefined,
        retentionMs: request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs,
        knowsGroupIdNotFound: apiVersion >= 9,
        topics,
      }
      return groups.commitOffsets(commit, signal)
    })
  },
  refuse: (request, errorCode) => commitResponse(request.topics, () => errorCode),
})
