// Keeps clients away from a broker that does not hold the lease of its backup (LEASE-1).

import { errorCodes } from '@klamm/protocol'
import type { Answer, Connection, ResponseChunks } from '../network/connection.ts'
import { isForRecovery, notReadyResponse } from './start-gate.ts'

/** After `paused` the broker may serve again. After `handedOver`, another instance serves. */
export type Refusal = 'paused' | 'handedOver'

export interface ServingLease {
  /** Whether this broker has the current data, and no other instance can be serving. */
  readonly isValid: boolean
  /** Set if all brokers of a cluster hold it, and so do copies of their disks. */
  readonly isShared?: boolean
  /** Calls `tell` whenever a shared lease runs out, with a promise of its renewal. */
  onLapse?(tell: (renewed: Promise<void>) => void): void
  /** Whether the disk was restored after the lease of the previous instance had run out. */
  readonly followsKill?: boolean
  /** Undefined while the broker takes new requests. */
  readonly refusal: Refusal | undefined
}

/** The error codes of ApiVersions with which Klamm's client is told. */
const codes = { paused: errorCodes.FENCED_LEADER_EPOCH, handedOver: errorCodes.STALE_BROKER_EPOCH }

export function whileLeased(lease: ServingLease | undefined, answer: Answer): Answer {
  if (lease === undefined) return answer
  const refuse = (connection: Connection, response: ResponseChunks): ResponseChunks => {
    if (response === undefined) connection.reset('the broker does not hold the lease of its backup')
    return response
  }
  return async (connection, frame, owner) => {
    if (connection.listener === 'peer') return await answer(connection, frame, owner)
    const { refusal } = lease
    // A broker that restarts without a quorum never gets the lease.
    if (refusal !== undefined && lease.isShared && isForRecovery(frame))
      return await answer(connection, frame)
    if (refusal !== undefined) return refuse(connection, notReadyResponse(frame, codes[refusal]))
    const response = await answer(connection, frame, owner)
    // The process may have been frozen since the request began.
    return lease.isValid ? response : refuse(connection, undefined)
  }
}
