// DeleteShareGroupOffsets (92, KIP-932): deletes all state that an empty share group has for some
// topics. share.auto.offset.reset applies again when the group next subscribes to them.

import {
  DeleteShareGroupOffsets,
  type DeleteShareGroupOffsetsRequest,
  type DeleteShareGroupOffsetsResponse,
  errorCodes,
  zeroUuid,
} from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import {
  failureOf,
  groupIdFailure,
  shareGroupsFailure,
  storeFailure,
} from './share-group-errors.ts'

type Needs = Pick<BrokerServices, 'shareGroups' | 'metadata' | 'hasCaughtUp'>

export const deleteShareGroupOffsets = handler({
  schema: DeleteShareGroupOffsets,
  versions: [0, 0],
  async handle(needs: Needs, { signal }, request) {
    const { groupId } = request
    const topics = request.topics.map(({ topicName }) => {
      return { topicName, topicId: needs.metadata.image.topics.byName(topicName)?.id ?? zeroUuid }
    })
    const refusalOf = (topic: { topicName: string }) =>
      storeFailure(needs, groupId, topic.topicName)
    const asked = new Set(topics.filter(each => !refusalOf(each)).map(({ topicId }) => topicId))
    const stored = new Set<string>()
    const isDeleted = (topicId: string) => {
      stored.add(topicId)
      return asked.has(topicId)
    }
    const failure =
      shareGroupsFailure(needs) ??
      groupIdFailure(groupId) ??
      (await needs.shareGroups.deleteOffsets(groupId, isDeleted, signal).catch(failureOf))
    if (failure !== undefined) return refused(request, errorCodes[failure.error], failure.message)
    const responses = topics.map(topic => {
      const refusal = refusalOf(topic)
      if (refusal !== undefined) {
        return { ...topic, errorCode: errorCodes[refusal.error], errorMessage: refusal.message }
      }
      if (stored.has(topic.topicId))
        return { ...topic, errorCode: errorCodes.NONE, errorMessage: null }
      const errorMessage =
        topic.topicId === zeroUuid
          ? 'The topic does not exist.'
          : 'The group has no offsets for this topic.'
      return { ...topic, errorCode: errorCodes.UNKNOWN_TOPIC_OR_PARTITION, errorMessage }
    })
    return { throttleTimeMs: 0, errorCode: errorCodes.NONE, errorMessage: null, responses }
  },
  refuse: (request, errorCode) => refused(request, errorCode),
})

function refused(
  { topics }: DeleteShareGroupOffsetsRequest,
  errorCode: number,
  message?: string,
): DeleteShareGroupOffsetsResponse {
  const responses = topics.map(({ topicName }) => ({
    topicName,
    topicId: zeroUuid,
    errorCode,
    errorMessage: null,
  }))
  return { throttleTimeMs: 0, errorCode, errorMessage: message ?? null, responses }
}
