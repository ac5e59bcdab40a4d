// Registers the acquisition locks and deserializes the records for one partition of a ShareFetch
// response. Offsets that cannot be delivered to the application are acknowledged immediately, so
// that they do not stay locked.

import type { Buffer } from 'node:buffer'
import type { RecordCursor, RecordsError } from '@klamm/protocol'
import { headersOf } from '../consumer/message.ts'
import { KafkaError } from '../errors.ts'
import type { Headers } from '../headers.ts'
import { deserialized } from '../serde/apply.ts'
import type { SerdeContext } from '../serde/serde.ts'
import type { WaitingReads } from '../serde/waiting-reads.ts'
import type { AcquiredRange, AcquiredSink } from './acquired-records.ts'
import type { Acknowledgement } from './core/acquisition.ts'
import type { LockSettings, PartitionLocks } from './core/partition-locks.ts'
import type { ShareConsumerEvents } from './share-events.ts'
import { failureAcknowledgement, type MessageLock, ShareMessage } from './share-message.ts'
import type { ResolvedShareOptions } from './share-options.ts'

/** A locked record whose deserializers may have to be prepared. */
export interface WaitingRecord {
  readonly lock: MessageLock
  readonly key: Buffer | null
  readonly value: Buffer | null
  pass(failure: KafkaError | undefined): void
}

export interface MessageTarget<K, V> {
  /** Undefined unless a deserializer has an asynchronous step. */
  readonly unprepared?: WaitingReads<WaitingRecord> | undefined
  readonly options: ResolvedShareOptions<K, V>
  readonly onMessage: (message: ShareMessage<K, V>) => void
  readonly onRecordError: (event: ShareConsumerEvents['recordError']) => void
  /** Releases an unreadable record, or calls `readAgain` later if that could discard it. */
  readonly retryLater: (lock: MessageLock, error: string, readAgain: () => void) => void
  /** Called whenever the application acknowledges one of the messages. */
  readonly onAcknowledged: () => void
}

const gap: Acknowledgement = { type: 'gap' }

export class MessageBuilder<K, V> implements AcquiredSink {
  readonly #target: MessageTarget<K, V>
  readonly #locks: PartitionLocks<ShareMessage<unknown, unknown>>
  readonly #terms: LockSettings
  readonly #keyContext: SerdeContext
  readonly #valueContext: SerdeContext

  constructor(
    target: MessageTarget<K, V>,
    locks: PartitionLocks<ShareMessage<unknown, unknown>>,
    terms: LockSettings,
  ) {
    this.#target = target
    this.#locks = locks
    this.#terms = terms
    this.#keyContext = { topic: locks.id.topic, field: 'key' }
    this.#valueContext = { topic: locks.id.topic, field: 'value' }
  }

  onRecord(offset: number, range: AcquiredRange, cursor: RecordCursor): void {
    const { unprepared } = this.#target
    const { deliveryCount } = range
    const { keyBuffer: key, valueBuffer: value, timestamp } = cursor
    const headers = headersOf(cursor)
    const lock = this.#locks.acquire(offset, offset, this.#terms)
    lock.deliveryCount = deliveryCount
    lock.suspicion = range.klammSuspicion ?? 0
    if (unprepared === undefined) {
      this.#deliver(lock, deliveryCount, timestamp, key, value, headers)
      return
    }
    const pass = (failure: KafkaError | undefined): void => {
      if (lock.isFinished) return
      if (failure !== undefined) this.#fail(lock, failure, add)
      else this.#deliver(lock, deliveryCount, timestamp, key, value, headers)
    }
    const add = (): void => unprepared.add({ lock, key, value, pass })
    add()
  }

  #deliver(
    lock: MessageLock,
    deliveryCount: number,
    timestamp: number,
    keyBytes: Buffer | null,
    valueBytes: Buffer | null,
    headers: Headers,
  ): void {
    const { options, onAcknowledged, onMessage } = this.#target
    let key: unknown = keyBytes
    let value: unknown = valueBytes
    try {
      if (options.key !== undefined && key !== null) {
        key = deserialized(options.key, key as Buffer, this.#keyContext)
      }
      if (options.value !== undefined && value !== null) {
        value = deserialized(options.value, value as Buffer, this.#valueContext)
      }
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      this.#fail(lock, error, () =>
        this.#deliver(lock, deliveryCount + 1, timestamp, keyBytes, valueBytes, headers),
      )
      return
    }
    const message = new ShareMessage(
      lock,
      onAcknowledged,
      deliveryCount,
      timestamp,
      key as K | null,
      value as V | null,
      headers,
    )
    lock.message = message
    onMessage(message)
  }

  onGap(firstOffset: number, lastOffset: number): void {
    this.#acknowledge(firstOffset, lastOffset, gap)
  }

  onMissing(firstOffset: number, lastOffset: number): void {
    this.#acknowledge(
      firstOffset,
      lastOffset,
      failureAcknowledgement('release', 'the record was missing from the fetch response'),
    )
  }

  onUnreadable(firstOffset: number, lastOffset: number, cause: RecordsError): void {
    const { topic, partition } = this.#locks.id
    const message = `invalid batch in ${topic}-${partition} at offset ${firstOffset}: ${cause.message}`
    this.#fail(
      this.#locks.acquire(firstOffset, lastOffset, this.#terms),
      new KafkaError(cause.errorName, message, { topic, partition, cause }),
    )
  }

  #fail(
    lock: MessageLock,
    error: KafkaError,
    readAgain = (): void => this.#fail(lock, error),
  ): void {
    const { offset, lastOffset } = lock
    const { topic, partition } = this.#locks.id
    const action = this.#target.options.onRecordError
    if (action === 'release') this.#target.retryLater(lock, error.message, readAgain)
    else this.#locks.acknowledge(lock, failureAcknowledgement(action, error.message))
    this.#target.onRecordError({ topic, partition, offset, lastOffset, error, action })
  }

  #acknowledge(firstOffset: number, lastOffset: number, acknowledgement: Acknowledgement): void {
    this.#locks.acknowledge(
      this.#locks.acquire(firstOffset, lastOffset, this.#terms),
      acknowledgement,
    )
  }
}
