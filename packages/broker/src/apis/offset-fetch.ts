// OffsetFetch (9): returns committed offsets. If a partition has no committed offset or the group
// is unknown, the result is offset -1 and no error. v2 adds a top-level error, and a null topic
// list to request all partitions. v3 adds the throttle time and v5 the leader epoch (KIP-320). v6
// is the first flexible version. v7 can require stable offsets (KIP-447). v8 adds batched groups
// (KIP-709), v9 member epochs (KIP-848; ignored for classic groups) and v10 topic ids.

import {
  type ErrorName,
  errorCodes,
  KafkaError,
  OffsetFetch,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
  zeroUuid,
} from '@klamm/protocol'
import type { OffsetFetchReply, OffsetFetchTopic } from '../coordinator/group/core/types.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { handler, type RequestContext } from '../request/handler.ts'
import { deduplicate } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'groups' | 'metadata' | 'confirmNotFenced'>
type GroupResponse = OffsetFetchResponse['groups'][number]
type TopicResponse = GroupResponse['topics'][number]

/** One group of a request, in a form that is independent of the API version. */
interface RequestedGroup {
  readonly groupId: string
  readonly memberId?: string | null
  readonly memberEpoch?: number
  readonly topics: readonly RequestedTopic[] | null
}

interface RequestedTopic {
  readonly name: string
  readonly topicId: string
  readonly partitionIndexes: readonly number[]
}

export const offsetFetch = handler({
  schema: OffsetFetch,
  versions: [1, 10],
  async handle(needs: Needs, context, request) {
    const asked = deduplicate(groupsOf(request, context.apiVersion), ({ groupId }) => groupId)
    // Another broker may have taken over as coordinator without this broker knowing. We would then
    // return stale offsets, because we read them from local state. To rule that out, first confirm
    // that the controller has not fenced this broker.
    const isUnfenced = await needs.confirmNotFenced(context.signal)
    const groups = isUnfenced
      ? asked.map(group => fetchGroup(needs, context, group, request.requireStable))
      : asked.map(group => refused(group, errorCodes.NOT_COORDINATOR))
    return response(await Promise.all(groups), context.apiVersion)
  },
  refuse(request, errorCode, { apiVersion }) {
    const groups = groupsOf(request, apiVersion).map(group => refused(group, errorCode))
    return response(groups, apiVersion)
  },
})

/** Before v8, the request has no group list: its top-level fields describe one group. */
function groupsOf(request: OffsetFetchRequest, apiVersion: number): readonly RequestedGroup[] {
  if (apiVersion >= 8) return request.groups
  const topics = request.topics?.map(topic => ({ ...topic, topicId: zeroUuid })) ?? null
  return [{ groupId: request.groupId, topics }]
}

async function fetchGroup(
  { groups, metadata }: Needs,
  { apiVersion, signal }: RequestContext,
  asked: RequestedGroup,
  requireStable: boolean,
): Promise<GroupResponse> {
  const { groupId, memberId, memberEpoch = -1 } = asked
  const member = memberEpoch < 0 ? undefined : { memberId: memberId ?? '', memberEpoch }
  const { image } = metadata
  const isById = apiVersion >= 10
  const known = asked.topics?.map(topic => namedTopic(image, topic, isById))
  const topics = known?.filter(topic => topic !== undefined)
  try {
    const reply = await groups.fetchOffsets({ groupId, topics, requireStable, member }, signal)
    const found =
      asked.topics === null
        ? allTopics(image, reply, isById)
        : requestedTopics(asked.topics, known ?? [], reply)
    const klammHasStarted = reply.hasStarted === true
    return { groupId, topics: found, errorCode: errorCodes.NONE, klammHasStarted }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return refused(asked, errorCodes[groupError(error.errorName)])
  }
}

/**
 * The coordinator reports a timeout as COORDINATOR_NOT_AVAILABLE, which clients do not expect from
 * OffsetFetch. NOT_COORDINATOR makes them find the coordinator again and retry.
 */
function groupError(error: ErrorName): ErrorName {
  return error === 'COORDINATOR_NOT_AVAILABLE' ? 'NOT_COORDINATOR' : error
}

/**
 * Returns undefined for an unknown topic id. An unknown topic name is accepted, because the group
 * may still have offsets under that name.
 */
function namedTopic(
  image: MetadataImage,
  asked: RequestedTopic,
  isById: boolean,
): OffsetFetchTopic | undefined {
  const topic = isById ? image.topics.byId(asked.topicId) : image.topics.byName(asked.name)
  if (isById && topic === undefined) return undefined
  const name = topic?.name ?? asked.name
  return { topic: name, topicId: topic?.id, partitions: asked.partitionIndexes }
}

function requestedTopics(
  asked: readonly RequestedTopic[],
  known: readonly (OffsetFetchTopic | undefined)[],
  reply: OffsetFetchReply,
): readonly TopicResponse[] {
  // The coordinator's reply contains only the known topics, in request order.
  const found = reply.topics[Symbol.iterator]()
  return asked.map((topic, i) => {
    if (known[i] === undefined) return failedTopic(topic, errorCodes.UNKNOWN_TOPIC_ID)
    const partitions = found.next().value?.partitions.map(fetchedPartition) ?? []
    return { name: topic.name, topicId: topic.topicId, partitions }
  })
}

function allTopics(
  image: MetadataImage,
  reply: OffsetFetchReply,
  isById: boolean,
): readonly TopicResponse[] {
  return reply.topics.flatMap(({ topic: name, topicId: committedFor, partitions }) => {
    const topicId = image.topics.byName(name)?.id
    // Skip offsets that belong to a deleted topic, even if a new topic now has the same name.
    const isGone = topicId === undefined ? isById : (committedFor ?? topicId) !== topicId
    if (isGone) return []
    return [{ name, topicId: topicId ?? zeroUuid, partitions: partitions.map(fetchedPartition) }]
  })
}

function fetchedPartition(found: OffsetFetchReply['topics'][number]['partitions'][number]) {
  return {
    partitionIndex: found.partition,
    committedOffset: found.offset,
    committedLeaderEpoch: found.leaderEpoch,
    metadata: found.metadata,
    errorCode: found.isUnstable ? errorCodes.UNSTABLE_OFFSET_COMMIT : errorCodes.NONE,
  }
}

function failedTopic({ name, topicId, partitionIndexes }: RequestedTopic, errorCode: number) {
  const partitions = partitionIndexes.map(partitionIndex => ({
    partitionIndex,
    committedOffset: -1,
    committedLeaderEpoch: -1,
    metadata: '',
    errorCode,
  }))
  return { name, topicId, partitions }
}

/** Also sets the error on each partition, because v1 has no top-level error. */
function refused({ groupId, topics }: RequestedGroup, errorCode: number): GroupResponse {
  const failed = topics?.map(topic => failedTopic(topic, errorCode)) ?? []
  return { groupId, topics: failed, errorCode, klammHasStarted: false }
}

function response(groups: readonly GroupResponse[], apiVersion: number): OffsetFetchResponse {
  const [only] = groups
  if (apiVersion >= 8 || only === undefined) {
    return { throttleTimeMs: 0, topics: [], errorCode: errorCodes.NONE, groups }
  }
  const { topics, errorCode } = only
  return { throttleTimeMs: 0, topics, errorCode, groups: [] }
}
