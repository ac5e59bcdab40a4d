// ShareGroupDescribe (key 77): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  type Message,
  nullableString,
  string,
  struct,
  uuid,
} from '../schema.ts'

/** Describes the state and members of share groups (KIP-932). */
export const ShareGroupDescribe = apiSchema({
  name: 'ShareGroupDescribe',
  versions: [1, 1],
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
      /** Empty, Stable or Dead. */
      groupState: string(),
      groupEpoch: int32(),
      /** The group epoch for which the assignment was computed. */
      assignmentEpoch: int32(),
      assignorName: string(),
      members: array({
        memberId: string(),
        rackId: nullableString(),
        memberEpoch: int32(),
        clientId: string(),
        clientHost: string(),
        subscribedTopicNames: array(string()),
        assignment: struct({
          topicPartitions: array({
            topicId: uuid(),
            topicName: string(),
            partitions: array(int32()),
          }),
        }),
      }),
      /**
       * A bit field of the operations that the client may perform on the group, or the minimum
       * int32 value if they were not requested.
       */
      authorizedOperations: int32({ default: -0x80000000 }),
    }),
  },
})

export interface ShareGroupDescribeResponse extends Message<typeof ShareGroupDescribe.response> {}
