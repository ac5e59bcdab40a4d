// The name of a broker config as a user writes it: plain, or for one listener as
// `listener.name.<listener>.<config>` or `listener.name.<listener>.<mechanism>.<config>`.

import { type ConfigDefinition, isInEffect } from './definition.ts'
import { brokerDefinitions } from './definitions.ts'

export interface BrokerKey {
  /** The name without the prefix. */
  readonly base: string
  /** The listener name as the user wrote it; undefined if the config name has no prefix. */
  readonly listener: string | undefined
  /** The definition for this form of the name, which can differ from that of `base`. */
  readonly definition: ConfigDefinition
}

const prefixed =
  /^listener\.name\.([^.]{1,200})\.(?:(plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.)?(.+)$/

/** The configs that can have a prefix. */
const perListener =
  /^(?:(?:sasl|ssl|connections)\..+|principal\.builder\.class|num\.network\.threads|max\.connections|max\.connection\.creation\.rate)$/

/** Undefined if there is no such config. */
export function brokerKey(name: string): BrokerKey | undefined {
  const [, listener, mechanism, base = name] = prefixed.exec(name) ?? []
  const definition = brokerDefinitions.get(base)
  if (definition === undefined) return undefined
  if (listener === undefined) return { base, listener, definition }
  if (!perListener.test(base)) return undefined
  return { base, listener, definition: forListener(definition, base, listener, mechanism) }
}

/** Kafka accepts any listener-prefixed config at run time, so each needs an update mode. */
function forListener(
  definition: ConfigDefinition,
  base: string,
  listener: string,
  mechanism: string | undefined,
): ConfigDefinition {
  if (!isInEffect(definition)) return { ...definition, update: 'storedOnly' }
  if (mechanism !== undefined) {
    const instead = `it cannot be set for one mechanism. Use listener.name.${listener}.${base}`
    return { ...definition, update: 'storedOnly', rejected: { instead } }
  }
  // All listeners share one idle limit.
  if (base === 'connections.max.idle.ms') {
    return { ...definition, update: 'storedOnly', ignored: true }
  }
  const update = definition.update ?? 'unchangedOnly'
  // As in Kafka, a listener looks up its name in lower case only.
  if (listener !== listener.toLowerCase()) return { ...definition, update, ignored: true }
  return { ...definition, update }
}
