// REP-17: a fetch session skips a partition only if reading it would return nothing new, and if a
// follower's fetch of it would change nothing on the leader. Lag checks and checkpoints skip a
// replica only if they would do nothing. This file runs the full scans that the broker avoids.
// REP-19: a push stream is idle only if its follower has been told everything.

import type { Broker } from '@klamm/broker'
import type { CachedPartition } from '../../../packages/broker/src/fetch/core/fetch-session.ts'
import type { Stream } from '../../../packages/broker/src/replication/pushers.ts'
import { demand } from '../violation.ts'
import type { Replica } from './log-reading.ts'

export function checkIdlePartitions(broker: Broker): void {
  checkFetchSessions(broker)
  const { changed } = broker.partitions
  for (const replica of broker.partitions) {
    const where = `broker ${broker.brokerId}, ${replica.topicName}-${replica.partitionIndex}`
    demand('REP-17', changed.awaitsTick(replica) || !hasLaggingFollower(replica), () => {
      return `${where}: a follower lacks records, but no lag check is due`
    })
    demand('REP-17', changed.awaitsCheckpoint(replica) || isCheckpointed(replica), () => {
      return `${where}: high watermark ${replica.highWatermark} is not due for a checkpoint`
    })
    const missed = missedByIdleStream(replica)
    demand('REP-19', missed === undefined, () => `${where}: an idle stream has missed ${missed}`)
  }
}

function missedByIdleStream({ leader, log, highWatermark }: Replica): string | undefined {
  for (const { brokerId, idleFetch, logStartOffset } of leader?.followers.values() ?? []) {
    const position = (idleFetch as Partial<Stream> | undefined)?.position
    if (position === undefined) continue
    if (position.nextOffset !== log.logEndOffset) return `the records from ${position.nextOffset}`
    if (position.sentHighWatermark !== highWatermark) return `high watermark ${highWatermark}`
    if (highWatermark !== log.logEndOffset) return 'that its records are not committed'
    if (logStartOffset !== log.logStartOffset) return 'a new log start offset'
    if (!leader?.partition.isr.includes(brokerId)) return `that ${brokerId} has left the ISR`
  }
  return undefined
}

function hasLaggingFollower({ leader, log }: Replica): boolean {
  return [...(leader?.followers.values() ?? [])].some(each => each.logEndOffset < log.logEndOffset)
}

function isCheckpointed({ log, highWatermark }: Replica): boolean {
  return log.checkpointedHighWatermark >= Math.min(highWatermark, log.durableEndOffset)
}

function checkFetchSessions(broker: Broker): void {
  const { topics } = broker.quorum.image
  for (const session of broker.fetchSessions.sessions) {
    for (const cached of session.idle()) {
      const { topicId, topicName, partitionIndex } = cached.request
      const topic = topicId === undefined ? topics.byName(topicName ?? '') : topics.byId(topicId)
      const replica = topic && broker.partitions.get(topic.id, partitionIndex)
      const missed = replica === undefined ? 'the removal of the replica' : change(cached, replica)
      demand('REP-17', missed === undefined, () => {
        const client = session.isFollower ? `broker ${session.conditions.replicaId}` : 'a consumer'
        const where = `broker ${broker.brokerId}, ${topicName}-${partitionIndex}`
        return `${where}: the fetch session of ${client} has missed ${missed}`
      })
    }
  }
}

/** Describes the change that a fetch of the partition would find, or undefined if there is none. */
function change(cached: CachedPartition, replica: Replica): string | undefined {
  const { request, sent, session } = cached
  const log = replica.readable()
  if (log === undefined) return 'that the partition has no leader'
  if (![-1, log.leaderEpoch].includes(request.currentLeaderEpoch)) return 'a new leader epoch'
  for (const name of ['highWatermark', 'lastStableOffset', 'logStartOffset'] as const) {
    if (sent[name] !== log[name]) return `${name} ${log[name]} (it has ${sent[name]})`
  }
  if (session.isFollower) return changeForFollower(cached, replica)
  const { isolationLevel, apiVersion } = session.conditions
  if (apiVersion < 11 && !log.isLeader) return 'the end of the leadership'
  const endOffset = isolationLevel === 1 ? log.lastStableOffset : log.highWatermark
  if (request.fetchOffset < endOffset) return `the records from ${request.fetchOffset}`
  return request.fetchOffset > log.logEndOffset ? 'a truncation' : undefined
}

function changeForFollower(
  { request, session }: CachedPartition,
  { leader, log }: Replica,
): string | undefined {
  if (leader === undefined) return 'the end of the leadership'
  if (request.fetchOffset !== log.logEndOffset) return `the records from ${request.fetchOffset}`
  if (request.logStartOffset !== log.logStartOffset) return 'that the log start offsets differ'
  const { replicaId, brokerEpoch, hasDiskSpace } = session.conditions
  if (!leader.partition.isr.includes(replicaId)) return 'its removal from the ISR'
  const progress = leader.followers.get(replicaId)
  const isKnown =
    progress?.logEndOffset === request.fetchOffset &&
    progress.logStartOffset === request.logStartOffset &&
    progress.brokerEpoch === brokerEpoch &&
    progress.hasDiskSpace === hasDiskSpace &&
    progress.lastFetchMs >= session.lastFetchMs
  return isKnown ? undefined : 'that the leader has another state for the follower'
}
