// DeleteTopics (20). Runs on the active controller. v3 adds the error TOPIC_DELETION_DISABLED, v5
// adds error messages, and v6 adds topic ids.

import { zeroUuid } from '@klamm/base'
import {
  DeleteTopics,
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  errorCodes,
} from '@klamm/protocol'
import type { DeletedTopic, TopicReference } from '../metadata/index.ts'
import { PartitionChanges } from '../quota/partition-changes.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const deleteTopics = handler({
  schema: DeleteTopics,
  versions: [0, 6],
  runsOn: 'controller',
  isIdempotent: false,
  async handle({ controller }: Needs, { account, apiVersion }, request) {
    const references = referencesIn(request, apiVersion)
    const changes = new PartitionChanges(account, apiVersion >= 5)
    const deleted = await controller.run((active, { nowMs }) =>
      active.deleteTopics(references, changes.admitAt(nowMs)),
    )
    const { throttleTimeMs } = changes
    return { throttleTimeMs, responses: deleted.map(topic => topicResponse(topic, apiVersion)) }
  },
  refuse: (request, errorCode, { apiVersion }) => ({
    throttleTimeMs: 0,
    responses: referencesIn(request, apiVersion).map(({ name, topicId }) => ({
      name: name ?? null,
      topicId: topicId ?? zeroUuid,
      errorCode,
      errorMessage: null,
    })),
  }),
})

function referencesIn(request: DeleteTopicsRequest, apiVersion: number): TopicReference[] {
  if (apiVersion < 6) return request.topicNames.map(name => ({ name, topicId: undefined }))
  return request.topics.map(({ name, topicId }) => ({
    name: name ?? undefined,
    topicId: topicId === zeroUuid ? undefined : topicId,
  }))
}

function topicResponse(
  { name, topicId, error, message }: DeletedTopic,
  apiVersion: number,
): DeleteTopicsResponse['responses'][number] {
  const isUnknownToClient = error === 'TOPIC_DELETION_DISABLED' && apiVersion < 3
  return {
    name: name ?? null,
    topicId: topicId ?? zeroUuid,
    errorCode: errorCodes[isUnknownToClient ? 'INVALID_REQUEST' : error],
    errorMessage: message ?? null,
  }
}
