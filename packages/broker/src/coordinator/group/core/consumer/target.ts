// The group epoch and the target assignment: when the epoch advances, and when and how the
// coordinator computes the assignment that the members then converge to.

import type { GroupContext, Topic } from '../context.ts'
import { type AssignorName, assignors } from './assignors/index.ts'
import type { Subscriber } from './assignors/subscribers.ts'
import type { Draft } from './draft.ts'
import type { ConsumerGroup } from './group.ts'
import { isOrphaned, removeMember } from './members.ts'
import { isSame } from './partitions.ts'
import type { MemberMetadata } from './records.ts'
import { settingsOf } from './settings.ts'
import type { ConsumerGroupConfig } from './types.ts'

export function advanceEpoch(draft: Draft): void {
  const { group, effects } = draft
  const epoch = group.epoch.epoch === 0x7fff_ffff ? 1 : group.epoch.epoch + 1
  const topicsHash = hashTopics(group, effects.context)
  draft.write({ kind: 'groupEpoch', value: { epoch, topicsHash, wallMs: effects.at.wallMs } })
}

/**
 * Brings the group epoch and the target assignment up to date, while a request from the member
 * `memberId` is handled. If the cluster's metadata and the group are unchanged, this takes constant
 * time.
 */
export function updateTarget(draft: Draft, memberId: string): void {
  const { group, effects } = draft
  const version = effects.context.metadataVersion()
  if (group.topicsVersion !== version) {
    effects.change({ kind: 'topicsChecked', groupId: group.groupId, version })
    if (hashTopics(group, effects.context) !== group.epoch.topicsHash) advanceEpoch(draft)
  }
  if (group.targetEpoch.epoch === group.epoch.epoch) return
  // Use the absolute value, so that setting the wall clock back does not delay the assignment.
  const ageMs = Math.abs(effects.at.wallMs - group.targetEpoch.wallMs)
  const isDue = ageMs >= settingsOf(group.groupId, effects).assignmentIntervalMs
  if (!isDue && group.members.size > 1) return
  removeOrphans(draft, memberId)
  assign(draft)
}

/** The assignor that most members request. Ties are broken by the broker's order of preference. */
export function assignorOf(group: ConsumerGroup, config: ConsumerGroupConfig): AssignorName {
  const votes = new Map<string | undefined, number>()
  for (const { assignor } of group.members.values()) {
    votes.set(assignor, (votes.get(assignor) ?? 0) + 1)
  }
  return config.assignors.reduce((best, name) => {
    return (votes.get(name) ?? 0) > (votes.get(best) ?? 0) ? name : best
  })
}

/** A 52-bit hash of the subscribed topics. The order of the topics does not affect the hash. */
export function hashTopics(group: ConsumerGroup, context: GroupContext): number {
  let high = 0
  let low = 0
  for (const name of group.subscribedTopics()) {
    const topic = context.topicByName(name)
    if (topic === undefined) continue
    const text = `${topic.partitionCount} ${topic.id}`
    high = (high + hashText(text, 0x0100_0193)) >>> 0
    low = (low + hashText(text, 0x5bd1_e995)) >>> 0
  }
  return (high >>> 12) * 2 ** 32 + low
}

function hashText(text: string, multiplier: number): number {
  let hash = 0x811c_9dc5
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), multiplier)
    hash ^= hash >>> 15
  }
  return hash >>> 0
}

/**
 * Removes the members that are presumed dead, so that a rebalance does not wait for them. A member
 * is presumed dead if it shared a process with an embedded cluster that has since restarted.
 */
function removeOrphans(draft: Draft, requesterId: string): void {
  const orphans = [...draft.group.members].filter(([memberId, member]) => {
    return memberId !== requesterId && isOrphaned(member, draft.effects)
  })
  for (const [memberId] of orphans) removeMember(draft, memberId)
  if (orphans.length > 0) advanceEpoch(draft)
}

function assign(draft: Draft): void {
  const { group, effects } = draft
  const assignor = assignors[assignorOf(group, effects.config.consumer)]
  for (const [memberId, value] of assignor(subscribersOf(group, effects.context))) {
    const isChanged = !isSame(value, group.targetOf(memberId))
    if (isChanged) draft.write({ kind: 'memberTarget', memberId, value })
  }
  draft.write({
    kind: 'targetEpoch',
    value: { epoch: group.epoch.epoch, wallMs: effects.at.wallMs },
  })
}

/**
 * The members, as input for the assignor. They are sorted, so that the assignment does not depend
 * on the order in which records were loaded.
 */
function subscribersOf(group: ConsumerGroup, context: GroupContext): Subscriber[] {
  const existing = new Map<string, Topic | undefined>()
  for (const name of group.subscribedTopics()) existing.set(name, context.topicByName(name))
  // Cache the sorted lists: a pattern may match thousands of topics, too many to sort per member.
  const lists = new Map<string, readonly Topic[]>()
  const topicsOf = (member: MemberMetadata): readonly Topic[] => {
    const names = new Set([...member.topics, ...group.matchedTopics(member)])
    return [...names].sort().flatMap(name => existing.get(name) ?? [])
  }
  return [...group.members]
    .map(([memberId, member]) => {
      const key = JSON.stringify([member.pattern, ...member.topics])
      const topics = lists.getOrInsertComputed(key, () => topicsOf(member))
      const order = `${member.instanceId ?? ''} ${memberId}`
      return { memberId, topics, previous: group.targetOf(memberId), order }
    })
    .sort((a, b) => (a.order < b.order ? -1 : 1))
}
