// AddRaftVoter (key 80): requests and responses in every version.

import {
  apiSchema,
  array,
  bool,
  int16,
  int32,
  nullableString,
  string,
  uint16,
  uuid,
} from '../schema.ts'

/**
 * Adds a voter to the metadata quorum (KIP-853).
 *
 * v1 adds ackWhenCommitted (KIP-1186).
 */
export const AddRaftVoter = apiSchema({
  name: 'AddRaftVoter',
  versions: [0, 1],
  request: {
    clusterId: nullableString(),
    timeoutMs: int32(),
    voterId: int32(),
    voterDirectoryId: uuid(),
    listeners: array({
      name: string(),
      host: string(),
      port: uint16(),
    }),
    ackWhenCommitted: bool({ since: 1, default: true }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
  },
})
