// Decodes and encodes the subscriptions and assignments of members that use the classic protocol.
// The group logic in core/ needs this when such members belong to a consumer group (KIP-848).

import { unlessThrown } from '@klamm/base'
import {
  DecodeError,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
} from '@klamm/protocol'
import type { ConsumerProtocol } from './core/context.ts'

const latestVersion = 3

export const consumerProtocol: ConsumerProtocol = {
  decodeSubscription: bytes =>
    unlessThrown(DecodeError, () => {
      const { topics, ownedPartitions, rackId } = decodeSubscription(bytes)
      const version = Math.min(((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0), latestVersion)
      return { version, topics, owned: ownedPartitions, rackId: rackId || undefined }
    }),

  decodeAssignment: bytes =>
    unlessThrown(DecodeError, () => {
      const { assignedPartitions, userData } = decodeAssignment(bytes)
      return { assigned: assignedPartitions, hasUserData: (userData?.length ?? 0) > 0 }
    }),

  encodeAssignment: (assignedPartitions, version) =>
    encodeAssignment({ assignedPartitions, userData: null }, version),
}
