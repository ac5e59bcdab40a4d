// Metadata (3): returns broker endpoints and partition leaders from this broker's metadata image;
// clients can query any broker. v1 adds the controller id and racks, and uses a null topic list to
// request all topics. v4 adds the auto-creation flag, v5 offline replicas, v7 leader epochs, v8
// authorized operations (KIP-430), v10 topic ids (KIP-516), v12 lookup by topic id, and v13 a
// top-level error (KIP-1102).

import { zeroUuid } from '@klamm/base'
import {
  type ErrorName,
  errorCodes,
  KafkaError,
  Metadata,
  type MetadataRequest,
  type MetadataResponse,
} from '@klamm/protocol'
import { brokerValue } from '../config/effective.ts'
import { isTrue } from '../config/topic-config.ts'
import { isSilentFollower } from '../metadata/image/demotions.ts'
import {
  brokerLayers,
  clusterResource,
  isInternalTopic,
  type MetadataImage,
  problemWithTopicName,
  type TopicImage,
} from '../metadata/index.ts'
import type { RequestContext } from '../request/handler.ts'
import { handler } from '../request/handler.ts'
import type { Access } from '../security/authorization/access.ts'
import {
  authorizedOnCluster,
  authorizedOperations,
  operationsNotRequested,
} from './authorized-operations.ts'
import type { BrokerServices } from './services.ts'
import { brokerView, controllerFor, partitionView } from './topic-view.ts'

type Needs = Pick<
  BrokerServices,
  'brokerId' | 'clusterId' | 'metadata' | 'topicsOnDemand' | 'staticConfigs'
>
type Topic = MetadataResponse['topics'][number]
type RequestedTopic = NonNullable<MetadataRequest['topics']>[number]

export const metadata = handler({
  schema: Metadata,
  versions: [0, 13],
  readsMetadata: true,
  handle(needs: Needs, { apiVersion, access, listenerName, connection }, request) {
    const { image } = needs.metadata
    const asking = { access, listenerName, request, connection }
    const isAll = request.topics === null || (apiVersion === 0 && request.topics.length === 0)
    const topics = isAll
      ? [...image.topics.values()]
          .filter(({ name }) => access.may('describe', 'topic', name))
          .map(topic => found(image, topic, asking))
      : uniqueTopics(request.topics ?? [], apiVersion).map(asked =>
          topicResponse(needs, asking, asked),
        )
    return { ...clusterFields(needs, asking), topics }
  },
  refuse: (request, errorCode) => ({
    throttleTimeMs: 0,
    brokers: [],
    clusterId: null,
    controllerId: -1,
    topics: (request.topics ?? []).map(({ name, topicId }) => ({
      ...missing(name, topicId, 'NONE'),
      errorCode,
    })),
    clusterAuthorizedOperations: operationsNotRequested,
    errorCode,
  }),
})

/**
 * A Metadata request, together with the permissions and the listener of the client that sent it.
 */
interface RequestScope extends Pick<RequestContext, 'connection'> {
  readonly access: Access
  /**
   * The listener that the client connected to. The response lists the brokers' endpoints for this
   * listener.
   */
  readonly listenerName: string | undefined
  readonly request: MetadataRequest
}

function clusterFields(
  { brokerId, clusterId, metadata }: Needs,
  { access, listenerName, request }: RequestScope,
): Omit<MetadataResponse, 'topics'> {
  const { image, controllerId } = metadata
  const brokers: MetadataResponse['brokers'][number][] = []
  for (const nodeId of image.cluster.sortedIds()) {
    const broker = image.cluster.broker(nodeId)
    if (broker === undefined || broker.fenced) continue
    // A client gives up its requests to a silent broker once that is no longer listed.
    if (nodeId !== brokerId && nodeId !== controllerId && isSilentFollower(image, nodeId)) continue
    const view = brokerView(broker, listenerName)
    if (view !== undefined) brokers.push({ nodeId, ...view })
  }
  return {
    throttleTimeMs: 0,
    brokers,
    clusterId,
    controllerId: controllerFor(image, controllerId, brokerId),
    clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
      ? authorizedOnCluster(access)
      : operationsNotRequested,
    errorCode: errorCodes.NONE,
  }
}

/** Deduplicates topics, as Kafka does. v10 and v11 have topic ids but do not allow lookup by id. */
function uniqueTopics(topics: readonly RequestedTopic[], apiVersion: number): RequestedTopic[] {
  const once = new Map<string, RequestedTopic>()
  for (const asked of topics) {
    const isById = asked.name === null || asked.topicId !== zeroUuid
    if (isById && apiVersion < 12) {
      const message = `topic ids require Metadata API version 12 or later, got ${apiVersion}`
      throw new KafkaError('INVALID_REQUEST', message)
    }
    once.set(isById ? `id ${asked.topicId}` : `name ${asked.name}`, asked)
  }
  return [...once.values()]
}

function topicResponse(
  needs: Needs,
  asking: RequestScope,
  { name, topicId }: RequestedTopic,
): Topic {
  const { image } = needs.metadata
  // The id takes precedence over the name, which may now belong to another topic.
  if (name === null || topicId !== zeroUuid) {
    const topic = image.topics.byId(topicId)
    if (topic === undefined) return missing(null, topicId, 'UNKNOWN_TOPIC_ID')
    const isHidden = !asking.access.may('describe', 'topic', topic.name)
    return isHidden ? missing(null, topicId, refusal) : found(image, topic, asking)
  }
  // Do not reveal to an unauthorized client whether the topic exists.
  if (!asking.access.may('describe', 'topic', name)) return missing(name, zeroUuid, refusal)
  const topic = image.topics.byName(name)
  if (topic !== undefined) return found(image, topic, asking)
  if (problemWithTopicName(name) !== undefined) {
    return missing(name, zeroUuid, 'INVALID_TOPIC_EXCEPTION')
  }
  // The topic is created in the background, and the client retries.
  if (shouldAutoCreate(needs, asking.request, name)) {
    if (!mayCreate(asking.access, name)) return missing(name, zeroUuid, refusal)
    needs.topicsOnDemand.ensure(name)
    const layers = brokerLayers(image, needs.brokerId, needs.staticConfigs)
    const isRetriable = isTrue(brokerValue('klamm.auto.create.topics.retriable', layers))
    if (isRetriable && !needs.topicsOnDemand.wasRefused(name))
      return missing(name, zeroUuid, 'LEADER_NOT_AVAILABLE')
  }
  return missing(name, zeroUuid, 'UNKNOWN_TOPIC_OR_PARTITION')
}

const refusal = 'TOPIC_AUTHORIZATION_FAILED'

function mayCreate(access: Access, name: string): boolean {
  return access.may('create', 'cluster', clusterResource) || access.may('create', 'topic', name)
}

function shouldAutoCreate(needs: Needs, request: MetadataRequest, name: string): boolean {
  if (!request.allowAutoTopicCreation) return false
  const { image } = needs.metadata
  if (isInternalTopic(name)) return true
  const layers = brokerLayers(image, needs.brokerId, needs.staticConfigs)
  return isTrue(brokerValue('auto.create.topics.enable', layers))
}

function found(image: MetadataImage, topic: TopicImage, { access, request }: RequestScope): Topic {
  return {
    errorCode: errorCodes.NONE,
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions: topic.partitions.map((partition, index) => partitionView(image, index, partition)),
    topicAuthorizedOperations: request.includeTopicAuthorizedOperations
      ? authorizedOperations(access, 'topic', topic.name)
      : operationsNotRequested,
  }
}

function missing(name: string | null, topicId: string, error: ErrorName): Topic {
  return {
    errorCode: errorCodes[error],
    name,
    topicId,
    isInternal: name !== null && isInternalTopic(name),
    partitions: [],
    topicAuthorizedOperations: operationsNotRequested,
  }
}
