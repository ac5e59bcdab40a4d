// OffsetDelete (key 47): requests and responses in every version.

import { apiSchema, array, int16, int32, type Message, string } from '../schema.ts'

/** Deletes a group's committed offsets for topics that no member subscribes to (KIP-496). */
export const OffsetDelete = apiSchema({
  name: 'OffsetDelete',
  versions: [0, 0],
  request: {
    groupId: string(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
      }),
    }),
  },
  response: {
    errorCode: int16(),
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
      }),
    }),
  },
})

export interface OffsetDeleteRequest extends Message<typeof OffsetDelete.request> {}
