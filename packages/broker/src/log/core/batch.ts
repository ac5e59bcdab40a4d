// Types that describe a batch or a transaction marker in the log. They contain only the header
// fields that are needed to track producers and transactions. The state machines in this folder
// never read the records inside a batch.

/** A data batch in the log, reduced to the fields that producer state needs. */
export interface LoggedBatch {
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * -1 if the batch has no sequence numbers, as in the transactional offset commits that a
   * coordinator writes.
   */
  readonly baseSequence: number
  readonly baseOffset: number
  /** The offset of the last record in the batch (inclusive). */
  readonly lastOffset: number
  readonly maxTimestamp: number
  readonly isTransactional: boolean
}

/** A commit or abort marker in the log (one control record in its own batch). */
export interface LoggedMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  readonly isCommit: boolean
  readonly offset: number
  readonly timestamp: number
}
