// Decides which partitions in a fetch response are idle (have nothing new for the client), so that
// the fetch session can skip them in later fetches. Each idle partition is registered with its
// replica, which notifies the session of the next change.

import type { IdleFetch, IdleWatcher } from '../partition/core/idle-fetch.ts'
import type { ReadableLog } from '../partition/core/readable-log.ts'
import type { FetchPartition } from './core/fetch-session.ts'
import { problemWithLeaderEpoch, readableEnd } from './core/read-plan.ts'
import type { FetchedData, FetchReaderOptions } from './fetch-reader.ts'

type Reader = Pick<FetchReaderOptions, 'follower' | 'leaderOnly' | 'limits'>

/**
 * Checks whether the partition is idle, meaning that repeating the request would return nothing
 * new. If so, registers `fetch` to be notified of the partition's next change, and returns the
 * watcher that it was registered with. Otherwise returns undefined. `sent` is the response data for
 * the partition, and must have no error and no records. The partition is not idle if its offsets
 * have changed since `sent` was read.
 */
export function watchIfIdle(
  { follower, leaderOnly, limits }: Reader,
  request: FetchPartition,
  sent: FetchedData,
  fetch: IdleFetch,
): IdleWatcher | undefined {
  const { partition } = sent.located
  const log = partition?.readable()
  if (partition === undefined || log === undefined || !hasOffsetsOf(log, sent)) return undefined
  if (problemWithLeaderEpoch(request.currentLeaderEpoch, log.leaderEpoch)) return undefined
  const { fetchOffset } = request
  // If the fetch offset is above the high watermark, the fetch session must keep reading the
  // partition on every fetch. The log may be truncated above the high watermark, and the session
  // would not be notified.
  if (fetchOffset < readableEnd(log, limits.isolation) || fetchOffset > log.highWatermark) {
    return undefined
  }
  const { leader, idleFetches } = partition
  if (follower === undefined) {
    if (fetchOffset < log.logStartOffset || (leaderOnly && !log.isLeader)) return undefined
    idleFetches.addConsumer(fetch)
    return idleFetches
  }
  const progress = leader?.followers.get(follower.replicaId)
  if (progress === undefined || !leader?.isFollowerIdle(follower.replicaId)) return undefined
  // The leader's stored progress for this follower may come from another fetch by the same broker,
  // for example with a different broker epoch. The follower's next fetch in this session would then
  // change that progress, so the session must keep processing the partition.
  if (progress.brokerEpoch !== follower.brokerEpoch || !follower.hasDiskSpace) return undefined
  if (request.logStartOffset !== log.logStartOffset) return undefined
  idleFetches.addFollower(fetch, progress)
  return idleFetches
}

function hasOffsetsOf(log: ReadableLog, sent: FetchedData): boolean {
  return (
    log.highWatermark === sent.highWatermark &&
    log.lastStableOffset === sent.lastStableOffset &&
    log.logStartOffset === sent.logStartOffset
  )
}
