// Admits, updates, replaces and removes the members of a consumer group, whichever protocol they
// use, and runs their timers.

import type { Effects } from '../effects.ts'
import type { Draft } from './draft.ts'
import { type ConsumerGroup, memberBytes, partitionBytes } from './group.ts'
import { noPartitions } from './partitions.ts'
import type { MemberMetadata } from './records.ts'
import { settingsOf } from './settings.ts'
import { type Failure, joinEpoch } from './types.ts'

/** Checks that the member exists and that `instanceId`, if given, belongs to that member. */
export function validateIdentity(
  group: ConsumerGroup,
  memberId: string,
  instanceId: string | undefined,
): Failure | undefined {
  const holder = instanceId === undefined ? memberId : group.staticMemberId(instanceId)
  if (holder === undefined || !group.members.has(holder)) return unknownMember(memberId)
  if (holder === memberId) return undefined
  return {
    error: 'FENCED_INSTANCE_ID',
    message: 'Another member has taken over this group.instance.id. Give each instance its own id.',
  }
}

export function unknownMember(memberId: string): Failure {
  const message = `Member ${memberId.slice(0, 200)} is not in the group. It must join again.`
  return { error: 'UNKNOWN_MEMBER_ID', message }
}

/**
 * The new metadata of a member that joins or changes. `formerId` is the id of the existing member
 * that is updated or replaced, if there is one.
 */
export interface Admission {
  readonly memberId: string
  readonly member: MemberMetadata
  readonly formerId: string | undefined
}

/**
 * Checks that adding or updating the member stays within the limits on group size and memory. The
 * memory check always passes if the member needs no additional memory.
 */
export function validateAdmission(
  { group, effects }: Draft,
  { memberId, member, formerId }: Admission,
  availableBytes: number,
): Failure | undefined {
  const { maxSize } = effects.config.consumer
  const former = formerId === undefined ? undefined : group.members.get(formerId)
  if (former === undefined && group.members.size >= maxSize) {
    const message = `The group has reached group.consumer.max.size (${maxSize} members).`
    return { error: 'GROUP_MAX_SIZE_REACHED', message }
  }
  if (member.pattern !== undefined && member.topics.size > 0) {
    const others = [...group.members.values()].filter(each => each !== former)
    const failure = validateCombinations([...others, member], each => group.matchCount(each))
    if (failure !== undefined) return failure
  }
  const formerBytes = former === undefined ? 0 : memberBytes(formerId ?? '', former)
  const growthBytes =
    memberBytes(memberId, member) - formerBytes + addedTopicsBytes(group, member.topics, effects)
  return validateGrowth(group, growthBytes, availableBytes, effects)
}

export function validateGrowth(
  group: { readonly bytes: number },
  growthBytes: number,
  availableBytes: number,
  { config: { maxBytes } }: Effects,
): Failure | undefined {
  if (growthBytes <= 0) return undefined
  if (group.bytes + growthBytes > maxBytes) {
    const message =
      `The members and subscriptions of a group may use at most ${maxBytes} bytes, ` +
      `but would use ${group.bytes + growthBytes}. Split the group into smaller groups.`
    return { error: 'GROUP_MAX_SIZE_REACHED', message }
  }
  return growthBytes <= availableBytes ? undefined : noMemory
}

export const noMemory = {
  error: 'COORDINATOR_NOT_AVAILABLE',
  message: 'The group coordinator has reached its memory limit for groups. Try again later.',
} as const satisfies Failure

/**
 * For members that subscribe to both a pattern and topic names, the assignor builds one topic list
 * for each distinct combination. This constant limits the total number of matched topics in those
 * lists; at the limit, the work takes about 0.1 s.
 */
const maxCombinedTopics = 200_000

/**
 * Returns an error if the subscriptions that have both a pattern and topic names match too many
 * topics in total. `matchCount` returns the number of topics that a pattern matches.
 */
export function validateCombinations(
  members: Iterable<MemberMetadata>,
  matchCount: (pattern: string) => number,
): Failure | undefined {
  const combinations = new Set<string>()
  let count = 0
  for (const { pattern, topics } of members) {
    if (pattern === undefined || topics.size === 0) continue
    const key = JSON.stringify([pattern, ...topics])
    if (!combinations.has(key)) count += matchCount(pattern)
    combinations.add(key)
  }
  if (count <= maxCombinedTopics) return undefined
  const message =
    `In one group, subscriptions that combine a pattern with topic names may match at most ` +
    `${maxCombinedTopics} topics in total, but would match ${count}. Give the members the same ` +
    'subscription, or split the group.'
  return { error: 'GROUP_MAX_SIZE_REACHED', message }
}

/**
 * The additional memory needed to assign the given topics, counting only topics new to the group.
 */
export function addedTopicsBytes(
  group: ConsumerGroup,
  names: ReadonlySet<string>,
  { context }: Effects,
): number {
  const subscribed = group.subscribedTopics()
  let count = 0
  for (const name of names) {
    if (!subscribed.has(name)) count += context.topicByName(name)?.partitionCount ?? 0
  }
  return count * partitionBytes
}

/**
 * Stores the member. A restarted static member takes over the partitions of the member that it
 * replaces. Returns whether the group needs a new target assignment.
 */
export function admit(draft: Draft, { memberId, member, formerId }: Admission): boolean {
  const { group } = draft
  const former = formerId === undefined ? undefined : group.members.get(formerId)
  if (formerId !== undefined && formerId !== memberId) {
    const target = group.targetOf(formerId)
    const { assigned } = group.assignmentOf(formerId)
    eraseMember(draft, formerId)
    draft.effects.endSession(group.groupId, formerId)
    draft.write({ kind: 'memberMetadata', memberId, value: member })
    draft.write({ kind: 'memberTarget', memberId, value: target })
    const epochs = { epoch: joinEpoch, previousEpoch: joinEpoch }
    const value = { ...epochs, state: 'stable', assigned, revoking: noPartitions } as const
    draft.write({ kind: 'memberAssignment', memberId, value })
  } else {
    draft.write({ kind: 'memberMetadata', memberId, value: member })
  }
  if (former === undefined) return true
  dropPatternIfUnused(draft, former.pattern)
  const isSameSubscription = isSameSet(former.topics, member.topics)
  return (
    !isSameSubscription || former.pattern !== member.pattern || former.assignor !== member.assignor
  )
}

/** Removes a member, which frees its partitions. The caller must advance the group epoch. */
export function removeMember(draft: Draft, memberId: string): void {
  const pattern = draft.group.members.get(memberId)?.pattern
  eraseMember(draft, memberId)
  draft.effects.endSession(draft.group.groupId, memberId)
  dropPatternIfUnused(draft, pattern)
}

/** Deletes all records of the group. Session timers keep running. */
export function eraseGroup(draft: Draft): void {
  const { group } = draft
  for (const memberId of [...group.members.keys()]) eraseMember(draft, memberId)
  for (const pattern of [...group.patterns.keys()]) dropPatternIfUnused(draft, pattern)
  draft.write({ kind: 'targetEpoch', value: undefined })
  draft.write({ kind: 'groupEpoch', value: undefined })
}

/**
 * Whether the member ran inside the same application as an embedded cluster, and joined before that
 * cluster restarted.
 */
export function isOrphaned(
  { runId }: Pick<MemberMetadata, 'runId'>,
  { context }: Effects,
): boolean {
  return runId !== undefined && runId !== context.runId
}

export function extendSession(group: ConsumerGroup, memberId: string, effects: Effects): void {
  const { groupId } = group
  const { sessionTimeoutMs } = group.members.get(memberId)?.classic ?? settingsOf(groupId, effects)
  effects.startSession(groupId, memberId, sessionTimeoutMs)
}

/**
 * Starts or restarts the timeout within which the member must revoke partitions, rejoin or sync.
 */
export function startRebalanceTimer(
  group: ConsumerGroup,
  memberId: string,
  effects: Effects,
): void {
  const { groupId } = group
  const timeoutMs = group.members.get(memberId)?.rebalanceTimeoutMs ?? 0
  effects.startRebalanceTimer(groupId, memberId, timeoutMs)
  effects.change({ kind: 'rebalanceTimerSet', groupId, memberId, isRunning: true })
}

export function stopRebalanceTimer(group: ConsumerGroup, memberId: string, effects: Effects): void {
  if (!group.hasRebalanceTimer(memberId)) return
  const { groupId } = group
  effects.stopRebalanceTimer(groupId, memberId)
  effects.change({ kind: 'rebalanceTimerSet', groupId, memberId, isRunning: false })
}

/**
 * Starts the members' timers on a new coordinator. When an application that embeds the cluster
 * restarts, the consumers in its process are gone, so their sessions expire immediately. Static
 * members are the exception: they get a full session, so that they can rejoin and get their
 * partitions back, unless a new target assignment is computed first.
 */
export function startTimers(group: ConsumerGroup, effects: Effects): void {
  for (const [memberId, member] of group.members) {
    const isGone = isOrphaned(member, effects) && member.instanceId === undefined
    if (isGone) effects.startSession(group.groupId, memberId, 0)
    else extendSession(group, memberId, effects)
    const isRevoking = group.assignmentOf(memberId).state === 'unrevoked'
    if (isRevoking) startRebalanceTimer(group, memberId, effects)
  }
}

export function isSameSet(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a === b || (a.size === b.size && [...a].every(name => b.has(name)))
}

/** Writes the member's tombstones in the order that Kafka's coordinator requires on replay. */
function eraseMember(draft: Draft, memberId: string): void {
  draft.write({ kind: 'memberAssignment', memberId, value: undefined })
  draft.write({ kind: 'memberTarget', memberId, value: undefined })
  draft.write({ kind: 'memberMetadata', memberId, value: undefined })
  stopRebalanceTimer(draft.group, memberId, draft.effects)
}

function dropPatternIfUnused(draft: Draft, pattern: string | undefined): void {
  const { group, effects } = draft
  if (pattern === undefined || group.isPatternUsed(pattern)) return
  if (group.patterns.has(pattern))
    draft.write({ kind: 'resolvedPattern', pattern, value: undefined })
  effects.change({ kind: 'patternChecked', groupId: group.groupId, pattern, version: undefined })
}
