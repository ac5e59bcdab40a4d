// AlterReplicaLogDirs (key 34): requests and responses in every version.

import { apiSchema, array, int16, int32, string } from '../schema.ts'

/**
 * Moves replicas between the log directories of the receiving broker (KIP-113).
 *
 * v2 is flexible (KIP-482).
 */
export const AlterReplicaLogDirs = apiSchema({
  name: 'AlterReplicaLogDirs',
  versions: [1, 2],
  request: {
    dirs: array({
      path: string(),
      topics: array({
        name: string(),
        partitions: array(int32()),
      }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    results: array({
      topicName: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
      }),
    }),
  },
})
