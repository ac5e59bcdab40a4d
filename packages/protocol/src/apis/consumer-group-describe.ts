// ConsumerGroupDescribe (key 69): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int8,
  int16,
  int32,
  type Message,
  nullableString,
  string,
  struct,
  uuid,
} from '../schema.ts'

const assignment = {
  topicPartitions: array({
    topicId: uuid(),
    topicName: string(),
    partitions: array(int32()),
  }),
}

/**
 * Describes the state and members of consumer groups (KIP-848). A classic group gets
 * GROUP_ID_NOT_FOUND; use DescribeGroups for classic groups.
 *
 * v1 adds memberType (KIP-1099).
 */
export const ConsumerGroupDescribe = apiSchema({
  name: 'ConsumerGroupDescribe',
  versions: [0, 1],
  request: {
    groupIds: array(string()),
    includeAuthorizedOperations: bool(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    groups: array({
      errorCode: int16(),
      errorMessage: nullableString(),
      groupId: string(),
      /** Empty, Assigning, Reconciling, Stable or Dead. */
      groupState: string(),
      groupEpoch: int32(),
      /** The group epoch for which the target assignment was computed. */
      assignmentEpoch: int32(),
      assignorName: string(),
      members: array({
        memberId: string(),
        /** Set by a static member; null for a dynamic one. */
        instanceId: nullableString(),
        rackId: nullableString(),
        memberEpoch: int32(),
        clientId: string(),
        clientHost: string(),
        subscribedTopicNames: array(string()),
        subscribedTopicRegex: nullableString(),
        assignment: struct(assignment),
        targetAssignment: struct(assignment),
        /** -1: unknown; 0: uses the classic protocol; 1: uses the consumer protocol. */
        memberType: int8({ since: 1, default: -1 }),
      }),
      /**
       * A bit field of the operations that the client may perform on the group, or the minimum
       * int32 value if they were not requested.
       */
      authorizedOperations: int32({ default: -0x80000000 }),
    }),
  },
})

export interface ConsumerGroupDescribeRequest
  extends Message<typeof ConsumerGroupDescribe.request> {}
export interface ConsumerGroupDescribeResponse
  extends Message<typeof ConsumerGroupDescribe.response> {}
