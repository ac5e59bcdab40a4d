// Parses the name of a broker config as a user writes it: either without a prefix, or with a prefix
// that applies the config to one listener, as in `listener.name.<listener>.<config>` or
// `listener.name.<listener>.<mechanism>.<config>`.

import { type ConfigDefinition, isInEffect } from './definition.ts'
import { brokerDefinitions } from './definitions.ts'

export interface BrokerKey {
  /** The config name without its listener prefix. */
  readonly base: string
  /** The listener name as the user wrote it; undefined if the config name has no prefix. */
  readonly listener: string | undefined
  /**
   * The definition that applies to this config name. With a listener prefix, it can differ from the
   * definition of `base`. For example, Klamm honors connections.max.idle.ms, but ignores that
   * config when it is set for one listener.
   */
  readonly definition: ConfigDefinition
}

const prefixed =
  /^listener\.name\.([^.]{1,200})\.(?:(plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.)?(.+)$/

/** The configs that can have a `listener.name.<listener>.` prefix. */
const perListener =
  /^(?:(?:sasl|ssl|connections)\..+|principal\.builder\.class|num\.network\.threads|max\.connections|max\.connection\.creation\.rate)$/

/** Parses the name of a broker config. Returns undefined if there is no such config. */
export function brokerKey(name: string): BrokerKey | undefined {
  const [, listener, mechanism, base = name] = prefixed.exec(name) ?? []
  const definition = brokerDefinitions.get(base)
  if (definition === undefined) return undefined
  if (listener === undefined) return { base, listener, definition }
  if (!perListener.test(base)) return undefined
  return { base, listener, definition: forListener(definition, base, listener, mechanism) }
}

/**
 * Returns the definition of a per-listener config, `listener.name.<listener>.<base>`. Kafka allows
 * every per-listener config to be changed at run time. So the returned definition always has an
 * `update` mode, which marks a config as dynamic.
 */
function forListener(
  definition: ConfigDefinition,
  base: string,
  listener: string,
  mechanism: string | undefined,
): ConfigDefinition {
  if (!isInEffect(definition)) return { ...definition, update: 'storedOnly' }
  if (mechanism !== undefined) {
    const instead =
      'it cannot be set for an individual SASL mechanism. ' +
      `Use listener.name.${listener}.${base}`
    return { ...definition, update: 'storedOnly', rejected: { instead } }
  }
  // All listeners share one idle timeout, so a value for a single listener is ignored.
  if (base === 'connections.max.idle.ms') {
    return { ...definition, update: 'storedOnly', ignored: true }
  }
  const update = definition.update ?? 'unchangedOnly'
  // As in Kafka, ignore a `listener.name.<listener>.*` config unless `<listener>` is in lower case.
  if (listener !== listener.toLowerCase()) return { ...definition, update, ignored: true }
  return { ...definition, update }
}
