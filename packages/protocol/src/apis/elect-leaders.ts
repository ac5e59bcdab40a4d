// ElectLeaders (key 43): requests and responses in every version.

import {
  apiSchema,
  array,
  int8,
  int16,
  int32,
  type Message,
  nullableArray,
  nullableString,
  string,
} from '../schema.ts'

/**
 * Triggers preferred (KIP-183) or unclean leader elections for partitions.
 *
 * v1 adds electionType and errorCode (KIP-460), v2 is flexible (KIP-482).
 */
export const ElectLeaders = apiSchema({
  name: 'ElectLeaders',
  versions: [0, 2],
  request: {
    /** 0: preferred leader election; 1: unclean leader election. */
    electionType: int8({ since: 1 }),
    /** Null for all partitions. */
    topicPartitions: nullableArray({
      topic: string(),
      partitions: array(int32()),
    }),
    timeoutMs: int32({ default: 60000 }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16({ since: 1 }),
    replicaElectionResults: array({
      topic: string(),
      partitionResult: array({
        partitionId: int32(),
        errorCode: int16(),
        errorMessage: nullableString(),
      }),
    }),
  },
})

export interface ElectLeadersRequest extends Message<typeof ElectLeaders.request> {}
export interface ElectLeadersResponse extends Message<typeof ElectLeaders.response> {}
