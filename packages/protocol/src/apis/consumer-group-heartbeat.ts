// ConsumerGroupHeartbeat (key 68): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  nullableStruct,
  string,
  uuid,
} from '../schema.ts'

const topicPartitions = {
  topicId: uuid(),
  partitions: array(int32()),
}

/**
 * A member sends this request to join a consumer group, stay in it, acknowledge assignments and
 * leave the group (KIP-848). In a request, null and -1 mean "unchanged since the last heartbeat".
 *
 * v1 adds subscribedTopicRegex, and the member generates its own id (KIP-1082).
 */
export const ConsumerGroupHeartbeat = apiSchema({
  name: 'ConsumerGroupHeartbeat',
  versions: [0, 1],
  request: {
    groupId: string(),
    /** In v0 the member id may be empty when joining; the coordinator then generates one. */
    memberId: string(),
    /** 0 to join, -1 to leave, -2 for a static member that leaves and will return. */
    memberEpoch: int32(),
    /** Set by a static member. */
    instanceId: nullableString(),
    rackId: nullableString(),
    /** How long the coordinator waits for the member to revoke partitions. */
    rebalanceTimeoutMs: int32({ default: -1 }),
    subscribedTopicNames: nullableArray(string(), { default: null }),
    /** RE2 syntax; must match the whole topic name. Empty for no pattern. */
    subscribedTopicRegex: nullableString({ since: 1 }),
    serverAssignor: nullableString(),
    /** The partitions that the member owns. */
    topicPartitions: nullableArray(topicPartitions, { default: null }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    memberId: nullableString(),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    /** The partitions that the member may own now; null if unchanged. */
    assignment: nullableStruct({ topicPartitions: array(topicPartitions) }),
  },
})

export interface ConsumerGroupHeartbeatRequest
  extends Message<typeof ConsumerGroupHeartbeat.request> {}
export interface ConsumerGroupHeartbeatResponse
  extends Message<typeof ConsumerGroupHeartbeat.response> {}
