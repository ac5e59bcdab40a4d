// Leadership transfer (Raft thesis §3.10): the leader stops accepting proposals, replicates its
// whole log to the target voter, and then sends that voter `timeoutNow`.

import { mostUpToDate } from './commit.ts'
import type { RaftCore } from './core.ts'
import type { TransferResult } from './results.ts'
import { sameVoter, type VoterId } from './types.ts'

export function startTransfer(core: RaftCore, wanted: VoterId | undefined): TransferResult {
  const { leadership } = core
  const leader = core.leader
  if (leadership === undefined) return { ok: false, reason: core.notLeaderReason, leader }
  if (leadership.transfer !== undefined) return { ok: false, reason: 'transferring', leader }
  const to = wanted ?? mostUpToDate(core, leadership)
  if (to === undefined || sameVoter(to, core.id) || !core.membership.isVoter(to)) {
    return { ok: false, reason: 'noTarget', leader }
  }
  const deadlineMs = core.nowMs + core.config.transferTimeoutMs
  leadership.transfer = { to, deadlineMs, sentTimeoutNow: false }
  leadership.needsBroadcast = true
  maybeSendTimeoutNow(core)
  return { ok: true, to }
}

/** Sends `timeoutNow` once the target has the whole log, which it needs to win the election. */
export function maybeSendTimeoutNow(core: RaftCore): void {
  const transfer = core.leadership?.transfer
  if (transfer === undefined || transfer.sentTimeoutNow) return
  const progress = core.leadership?.follower(transfer.to)
  if (progress?.matchIndex !== core.log.lastIndex) return
  transfer.sentTimeoutNow = true
  core.send(transfer.to, { kind: 'timeoutNow', term: core.term })
}
