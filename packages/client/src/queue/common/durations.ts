// Turns the durations that are given as strings into ms, where options enter the queue's code.

import { computedDurationMs } from '@klamm/base/duration'
import { mustBe } from '../../option-checks.ts'
import type { DurationName, NestedName, WithDurations } from '../types/duration-types.ts'

const durationNames: ReadonlySet<string> = new Set<DurationName>([
  'age',
  'completionDelay',
  'deadLetterRetention',
  'dedupFor',
  'delay',
  'duration',
  'every',
  'lease',
  'maxDelay',
  'maxWait',
  'pollInterval',
  'queryTimeout',
  'retention',
  'timeout',
  'timeoutMs',
  'ttl',
  'wait',
])
const nestedNames: ReadonlySet<string> = new Set<NestedName>([
  'backoff',
  'debounce',
  'groups',
  'history',
  'limiter',
  'opts',
])

/** A value that is not a number with a unit is left to the option's own check. */
export function msOf(name: string, value: unknown): number {
  if (typeof value !== 'string' || !/^\s*[+-]?\.?\d.*[a-z]/i.test(value)) return value as number
  const ms = computedDurationMs(value)
  if (ms !== undefined) return ms
  throw mustBe(name, "a number of ms, or a duration such as '30s', '5m', '2h' or '7d'", value)
}

/** Returns `options` itself if it has no such string. */
export function inMs<Options>(
  options: NoInfer<Options | WithDurations<Options>>,
  path = '',
): Options {
  if (typeof options !== 'object') return options as Options
  const given = options as Record<string, unknown>
  let result = given
  for (const name in given) {
    const isNested = nestedNames.has(name)
    if (!isNested && !durationNames.has(name)) continue
    const value = given[name]
    const parsed = isNested ? inMs<unknown>(value, `${path}${name}.`) : msOf(path + name, value)
    if (parsed !== value) result = { ...result, [name]: parsed }
  }
  return result as Options
}
