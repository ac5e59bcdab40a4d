// Follower behaviour: handles the leader's appends, heartbeats, snapshots and `timeoutNow`.

import type { RaftCore } from './core.ts'
import { campaign } from './election.ts'
import type { Append, Heartbeat, SnapshotChunk, TimeoutNow } from './message.ts'
import { becomeFollower, resetElectionTimer, settleRole } from './roles.ts'
import { PartialSnapshot } from './snapshot-assembly.ts'
import { type LogIndex, type Snapshot, sameVoter, type VoterId } from './types.ts'

/**
 * Accepts the sender of a message as the leader of the current term, and resets the election timer.
 * Returns false if this node is the leader itself or already follows a different leader. The caller
 * must then ignore the message, because a term has only one leader.
 */
export function follow(core: RaftCore, leader: VoterId): boolean {
  if (core.role === 'leader') return false
  if (core.leader === undefined) {
    becomeFollower(core, core.term, leader)
    return true
  }
  if (!sameVoter(core.leader, leader)) return false
  core.leaderContactMs = core.nowMs
  resetElectionTimer(core)
  return true
}

export function onAppend(core: RaftCore, from: VoterId, message: Append): void {
  if (!isWellFormed(message) || !follow(core, from)) return
  const { log } = core
  if (message.prevIndex < log.commitIndex) {
    // A delayed or duplicate append. The log already matches the leader's up to the commit index.
    accept(core, from, log.commitIndex)
    return
  }
  if (log.termAt(message.prevIndex) !== message.prevTerm) {
    const { prevIndex, prevTerm } = message
    const hintIndex = log.lastWithTermAtMost(prevTerm, prevIndex, log.commitIndex)
    const hintTerm = log.termAt(hintIndex) ?? 0
    core.send(from, { kind: 'appendRejected', term: core.term, prevIndex, hintIndex, hintTerm })
    return
  }
  storeEntries(core, message)
  const provenIndex = message.prevIndex + message.entries.length
  commitTo(core, core.rules.followerCommit(message.commit, provenIndex, log.lastIndex))
  accept(core, from, provenIndex)
}

/** Truncates conflicting entries, appends new ones, and updates the configuration to match. */
function storeEntries(core: RaftCore, message: Append): void {
  const { log, membership, rules } = core
  const { entries, prevIndex } = message
  const firstNew = log.firstNew(prevIndex, entries)
  const cut = rules.truncationIndex(firstNew, prevIndex + entries.length, log.lastIndex)
  if (cut !== undefined) {
    log.truncateFrom(cut)
    if (rules.revertsConfiguration()) membership.truncatedFrom(cut)
  }
  for (let i = firstNew - prevIndex - 1; i < entries.length; i++) {
    const entry = entries[i]
    if (entry === undefined) break
    log.append(entry)
    membership.appended(entry)
  }
}

function commitTo(core: RaftCore, index: LogIndex): void {
  core.log.commitTo(index)
  settleRole(core)
}

export function onHeartbeat(core: RaftCore, from: VoterId, message: Heartbeat): void {
  if (!follow(core, from)) return
  commitTo(core, Math.min(message.commit, core.log.lastIndex))
  core.send(from, { kind: 'heartbeatResponse', term: core.term, round: message.round })
}

export function onSnapshotChunk(core: RaftCore, from: VoterId, message: SnapshotChunk): void {
  const { snapshotIndex, snapshotTerm } = message
  if (snapshotTerm > message.term || !follow(core, from)) return
  const { log } = core
  if (snapshotIndex <= log.commitIndex) {
    accept(core, from, log.commitIndex)
    return
  }
  if (log.termAt(snapshotIndex) === snapshotTerm) {
    // No snapshot needed: by the Log Matching property, the logs are identical up to this index.
    commitTo(core, snapshotIndex)
    accept(core, from, snapshotIndex)
    return
  }
  const snapshot = addSnapshotChunk(core, message)
  if (snapshot !== undefined) {
    install(core, snapshot)
    accept(core, from, snapshotIndex)
    return
  }
  const offset = core.partialSnapshot?.receivedBytes ?? 0
  core.send(from, { kind: 'snapshotChunkResponse', term: core.term, snapshotIndex, offset })
}

/** Adds a chunk, and returns the snapshot if it is now complete. */
function addSnapshotChunk(core: RaftCore, chunk: SnapshotChunk): Snapshot | undefined {
  if (chunk.totalBytes > core.config.snapshotBytesMax) return undefined
  if (!core.partialSnapshot?.isPartOf(chunk)) core.partialSnapshot = new PartialSnapshot(chunk)
  const partial = core.partialSnapshot
  partial.add(chunk)
  if (!partial.isComplete) return undefined
  core.partialSnapshot = undefined
  return partial.assemble()
}

/**
 * Replaces the snapshot and log in one atomic write. The state machine is restored after that write
 * is durable.
 */
function install(core: RaftCore, snapshot: Snapshot): void {
  core.log.restore(snapshot)
  core.membership.restored(snapshot.configuration, snapshot.index)
  core.restoring = snapshot
  core.restored = undefined
  core.unwrittenSnapshot = snapshot
  core.startMoved = true
  settleRole(core)
}

export function onTimeoutNow(core: RaftCore, from: VoterId, _message: TimeoutNow): void {
  if (core.role !== 'follower' || !sameVoter(core.leader, from)) return
  campaign(core, { transfer: true })
}

function accept(core: RaftCore, leader: VoterId, matchIndex: number): void {
  core.send(leader, { kind: 'appendAccepted', term: core.term, matchIndex })
}

function isWellFormed(message: Append): boolean {
  let { prevIndex: index, prevTerm: term } = message
  for (const entry of message.entries) {
    index += 1
    if (entry.index !== index || entry.term < term || entry.term > message.term) return false
    term = entry.term
  }
  return true
}
