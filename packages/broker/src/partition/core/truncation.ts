// Finds where two logs diverge, using leader epochs only (KIP-101, KIP-279). The high watermark is
// never used as a truncation point, because a follower's copy of it lags.

import { assert } from '@klamm/base'
import type { EpochCache, EpochEnd } from '../../log/core/epoch-cache.ts'

/** The leader state needed to look up the end offset of an epoch. */
export interface LeaderLog {
  readonly epochs: EpochCache
  readonly leaderEpoch: number
  readonly logEndOffset: number
}

/**
 * The end offset of `epoch` in the leader's log (OffsetForLeaderEpoch). Undefined for an epoch
 * greater than the leader's own: the requester knows of a newer leader.
 */
export function epochEndOnLeader(log: LeaderLog, epoch: number): EpochEnd | undefined {
  const { epochs, leaderEpoch, logEndOffset } = log
  if (epoch > leaderEpoch) return undefined
  // The current epoch ends at the log end offset, even if it has no records yet.
  if (epoch === leaderEpoch) return { leaderEpoch, endOffset: logEndOffset }
  const known = epochs.endOffsetFor(epoch, logEndOffset)
  if (known !== undefined) return known
  // This log has no records from the requested epoch or any later one (KIP-279). Return this log's
  // last epoch, so that the follower truncates its records from later epochs.
  //
  // If all records were deleted, the last epoch is unknown, so return the requested epoch. The log
  // end offset is still a valid upper bound for that epoch. The requested epoch ended before the
  // current epoch began, and the current epoch began at or before the log end offset.
  return { leaderEpoch: epochs.latestEpoch ?? epoch, endOffset: logEndOffset }
}

/**
 * Compares a follower's log with the leader's `log`. The follower's last record is the one before
 * `fetchOffset`, and its epoch is `lastFetchedEpoch`. An empty follower log has epoch -1. Returns:
 * - Undefined if the leader has the same record. All earlier records then match too.
 * - The `divergingEpoch` for the Fetch response if the leader's log differs (KIP-595).
 * - `unknown` if the leader has deleted the record, or the record's epoch is above the leader's.
 *
 * When the leader has deleted the record, simply assuming a match would be unsafe. The follower's
 * last records may never have been committed. The follower would keep those records, and would
 * serve them to consumers if it became the leader.
 */
export function divergence(
  log: LeaderLog,
  lastFetchedEpoch: number,
  fetchOffset: number,
): EpochEnd | 'unknown' | undefined {
  if (lastFetchedEpoch < 0) return undefined
  const end = epochEndOnLeader(log, lastFetchedEpoch)
  if (end === undefined) return 'unknown'
  const { epochs, leaderEpoch, logEndOffset } = log
  const [first] = epochs.entries
  if (lastFetchedEpoch < (first?.epoch ?? leaderEpoch)) {
    const isAtStart = fetchOffset === (first?.startOffset ?? logEndOffset)
    return isAtStart && lastFetchedEpoch === epochs.epochBeforeStart ? undefined : 'unknown'
  }
  return end.leaderEpoch < lastFetchedEpoch || end.endOffset < fetchOffset ? end : undefined
}

/**
 * Returns the offset to which the follower truncates its log. `leaderEnd` is the diverging epoch
 * that the leader returned. If the follower has no records from that epoch, it truncates to the end
 * of its nearest earlier epoch and fetches again. So truncation may take several rounds.
 */
export function truncationOffset(
  epochs: EpochCache,
  logEndOffset: number,
  leaderEnd: EpochEnd,
): number {
  const localEnd = epochs.endOffsetFor(leaderEnd.leaderEpoch, logEndOffset)
  // `endOffsetFor` returns undefined only for an epoch that is newer than every epoch in the cache.
  // So all local records are from epochs before `leaderEnd.leaderEpoch`.
  if (localEnd === undefined) return Math.min(leaderEnd.endOffset, logEndOffset)
  const offset =
    localEnd.leaderEpoch === leaderEnd.leaderEpoch
      ? Math.min(localEnd.endOffset, leaderEnd.endOffset)
      : localEnd.endOffset
  assert(offset <= logEndOffset, 'the truncation offset must not exceed the log end offset')
  return offset
}
