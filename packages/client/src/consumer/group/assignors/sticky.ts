// Kafka's sticky assignors. With `sticky`, members revoke everything and report their previous
// partitions in user data; with `cooperative-sticky`, they revoke only those that move (KIP-429).

import type { Assignor, AssignorInput, GroupAssignment, GroupMember } from './assignor.ts'
import { balance } from './balance.ts'
import { difference, listOf, partitionsOf, type TopicPartition } from './partitions.ts'
import {
  decodeGeneration,
  decodeStickyUserData,
  encodeGeneration,
  encodeStickyUserData,
} from './sticky-user-data.ts'

export const sticky: Assignor = {
  name: 'sticky',
  isCooperative: false,
  assign: input => balance({ ...input, members: input.members.map(withUserData) }),
  userData: encodeStickyUserData,
}

export const cooperativeSticky: Assignor = {
  name: 'cooperative-sticky',
  isCooperative: true,
  assign: assignCooperatively,
  // Repeat the generation in the user data for older group leaders. The subscription's own
  // generation field exists only since version 2.
  userData: (_owned, generationId) => encodeGeneration(generationId),
}

/**
 * Returns the member with the partitions and generation from its user data. An eager member's
 * subscription lists no owned partitions, so it reports its previous partitions in the user data.
 */
function withUserData(member: GroupMember): GroupMember {
  const reported = member.userData === undefined ? undefined : decodeStickyUserData(member.userData)
  return {
    ...member,
    owned: reported?.owned ?? new Map(),
    generationId: reported?.generationId ?? -1,
  }
}

/**
 * Moving a partition to another member takes two rebalances. The first leaves the partition
 * unassigned, so the old owner revokes it and rejoins. The rejoin starts a second rebalance, which
 * assigns the partition to the new owner.
 */
function assignCooperatively(input: AssignorInput): GroupAssignment {
  const members = input.members.map(withGeneration)
  const wanted = balance({ ...input, members })
  const changing: TopicPartition[] = []
  const held = partitionsOf(members.flatMap(({ owned }) => listOf(owned)))
  for (const { memberId, owned } of members) {
    const added = difference(wanted.get(memberId) ?? new Map(), owned)
    changing.push(...listOf(added).filter(p => held.get(p.topic)?.includes(p.partition) === true))
  }
  const withheld = partitionsOf(changing)
  return new Map(
    members.map(({ memberId, owned }) => {
      const all = wanted.get(memberId) ?? new Map()
      // A partition that changes owner is withheld until the next rebalance, so that the old owner
      // can revoke it first. A partition that this member already owns does not change owner, so
      // assign it now, even if another member also claims to own it.
      const kept = listOf(all).filter(({ topic, partition }) => {
        const isMine = owned.get(topic)?.includes(partition) === true
        return isMine || withheld.get(topic)?.includes(partition) !== true
      })
      return [memberId, partitionsOf(kept)]
    }),
  )
}

function withGeneration(member: GroupMember): GroupMember {
  if (member.generationId >= 0 || member.userData === undefined) return member
  return { ...member, generationId: decodeGeneration(member.userData) ?? -1 }
}
