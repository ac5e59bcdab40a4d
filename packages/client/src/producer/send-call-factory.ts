// Validates and serializes the messages of a `send` into a `SendCall`, before any of them is sent.

import { Buffer } from 'node:buffer'
import { RepeatedCheck } from '@klamm/base/options'
import { KafkaError } from '../errors.ts'
import type { SerdeContext, Serializer } from '../serde/serde.ts'
import { isSerialized, type ProducerMessage, type SendSettings } from './messages.ts'
import type { ProducerOptions } from './producer-options.ts'
import { fieldBytes, headerList } from './record-bytes.ts'
import { type ResolvedProducerOptions, settingsOf } from './resolve-options.ts'
import { type CallFrame, SendCall } from './send-call.ts'

export interface CallMoment extends Pick<CallFrame, 'explain'> {
  /** The current time on the monotonic clock. */
  readonly nowMs: number
  readonly wallMs: number
  /** False if other calls are serialized before this one is submitted. */
  readonly isOnlyCall: boolean
  readonly onOver: (call: SendCall) => void
}

interface Field<T> {
  readonly serializer: Serializer<T> | undefined
  readonly context: SerdeContext
  readonly onBorrowed: (bytes: Uint8Array, isScratch: boolean) => Uint8Array
}

const messageCheck = new RepeatedCheck('a message')

export class SendCallFactory<K, V> {
  readonly #serializers: Pick<ProducerOptions<K, V>, 'key' | 'value'>
  readonly #options: ResolvedProducerOptions

  constructor(given: ProducerOptions<K, V>, options: ResolvedProducerOptions) {
    this.#serializers = given
    this.#options = options
  }

  /** Throws ERR_SERIALIZATION, ERR_INVALID_ARGUMENT or MESSAGE_TOO_LARGE. */
  make(
    topic: string,
    messages: readonly ProducerMessage<K, V>[],
    given: SendSettings,
    { nowMs, wallMs, isOnlyCall, onOver, explain }: CallMoment,
  ): SendCall {
    if (!Array.isArray(messages)) throw invalid(`messages for ${topic} must be an array`, topic)
    // First, because `enqueue` takes the topic from its message, where it may be misspelled.
    for (const message of messages) {
      const unknown = messageCheck.unknownOptionOf(message)
      if (unknown !== undefined) throw invalid(unknown, '')
    }
    if (typeof topic !== 'string' || topic === '') {
      throw invalid('topic must be a non-empty string', '')
    }
    const { deliveryTimeoutMs, settings: own } = this.#options
    const settings = settingsOf(given, own)
    if (this.#options.transactions !== undefined && settings.acks !== 'all') {
      throw invalid(`acks must be 'all' in a transaction, got ${settings.acks}`, topic)
    }
    const call = new SendCall(
      {
        topic,
        settings,
        // Idempotence requires acks=all. With fewer acks, records can be lost unnoticed, which
        // would leave gaps in the sequence numbers.
        isIdempotent: this.#options.isIdempotent && settings.acks === 'all',
        deliveryTimeoutMs,
        deadlineMs: nowMs + deliveryTimeoutMs,
        wallMs,
        explain,
      },
      onOver,
    )
    // The client's own callers pass bytes that nobody else has.
    const isOwned = isSerialized in given
    const serializers: Pick<ProducerOptions<K, V>, 'key' | 'value'> = isOwned
      ? {}
      : this.#serializers
    // A serializer may overwrite its bytes in its next call. Any others can go straight to a batch.
    const isOnlyRecord = isOnlyCall && messages.length === 1
    const key: Field<K> = {
      serializer: serializers.key,
      context: { topic, field: 'key' },
      onBorrowed(bytes, isScratch) {
        if (isScratch) return Buffer.from(bytes)
        call.borrowsKeys = !isOwned
        return bytes
      },
    }
    const value: Field<V> = {
      serializer: serializers.value,
      context: { topic, field: 'value' },
      onBorrowed(bytes, isScratch) {
        if (isScratch && !isOnlyRecord) return Buffer.from(bytes)
        call.borrowsValues = !isOwned
        return bytes
      },
    }
    for (const message of messages as readonly ProducerMessage<K, V>[]) {
      this.#add(call, message, key, value)
    }
    return call
  }

  #add(call: SendCall, message: ProducerMessage<K, V>, keys: Field<K>, values: Field<V>): void {
    const { topic } = call
    if (typeof message !== 'object' || message === null) {
      throw invalid(`a message for ${topic} must be an object`, topic)
    }
    const { partition, timestamp } = message
    // Treating a forgotten value as null would delete the key from a compacted topic.
    if (message.value === undefined) {
      throw invalid(`a message for ${topic} must have a value; use null for a tombstone`, topic)
    }
    if (partition !== undefined && partition !== null && !isIndex(partition)) {
      const message = `the partition for ${topic} must be a non-negative integer, got ${partition}`
      throw invalid(message, topic)
    }
    if (timestamp !== undefined && !isTimestamp(timestamp)) {
      throw invalid(
        `timestamp must be a non-negative integer (ms since the epoch), got ${String(timestamp)}`,
        topic,
      )
    }
    const key = fieldBytes(message.key, keys.serializer, keys.context, keys.onBorrowed)
    const value = fieldBytes(message.value, values.serializer, values.context, values.onBorrowed)
    const before = call.bytes
    call.add(key, value, partition ?? -1, headerList(message.headers, topic), timestamp)
    const { maxBufferedBytes } = this.#options
    if (call.bytes - before <= maxBufferedBytes) return
    const problem = `a record of ${call.bytes - before} bytes for ${topic} exceeds`
    throw new KafkaError('MESSAGE_TOO_LARGE', `${problem} maxBufferedBytes (${maxBufferedBytes})`, {
      topic,
    })
  }
}

function isIndex(value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= 0x7fff_ffff
}

/**
 * Timestamps are limited to a range in which the record format can store the delta between any two
 * of them exactly.
 */
function isTimestamp(value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= 2 ** 51
}

function invalid(problem: string, topic: string): KafkaError {
  return new KafkaError('ERR_INVALID_ARGUMENT', problem, topic === '' ? {} : { topic })
}
