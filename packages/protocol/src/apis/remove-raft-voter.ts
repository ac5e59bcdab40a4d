// RemoveRaftVoter (key 81): requests and responses in every version.

import { apiSchema, int16, int32, nullableString, uuid } from '../schema.ts'

/** Removes a voter from the metadata quorum (KIP-853). */
export const RemoveRaftVoter = apiSchema({
  name: 'RemoveRaftVoter',
  versions: [0, 0],
  request: {
    clusterId: nullableString(),
    voterId: int32(),
    voterDirectoryId: uuid(),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: nullableString(),
  },
})
