// Chooses the voters among the data brokers, and the next single change that leads there.

import { assert } from '@klamm/base'
import { type ConfigChange, type Status, sameVoter, type VoterId } from '@klamm/raft'
import {
  countInZone,
  isGoing,
  isGone,
  lowest,
  type Member,
  type Members,
  stays,
} from './members.ts'

export type QuorumView = Pick<
  Status,
  'id' | 'configuration' | 'configurationIndex' | 'commitIndex' | 'lastIndex' | 'followers'
>

/** A Raft node counts as live if the leader has heard from it within this many ms. */
const liveWithinMs = 1_000

/** A new voter counts toward the majority at once, so it may lack at most this many entries. */
const maxLagEntries = 100

/**
 * Three voters or one. Two would tolerate no failure, and double the chance of one. If so many
 * brokers stop that three voters would lose their majority, the vote goes to one that stays.
 *
 * The only voter stays alone while there are `hasSoleCopies`. A quorum that outlived it would have
 * offline partitions for good, and would keep the backup from being restored.
 */
export function wantedVoters(
  members: Members,
  data: readonly number[],
  voterIds: readonly number[],
  hasSoleCopies: boolean,
): readonly number[] {
  const all = [...members.values()]
  const isData = ({ id }: Member) => data.includes(id)
  const votes = ({ id }: Member) => voterIds.includes(id)
  // A broker that no longer stores data keeps its vote until a data broker can take it.
  const mayVote = (each: Member): boolean => {
    if (isData(each)) return votes(each) || stays(each)
    return votes(each) && each.intent === 'stay' && !isGone(each)
  }
  const choose = (count: number, pool: readonly Member[]): Member[] => {
    const chosen: Member[] = []
    while (chosen.length < count) {
      const next = lowest(
        pool.filter(each => !chosen.includes(each)),
        each => [
          !isData(each),
          isGoing(each),
          !votes(each) && !each.isSettled,
          countInZone(each, chosen),
        ],
      )
      if (next === undefined) break
      chosen.push(next)
    }
    return chosen
  }
  const three = data.length >= 3 ? choose(3, all.filter(mayVote)) : []
  const isStopping = three.some(({ isActive, intent }) => isActive && intent !== 'stay')
  const isDoomed = isStopping && three.filter(stays).length < 2
  const isEarly =
    hasSoleCopies && voterIds.length === 1 && three.some(each => votes(each) && stays(each))
  if (isEarly) return voterIds
  if (three.length === 3 && !isDoomed) return three.map(({ id }) => id)
  // A sole voter that is silent for a moment keeps its vote: it is the leader that plans this.
  const isSole = (each: Member) => voterIds.length === 1 && votes(each) && !isGoing(each)
  const pool = all.filter(each => isData(each) && (stays(each) || isSole(each)))
  return pool.length === 0 ? voterIds : choose(1, pool).map(({ id }) => id)
}

export interface VoterStep {
  readonly change: ConfigChange | undefined
  /** When to look at the quorum again. Undefined if the voters are the wanted ones, and live. */
  readonly wakeMs: number | undefined
}

/** How often to look at the quorum: during the first second of a wait, and after it. In ms. */
const pollMs = { first: 20, later: 250 }

/**
 * Takes the voters to the wanted ones, one change at a time. A change must leave a majority that
 * has responded since the change became due (PILOT-1). Recent contact is not enough: standbys that
 * have just lost power together would get the votes one after another. Nor is any later contact: a
 * message can arrive after its sender has died, so the voter must also have the log up to then.
 */
export class VoterChanges {
  /** The wanted voters, sorted, as text. */
  #goal = ''
  /** When the next change became due, and the leader's last index then. */
  #dueSinceMs = 0
  #dueIndex = 0

  next(members: Members, wanted: readonly number[], quorum: QuorumView, nowMs: number): VoterStep {
    const isHeard = (sinceMs: number, index: number) => (voter: VoterId) => {
      if (members.get(voter.nodeId)?.hasEnded === true) return false
      if (sameVoter(voter, quorum.id)) return true
      const follower = quorum.followers.find(({ id }) => sameVoter(id, voter))
      if (follower === undefined || follower.matchIndex < index) return false
      return (follower.lastContactMs ?? Number.NEGATIVE_INFINITY) > sinceMs
    }
    const { voters } = quorum.configuration
    const isLive = isHeard(nowMs - liveWithinMs, 0)
    const change = nextChange(members, wanted, quorum, isLive)
    const goal = `${wanted.toSorted()}`
    if (goal !== this.#goal || change === undefined) this.#becomeDue(quorum, nowMs)
    this.#goal = goal
    const isCommitted = quorum.configurationIndex <= quorum.commitIndex
    if (change === undefined) {
      const isWanted = `${voters.map(({ nodeId }) => nodeId).sort()}` === goal
      // A voter that serves but is silent may have returned with another disk.
      const areLive = voters.every(each => isLive(each) || !stays(members.get(each.nodeId)))
      const isSettled = isCommitted && isWanted && areLive
      return { change, wakeMs: isSettled ? undefined : nowMs + pollMs.later }
    }
    const isProven = isHeard(Math.max(this.#dueSinceMs, nowMs - liveWithinMs), this.#dueIndex)
    const isAdded = change.kind === 'addVoter'
    const after = isAdded ? [...voters, change.voter] : voters.filter(each => each !== change.voter)
    const hasMajority = 2 * after.filter(isProven).length > after.length
    if (isCommitted && hasMajority && (!isAdded || isProven(change.voter))) {
      assert(isAdded || after.length === voters.length - 1, 'only a voter is removed')
      this.#becomeDue(quorum, nowMs)
      return { change, wakeMs: nowMs + pollMs.first }
    }
    const isFresh = nowMs - this.#dueSinceMs < liveWithinMs
    return { change: undefined, wakeMs: nowMs + (isFresh ? pollMs.first : pollMs.later) }
  }

  #becomeDue({ lastIndex }: QuorumView, nowMs: number): void {
    this.#dueSinceMs = nowMs
    this.#dueIndex = lastIndex
  }
}

/** Undefined also while a wanted voter is not ready: the voters stay as they are until all are. */
function nextChange(
  members: Members,
  wanted: readonly number[],
  { id, configuration: { voters }, followers, lastIndex }: QuorumView,
  isLive: (voter: VoterId) => boolean,
): ConfigChange | undefined {
  const ready = followers.filter(each => {
    const isNear = each.state === 'replicate' && lastIndex - each.matchIndex <= maxLagEntries
    return !each.isVoter && isNear && isLive(each.id)
  })
  const observer = (nodeId: number) => ready.find(each => each.id.nodeId === nodeId)?.id
  // A broker that has lost its disk returns as an observer with another directory id.
  const isSuperseded = (voter: VoterId) => !isLive(voter) && observer(voter.nodeId) !== undefined
  const kept = voters.filter(voter => wanted.includes(voter.nodeId) && !isSuperseded(voter))
  const missing = wanted.filter(nodeId => !kept.some(each => each.nodeId === nodeId))
  const joining = missing.flatMap(nodeId => observer(nodeId) ?? [])
  if (joining.length < missing.length) return undefined
  // The leader's own vote goes last, because removing it costs an election.
  const out = lowest(
    voters.filter(voter => !kept.includes(voter)),
    voter => [isLive(voter), stays(members.get(voter.nodeId)), voter.nodeId === id.nodeId],
  )
  // Remove a dead voter first: beside it, a new voter that died at once would end the quorum.
  const mayWait = out === undefined || (isLive(out) && voters.length <= wanted.length)
  const [taken] = joining
  if (mayWait && taken !== undefined) return { kind: 'addVoter', voter: taken }
  return out && { kind: 'removeVoter', voter: out }
}
