// Describes and incrementally alters the configs of topics, brokers and groups.

import {
  DescribeConfigs,
  type DescribeConfigsResponse,
  IncrementalAlterConfigs,
  type ItemOf,
  ListConfigResources,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import type { KafkaError } from '../errors.ts'
import type { Target } from '../network/brokers.ts'
import type { ConfigValue } from './config-value.ts'
import { errorOf, requestEach, resultsFor, throwIfFailed } from './results.ts'
import {
  type AdminCallOptions,
  type Deadline,
  type ManyOptions,
  type Results,
  settleMany,
  settleOne,
} from './retry-loop.ts'

const resourceTypes = {
  topic: 2,
  broker: 4,
  'broker-logger': 8,
  'client-metrics': 16,
  group: 32,
} as const

/** The kind of a resource that has configs. */
export type ConfigResourceType = keyof typeof resourceTypes

const typeNames = new Map(
  (Object.keys(resourceTypes) as ConfigResourceType[]).map(name => [resourceTypes[name], name]),
)

const sources = [
  'unknown',
  'topic',
  'dynamic-broker',
  'dynamic-default-broker',
  'static-broker',
  'default',
  'dynamic-broker-logger',
  'client-metrics',
  'group',
] as const

/** Where a value was set; `default` if it was never set. */
export type ConfigSource = (typeof sources)[number]

const valueTypes = [
  'unknown',
  'boolean',
  'string',
  'int',
  'short',
  'long',
  'double',
  'list',
  'class',
  'password',
] as const

/** The data type of a config, as the broker reports it. */
export type ConfigValueType = (typeof valueTypes)[number]

/** Something that has configs, such as a topic, a broker or a group. */
export interface ConfigResource {
  readonly type: ConfigResourceType
  /** Topic name, group id or broker id; empty for the cluster-wide broker defaults. */
  readonly name: string
}

/** The value that one source gives a config, under the name that it has there. */
export interface ConfigSynonym {
  readonly name: string
  /** Undefined if unset or sensitive. */
  readonly value: string | undefined
  readonly source: ConfigSource
}

/** One config of a resource, with its value and the source of that value. */
export interface ConfigEntry {
  readonly name: string
  /** Undefined if unset or sensitive. */
  readonly value: string | undefined
  readonly source: ConfigSource
  readonly isDefault: boolean
  readonly isReadOnly: boolean
  /** True for secrets, whose values the broker does not return. */
  readonly isSensitive: boolean
  readonly type: ConfigValueType
  /** The sources of this config in order of precedence; empty unless `includeSynonyms` is set. */
  readonly synonyms: readonly ConfigSynonym[]
  /** Undefined unless `includeDocumentation` is set. */
  readonly documentation: string | undefined
}

/** A resource with its configs, as `Admin.describeConfigs` reports them. */
export interface ResourceConfigs extends ConfigResource {
  /** Keyed by config name. */
  readonly configs: ReadonlyMap<string, ConfigEntry>
}

/** A resource, and which of its configs to read. */
export interface ConfigsToDescribe extends ConfigResource {
  /** Default: all configs. */
  readonly configNames?: readonly string[] | undefined
}

/** The argument of `Admin.describeConfigs`. */
export interface DescribeConfigsQuery {
  readonly resources: readonly ConfigsToDescribe[]
  readonly includeSynonyms?: boolean | undefined
  readonly includeDocumentation?: boolean | undefined
}

export function describeConfigs<O extends ManyOptions>(
  core: ClientCore,
  query: DescribeConfigsQuery,
  options?: O,
): Promise<Results<O, ConfigsToDescribe, ResourceConfigs>> {
  const { resources, includeSynonyms = false, includeDocumentation = false } = query
  const settings = { name: (resource: ConfigResource) => `configs of ${textOfResource(resource)}` }
  return settleMany(core, resources, options, settings, (pending, deadline) =>
    requestOwners(core, pending, deadline, async (target, share) => {
      const body = {
        resources: share.map(({ type, name, configNames }) => ({
          resourceType: resourceTypes[type],
          resourceName: name,
          configurationKeys: configNames ?? null,
        })),
        includeSynonyms,
        includeDocumentation,
      }
      const { results } = await deadline.send(target, DescribeConfigs, body)
      return resultsFor(share, resource => {
        const result = results.find(each => isSame(each, resource))
        if (result === undefined) return undefined
        const text = `describing configs of ${textOfResource(resource)}`
        const error = errorOf(result.errorCode, result.errorMessage, text, topicOf(resource))
        const configs = new Map(result.configs.map(config => [config.name, entryOf(config)]))
        return error ?? { type: resource.type, name: resource.name, configs }
      })
    }),
  )
}

type Described = ItemOf<DescribeConfigsResponse['results']>

function entryOf(config: ItemOf<Described['configs']>): ConfigEntry {
  const source = sources[config.configSource] ?? 'unknown'
  return {
    name: config.name,
    value: config.value ?? undefined,
    source,
    isDefault: source === 'default',
    isReadOnly: config.readOnly,
    isSensitive: config.isSensitive,
    type: valueTypes[config.configType] ?? 'unknown',
    synonyms: config.synonyms.map(synonym => ({
      name: synonym.name,
      value: synonym.value ?? undefined,
      source: sources[synonym.source] ?? 'unknown',
    })),
    documentation: config.documentation ?? undefined,
  }
}

/** A new value, null to remove the override, or an item to append to or subtract from a list. */
export type ConfigChange =
  ConfigValue | null | { readonly append: ConfigValue } | { readonly subtract: ConfigValue }

/** The changes to the configs of one resource. */
export interface ConfigsToAlter extends ConfigResource {
  /** Configs not listed here are unchanged. */
  readonly configs: Readonly<Record<string, ConfigChange>>
}

/** The argument of `Admin.alterConfigs`. */
export interface AlterConfigsRequest {
  readonly resources: readonly ConfigsToAlter[]
  /** Validates the request without applying it. */
  readonly validateOnly?: boolean | undefined
}

/** Resolves with the resources that were changed. */
export function alterConfigs<O extends ManyOptions>(
  core: ClientCore,
  { resources, validateOnly = false }: AlterConfigsRequest,
  options?: O,
): Promise<Results<O, ConfigsToAlter, ConfigResource>> {
  const settings = { name: (resource: ConfigResource) => `configs of ${textOfResource(resource)}` }
  // A queue also records unchanged settings, whose failure delays no work.
  const quiet = { ...settings, isQuiet: true }
  return settleMany(core, resources, options, quiet, (pending, deadline) =>
    requestOwners(core, pending, deadline, async (target, share) => {
      const body = {
        resources: share.map(({ type, name, configs }) => ({
          resourceType: resourceTypes[type],
          resourceName: name,
          configs: Object.entries(configs).map(([config, change]) => changeOf(config, change)),
        })),
        validateOnly,
      }
      const response = await deadline.send(target, IncrementalAlterConfigs, body)
      return resultsFor(share, resource => {
        const result = response.responses.find(each => isSame(each, resource))
        if (result === undefined) return undefined
        const text = `altering configs of ${textOfResource(resource)}`
        const error = errorOf(result.errorCode, result.errorMessage, text, topicOf(resource))
        return error ?? { type: resource.type, name: resource.name }
      })
    }),
  )
}

function changeOf(name: string, change: ConfigChange) {
  if (change === null) return { name, configOperation: 1, value: null }
  if (typeof change !== 'object') return { name, configOperation: 0, value: `${change}` }
  if ('append' in change) return { name, configOperation: 2, value: `${change.append}` }
  return { name, configOperation: 3, value: `${change.subtract}` }
}

/**
 * Lists the resources that have configs. If no resource types are given, lists resources of all
 * types.
 */
export function listConfigResources(
  core: ClientCore,
  types: readonly ConfigResourceType[] = [],
  options?: AdminCallOptions,
): Promise<ConfigResource[]> {
  const name = 'listing config resources'
  return settleOne(core, name, options, async ({ send }) => {
    const body = { resourceTypes: types.map(type => resourceTypes[type]) }
    const response = await send('any', ListConfigResources, body)
    throwIfFailed(response, name)
    return response.configResources.flatMap(({ resourceName, resourceType }) => {
      const type = typeNames.get(resourceType as 2)
      return type === undefined ? [] : [{ type, name: resourceName }]
    })
  })
}

/**
 * Returns the id of the broker to send the request to, or -1 if any broker can handle it. A
 * broker's configs must be requested from that broker itself.
 */
function brokerOf({ type, name }: ConfigResource): number {
  const isOfBroker = type === 'broker' || type === 'broker-logger'
  return isOfBroker && /^\d+$/.test(name) ? Number(name) : -1
}

/** Sends each broker one request for its resources. Refreshes metadata if one is unknown. */
async function requestOwners<K extends ConfigResource, T>(
  core: ClientCore,
  resources: readonly K[],
  { signal }: Deadline,
  ask: (target: Target, share: readonly K[]) => Promise<ReadonlyMap<K, T | KafkaError>>,
): Promise<Map<K, T | KafkaError>> {
  const shares = Map.groupBy(resources, brokerOf)
  const isUnknown = (id: number): boolean => id >= 0 && !core.metadata.brokers.has(id)
  if ([...shares.keys()].some(isUnknown)) await core.metadata.refresh(signal)
  return requestEach(shares, (id, share) => ask(id === -1 ? 'any' : id, share))
}

function isSame(
  result: { readonly resourceType: number; readonly resourceName: string },
  { type, name }: ConfigResource,
): boolean {
  return result.resourceType === resourceTypes[type] && result.resourceName === name
}

function textOfResource({ type, name }: ConfigResource): string {
  return name === '' ? `all ${type}s` : `${type} ${name}`
}

function topicOf({ type, name }: ConfigResource): { topic?: string } {
  return type === 'topic' ? { topic: name } : {}
}
