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
  // All records in this log are from epochs before the requested one (KIP-279), so any records that
  // the requester has from the requested epoch are missing here. Return the last epoch in this log,
  // which ends at the log end offset. If all records were deleted, no last epoch is known: return
  // the requested epoch instead, which ended at or before the log end offset.
  return { leaderEpoch: epochs.latestEpoch ?? epoch, endOffset: logEndOffset }
}

/**
 * Checks whether a follower has records that the leader lacks, given its `fetchOffset` and
 * `lastFetchedEpoch` (-1 for an empty log). If so, returns the end of that epoch in this log
 * (`divergingEpoch` in Fetch v12, KIP-595). Returns undefined if the record before `fetchOffset`,
 * and hence every earlier one, is the same in both logs.
 *
 * Returns `unknown` if that record cannot be compared, because this log has deleted it or the epoch
 * is greater than the leader's. An epoch smaller than all known ones must not count as a match: the
 * follower's last records may never have been committed, and it would expose them on becoming
 * leader.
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
 * The offset that the follower truncates to, given the end of an epoch in the leader's log. Finding
 * where the logs diverge may take several fetches: a follower that lacks that epoch truncates to
 * the end of an earlier epoch, and sends that earlier epoch in its next fetch.
 */
export function truncationOffset(
  epochs: EpochCache,
  logEndOffset: number,
  leaderEnd: EpochEnd,
): number {
  const localEnd = epochs.endOffsetFor(leaderEnd.leaderEpoch, logEndOffset)
  // The local epoch cache has no end offset for `leaderEnd.leaderEpoch`, which means that all local
  // records are from earlier epochs.
  if (localEnd === undefined) return Math.min(leaderEnd.endOffset, logEndOffset)
  const offset =
    localEnd.leaderEpoch === leaderEnd.leaderEpoch
      ? Math.min(localEnd.endOffset, leaderEnd.endOffset)
      : localEnd.endOffset
  assert(offset <= logEndOffset, 'the truncation offset must not exceed the log end offset')
  return offset
}
