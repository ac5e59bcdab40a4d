// Operations that change the log: proposing an entry, adding or removing a voter, and compaction.

import { assert } from '@klamm/base'
import { appendAsLeader } from './commit.ts'
import type { RaftCore } from './core.ts'
import { changedConfiguration } from './membership.ts'
import type {
  ConfigChange,
  ConfigChangeResult,
  ConfigRefusal,
  ProposeRefusal,
  ProposeResult,
  Refused,
} from './results.ts'
import type { LogIndex, VoterId } from './types.ts'

export function propose(core: RaftCore, data: Uint8Array): ProposeResult {
  const refusal = proposalRefusal(core)
  if (refusal !== undefined) return refused(core, refusal)
  const { config, leadership } = core
  if (data.length > config.entryBytesMax) return refused(core, 'tooLarge')
  const waiting = leadership?.uncommittedBytes ?? 0
  if (waiting > 0 && waiting + data.length > config.uncommittedBytesMax) {
    return refused(core, 'busy')
  }
  return { ok: true, position: appendAsLeader(core, { kind: 'normal', data }) }
}

export function proposeConfigChange(core: RaftCore, change: ConfigChange): ConfigChangeResult {
  const refusal = proposalRefusal(core)
  if (refusal !== undefined) return refused(core, refusal)
  const { hasCommittedInTerm, log, membership, rules } = core
  const isPending = membership.index > log.commitIndex
  if (!rules.mayChangeConfiguration(hasCommittedInTerm, isPending)) {
    return refused(core, isPending ? 'changePending' : 'notReady')
  }
  const configuration = changedConfiguration(membership.effective, change)
  if (typeof configuration === 'string') return refused(core, configuration)
  if (change.kind === 'addVoter' && !isCaughtUp(core, change.voter)) {
    return refused(core, 'notCaughtUp')
  }
  return { ok: true, position: appendAsLeader(core, { kind: 'config', configuration }) }
}

/**
 * A new voter counts toward the quorum as soon as the configuration entry that adds it is appended.
 * Adding a voter that is lagging or down would increase the number of acknowledgements needed for a
 * commit, without supplying any of them (Raft thesis §4.2.1).
 */
function isCaughtUp(core: RaftCore, voter: VoterId): boolean {
  const progress = core.leadership?.follower(voter)
  if (progress?.state !== 'replicate') return false
  if (!progress.isActive(core.nowMs, core.config.electionTimeoutMs)) return false
  return core.log.lastIndex - progress.matchIndex <= core.config.newVoterLagMaxEntries
}

function proposalRefusal(core: RaftCore): ProposeRefusal | undefined {
  if (core.leadership === undefined) return core.notLeaderReason
  return core.leadership.transfer === undefined ? undefined : 'transferring'
}

function refused<Reason extends ProposeRefusal | ConfigRefusal>(
  core: RaftCore,
  reason: Reason,
): Refused<Reason> {
  return { ok: false, reason, leader: core.leader }
}

export function compactLog(core: RaftCore, index: LogIndex, data: Uint8Array): void {
  assert(index <= core.appliedIndex, 'cannot snapshot Raft entries that are not applied yet')
  const { log, membership } = core
  if (index <= log.snapshot.index) return
  const snapshot = {
    index,
    term: log.entryAt(index).term,
    configuration: membership.at(index),
    data,
  }
  const moved = log.compact(snapshot, core.config.compactionMarginEntries)
  membership.compactedTo(index)
  core.unwrittenSnapshot = snapshot
  core.startMoved ||= moved
}
