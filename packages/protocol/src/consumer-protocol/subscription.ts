// A consumer's subscription, sent to the group leader. It is carried as JoinGroup metadata, and is
// opaque to the coordinator.

import {
  array,
  dataSchema,
  int32,
  type Message,
  nullableBytes,
  nullableString,
  string,
} from '../schema.ts'
import { decodeVersioned, encodeVersioned } from '../versioned.ts'

/**
 * v1 adds ownedPartitions for incremental rebalances (KIP-429), v2 adds generationId (KIP-792), v3
 * adds rackId (KIP-881).
 */
export const ConsumerProtocolSubscription = dataSchema({
  name: 'ConsumerProtocolSubscription',
  versions: [0, 3],
  flexibleSince: Number.POSITIVE_INFINITY,
  fields: {
    topics: array(string()),
    /** Assignor-specific data. */
    userData: nullableBytes(),
    /** The partitions that the member currently owns. */
    ownedPartitions: array({ topic: string(), partitions: array(int32()) }, { since: 1 }),
    /** The generation in which ownedPartitions were assigned; -1 when unknown. */
    generationId: int32({ since: 2, default: -1 }),
    rackId: nullableString({ since: 3 }),
  },
})

export interface Subscription extends Message<typeof ConsumerProtocolSubscription.fields> {}

export function encodeSubscription(subscription: Subscription, version = 3): Uint8Array {
  return encodeVersioned(ConsumerProtocolSubscription, version, subscription)
}

/**
 * Decodes a subscription. A newer version is read as the latest known version, since new versions
 * only add fields. Throws DecodeError.
 */
export function decodeSubscription(bytes: Uint8Array): Subscription {
  return decodeVersioned(ConsumerProtocolSubscription, bytes, 'asLast')
}
