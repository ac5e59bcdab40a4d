// The serdes for Avro, Protobuf and JSON Schema. They differ only in the format that they load.

import { messageOf } from '@klamm/base/env'
import { type Codec, InvalidSchema } from '@klamm/schemas'
import { invalid } from '../errors.ts'
import { checkOptions } from '../option-checks.ts'
import { returningNewBytes } from '../serde/owned.ts'
import type { Serde, SerdeContext } from '../serde/serde.ts'
import { SchemaRegistryError } from './errors.ts'
import { maxCachedSubjects } from './limits.ts'
import { lookup, register, segment, textOf, versionOf } from './operations.ts'
import { SchemaRegistry, shared } from './registry.ts'
import type { LoadedSchema, SchemaCache } from './schema-cache.ts'
import type { RegisteredSchema, SchemaReference, SchemaType } from './types.ts'
import { framed, prefixBytes, schemaIdIn } from './wire-format.ts'

/** The options of `avro`, `protobuf` and `jsonSchema`. */
export interface SchemaSerdeOptions {
  /**
   * The schema to write with, as text or an object. Without it, a producer uses the version of the
   * subject that is the latest at its first send. An Avro consumer converts records to this schema.
   */
  readonly schema?: string | object | undefined
  /** The registered schemas that `schema` uses. */
  readonly references?: readonly SchemaReference[] | undefined
  /** Default: `TOPIC-key` or `TOPIC-value`. */
  readonly subject?: string | ((context: SerdeContext) => string) | undefined
  /** If false, `schema` must be a version of the subject already. Default: true. */
  readonly autoRegister?: boolean | undefined
}

/** The options of `protobuf`. */
export interface ProtobufSerdeOptions extends SchemaSerdeOptions {
  /**
   * The message to write. Default: the first one in the schema. A record that could be this message
   * or another, see `countMapEntries`, is read as this one.
   */
  readonly messageName?: string | undefined
  /**
   * Matters only for a nested message that is declared after a `map` field. True counts maps in its
   * indexes, as Confluent's Go and Python clients do; false is for its Java and JavaScript clients.
   * Default: records are written as with true, and read as the message that they fit.
   */
  readonly countMapEntries?: boolean | undefined
}

/** A serde for Avro with a schema registry. `T` is not checked against the schema. */
export function avro<T>(registry: SchemaRegistry, options: SchemaSerdeOptions = {}): Serde<T> {
  checkArguments('avro()', registry, options)
  return new SchemaSerde('AVRO', registry[shared].cache, options)
}

/** A serde for Protobuf with a schema registry. Messages are plain objects. */
export function protobuf<T>(
  registry: SchemaRegistry,
  options: ProtobufSerdeOptions = {},
): Serde<T> {
  checkArguments('protobuf()', registry, options)
  if (typeof (options.countMapEntries ?? true) !== 'boolean') {
    throw invalid('countMapEntries must be a boolean')
  }
  return new SchemaSerde('PROTOBUF', registry[shared].cache, options)
}

/** A serde for JSON that is validated by a JSON Schema in a schema registry. */
export function jsonSchema<T>(
  registry: SchemaRegistry,
  options: SchemaSerdeOptions = {},
): Serde<T> {
  checkArguments('jsonSchema()', registry, options)
  return new SchemaSerde('JSON', registry[shared].cache, options)
}

/** The registry's codes for a subject, a version and a schema that do not exist. */
const missingCodes: readonly unknown[] = [40401, 40402, 40403]

/**
 * Whether a failure to load a schema is the record's fault. Anything else, such as a wrong password
 * or URL, would condemn every record, so a reader waits until it is put right.
 */
export function isPermanentForReaders(error: unknown): boolean {
  if (!(error instanceof SchemaRegistryError)) return error instanceof InvalidSchema
  return error.status === undefined ? !error.retriable : missingCodes.includes(error.errorCode)
}

export function warnerOf(id: number): (warning: string) => void {
  return warning => process.emitWarning(`Schema ${id}: ${warning}`, { code: 'KLAMM_SCHEMA' })
}

interface Writer {
  readonly id: number
  readonly codec: Codec
}

/** A subject's id and codec, or the attempt to get them, or the failure of the last attempt. */
interface SubjectState {
  writer?: Writer
  loading?: Promise<void> | undefined
  failure?: unknown
}

class SchemaSerde<T> implements Serde<T> {
  static {
    returningNewBytes(SchemaSerde.prototype.serialize)
  }

  readonly #type: SchemaType
  readonly #cache: SchemaCache
  readonly #options: ProtobufSerdeOptions
  readonly #own: Omit<RegisteredSchema, 'id'> | undefined
  readonly #subjects = new Map<string, SubjectState>()
  readonly #readers = new WeakMap<LoadedSchema, Codec>()
  #ownLoaded: LoadedSchema | undefined
  #hasWarned = false

  constructor(schemaType: SchemaType, cache: SchemaCache, options: ProtobufSerdeOptions) {
    const { schema, references = [] } = options
    this.#type = schemaType
    this.#cache = cache
    this.#options = options
    this.#own =
      schema === undefined ? undefined : { schemaType, schema: textOf(schema), references }
  }

  prepareSerialize(context: SerdeContext): Promise<void> | undefined {
    const state = this.#stateOf(context)
    if (state.writer !== undefined) return undefined
    state.loading ??= this.#loadWriter(state, context).finally(() => {
      state.loading = undefined
    })
    return state.loading
  }

  serialize(value: T, context: SerdeContext): Uint8Array {
    const { writer, failure } = this.#stateOf(context)
    if (writer !== undefined) return framed(writer.id, writer.codec.encode(value))
    throw failure ?? new Error('the schema is not registered yet; await prepareSerialize first')
  }

  prepareDeserialize(bytes: Uint8Array): Promise<void> | undefined {
    const id = schemaIdIn(bytes)
    if (id === undefined || (this.#cache.get(id) && !this.#lacksReader)) return undefined
    return this.#loadReader(id)
  }

  deserialize(bytes: Uint8Array): T {
    const id = schemaIdIn(bytes)
    if (id === undefined) throw new Error('it does not start with a zero byte and a schema id')
    const schema = this.#cache.get(id)
    if (schema === undefined || this.#lacksReader) {
      throw new Error(`schema ${id} has not been loaded from the schema registry`)
    }
    let codec = this.#readers.get(schema)
    if (codec === undefined) {
      this.#checkType(schema, `schema ${id}`)
      const reader = this.#type === 'AVRO' ? this.#ownLoaded?.source : undefined
      const { countMapEntries, messageName: expectedMessage } = this.#options
      const options = { reader, countMapEntries, expectedMessage, warn: warnerOf(id) }
      codec = schema.format.codec(schema.source, options)
      this.#readers.set(schema, codec)
    }
    return codec.decode(bytes.subarray(prefixBytes)) as T
  }

  get #lacksReader(): boolean {
    return this.#type === 'AVRO' && this.#own !== undefined && this.#ownLoaded === undefined
  }

  async #loadReader(id: number): Promise<void> {
    try {
      if (this.#lacksReader) await this.#loadOwn()
    } catch (error) {
      // No record is at fault, so none may be skipped.
      throw marked(error, true, 'the option schema cannot be used: ')
    }
    try {
      if (this.#cache.get(id) === undefined) await this.#cache.load(id)
    } catch (error) {
      throw marked(error, !isPermanentForReaders(error))
    }
  }

  async #loadOwn(): Promise<LoadedSchema | undefined> {
    if (this.#own === undefined || this.#ownLoaded !== undefined) return this.#ownLoaded
    const own = await this.#cache.resolve(this.#own)
    own.format.parse(own.source, { normalize: false })
    this.#ownLoaded = own
    return own
  }

  async #loadWriter(state: SubjectState, context: SerdeContext): Promise<void> {
    try {
      state.writer = await this.#writerOf(this.#subjectOf(context))
    } catch (error) {
      state.failure = error
      throw marked(error, error instanceof SchemaRegistryError && error.retriable)
    }
  }

  async #writerOf(subject: string): Promise<Writer> {
    const { send } = this.#cache
    const { messageName, countMapEntries, autoRegister = true } = this.#options
    const options = { messageName, countMapEntries }
    const own = await this.#loadOwn()
    if (own === undefined || this.#own === undefined) {
      const latest = await versionOf(send, subject, 'latest', false)
      const schema = await this.#cache.resolve(latest)
      this.#checkType(schema, `the latest version of ${subject}`)
      this.#warn(subject, schema)
      const warn = warnerOf(latest.id)
      return { id: latest.id, codec: schema.format.codec(schema.source, { ...options, warn }) }
    }
    // Nothing is registered if the schema cannot be used.
    const codec = own.format.codec(own.source, options)
    this.#warn(subject, own)
    const id = autoRegister
      ? await register(send, subject, this.#own)
      : (await lookup(send, subject, this.#own)).id
    if (messageName === undefined) return { id, codec }
    const { source: registered } = this.#cache.get(id) ?? (await this.#cache.load(id))
    return {
      id,
      codec: own.format.codec(own.source, { ...options, registered, warn: warnerOf(id) }),
    }
  }

  /** Once for each serde, however often it retries and however many subjects it writes to. */
  #warn(subject: string, { format, source }: LoadedSchema): void {
    if (this.#hasWarned) return
    for (const warning of format.warnings?.(source, []) ?? []) {
      this.#hasWarned = true
      process.emitWarning(`The schema for ${subject}: ${warning}`, { code: 'KLAMM_SCHEMA' })
    }
  }

  #checkType({ source }: LoadedSchema, what: string): void {
    if (source.schemaType === this.#type) return
    throw new Error(`${what} has the type ${source.schemaType}, but the serde is for ${this.#type}`)
  }

  #subjectOf(context: SerdeContext): string {
    const { subject = `${context.topic}-${context.field}` } = this.#options
    return typeof subject === 'function' ? subject(context) : subject
  }

  #stateOf(context: SerdeContext): SubjectState {
    const key = context.field === 'value' ? context.topic : `key ${context.topic}`
    let state = this.#subjects.get(key)
    if (state === undefined) {
      const [oldest = ''] = this.#subjects.keys()
      if (this.#subjects.size >= maxCachedSubjects) this.#subjects.delete(oldest)
      state = {}
      this.#subjects.set(key, state)
    }
    return state
  }
}

/** An error like `error`, which tells a producer or consumer whether to try again. */
function marked(error: unknown, retriable: boolean, prefix = ''): SchemaRegistryError {
  const { status, errorCode } = error instanceof SchemaRegistryError ? error : {}
  return new SchemaRegistryError(prefix + messageOf(error), { status, errorCode, retriable })
}

function checkArguments(
  what: 'avro()' | 'protobuf()' | 'jsonSchema()',
  registry: SchemaRegistry,
  options: SchemaSerdeOptions,
): void {
  if (!(registry instanceof SchemaRegistry)) {
    throw invalid(`the first argument of ${what} must be a SchemaRegistry`)
  }
  if (typeof options !== 'object' || options === null) {
    throw invalid(`the second argument of ${what} must be an object, such as { schema }`)
  }
  checkOptions(what, options)
  const { subject, references = [], autoRegister = true } = options
  if (subject !== undefined && typeof subject !== 'function') segment(subject)
  if (typeof autoRegister !== 'boolean') throw invalid('autoRegister must be a boolean')
  if (!Array.isArray(references) || !references.every(isReference)) {
    throw invalid('references must be an array of { name, subject, version }')
  }
}

function isReference(reference: SchemaReference | undefined): boolean {
  const { name, subject, version } = reference ?? {}
  return typeof name === 'string' && typeof subject === 'string' && Number.isInteger(version)
}
