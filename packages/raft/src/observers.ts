// An observer replicates the log but does not vote. This module lets an observer find the leader
// and register with it.

import type { RaftCore } from './core.ts'
import { followHint } from './election.ts'
import type { Leadership } from './leadership.ts'
import type { Observe, ObserveResponse } from './message.ts'
import { sendAppends } from './replication.ts'
import { anyDirectory, sameVoter, type VoterId } from './types.ts'

/**
 * Sends an `observe` message to the next known node, in round-robin order. Called when an observer
 * has no contact with a leader.
 */
export function searchForLeader(core: RaftCore): void {
  // The node that is contacted below may be down. Use a short timeout, so that the observer soon
  // tries the next node.
  const { heartbeatMs } = core.config
  core.electionDeadlineMs = core.nowMs + 2 * heartbeatMs + core.random.below(heartbeatMs)
  if (core.leader !== undefined) {
    core.leader = undefined
    core.roleChanged = true
  }
  core.mayFollowHint = true
  const known = core.membership.voters.filter(voter => !sameVoter(voter, core.id))
  const otherContacts = core.contacts.filter(
    nodeId => nodeId !== core.id.nodeId && !known.some(voter => voter.nodeId === nodeId),
  )
  const targets = [...known, ...otherContacts.map(anyDirectory)]
  const target = targets[core.nextContact % Math.max(1, targets.length)]
  core.nextContact += 1
  if (target !== undefined) core.send(target, { kind: 'observe', term: core.term })
}

export function onObserve(core: RaftCore, from: VoterId, message: Observe): void {
  const { leadership } = core
  if (leadership === undefined) {
    core.send(from, { kind: 'observeResponse', term: core.term, leader: core.leader })
    return
  }
  const known = leadership.follower(from)
  if (known === undefined && observerCount(core, leadership) >= core.config.observersMax) return
  const progress = leadership.addFollower(from, core.log.lastIndex, core.nowMs)
  // A sender with a different term does not follow this leader yet, so its message must not count
  // as contact for check-quorum.
  if (known === undefined || message.term === core.term) progress.lastContactMs = core.nowMs
  sendAppends(core, progress)
}

export function onObserveResponse(core: RaftCore, _from: VoterId, message: ObserveResponse): void {
  if (!core.hasLeaderContact) followHint(core, message.leader)
}

function observerCount(core: RaftCore, leadership: Leadership): number {
  let count = 0
  for (const { id } of leadership.followers) if (!core.membership.isVoter(id)) count += 1
  return count
}
