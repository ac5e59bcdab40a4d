// CreateTopics (19). Runs on the active controller. v4 accepts -1 for the default partition count
// and replication factor, v5 returns both of these values and all configs (KIP-525), and v7 returns
// topic ids.

import { zeroUuid } from '@klamm/base'
import {
  CreateTopics,
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  errorCodes,
} from '@klamm/protocol'
import { type BrokerLayers, topicEntries } from '../config/effective.ts'
import { commonConfigFields } from '../metadata/config-codes.ts'
import { type CreatedTopic, clusterLayers, type NewTopic } from '../metadata/index.ts'
import { PartitionChanges } from '../quota/partition-changes.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller' | 'metadata' | 'staticConfigs'>
type Topic = CreateTopicsResponse['topics'][number]

export const createTopics = handler({
  schema: CreateTopics,
  versions: [0, 7],
  runsOn: 'controller',
  isIdempotent: false,
  async handle({ controller, metadata, staticConfigs }: Needs, { account, apiVersion }, request) {
    const { validateOnly } = request
    const topics = request.topics.map(newTopic)
    const changes = new PartitionChanges(account, apiVersion >= 6)
    const created = await controller.run((active, { random, nowMs }) =>
      active.createTopics({ topics, validateOnly }, random, changes.admitAt(nowMs)),
    )
    const layers = clusterLayers(metadata.image, staticConfigs)
    const { throttleTimeMs } = changes
    return { throttleTimeMs, topics: created.map(topic => topicResponse(topic, layers)) }
  },
  refuse: ({ topics }, errorCode) => ({
    throttleTimeMs: 0,
    // A topic that is listed more than once gets only one result.
    topics: [...new Set(topics.map(({ name }) => name))].map(name => {
      return { ...emptyResult, name, errorCode }
    }),
  }),
})

const emptyResult = {
  topicId: zeroUuid,
  errorMessage: null,
  topicConfigErrorCode: errorCodes.NONE,
  numPartitions: -1,
  replicationFactor: -1,
  configs: [],
} as const

function newTopic(topic: CreateTopicsRequest['topics'][number]): NewTopic {
  return {
    name: topic.name,
    partitionCount: topic.numPartitions,
    replicationFactor: topic.replicationFactor,
    assignments: topic.assignments,
    configs: topic.configs.map(({ name, value }) => ({ name, value: value ?? undefined })),
  }
}

function topicResponse(topic: CreatedTopic, layers: BrokerLayers): Topic {
  const { name, error, message } = topic
  if (error !== 'NONE') {
    return { ...emptyResult, name, errorCode: errorCodes[error], errorMessage: message ?? null }
  }
  return {
    name,
    topicId: topic.topicId,
    errorCode: errorCodes.NONE,
    errorMessage: null,
    topicConfigErrorCode: errorCodes.NONE,
    numPartitions: topic.partitionCount,
    replicationFactor: topic.replicationFactor,
    configs: topicEntries(topic.configs, layers).map(commonConfigFields),
  }
}
