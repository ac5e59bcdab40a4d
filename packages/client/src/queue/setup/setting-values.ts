// Converts between single settings, such as `groups.limiter`, and the options and configs.

import { queueGroupConfigs as klamm } from '@klamm/protocol'
import { defaultDeadLetterRetentionMs } from '@klamm/protocol/jobs'
import type { ConfigChange } from '../../admin/configs.ts'
import type { QueueTopics } from '../common/topics.ts'
import {
  attemptsOf,
  backoffOf,
  type ConfigValues,
  givenGroupConfigs,
  isOrdered,
  numberOf,
  rateOf,
  type StoredConfigs,
} from '../options/settings.ts'
import type { SettingValue } from '../types/setting-types.ts'
import type { SettingOptions } from '../types/types.ts'
import type { ByName, Sources } from './core/settings-rule.ts'
import type { Stored } from './existing-topics.ts'

interface GroupSetting {
  readonly configs: readonly string[]
  read(group: ConfigValues): SettingValue
}

const count = (config: string): GroupSetting => ({
  configs: [config],
  read: group => numberOf(group, config),
})
const limit = (config: string): GroupSetting => ({
  configs: [config],
  read: group => numberOf(group, config) || false,
})
const rate = (max: string, window: string): GroupSetting => ({
  configs: [max, window],
  read: group => rateOf(group, max, window),
})

const groupSettings: ByName<GroupSetting> = {
  attempts: { configs: [klamm.attempts], read: attemptsOf },
  backoff: { configs: [klamm.backoffMs, klamm.backoffMaxMs, klamm.backoffJitter], read: backoffOf },
  limiter: rate(klamm.rateMax, klamm.rateWindowMs),
  ordered: { configs: [klamm.ordered], read: isOrdered },
  concurrency: limit(klamm.concurrency),
  'groups.concurrency': limit(klamm.groupConcurrency),
  'groups.limiter': rate(klamm.groupRateMax, klamm.groupRateWindowMs),
  'history.age': count(klamm.historyMs),
  'history.count': count(klamm.historyJobs),
  'history.bytes': count(klamm.historyBytes),
}

/** The settings that are `retention.ms` of a topic. */
export const topicDefaults = { retention: 0, deadLetterRetention: defaultDeadLetterRetentionMs }

/** The settings that can be changed back. `partitions` only grows, and `priorities` stays on. */
export const reversibleNames: readonly string[] = [
  ...Object.keys(groupSettings),
  ...Object.keys(topicDefaults),
]

/** The reversible settings in `options`, in the form in which they are read back. */
export function valuesOf(options: SettingOptions, topics: QueueTopics): Map<string, SettingValue> {
  const written = Object.entries(givenGroupConfigs(topics, options, true))
  const group = new Map(written.map(([name, value]) => [name, { value: `${value}` }]))
  const values = new Map<string, SettingValue>()
  for (const name of reversibleNames) {
    const [option, member] = name.split('.') as [keyof SettingOptions, string?]
    const given = member ? Reflect.get(Object(options[option]), member) : options[option]
    if (given !== undefined) values.set(name, groupSettings[name]?.read(group) ?? given)
  }
  return values
}

export function groupConfigNames(name: string): readonly string[] {
  return groupSettings[name]?.configs ?? []
}

/** Without a value, the changes that restore the default. */
export function groupChanges(
  name: string,
  value: SettingValue | undefined,
  topics: QueueTopics,
): Record<string, ConfigChange> {
  if (value === undefined)
    return Object.fromEntries(groupConfigNames(name).map(config => [config, null]))
  const [option = '', member] = name.split('.')
  return givenGroupConfigs(topics, { [option]: member ? { [member]: value } : value }, true)
}

/** Undefined if the user may not read it. */
export function valueInEffect(
  { group, normal, dead }: Stored['configs'],
  name: string,
): SettingValue | undefined {
  if (name === 'retention') return normal && Math.max(0, numberOf(normal, 'retention.ms'))
  if (name === 'deadLetterRetention') return dead && numberOf(dead, 'retention.ms')
  return group && groupSettings[name]?.read(group)
}

export function storedValues(
  configs: Stored['configs'],
  sources: Sources<SettingValue>,
): ByName<SettingValue> {
  const isOwn = (group: StoredConfigs | undefined, name: string): boolean =>
    groupConfigNames(name).some(config => group?.get(config)?.source === 'group')
  const entries = reversibleNames.map(name => {
    const value = valueInEffect(configs, name)
    if (!(name in topicDefaults)) return [name, isOwn(configs.group, name) ? value : undefined]
    // Topics are created with the defaults as their own values.
    const isStated = (sources.overrides[name] ?? sources.declared[name]) !== undefined
    return [name, isStated || value !== Reflect.get(topicDefaults, name) ? value : undefined]
  })
  return Object.fromEntries(entries)
}
