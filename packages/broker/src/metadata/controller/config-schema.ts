// Validation of dynamic configs: names, values and conflicts between values.

import { conflictOf } from '../../config/addresses.ts'
import { brokerKey } from '../../config/broker-key.ts'
import {
  type ConfigDefinition,
  excerpt,
  isSecret,
  problemWith,
  rejectionOf,
} from '../../config/definition.ts'
import {
  groupDefinitions,
  kafka3TopicDefinitions,
  topicDefinitions,
} from '../../config/definitions.ts'
import { type BrokerLayers, brokerValue, topicValue } from '../../config/effective.ts'
import { changesListener, type RunningListener } from '../../config/listener-changes.ts'
import { securityProtocols } from '../../config/listeners.ts'
import { shareRanges } from '../../config/share-group-config.ts'
import { numberOf } from '../../config/topic-config.ts'
import type { ConfigResourceType } from '../records/records.ts'
import { type ControllerState, layersOf, refused } from './state.ts'
import type { ConfigResource, ItemResult } from './types.ts'

/**
 * The maximum number of configs for one broker or for the cluster default. A limit is needed
 * because listener prefixes allow any number of names.
 */
const maxBrokerConfigs = 1_000

/** Maximum size of a config value in UTF-8 bytes: the longest string DescribeConfigs can return. */
const maxValueBytes = 32_767

export function configDefinition(
  type: ConfigResourceType,
  name: string,
): ConfigDefinition | undefined {
  if (type === 'broker') return brokerKey(name)?.definition
  if (type === 'topic') return topicDefinitions.get(name)
  return type === 'group' ? groupDefinitions.get(name) : undefined
}

/** Returns an error if `name` cannot be set on the resource, otherwise undefined. */
export function problemWithConfigName(
  resource: ConfigResource,
  name: string,
): ItemResult | undefined {
  const definition = configDefinition(resource.type, name)
  if (definition === undefined) {
    return refused('INVALID_CONFIG', `Unknown ${resource.type} config name: ${excerpt(name)}`)
  }
  if (resource.type !== 'broker') return undefined
  if (definition.update === undefined) {
    const advice = definition.rejected === undefined ? '' : `; ${definition.rejected.instead}`
    return refused('INVALID_CONFIG', `Cannot update these configs dynamically: ${name}${advice}`)
  }
  if (definition.update === 'clusterOnly' && resource.name !== '' && !definition.storedPerBroker) {
    return refused('INVALID_CONFIG', `${name} can only be set for the whole cluster`)
  }
  return undefined
}

/** Returns an error if `value` is invalid for a known config, otherwise undefined. */
export function problemWithConfigValue(
  type: ConfigResourceType,
  name: string,
  value: string,
  definition: ConfigDefinition | undefined = configDefinition(type, name),
): ItemResult | undefined {
  if (definition === undefined) return undefined
  const rejection = rejectionOf(name, definition, value)
  if (rejection !== undefined) return refused('INVALID_CONFIG', rejection)
  const problem = isTooLong(value)
    ? `must be at most ${maxValueBytes} bytes long`
    : problemWith(definition, value)
  if (problem === undefined) return undefined
  const shown = isSecret(definition) ? '[hidden]' : excerpt(value)
  return refused('INVALID_CONFIG', `Invalid value ${shown} for configuration ${name}: ${problem}`)
}

/**
 * Whether `value` is longer than `maxValueBytes` when encoded as UTF-8. Each half of a surrogate
 * pair counts as two bytes.
 */
function isTooLong(value: string): boolean {
  let bytes = 0
  for (let i = 0; i < value.length && bytes <= maxValueBytes; i++) {
    const unit = value.charCodeAt(i)
    const isSurrogate = unit >= 0xd800 && unit <= 0xdfff
    bytes += unit < 0x80 ? 1 : unit < 0x800 || isSurrogate ? 2 : 3
  }
  return bytes > maxValueBytes
}

/** Rejects changes to listener configs that a running listener cannot apply. */
export function problemWithListenerConfigs(
  state: ControllerState,
  brokerName: string,
  values: ReadonlyMap<string, string>,
): ItemResult | undefined {
  const before = state.image.configs.of('broker', brokerName)
  const listeners = listenersOf(state, brokerName)
  for (const [name, value] of values) {
    const key = brokerKey(name)
    if (key?.definition.update !== 'unchangedOnly' || before.get(name) === value) continue
    if (!changesListener(key, value, listeners, layersOf(state).static)) continue
    const message =
      `${name} cannot be changed at run time: set it in the config that the broker starts with ` +
      'and restart the broker. Key store and trust store files are reloaded when they change.'
    return refused('INVALID_CONFIG', message)
  }
  return undefined
}

/** The listeners of one broker, or of all brokers if `brokerName` is empty. */
function listenersOf({ image }: ControllerState, brokerName: string): RunningListener[] {
  return [...image.cluster.brokers.values()]
    .filter(({ id }) => brokerName === '' || brokerName === `${id}`)
    .flatMap(({ endpoints }) => endpoints)
    .map(({ listener: name, securityProtocol }) => ({
      name,
      protocol: securityProtocols[securityProtocol] ?? 'PLAINTEXT',
    }))
}

/**
 * Validates the configs that one broker would have after a change. If `name` is empty, validates
 * the cluster-wide default configs instead.
 */
export function problemWithBrokerConfigs(
  name: string,
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): ItemResult | undefined {
  if (values.size > maxBrokerConfigs) {
    return refused(
      'INVALID_CONFIG',
      `At most ${maxBrokerConfigs} configs can be set for a broker, got ${values.size}`,
    )
  }
  const next = name === '' ? { ...layers, brokerDefault: values } : { ...layers, broker: values }
  const conflict = conflictOf(config => brokerValue(config, next))
  return conflict === undefined ? undefined : refused('INVALID_CONFIG', conflict)
}

/** The group configs that have a range, each with the broker configs that set its bounds. */
const rangedGroupConfigs = [
  ...['session.timeout.ms', 'heartbeat.interval.ms', 'assignment.interval.ms'].map(
    suffix =>
      [
        `consumer.${suffix}`,
        `group.consumer.min.${suffix}`,
        `group.consumer.max.${suffix}`,
      ] as const,
  ),
  ...[...shareRanges].map(([name, [, minName, maxName]]) => [name, minName, maxName] as const),
]

/** Validates a group's config values, but only those that differ from `before`. */
export function problemWithGroupConfigs(
  values: ReadonlyMap<string, string>,
  before: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): ItemResult | undefined {
  for (const [name, minName, maxName] of rangedGroupConfigs) {
    const value = values.get(name)
    if (value === undefined || value === before.get(name)) continue
    const min = numberOf(brokerValue(minName, layers) ?? '')
    const max = numberOf(brokerValue(maxName, layers) ?? '')
    if (numberOf(value) >= min && numberOf(value) <= max) continue
    const range = `between ${minName} (${min}) and ${maxName} (${max})`
    return refused('INVALID_CONFIG', `${name} must be ${range}, got ${excerpt(value)}`)
  }
  return undefined
}

/** Validates the complete set of configs that a topic would have after a change. */
export function problemWithTopicConfigs(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
  before?: ReadonlyMap<string, string>,
): ItemResult | undefined {
  const isBeforeKafka4 = Number.parseFloat(brokerValue('klamm.kafka.version', layers) ?? '') < 4
  for (const [name, value] of values) {
    // A value from before an upgrade must not block changes of other configs.
    const older =
      isBeforeKafka4 || before?.get(name) === value ? kafka3TopicDefinitions.get(name) : undefined
    const problem =
      (older ? undefined : problemWithConfigName({ type: 'topic', name: '' }, name)) ??
      problemWithConfigValue('topic', name, value, older)
    if (problem !== undefined) return problem
  }
  const minLagMs = numberOf(topicValue('min.compaction.lag.ms', values, layers) ?? '0')
  const maxLagMs = numberOf(topicValue('max.compaction.lag.ms', values, layers) ?? '0')
  if (minLagMs > maxLagMs) {
    const message =
      `conflict between topic config setting min.compaction.lag.ms (${minLagMs}) ` +
      `and max.compaction.lag.ms (${maxLagMs})`
    return refused('INVALID_CONFIG', message)
  }
  return undefined
}
