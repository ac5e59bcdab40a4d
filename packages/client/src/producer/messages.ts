// The producer's argument and result types, which use KafkaJS's names.

import type { CompressionName } from '@klamm/protocol'
import type { Acks } from './accumulator/batch.ts'

/** A key or value for a producer without a serializer. Bytes are copied before `send` returns. */
export type RawData = string | Uint8Array

/**
 * The value of a header. An array of values under one name produces one header per value, in order.
 */
export type HeaderValue = RawData | null | undefined

/**
 * Headers as an object, or as name-value pairs if the order of headers with different names
 * matters. Strings are sent as UTF-8. A header with an undefined value is omitted.
 */
export type ProducerHeaders =
  | { readonly [name: string]: HeaderValue | readonly HeaderValue[] }
  | Iterable<readonly [name: string, value: HeaderValue]>

/** A record to send. */
export interface ProducerMessage<K = RawData, V = RawData> {
  /** By default, records with the same key go to the same partition. Omit for no key. */
  readonly key?: K | null | undefined
  /** Null is a tombstone: it deletes the key from a compacted topic. */
  readonly value: V | null
  readonly headers?: ProducerHeaders | undefined
  /** An explicit partition, regardless of the key. Default: chosen by the partitioner. */
  readonly partition?: number | undefined
  /** In ms since the epoch. Default: the time at which `send()` was called. */
  readonly timestamp?: number | undefined
}

/** Per-call overrides of the producer's options. */
export interface SendSettings {
  readonly acks?: Acks | -1 | undefined
  readonly compression?: CompressionName | undefined
}

/** Internal: marks a record whose keys and values must bypass the producer's serializers. */
export const isSerialized = Symbol.for('klamm.client.isSerialized')

/** Messages for one topic. */
export interface ProducerRecord<K = RawData, V = RawData> extends SendSettings {
  readonly topic: string
  readonly messages: readonly ProducerMessage<K, V>[]
}

/** Messages for several topics. */
export interface ProducerBatch<K = RawData, V = RawData> extends SendSettings {
  readonly topicMessages: readonly {
    readonly topic: string
    readonly messages: readonly ProducerMessage<K, V>[]
  }[]
}

/** One message with its topic. */
export interface SingleRecord<K = RawData, V = RawData>
  extends ProducerMessage<K, V>,
    SendSettings {
  readonly topic: string
}

/**
 * Where a record was stored. Offsets and timestamps are numbers rather than bigints, and are exact
 * up to 2^53 - 1.
 */
export interface RecordMetadata {
  readonly topic: string
  readonly partition: number
  /** -1 if unknown: with acks 0, or for a duplicate whose offset the broker no longer knows. */
  readonly offset: number
  /**
   * In ms since the epoch: the record's timestamp, or the broker's if the topic uses LogAppendTime.
   */
  readonly timestamp: number
  /**
   * Set if the broker discarded the record. This happens only on a Klamm schedule topic, which
   * holds the delayed jobs of a queue: the record was a duplicate job, or a tombstone that matched
   * no job to cancel.
   */
  readonly isDropped?: true
}

/** Options of one call that sends records. */
export interface SendOptions {
  /**
   * Aborts the wait: the promise rejects with ERR_ABORTED. Unsent records are dropped unless they
   * share a batch with other sends; records in flight may still be stored.
   */
  readonly signal?: AbortSignal | undefined
}
