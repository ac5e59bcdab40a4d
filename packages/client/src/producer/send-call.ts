// Represents one `send()` to one topic: its records and their delivery results. There is one
// promise for the whole `send()`, and the only per-record allocation is the `RecordMetadata`.

import { Buffer } from 'node:buffer'
import type { RecordHeader } from '@klamm/protocol'
import { KafkaError, type KafkaErrorCode } from '../errors.ts'
import type { BatchSettings } from './accumulator/batch.ts'
import type { Failure } from './accumulator/error-actions.ts'
import type { Generation } from './flushes.ts'
import type { RecordMetadata } from './messages.ts'
import { recordBytesBound } from './record-bytes.ts'

export interface CallFrame {
  readonly topic: string
  readonly settings: BatchSettings
  readonly isIdempotent: boolean
  readonly deliveryTimeoutMs: number
  /** The delivery deadline, on the monotonic clock. */
  readonly deadlineMs: number
  /** Timestamp of records that have none of their own. */
  readonly wallMs: number
  /** See `ClusterProblem.explain`. */
  readonly explain: (error: KafkaError) => KafkaError
}

/** Where a failure happened. */
interface FailedAt {
  readonly partition: number | undefined
  readonly mayBeStored: boolean
}

/** The results of the records that a failed call has stored all the same, by their index. */
export const storedBefore: WeakMap<Error, readonly (RecordMetadata | undefined)[]> = new WeakMap()

/**
 * Invariants: the records before index `next` have been passed to the accumulator. `#open` counts
 * the records that have been neither acknowledged nor failed. Once the promise has settled, its
 * result does not change.
 */
export class SendCall implements CallFrame {
  readonly topic: string
  readonly settings: BatchSettings
  readonly isIdempotent: boolean
  readonly deliveryTimeoutMs: number
  readonly deadlineMs: number
  readonly wallMs: number
  readonly explain: CallFrame['explain']
  readonly keys: (Uint8Array | null)[] = []
  readonly values: (Uint8Array | null)[] = []
  /** Whether some of the `keys` or `values` still belong to the caller or its serializer. */
  borrowsKeys = false
  borrowsValues = false
  /** Headers by record index; sparse, because most records have none. */
  headers: (readonly RecordHeader[])[] | undefined
  timestamps: number[] | undefined
  /**
   * The partition of each record. Initially the requested partition, or -1 to use the partitioner;
   * `Placement` then writes the final partitions.
   */
  readonly partitions: number[] = []
  /** An upper bound on the size of all records. */
  bytes = 0
  next = 0
  /**
   * All `send()` calls between one flush and the next form a generation. This is the generation of
   * this call; see `Flushes`.
   */
  generation: Generation | undefined
  /** Removes the listener from the caller's abort signal. */
  stopListening: (() => void) | undefined
  readonly promise: Promise<RecordMetadata[]>
  readonly #resolve: (results: RecordMetadata[]) => void
  readonly #reject: (error: KafkaError) => void
  readonly #onOver: (call: SendCall) => void
  #results: RecordMetadata[] | undefined
  /** True at the indexes of keyless records that name their partition; sparse. */
  #isPinned: boolean[] | undefined
  #open = 0
  #failedCount = 0
  #firstFailure: (Failure & FailedAt) | undefined
  /** True if any of the failed records may be in the log anyway. */
  #mayBeStored = false
  #isOver = false

  /** `onOver` is called once, before the promise settles. */
  constructor(frame: CallFrame, onOver: (call: SendCall) => void) {
    this.topic = frame.topic
    this.settings = frame.settings
    this.isIdempotent = frame.isIdempotent
    this.deliveryTimeoutMs = frame.deliveryTimeoutMs
    this.deadlineMs = frame.deadlineMs
    this.wallMs = frame.wallMs
    this.explain = frame.explain
    const { promise, resolve, reject } = Promise.withResolvers<RecordMetadata[]>()
    this.promise = promise
    this.#resolve = resolve
    this.#reject = reject
    this.#onOver = onOver
  }

  get count(): number {
    return this.keys.length
  }

  /** True once the promise has settled. */
  get isOver(): boolean {
    return this.#isOver
  }

  add(
    key: Uint8Array | null,
    value: Uint8Array | null,
    partition: number,
    headers: readonly RecordHeader[] | undefined,
    timestamp: number | undefined,
  ): void {
    const index = this.keys.length
    this.keys.push(key)
    this.values.push(value)
    this.partitions.push(partition)
    if (key === null && partition >= 0) {
      this.#isPinned ??= []
      this.#isPinned[index] = true
    }
    if (headers !== undefined) {
      this.headers ??= []
      this.headers[index] = headers
    }
    if (timestamp !== undefined) {
      this.timestamps ??= []
      this.timestamps[index] = timestamp
    }
    this.bytes += this.maxBytesOf(index)
    this.#open += 1
  }

  /** Copies the borrowed bytes that are not in a batch yet. Call before `send` returns. */
  keepBytes(): void {
    if (this.#isOver) return
    for (let index = this.next; index < this.count; index++) {
      const [key, value] = [this.keys[index], this.values[index]]
      if (this.borrowsKeys && key) this.keys[index] = Buffer.from(key)
      if (this.borrowsValues && value) this.values[index] = Buffer.from(value)
    }
  }

  /** Adds each header to every record that does not already have a header with that name. */
  addHeaders(headers: Readonly<Record<string, string>>): void {
    const names = Object.keys(headers)
    if (names.length === 0) return
    const added = names.map(key => ({ key, value: Buffer.from(headers[key] ?? '') }))
    this.headers ??= []
    for (let index = 0; index < this.count; index++) {
      const own = this.headers[index] ?? []
      this.bytes -= this.maxBytesOf(index)
      this.headers[index] = [...own, ...added.filter(({ key }) => !own.some(h => h.key === key))]
      this.bytes += this.maxBytesOf(index)
    }
  }

  /** Whether the record has neither a key nor a requested partition. */
  isUnbound(index: number): boolean {
    return this.keys[index] === null && this.#isPinned?.[index] !== true
  }

  timestampOf(index: number): number {
    return this.timestamps?.[index] ?? this.wallMs
  }

  maxBytesOf(index: number): number {
    const key = this.keys[index] ?? null
    return recordBytesBound(key, this.values[index] ?? null, this.headers?.[index])
  }

  stored(
    index: number,
    partition: number,
    offset: number,
    logAppendTimeMs: number,
    isDropped: boolean,
  ): void {
    if (this.#isOver) return
    this.#results ??= new Array<RecordMetadata>(this.count)
    const timestamp = logAppendTimeMs >= 0 ? logAppendTimeMs : this.timestampOf(index)
    const result = { topic: this.topic, partition, offset, timestamp }
    this.#results[index] = isDropped ? { ...result, isDropped } : result
    this.#settled()
  }

  failed(failure: Failure, at: FailedAt): void {
    if (this.#isOver) return
    this.#failedCount += 1
    this.#mayBeStored ||= at.mayBeStored
    this.#firstFailure ??= { ...failure, ...at }
    this.#settled()
  }

  /** Fails the records that have not reached the accumulator. */
  failRest(failure: Failure): void {
    const rest = this.count - this.next
    this.next = this.count
    for (let i = 0; i < rest; i++)
      this.failed(failure, { partition: undefined, mayBeStored: false })
  }

  /** Rejects the promise of this `send()` now, regardless of what later happens to its records. */
  end(error: KafkaError): void {
    if (this.#isOver) return
    this.#over()
    this.#reject(error)
  }

  #settled(): void {
    this.#open -= 1
    if (this.#open > 0) return
    const failure = this.#firstFailure
    this.#over()
    if (failure === undefined) this.#resolve(this.#results ?? [])
    else {
      const error = this.explain(this.#error(failure))
      storedBefore.set(error, this.#results ?? [])
      this.#reject(error)
    }
  }

  #over(): void {
    this.#isOver = true
    this.#onOver(this)
  }

  #error(failure: Failure & FailedAt): KafkaError {
    const { topic } = this
    const { partition } = failure
    const where = partition === undefined ? topic : `${topic}-${partition}`
    const what = this.count === 1 ? 'a record' : `${this.#failedCount} of ${this.count} records`
    const doubt = this.#mayBeStored ? '; it is unknown whether they were stored' : ''
    const why = this.#reason(failure)
    const message = `failed to send ${what} to ${where}: ${why}${doubt}`
    return new KafkaError(failure.code as KafkaErrorCode, message, {
      topic,
      ...(partition === undefined ? {} : { partition }),
      mayBeStored: this.#mayBeStored,
      ...causeOf(failure),
    })
  }

  #reason({ code, message, before }: Failure): string {
    if (code !== 'ERR_DELIVERY_TIMEOUT' || message !== undefined) return message ?? code
    const last = before === undefined ? '' : `, the last attempt ended with ${textOf(before)}`
    return `not acknowledged within ${this.deliveryTimeoutMs} ms${last}`
  }
}

function textOf({ code, message }: Failure): string {
  return message === undefined || message.includes(code) ? (message ?? code) : `${code}: ${message}`
}

function causeOf({ cause, before }: Failure): { cause?: unknown } {
  if (cause !== undefined) return { cause }
  if (before === undefined) return {}
  if (before.cause !== undefined) return { cause: before.cause }
  return { cause: new KafkaError(before.code as KafkaErrorCode, before.message ?? before.code) }
}
