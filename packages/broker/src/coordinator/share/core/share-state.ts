// The durable state of a share partition (KIP-932): which records a share group has finished.

/** Acquired is never stored: after a leader change those records are available again. */
export type StoredDeliveryState = 'available' | 'acknowledged' | 'archiving' | 'archived'

/** Consecutive offsets with the same state. */
export interface StateRange {
  readonly firstOffset: number
  /** Inclusive. */
  readonly lastOffset: number
  readonly state: StoredDeliveryState
  readonly deliveryCount: number
  /** Wall clock time in whole ms before which the records must not be delivered; 0 for none. */
  readonly notBeforeMs: number
  /**
   * The error text that the consumer sent, kept for the dead letter. Texts beyond a total of 64 KiB
   * per share partition are dropped.
   */
  readonly error?: string | undefined
}

export interface ShareState {
  /** The share-partition start offset (SPSO). All records below it are finished. */
  readonly startOffset: number
  /**
   * Ascending, disjoint and not below `startOffset`. Offsets in no range are available and have a
   * delivery count of 0.
   */
  readonly ranges: readonly StateRange[]
}
