// Converts keys and values between bytes and the text that the browser shows or sends.

import { Buffer, isUtf8 } from 'node:buffer'
import { parseText } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { Format, Payload, PlainPayloadInput } from '../../api/messages.ts'
import type { Decoding } from './decoder.ts'
import { msgpackAsJson, msgpackOf } from './msgpack.ts'

/**
 * Larger payloads are not parsed, because parsing blocks the event loop and the parsed value takes
 * several times as much memory as the payload.
 */
export const maxParsedBytes = 4 * 1024 * 1024

/** A record key or value. It is parsed lazily, and only once even if several filters read it. */
export class Decoded {
  readonly bytes: Buffer
  readonly #requested: Format | 'auto'
  /** Set until it has been asked. */
  #decode: (() => Decoding | undefined) | undefined
  #answer: Decoding | undefined
  #data: unknown
  #result:
    | (Pick<Payload, 'format' | 'text' | 'ambiguity'> & { readonly data?: unknown })
    | undefined

  /** `decode` has the first say about the format, unless one is requested. */
  constructor(bytes: Uint8Array, format: Format | 'auto', decode?: () => Decoding | undefined) {
    this.bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.#requested = format
    this.#decode = format === 'auto' ? decode : undefined
  }

  /**
   * The text in which a message filter looks for matches. Unlike `payload`, this getter does not
   * parse JSON.
   */
  get searchText(): string {
    const decoding = this.#decoding
    if (decoding !== undefined && 'text' in decoding) return decoding.text
    const isText = this.#requested !== 'hex' && this.#requested !== 'msgpack' && isUtf8(this.bytes)
    if (isText) return this.bytes.toString()
    const { format, text } = this.#decoded
    // If the format could not be detected, search the bytes as UTF-8 instead of as hex digits. A
    // search can then find strings inside Avro or Protobuf data.
    return format === 'hex' && this.#requested === 'auto' ? this.bytes.toString() : text
  }

  /** The parsed JSON, with large integers as strings; undefined for text and hex. */
  get data(): unknown {
    const { format, text, data } = this.#decoded
    if (format === 'text' || format === 'hex') return undefined
    this.#data ??= tryParse(() =>
      /\d{16}/.test(text) ? JSON.parse(withExactIntegers(text)) : (data ?? JSON.parse(text)),
    )
    return this.#data
  }

  get isAvro(): boolean {
    const decoding = this.#decoding
    return decoding !== undefined && 'format' in decoding && decoding.format === 'avro'
  }

  /** Why the decoder failed, if it has been asked. */
  get problem(): string | undefined {
    return this.#answer !== undefined && 'problem' in this.#answer
      ? this.#answer.problem
      : undefined
  }

  /** Nothing is truncated, however large. */
  whole(): Payload {
    const payload = this.payload(Number.POSITIVE_INFINITY)
    const isCut = payload.format === 'hex' && this.bytes.length > maxParsedBytes
    return isCut ? { ...payload, text: this.bytes.toString('hex') } : payload
  }

  payload(maxChars: number): Payload {
    const { format, text, ambiguity } = this.#decoded
    const isAsRequested = this.#requested === 'auto' || this.#requested === format
    const isTooLarge = this.#requested !== 'text' && this.bytes.length > maxParsedBytes
    return {
      format,
      text: truncate(text, maxChars),
      sizeBytes: this.bytes.length,
      isTruncated: text.length > maxChars,
      ...(this.#answer?.schemaId !== undefined && { schemaId: this.#answer.schemaId }),
      ...(ambiguity && { ambiguity }),
      ...(this.problem !== undefined && { problem: this.problem }),
      ...(!isAsRequested && {
        problem: isTooLarge
          ? 'too large to parse'
          : `not valid ${names[this.#requested as Format]}`,
      }),
    }
  }

  get #decoding(): Decoding | undefined {
    if (this.#decode !== undefined) this.#answer = this.#decode()
    this.#decode = undefined
    return this.#answer
  }

  get #decoded() {
    const decoding = this.#decoding
    if (decoding !== undefined && 'text' in decoding) this.#result ??= decoding
    this.#result ??= decode(this.bytes, decoding === undefined ? this.#requested : 'hex')
    return this.#result
  }
}

const names = { json: 'JSON', text: 'UTF-8', msgpack: 'MessagePack', hex: 'hex' } as const

/** Control characters other than tab, line feed, carriage return and escape suggest binary data. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the regex must match them
const binary = /[\x00-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f]/

function decode(bytes: Buffer, format: Format | 'auto') {
  const isAuto = format === 'auto'
  const text =
    format !== 'hex' && format !== 'msgpack' && isUtf8(bytes) ? bytes.toString() : undefined
  const canParse = bytes.length <= maxParsedBytes
  if (text !== undefined) {
    const isCandidate = format === 'json' || (isAuto && /^\s*[[{]/.test(text))
    const data = isCandidate && canParse ? tryParse(() => JSON.parse(text)) : undefined
    if (data !== undefined) return { format: 'json', text, data } as const
    if (!isAuto || !binary.test(text)) return { format: 'text', text } as const
  }
  // Many single bytes are complete, valid msgpack values, so to avoid false positives `auto`
  // detects only msgpack maps and arrays.
  const first = bytes[0] ?? 0
  const isContainer = (first >= 0x80 && first <= 0x9f) || (first >= 0xdc && first <= 0xdf)
  if (canParse && (format === 'msgpack' || (isAuto && isContainer))) {
    const json = tryParse(() => msgpackAsJson(bytes))
    if (json !== undefined)
      return { format: 'msgpack', text: json, data: JSON.parse(json) } as const
  }
  return { format: 'hex', text: bytes.toString('hex', 0, maxParsedBytes) } as const
}

/** Quotes the integers that `JSON.parse` would round, so that filters can tell 64-bit ids apart. */
function withExactIntegers(json: string): string {
  return json.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[\d.eE+-]+/g, token =>
    /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${token}"` : token,
  )
}

/** Undefined if the parser rejects its input. */
function tryParse<T>(parse: () => T): T | undefined {
  try {
    return parse()
  } catch {
    return undefined
  }
}

/** Truncates `text` to at most `maxChars` characters, without splitting a surrogate pair. */
export function truncate(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text
  const last = text.charCodeAt(maxChars - 1)
  return text.slice(0, last >= 0xd800 && last <= 0xdbff ? maxChars - 1 : maxChars)
}

/** Converts text from the browser to bytes. `name` identifies the field in error messages. */
export function encode({ format, text }: PlainPayloadInput, name: string): Uint8Array {
  if (format === 'text') return Buffer.from(text)
  if (format === 'hex') {
    const digits = text.replaceAll(/\s/g, '')
    if (digits.length % 2 === 0 && !/[^\da-f]/i.test(digits)) return Buffer.from(digits, 'hex')
    const message = `${name} must be pairs of hex digits, got '${truncate(text, 100)}'`
    throw new ApiError('INVALID_REQUEST', message)
  }
  try {
    if (format === 'msgpack') return msgpackOf(text)
    parseText(text)
    return Buffer.from(text)
  } catch (error) {
    const wanted = error instanceof SyntaxError ? 'valid JSON' : 'JSON that MessagePack can hold'
    throw new ApiError('INVALID_REQUEST', `${name} must be ${wanted}: ${(error as Error).message}`)
  }
}
