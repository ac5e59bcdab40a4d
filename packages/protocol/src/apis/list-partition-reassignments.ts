// ListPartitionReassignments (key 46): requests and responses in every version.

import {
  apiSchema,
  array,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  string,
} from '../schema.ts'

/** Lists the partition reassignments in progress (KIP-455). */
export const ListPartitionReassignments = apiSchema({
  name: 'ListPartitionReassignments',
  versions: [0, 0],
  request: {
    timeoutMs: int32({ default: 60000 }),
    /** The topics whose reassignments to list, or null for all topics. */
    topics: nullableArray(
      {
        name: string(),
        partitionIndexes: array(int32()),
      },
      { default: null },
    ),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        replicas: array(int32()),
        addingReplicas: array(int32()),
        removingReplicas: array(int32()),
      }),
    }),
  },
})

export interface ListPartitionReassignmentsResponse
  extends Message<typeof ListPartitionReassignments.response> {}
