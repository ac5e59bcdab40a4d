// Results of proposals and requests. Expected rejections are returned as values, never thrown.

import type { LogPosition, VoterId } from './types.ts'

/**
 * - `notLeader`: retry on `leader`, if known.
 * - `unreadable`: this node's state is unreadable, so it does not participate.
 * - `tooLarge`: the proposal exceeds `entryBytesMax`.
 * - `busy`: too many uncommitted bytes or pending reads; retry later.
 * - `transferring`: a leadership transfer is in progress; the next leader will be known soon.
 */
export type ProposeRefusal = 'notLeader' | 'unreadable' | 'tooLarge' | 'busy' | 'transferring'

/**
 * Why the leader refused to add or remove a voter.
 * - `notReady`: the leader has not yet committed an entry in its own term (invariant RAFT-12).
 * - `changePending`: an earlier configuration change is not committed yet.
 * - `alreadyVoter` / `notVoter`: the change would have no effect.
 * - `nodeHasVoter`: a voter with the same node id but another directory id must be removed first.
 * - `notCaughtUp`: the node to add is not currently replicating the log as an observer, or is more
 *   than `newVoterLagMaxEntries` behind.
 * - `lastVoter`: the only voter cannot be removed.
 */
export type ConfigRefusal =
  | 'notReady'
  | 'changePending'
  | 'alreadyVoter'
  | 'notVoter'
  | 'nodeHasVoter'
  | 'notCaughtUp'
  | 'lastVoter'

/** `noTarget`: the target is not a voter or is this node, or there is no other active voter. */
export type TransferRefusal = 'noTarget'

export interface Refused<Reason extends string> {
  readonly ok: false
  readonly reason: Reason
  readonly leader: VoterId | undefined
}

/** The proposal was appended but is not yet committed; see `Ready.apply`. */
export interface Proposed {
  readonly ok: true
  readonly position: LogPosition
}

export type ProposeResult = Proposed | Refused<ProposeRefusal>
export type ConfigChangeResult = Proposed | Refused<ProposeRefusal | ConfigRefusal>

export type ReadIndexResult = { readonly ok: true } | Refused<'notLeader' | 'unreadable' | 'busy'>

export type TransferResult =
  | { readonly ok: true; readonly to: VoterId }
  | Refused<'notLeader' | 'unreadable' | 'transferring' | TransferRefusal>

/** Adds or removes a single voter. */
export type ConfigChange =
  | { readonly kind: 'addVoter'; readonly voter: VoterId }
  | { readonly kind: 'removeVoter'; readonly voter: VoterId }
