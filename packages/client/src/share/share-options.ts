// The share consumer's options, with their defaults and validation.

import type { Buffer } from 'node:buffer'
import {
  type ConsumerHandlerOptions,
  type Handling,
  resolveHandling,
} from '../consumer/handler-options.ts'
import { invalid } from '../errors.ts'
import {
  checkNonEmpty,
  checkOneOf,
  checkOptions,
  formatValue,
  mustBe,
  positiveInt32,
} from '../option-checks.ts'
import type { Deserializer } from '../serde/serde.ts'
import type { ShareMessage } from './share-message.ts'

/** Options of `Kafka.shareConsumer`. */
export interface ShareConsumerOptions<K = Buffer, V = Buffer> extends ConsumerHandlerOptions {
  /** The share group to join. No consumer group may have the same id. */
  readonly groupId: string
  /** The names of the topics to subscribe to. Share groups do not support pattern subscriptions. */
  readonly topics: readonly string[]
  /** Deserializers for keys and values. Default: none, so both are Buffers. */
  readonly key?: Deserializer<K> | undefined
  readonly value?: Deserializer<V> | undefined
  /**
   * How to acknowledge a corrupt batch or a record that cannot be deserialized. A released record
   * is retried like one whose handler has thrown. Default: `release`.
   */
  readonly onRecordError?: 'release' | 'reject' | undefined
  /** Whether to renew the locks of records that are still being processed. Default: `true`. */
  readonly renewLocks?: boolean | undefined
  /** How long a broker may hold a fetch while it has no records. Default: 500 ms. */
  readonly maxWaitMs?: number | undefined
  /** Bytes requested from a broker per fetch. A larger batch is still delivered. Default: 8 MiB. */
  readonly maxBytes?: number | undefined
  /** The consumer's rack, which is reported to the group coordinator. */
  readonly rackId?: string | undefined
  /** Turns off the warning that a topic belongs to a queue which this process has opened. */
  readonly allowQueueTopics?: boolean | undefined
}

/** The handler and the options of `ShareConsumer.run`. */
export interface ShareRunOptions<K = Buffer, V = Buffer> {
  /**
   * Handles one message. Unless the handler acknowledges the message itself, the message is
   * accepted when the handler returns, and retried after a back-off if the handler throws.
   */
  readonly eachMessage: (message: ShareMessage<K, V>) => unknown
  /** How many handlers run at a time, whatever the number of partitions. Default: 1. */
  readonly concurrency?: number | undefined
  /**
   * With `false`, a message stays locked after its handler returns, and must be acknowledged later.
   * Once the handler has returned, the message no longer counts towards `concurrency`. Default:
   * `true`.
   */
  readonly autoAccept?: boolean | undefined
  /**
   * Aborting it closes the consumer. Running handlers may have given up because of it, so their
   * messages are not accepted automatically, except that of a handler which has aborted it.
   */
  readonly signal?: AbortSignal | undefined
}

/** Validated options with the defaults applied. */
export interface ResolvedShareOptions<K, V> extends ShareConsumerOptions<K, V> {
  readonly onRecordError: 'release' | 'reject'
  readonly renewLocks: boolean
  readonly handling: Handling
  readonly maxWaitMs: number
  readonly maxBytes: number
}

export interface ResolvedRunOptions<K, V> extends ShareRunOptions<K, V> {
  readonly concurrency: number
  readonly autoAccept: boolean
}

/**
 * Options of an ordinary consumer that a share consumer does not accept, each mapped to the group
 * config that replaces it.
 */
const groupConfigs = {
  deadLetterTopic: 'errors.deadletterqueue.topic.name',
  fromBeginning: 'share.auto.offset.reset',
  isolationLevel: 'share.isolation.level',
  sessionTimeoutMs: 'share.session.timeout.ms',
  heartbeatIntervalMs: 'share.heartbeat.interval.ms',
}

/** Validates the options and applies the defaults. Throws ERR_INVALID_ARGUMENT for a bad option. */
export function resolveShareOptions<K, V>(
  options: ShareConsumerOptions<K, V>,
): ResolvedShareOptions<K, V> {
  for (const [name, config] of Object.entries(groupConfigs)) {
    if (Reflect.get(options, name) === undefined) continue
    throw invalid(`${name} must not be set on a share consumer: set the group config ${config}`)
  }
  checkOptions('kafka.shareConsumer', options)
  const { groupId, topics, rackId, onRecordError = 'release', renewLocks = true } = options
  checkNonEmpty('groupId', groupId)
  if (!Array.isArray(topics) || topics.length === 0 || !topics.every(isName)) {
    const got = Array.isArray(topics)
      ? `[${topics.map(formatValue).join(', ')}]`
      : formatValue(topics)
    throw invalid(`topics must be a non-empty array of topic names, got ${got}`)
  }
  if (rackId !== undefined) checkNonEmpty('rackId', rackId)
  checkOneOf('onRecordError', onRecordError, ['release', 'reject'])
  if (typeof renewLocks !== 'boolean') throw mustBe('renewLocks', 'a boolean', renewLocks)
  for (const name of ['key', 'value'] as const) {
    if (options[name] === undefined || typeof options[name]?.deserialize === 'function') continue
    throw mustBe(name, 'a deserializer such as json()', options[name])
  }
  if (options.attempts !== undefined && !renewLocks) {
    throw invalid('renewLocks must not be false with attempts: a message stays locked between them')
  }
  return {
    groupId,
    handling: resolveHandling(options),
    allowQueueTopics: options.allowQueueTopics,
    key: options.key,
    value: options.value,
    rackId,
    topics: [...new Set<string>(topics)],
    onRecordError,
    renewLocks,
    maxWaitMs: positiveInt32('maxWaitMs', options.maxWaitMs ?? 500),
    maxBytes: positiveInt32('maxBytes', options.maxBytes ?? 8 * 1024 * 1024),
  }
}

/** Throws ERR_INVALID_ARGUMENT. */
export function resolveRunOptions<K, V>(options: ShareRunOptions<K, V>): ResolvedRunOptions<K, V> {
  const { eachMessage, concurrency = 1, autoAccept = true } = options
  if (typeof autoAccept !== 'boolean') throw mustBe('autoAccept', 'a boolean', autoAccept)
  if (typeof eachMessage !== 'function') throw mustBe('eachMessage', 'a function', eachMessage)
  return { eachMessage, concurrency: positiveInt32('concurrency', concurrency), autoAccept }
}

/** Throws ERR_INVALID_ARGUMENT. */
export function checkCloseTimeout(timeoutMs: number): void {
  if (typeof timeoutMs === 'number' && timeoutMs >= 0) return
  throw mustBe('timeoutMs', 'a non-negative number', timeoutMs)
}

function isName(value: unknown): boolean {
  return typeof value === 'string' && value !== ''
}
