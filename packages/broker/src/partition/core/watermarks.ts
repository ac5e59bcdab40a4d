// The offsets that divide a partition's log, and their required order.

import { assert } from '@klamm/base'

/**
 * Always true: logStartOffset <= lastStableOffset <= highWatermark <= durableEndOffset <=
 * logEndOffset. All except `logStartOffset` are exclusive end offsets.
 *
 * ```
 *   deleted | stable | open transactions | not on all in-sync replicas | not flushed here |
 *           ^        ^                   ^                             ^                  ^
 *      logStart  lastStable        highWatermark                  durableEnd          logEnd
 * ```
 */
export interface Watermarks {
  /** The first readable offset. Never decreases. */
  readonly logStartOffset: number
  /** A read_committed consumer can read only the records before this offset. */
  readonly lastStableOffset: number
  /** The end of the committed records. Every current or proposed ISR member has these records. */
  readonly highWatermark: number
  /** The end of the records that would survive a power failure. */
  readonly durableEndOffset: number
  /** The end of the appended records. Followers may read up to here. */
  readonly logEndOffset: number
}

/**
 * The log start offset, high watermark, durable end offset and log end offset with which a replica
 * starts as leader or follower.
 */
export type LogOffsets = Omit<Watermarks, 'lastStableOffset'>

export function checkLogOffsets(offsets: LogOffsets): void {
  const { logStartOffset, highWatermark, durableEndOffset, logEndOffset } = offsets
  const detail = () => `${logStartOffset} ${highWatermark} ${durableEndOffset} ${logEndOffset}`
  assert(logStartOffset >= 0, 'the log start offset must not be negative', detail)
  assert(logStartOffset <= highWatermark, 'only committed records may be deleted', detail)
  assert(highWatermark <= durableEndOffset, 'committed records must be durable locally', detail)
  assert(
    durableEndOffset <= logEndOffset,
    'the durable end offset must not exceed the log end offset',
    detail,
  )
}
