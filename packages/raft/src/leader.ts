// Leader behaviour: appends the first entry of a term, handles follower responses, sends
// heartbeats, and steps down when it loses contact with a majority.

import { appendAsLeader, type EntryBody, maybeCommit, trackVoters, voterValues } from './commit.ts'
import type { RaftCore } from './core.ts'
import { Leadership } from './leadership.ts'
import type {
  AppendAccepted,
  AppendRejected,
  HeartbeatResponse,
  SnapshotChunkResponse,
} from './message.ts'
import type { Progress } from './progress.ts'
import { quorumValue } from './quorum.ts'
import { confirmReads } from './reads.ts'
import {
  appendAccepted,
  appendRejected,
  retryAppends,
  sendAppends,
  sendAppendsToAll,
} from './replication.ts'
import { becomeFollower } from './roles.ts'
import { continueSnapshot, retrySnapshot } from './snapshot-transfer.ts'
import { maybeSendTimeoutNow } from './transfer.ts'
import { entryBytes, type VoterId } from './types.ts'

export function becomeLeader(core: RaftCore): void {
  const { log } = core
  core.votes.clear()
  core.transition('leader')
  core.leader = core.id
  core.leaderContactMs = undefined
  const lastIndex = log.lastIndex
  const leadership = new Leadership(core.config, lastIndex + 1, core.nowMs)
  core.leadership = leadership
  for (const entry of log.entriesFrom(log.commitIndex + 1)) {
    leadership.uncommittedBytes += entryBytes(entry)
  }
  trackVoters(core, leadership, lastIndex)
  appendAsLeader(core, firstEntry(core))
}

/**
 * Creates the first entry of a term; committing it commits all earlier entries. The cluster's first
 * leader writes the initial voter set here, so that a node that joins with an empty directory
 * learns the voters from the log.
 */
function firstEntry(core: RaftCore): EntryBody {
  const { membership } = core
  if (membership.index > 0) return { kind: 'noop' }
  return { kind: 'config', configuration: membership.effective }
}

export function onAppendAccepted(core: RaftCore, from: VoterId, message: AppendAccepted): void {
  const progress = recordContact(core, from)
  if (progress === undefined) return
  if (appendAccepted(core, progress, message)) maybeCommit(core)
  if (core.leadership === undefined) return
  maybeSendTimeoutNow(core)
  sendAppends(core, progress)
}

export function onAppendRejected(core: RaftCore, from: VoterId, message: AppendRejected): void {
  const progress = recordContact(core, from)
  if (progress !== undefined) appendRejected(core, progress, message)
}

export function onHeartbeatResponse(
  core: RaftCore,
  from: VoterId,
  message: HeartbeatResponse,
): void {
  const progress = recordContact(core, from)
  if (progress === undefined || core.leadership === undefined) return
  const round = Math.min(message.round, core.leadership.reads.round)
  progress.ackedRound = Math.max(progress.ackedRound, round)
  confirmReads(core)
  retryAppends(core, progress)
}

export function onSnapshotChunkResponse(
  core: RaftCore,
  from: VoterId,
  message: SnapshotChunkResponse,
): void {
  const progress = recordContact(core, from)
  if (progress !== undefined) continueSnapshot(core, progress, message)
}

/**
 * Records contact with a follower. Returns undefined for an untracked node, such as a removed one.
 */
function recordContact(core: RaftCore, from: VoterId): Progress | undefined {
  const progress = core.leadership?.follower(from)
  if (progress !== undefined) progress.lastContactMs = core.nowMs
  return progress
}

export function broadcastHeartbeat(core: RaftCore, leadership: Leadership): void {
  leadership.heartbeatDueMs = core.nowMs + core.config.heartbeatMs
  for (const progress of leadership.followers) {
    core.send(progress.id, {
      kind: 'heartbeat',
      term: core.term,
      commit: core.rules.heartbeatCommit(core.log.commitIndex, progress.matchIndex),
      round: leadership.reads.round,
    })
  }
}

/**
 * Sends, in one batch, the appends that have accumulated since the last `Ready`, and a round of
 * heartbeats if a linearizable read is waiting for one.
 */
export function flushLeader(core: RaftCore): void {
  const { leadership } = core
  if (leadership === undefined) return
  if (leadership.reads.needsRound) {
    leadership.reads.beginRound()
    broadcastHeartbeat(core, leadership)
    confirmReads(core)
  }
  if (leadership.needsBroadcast) {
    leadership.needsBroadcast = false
    sendAppendsToAll(core, leadership)
  }
}

export function tickLeader(core: RaftCore, leadership: Leadership): void {
  const { config, nowMs, rules } = core
  const quorumContactMs = quorumValue(
    voterValues(core, nowMs, voter => leadership.follower(voter)?.aliveAtMs ?? leadership.sinceMs),
  )
  if (rules.hasLostQuorum(nowMs - quorumContactMs, config.checkQuorumMs)) {
    becomeFollower(core, core.term, undefined)
    return
  }
  const { transfer } = leadership
  if (transfer !== undefined && nowMs >= transfer.deadlineMs) leadership.transfer = undefined
  if (nowMs < leadership.heartbeatDueMs) return
  for (const progress of [...leadership.followers]) {
    const isSilent = nowMs - progress.aliveAtMs >= config.observerTimeoutMs
    if (isSilent && !core.membership.isVoter(progress.id)) leadership.forget(progress.id)
    else retrySnapshot(core, progress)
  }
  broadcastHeartbeat(core, leadership)
}
