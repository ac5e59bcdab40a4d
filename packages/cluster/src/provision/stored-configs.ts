// Handles configs that this release rejects, but that a provisioned cluster already has because an
// earlier release accepted them. The cluster keeps running and `apply` still works; the configs are
// dropped with a warning.

import {
  isIgnoredAtStart,
  isIgnoredTopicConfig,
  isSecretConfigName,
  planListeners,
  staticConfigRejection,
} from '@klamm/broker/config'
import type { ConfigValues } from '../config/config-names.ts'
import { noEffectWarning } from '../config/ignored-configs.ts'
import { listenerName } from './plan/settings.ts'
import type { ProvisionSpec } from './spec.ts'

/**
 * Secret configs are normally left out of the stored spec. A secret config that this Klamm release
 * no longer supports is stored with this placeholder as its value. The entry is needed because
 * `apply` tolerates an unsupported config only if the cluster already has it.
 */
export const hiddenValue = '[hidden]'

export function isRejected(name: string, value: ConfigValues[string]): boolean {
  return staticConfigRejection(name, `${value}`) !== undefined
}

/**
 * Removes the entries from `config` that an earlier Klamm release accepted but this release does
 * not support. An entry counts as accepted if `stored`, the cluster's current config, has the same
 * value for it. Secret configs are compared by name only.
 */
export function withoutStoredUnsupportedConfigs(
  config: ConfigValues,
  stored: ConfigValues,
): ConfigValues {
  const isStored = (name: string): boolean =>
    Object.hasOwn(stored, name) &&
    (isSecretConfigName(name) || `${stored[name]}` === `${config[name]}`)
  const entries = Object.entries(config)
  return Object.fromEntries(
    entries.filter(([name, value]) => !(isRejected(name, value) && isStored(name))),
  )
}

/**
 * Returns a warning for each unsupported config in the spec. The spec must have passed
 * `checkProvision`, which tolerates such a config only if the cluster already has it.
 */
export function unsupportedConfigWarnings({
  config = {},
}: Pick<ProvisionSpec, 'config'>): string[] {
  return Object.entries(config).flatMap(([name, value]) => {
    const rejection = staticConfigRejection(name, `${value}`)
    if (rejection === undefined) return []
    return [
      `${rejection}. This config is ignored. It is tolerated only because an earlier Klamm ` +
        'release accepted it for this cluster; remove it',
    ]
  })
}

/** All warnings about the configs of a spec that `plan` or `apply` has accepted. */
export function configWarnings(spec: ProvisionSpec): string[] {
  const { config = {}, topics = [], access } = spec
  const texts = new Map(Object.entries(config).map(([name, value]) => [name, `${value}`]))
  const own = texts.has('listeners') ? planListeners(texts) : undefined
  const listed = access?.listeners ?? [{ protocol: 'PLAINTEXT' as const }]
  const listeners =
    typeof own === 'object' ? own : listed.map(each => ({ ...each, name: listenerName(each) }))
  const ignored = new Set([
    ...Object.entries(config)
      .filter(([name, value]) => !isRejected(name, value) && isIgnoredAtStart(name, listeners))
      .map(([name]) => name),
    ...topics.flatMap(topic => Object.keys(topic.config ?? {}).filter(isIgnoredTopicConfig)),
  ])
  const warnings = unsupportedConfigWarnings(spec)
  return ignored.size === 0 ? warnings : [...warnings, noEffectWarning([...ignored].sort())]
}
