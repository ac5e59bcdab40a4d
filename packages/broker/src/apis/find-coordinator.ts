// FindCoordinator (10): a group's coordinator is the leader of the __consumer_offsets partition
// that its id maps to. The first request creates that topic. v1 key types and throttle time, v3
// flexible, v4 batched keys (KIP-699), v5 a transaction error (KIP-890), v6 share groups (KIP-932).
// Transactions and share groups are not supported yet.

import {
  type ErrorName,
  errorCodes,
  FindCoordinator,
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
} from '@klamm/protocol'
import { shardPartition } from '../coordinator/runtime/core/placement.ts'
import { noLeader } from '../metadata/index.ts'
import { handler, type RequestContext } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'
import { endpointFor } from './topic-view.ts'

type Needs = Pick<BrokerServices, 'metadata' | 'topicsOnDemand'>
type Coordinator = FindCoordinatorResponse['coordinators'][number]

/** The coordinator's internal topic, by key type. */
const topics = new Map([[0, '__consumer_offsets']])

/** Messages for unsupported key types. Clients display them; the error code alone is unhelpful. */
const unsupported = new Map([
  [1, 'Transactions are not supported.'],
  [2, 'Share groups are not supported.'],
])

export const findCoordinator = handler({
  schema: FindCoordinator,
  versions: [0, 6],
  handle(
    needs: Needs,
    { apiVersion, listenerName }: RequestContext,
    request: FindCoordinatorRequest,
  ): FindCoordinatorResponse {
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
    const errorMessage = unsupported.get(keyType) ?? `Unknown coordinator key type ${keyType}.`
    return { ...noCoordinator(key, 'INVALID_REQUEST'), errorMessage }
  }
  const topic = image.topics.byName(name)
  if (topic === undefined) {
    topicsOnDemand.ensure(name)
    return noCoordinator(key, 'COORDINATOR_NOT_AVAILABLE')
  }
  const home = topic.partitions[shardPartition(key, topic.partitions.length)]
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

/** Before v4 there is one coordinator, in the response itself. */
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
