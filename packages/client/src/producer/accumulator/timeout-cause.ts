// Determines what an expired record was waiting for, so that its delivery timeout error can name
// the cause.

import type { Batch, RecordSink } from './batch.ts'
import type { Failure } from './error-actions.ts'
import type { PartitionQueue } from './partition-queue.ts'
import type { LeaderView } from './request-grouper.ts'

const unanswered: Failure = { code: 'ERR_REQUEST_TIMEOUT', message: 'no response yet' }

const behindOthers: Failure = {
  code: 'ERR_REQUEST_TIMEOUT',
  message: 'waiting for the response to an earlier request',
}

/** `identityFailure` is the reason why the producer has no producer id; undefined if it has one. */
export function timeoutCause<S extends RecordSink, T>(
  { topic, partition }: PartitionQueue<S, T>,
  { lastFailure, state }: Batch<S, T>,
  leaders: LeaderView,
  identityFailure: Failure | undefined,
): Failure {
  if (lastFailure !== undefined) return lastFailure
  if (state === 'inFlight') return unanswered
  const leader = leaders.leaderOf(topic, partition)
  if (leader === undefined || leader.leaderId < 0) {
    return { code: 'LEADER_NOT_AVAILABLE', message: `${topic}-${partition} has no leader` }
  }
  return identityFailure ?? behindOthers
}
