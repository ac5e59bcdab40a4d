// The group leader's assignment for one consumer. It is carried in SyncGroup, and is opaque to the
// coordinator.

import { array, dataSchema, int32, type Message, nullableBytes, string } from '../schema.ts'
import { decodeVersioned, encodeVersioned } from '../versioned.ts'

/** v1 to v3 add no fields. They exist only to match the versions of the subscription. */
export const ConsumerProtocolAssignment = dataSchema({
  name: 'ConsumerProtocolAssignment',
  versions: [0, 3],
  flexibleSince: Number.POSITIVE_INFINITY,
  fields: {
    assignedPartitions: array({ topic: string(), partitions: array(int32()) }),
    /** Assignor-specific data for the member. */
    userData: nullableBytes(),
  },
})

export interface Assignment extends Message<typeof ConsumerProtocolAssignment.fields> {}

export function encodeAssignment(assignment: Assignment, version = 3): Uint8Array {
  return encodeVersioned(ConsumerProtocolAssignment, version, assignment)
}

/**
 * Decodes an assignment. A newer version is read as the latest known version, since new versions
 * only add fields. Throws DecodeError.
 */
export function decodeAssignment(bytes: Uint8Array): Assignment {
  return decodeVersioned(ConsumerProtocolAssignment, bytes, 'asLast')
}
