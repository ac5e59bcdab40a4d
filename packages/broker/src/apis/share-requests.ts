// The parts of requests and responses that ShareFetch and ShareAcknowledge have in common.

import type { ShareAcknowledgeRequest } from '@klamm/protocol'
import type { RequestContext } from '../request/handler.ts'
import type { PartitionError } from '../share/share-fetch.ts'
import type { ShareRequest } from '../share/share-service.ts'
import type { ShareClient } from '../share/store-shares.ts'
import { leaderEndpoints } from './leader-hints.ts'
import type { BrokerServices } from './services.ts'

export type ShareNeeds = Pick<BrokerServices, 'metadata' | 'partitions' | 'shares'>

export function shareRequestOf(
  needs: ShareNeeds,
  { access, signal, injectedError, clientId, connection }: RequestContext,
  request: ShareAcknowledgeRequest,
): ShareRequest {
  return {
    groupId: request.groupId ?? '',
    memberId: request.memberId ?? '',
    client: clientOf(clientId, connection),
    epoch: request.shareSessionEpoch,
    isRenewAck: request.isRenewAck,
    partitions: request.topics.flatMap(({ topicId, partitions }) => {
      return partitions.map(({ partitionIndex, acknowledgementBatches }) => {
        return { topicId, partitionIndex, acknowledgementBatches }
      })
    }),
    lookup: needs.partitions,
    mayRead: topicName => access.may('read', 'topic', topicName),
    injectedError,
    signal,
  }
}

/** The result outlives the request, and must not keep it in memory. */
function clientOf(id: string | null, connection: RequestContext['connection']): ShareClient {
  const isKlamm = connection?.software?.name === 'klamm'
  const isJava = connection?.software?.name === 'apache-kafka-java'
  return { id: id ?? '', isKlamm, isJava, keepAlive: () => connection?.keepAlive() }
}

/** Groups the partitions by topic, in the order of their first appearance. */
export function byTopic<T>(entries: Iterable<readonly [topicId: string, response: T]>) {
  const topics = new Map<string, { readonly topicId: string; readonly partitions: T[] }>()
  for (const [topicId, response] of entries) {
    const topic = topics.get(topicId) ?? { topicId, partitions: [] }
    topic.partitions.push(response)
    topics.set(topicId, topic)
  }
  return [...topics.values()]
}

/**
 * The endpoints of the current leaders that are named in the response's partition errors (KIP-951).
 */
export function endpointsOf(
  { metadata }: ShareNeeds,
  { listenerName }: RequestContext,
  errors: readonly PartitionError[],
) {
  const leaders = new Set(errors.flatMap(({ leader }) => leader?.leader ?? []))
  return leaderEndpoints(metadata.image, listenerName, leaders)
}

/** A response without partitions. */
export function refusal(errorCode: number, errorMessage: string | null = null) {
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage,
    acquisitionLockTimeoutMs: 0,
    responses: [],
    nodeEndpoints: [],
  }
}
