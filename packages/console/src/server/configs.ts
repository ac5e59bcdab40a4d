// What the routes for the configs of topics and of brokers have in common.

import { durationMs } from '@klamm/base/duration'
import type { ConfigEntry } from '@klamm/client'
import { z } from 'zod'
import type { Config } from '../api/topics.ts'

const configName = z.string().min(1).max(1_000)

/** Limited so that the value fits in a Kafka string, whose byte length is a 16-bit integer. */
const configValue = z.string().max(10_000)

export const newConfigs = z.record(configName, configValue).transform(withMs)

/** Null resets a config. */
export const configChanges = z.record(configName, configValue.nullable()).transform(withMs)

/** Brokers take only numbers, so a duration such as `7d` is converted here. */
function withMs<V extends string | null>(configs: Record<string, V>): Record<string, V | string> {
  const entries = Object.entries(configs).map(([name, value]) => {
    const ms = name.endsWith('.ms') ? durationMs(value ?? '') : undefined
    return [name, ms?.toString() ?? value] as const
  })
  return Object.fromEntries(entries)
}

/** Sorts by name, with the configs for which `isSet` holds first. */
export function configsOf(
  entries: Iterable<ConfigEntry>,
  isSet: (config: Config) => boolean,
): Config[] {
  const rank = (config: Config): string => `${isSet(config) ? 0 : 1}${config.name}`
  return [...entries]
    .map(({ name, value = null, source, isReadOnly, isSensitive, documentation = null }) => {
      return { name, value, source, isReadOnly, isSensitive, documentation }
    })
    .sort((a, b) => (rank(a) < rank(b) ? -1 : 1))
}
