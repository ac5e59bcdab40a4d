// Decides which partitions a fetch session can skip in later fetches, because they have nothing new
// for the client. Such partitions are called idle. When an idle partition changes, the local
// replica notifies the session, and the session reads the partition again.

import type { IdleFetch, IdleWatcher } from '../partition/core/idle-fetch.ts'
import type { ReadableLog } from '../partition/core/readable-log.ts'
import type { FetchPartition } from './core/fetch-session.ts'
import { problemWithLeaderEpoch, readableEnd } from './core/read-plan.ts'
import type { FetchedData, FetchReaderOptions } from './fetch-types.ts'

type Reader = Pick<FetchReaderOptions, 'follower' | 'leaderOnly' | 'limits'>

/**
 * Starts watching the partition if repeating the request would return nothing new. `fetch.wake` is
 * then called when the partition next changes. Returns an `IdleWatcher` through which the caller
 * can stop watching, or undefined if the partition cannot be skipped.
 *
 * `sent` is the response that the client gets for this partition. It must contain no error and no
 * records. The partition cannot be skipped if the offsets in `sent` are outdated.
 */
export function watchIfIdle(
  { follower, leaderOnly, limits }: Reader,
  request: FetchPartition,
  sent: FetchedData,
  fetch: IdleFetch,
): IdleWatcher | undefined {
  const { partition } = sent.located
  const log = partition?.readable()
  if (
    partition === undefined ||
    log === undefined ||
    !hasOffsetsOf(log, sent, follower === undefined)
  )
    return undefined
  if (problemWithLeaderEpoch(request.currentLeaderEpoch, log.leaderEpoch)) return undefined
  const { fetchOffset } = request
  // Do not skip the partition if the fetch offset is above the high watermark. That part of the log
  // can be truncated, which would make the offset invalid. The fetch session is not notified of a
  // truncation, so it can find out only by reading the partition.
  if (fetchOffset < readableEnd(log, limits.isolation) || fetchOffset > log.highWatermark) {
    return undefined
  }
  const { leader, idleFetches } = partition
  if (follower === undefined) {
    if (fetchOffset < log.logStartOffset || (leaderOnly && !log.isLeader)) return undefined
    if (partition.mustSeeEveryFetch) return undefined
    idleFetches.addConsumer(fetch)
    return idleFetches
  }
  const progress = leader?.followers.get(follower.replicaId)
  if (progress === undefined || !leader?.isFollowerIdle(follower.replicaId)) return undefined
  // The leader updates `progress` each time that it processes a follower's fetch. So skip the
  // partition only if the update would change nothing. For example, a fetch outside this session
  // may have stored a different broker epoch in `progress`. The leader must then process this
  // session's next fetch, which overwrites that epoch.
  if (progress.brokerEpoch !== follower.brokerEpoch || !follower.hasDiskSpace) return undefined
  if (request.logStartOffset !== log.logStartOffset) return undefined
  idleFetches.addFollower(fetch, progress)
  return idleFetches
}

function hasOffsetsOf(log: ReadableLog, sent: FetchedData, isConsumer: boolean): boolean {
  const startOffset = (isConsumer ? log.tierStartOffset : undefined) ?? log.logStartOffset
  return (
    log.highWatermark === sent.highWatermark &&
    log.lastStableOffset === sent.lastStableOffset &&
    startOffset === sent.logStartOffset
  )
}
