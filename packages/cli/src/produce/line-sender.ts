// Sends the lines of `klamm produce` in order, and tracks which lines were stored.
//
// Normally many records are in flight at once. If the broker rejects one, it may still store the
// later ones. So a record that risks rejection is sent alone, with no other record in flight. The
// first record is sent alone because nothing has been accepted yet. So is any record that may
// exceed the topic's size limit.

import type { KafkaError, Producer, ProducerMessage } from '@klamm/client'
import { storedBefore } from '@klamm/client/internal'
import { counted } from '../output.ts'

export interface SenderOptions {
  readonly topic: string
  /** Records up to this size are known to be within the topic's size limit. */
  readonly safeBytes: number
  /**
   * Once the broker accepts a record, the sender assumes that other records of that size also fit
   * the topic's size limit. The sender makes this assumption only for sizes up to `maxSafeBytes`.
   */
  readonly maxSafeBytes: number
  /**
   * The largest record size that the sender may guess to be within the topic's size limit.
   * `maxSoloSends` explains when the sender starts to guess.
   */
  readonly presumedBytes: number
  readonly onFailure: () => void
}

export interface LineFailure {
  readonly line: number
  readonly error: KafkaError
}

/** Reading of the input pauses while this many records, or this many bytes, are unacknowledged. */
const maxPendingRecords = 25_000
const maxPendingBytes = 8 * 1024 * 1024

/**
 * How many records the sender sends one at a time before it starts to guess which sizes will fit.
 *
 * A record that is larger than all earlier records may exceed the topic's size limit, so the sender
 * waits for its result before sending more. If the lines keep getting longer, this happens for
 * every line, which is slow. So the sender eventually assumes that records up to twice the largest
 * accepted size will fit too. The option `presumedBytes` caps the assumed size.
 */
const maxSoloSends = 32

export class LineSender {
  /** The failure with the lowest line number. */
  failure: LineFailure | undefined
  /** The number of acknowledged records. */
  stored = 0
  pending = 0
  readonly #producer: Pick<Producer, 'send'>
  readonly #options: SenderOptions
  #safeBytes = -1
  #sentAlone = 0
  #pendingBytes = 0
  /** The number of records that were sent and may or may not have been stored. */
  #unconfirmed = 0
  #lastStoredLine = 0
  #wake: (() => void) | undefined
  /** The pending records that `flush` sends together, which halves their cost. */
  #collected = { lines: [] as number[], messages: [] as ProducerMessage[], bytes: 0 }

  constructor(producer: Pick<Producer, 'send'>, options: SenderOptions) {
    this.#producer = producer
    this.#options = options
  }

  /** When this returns a promise, the caller must await it before sending the next line. */
  send(line: number, message: ProducerMessage, bytes: number): Promise<void> | undefined {
    if (bytes > this.#safeBytes) return this.#sendAlone(line, message, bytes)
    this.#collect(line, message, bytes)
    return this.#isBelow(1) ? undefined : this.#until(() => this.#isBelow(0.5))
  }

  /** Call before waiting for more input. */
  flush(): void {
    const { lines, messages, bytes } = this.#collected
    if (lines.length === 0) return
    this.#collected = { lines: [], messages: [], bytes: 0 }
    this.#producer
      .send({ topic: this.#options.topic, messages })
      .then(
        () => this.#stored(lines),
        (error: KafkaError) => this.#failed(lines, error),
      )
      .then(() => {
        this.pending -= lines.length
        this.#pendingBytes -= bytes
        this.#wake?.()
      })
  }

  /** Resolves when no record is pending, or at the first failure. */
  drained(): Promise<void> {
    return this.#until(() => this.pending === 0)
  }

  /**
   * Returns a message that tells the user which records were stored, given that `line` failed. Call
   * this method only when no record is pending.
   */
  summary(line: number): string {
    const { topic } = this.#options
    const parts = [
      `${counted(this.stored, 'record')} ${this.stored === 1 ? 'was' : 'were'} stored in ${topic}`,
    ]
    if (this.#lastStoredLine > line) {
      parts.push(`including later lines that were already sent, up to line ${this.#lastStoredLine}`)
    } else if (this.#unconfirmed === 0) {
      parts.push(`and nothing from line ${line} onward was stored`)
    }
    if (this.#unconfirmed > 0) {
      parts.push(`and ${counted(this.#unconfirmed, 'more record')} may have been stored`)
    }
    return `stopped at line ${line}: ${parts.join(', ')}`
  }

  async #sendAlone(line: number, message: ProducerMessage, bytes: number): Promise<void> {
    const { safeBytes, maxSafeBytes, presumedBytes } = this.#options
    await this.drained()
    if (this.failure !== undefined) return
    this.#collect(line, message, bytes)
    await this.drained()
    this.#sentAlone += 1
    const presumed = this.#sentAlone < maxSoloSends ? 0 : Math.min(2 * bytes, presumedBytes)
    this.#safeBytes = Math.max(this.#safeBytes, safeBytes, presumed, Math.min(bytes, maxSafeBytes))
  }

  #collect(line: number, message: ProducerMessage, bytes: number): void {
    this.pending += 1
    this.#pendingBytes += bytes
    this.#collected.lines.push(line)
    this.#collected.messages.push(message)
    this.#collected.bytes += bytes
  }

  #stored(lines: readonly number[]): void {
    this.stored += lines.length
    this.#lastStoredLine = Math.max(this.#lastStoredLine, lines.at(-1) ?? 0)
  }

  #failed(lines: readonly number[], error: KafkaError): void {
    const results = storedBefore.get(error) ?? []
    const failed = lines.filter((_, i) => results[i] === undefined)
    const [line = 0] = failed
    this.#stored(lines.filter((_, i) => results[i] !== undefined))
    if (isOutcomeUnknown(error)) this.#unconfirmed += failed.length
    if (this.failure === undefined) this.#options.onFailure()
    if (this.failure === undefined || line < this.failure.line) this.failure = { line, error }
  }

  #isBelow(share: number): boolean {
    return this.pending < share * maxPendingRecords && this.#pendingBytes < share * maxPendingBytes
  }

  #until(isReady: () => boolean): Promise<void> {
    this.flush()
    return new Promise(resolve => {
      this.#wake = () => {
        if (this.failure === undefined && !isReady()) return
        this.#wake = undefined
        resolve()
      }
      this.#wake()
    })
  }
}

/**
 * Whether a failed record may have been stored anyway. If a broker returned the error, the record
 * was not stored, unless an earlier attempt to send it got no response.
 */
function isOutcomeUnknown({ errno, mayBeStored }: KafkaError): boolean {
  return errno === undefined || mayBeStored
}
