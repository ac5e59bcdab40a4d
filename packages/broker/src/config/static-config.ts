// Validation of static broker configs, for callers that check them before starting a broker.

export { conflictOf } from './addresses.ts'
export { excerpt } from './definition.ts'
export { noEffectNote } from './effective.ts'
export {
  type ListenerPlan,
  listenerValue,
  peerListener,
  planListeners,
  securityProtocols,
} from './listeners.ts'
export { voterCount } from './voter-count.ts'

import { brokerKey } from './broker-key.ts'
import { isInEffect, isSecret, problemWith, rejectionOf } from './definition.ts'
import { staticBrokerDefinitions, topicDefinitions } from './definitions.ts'
import { protocolUsesConfig, type RunningListener } from './listener-changes.ts'

export function staticConfigNames(): readonly string[] {
  return [...staticBrokerDefinitions.keys()]
}

/** The name without its listener prefix. */
export function withoutListenerPrefix(name: string): string {
  return brokerKey(name)?.base ?? name
}

/**
 * Returns an error message if the value is invalid. Returns undefined if the value is valid or the
 * config name is unknown.
 */
export function staticConfigProblem(name: string, value: string): string | undefined {
  const definition = staticBrokerDefinitions.get(withoutListenerPrefix(name))
  return definition === undefined ? undefined : problemWith(definition, value)
}

/** The error message if Klamm rejects the config with this value. */
export function staticConfigRejection(name: string, value: string): string | undefined {
  const key = brokerKey(name)
  return key === undefined ? undefined : rejectionOf(name, key.definition, value)
}

/** Whether a broker that starts with these listeners would ignore the config `name`. */
export function isIgnoredAtStart(name: string, listeners: readonly RunningListener[]): boolean {
  const key = brokerKey(name)
  if (key === undefined) return false
  const { base, listener, definition } = key
  // As in Kafka, the prefix `listener.name.<listener>.` must give the listener's name in lower
  // case. Otherwise the config applies to no listener.
  const addressed = listeners.filter(
    each => listener === undefined || each.name.toLowerCase() === listener,
  )
  return (
    !addressed.some(({ protocol }) => protocolUsesConfig(protocol, base)) || !isInEffect(definition)
  )
}

export function isSecretConfigName(name: string): boolean {
  const key = brokerKey(name)
  return key !== undefined && isSecret(key.definition)
}

export function topicConfigNames(): readonly string[] {
  return [...topicDefinitions.keys()]
}

/** Returns an error message for an invalid topic config, else undefined. */
export function topicConfigProblem(name: string, value: string): string | undefined {
  const definition = topicDefinitions.get(name)
  return definition === undefined ? 'unknown topic config' : problemWith(definition, value)
}

export function isIgnoredTopicConfig(name: string): boolean {
  const definition = topicDefinitions.get(name)
  return definition !== undefined && !isInEffect(definition)
}

/** The broker config that holds the default of a topic config. */
export function brokerSynonymOf(topicConfigName: string): string | undefined {
  return topicDefinitions.get(topicConfigName)?.synonyms?.[0]
}

/**
 * Whether `klamm provision` applies this config to the running cluster, instead of passing it to
 * the brokers at startup.
 *
 * Some configs can be changed at run time, but the change has no effect in Klamm. This returns
 * false for those configs.
 */
export function isLiveConfig(name: string): boolean {
  const update = staticBrokerDefinitions.get(name)?.update
  return update === 'clusterWide' || update === 'clusterOnly'
}
export { type MemoryBudget, memoryLimits, minMemoryBytes } from './memory-limits.ts'
export { type OptionalTuning, type Tuning, tuningOf, tuningSettings } from './tuning.ts'
