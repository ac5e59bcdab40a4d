// ListConfigResources (74): lists the resources that can have dynamic configs. v0 covers only
// client metrics subscriptions (KIP-714), and v1 covers all resource types (KIP-1142). As in Kafka,
// all brokers and topics are listed, whether or not they currently have dynamic configs.

import { errorCodes, ListConfigResources } from '@klamm/protocol'
import { configResourceTypes } from '../metadata/config-codes.ts'
import type { ConfigResourceType, MetadataImage } from '../metadata/index.ts'
import { emptyResponse, handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'metadata'>

const clientMetrics = 16

export const listConfigResources = handler({
  schema: ListConfigResources,
  versions: [0, 1],
  readsMetadata: true,
  handle({ metadata }: Needs, { apiVersion }, { resourceTypes }) {
    const all = [...configResourceTypes.keys()]
    const asked = resourceTypes.length === 0 ? all : resourceTypes
    const types = apiVersion === 0 ? [clientMetrics] : asked
    if (types.some(type => !configResourceTypes.has(type))) {
      return emptyResponse(ListConfigResources, errorCodes.UNSUPPORTED_VERSION)
    }
    const configResources = types.flatMap(resourceType => {
      const type = configResourceTypes.get(resourceType)
      const names = type === undefined ? [] : namesOf(metadata.image, type)
      return names.map(resourceName => ({ resourceName, resourceType }))
    })
    return { throttleTimeMs: 0, errorCode: errorCodes.NONE, configResources }
  },
})

function namesOf({ topics, cluster, configs }: MetadataImage, type: ConfigResourceType): string[] {
  if (type === 'topic') return topics.sortedNames()
  if (type === 'broker') return cluster.sortedIds().map(id => `${id}`)
  return configs.resources().flatMap(resource => (resource.type === type ? [resource.name] : []))
}
