// Kafka's wire codes for config sources, types, resource types and operations.

import type { ConfigType } from '../config/definition.ts'
import type { ConfigEntry, ConfigSource } from '../config/effective.ts'
import type { ConfigOperation, ConfigResourceType } from './index.ts'

export const configSourceCodes: Readonly<Record<ConfigSource, number>> = {
  dynamicTopic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  group: 8,
}

export const configTypeCodes: Readonly<Record<ConfigType, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
}

/**
 * The config resource types by wire code. Other resource types, such as broker loggers (code 8),
 * are not supported.
 */
export const configResourceTypes: ReadonlyMap<number, ConfigResourceType> = new Map([
  [2, 'topic'],
  [4, 'broker'],
  [16, 'clientMetrics'],
  [32, 'group'],
])

export const configOperations: ReadonlyMap<number, ConfigOperation> = new Map([
  [0, 'set'],
  [1, 'delete'],
  [2, 'append'],
  [3, 'subtract'],
])

/** The fields of a config entry that CreateTopics and DescribeConfigs responses share. */
export function commonConfigFields({ name, value, isReadOnly, isSensitive, source }: ConfigEntry) {
  return {
    name,
    value: value ?? null,
    readOnly: isReadOnly,
    isSensitive,
    configSource: configSourceCodes[source],
  }
}
