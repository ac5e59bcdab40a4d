// DescribeConfigs (32): returns the configs of topics, groups and this broker, with their sources.
// v1 adds sources and synonyms (KIP-226), v3 adds types and documentation (KIP-569), and v4 is the
// first flexible version. Loggers and client metrics are not supported.

import {
  DescribeConfigs,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  type ErrorName,
  errorCodes,
} from '@klamm/protocol'
import {
  brokerDefaultEntries,
  brokerEntries,
  type ConfigEntry,
  groupEntries,
  topicEntries,
} from '../config/effective.ts'
import { peerListener } from '../config/listeners.ts'
import { maxDescribedGroups } from '../limits.ts'
import {
  commonConfigFields,
  configResourceTypes,
  configSourceCodes,
  configTypeCodes,
} from '../metadata/config-codes.ts'
import { reportedConfigs } from '../metadata/image/queue-origin.ts'
import { brokerLayers, type MetadataImage, problemWithTopicName } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import { deduplicate } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'brokerId' | 'metadata' | 'staticConfigs'>
type Resource = DescribeConfigsRequest['resources'][number]
type Result = DescribeConfigsResponse['results'][number]

type Found =
  | { readonly kind: 'found'; readonly entries: readonly ConfigEntry[] }
  | { readonly kind: 'refused'; readonly error: ErrorName; readonly message: string }

export const describeConfigs = handler({
  schema: DescribeConfigs,
  versions: [0, 4],
  readsMetadata: true,
  handle(needs: Needs, _context, request) {
    const resources = deduplicate(request.resources, ({ configurationKeys, ...resource }) => {
      return JSON.stringify([resource.resourceType, resource.resourceName, configurationKeys ?? []])
    })
    // A request may repeat a resource for each config key, so cache the lookups.
    const known = new Map<string, Found>()
    let groups = 0
    const results = resources.map(resource => {
      const { resourceType, resourceName } = resource
      const key = `${resourceType} ${resourceName}`
      let found = known.get(key)
      if (found === undefined) {
        const type = configResourceTypes.get(resourceType)
        if (type === 'group') groups += 1
        const isTooMuch = groups > maxDescribedGroups && type === 'group'
        found = isTooMuch ? tooManyGroups : find(needs, resource)
        known.set(key, found)
      }
      return resultOf(found, request, resource)
    })
    return { throttleTimeMs: 0, results }
  },
  refuse: ({ resources }, errorCode) => ({
    throttleTimeMs: 0,
    results: resources.map(({ resourceType, resourceName }) => ({
      errorCode,
      errorMessage: null,
      resourceType,
      resourceName,
      configs: [],
    })),
  }),
})

function resultOf(found: Found, request: DescribeConfigsRequest, resource: Resource): Result {
  const { resourceType, resourceName, configurationKeys } = resource
  if (found.kind === 'refused') {
    return {
      errorCode: errorCodes[found.error],
      errorMessage: found.message,
      resourceType,
      resourceName,
      configs: [],
    }
  }
  const isAll = configurationKeys === null || configurationKeys.length === 0
  const keys = new Set(configurationKeys)
  return {
    errorCode: errorCodes.NONE,
    errorMessage: null,
    resourceType,
    resourceName,
    configs: found.entries
      .filter(({ name }) => isAll || keys.has(name))
      .map(entry => configOf(entry, request)),
  }
}

function configOf(
  entry: ConfigEntry,
  { includeSynonyms, includeDocumentation }: DescribeConfigsRequest,
): Result['configs'][number] {
  return {
    ...commonConfigFields(entry),
    isDefault: entry.source === 'default',
    synonyms: includeSynonyms
      ? entry.synonyms.map(({ name, value, source }) => ({
          name,
          value,
          source: configSourceCodes[source],
        }))
      : [],
    configType: configTypeCodes[entry.type],
    documentation: includeDocumentation ? (entry.doc ?? null) : null,
  }
}

function find(needs: Needs, { resourceType, resourceName: name }: Resource): Found {
  const { brokerId, metadata, staticConfigs } = needs
  const { image } = metadata
  const layers = brokerLayers(image, brokerId, staticConfigs)
  switch (configResourceTypes.get(resourceType)) {
    case 'topic': {
      if (image.topics.byName(name) !== undefined) {
        return { kind: 'found', entries: topicEntries(reportedConfigs(image, name), layers) }
      }
      const problem = problemWithTopicName(name)
      if (problem !== undefined) return refused('INVALID_TOPIC_EXCEPTION', problem)
      return refused('UNKNOWN_TOPIC_OR_PARTITION', `The topic '${name}' does not exist.`)
    }
    case 'broker': {
      if (name === '') {
        return { kind: 'found', entries: brokerDefaultEntries(image.configs.of('broker', '')) }
      }
      if (name === `${brokerId}`) {
        const asStarted = new Map([...layers.static, ...identityConfigs(image, brokerId)])
        return { kind: 'found', entries: brokerEntries({ ...layers, static: asStarted }) }
      }
      // A broker's static configs are known only to that broker.
      const expected = `expected ${brokerId} or empty string, but received ${name}`
      return refused('INVALID_REQUEST', `Unexpected broker id, ${expected}`)
    }
    case 'group': {
      if (name === '') return refused('INVALID_REQUEST', 'Group name must not be empty')
      return { kind: 'found', entries: groupEntries(image.configs.of('group', name), layers) }
    }
    default:
      return refused('INVALID_REQUEST', `Unsupported resource type: ${resourceType}`)
  }
}

function refused(error: ErrorName, message: string): Found {
  return { kind: 'refused', error, message }
}

const tooManyGroups = refused(
  'INVALID_REQUEST',
  `A request must describe at most ${maxDescribedGroups} groups; request the rest separately.`,
)

/** A broker's id, rack and listeners, as static configs; empty before it is registered. */
function identityConfigs(image: MetadataImage, brokerId: number): ReadonlyMap<string, string> {
  const configs = new Map<string, string>()
  const broker = image.cluster.broker(brokerId)
  if (broker === undefined) return configs
  configs.set('node.id', `${brokerId}`)
  configs.set('broker.id', `${brokerId}`)
  if (broker.zone !== undefined) configs.set('broker.rack', broker.zone)
  const listeners = broker.endpoints
    .filter(({ listener }) => listener !== peerListener)
    .map(({ listener, host, port }) => `${listener}://${host}:${port}`)
  configs.set('listeners', listeners.join(','))
  configs.set('advertised.listeners', listeners.join(','))
  return configs
}
