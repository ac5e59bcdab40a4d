// Quorum arithmetic: the highest value (such as a match index) that a majority of voters has
// reached, and the result of an election.

import { assert } from '@klamm/base'

/** The size of a majority of `count` voters. Any two majorities of the same voters intersect. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1
}

/**
 * Given one value per voter, returns the largest value that a majority has reached. Used for match
 * indexes, acknowledged heartbeat rounds and last contact times.
 */
export function quorumValue(values: readonly number[]): number {
  assert(values.length > 0, 'a quorum must have at least one voter')
  const descending = values.toSorted((a, b) => b - a)
  return descending[majority(values.length) - 1] ?? 0
}

export type VoteOutcome = 'won' | 'lost' | 'pending'

/** `votes` has one element per voter: true if granted, false if rejected, undefined if pending. */
export function voteOutcome(votes: readonly (boolean | undefined)[]): VoteOutcome {
  const needed = majority(votes.length)
  let granted = 0
  let refused = 0
  for (const vote of votes) {
    if (vote === true) granted += 1
    else if (vote === false) refused += 1
  }
  if (votes.length > 0 && granted >= needed) return 'won'
  return votes.length - refused < needed ? 'lost' : 'pending'
}
