// The autopilot's answer to a broker that stops or leaves: whether it may go, or should wait.

import type { HandOver } from '../controller/types.ts'
import { type Member, type Members, stays } from './members.ts'
import type { Repair } from './repair.ts'

export interface HandOverFacts {
  readonly members: Members
  readonly repair: Pick<Repair, 'draining' | 'lastCopies'>
  /** The brokers that have a replica, or are meant to. */
  readonly storing: ReadonlySet<number>
  /** See `Roles.stopping`. */
  readonly stopping: readonly number[]
  /** The brokers whose processes are still finishing requests and jobs before they stop. */
  readonly finishing: readonly number[]
  readonly voterIds: readonly number[]
  readonly wantedVoterIds: readonly number[]
  /** Whether a change of voters is not committed yet. */
  readonly isQuorumChanging: boolean
  /** Whether the voters are the wanted ones, and those that serve respond. */
  readonly areVotersSettled: boolean
}

export function handOverOf(facts: HandOverFacts, { id, intent }: Member): HandOver {
  const { members, repair, storing, stopping, voterIds, wantedVoterIds } = facts
  if (intent === 'stay') return 'none'
  if (repair.draining.has(id)) return 'moving'
  const votes = voterIds.includes(id)
  if (facts.isQuorumChanging || (votes && !wantedVoterIds.includes(id))) return 'waiting'
  if (intent === 'leave') return votes || storing.has(id) ? 'waiting' : 'done'
  if (votes && !facts.areVotersSettled) return 'waiting'
  // If all brokers stop, none takes over, so running jobs need these to record their results.
  const isInUse = facts.finishing.some(each => members.get(each)?.isActive)
  if (isInUse && (votes || storing.has(id)) && ![...members.values()].some(stays)) return 'waiting'
  if (!repair.lastCopies.has(id)) return 'done'
  // The last copy may stay behind only if the whole cluster stops (PILOT-7). A broker that has just
  // fallen silent or crashed may be about to return.
  const others = [...members.values()].filter(each => !stopping.includes(each.id))
  if (others.some(stays)) return 'last'
  return others.some(({ mayReturnSoon }) => mayReturnSoon) ? 'waiting' : 'done'
}
