// Represents an acquisition lock that the broker has granted to this share group member. A lock
// covers either one record, or a range of offsets with no record to deliver.

import type { ErrorName } from '@klamm/protocol/errors'

export interface Acknowledgement {
  readonly type: 'gap' | 'accept' | 'release' | 'reject' | 'renew'
  /** Why the record was released or rejected. Sent only to Klamm brokers. */
  readonly error?: string | undefined
  /** True if the record was released before processing began. Sent only to Klamm brokers. */
  readonly notAttempted?: boolean | undefined
  /** True if a rejection must not discard the record. Sent only to Klamm brokers. */
  readonly needsDeadLetter?: boolean | undefined
}

export const notAttempted: Acknowledgement = { type: 'release', notAttempted: true }

/** Why a lock was lost or an acknowledgement failed: the broker's error, or a local reason. */
export type LossReason = Exclude<ErrorName, 'NONE'> | 'DISCONNECTED' | 'EXPIRED' | 'CLOSED'

export interface SharePartitionId {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

/**
 * One acquisition lock. `M` is the type of the message object that the share consumer creates for
 * the acquired record.
 */
export class Acquisition<M> {
  readonly owner: AcquisitionOwner<M>
  readonly offset: number
  /** The last offset that the lock covers, inclusive. */
  readonly lastOffset: number
  message: M | undefined
  /** As the broker has reported it. */
  deliveryCount = 1
  /** One of the `suspicions`. */
  suspicion = 0
  /**
   * How the application acknowledged the record; undefined while it is still processing the record.
   */
  acknowledgement: Acknowledgement | undefined
  /** The acknowledgement that is in flight to the broker for this record, if any. */
  sent: Acknowledgement | undefined
  isQueued = false
  /** True once the acknowledgement was confirmed or `loss` is set. */
  isFinished = false
  loss: LossReason | undefined
  /**
   * True if the acknowledgement was reported as failed, but the broker may still have applied it.
   */
  mayBeStored = false
  /**
   * When to renew the lock and when it expires, in monotonic time. The broker started its lock
   * timer before this client did, so the lock has certainly expired on the broker by `expiresAtMs`.
   */
  renewAtMs = Number.POSITIVE_INFINITY
  expiresAtMs = Number.POSITIVE_INFINITY
  /**
   * The maximum number of acknowledgements to send together, including this record's. There is no
   * maximum at first. If any one lock has expired, the broker rejects all acknowledgements that the
   * request has for the partition. The client then resends half as many at a time, until it finds
   * the expired lock.
   */
  maxPerRequest = Number.POSITIVE_INFINITY

  constructor(owner: AcquisitionOwner<M>, offset: number, lastOffset: number) {
    this.owner = owner
    this.offset = offset
    this.lastOffset = lastOffset
  }
}

export interface AcquisitionOwner<M> {
  readonly id: SharePartitionId
  /**
   * Queues an acknowledgement to be sent to the broker. Does nothing if the record was already
   * acknowledged, or if this member has lost the lock on the record.
   */
  acknowledge(acquisition: Acquisition<M>, acknowledgement: Acknowledgement): void
}
