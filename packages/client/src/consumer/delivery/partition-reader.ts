// Lazily decodes the fetched batches of one partition into messages: verifies the checksum,
// decompresses, and iterates over the records. This is the consumer's hot path.

import { Buffer } from 'node:buffer'
import { openRecords, type RecordCursor, RecordsError, verifyCrc } from '@klamm/protocol'
import { KafkaError } from '../../errors.ts'
import { maxDecodedHeaders } from '../../limits.ts'
import { deserialized } from '../../serde/apply.ts'
import {
  type Deserializers,
  needsPreparing,
  type Preparing,
  prepareRecord,
} from '../../serde/prepare.ts'
import type { SerdeContext } from '../../serde/serde.ts'
import type { FetchPartition } from '../fetch/core/fetch-partition.ts'
import { headersOf, Message, type MessageOwner } from '../message.ts'
import { RecordFailed, type RecordFailure } from './record-failure.ts'

export interface ReaderOwner extends MessageOwner {
  /** Like `untilPrepared`, but also ends with the assignment. */
  untilPrepared(offset: number, first: Promise<unknown>, again: () => Preparing): Promise<void>
  /** The reader has a message again. */
  prepared(): void
}

/** The cursor's record, whose deserializers are being prepared. */
interface Parked<K, V> {
  readonly offset: number
  /** Returns the message or throws its failure. Undefined while the reader waits. */
  take: (() => Message<K, V>) | undefined
}

/**
 * Reads messages starting at the partition's position, and continues at the new position after a
 * seek. The caller marks messages as processed. A batch's bytes are released when all its messages
 * are processed.
 */
export class PartitionReader<K, V> {
  readonly #owner: ReaderOwner
  readonly #fetch: FetchPartition
  readonly #deserializers: Deserializers<K, V>
  readonly #keyContext: SerdeContext
  readonly #valueContext: SerdeContext
  readonly #prepares: boolean
  #parked: Parked<K, V> | undefined
  #version = -1
  #cursor: RecordCursor | undefined
  #batch: Uint8Array | undefined
  #baseOffset = 0
  #leaderEpoch = -1
  /** The offset after the batch that is being read. */
  #batchEnd = 0
  /** The next offset to deliver. Records before it are skipped. */
  #nextOffset = -1
  /** The error for an unreadable record. It is thrown once all earlier messages are delivered. */
  #pendingFailure: RecordFailed | undefined
  /** The bytes of the first message that `nextBatch` has returned, until that is processed. */
  #first: Pick<RecordCursor, 'keyBuffer' | 'valueBuffer'> | undefined

  constructor(owner: ReaderOwner, fetch: FetchPartition, deserializers: Deserializers<K, V>) {
    this.#owner = owner
    this.#fetch = fetch
    this.#deserializers = deserializers
    this.#prepares = needsPreparing(deserializers)
    this.#keyContext = { topic: owner.topic, field: 'key' }
    this.#valueContext = { topic: owner.topic, field: 'value' }
  }

  /** Whether there may be something to read now. */
  get hasMore(): boolean {
    if (this.#isWaiting && this.#fetch.version === this.#version) return false
    if (this.#fetch.hasBatches) return true
    const isReading = this.#cursor !== undefined || this.#pendingFailure !== undefined
    return isReading && this.#fetch.version === this.#version
  }

  get #isWaiting(): boolean {
    return this.#parked !== undefined && this.#parked.take === undefined
  }

  /**
   * The offset after the last delivered record. If a gap in the offsets follows that record, this
   * is the offset after the gap.
   */
  get readOffset(): number {
    return this.#pendingFailure?.failure.offset ?? this.#nextOffset
  }

  get leaderEpoch(): number {
    return this.#leaderEpoch
  }

  /**
   * Returns the next message, or undefined if none is buffered. The caller must have processed the
   * previous one. Throws RecordFailed for an unreadable record; the next call continues after it.
   */
  next(): Message<K, V> | undefined {
    this.#catchUp()
    for (;;) {
      if (this.#cursor === undefined && !this.#open()) {
        this.#batchDone()
        return undefined
      }
      const message = this.#read()
      if (message !== undefined) return message
      this.#batchDone()
      if (this.#isWaiting) return undefined
    }
  }

  /**
   * Returns buffered messages, or undefined if there are none. With `reportsGaps`, the list is
   * empty if there are only offsets to skip, such as those of markers. The method usually reads
   * whole record batches, until their total size reaches `maxBytes`. If a record is unreadable, the
   * method returns the earlier messages first and throws on the next call. Call `batchDone` to mark
   * the returned messages as processed.
   */
  nextBatch(
    maxBytes: number,
    reportsGaps = false,
    maxMessages = Infinity,
  ): Message<K, V>[] | undefined {
    this.#catchUp()
    const messages: Message<K, V>[] = []
    let takenBytes = 0
    let headerCount = 0
    try {
      while (this.#cursor !== undefined || takenBytes < maxBytes) {
        if (this.#cursor === undefined) {
          if (!this.#open()) break
          takenBytes += this.#batch?.length ?? 0
        }
        const message = this.#read()
        if (this.#isWaiting) break
        if (message === undefined) continue
        if (messages.length === 0) this.#keepFirst()
        messages.push(message)
        if (messages.length >= maxMessages) break
        headerCount += message.headers.size
        // Stop early if there are many headers: a small compressed batch can contain more headers
        // than would fit in memory once decoded.
        if (headerCount >= maxDecodedHeaders) break
      }
    } catch (error) {
      if (!(error instanceof RecordFailed) || messages.length === 0) throw error
      this.#pendingFailure = error
    }
    if (messages.length > 0) return messages
    if (reportsGaps && this.readOffset > this.#fetch.position) return messages
    this.#batchDone()
    return undefined
  }

  /** Marks the messages returned by `nextBatch` as processed. */
  batchDone(): void {
    if (this.#fetch.version === this.#version) this.#batchDone()
  }

  /**
   * For the message that `next` has just returned, or the first of `nextBatch`. Undefined if the
   * position has been moved since.
   */
  failureOf(message: Message<K, V>, error: KafkaError): RecordFailure | undefined {
    const bytes = this.#first ?? this.#cursor
    if (bytes === undefined || this.#fetch.version !== this.#version) return undefined
    const { topic, partition, offset, timestamp } = message
    const { keyBuffer: key, valueBuffer: value } = bytes
    const kept = message.headers.size > maxDecodedHeaders ? [] : [...message.headers]
    const headers = kept.map(([key, value]) => ({ key, value }))
    return {
      topic,
      partition,
      offset,
      nextOffset: offset + 1,
      error,
      key,
      value,
      headers,
      timestamp,
    }
  }

  #keepFirst(): void {
    const cursor = this.#cursor
    this.#first = cursor && { keyBuffer: cursor.keyBuffer, valueBuffer: cursor.valueBuffer }
  }

  #batchDone(): void {
    this.#first = undefined
    const { readOffset } = this
    if (readOffset > this.#fetch.position) this.#fetch.done(readOffset, this.#leaderEpoch)
    this.#fetch.release(this.#cursor === undefined ? 0 : this.#batch?.length)
    this.#owner.released()
  }

  #catchUp(): void {
    if (this.#fetch.version !== this.#version) {
      this.#version = this.#fetch.version
      this.#cursor = undefined
      this.#pendingFailure = undefined
      this.#first = undefined
      this.#parked = undefined
      this.#nextOffset = this.#fetch.position
      this.#leaderEpoch = this.#fetch.positionEpoch
    }
    const failing = this.#pendingFailure
    if (failing === undefined) return
    this.#pendingFailure = undefined
    throw failing
  }

  /** Opens the next batch that has records. Returns false if there is none. */
  #open(): boolean {
    for (;;) {
      const fetched = this.#fetch.take()
      if (fetched === undefined) return false
      const { bytes, header, nextOffset } = fetched
      if (bytes === undefined || header === undefined) {
        this.#nextOffset = Math.max(this.#nextOffset, nextOffset)
        continue
      }
      this.#batch = bytes
      this.#baseOffset = header.baseOffset
      this.#leaderEpoch = header.partitionLeaderEpoch
      this.#batchEnd = nextOffset
      try {
        if (!verifyCrc(bytes)) throw new RecordsError('CORRUPT_MESSAGE', 'checksum mismatch')
        this.#cursor = openRecords(bytes, header)
      } catch (error) {
        this.#failBatch(error)
      }
      return true
    }
  }

  /** The next record of the batch; undefined at its end, and while the record is parked. */
  #read(): Message<K, V> | undefined {
    const cursor = this.#cursor
    if (cursor === undefined) return undefined
    if (this.#parked !== undefined) return this.#unpark(this.#parked)
    for (;;) {
      try {
        if (!cursor.next()) break
      } catch (error) {
        this.#failBatch(error)
      }
      const offset = this.#baseOffset + cursor.offsetDelta
      if (offset < this.#nextOffset) continue
      if (this.#prepares && this.#parks(cursor, offset)) return undefined
      this.#nextOffset = offset + 1
      return this.#messageAt(cursor, offset)
    }
    this.#cursor = undefined
    this.#batch = undefined
    // Records may be missing at the end of a batch: compaction removes them.
    this.#nextOffset = Math.max(this.#nextOffset, this.#batchEnd)
    return undefined
  }

  /** Whether the record has to wait for its deserializers. */
  #parks(cursor: RecordCursor, offset: number): boolean {
    const { keyBuffer, valueBuffer } = cursor
    const prepare = (): Preparing =>
      prepareRecord(this.#deserializers, this.#owner.topic, keyBuffer, valueBuffer)
    const first = prepare()
    if (first === undefined) return false
    const parked: Parked<K, V> = { offset, take: undefined }
    const isWanted = (): boolean =>
      this.#parked === parked &&
      this.#fetch.version === this.#version &&
      this.#owner.state === 'active'
    this.#parked = parked
    void this.#owner
      .untilPrepared(offset, first, () => (isWanted() ? prepare() : undefined))
      .then(
        // Deserialize now: when the message is taken, a cache may have dropped what was loaded.
        () => (isWanted() ? this.#messageAt(cursor, offset) : undefined),
        (error: unknown) => Promise.reject(this.#recordFailed(cursor, offset, error)),
      )
      .then(
        message => () => message as Message<K, V>,
        (error: unknown) => () => {
          throw error
        },
      )
      .then(take => {
        if (!isWanted()) return
        parked.take = take
        this.#owner.prepared()
      })
    return true
  }

  #unpark({ offset, take }: Parked<K, V>): Message<K, V> | undefined {
    if (take === undefined) return undefined
    this.#parked = undefined
    this.#nextOffset = offset + 1
    return take()
  }

  #messageAt(cursor: RecordCursor, offset: number): Message<K, V> {
    const { key: keyDeserializer, value: valueDeserializer } = this.#deserializers
    let key: unknown = cursor.keyBuffer
    let value: unknown = cursor.valueBuffer
    try {
      if (keyDeserializer !== undefined && key !== null) {
        key = deserialized(keyDeserializer, key as Buffer, this.#keyContext)
      }
      if (valueDeserializer !== undefined && value !== null) {
        value = deserialized(valueDeserializer, value as Buffer, this.#valueContext)
      }
    } catch (error) {
      throw this.#recordFailed(cursor, offset, error)
    }
    return new Message<K, V>(
      this.#owner,
      this.#fetch.seekEpoch,
      offset,
      cursor.timestamp,
      key as K | null,
      value as V | null,
      headersOf(cursor),
      this.#leaderEpoch,
    )
  }

  #recordFailed(cursor: RecordCursor, offset: number, error: unknown): unknown {
    if (!KafkaError.is(error)) return error
    const { topic, partition } = this.#owner
    return new RecordFailed({
      topic,
      partition,
      offset,
      nextOffset: offset + 1,
      error,
      key: cursor.keyBuffer,
      value: cursor.valueBuffer,
      headers: cursor.headerCount > maxDecodedHeaders ? [] : cursor.headers(),
      timestamp: cursor.timestamp,
    })
  }

  /** Skips the rest of an unreadable batch and throws RecordFailed. */
  #failBatch(cause: unknown): never {
    if (!(cause instanceof RecordsError)) throw cause
    const { topic, partition } = this.#owner
    const offset = Math.max(this.#nextOffset, this.#baseOffset)
    const value = this.#batch
    this.#cursor = undefined
    this.#batch = undefined
    this.#nextOffset = this.#batchEnd
    const message = `invalid batch in ${topic}-${partition} at offset ${offset}: ${cause.message}`
    throw new RecordFailed({
      topic,
      partition,
      offset,
      nextOffset: this.#batchEnd,
      error: new KafkaError(cause.errorName, message, { topic, partition, cause }),
      key: null,
      value:
        value === undefined ? null : Buffer.from(value.buffer, value.byteOffset, value.byteLength),
      headers: [],
      timestamp: -1,
    })
  }
}
