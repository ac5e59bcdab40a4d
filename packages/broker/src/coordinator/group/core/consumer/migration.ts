// Converts a classic group into a consumer group (KIP-848) and back, while its members keep
// consuming. Each conversion is one record batch, which deletes the records of the old group type
// and writes those of the new type. Committed offsets are not affected.

import { loadGroup } from '../classic/departures.ts'
import { ClassicGroup } from '../classic/group.ts'
import { type Member, metadataOf, noBytes } from '../classic/member.ts'
import { failParkedRequests } from '../classic/rebalance.ts'
import { commonProtocols } from '../classic/select-protocol.ts'
import type { Effects } from '../effects.ts'
import type { GroupMetadataMember, GroupMetadataRecord } from '../records.ts'
import { consumerProtocolType } from '../subscription.ts'
import { assignmentBytes, classicMember, partitionsByName } from './classic-format.ts'
import type { Draft } from './draft.ts'
import type { ConsumerGroup } from './group.ts'
import { eraseGroup, extendSession } from './members.ts'
import { addAt, atEpoch, entriesOf, has, type PartitionSet } from './partitions.ts'
import type { MemberMetadata } from './records.ts'
import { advanceEpoch, hashTopics } from './target.ts'
import type { Failure } from './types.ts'

interface ConvertedMember {
  readonly memberId: string
  readonly metadata: MemberMetadata
  readonly assigned: PartitionSet
  /** The partitions that the member owned when it last joined. */
  readonly claimed: PartitionSet
}

/**
 * Converts a classic group to a KIP-848 consumer group, or returns the reason why that is not
 * possible. `draft` receives the records of the new group, and `draft.group` must be empty at
 * first. Members keep their partitions. The classic generation id becomes their member epoch.
 */
export function upgrade(draft: Draft, classic: ClassicGroup): Failure | undefined {
  const { group, effects } = draft
  const members = convertedMembers(classic, effects)
  if (typeof members === 'string') {
    const message = `The group is a classic group and cannot become a consumer group: ${members}.`
    return { error: 'GROUP_ID_NOT_FOUND', message }
  }
  const epoch = classic.generationId
  for (const { memberId, metadata, assigned, claimed } of members) {
    // A cooperative member may still be consuming partitions that its assignment no longer lists.
    const revoking = new Map<string, Map<number, number>>()
    for (const [topicId, partition] of entriesOf(claimed)) {
      if (!has(assigned, topicId, partition)) addAt(revoking, topicId, partition, 0)
    }
    const state = revoking.size > 0 ? 'unrevoked' : 'stable'
    const held = { assigned: atEpoch(assigned, epoch), revoking }
    draft.write({ kind: 'memberMetadata', memberId, value: metadata })
    draft.write({ kind: 'memberTarget', memberId, value: assigned })
    const value = { epoch, previousEpoch: epoch, state, ...held } as const
    draft.write({ kind: 'memberAssignment', memberId, value })
    extendSession(group, memberId, effects)
  }
  const topicsHash = hashTopics(group, effects.context)
  draft.write({ kind: 'groupEpoch', value: { epoch, topicsHash, wallMs: effects.at.wallMs } })
  draft.write({ kind: 'targetEpoch', value: { epoch, wallMs: 0 } })
  // Trigger a new target assignment: the classic group may have been rebalancing, so its assignment
  // may be incomplete.
  if (members.length > 0) advanceEpoch(draft)
  for (const member of classic.members.values()) {
    failParkedRequests(member, 'REBALANCE_IN_PROGRESS', effects)
  }
  effects.stopJoinTimer(group.groupId)
  effects.stopSyncTimer(group.groupId)
  return undefined
}

/**
 * Converts the group to a classic group if it is ready for conversion; otherwise advances the group
 * epoch. Call this after members have left or were fenced.
 */
export function afterRemoval(draft: Draft): void {
  if (!downgradeIfReady(draft)) advanceEpoch(draft)
}

/**
 * Converts the group to a classic group if all members use the classic protocol and have reached
 * the latest epoch. Returns whether the group was converted.
 *
 * The epochs must match because a classic group has only one generation id. A member with another
 * epoch would lose its partitions without a chance to commit its offsets.
 */
export function downgradeIfReady(draft: Draft): boolean {
  const { group, effects } = draft
  const { size } = group.members
  if (size === 0 || group.classicCount < size) return false
  if (!effects.config.consumer.mayDowngrade || size > effects.config.maxSize) return false
  const generationId = group.targetEpoch.epoch
  for (const memberId of group.members.keys()) {
    if (group.assignmentOf(memberId).epoch !== generationId) return false
  }
  const members = classicMembers(group, effects)
  const [first] = members
  if (first === undefined) return false
  const [protocolName] = commonProtocols(members)
  // The converted group must start with a rebalance, even if the coordinator fails over first. So
  // add a fake member to the stored group. Its session timeout is zero, which marks a member that
  // has left. Every coordinator that loads the group will remove the fake member and start a
  // rebalance. See classic/departures.ts.
  const departed = { memberId: '', groupInstanceId: undefined, sessionTimeoutMs: 0 }
  const record: GroupMetadataRecord = {
    ...emptyRecord(group),
    generationId,
    protocolName,
    leaderId: first.memberId,
    stateWallMs: effects.at.wallMs,
    members: [...members, { ...first, ...departed, assignment: noBytes }],
  }
  eraseGroup(draft)
  effects.append(record)
  effects.change({ kind: 'groupChanged', group: loadGroup(record, effects) })
  return true
}

/**
 * Converts an empty KIP-848 group to a classic group. Returns the new group and the log record that
 * stores it.
 */
export function downgradeEmpty(draft: Draft): [ClassicGroup, GroupMetadataRecord] {
  const record = emptyRecord(draft.group)
  eraseGroup(draft)
  draft.effects.append(record)
  return [ClassicGroup.fromRecord(record), record]
}

function emptyRecord({ groupId, epoch }: ConsumerGroup): GroupMetadataRecord {
  return {
    kind: 'groupMetadata',
    groupId,
    protocolType: consumerProtocolType,
    generationId: epoch.epoch,
    protocolName: undefined,
    leaderId: undefined,
    stateWallMs: epoch.wallMs,
    members: [],
  }
}

function classicMembers(group: ConsumerGroup, { context }: Effects): GroupMetadataMember[] {
  return [...group.members].flatMap(([memberId, member]) => {
    const { instanceId, clientId, clientHost, runId, rebalanceTimeoutMs, classic } = member
    if (classic === undefined) return []
    const { assigned } = group.assignmentOf(memberId)
    const assignment = assignmentBytes(assigned, classic.protocols, context)
    const client = { memberId, groupInstanceId: instanceId, clientId, clientHost, runId }
    return [{ ...client, ...classic, rebalanceTimeoutMs, assignment }]
  })
}

/** Returns the members, or the reason why they cannot be converted. */
function convertedMembers(classic: ClassicGroup, effects: Effects): ConvertedMember[] | string {
  if (classic.members.size === 0) return []
  const { mayUpgrade, maxSize } = effects.config.consumer
  if (!mayUpgrade) return 'group.consumer.migration.policy forbids converting a non-empty group'
  if (classic.protocolType !== consumerProtocolType) return 'its members are not consumers'
  if (classic.members.size >= maxSize) return `it has reached group.consumer.max.size (${maxSize})`
  const members: ConvertedMember[] = []
  for (const member of classic.members.values()) {
    // A member that still awaits its first generation owns no partitions, and will join again.
    if (member.isNew) continue
    const converted = convertedMember(member, classic, effects)
    if (typeof converted === 'string') return converted
    members.push(converted)
  }
  return members
}

function convertedMember(
  member: Member,
  { protocolName }: ClassicGroup,
  { context }: Effects,
): ConvertedMember | string {
  const { consumerProtocol } = context
  const metadata = metadataOf(member, protocolName)
  const subscription = consumerProtocol.decodeSubscription(
    metadata.length > 0 ? metadata : (member.protocols[0]?.metadata ?? noBytes),
  )
  const assignment =
    member.assignment.length === 0
      ? { assigned: [], hasUserData: false }
      : consumerProtocol.decodeAssignment(member.assignment)
  if (subscription === undefined || assignment === undefined) {
    return 'the subscription or assignment of a member is malformed'
  }
  if (assignment.hasUserData) {
    return 'its assignor sends user data, which the conversion would lose. Stop all members first'
  }
  return {
    memberId: member.memberId,
    metadata: classicMember(member, subscription),
    assigned: partitionsByName(assignment.assigned, context),
    claimed: partitionsByName(subscription.owned, context),
  }
}
