// Selects a group's protocol (assignment strategy) by vote, among those that all members support.

import type { Member } from './member.ts'

/** The names of the protocols that every member supports. */
export function commonProtocols(members: Iterable<Pick<Member, 'protocols'>>): ReadonlySet<string> {
  let common: Set<string> | undefined
  for (const { protocols } of members) {
    const names = new Set<string>()
    for (const { name } of protocols) {
      if (common === undefined || common.has(name)) names.add(name)
    }
    common = names
  }
  return common ?? new Set()
}

/**
 * Each member votes for its most preferred common protocol. A tie goes to the choice of the older
 * member. Returns undefined if there is no common protocol.
 */
export function selectProtocol(members: Iterable<Member>): string | undefined {
  const all = [...members]
  const common = commonProtocols(all)
  const votes = new Map<string, number>()
  for (const { protocols } of all) {
    const vote = protocols.find(({ name }) => common.has(name))
    if (vote !== undefined) votes.set(vote.name, (votes.get(vote.name) ?? 0) + 1)
  }
  let winner: string | undefined
  let most = 0
  for (const [name, count] of votes) {
    if (count > most) [winner, most] = [name, count]
  }
  return winner
}
