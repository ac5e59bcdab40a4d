// The settings of a queue. Each has one row, which checks it, turns it into configs of the queue's
// share group, and reads it back.
//
// If the user omits a setting, the client writes nothing and the broker applies the default.
// Writing the default could overwrite a value that another process is setting at the same time.

import { queueGroupConfigs as klamm, queueTopicConfigs } from '@klamm/protocol'
import { deadLetterMs, declaredConfig } from '@klamm/protocol/declarations'
import { jobBackoffOf } from '@klamm/protocol/jobs'
import type { ConfigValue } from '../../admin/config-value.ts'
import type { ConfigEntry } from '../../admin/configs.ts'
import { invalid } from '../../errors.ts'
import { checkInteger, checkNumber, checkOneOf, mustBe } from '../../option-checks.ts'
import { maxTimerMs, yearMs } from '../common/limits.ts'
import type { QueueTopics } from '../common/topics.ts'
import { needsKlamm } from '../errors/errors.ts'
import type {
  BackoffOptions,
  GroupLimits,
  QueueSettings,
  RateLimit,
  SettingOptions,
} from '../types/types.ts'

export type Configs = Record<string, ConfigValue>
export type StoredConfigs = ReadonlyMap<string, ConfigEntry>

export type ConfigValues = ReadonlyMap<string, Pick<ConfigEntry, 'value'>>

/** What an open queue knows of the setting `ordered`. */
export interface QueueOrder {
  /** Undefined if the user may not read the settings. A definition keeps it current. */
  isOrdered: boolean | undefined
  /** False if the code may be from before the queue was ordered, as after a rollback. */
  readonly isExpected: boolean
  /** Whether the code has `ordered: true`. */
  readonly isDeclared: boolean
}

/** What the cluster has stored about a queue. */
export interface StoredSettings {
  readonly group: StoredConfigs
  /** Undefined if the user may not describe the configs of the queue's topic. */
  readonly topic: StoredConfigs | undefined
  readonly deadLetters: StoredConfigs
  /** The replicas of each partition. */
  readonly partitions: readonly (readonly number[])[]
  readonly hasPriorityTopics: boolean
  readonly isKlamm: boolean
}

/** Throws for an unknown option. It is passed in, because its advice names the settings. */
type CheckNames = (where: string, options: unknown, known: readonly string[]) => void

interface Setting<Value> {
  /** Without `klamm`, the setting can only be false. Without a `store`, it cannot be given. */
  readonly needs?: 'klamm' | 'store'
  check(name: string, value: Value, checkNames: CheckNames): void
  /** Undefined configs are left unchanged. `setup.ts` applies the settings that concern topics. */
  write?(value: Value, topics: QueueTopics, isKlamm: boolean): Partial<Configs>
  /** Undefined if the setting is optional, and the queue has no value of its own. */
  read(stored: StoredSettings): Value | undefined
}

const deliveryLimit = 'share.delivery.count.limit'
const historyLimits = { age: 100 * yearMs, count: maxTimerMs, bytes: Number.MAX_SAFE_INTEGER }

const settings: {
  readonly [Name in keyof Required<QueueSettings>]: Setting<Required<QueueSettings>[Name]>
} = {
  attempts: {
    check: upTo(1_000),
    write: (attempts, _, isKlamm) => ({ [isKlamm ? klamm.attempts : deliveryLimit]: attempts }),
    read: ({ group }) => attemptsOf(group),
  },
  backoff: {
    needs: 'klamm',
    check: (_, backoff, checkNames) => checkBackoff(backoff, checkNames),
    write: backoffConfigs,
    read: ({ group }) => backoffOf(group),
  },
  limiter: {
    needs: 'klamm',
    check: (_, limiter, checkNames) => checkLimits('', { limiter }, checkNames),
    write: limiter => rateConfigs(limiter, klamm.rateMax, klamm.rateWindowMs),
    read: ({ group }) => rateOf(group, klamm.rateMax, klamm.rateWindowMs),
  },
  ordered: {
    needs: 'klamm',
    check: checkBoolean,
    write: ordered => ({ [klamm.ordered]: ordered }),
    read: ({ group }) => isOrdered(group),
  },
  priorities: {
    needs: 'klamm',
    check: checkBoolean,
    write: (isOn, { high, normal, low }) =>
      isOn ? { [klamm.priorityTopics]: `${high},${normal},${low}` } : {},
    read: stored => stored.hasPriorityTopics,
  },
  partitions: { check: upTo(1_000), read: ({ partitions }) => partitions.length },
  replicationFactor: { check: upTo(100), read: ({ partitions }) => partitions[0]?.length ?? 0 },
  deadLetterRetention: {
    check: upTo(100 * yearMs),
    read: ({ group, deadLetters, isKlamm }) =>
      isKlamm
        ? storeDeadLetterMs(group, deadLetters)
        : Number(deadLetters.get('retention.ms')?.value),
  },
  concurrency: {
    needs: 'store',
    check: (_, concurrency, checkNames) => checkLimits('', { concurrency }, checkNames),
    write: concurrency => ({ [klamm.concurrency]: concurrency || 0 }),
    read: ({ group }) => concurrencyOf(group),
  },
  groups: {
    needs: 'store',
    check(name, limits, checkNames) {
      checkNames(name, limits, ['concurrency', 'limiter'])
      checkLimits(`${name}.`, limits, checkNames)
    },
    write: ({ concurrency, limiter }) => ({
      [klamm.groupConcurrency]: concurrency === false ? 0 : concurrency,
      ...rateConfigs(limiter, klamm.groupRateMax, klamm.groupRateWindowMs),
    }),
    read({ group }) {
      if (!hasOwn(group, klamm.groupConcurrency, klamm.groupRateMax)) return undefined
      return {
        concurrency: numberOf(group, klamm.groupConcurrency) || false,
        limiter: rateOf(group, klamm.groupRateMax, klamm.groupRateWindowMs),
      }
    },
  },
  history: {
    needs: 'store',
    check(name, history, checkNames) {
      checkNames(name, history, Object.keys(historyLimits))
      for (const [limit, max] of Object.entries(historyLimits)) {
        const value = history[limit as keyof typeof historyLimits]
        if (value !== undefined) checkInteger(`${name}.${limit}`, value, 0, max)
      }
    },
    write: ({ age, count, bytes }) => ({
      [klamm.historyMs]: age,
      [klamm.historyJobs]: count,
      [klamm.historyBytes]: bytes,
    }),
    read({ group }) {
      if (!hasOwn(group, klamm.historyMs, klamm.historyJobs, klamm.historyBytes)) return undefined
      return {
        age: numberOf(group, klamm.historyMs),
        count: numberOf(group, klamm.historyJobs),
        bytes: numberOf(group, klamm.historyBytes),
      }
    },
  },
  retention: {
    needs: 'store',
    check: (name, ms) => checkInteger(name, ms, 0, 100 * yearMs),
    read({ topic }) {
      if (topic?.get(queueTopicConfigs.store)?.value !== 'true') return undefined
      const ms = numberOf(topic, 'retention.ms')
      return ms > 0 ? ms : undefined
    },
  },
}

export const settingNames = Object.keys(settings) as readonly (keyof QueueSettings)[]

/** The settings that `options` has a value for, each with its row. */
function given(options: SettingOptions): [string, unknown, Setting<unknown>][] {
  const names = settingNames.filter(name => options[name] !== undefined)
  return names.map(name => [name, options[name], settings[name]])
}

export function checkSettings(options: SettingOptions, checkNames: CheckNames): void {
  for (const [name, value, setting] of given(options)) setting.check(name, value, checkNames)
}

/** The name of a given setting that only a job store has, if there is one. */
export function storeOnlySetting(options: SettingOptions): string | undefined {
  return given(options).find(([, , { needs }]) => needs === 'store')?.[0]
}

/**
 * The group configs for the given options. Throws if the cluster is Apache Kafka and does not
 * support one of the options.
 */
export function givenGroupConfigs(
  topics: QueueTopics,
  options: SettingOptions,
  isKlamm: boolean,
): Configs {
  const configs = given(options).flatMap(([name, value, { needs, write }]) => {
    if (isKlamm || needs === undefined) return Object.entries(write?.(value, topics, isKlamm) ?? {})
    if (needs === 'klamm' && value) throw needsKlamm(`the queue option ${name}`)
    return []
  })
  return Object.fromEntries(configs.filter(([, value]) => value !== undefined)) as Configs
}

export function settingsOf(stored: StoredSettings): QueueSettings {
  const entries = settingNames.map(name => [name, settings[name].read(stored)])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

function upTo(max: number): Setting<number>['check'] {
  return (name, value) => checkInteger(name, value, 1, max)
}

function checkBoolean(name: string, value: boolean): void {
  checkOneOf(name, value, [true, false])
}

export function checkLimits(
  prefix: string,
  { concurrency, limiter }: GroupLimits,
  checkNames: CheckNames,
): void {
  if (concurrency !== undefined && concurrency !== false) {
    checkInteger(`${prefix}concurrency`, concurrency, 1, maxTimerMs)
  }
  if (limiter === undefined || limiter === false) return
  checkNames(`${prefix}limiter`, limiter, ['max', 'duration'])
  checkInteger(`${prefix}limiter.max`, limiter.max, 1, maxTimerMs)
  checkInteger(`${prefix}limiter.duration`, limiter.duration, 1, maxTimerMs)
}

export function checkBackoff(backoff: SettingOptions['backoff'], checkNames: CheckNames): void {
  if (backoff === undefined || backoff === false) return
  if (typeof backoff !== 'object' || backoff === null) {
    throw mustBe('backoff', "{ type: 'fixed' | 'exponential', delay } or false", backoff)
  }
  const { type, delay, maxDelay, jitter } = backoff
  checkOneOf('backoff.type', type ?? null, ['fixed', 'exponential'])
  const cap = type === 'fixed' ? [] : ['maxDelay']
  checkNames(`a backoff of type ${type}`, backoff, ['type', 'delay', ...cap, 'jitter'])
  checkInteger('backoff.delay', delay, 0, maxTimerMs)
  if (maxDelay !== undefined) checkInteger('backoff.maxDelay', maxDelay, delay, maxTimerMs)
  if (jitter !== undefined) checkNumber('backoff.jitter', jitter, 1)
}

function backoffConfigs(backoff: BackoffOptions | false): Configs {
  const { delayMs, maxDelayMs, jitter } = jobBackoffOf(backoff)
  return {
    [klamm.backoffType]: 'exponential',
    [klamm.backoffMs]: delayMs,
    [klamm.backoffMaxMs]: maxDelayMs,
    [klamm.backoffJitter]: jitter,
  }
}

export function backoffOf(group: ConfigValues): BackoffOptions | false {
  const type = group.get(klamm.backoffType)?.value ?? 'none'
  const delay = numberOf(group, klamm.backoffMs)
  if (type === 'none' || delay === 0) return false
  const maxDelay = numberOf(group, klamm.backoffMaxMs)
  const jitter = numberOf(group, klamm.backoffJitter)
  return type === 'fixed' || maxDelay === delay
    ? { type: 'fixed', delay, jitter }
    : { type: 'exponential', delay, maxDelay, jitter }
}

function rateConfigs(
  limiter: GroupLimits['limiter'],
  maxConfig: string,
  windowConfig: string,
): Configs {
  if (limiter) return { [maxConfig]: limiter.max, [windowConfig]: limiter.duration }
  return limiter === false ? { [maxConfig]: 0 } : {}
}

export function rateOf(
  group: ConfigValues,
  maxConfig: string,
  windowConfig: string,
): RateLimit | false {
  const max = numberOf(group, maxConfig)
  return max > 0 && { max, duration: numberOf(group, windowConfig) }
}

/** Undefined if a job store keeps its dead letters until they are removed. */
export function storeDeadLetterMs(group: StoredConfigs, dead: StoredConfigs): number | undefined {
  const { value, source } = dead.get('retention.ms') ?? {}
  return deadLetterMs(source === 'topic' ? value : undefined, group.get(declaredConfig)?.value)
}

export function attemptsOf(group: ConfigValues): number {
  return numberOf(group, klamm.attempts) || numberOf(group, deliveryLimit)
}

export function concurrencyOf(group: StoredConfigs): QueueSettings['concurrency'] {
  if (!hasOwn(group, klamm.concurrency)) return undefined
  return numberOf(group, klamm.concurrency) || false
}

export function isOrdered(group: ConfigValues): boolean {
  return group.get(klamm.ordered)?.value === 'true'
}

export function checkOrderOrPriorities(queue: string, ordered: boolean, priorities: boolean): void {
  if (!ordered || !priorities) return
  const problem = 'a job with a high priority would overtake earlier jobs with the same key'
  throw invalid(`queue ${queue} cannot enable both 'ordered' and 'priorities': ${problem}`)
}

export function numberOf(configs: ConfigValues, name: string): number {
  return Number(configs.get(name)?.value ?? 0)
}

/** Whether the group has a value of its own for one of these configs. */
function hasOwn(group: StoredConfigs, ...names: string[]): boolean {
  return names.some(name => group.get(name)?.source === 'group')
}
