// Turns a key or value of any format into JSON text, by its schema id, for tools that show records.

import { messageOf } from '@klamm/base/env'
import { type CodecOptions, shownJson, type TextCodec } from '@klamm/schemas'
import { failureMemoryMs, maxCachedSchemas, maxJsonLength } from './limits.ts'
import { type SchemaRegistry, shared } from './registry.ts'
import type { LoadedSchema } from './schema-cache.ts'
import { isPermanentForReaders, warnerOf } from './serdes.ts'
import type { SchemaType } from './types.ts'
import { prefixBytes, schemaIdIn } from './wire-format.ts'

const maxAmbiguityLength = 1_000

export interface DecodeFailure {
  readonly id: number
  readonly error: string
  /** The registry is unavailable or denies access, so the record itself may be fine. */
  readonly isOutage: boolean
}

export type DecodedRecord =
  /** In `json`, integers are exact, and bytes are in base64. */
  | {
      readonly id: number
      readonly schemaType: SchemaType
      readonly json: string
      /** For a Protobuf record that fits two messages: their names, and the other value. */
      readonly ambiguity?: string
    }
  | DecodeFailure

export class RecordDecoder {
  readonly #registry: SchemaRegistry
  readonly #showsLogicalTypes: boolean
  readonly #countMapEntries: boolean | undefined
  /** Set while a record is decoded. */
  #ambiguous: [readAs: string, other: string, value: unknown][] = []
  readonly #readers = new WeakMap<LoadedSchema, TextCodec['decode']>()
  readonly #failures = new Map<number, { failure: DecodeFailure; untilMs: number }>()

  /** Without `showsLogicalTypes`, Avro's decimals and times are their bytes and numbers. */
  constructor(registry: SchemaRegistry, showsLogicalTypes = true, countMapEntries?: boolean) {
    this.#countMapEntries = countMapEntries
    this.#registry = registry
    this.#showsLogicalTypes = showsLogicalTypes
  }

  /** Resolves with undefined if the bytes have no schema id. Never rejects. */
  async decode(bytes: Uint8Array): Promise<DecodedRecord | undefined> {
    const id = schemaIdIn(bytes)
    if (id === undefined) return undefined
    const schema = this.#registry[shared].cache.get(id) ?? (await this.#load(id))
    return this.#decodeWith(id, schema, bytes)
  }

  /** Resolves with a function that decodes the bytes that start with this id. Never rejects. */
  async forId(id: number): Promise<(bytes: Uint8Array) => DecodedRecord> {
    const schema = this.#registry[shared].cache.get(id) ?? (await this.#load(id))
    return bytes => this.#decodeWith(id, schema, bytes)
  }

  #decodeWith(id: number, schema: LoadedSchema | DecodeFailure, bytes: Uint8Array): DecodedRecord {
    if ('error' in schema) return schema
    try {
      const read = this.#readers.getOrInsertComputed(schema, () => this.#readerOf(id, schema))
      this.#ambiguous = []
      const maxLength = maxJsonLength(bytes.length)
      const json = read(bytes.subarray(prefixBytes), maxLength)
      const decoded = { id, schemaType: schema.source.schemaType, json }
      const [readAs, other, value] = this.#ambiguous.pop() ?? []
      if (readAs === undefined) return decoded
      const shown = shownJson(value, maxLength).slice(0, maxAmbiguityLength)
      const writer = "if Confluent's Java or JavaScript client wrote it"
      return {
        ...decoded,
        ambiguity: `Shown as ${readAs}, but ${writer}, it is ${other}: ${shown}`,
      }
    } catch (error) {
      return { id, error: messageOf(error), isOutage: false }
    }
  }

  #readerOf(id: number, { format, source }: LoadedSchema): TextCodec['decode'] {
    const options: CodecOptions = {
      warn: warnerOf(id),
      countMapEntries: this.#countMapEntries,
      onAmbiguous: (...found) => this.#ambiguous.push(found),
    }
    if (this.#showsLogicalTypes) return format.textCodec(source, options).decode
    const codec = format.codec(source, options)
    return (payload, maxLength) => shownJson(codec.decode(payload), maxLength)
  }

  async #load(id: number): Promise<LoadedSchema | DecodeFailure> {
    const { cache, clock } = this.#registry[shared]
    const recent = this.#failures.get(id)
    if (recent !== undefined && recent.untilMs > clock.monotonicMs()) return recent.failure
    try {
      return await cache.load(id)
    } catch (error) {
      const failure = { id, error: messageOf(error), isOutage: !isPermanentForReaders(error) }
      if (this.#failures.size >= maxCachedSchemas) this.#failures.clear()
      this.#failures.set(id, { failure, untilMs: clock.monotonicMs() + failureMemoryMs })
      return failure
    }
  }
}
