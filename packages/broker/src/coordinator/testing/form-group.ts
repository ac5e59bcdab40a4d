// Helpers that bring a group into the initial state that a test needs.

import { assert } from '@klamm/base'
import type { JoinReply, JoinRequest } from '../group/core/types.ts'
import type { Asked, TestShard } from './test-shard.ts'

/** A one-byte assignment that identifies the member. */
export function assignmentOf(memberId: string): Uint8Array {
  return new Uint8Array([memberId.charCodeAt(0)])
}

/** A consumer's subscription to the topics, version 0, followed by `suffix` as user data. */
export function subscription(
  topics: readonly string[],
  suffix: readonly number[] = [],
): Uint8Array {
  const bytes = [0, 0, 0, 0, 0, topics.length]
  for (const topic of topics) {
    bytes.push(0, topic.length)
    for (let i = 0; i < topic.length; i++) bytes.push(topic.charCodeAt(i))
  }
  return new Uint8Array([...bytes, ...suffix])
}

/** Joins the given members to an empty group and waits out the initial rebalance delay. */
export function joinAll(
  shard: TestShard,
  memberIds: readonly string[],
  request: Partial<JoinRequest> = {},
): readonly Asked<JoinReply>[] {
  const joins = memberIds.map(id => shard.join({ ...request, clientId: id }, id))
  shard.advance(shard.config.initialRebalanceDelayMs)
  return joins
}

/** Sends SyncGroup for each member. The leader assigns `assignmentOf(memberId)` to each. */
export function syncAll(shard: TestShard, groupId = 'g'): void {
  const group = shard.groups.groups.get(groupId)
  assert(group !== undefined, 'there is a group to sync')
  const { generationId, leaderId } = group
  const memberIds = [...group.members.keys()]
  const everybody = memberIds.map(memberId => ({ memberId, assignment: assignmentOf(memberId) }))
  for (const memberId of memberIds) {
    const assignments = memberId === leaderId ? everybody : []
    shard.sync({ groupId, memberId, generationId, assignments })
  }
}

/** Forms a stable group of dynamic members with the given ids, in its first generation. */
export function stableGroup(
  shard: TestShard,
  memberIds: readonly string[],
  request: Partial<JoinRequest> = {},
): void {
  joinAll(shard, memberIds, request)
  syncAll(shard, request.groupId)
}

/** Rejoins every member, the leader last, and brings the next generation to the stable state. */
export function rejoinAll(shard: TestShard, groupId = 'g'): void {
  const group = shard.groups.groups.get(groupId)
  assert(group !== undefined, 'there is a group to rejoin')
  for (const { memberId, groupInstanceId, protocols } of group.members.values()) {
    shard.join({ groupId, memberId, groupInstanceId, protocols })
  }
  syncAll(shard, groupId)
}
