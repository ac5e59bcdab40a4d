// The entry point for incoming messages: checks the recipient and the term, then dispatches.

import { zeroUuid } from '@klamm/base'
import type { RaftCore } from './core.ts'
import { followHint, onPreVote, onPreVoteResponse, onVote, onVoteResponse } from './election.ts'
import { onAppend, onHeartbeat, onSnapshotChunk, onTimeoutNow } from './follower.ts'
import {
  onAppendAccepted,
  onAppendRejected,
  onHeartbeatResponse,
  onSnapshotChunkResponse,
} from './leader.ts'
import type { Message, Packet } from './message.ts'
import { onObserve, onObserveResponse } from './observers.ts'
import { becomeFollower } from './roles.ts'
import { sameVoter, type VoterId } from './types.ts'

/**
 * How to treat a message whose term is higher or lower than this node's:
 * - `handle`: the term does not matter, or the handler checks it.
 * - `adopt`: that term has a leader or candidate; move to the term, then handle the message.
 * - `stepDown`: the message is a response that shows that this node's term is stale; step down
 *   regardless of what the response says.
 * - `refuse`: reject the message, so that the sender learns its term is stale.
 * - `drop`: ignore the message.
 */
const termRules = {
  preVote: { higher: 'handle', lower: 'handle' },
  preVoteResponse: { higher: 'stepDown', lower: 'handle' },
  vote: { higher: 'adopt', lower: 'handle' },
  voteResponse: { higher: 'stepDown', lower: 'drop' },
  append: { higher: 'adopt', lower: 'refuse' },
  appendAccepted: { higher: 'stepDown', lower: 'drop' },
  appendRejected: { higher: 'stepDown', lower: 'drop' },
  heartbeat: { higher: 'adopt', lower: 'refuse' },
  heartbeatResponse: { higher: 'stepDown', lower: 'drop' },
  snapshotChunk: { higher: 'adopt', lower: 'refuse' },
  snapshotChunkResponse: { higher: 'stepDown', lower: 'drop' },
  timeoutNow: { higher: 'drop', lower: 'drop' },
  observe: { higher: 'handle', lower: 'handle' },
  observeResponse: { higher: 'handle', lower: 'handle' },
} as const satisfies Record<
  Message['kind'],
  {
    readonly higher: 'handle' | 'adopt' | 'stepDown' | 'drop'
    readonly lower: 'handle' | 'refuse' | 'drop'
  }
>

export function step(core: RaftCore, packet: Packet): void {
  const { from, message } = packet
  if (!isAddressedToSelf(core, packet.to) || sameVoter(from, core.id)) return
  if (message.term > core.term && !handleHigherTerm(core, from, message)) return
  if (message.term < core.term && !handleLowerTerm(core, from, message)) return
  handle(core, from, message)
}

function isAddressedToSelf(core: RaftCore, to: VoterId): boolean {
  if (to.nodeId !== core.id.nodeId) return false
  return to.directoryId === core.id.directoryId || to.directoryId === zeroUuid
}

/**
 * Applies `termRules` to a message with a higher term. Returns true if the message should then be
 * passed to its handler.
 */
function handleHigherTerm(core: RaftCore, from: VoterId, message: Message): boolean {
  switch (termRules[message.kind].higher) {
    case 'handle':
      return true
    case 'drop':
      return false
    case 'adopt':
      if (message.kind === 'vote') {
        if (core.rules.isDisruptive(core.hasLeaderContact, message.transfer)) return false
        becomeFollower(core, message.term, undefined)
      } else becomeFollower(core, message.term, from)
      return true
    case 'stepDown':
      if (!isFromTrackedPeer(core, from)) return false
      becomeFollower(core, message.term, undefined)
      if (message.kind === 'preVoteResponse') followHint(core, message.leader)
      return false
  }
}

/**
 * Whether a higher term in a response from this peer should make this node step down. A leader
 * heeds only the nodes that it replicates to. A candidate or pre-candidate heeds only voters.
 */
function isFromTrackedPeer(core: RaftCore, from: VoterId): boolean {
  switch (core.role) {
    case 'leader':
      return core.leadership?.follower(from) !== undefined
    case 'candidate':
    case 'preCandidate':
      return core.membership.isVoter(from)
    default:
      return false
  }
}

/**
 * Applies `termRules` to a message with a lower term. Returns true if the message should then be
 * passed to its handler.
 */
function handleLowerTerm(core: RaftCore, from: VoterId, message: Message): boolean {
  switch (termRules[message.kind].lower) {
    case 'handle':
      return true
    case 'drop':
      return !core.rules.isOutdated(message.term, core.term)
    case 'refuse': {
      const prevIndex = message.kind === 'append' ? message.prevIndex : 0
      const hint = { hintIndex: 0, hintTerm: 0 }
      core.send(from, { kind: 'appendRejected', term: core.term, prevIndex, ...hint })
      return false
    }
  }
}

type MessageOf<Kind extends Message['kind']> = Extract<Message, { readonly kind: Kind }>

const handlers: {
  readonly [Kind in Message['kind']]: (
    core: RaftCore,
    from: VoterId,
    message: MessageOf<Kind>,
  ) => void
} = {
  preVote: onPreVote,
  preVoteResponse: onPreVoteResponse,
  vote: onVote,
  voteResponse: onVoteResponse,
  append: onAppend,
  appendAccepted: onAppendAccepted,
  appendRejected: onAppendRejected,
  heartbeat: onHeartbeat,
  heartbeatResponse: onHeartbeatResponse,
  snapshotChunk: onSnapshotChunk,
  snapshotChunkResponse: onSnapshotChunkResponse,
  timeoutNow: onTimeoutNow,
  observe: onObserve,
  observeResponse: onObserveResponse,
}

function handle<Kind extends Message['kind']>(
  core: RaftCore,
  from: VoterId,
  message: MessageOf<Kind> & { readonly kind: Kind },
): void {
  handlers[message.kind](core, from, message)
}
