// Translates between the settings of a queue and the configs of its share group and topics.
//
// If the user omits a setting, the client writes nothing and the broker applies the default.
// Writing the default could overwrite a value that another process is setting at the same time.

import { queueGroupConfigs as klamm, queueTopicConfigs } from '@klamm/protocol'
import type { JobBackoff } from '@klamm/protocol/jobs'
import type { ConfigValue } from '../admin/config-value.ts'
import type { ConfigEntry } from '../admin/configs.ts'
import { invalid } from '../errors.ts'
import { needsKlamm } from './errors.ts'
import {
  controlRetentionMs,
  defaultDeadLetterRetentionMs,
  eventRetentionBytes,
  eventRetentionMs,
  maxCopyBytes,
} from './limits.ts'
import type { QueueTopics } from './topics.ts'
import type { BackoffOptions, QueueSettings, SettingOptions } from './types.ts'

export type Configs = Record<string, ConfigValue>
export type StoredConfigs = ReadonlyMap<string, ConfigEntry>

const deliveryLimit = 'share.delivery.count.limit'
export const deadLetterTopicConfig = 'errors.deadletterqueue.group.enable'

/** The group configs that every queue has. */
export function baseGroupConfigs(topics: QueueTopics, isKlamm: boolean): Configs {
  const kafka = {
    'share.auto.offset.reset': 'earliest',
    'share.isolation.level': 'read_committed',
    'errors.deadletterqueue.topic.name': topics.dead,
    'errors.deadletterqueue.copy.record.enable': true,
  }
  if (!isKlamm) return kafka
  // A fixed back-off is stored as an exponential back-off whose maximum equals its initial delay.
  return { ...kafka, [klamm.backoffType]: 'exponential', [klamm.backoffTopic]: topics.later }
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
  const { attempts, backoff, limiter, ordered, priorities } = options
  if (!isKlamm) {
    const name = (['backoff', 'limiter', 'ordered', 'priorities'] as const).find(n => options[n])
    if (name !== undefined) throw needsKlamm(`the queue option ${name}`)
    return attempts === undefined ? {} : { [deliveryLimit]: attempts }
  }
  const configs: Configs = backoff === undefined ? {} : backoffConfigs(backoff)
  if (attempts !== undefined) configs[klamm.attempts] = attempts
  if (limiter !== undefined) configs[klamm.rateMax] = limiter === false ? 0 : limiter.max
  if (limiter) configs[klamm.rateWindowMs] = limiter.duration
  if (ordered !== undefined) configs[klamm.ordered] = ordered
  if (priorities) configs[klamm.priorityTopics] = `${topics.high},${topics.normal},${topics.low}`
  return { ...configs, ...storeConfigs(options) }
}

function storeConfigs({ concurrency, groups = {}, history = {} }: SettingOptions): Configs {
  const limit = (value: number | false | undefined) => (value === false ? 0 : value)
  const { limiter } = groups
  const configs = {
    [klamm.concurrency]: limit(concurrency),
    [klamm.groupConcurrency]: limit(groups.concurrency),
    [klamm.groupRateMax]: limiter ? limiter.max : limit(limiter),
    [klamm.groupRateWindowMs]: limiter ? limiter.duration : undefined,
    [klamm.historyMs]: history.age,
    [klamm.historyJobs]: history.count,
    [klamm.historyBytes]: history.bytes,
  }
  return Object.fromEntries(Object.entries(configs).filter(([, n]) => n !== undefined)) as Configs
}

export function backoffRules(backoff: BackoffOptions | false): JobBackoff {
  const given: BackoffOptions = backoff || { type: 'fixed', delay: 0 }
  const { type, delay, maxDelay = Math.max(delay, 3_600_000), jitter = 0.2 } = given
  return { delayMs: delay, maxDelayMs: type === 'fixed' ? delay : maxDelay, jitter }
}

function backoffConfigs(backoff: BackoffOptions | false): Configs {
  const { delayMs, maxDelayMs, jitter } = backoffRules(backoff)
  return {
    [klamm.backoffType]: 'exponential',
    [klamm.backoffMs]: delayMs,
    [klamm.backoffMaxMs]: maxDelayMs,
    [klamm.backoffJitter]: jitter,
  }
}

/** The configs with which each topic is created. */
export function topicConfigs(
  topics: QueueTopics,
  isKlamm: boolean,
): Record<keyof QueueTopics, Configs> {
  const deleted = { 'cleanup.policy': 'delete' }
  // Unlike Klamm, Apache Kafka cannot delete records as soon as their jobs have finished, so on
  // Apache Kafka the job topics use the default retention.
  const jobs = isKlamm
    ? {
        ...deleted,
        'retention.ms': -1,
        'retention.bytes': -1,
        [queueTopicConfigs.queueGroup]: topics.normal,
      }
    : deleted
  const searchedByTime = { ...deleted, 'message.timestamp.type': 'LogAppendTime' }
  const smallSegments = isKlamm ? {} : { 'segment.bytes': eventRetentionBytes / 4 }
  return {
    high: jobs,
    normal: jobs,
    low: jobs,
    later: { [queueTopicConfigs.scheduleTarget]: topics.normal, 'max.message.bytes': maxCopyBytes },
    dead: {
      ...searchedByTime,
      [deadLetterTopicConfig]: true,
      'retention.ms': defaultDeadLetterRetentionMs,
      'max.message.bytes': maxCopyBytes,
    },
    events: {
      ...searchedByTime,
      ...smallSegments,
      'retention.ms': eventRetentionMs,
      'retention.bytes': eventRetentionBytes,
    },
    control: { ...searchedByTime, 'retention.ms': controlRetentionMs },
  }
}

/**
 * Returns the retention time of a queue's control topic. That topic stores which dead letters were
 * redriven, so its records must outlive the dead letters.
 */
export function controlRetentionFor(deadLetterRetentionMs: number): number {
  return Math.max(controlRetentionMs, 2 * deadLetterRetentionMs)
}

export function isOrdered(group: StoredConfigs): boolean {
  return group.get(klamm.ordered)?.value === 'true'
}

export function checkOrderOrPriorities(queue: string, ordered: boolean, priorities: boolean): void {
  if (!ordered || !priorities) return
  const problem = 'a job with a high priority would overtake earlier jobs with the same key'
  throw invalid(`queue ${queue} cannot enable both 'ordered' and 'priorities': ${problem}`)
}

type GroupSettings = Pick<QueueSettings, 'attempts' | 'backoff' | 'limiter' | 'ordered'>

export function groupSettings(group: StoredConfigs): GroupSettings {
  const number = (name: string): number => Number(group.get(name)?.value ?? 0)
  const [type, delay] = [group.get(klamm.backoffType)?.value ?? 'none', number(klamm.backoffMs)]
  const [maxDelay, jitter] = [number(klamm.backoffMaxMs), number(klamm.backoffJitter)]
  const backoff: BackoffOptions =
    type === 'fixed' || maxDelay === delay
      ? { type: 'fixed', delay, jitter }
      : { type: 'exponential', delay, maxDelay, jitter }
  const max = number(klamm.rateMax)
  return {
    attempts: number(klamm.attempts) || number(deliveryLimit),
    backoff: type !== 'none' && delay > 0 && backoff,
    limiter: max > 0 && { max, duration: number(klamm.rateWindowMs) },
    ordered: isOrdered(group),
  }
}

/** The settings of a job store. Each is present only if the queue has a value of its own for it. */
export function storeSettings(
  group: StoredConfigs,
): Pick<QueueSettings, 'concurrency' | 'groups' | 'history'> {
  const number = (name: string): number => Number(group.get(name)?.value ?? 0)
  const isSet = (...names: string[]): boolean => names.some(n => group.get(n)?.source === 'group')
  const max = number(klamm.groupRateMax)
  const groups = {
    concurrency: number(klamm.groupConcurrency) || false,
    limiter: max > 0 && { max, duration: number(klamm.groupRateWindowMs) },
  } as const
  const { historyMs, historyJobs, historyBytes } = klamm
  const history = {
    age: number(historyMs),
    count: number(historyJobs),
    bytes: number(historyBytes),
  }
  return {
    ...(isSet(klamm.concurrency) && { concurrency: number(klamm.concurrency) || false }),
    ...(isSet(klamm.groupConcurrency, klamm.groupRateMax) && { groups }),
    ...(isSet(historyMs, historyJobs, historyBytes) && { history }),
  }
}
