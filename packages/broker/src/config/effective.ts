// Resolves the effective value of a config and its source: dynamic topic or broker config, dynamic
// cluster default, static config, or built-in default.

import { present } from '@klamm/base'
import { brokerKey } from './broker-key.ts'
import { type ConfigDefinition, type ConfigType, isInEffect, isSecret } from './definition.ts'
import {
  brokerDefinitions,
  groupDefinitions,
  kafka3TopicDefinitions,
  staticBrokerDefinitions,
  topicDefinitions,
} from './definitions.ts'

export type ConfigSource =
  'dynamicTopic' | 'dynamicBroker' | 'dynamicDefaultBroker' | 'staticBroker' | 'default' | 'group'

/** Where broker configs come from; the first layer that has a value wins. */
export interface BrokerLayers {
  /**
   * The configs that were set at run time for one broker. This map is empty when resolving a config
   * that must have the same value on all brokers.
   */
  readonly broker: ReadonlyMap<string, string>
  /** The configs that were set at run time as the default for all brokers. */
  readonly brokerDefault: ReadonlyMap<string, string>
  /** The configs that the broker was started with. */
  readonly static: ReadonlyMap<string, string>
}

export interface ConfigSynonym {
  readonly name: string
  readonly value: string
  readonly source: ConfigSource
}

export interface ConfigEntry {
  readonly name: string
  /** Undefined if the config's value is null, and always undefined for a password. */
  readonly value: string | undefined
  readonly source: ConfigSource
  readonly type: ConfigType
  readonly isReadOnly: boolean
  readonly isSensitive: boolean
  /** All sources that have a value, in order of precedence. */
  readonly synonyms: readonly ConfigSynonym[]
  readonly doc: string | undefined
}

/** DescribeConfigs starts a config's documentation with this if the value has no effect. */
export const noEffectNote = 'No effect in Klamm'

/** The broker configs whose unit is not ms, each with the length of its unit in ms. */
const unitsMs: ReadonlyMap<string, number> = new Map([
  ['log.roll.hours', 3_600_000],
  ['log.roll.jitter.hours', 3_600_000],
  ['log.retention.minutes', 60_000],
  ['log.retention.hours', 3_600_000],
])

/**
 * Config defaults for schedule topics, which take precedence over the broker's defaults. A schedule
 * topic holds records until they are due and then moves them to another topic.
 *
 * min.compaction.lag.ms is set for the sake of producer retries. A Produce response lists the
 * records that were dropped as duplicates. To send the same list for a retry, the broker needs the
 * records that the first attempt wrote, so compaction must not remove those records too soon.
 */
const scheduleDefaults: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'compact'],
  ['delete.retention.ms', '60000'],
  ['message.timestamp.type', 'LogAppendTime'],
  ['min.compaction.lag.ms', '300000'],
  ['segment.ms', '60000'],
])

function scheduleDefault(name: string, values: ReadonlyMap<string, string>): string | undefined {
  return values.get('klamm.schedule.target')?.trim() ? scheduleDefaults.get(name) : undefined
}

/**
 * A job store keeps records for consumers only within a limit that is set on its topic. Clients
 * create it with both limits at -1, which would keep every change of every job for ever.
 */
function storeOverride(name: string, values: ReadonlyMap<string, string>): string | undefined {
  if (name !== 'retention.ms') return undefined
  if (values.get('klamm.queue.store')?.trim().toLowerCase() !== 'true') return undefined
  const hasLimit = (limit: string): boolean => Number(values.get(limit) ?? -1) >= 0
  return hasLimit('retention.ms') || hasLimit('retention.bytes') ? undefined : '0'
}

/** The effective value of a broker config, or undefined if that value is null. */
export function brokerValue(name: string, layers: BrokerLayers): string | undefined {
  return configuredValue(name, layers) ?? brokerDefinitions.get(name)?.default
}

/** The value that an operator has set for a broker config; undefined if the default applies. */
export function configuredValue(name: string, layers: BrokerLayers): string | undefined {
  return layers.broker.get(name) ?? layers.brokerDefault.get(name) ?? layers.static.get(name)
}

/**
 * The effective value of a topic config, or undefined if that value is null. `values` contains the
 * topic's overrides.
 */
export function topicValue(
  name: string,
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): string | undefined {
  const own = storeOverride(name, values) ?? values.get(name) ?? scheduleDefault(name, values)
  if (own !== undefined) return own
  // Kafka 4 has replaced this config with one for each direction (KIP-937).
  const difference = values.get('message.timestamp.difference.max.ms')
  if (difference !== undefined && /^message\.timestamp\.\w+\.max\.ms$/.test(name)) return difference
  const definition = topicDefinitions.get(name)
  for (const synonym of definition?.synonyms ?? []) {
    const value = brokerValue(synonym, layersForTopics(synonym, layers))
    if (value !== undefined) return inMs(synonym, value)
  }
  return definition?.default
}

/** Every config of a topic, sorted by name. */
export function topicEntries(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): ConfigEntry[] {
  const ofKafka3 = [...kafka3TopicDefinitions.keys()].filter(name => values.has(name))
  return [...new Set([...describedNames(topicDefinitions, values), ...ofKafka3])]
    .sort()
    .map(name => {
      const definition = present(
        topicDefinitions.get(name) ?? kafka3TopicDefinitions.get(name),
        'a topic config has no definition',
      )
      const synonyms: ConfigSynonym[] = []
      const own = values.get(name)
      add(name, storeOverride(name, values), 'default', synonyms)
      if (own !== undefined) synonyms.push({ name, value: own, source: 'dynamicTopic' })
      add(name, scheduleDefault(name, values), 'default', synonyms)
      for (const synonym of definition.synonyms ?? [])
        addLayers(synonym, layersForTopics(synonym, layers), synonyms)
      return entry(
        name,
        definition,
        topicValue(name, values, layers),
        synonyms,
        definition.isMark === true,
      )
    })
}

/** Every config of a broker, sorted by name. */
export function brokerEntries(layers: BrokerLayers): ConfigEntry[] {
  const names = new Set(describedNames(staticBrokerDefinitions, layers.static))
  for (const layer of [layers.broker, layers.brokerDefault, layers.static]) {
    for (const name of layer.keys()) names.add(name)
  }
  return [...names].sort().flatMap(name => {
    const definition = brokerKey(name)?.definition
    if (definition === undefined) return []
    const synonyms: ConfigSynonym[] = []
    addLayers(name, layers, synonyms)
    return [entry(name, definition, brokerValue(name, layers), synonyms, isReadOnly(definition))]
  })
}

/**
 * Returns all configs of a group, sorted by name. `values` holds the configs that were set for this
 * group. The default of a config `x` comes from the broker config `group.x`, if that exists.
 */
export function groupEntries(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): ConfigEntry[] {
  return describedNames(groupDefinitions, values)
    .sort()
    .map(name => {
      const definition = present(groupDefinitions.get(name), 'a group config has no definition')
      const synonyms: ConfigSynonym[] = []
      const own = values.get(name)
      if (own !== undefined) synonyms.push({ name, value: own, source: 'group' })
      if (brokerDefinitions.has(`group.${name}`)) addLayers(`group.${name}`, layers, synonyms)
      else add(name, definition.default, 'default', synonyms)
      const value = synonyms[0]?.value ?? definition.default
      return entry(name, definition, value, synonyms, false)
    })
}

function describedNames(
  definitions: ReadonlyMap<string, ConfigDefinition>,
  values: ReadonlyMap<string, string>,
): string[] {
  return [...definitions.keys()].filter(
    name => !definitions.get(name)?.internal || values.has(name),
  )
}

/** The dynamic cluster-wide defaults, sorted by name. */
export function brokerDefaultEntries(brokerDefault: ReadonlyMap<string, string>): ConfigEntry[] {
  return [...brokerDefault.keys()].sort().flatMap(name => {
    const definition = brokerKey(name)?.definition
    const value = brokerDefault.get(name)
    if (definition === undefined || value === undefined) return []
    const synonyms: ConfigSynonym[] = [{ name, value, source: 'dynamicDefaultBroker' }]
    if (definition.default !== undefined) {
      synonyms.push({ name, value: definition.default, source: 'default' })
    }
    return [entry(name, definition, value, synonyms, isReadOnly(definition))]
  })
}

/**
 * Whether DescribeConfigs reports a config as read-only.
 *
 * Admin tools assume that a writable config can be set to any value that Kafka allows. So if Klamm
 * accepts only some of those values, we report the config as read-only.
 */
function isReadOnly({ update, rejected }: ConfigDefinition): boolean {
  return update === undefined || update === 'unchangedOnly' || rejected !== undefined
}

/**
 * Returns the sources of config values to search when a topic inherits the broker config `name`.
 *
 * A config that is marked `storedPerBroker` must have the same value on all brokers. Like Kafka,
 * Klamm lets users set such a config for one broker, but Klamm ignores that value. So the result
 * omits the per-broker values for such a config.
 */
function layersForTopics(name: string, layers: BrokerLayers): BrokerLayers {
  return brokerDefinitions.get(name)?.storedPerBroker ? { ...layers, broker: new Map() } : layers
}

function addLayers(name: string, layers: BrokerLayers, synonyms: ConfigSynonym[]): void {
  add(name, layers.broker.get(name), 'dynamicBroker', synonyms)
  add(name, layers.brokerDefault.get(name), 'dynamicDefaultBroker', synonyms)
  add(name, layers.static.get(name), 'staticBroker', synonyms)
  add(name, brokerDefinitions.get(name)?.default, 'default', synonyms)
}

function add(
  name: string,
  value: string | undefined,
  source: ConfigSource,
  synonyms: ConfigSynonym[],
): void {
  if (value !== undefined) synonyms.push({ name, value, source })
}

function entry(
  name: string,
  definition: ConfigDefinition,
  value: string | undefined,
  synonyms: readonly ConfigSynonym[],
  readOnly: boolean,
): ConfigEntry {
  const isSensitive = isSecret(definition)
  const source = synonyms[0]?.source ?? 'default'
  return {
    name,
    value: isSensitive ? undefined : value,
    source,
    type: definition.type,
    isReadOnly: readOnly,
    isSensitive,
    synonyms: isSensitive ? [] : synonyms,
    doc: documentationOf(definition, source),
  }
}

function documentationOf(definition: ConfigDefinition, source: ConfigSource): string | undefined {
  const { doc, update, rejected, derived, storedPerBroker } = definition
  if (derived) return doc
  if (storedPerBroker && source === 'dynamicBroker') {
    return `${noEffectNote} when set for one broker: set it for the cluster or the topic.`
  }
  if (rejected !== undefined) return `${noEffectNote}: ${rejected.instead}.`
  if (!isInEffect(definition)) return `${noEffectNote}.${doc === undefined ? '' : ` ${doc}`}`
  const isDynamic = source === 'dynamicBroker' || source === 'dynamicDefaultBroker'
  const isOnlyStored = isDynamic && (update === 'storedOnly' || update === 'unchangedOnly')
  return isOnlyStored
    ? `${noEffectNote} when set at run time: listeners read it only at startup.`
    : doc
}

/**
 * Converts a value of the config `name` to milliseconds. The value -1 means "no limit", so it is
 * returned unchanged.
 */
function inMs(name: string, value: string): string {
  const unitMs = unitsMs.get(name)
  return unitMs === undefined || value.startsWith('-') ? value : `${Number(value) * unitMs}`
}

/** The config sources of a broker that has only static configs. */
export function staticLayers(config: ReadonlyMap<string, string>): BrokerLayers {
  return { broker: new Map(), brokerDefault: new Map(), static: config }
}
