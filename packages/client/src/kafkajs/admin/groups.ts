// KafkaJS's group and offset API, in which member metadata and assignments stay encoded.

import { Buffer } from 'node:buffer'
import type { Admin as OurAdmin } from '../../admin/admin.ts'
import type { GroupDescription as Described } from '../../admin/group-description.ts'
import type { Outcome } from '../../admin/retry-loop.ts'
import { KafkaError } from '../../errors.ts'
import {
  type DeleteGroupsResult,
  KafkaJSDeleteGroupsError,
  KafkaJSNonRetriableError,
  KafkaJSProtocolError,
} from '../errors.ts'
import type { PartitionOffset } from '../partition-types.ts'
import { kafkaJsErrorOf } from '../translation.ts'
import { requireArray } from './arguments.ts'
import type { SeekEntry } from './topics.ts'

/** The state of a consumer group. */
export type ConsumerGroupState =
  'Unknown' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Empty'

/** A member of a group. */
export interface MemberDescription {
  memberId: string
  clientId: string
  clientHost: string
  /** Decode with `AssignerProtocol.MemberMetadata`. */
  memberMetadata: Buffer
  /** Decode with `AssignerProtocol.MemberAssignment`. */
  memberAssignment: Buffer
}

/** A group, with its state and members. */
export interface GroupDescription {
  errorCode: number
  groupId: string
  members: MemberDescription[]
  /** The name of the assigner that the group agreed on. */
  protocol: string
  protocolType: string
  state: ConsumerGroupState
}

/** The result of `Admin.describeGroups`. */
export interface GroupDescriptions {
  groups: GroupDescription[]
}

/** A group, as `Admin.listGroups` reports it. */
export interface GroupOverview {
  groupId: string
  protocolType: string
}

/** A group's committed offset in one partition, with its metadata. */
export type FetchOffsetsPartition = PartitionOffset & { metadata: string | null }

export interface FetchOffsetsQuery {
  groupId: string
  /** Default: all topics for which the group has committed offsets. */
  topics?: string[]
  /**
   * If true, converts placeholder offsets to real offsets and commits the result. KafkaJS's
   * `resetOffsets` stores such placeholders: `-1` for the end of the log and `-2` for the start.
   */
  resolveOffsets?: boolean
}

export interface FetchedOffsets {
  topic: string
  partitions: FetchOffsetsPartition[]
}

export interface SetOffsetsRequest {
  groupId: string
  topic: string
  partitions: SeekEntry[]
}

export interface ResetOffsetsRequest {
  groupId: string
  topic: string
  /** If true, resets to the start of the log; otherwise to the end. Default: false. */
  earliest?: boolean
}

export async function fetchOffsets(
  admin: OurAdmin,
  { groupId, topics, resolveOffsets = false }: FetchOffsetsQuery,
): Promise<FetchedOffsets[]> {
  // An empty list means all topics, as in KafkaJS.
  const asked = topics === undefined || topics.length === 0 ? undefined : topics
  const found = await admin.fetchOffsets({ groupId, topics: asked })
  const fetched = found.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions.map(({ partition, offset, metadata }) => {
      return { partition, offset: `${offset}`, metadata: metadata || null }
    }),
  }))
  if (!resolveOffsets) return fetched
  return Promise.all(fetched.map(each => resolvePlaceholderOffsets(admin, groupId, each)))
}

async function resolvePlaceholderOffsets(
  admin: OurAdmin,
  groupId: string,
  { topic, partitions }: FetchedOffsets,
): Promise<FetchedOffsets> {
  const open = partitions.filter(({ offset }) => Number(offset) < 0)
  if (open.length === 0) return { topic, partitions }
  const ends = new Map((await admin.fetchTopicOffsets(topic)).map(each => [each.partition, each]))
  const offsetOf = ({ partition, offset }: SeekEntry): string => {
    const { low, high } = ends.get(partition) ?? {}
    return `${(offset === '-2' ? low : high) ?? offset}`
  }
  const offsets = open.map(each => ({ partition: each.partition, offset: offsetOf(each) }))
  await setOffsets(admin, { groupId, topic, partitions: offsets })
  const known = new Map(offsets.map(({ partition, offset }) => [partition, offset]))
  return {
    topic,
    partitions: partitions.map(each => {
      return { ...each, offset: known.get(each.partition) ?? each.offset }
    }),
  }
}

export async function setOffsets(
  admin: OurAdmin,
  { groupId, topic, partitions }: SetOffsetsRequest,
): Promise<void> {
  requireArray('partitions', partitions)
  const ours = partitions.map(({ partition, offset }) => ({ partition, offset: Number(offset) }))
  await explainIfGroupHasMembers(groupId, () =>
    admin.setOffsets({ groupId, topic, partitions: ours }),
  )
}

export async function resetOffsets(
  admin: OurAdmin,
  { groupId, topic, earliest = false }: ResetOffsetsRequest,
): Promise<void> {
  const to = earliest ? 'earliest' : 'latest'
  await explainIfGroupHasMembers(groupId, () => admin.resetOffsets({ groupId, topic, to }))
}

/**
 * Runs `set`. If it fails with UNKNOWN_MEMBER_ID, which means that the group still has members,
 * throws an error that explains this.
 */
async function explainIfGroupHasMembers(
  groupId: string,
  set: () => Promise<unknown>,
): Promise<void> {
  try {
    await set()
  } catch (error) {
    if (!KafkaError.is(error) || error.code !== 'UNKNOWN_MEMBER_ID') throw error
    const message = `the group ${groupId} has members; stop its consumers before setting offsets`
    throw new KafkaJSNonRetriableError(message, { cause: error })
  }
}

export async function listGroups(admin: OurAdmin): Promise<{ groups: GroupOverview[] }> {
  const found = await admin.listGroups()
  return { groups: found.map(({ groupId, protocolType }) => ({ groupId, protocolType })) }
}

export async function describeGroups(
  admin: OurAdmin,
  groupIds: string[],
): Promise<GroupDescriptions> {
  requireArray('groupIds', groupIds)
  const outcomes = await admin.describeGroups(groupIds, { failures: 'return' })
  return { groups: outcomes.map(groupOf) }
}

export async function deleteGroups(
  admin: OurAdmin,
  groupIds: string[],
): Promise<DeleteGroupsResult[]> {
  requireArray('groupIds', groupIds)
  const outcomes = await admin.deleteGroups(groupIds, { failures: 'return' })
  const failed = outcomes.flatMap(({ key: groupId, error: ours }) => {
    if (ours === undefined) return []
    const error = kafkaJsErrorOf(ours)
    // A client-side error fails the whole call.
    if (!(error instanceof KafkaJSProtocolError)) throw error
    return [{ groupId, errorCode: error.code, error }]
  })
  if (failed.length > 0) throw new KafkaJSDeleteGroupsError('Error in DeleteGroups', failed)
  return groupIds.map(groupId => ({ groupId, errorCode: 0 }))
}

/**
 * Reports an unknown group as `Dead`. KafkaJS was written for older brokers, which did the same.
 */
export function groupOf(outcome: Outcome<string, Described>): GroupDescription {
  const { key: groupId, value: group, error } = outcome
  if (error?.code === 'GROUP_ID_NOT_FOUND') return { ...deadGroup, groupId }
  if (error !== undefined) throw error
  const { protocol, protocolType } = group
  const members = group.members.map(({ memberId, clientId, clientHost, ...bytes }) => ({
    memberId,
    clientId,
    clientHost,
    memberMetadata: Buffer.from(bytes.metadataBytes),
    memberAssignment: Buffer.from(bytes.assignmentBytes),
  }))
  // Other group protocols may have states that KafkaJS's types lack.
  const state = group.state as ConsumerGroupState
  return { errorCode: 0, groupId, members, protocol, protocolType, state }
}

const deadGroup: Omit<GroupDescription, 'groupId'> = {
  errorCode: 0,
  members: [],
  protocol: '',
  protocolType: '',
  state: 'Dead',
}
