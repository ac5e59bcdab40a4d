// KafkaJS's config API, in which resource types and config sources are numbers.

import type { Admin as OurAdmin } from '../../admin/admin.ts'
import type {
  ConfigResource,
  ConfigResourceType,
  ConfigSource as OurSource,
} from '../../admin/configs.ts'
import { ConfigResourceTypes, ConfigSource } from '../constants.ts'
import { KafkaJSNonRetriableError } from '../errors.ts'
import { flagOf } from '../unknown-options.ts'
import { requireArray } from './arguments.ts'
import type { IResourceConfigEntry } from './topics.ts'

/** A resource, and which of its configs `describeConfigs` reads. */
export interface ResourceConfigQuery {
  type: ConfigResourceTypes
  /** Topic name or broker id. */
  name: string
  /** Default: all configs. */
  configNames?: string[]
}

export interface DescribeConfigsQuery {
  resources: ResourceConfigQuery[]
  includeSynonyms?: boolean
}

/** The value that one source gives a config. */
export interface ConfigSynonyms {
  configName: string
  configValue: string
  configSource: ConfigSource
}

/** One config of a resource, with its value and the source of that value. */
export interface ConfigEntries {
  configName: string
  configValue: string
  isDefault: boolean
  configSource: ConfigSource
  isSensitive: boolean
  readOnly: boolean
  configSynonyms: ConfigSynonyms[]
}

export interface ResourceResult {
  /** Always 0: failures are thrown. */
  errorCode: number
  errorMessage: string
  resourceName: string
  resourceType: ConfigResourceTypes
}

/** The result of `Admin.describeConfigs`. */
export interface DescribeConfigResponse {
  resources: (ResourceResult & { configEntries: ConfigEntries[] })[]
  throttleTime: number
}

/** A resource, and the configs that `alterConfigs` gives it. */
export interface IResourceConfig {
  type: ConfigResourceTypes
  name: string
  configEntries: IResourceConfigEntry[]
}

export interface AlterConfigsRequest {
  resources: IResourceConfig[]
  validateOnly?: boolean
}

export interface AlterConfigsResponse {
  resources: ResourceResult[]
  throttleTime: number
}

const typeNames = new Map<number, ConfigResourceType>([
  [ConfigResourceTypes.TOPIC, 'topic'],
  [ConfigResourceTypes.BROKER, 'broker'],
  [ConfigResourceTypes.BROKER_LOGGER, 'broker-logger'],
])

const sources: Readonly<Record<OurSource, ConfigSource>> = {
  unknown: ConfigSource.UNKNOWN,
  topic: ConfigSource.TOPIC_CONFIG,
  'dynamic-broker': ConfigSource.DYNAMIC_BROKER_CONFIG,
  'dynamic-default-broker': ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG,
  'static-broker': ConfigSource.STATIC_BROKER_CONFIG,
  default: ConfigSource.DEFAULT_CONFIG,
  'dynamic-broker-logger': ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
  'client-metrics': ConfigSource.UNKNOWN,
  group: ConfigSource.UNKNOWN,
}

export async function describeConfigs(
  admin: OurAdmin,
  { resources, includeSynonyms }: DescribeConfigsQuery,
): Promise<DescribeConfigResponse> {
  requireArray('resources', resources)
  const asked = resources.map(({ configNames, ...resource }) => {
    return { ...resourceOf(resource), configNames }
  })
  const found = await admin.describeConfigs({
    resources: asked,
    includeSynonyms: flagOf(includeSynonyms),
  })
  return {
    resources: found.map(({ configs }, index) => ({
      ...resultOf(resources[index]),
      configEntries: [...configs.values()].map(config => ({
        configName: config.name,
        configValue: textOf(config.value),
        isDefault: config.isDefault,
        configSource: sources[config.source],
        isSensitive: config.isSensitive,
        readOnly: config.isReadOnly,
        configSynonyms: config.synonyms.map(({ name, value, source }) => {
          return { configName: name, configValue: textOf(value), configSource: sources[source] }
        }),
      })),
    })),
    throttleTime: 0,
  }
}

export async function alterConfigs(
  admin: OurAdmin,
  { resources, validateOnly }: AlterConfigsRequest,
): Promise<AlterConfigsResponse> {
  requireArray('resources', resources)
  const asked = resources.map(({ configEntries, ...resource }) => {
    const configs = Object.fromEntries(configEntries.map(({ name, value }) => [name, value]))
    return { ...resourceOf(resource), configs }
  })
  await admin.alterConfigs({ resources: asked, validateOnly: flagOf(validateOnly) })
  return { resources: resources.map(resultOf), throttleTime: 0 }
}

type Resource = Pick<ResourceConfigQuery, 'type' | 'name'>

function resourceOf({ type, name }: Resource): ConfigResource {
  const typeName = typeNames.get(type)
  if (typeName !== undefined) return { type: typeName, name: `${name}` }
  throw new KafkaJSNonRetriableError(
    `resource type must be TOPIC, BROKER or BROKER_LOGGER, got ${type}`,
  )
}

function resultOf(resource: Resource | undefined): ResourceResult {
  const { type = ConfigResourceTypes.UNKNOWN, name = '' } = resource ?? {}
  // KafkaJS returns a null `errorMessage`, although its types declare a string.
  return { errorCode: 0, errorMessage: null as never, resourceName: name, resourceType: type }
}

/** KafkaJS returns null for unset or sensitive values, although its types declare a string. */
function textOf(value: string | undefined): string {
  return value ?? (null as never)
}
