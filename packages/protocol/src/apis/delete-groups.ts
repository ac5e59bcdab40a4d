// DeleteGroups (key 42): requests and responses in every version.

import { apiSchema, array, int16, int32, string } from '../schema.ts'

/**
 * Deletes empty groups with their offsets (KIP-229).
 *
 * v1 throttles after the response is sent (KIP-219), v2 is flexible (KIP-482). v3 (errorMessage) is
 * not covered by this schema.
 */
export const DeleteGroups = apiSchema({
  name: 'DeleteGroups',
  versions: [0, 2],
  request: {
    groupsNames: array(string()),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    results: array({
      groupId: string(),
      errorCode: int16(),
    }),
  },
})
