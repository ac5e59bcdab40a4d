// One run of `klamm produce`: turns the lines of standard input into records, stops at the first
// line that fails, and reports what was stored.

import { Buffer, isUtf8 } from 'node:buffer'
import { fstatSync } from 'node:fs'
import { addAbortSignal } from 'node:stream'
import { ConfigError } from '@klamm/base/env'
import { LineTooLongError, linesOf, nodeClock } from '@klamm/base/node'
import type { Admin, Kafka, Producer, SendSettings } from '@klamm/client'
import { Exit, exitOf } from '../exit-codes.ts'
import { counted, printStatus } from '../output.ts'
import { LineSender } from './line-sender.ts'
import {
  autoCreate,
  maxMessageBytesOf,
  type SizeLimits,
  sizeLimits,
  topicExists,
} from './target-topic.ts'

/** Returns the bytes to send, or what is wrong with the text. */
export type Encode = (text: Buffer) => Buffer | string

export interface ProduceSettings {
  readonly topic: string
  readonly key: string | undefined
  readonly separator: string | undefined
  /** If true, a line without the separator gets `key` as its key instead of causing an error. */
  readonly isSeparatorOptional: boolean
  readonly encoders: { readonly key?: Encode | undefined; readonly value?: Encode | undefined }
  readonly isBinary: boolean
  readonly partition: number | undefined
  readonly headers: Readonly<Record<string, string>> | undefined
  readonly compression: NonNullable<SendSettings['compression']>
  readonly acks: 'all' | 1
  readonly deliveryTimeoutMs: number | undefined
}

interface KeyAndValue {
  readonly key: Buffer | null
  readonly value: Buffer
}

/** If no acknowledgement arrives for this many ms, the command prints a notice. */
const stallMs = 5_000

const space = 0x20
const tab = 0x09

export class ProduceRun {
  readonly #kafka: Kafka
  readonly #admin: Admin
  readonly #settings: ProduceSettings
  readonly #key: Buffer | null
  readonly #separator: Buffer | undefined
  readonly #headerBytes: number
  readonly #failed = new AbortController()
  #limits: SizeLimits
  #exists = false
  /**
   * The producer and the sender are created for the first record, so empty input creates no topic.
   */
  #producer: Producer | undefined
  #sender: LineSender | undefined
  #line = 0
  #skipped = 0

  constructor(kafka: Kafka, admin: Admin, settings: ProduceSettings) {
    const { key, separator, headers = {} } = settings
    this.#kafka = kafka
    this.#admin = admin
    this.#settings = settings
    this.#key = key === undefined ? null : Buffer.from(key)
    this.#separator = separator === undefined ? undefined : Buffer.from(separator)
    this.#headerBytes = Buffer.byteLength(JSON.stringify(headers))
    this.#limits = sizeLimits(undefined, false)
  }

  async run(): Promise<void> {
    const { topic } = this.#settings
    // If standard input is a directory, Node reads it as empty instead of reporting an error.
    if (fstatSync(0).isDirectory()) throw new ConfigError('standard input is a directory')
    this.#exists = await topicExists(this.#kafka, topic)
    if (this.#exists) await this.#loadLimits()
    if (process.stdin.isTTY)
      printStatus(`each line you type is a record for ${topic}; Ctrl-D exits`)
    using _watch = noticeStalls(() => this.#sender)
    let problem: string | undefined
    try {
      problem = await this.#read()
      await this.#sender?.drained()
    } finally {
      // Closing the producer settles every pending record. If a delivery has already timed out,
      // close immediately instead of waiting for the delivery timeout a second time.
      const isTimedOut = this.#sender?.failure?.error.code === 'ERR_DELIVERY_TIMEOUT'
      await this.#producer?.close({
        timeoutMs: isTimedOut ? 0 : this.#settings.deliveryTimeoutMs,
      })
    }
    this.#report(problem)
  }

  /**
   * Reads and sends the input lines. If an invalid line stops the input, resolves with a
   * description of what is wrong with that line.
   */
  async #read(): Promise<string | undefined> {
    const { isBinary } = this.#settings
    const { signal } = this.#failed
    const maxBytes = (): number => this.#limits.maxLineBytes + (this.#separator?.length ?? 0)
    const input = addAbortSignal(signal, process.stdin)
    try {
      for await (const lines of linesOf(input, { name: 'standard input', maxBytes, isBinary })) {
        for (const line of lines) {
          if (signal.aborted) return undefined
          this.#line += 1
          if (this.#line === 1 && !isBinary) noticeCarriageReturns(line)
          const record = this.#recordOf(line)
          if (typeof record === 'string') return record
          if (record === undefined) this.#skipped += 1
          else {
            const waiting = this.#send(this.#sender ?? (await this.#open()), record)
            if (waiting !== undefined) await waiting
          }
        }
        this.#sender?.flush()
      }
    } catch (error) {
      if (signal.aborted) return undefined
      if (error instanceof ConfigError) {
        throw new ConfigError(`${error.message} (or use --binary if the input is not text)`)
      }
      if (!(error instanceof LineTooLongError)) throw error
      this.#line += 1
      return `longer than ${this.#limits.maxLineBytes} bytes, ${this.#limits.reason}`
    }
    return undefined
  }

  /** Returns what is wrong with an invalid line, and undefined for one to skip. */
  #recordOf(line: Buffer): KeyAndValue | string | undefined {
    const { isSeparatorOptional, separator, encoders } = this.#settings
    const at = this.#separator === undefined ? -1 : line.indexOf(this.#separator)
    const lacksKey = at < 0 && separator !== undefined && !isSeparatorOptional
    const skipsBlank = lacksKey || (at < 0 && encoders.value !== undefined)
    if (skipsBlank && line.every(byte => byte === space || byte === tab)) return undefined
    if (lacksKey) return `no key separator ${JSON.stringify(separator)}; ${separatorAdvice}`
    const keyText = at < 0 ? this.#key : line.subarray(0, at)
    const valueText = at < 0 ? line : line.subarray(at + (this.#separator?.length ?? 0))
    const key = keyText && (encoders.key?.(keyText) ?? keyText)
    if (typeof key === 'string') return key
    const value = encoders.value?.(valueText) ?? valueText
    return typeof value === 'string' ? value : { key, value }
  }

  #send(sender: LineSender, { key, value }: KeyAndValue): Promise<void> | undefined {
    const { partition, headers } = this.#settings
    const bytes = (key?.length ?? 0) + value.length + this.#headerBytes
    return sender.send(this.#line, { key, value, partition, headers }, bytes)
  }

  async #open(): Promise<LineSender> {
    const { topic, acks, compression, deliveryTimeoutMs } = this.#settings
    if (!this.#exists) {
      await autoCreate(this.#kafka, this.#admin, topic)
      await this.#loadLimits()
    }
    const { batchBytes, safeBytes, maxSafeBytes, presumedBytes } = this.#limits
    this.#producer = this.#kafka.producer({ acks, compression, batchBytes, deliveryTimeoutMs })
    this.#sender = new LineSender(this.#producer, {
      topic,
      safeBytes,
      maxSafeBytes,
      presumedBytes,
      onFailure: () => this.#failed.abort(),
    })
    return this.#sender
  }

  async #loadLimits(): Promise<void> {
    const { topic, compression } = this.#settings
    this.#limits = sizeLimits(await maxMessageBytesOf(this.#admin, topic), compression !== 'none')
  }

  #report(problem: string | undefined): void {
    const { topic } = this.#settings
    const { failure, stored = 0 } = this.#sender ?? {}
    if (failure === undefined && problem === undefined) {
      const skipped = this.#skipped === 0 ? '' : `, skipped ${counted(this.#skipped, 'blank line')}`
      printStatus(`stored ${counted(stored, 'record')} in ${topic}${skipped}`)
      return
    }
    const line = failure?.line ?? this.#line
    const summary = this.#sender?.summary(line)
    printStatus(`klamm: line ${line}: ${failure?.error.message ?? problem}`)
    printStatus(`klamm: ${summary ?? `stopped at line ${line}: 0 records were stored in ${topic}`}`)
    throw new Exit(failure === undefined ? 'failed' : exitOf(failure.error.code))
  }
}

const separatorAdvice = 'fix the line, or use -k to set a default key'

/**
 * Prints a notice if the first line contains a carriage return. Text that uses CR alone as its line
 * ending is read as one long first line.
 */
function noticeCarriageReturns(firstLine: Buffer): void {
  if (!firstLine.includes('\r') || !isUtf8(firstLine)) return
  printStatus(
    'line 1 contains a carriage return (CR), which is not treated as a line ending; to split ' +
      "lines at CR, convert the input with tr '\\r' '\\n'",
  )
}

function noticeStalls(sender: () => LineSender | undefined): Disposable {
  let before: number | undefined
  const check = (): void => {
    const { pending = 0, stored = 0 } = sender() ?? {}
    if (pending > 0 && stored === before) {
      printStatus(
        'records are not being acknowledged, still retrying; `klamm cluster health` may show why',
      )
      return
    }
    before = pending > 0 ? stored : undefined
    timer = nodeClock.setTimer(stallMs, check)
  }
  let timer = nodeClock.setTimer(stallMs, check)
  return { [Symbol.dispose]: () => timer.cancel() }
}
