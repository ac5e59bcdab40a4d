// A message that a share consumer delivers, and the methods that acknowledge it.

import { Buffer } from 'node:buffer'
import { maxAcknowledgementErrorBytes } from '@klamm/protocol'
import { invalid, KafkaError, type KafkaErrorCode } from '../errors.ts'
import type { Headers } from '../headers.ts'
import { refusal } from '../option-checks.ts'
import {
  type Acknowledgement,
  type Acquisition,
  type LossReason,
  notAttempted,
} from './core/acquisition.ts'

/** Options of `ShareMessage.reject`. */
export interface RejectOptions {
  /**
   * Why processing failed. Klamm includes the error's text when it writes the record to the dead
   * letter topic.
   */
  readonly error?: unknown
}

/** Options of `ShareMessage.release`. */
export interface ReleaseOptions extends RejectOptions {
  /**
   * Set this to `false` if processing never started. A Klamm broker then redelivers the message
   * without a backoff, and does not count this delivery as an attempt. Default: `true`.
   */
  readonly attempted?: boolean | undefined
}

/** These `ShareMessage` methods are keyed by symbols to keep them out of the public API. */
export const acquisitionOf = Symbol('acquisitionOf')
export const abortAttempt = Symbol('abortAttempt')
export const beginRetry = Symbol('beginRetry')
export const settle = Symbol('settle')

export type MessageLock = Acquisition<ShareMessage<unknown, unknown>>

export const accepted: Acknowledgement = { type: 'accept' }

/**
 * A record that is locked for this consumer until it is acknowledged or the lock is lost. Without
 * deserializers, key and value are Buffers that share memory with the fetched data.
 *
 * The methods `accept`, `release` and `reject` return a promise that resolves when the broker has
 * stored the acknowledgement. Awaiting the promise is optional. If the lock was lost, the promise
 * fails and the message is redelivered. If the error has `mayBeStored` set, however, the broker may
 * have stored the acknowledgement after all.
 */
export class ShareMessage<K = Buffer, V = Buffer> {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Milliseconds since the Unix epoch; -1 if the message has no timestamp. */
  readonly timestamp: number
  readonly key: K | null
  readonly value: V | null
  readonly headers: Headers
  /** 1 at the first delivery. Deliveries in progress during a leader change are not counted. */
  readonly deliveryCount: number
  readonly #lock: MessageLock
  readonly #onAcknowledged: () => void
  #abort: AbortController | undefined
  #confirmation: PromiseWithResolvers<void> | undefined
  #error: KafkaError | undefined

  constructor(
    lock: MessageLock,
    onAcknowledged: () => void,
    deliveryCount: number,
    timestamp: number,
    key: K | null,
    value: V | null,
    headers: Headers,
  ) {
    this.topic = lock.owner.id.topic
    this.partition = lock.owner.id.partition
    this.offset = lock.offset
    this.timestamp = timestamp
    this.key = key
    this.value = value
    this.headers = headers
    this.deliveryCount = deliveryCount
    this.#lock = lock
    this.#onAcknowledged = onAcknowledged
  }

  /**
   * Aborts when the lock is lost before the message is acknowledged, or when `close` stops waiting
   * for its handler. Another consumer may then be processing the message. It also aborts at
   * `handlerTimeoutMs`.
   */
  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      this.#abort = new AbortController()
      if (this.#isLostUndecided) this.#abort.abort(this.#lossError())
    }
    return this.#abort.signal
  }

  /** Marks the message as processed, so that it is not delivered again. */
  accept(): Promise<void> {
    return this.#acknowledge(accepted)
  }

  /** Has the message delivered again, on Klamm after a back-off. */
  release(options: ReleaseOptions = {}): Promise<void> {
    const refused = refusal('message.release', options)
    if (refused !== undefined) return refused
    const { error, attempted = true } = options
    return this.#acknowledge(attempted ? failureAcknowledgement('release', error) : notAttempted)
  }

  /** Marks the message as unprocessable. It goes to the group's dead letter topic, if any. */
  reject(options: RejectOptions = {}): Promise<void> {
    const refused = refusal('message.reject', options)
    if (refused !== undefined) return refused
    const { error } = options
    return this.#acknowledge(failureAcknowledgement('reject', error))
  }

  /** @internal */
  [acquisitionOf](): MessageLock {
    return this.#lock
  }

  /**
   * Resolves or rejects the promise that `accept`, `release` or `reject` returned. The promise
   * resolves if the broker confirmed the acknowledgement. If the lock on this message was lost, the
   * promise rejects, and this method returns the same error.
   */
  [settle](): KafkaError | undefined {
    if (this.#lock.loss === undefined) {
      this.#confirmation?.resolve()
      return undefined
    }
    const error = this.#lossError()
    this.#confirmation?.promise.catch(ignore) // The engine logs it and emits an event.
    this.#confirmation?.reject(error)
    if (this.#isLostUndecided) this.#abort?.abort(error)
    return error
  }

  /** @private Aborts the signal of a handler that has timed out. */
  [abortAttempt](reason: KafkaError): void {
    this.#abort ??= new AbortController()
    this.#abort.abort(reason)
  }

  /** @private Replaces a signal that has aborted. `isDelivery`: the retry stands in for one. */
  [beginRetry](isDelivery: boolean): void {
    if (isDelivery) Object.assign(this, { deliveryCount: this.deliveryCount + 1 })
    if (this.#abort?.signal.aborted) this.#abort = undefined
  }

  get #isLostUndecided(): boolean {
    return this.#lock.loss !== undefined && this.#lock.acknowledgement === undefined
  }

  #acknowledge(acknowledgement: Acknowledgement): Promise<void> {
    const lock = this.#lock
    const earlier = lock.acknowledgement?.type ?? acknowledgement.type
    if (earlier !== acknowledgement.type) {
      const what = `cannot ${acknowledgement.type} ${this.#name}`
      return Promise.reject(invalid(`${what}: it was already acknowledged with ${earlier}`))
    }
    if (this.#confirmation === undefined) {
      this.#confirmation = Promise.withResolvers()
      if (lock.isFinished) this[settle]()
      else {
        lock.owner.acknowledge(lock, acknowledgement)
        this.#onAcknowledged()
      }
    }
    return this.#confirmation.promise
  }

  get #name(): string {
    return `offset ${this.offset} of ${this.topic}-${this.partition}`
  }

  #lossError(): KafkaError {
    if (this.#error !== undefined) return this.#error
    const { loss = 'CLOSED', acknowledgement, mayBeStored } = this.#lock
    const [code, why] = explain(loss)
    const what =
      acknowledgement === undefined ? 'lost the lock on' : `failed to ${acknowledgement.type}`
    const message = `${what} ${this.#name}: ${why}; the message may be delivered again`
    const { topic, partition } = this
    this.#error = new KafkaError(code, message, { topic, partition, mayBeStored, retriable: false })
    return this.#error
  }
}

/**
 * Builds a release or reject acknowledgement that carries the text of `error`, truncated to the
 * length that brokers accept.
 */
export function failureAcknowledgement(
  type: 'release' | 'reject',
  error: unknown,
): Acknowledgement {
  if (error === undefined) return { type }
  return { type, error: truncated(textOf(error), maxAcknowledgementErrorBytes) }
}

function truncated(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) <= maxBytes) return text
  // Leaves 3 bytes for the replacement character that results from cutting a character in two.
  return Buffer.from(text).toString('utf8', 0, maxBytes - 3)
}

function textOf(error: unknown): string {
  try {
    if (error instanceof Error) return `${error.name}: ${error.message}`
    return typeof error === 'object' ? (JSON.stringify(error) ?? '') : String(error)
  } catch {
    return 'a thrown value that cannot be converted to JSON'
  }
}

function explain(loss: LossReason): [KafkaErrorCode, string] {
  switch (loss) {
    case 'EXPIRED':
      return ['INVALID_RECORD_STATE', 'the lock expired (share.record.lock.duration.ms)']
    case 'INVALID_RECORD_STATE':
      return [
        loss,
        'the broker no longer holds the lock for this consumer, or does not support renewal',
      ]
    case 'DISCONNECTED':
      return ['ERR_CONNECTION', 'the connection to the partition leader was lost']
    case 'CLOSED':
      return ['ERR_CLOSED', 'the consumer was closed']
    case 'NOT_LEADER_OR_FOLLOWER':
      return [loss, 'the partition leader has changed']
    default:
      return [loss, `the broker responded with ${loss}`]
  }
}

function ignore(): void {}
