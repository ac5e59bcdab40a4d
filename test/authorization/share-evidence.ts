// What the responses of the share group APIs show about the permissions of the client.

import {
  AlterShareGroupOffsets,
  DeleteShareGroupOffsets,
  DescribeShareGroupOffsets,
  DescribeSharePartitions,
  ShareAcknowledge,
  ShareFetch,
  ShareGroupDescribe,
} from '@klamm/protocol'
import {
  groupRefused,
  item,
  type May,
  ofTopic,
  onGroup,
  reads,
  topicRefused,
} from './evidence-items.ts'

/** Setting these configs on a resource requires permissions on the topics that they name. */
export function onWrittenTopics(
  resource: string,
  configs: readonly { readonly name: string; readonly value: string | null }[],
) {
  return (may: May) =>
    configs.every(({ name, value }) => {
      if (!value) return true
      if (name === 'klamm.schedule.target') {
        const mayWrite = ['', '.high', '.low'].every(suffix =>
          may('write', 'topic', value + suffix),
        )
        return mayWrite && may('read', 'topic', resource)
      }
      const isWritten = ['errors.deadletterqueue.topic.name', 'klamm.backoff.topic'].includes(name)
      return !isWritten || may('write', 'topic', value)
    })
}

reads(ShareGroupDescribe, ({ response }) =>
  response.groups.flatMap(({ groupId, errorCode, members }) => [
    item(
      `group ${groupId}`,
      onGroup('describe', groupId),
      errorCode === topicRefused ? 0 : errorCode,
    ),
    ...members
      .flatMap(({ subscribedTopicNames }) => subscribedTopicNames)
      .map(name => ofTopic('describe', name, 0)),
  ]),
)

reads(DescribeShareGroupOffsets, ({ response }) =>
  response.groups.flatMap(({ groupId, errorCode, topics }) => [
    item(`group ${groupId}: ${errorCode}`, onGroup('describe', groupId), errorCode),
    ...topics.flatMap(({ topicName, partitions }) =>
      partitions.map(each => ofTopic('describe', topicName, each.errorCode)),
    ),
  ]),
)

reads(AlterShareGroupOffsets, ({ request, response: { errorCode, responses } }) => [
  item(`group: ${errorCode}`, onGroup('read', request.groupId), errorCode),
  ...(errorCode === groupRefused ? [] : responses).flatMap(({ topicName, partitions }) =>
    partitions.map(each => ofTopic('read', topicName, each.errorCode)),
  ),
])

reads(DeleteShareGroupOffsets, ({ request, response: { errorCode, responses } }) => [
  item(`group: ${errorCode}`, onGroup('delete', request.groupId), errorCode),
  ...(errorCode === groupRefused ? [] : responses).map(each =>
    ofTopic('read', each.topicName, each.errorCode),
  ),
])

// For a partition with no error and no acquired records, the broker may not have checked the ACLs,
// so it is not evidence.
reads(ShareFetch, ({ request, response: { errorCode, responses }, topicName }) => [
  item(`group: ${errorCode}`, onGroup('read', request.groupId ?? ''), errorCode),
  ...responses.flatMap(({ topicId, partitions }) =>
    partitions.map(({ errorCode, acknowledgeErrorCode, acquiredRecords }) => {
      const code = errorCode || acknowledgeErrorCode
      if (code === 0 && acquiredRecords.length === 0) return undefined
      return ofTopic('read', topicName(topicId), code)
    }),
  ),
])

reads(ShareAcknowledge, ({ request, response: { errorCode, responses }, topicName }) => [
  item(`group: ${errorCode}`, onGroup('read', request.groupId ?? ''), errorCode),
  ...responses.flatMap(({ topicId, partitions }) =>
    partitions
      .filter(each => each.errorCode !== 0)
      .map(each => ofTopic('read', topicName(topicId), each.errorCode)),
  ),
])

reads(DescribeSharePartitions, ({ request, response, topicName }) =>
  response.topics.flatMap(({ topicId, partitions }) =>
    partitions.flatMap(({ errorCode }) => [
      item(
        `group: ${errorCode}`,
        onGroup('describe', request.groupId),
        errorCode === topicRefused ? 0 : errorCode,
      ),
      errorCode === groupRefused ? undefined : ofTopic('describe', topicName(topicId), errorCode),
    ]),
  ),
)
