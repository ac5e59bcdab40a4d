// DescribeShareGroupOffsets (90, KIP-932): the start offsets of share groups. v1 adds the lag
// (KIP-1226). A partition that the group has no start offset for gets -1, not an error.

import {
  DescribeShareGroupOffsets,
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
  errorCodes,
  zeroUuid,
} from '@klamm/protocol'
import { type PartitionLag, shareLags } from '../coordinator/share/share-lag.ts'
import { handler, type RequestContext } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { failureOf, groupIdFailure, shareGroupsFailure } from './share-group-errors.ts'

type Needs = Pick<BrokerServices, 'shareGroups' | 'logOffsets' | 'metadata' | 'hasCaughtUp'>
type GroupRequest = DescribeShareGroupOffsetsRequest['groups'][number]
type GroupResponse = DescribeShareGroupOffsetsResponse['groups'][number]

const unknown: PartitionLag = { startOffset: -1, leaderEpoch: -1, lag: -1 }
const repeated = { error: 'INVALID_REQUEST', message: 'A group must appear only once.' } as const

export const describeShareGroupOffsets = handler({
  schema: DescribeShareGroupOffsets,
  versions: [0, 1],
  async handle(needs: Needs, context, request) {
    const seen = new Set<string>()
    const groups: GroupResponse[] = []
    // Describing a group sends requests to other brokers. Describe the groups one after another, so
    // that we do not send the requests for all groups at once.
    for (const group of request.groups) {
      const { groupId } = group
      const failure =
        shareGroupsFailure(needs) ??
        groupIdFailure(groupId) ??
        (seen.has(groupId) ? repeated : undefined)
      seen.add(groupId)
      const topics = failure ?? (await topicsOf(needs, context, group).catch(failureOf))
      groups.push(
        'error' in topics
          ? failed(groupId, errorCodes[topics.error], topics.message)
          : { groupId, topics, errorCode: errorCodes.NONE, errorMessage: null },
      )
    }
    return { throttleTimeMs: 0, groups }
  },
  refuse: ({ groups }, errorCode) => ({
    throttleTimeMs: 0,
    groups: groups.map(({ groupId }) => failed(groupId, errorCode)),
  }),
})

/**
 * Returns the group's start offsets by topic. A topic for which the client lacks the Describe
 * permission is left out. If the request names that topic, the topic gets an error instead.
 */
async function topicsOf(
  { shareGroups, logOffsets, metadata: { image } }: Needs,
  { access, signal }: RequestContext,
  { groupId, topics }: GroupRequest,
): Promise<GroupResponse['topics']> {
  const names = topics && new Set(topics.map(({ topicName }) => topicName))
  const mayDescribe = (name: string) => access.may('describe', 'topic', name)
  const isWanted = (name: string) => names?.has(name) !== false && mayDescribe(name)
  const lags = await shareLags({ shareGroups, logOffsets, image }, groupId, isWanted, signal)
  const asked =
    topics ?? [...lags].map(([{ name }, all]) => ({ topicName: name, partitions: [...all.keys()] }))
  return asked.map(({ topicName, partitions }) => {
    const isAllowed = mayDescribe(topicName)
    const topic = isAllowed ? image.topics.byName(topicName) : undefined
    const errorCode = isAllowed ? errorCodes.NONE : errorCodes.TOPIC_AUTHORIZATION_FAILED
    const known = topic && lags.get(topic)
    return {
      topicName,
      topicId: topic?.id ?? zeroUuid,
      partitions: partitions.map(partitionIndex => {
        return {
          partitionIndex,
          ...(known?.[partitionIndex] ?? unknown),
          errorCode,
          errorMessage: null,
        }
      }),
    }
  })
}

function failed(groupId: string, errorCode: number, message?: string): GroupResponse {
  return { groupId, topics: [], errorCode, errorMessage: message ?? null }
}
