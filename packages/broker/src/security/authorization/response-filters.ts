// Response filters for clients that may see only part of a response.

import {
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  errorCodes,
  type ListGroupsResponse,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
} from '@klamm/protocol'
import { clusterResource } from '../../metadata/index.ts'
import { type AclContext, topic } from './required-acls.ts'

/** Omits groups that the client may not describe. */
export function filterGroups(
  response: ListGroupsResponse,
  { access }: AclContext,
): ListGroupsResponse {
  if (access.may('describe', 'cluster', clusterResource)) return response
  const groups = response.groups.filter(({ groupId }) => access.may('describe', 'group', groupId))
  return { ...response, groups }
}

/**
 * Hides a created topic's partition count, replication factor and configs from a client that lacks
 * the DescribeConfigs permission (KIP-525).
 */
export function filterCreated(
  response: CreateTopicsResponse,
  { access }: AclContext,
  _request: CreateTopicsRequest,
): CreateTopicsResponse {
  const topics = response.topics.map(created => {
    const isHidden =
      created.errorCode === errorCodes.NONE && !access.may('describeConfigs', 'topic', created.name)
    if (!isHidden) return created
    const topicConfigErrorCode = errorCodes.TOPIC_AUTHORIZATION_FAILED
    return {
      ...created,
      topicConfigErrorCode,
      numPartitions: -1,
      replicationFactor: -1,
      configs: [],
    }
  })
  return { ...response, topics }
}

/**
 * A topic that the client may not describe gets an error if the request names it, and is omitted
 * otherwise.
 */
export function filterOffsets(
  response: OffsetFetchResponse,
  context: AclContext,
  request: OffsetFetchRequest,
): OffsetFetchResponse {
  return {
    ...response,
    topics: filterTopics(response.topics, request.topics === null, context),
    groups: response.groups.map((group, i) => ({
      ...group,
      topics: filterTopics(group.topics, request.groups[i]?.topics === null, context),
    })),
  }
}

interface CommittedTopic {
  readonly name: string
  readonly topicId?: string
  readonly partitions: OffsetFetchResponse['topics'][number]['partitions']
}

function filterTopics<T extends CommittedTopic>(
  topics: readonly T[],
  isAll: boolean,
  context: AclContext,
): readonly T[] {
  const refused = (item: T) => describing.authorizationError(item, context, undefined) !== undefined
  if (isAll) return topics.filter(item => !refused(item))
  return topics.map(item =>
    refused(item) ? { ...item, partitions: deniedPartitions(item) } : item,
  )
}

const describing = topic('describe')

function deniedPartitions({ partitions }: CommittedTopic): CommittedTopic['partitions'] {
  return partitions.map(partition => ({
    ...partition,
    committedOffset: -1,
    committedLeaderEpoch: -1,
    metadata: '',
    errorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED,
  }))
}
