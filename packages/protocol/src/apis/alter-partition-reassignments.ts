// AlterPartitionReassignments (key 45): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  nullableArray,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Starts or cancels partition reassignments (KIP-455).
 *
 * v1 adds allowReplicationFactorChange (KIP-860).
 */
export const AlterPartitionReassignments = apiSchema({
  name: 'AlterPartitionReassignments',
  versions: [0, 1],
  request: {
    timeoutMs: int32({ default: 60000 }),
    allowReplicationFactorChange: bool({ since: 1, default: true }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        /** Null cancels the reassignment. */
        replicas: nullableArray(int32(), { default: null }),
      }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    allowReplicationFactorChange: bool({ since: 1, default: true }),
    errorCode: int16(),
    errorMessage: nullableString(),
    responses: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: nullableString(),
      }),
    }),
  },
})
