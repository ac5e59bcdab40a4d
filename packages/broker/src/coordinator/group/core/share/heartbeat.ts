// Handles ShareGroupHeartbeat. Partitions are shared, so nothing is revoked: a member's epoch only
// identifies the assignment that the member has. A member that is behind the group epoch gets the
// current assignment.

import { isSameSet, unknownMember, validateGrowth } from '../consumer/members.ts'
import { type Failure, failedHeartbeat, joinEpoch } from '../consumer/types.ts'
import type { GroupContext } from '../context.ts'
import type { Effects } from '../effects.ts'
import type { ShareHeartbeatOperation } from '../operation.ts'
import type { ShareGroup } from './group.ts'
import type {
  ShareGroupRecord,
  ShareHeartbeatReply,
  ShareHeartbeatRequest,
  ShareMember,
  SubscribedTopic,
} from './types.ts'

const leaveEpoch = -1

/**
 * The maximum number of topics that a share group may subscribe to. The number is limited because
 * every heartbeat compares the group's topics with the metadata, and a single record lists them
 * all.
 */
const maxTopicsPerGroup = 10_000

/**
 * The maximum length of a topic name. We reject a subscription to a longer name, because the group
 * writes all subscribed names to the log each time a member joins or leaves.
 */
const maxTopicNameLength = 249

/** The shortest heartbeat interval of a member that subscribes to a missing topic. */
const missingTopicIntervalMs = 50

/** Runs the checks of a heartbeat that do not depend on the group's state. */
export function validateShareHeartbeat(request: ShareHeartbeatRequest): Failure | undefined {
  const message = problemWith(request)
  return message === undefined ? undefined : { error: 'INVALID_REQUEST', message }
}

function problemWith(request: ShareHeartbeatRequest): string | undefined {
  const { groupId, memberId, memberEpoch, rackId, topics } = request
  for (const [name, value] of Object.entries({
    GroupId: groupId,
    MemberId: memberId,
    RackId: rackId,
  })) {
    if (value?.trim() === '') return `${name} must not be empty.`
  }
  if (memberEpoch < leaveEpoch) return `MemberEpoch must be at least -1, got ${memberEpoch}.`
  if (memberEpoch === joinEpoch && !topics?.length) {
    return 'SubscribedTopicNames must not be empty when joining.'
  }
  const long = topics?.find(name => name.length > maxTopicNameLength)
  if (long === undefined) return undefined
  return `A topic name must have at most ${maxTopicNameLength} characters, got ${long.length}.`
}

export function shareHeartbeat(
  group: ShareGroup,
  operation: ShareHeartbeatOperation,
  effects: Effects,
): ShareHeartbeatReply {
  const { request, settings } = operation
  const { groupId, memberId, memberEpoch } = request
  const failure = validateMember(group, operation)
  if (failure !== undefined) return failedHeartbeat(failure)
  const accepted = { error: 'NONE', message: undefined, memberId } as const
  if (memberEpoch === leaveEpoch) {
    removeShareMember(group, memberId, effects)
    return { ...accepted, memberEpoch, heartbeatIntervalMs: 0, assignment: undefined }
  }
  const records = changesOf(group, operation, effects)
  const next = records.length === 0 ? group : group.after(records)
  const excess = validateSize(group, next, operation, effects)
  if (excess !== undefined) return failedHeartbeat(excess)
  for (const record of records) effects.append(record)
  effects.startSession(groupId, memberId, settings.sessionTimeoutMs)
  const { epoch, topics, wallMs } = next.epoch
  const subscribed = [...(next.members.get(memberId)?.topics ?? [])]
  const assignedTopics = subscribed.flatMap(name => {
    const topic = topics.get(name)
    return topic?.topicId === undefined ? [] : [topic]
  })
  // A missing topic may be too new to be in this broker's metadata, so check again soon.
  const soonMs = Math.max(missingTopicIntervalMs, Math.ceil(effects.at.wallMs - wallMs))
  const heartbeatIntervalMs = Math.min(
    settings.heartbeatIntervalMs,
    assignedTopics.length < subscribed.length ? soonMs : Infinity,
  )
  const reply = { ...accepted, memberEpoch: epoch, heartbeatIntervalMs }
  if (memberEpoch === epoch) return { ...reply, assignment: undefined }
  const assignment = next
    .assignmentOf(memberId)
    .map(({ topicId, partitions }) => ({ topicId, partitions }))
  return { ...reply, assignment, assignedTopics }
}

export function removeShareMember(group: ShareGroup, memberId: string, effects: Effects): void {
  const { groupId } = group
  const removal = { kind: 'shareMember', groupId, memberId, value: undefined } as const
  effects.append(removal)
  effects.append(nextEpoch(group.after([removal]), effects))
  effects.endSession(groupId, memberId)
}

/**
 * Returns the record that starts a new group epoch with the current subscriptions and metadata. A
 * group without members keeps its topics while there is memory, to notice those that are created.
 */
export function nextEpoch(group: ShareGroup, { at, context }: Effects): ShareGroupRecord {
  const topics = new Map<string, SubscribedTopic>()
  const isKept = group.members.size === 0 && context.memoryFraction() < 1
  for (const name of (isKept ? group.epoch.topics : group.subscribers()).keys()) {
    const before = group.epoch.topics.get(name)
    const { id: topicId, partitionCount = 0 } = context.topicByName(name) ?? {}
    const isCreatedLater =
      before !== undefined && (before.isCreatedLater || before.topicId !== topicId)
    topics.set(name, { name, topicId, partitionCount, isCreatedLater })
  }
  const value = { epoch: group.epoch.epoch + 1, wallMs: Math.floor(at.wallMs), topics }
  return { kind: 'shareEpoch', groupId: group.groupId, value }
}

function validateMember(
  { members, epoch: { epoch } }: ShareGroup,
  { request: { memberId, memberEpoch }, settings: { maxSize } }: ShareHeartbeatOperation,
): Failure | undefined {
  if (!members.has(memberId)) {
    if (memberEpoch !== joinEpoch) return unknownMember(memberId)
    if (members.size < maxSize) return undefined
    const message = `The group has reached group.share.max.size (${maxSize} members). Run fewer consumers, or raise that broker config.`
    return { error: 'GROUP_MAX_SIZE_REACHED', message }
  }
  if (memberEpoch <= epoch) return undefined
  const message = `The member epoch must be at most ${epoch}, got ${memberEpoch}. Join again.`
  return { error: 'FENCED_MEMBER_EPOCH', message }
}

function validateSize(
  group: ShareGroup,
  next: ShareGroup,
  { availableBytes }: ShareHeartbeatOperation,
  effects: Effects,
): Failure | undefined {
  const { size } = next.epoch.topics
  if (size <= maxTopicsPerGroup) {
    return validateGrowth(group, next.bytes - group.bytes, availableBytes, effects)
  }
  const message = `A share group may subscribe to at most ${maxTopicsPerGroup} topics, got ${size}.`
  return { error: 'INVALID_REQUEST', message }
}

/**
 * The records to append for this heartbeat: one for the member if it is new or has changed, and one
 * for a new group epoch if the subscription or the subscribed topics have changed.
 */
function changesOf(
  group: ShareGroup,
  { request, settings }: ShareHeartbeatOperation,
  effects: Effects,
): ShareGroupRecord[] {
  const { groupId, memberId, clientId, clientHost, runId, topics } = request
  const known = group.members.get(memberId)
  const value: ShareMember = {
    rackId: request.rackId ?? (request.memberEpoch === joinEpoch ? undefined : known?.rackId),
    clientId,
    clientHost,
    runId,
    topics: topics === undefined ? (known?.topics ?? new Set()) : new Set(topics),
    sessionTimeoutMs: settings.sessionTimeoutMs,
  }
  const isResubscribed = known === undefined || !isSameSet(known.topics, value.topics)
  const isChanged = isResubscribed || comparedFields.some(field => known[field] !== value[field])
  const records: ShareGroupRecord[] = isChanged
    ? [{ kind: 'shareMember', groupId, memberId, value }]
    : []
  if (!isResubscribed && !hasStaleTopics(group, effects.context)) return records
  return [...records, nextEpoch(group.after(records), effects)]
}

const comparedFields = ['rackId', 'clientId', 'clientHost', 'runId', 'sessionTimeoutMs'] as const

function hasStaleTopics(group: ShareGroup, context: GroupContext): boolean {
  for (const { name, topicId, partitionCount } of group.epoch.topics.values()) {
    const now = context.topicByName(name)
    if (now?.id !== topicId || (now?.partitionCount ?? 0) !== partitionCount) return true
  }
  return false
}
