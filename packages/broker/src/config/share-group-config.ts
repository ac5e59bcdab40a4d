// Parses the configs of a share group into typed values. Omits the configs that Klamm ignores.

import { listOf } from './definition.ts'
import { type BrokerLayers, brokerValue } from './effective.ts'
import { groupConfigs } from './group-configs.ts'
import { type OffsetReset, parseOffsetReset } from './offset-reset.ts'
import { isTrue, nameOf, numberOf } from './topic-config.ts'

export interface BackoffConfig {
  readonly type: 'none' | 'fixed' | 'exponential'
  readonly delayMs: number
  readonly maxDelayMs: number
  /** The largest fraction, from 0 to 1, by which a retry delay is randomly shortened. */
  readonly jitter: number
  /**
   * The topic to which a failed record is moved if its retry delay is long. The record moves back
   * to its original topic when the delay has passed.
   */
  readonly topic: string | undefined
}

/**
 * The effective configs of a share group. Each value is the group's override if there is one,
 * otherwise the broker config, and otherwise the built-in default.
 */
export interface ShareGroupConfig {
  readonly sessionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly offsetReset: OffsetReset
  readonly isReadCommitted: boolean
  /** The same for the fetches of Klamm's client, whose default is `read_committed`. */
  readonly isReadCommittedByKlamm: boolean
  readonly lockDurationMs: number
  readonly maxRecordLocks: number
  /** `klamm.attempts`, or else `share.delivery.count.limit`. */
  readonly deliveryLimit: number
  readonly allowsRenewal: boolean
  readonly deadLetterTopic: string | undefined
  readonly copiesDeadLetters: boolean
  readonly backoff: BackoffConfig
  readonly isOrdered: boolean
  readonly rateLimit: { readonly max: number; readonly windowMs: number } | undefined
  /** Highest priority first. */
  readonly priorityTopics: readonly string[]
}

/** The broker configs that apply to all share groups. */
export interface ShareBrokerConfig {
  readonly maxGroupSize: number
  readonly maxSessions: number
  readonly deadLetterTopicPrefix: string
  readonly createsDeadLetterTopics: boolean
}

/** Resolves a share group's config. `values` holds the group's overrides. */
export function shareGroupConfig(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): ShareGroupConfig {
  const text = (name: keyof typeof groupConfigs) =>
    (values.get(name) ?? groupConfigs[name].default).trim()
  const ranged = (name: keyof typeof groupConfigs) => clampedValue(name, values, layers)
  const sessionTimeoutMs = ranged('share.session.timeout.ms')
  const heartbeatMs = ranged('share.heartbeat.interval.ms')
  const type = text('klamm.backoff.type')
  const rateMax = numberOf(text('klamm.rate.max'))
  return {
    sessionTimeoutMs,
    // The session timeout and the heartbeat interval are set independently, but a session must not
    // expire between two heartbeats, so an interval that is too long is shortened.
    heartbeatIntervalMs:
      heartbeatMs < sessionTimeoutMs ? heartbeatMs : Math.ceil(sessionTimeoutMs / 3),
    // An invalid value falls back to `latest`. Such a value can exist because earlier releases
    // stored this config without validating it.
    offsetReset: parseOffsetReset(text('share.auto.offset.reset')) ?? 'latest',
    isReadCommitted: text('share.isolation.level') === 'read_committed',
    isReadCommittedByKlamm: values.get('share.isolation.level')?.trim() !== 'read_uncommitted',
    lockDurationMs: ranged('share.record.lock.duration.ms'),
    maxRecordLocks: ranged('share.partition.max.record.locks'),
    deliveryLimit: numberOf(text('klamm.attempts')) || ranged('share.delivery.count.limit'),
    allowsRenewal: isTrue(text('share.renew.acknowledge.enable')),
    deadLetterTopic: nameOf(text('errors.deadletterqueue.topic.name')),
    copiesDeadLetters: isTrue(text('errors.deadletterqueue.copy.record.enable')),
    backoff: {
      type: type === 'fixed' || type === 'exponential' ? type : 'none',
      delayMs: numberOf(text('klamm.backoff.ms')),
      maxDelayMs: numberOf(text('klamm.backoff.max.ms')),
      jitter: numberOf(text('klamm.backoff.jitter')),
      topic: nameOf(text('klamm.backoff.topic')),
    },
    isOrdered: isTrue(text('klamm.ordered')),
    rateLimit:
      rateMax > 0 ? { max: rateMax, windowMs: numberOf(text('klamm.rate.window.ms')) } : undefined,
    priorityTopics: listOf(text('klamm.priority.topics')),
  }
}

export function shareBrokerConfig(layers: BrokerLayers): ShareBrokerConfig {
  const text = (name: string) => (brokerValue(name, layers) ?? '').trim()
  return {
    maxGroupSize: numberOf(text('group.share.max.size')),
    maxSessions: numberOf(text('group.share.max.share.sessions')),
    deadLetterTopicPrefix: text('errors.deadletterqueue.topic.name.prefix'),
    createsDeadLetterTopics: isTrue(text('errors.deadletterqueue.auto.create.topics.enable')),
  }
}

/**
 * Maps each group config that has a range to the names of three broker configs: those that set its
 * default, its minimum and its maximum.
 */
export const shareRanges: ReadonlyMap<string, readonly [string, string, string]> = new Map([
  [
    'share.delivery.count.limit',
    [
      'group.share.delivery.count.limit',
      'group.share.min.delivery.count.limit',
      'group.share.max.delivery.count.limit',
    ],
  ],
  [
    'share.heartbeat.interval.ms',
    [
      'group.share.heartbeat.interval.ms',
      'group.share.min.heartbeat.interval.ms',
      'group.share.max.heartbeat.interval.ms',
    ],
  ],
  [
    'share.partition.max.record.locks',
    [
      'group.share.partition.max.record.locks',
      'group.share.min.partition.max.record.locks',
      'group.share.max.partition.max.record.locks',
    ],
  ],
  [
    'share.record.lock.duration.ms',
    [
      'group.share.record.lock.duration.ms',
      'group.share.min.record.lock.duration.ms',
      'group.share.max.record.lock.duration.ms',
    ],
  ],
  [
    'share.session.timeout.ms',
    [
      'group.share.session.timeout.ms',
      'group.share.min.session.timeout.ms',
      'group.share.max.session.timeout.ms',
    ],
  ],
])

/**
 * The effective value of a group config that has a range. The group's override is clamped to the
 * range, because the broker's minimum or maximum may have changed since the override was set.
 */
function clampedValue(
  name: string,
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
): number {
  const names = shareRanges.get(name) ?? []
  const [value = 0, min = 0, max = 0] = names.map(each => numberOf(brokerValue(each, layers) ?? ''))
  const override = values.get(name)
  return override === undefined ? value : Math.min(Math.max(numberOf(override), min), max)
}
