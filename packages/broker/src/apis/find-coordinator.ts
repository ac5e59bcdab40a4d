// FindCoordinator (10): each group id or transactional id maps to a partition of an internal topic,
// and the leader of that partition is the coordinator. The first request creates the topic. v1 adds
// key types and the throttle time, v3 is the first flexible version, v4 adds batched keys
// (KIP-699), and v5 adds the error TRANSACTION_ABORTABLE (KIP-890). v6 adds the share coordinator
// (KIP-932), whose keys are `group:topicId:partition`.

import { shardPartition } from '@klamm/base'
import {
  type ErrorName,
  errorCodes,
  FindCoordinator,
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
} from '@klamm/protocol'
import { noLeader, shareStateTopic, transactionsTopic } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { endpointFor } from './topic-view.ts'

type Needs = Pick<BrokerServices, 'metadata' | 'topicsOnDemand'>
type Coordinator = FindCoordinatorResponse['coordinators'][number]

/** The coordinator's internal topic, by key type. */
const topics = new Map([
  [0, '__consumer_offsets'],
  [1, transactionsTopic],
  [2, shareStateTopic],
])

/**
 * Extracts the group id from a share coordinator key, `groupId:topicId:partition`. The topic and
 * partition are ignored, because Klamm uses one coordinator for all partitions of a share group.
 */
const shareKey = /^(.+):[\w-]{22}:\d{1,10}$/s

export const findCoordinator = handler({
  schema: FindCoordinator,
  versions: [0, 6],
  readsMetadata: true,
  handle(needs: Needs, { apiVersion, listenerName }, request) {
    const keys = keysOf(request, apiVersion)
    return response(
      keys.map(key => find(needs, listenerName, request.keyType, key)),
      apiVersion,
    )
  },
  refuse(request, errorCode, { apiVersion }) {
    const keys = keysOf(request, apiVersion)
    return response(
      keys.map(key => ({ ...noCoordinator(key, 'NONE'), errorCode })),
      apiVersion,
    )
  },
})

function keysOf(request: FindCoordinatorRequest, apiVersion: number): readonly string[] {
  return apiVersion >= 4 ? request.coordinatorKeys : [request.key]
}

function find(
  { metadata, topicsOnDemand }: Needs,
  listenerName: string | undefined,
  keyType: number,
  key: string,
): Coordinator {
  const { image } = metadata
  const name = topics.get(keyType)
  if (name === undefined) {
    const errorMessage = `Unknown coordinator key type ${keyType}.`
    return { ...noCoordinator(key, 'INVALID_REQUEST'), errorMessage }
  }
  const id = name === shareStateTopic ? shareKey.exec(key)?.[1] : key
  if (id === undefined) {
    const errorMessage = 'A share coordinator key must have the form group:topicId:partition.'
    return { ...noCoordinator(key, 'INVALID_REQUEST'), errorMessage }
  }
  const topic = image.topics.byName(name)
  if (topic === undefined) {
    topicsOnDemand.ensure(name)
    return noCoordinator(key, 'COORDINATOR_NOT_AVAILABLE')
  }
  const home = topic.partitions[shardPartition(id, topic.partitions.length)]
  const broker = image.cluster.broker(home?.leader ?? noLeader)
  const endpoint = broker === undefined ? undefined : endpointFor(broker, listenerName)
  if (broker?.fenced !== false || endpoint === undefined) {
    return noCoordinator(key, 'COORDINATOR_NOT_AVAILABLE')
  }
  const { host, port } = endpoint
  return { key, nodeId: broker.id, host, port, errorCode: errorCodes.NONE, errorMessage: null }
}

function noCoordinator(key: string, error: ErrorName): Coordinator {
  return { key, nodeId: -1, host: '', port: -1, errorCode: errorCodes[error], errorMessage: null }
}

/**
 * Before v4, the response has no coordinator list: its top-level fields describe one coordinator.
 */
function response(
  coordinators: readonly Coordinator[],
  apiVersion: number,
): FindCoordinatorResponse {
  const [only = noCoordinator('', 'INVALID_REQUEST')] = coordinators
  const { errorCode, errorMessage, nodeId, host, port } = only
  const isBatch = apiVersion >= 4
  return {
    throttleTimeMs: 0,
    errorCode: isBatch ? errorCodes.NONE : errorCode,
    errorMessage,
    nodeId,
    host,
    port,
    coordinators: isBatch ? coordinators : [],
  }
}
