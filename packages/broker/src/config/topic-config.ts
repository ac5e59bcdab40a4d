// The topic configs that a broker acts on, parsed into typed values.

import { present } from '@klamm/base'
import {
  defaultControlRetentionMs,
  defaultDeadLetterRetentionMs,
  eventRetentionMs,
} from '@klamm/protocol/jobs'
import { listOf } from './definition.ts'
import type { TopicConfigName } from './definitions.ts'
import { type BrokerLayers, brokerValue, configuredValue, topicValue } from './effective.ts'

const compressionTypes = ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export type CompressionType = (typeof compressionTypes)[number]

/**
 * The effective configs of a topic. Each value is the topic's override if there is one, otherwise
 * the broker config, and otherwise the built-in default.
 */
export interface TopicConfig {
  /** Whether `cleanup.policy` includes `compact`. */
  readonly isCompacted: boolean
  /** Whether `cleanup.policy` includes `delete`, so that the retention limits apply. */
  readonly isDeleted: boolean
  readonly compressionType: CompressionType
  /** Undefined for the codec's default level. */
  readonly compressionLevel: number | undefined
  readonly validatesRecords: boolean
  /** The size limit for one record in a compressed batch. */
  readonly maxDecompressedMessageBytes: number
  readonly deleteRetentionMs: number
  readonly maxCompactionLagMs: number
  readonly minCompactionLagMs: number
  readonly minCleanableDirtyRatio: number
  /** The size limit for one record batch. */
  readonly maxMessageBytes: number
  readonly messageTimestampType: 'CreateTime' | 'LogAppendTime'
  readonly messageTimestampBeforeMaxMs: number
  readonly messageTimestampAfterMaxMs: number
  readonly minInsyncReplicas: number
  /** -1: no limit. */
  readonly retentionBytes: number
  /** -1: no limit. */
  readonly retentionMs: number
  /** See `hasDefaultRetention`. */
  readonly isRetentionDefault: boolean
  /** Set for a tiered topic: how much of it stays on disk. -1: no limit. */
  readonly localRetention: Pick<TopicConfig, 'retentionBytes' | 'retentionMs'> | undefined
  readonly segmentBytes: number
  readonly segmentMs: number
  readonly uncleanLeaderElection: boolean
  readonly acceptsDeadLetters: boolean
  /** The leader deletes records once this share group has finished processing them. */
  readonly queueGroup: string | undefined
  /** Set for a schedule topic: the target topic to which records move when they are due. */
  readonly scheduleTarget: string | undefined
  /** The core does not read this. It reads the next three, which say what a job store changes. */
  readonly isJobStore: boolean
  /** Only the feature that writes the log deletes from it: neither retention nor DeleteRecords. */
  readonly hasOwnRetention: boolean
  /**
   * The leader appends copies of the records that are still needed, and then deletes the old ones.
   * So no replica may delete them before it has the copies.
   */
  readonly copiesBeforeDeleting: boolean
  /** The broker writes batches of its own to the log, which consumers do not get. */
  readonly hasPrivateBatches: boolean
  /** Whether the store's jobs were those of a share group before. */
  readonly isUpgradedQueue: boolean
  readonly isBullmqQueue: boolean
  readonly isSchemaStore: boolean
  /** Set if Produce requests must not write to the topic: the reason that they are given. */
  readonly produceRefusal: string | undefined
  /** Set if keys or values must start with a schema id. */
  readonly schemaIds: { readonly key: boolean; readonly value: boolean } | undefined
}

/**
 * Resolves a topic's config. `values` holds the topic's overrides, which were validated when set.
 * Times and sizes beyond Number.MAX_SAFE_INTEGER are clamped to it, which makes no practical
 * difference.
 */
export function topicConfig(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
  topic = '',
): TopicConfig {
  const text = (name: TopicConfigName) =>
    present(topicValue(name, values, layers), 'a topic config has neither a value nor a default')
  const number = (name: TopicConfigName) => numberOf(text(name))
  const policies = listOf(text('cleanup.policy'))
  const compression = text('compression.type')
  const compressionType = compressionTypes.find(type => type === compression) ?? 'producer'
  const isJobStore = isTrue(text('klamm.queue.store'))
  const isSchemaStore = isTrue(text('klamm.schema.registry'))
  const isTiered = isTrue(text('remote.storage.enable'))
  const local = (unit: 'bytes' | 'ms'): number => {
    if (isTrue(text('remote.log.copy.disable'))) return -1
    const value = number(`local.retention.${unit}`)
    return value === -2 ? number(`retention.${unit}`) : value
  }
  const key = isTrue(text('confluent.key.schema.validation'))
  const value = isTrue(text('confluent.value.schema.validation'))
  return {
    // The brokers' default policy can change after a topic was tiered or made a job store.
    isCompacted: policies.includes('compact') && !isTiered && !isJobStore,
    isDeleted: policies.includes('delete'),
    compressionType,
    compressionLevel:
      compressionType === 'gzip' || compressionType === 'zstd'
        ? number(`compression.${compressionType}.level`)
        : undefined,
    maxDecompressedMessageBytes: number('max.decompressed.message.bytes'),
    validatesRecords: isTrue(text('record.validation.enable')),
    deleteRetentionMs: number('delete.retention.ms'),
    maxCompactionLagMs: number('max.compaction.lag.ms'),
    minCompactionLagMs: number('min.compaction.lag.ms'),
    minCleanableDirtyRatio: number('min.cleanable.dirty.ratio'),
    maxMessageBytes: number('max.message.bytes'),
    messageTimestampType:
      text('message.timestamp.type') === 'LogAppendTime' ? 'LogAppendTime' : 'CreateTime',
    messageTimestampBeforeMaxMs: number('message.timestamp.before.max.ms'),
    messageTimestampAfterMaxMs: number('message.timestamp.after.max.ms'),
    minInsyncReplicas: number('min.insync.replicas'),
    retentionBytes: number('retention.bytes'),
    retentionMs: number('retention.ms'),
    isRetentionDefault: hasDefaultRetention(values, layers, topic),
    localRetention: isTiered
      ? { retentionBytes: local('bytes'), retentionMs: local('ms') }
      : undefined,
    segmentBytes: number('segment.bytes'),
    segmentMs: number('segment.ms'),
    uncleanLeaderElection: isTrue(text('unclean.leader.election.enable')),
    acceptsDeadLetters: isTrue(text('errors.deadletterqueue.group.enable')),
    queueGroup: nameOf(text('klamm.queue.group')),
    isJobStore,
    hasOwnRetention: isJobStore,
    copiesBeforeDeleting: isJobStore,
    hasPrivateBatches: isJobStore,
    isUpgradedQueue: isTrue(text('klamm.queue.upgraded')),
    isBullmqQueue: isTrue(text('klamm.queue.bullmq')),
    isSchemaStore,
    produceRefusal: isSchemaStore ? 'only the schema registry writes to this topic' : undefined,
    schemaIds: key || value ? { key, value } : undefined,
    scheduleTarget: nameOf(text('klamm.schedule.target')),
  }
}

/**
 * Whether the topic's `retention.ms` was left at its default, which for a queue's topics is the
 * value that clients give them; see `Clock.skippedMs`.
 */
export function hasDefaultRetention(
  values: ReadonlyMap<string, string>,
  layers: BrokerLayers,
  topic = '',
): boolean {
  const own = values.get('retention.ms')
  if (own === undefined) {
    const names = ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours']
    return names.every(name => configuredValue(name, layers) === undefined)
  }
  const ms = numberOf(own)
  if (isTrue(values.get('errors.deadletterqueue.group.enable'))) {
    return ms === defaultDeadLetterRetentionMs
  }
  if (topic.endsWith('.job-control')) return ms === defaultControlRetentionMs
  return topic.endsWith('.job-events') && ms === eventRetentionMs
}

/** Parses a numeric config value, clamped to the safe integer range. */
export function numberOf(value: string): number {
  const number = Number(value.trim())
  return Math.max(Math.min(number, Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER)
}

/** Returns a function that reads numeric broker configs by name. */
export function numbersOf(layers: BrokerLayers): (name: string) => number {
  return name => numberOf(brokerValue(name, layers) ?? '')
}

/** Parses a config value that is a name. Returns undefined if the value is empty. */
export function nameOf(value: string | undefined): string | undefined {
  const name = value?.trim()
  return name === '' ? undefined : name
}

export function isTrue(value: string | undefined): boolean {
  return value?.trim().toLowerCase() === 'true'
}
