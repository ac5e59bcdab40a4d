// The building blocks of message schemas. A schema is a table of the fields in every version of a
// message. `Message` derives the TypeScript type from a schema, and `compile` builds the codec for
// one version.

import { zeroUuid } from '@klamm/base'
import { type ApiName, apiKeys } from './api-keys.ts'

/** The element type of an array field, such as `ItemOf<FetchRequest['topics']>`. */
export type ItemOf<A> = A extends readonly (infer T)[] ? T : never

/** The wire layout of one value, independent of version and nullability. */
export type Wire =
  | { readonly kind: ScalarKind }
  | { readonly kind: 'array'; readonly element: Wire }
  | { readonly kind: 'struct'; readonly fields: Fields }

export type ScalarKind =
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'int64'
  | 'int64Clamped'
  | 'int64Rounded'
  | 'float64'
  | 'bool'
  | 'string'
  | 'uuid'
  | 'bytes'
  | 'records'

/** One field of a schema. `T` is the type of the decoded value. */
export interface Field<T> {
  readonly wire: Wire
  /** First version that carries the field. */
  readonly since: number
  /** Last version that carries the field; Infinity when it was never removed. */
  readonly until: number
  /** First version in which the field may be null on the wire; Infinity if it is never nullable. */
  readonly nullableSince: number
  /** Tag number when the field lives in the tagged section (flexible versions only). */
  readonly tag: number | undefined
  /**
   * The value that decoding returns if the version does not have the field, or if a tagged field is
   * absent.
   */
  readonly default: T
}

export interface Fields {
  readonly [name: string]: Field<unknown>
}

/** The type of a decoded message. Every field is present, whatever the version. */
export type Message<F extends Fields> = {
  readonly [K in keyof F]: F[K] extends Field<infer T> ? T : never
}

/**
 * Record batches or other opaque bytes, as a list of chunks whose concatenation is the data.
 * Encoding accepts any number of chunks without joining them. Decoding returns one view of the
 * frame, or no chunks if the length is 0.
 */
export type RecordsData = readonly Uint8Array[] | null

/** The zero UUID: the value of a uuid field that is not set. */
export { zeroUuid }

export interface Options<T> {
  /** First version that carries the field; 0 when omitted. */
  readonly since?: number
  /** Last version that carries the field. Omit this option if the field was never removed. */
  readonly until?: number
  readonly tag?: number
  /** The field's default value. If omitted, it is zero, false, empty or null. */
  readonly default?: T
}

export interface NullableOptions<T> extends Options<T> {
  /**
   * First version in which the field may be null. Default: the first version that has the field.
   */
  readonly nullableSince?: number
}

export const int8 = (options: Options<number> = {}) => scalar<number>('int8', options, 0)
export const int16 = (options: Options<number> = {}) => scalar<number>('int16', options, 0)
export const uint16 = (options: Options<number> = {}) => scalar<number>('uint16', options, 0)
export const int32 = (options: Options<number> = {}) => scalar<number>('int32', options, 0)

/** For offsets, timestamps, sizes and ids that Klamm assigns. Values beyond 2^53 are rejected. */
export const int64 = (options: Options<number> = {}) => scalar<number>('int64', options, 0)

/**
 * An int64 field that is only compared with much smaller numbers, so a huge value need not be
 * exact. A value beyond 2^53 is decoded as the nearest safe integer.
 */
export const int64Clamped = (options: Options<number> = {}) =>
  scalar<number>('int64Clamped', options, 0)

/** A record timestamp, which may be any int64. Values beyond 2^53 are rounded. */
export const int64Rounded = (options: Options<number> = {}) =>
  scalar<number>('int64Rounded', options, 0)

export const float64 = (options: Options<number> = {}) => scalar<number>('float64', options, 0)

export const bool = (options: Options<boolean> = {}) => scalar<boolean>('bool', options, false)
export const string = (options: Options<string> = {}) => scalar<string>('string', options, '')

/** In a version where the field is not nullable, null is written as the empty string. */
export const nullableString = (options: NullableOptions<string | null> = {}) =>
  nullable(scalar<string | null>('string', options, null), options)

/**
 * A UUID, represented as 22 characters of base64url, as Kafka prints ids. The default is
 * `zeroUuid`.
 */
export const uuid = (options: Options<string> = {}) => scalar<string>('uuid', options, zeroUuid)

/**
 * A byte string. Decoding does not copy the value, so it shares memory with the received frame.
 * Encoding does not copy a large value, so do not modify a large value until it has been sent.
 */
export const bytes = (options: Options<Uint8Array> = {}) =>
  scalar<Uint8Array>('bytes', options, noBytes)

export const nullableBytes = (options: NullableOptions<Uint8Array | null> = {}) =>
  nullable(scalar<Uint8Array | null>('bytes', options, null), options)

/** In a version where the field is not nullable, null is written as an empty byte string. */
export const records = (options: NullableOptions<RecordsData> = {}) =>
  nullable(scalar<RecordsData>('records', options, null), options)

/**
 * Describes the elements of an array. Use `Fields` for an array of structs, or a plain field such
 * as `int32()`, without options, for an array of simple values.
 */
export type Element = Fields | Field<unknown>
export type Item<E> = E extends Field<infer T> ? T : E extends Fields ? Message<E> : never

export const array = <E extends Element>(
  element: E,
  options: Options<readonly Item<E>[]> = {},
): Field<readonly Item<E>[]> => field(arrayOf(element), options, noItems)

/** An array that may be null. Its default is empty, not null, because null usually means "all". */
export const nullableArray = <E extends Element>(
  element: E,
  options: NullableOptions<readonly Item<E>[] | null> = {},
): Field<readonly Item<E>[] | null> => nullable(field(arrayOf(element), options, noItems), options)

/** A nested struct. In its default value, every field has its own default. */
export const struct = <F extends Fields>(
  fields: F,
  options: Options<Message<F>> = {},
): Field<Message<F>> => field({ kind: 'struct', fields }, options, defaultsOf(fields))

export const nullableStruct = <F extends Fields>(
  fields: F,
  options: NullableOptions<Message<F> | null> = {},
): Field<Message<F> | null> => nullable(field({ kind: 'struct', fields }, options, null), options)

/** One API: its request and response in all versions. */
export interface ApiSchema<
  Req extends Fields = Fields,
  Res extends Fields = Fields,
  Name extends ApiName = ApiName,
> {
  readonly key: number
  /** Kafka's name for the API, without the suffix Request or Response. */
  readonly name: Name
  /** The first and last version that this schema describes. */
  readonly versions: readonly [number, number]
  /** First flexible version (KIP-482); Infinity when there is none. */
  readonly flexibleSince: number
  readonly request: Req
  readonly response: Res
}

export type RequestOf<S extends ApiSchema> = Message<S['request']>
export type ResponseOf<S extends ApiSchema> = Message<S['response']>

/** The key and the first flexible version come from the table in api-keys.ts. */
export function apiSchema<Req extends Fields, Res extends Fields, Name extends ApiName>(
  definition: Omit<ApiSchema<Req, Res, Name>, 'key' | 'flexibleSince'>,
): ApiSchema<Req, Res, Name> {
  const { key, flexibleSince } = apiKeys[definition.name]
  return { key, flexibleSince, ...definition }
}

/** A message that is not a request or response, and is prefixed with its own version. */
export interface DataSchema<F extends Fields = Fields> {
  /** Kafka's name for the message. */
  readonly name: string
  readonly versions: readonly [number, number]
  /** First flexible version (KIP-482); Infinity when there is none. */
  readonly flexibleSince: number
  readonly fields: F
}

export function dataSchema<F extends Fields>(definition: DataSchema<F>): DataSchema<F> {
  return definition
}

/** The message with every field at its default. Frozen because it is shared. */
export function defaultsOf<F extends Fields>(fields: F): Message<F> {
  const defaults: Record<string, unknown> = {}
  for (const [name, { default: value }] of Object.entries(fields)) defaults[name] = value
  return Object.freeze(defaults) as Message<F>
}

/** True when this version carries the field, tagged or not. */
export function isCarried(field: Field<unknown>, version: number): boolean {
  return version >= field.since && version <= field.until
}

const noBytes = new Uint8Array(0)
const noItems: readonly never[] = Object.freeze([])

function scalar<T>(kind: ScalarKind, options: Options<T>, zero: T): Field<T> {
  return field<T>({ kind }, options, zero)
}

function field<T>(wire: Wire, options: Options<T>, zero: T): Field<T> {
  return {
    wire,
    since: options.since ?? 0,
    until: options.until ?? Number.POSITIVE_INFINITY,
    nullableSince: Number.POSITIVE_INFINITY,
    tag: options.tag,
    default: options.default === undefined ? zero : options.default,
  }
}

function nullable<T>(field: Field<T>, options: NullableOptions<T>): Field<T> {
  return { ...field, nullableSince: options.nullableSince ?? field.since }
}

function arrayOf(element: Element): Wire {
  return {
    kind: 'array',
    element: isField(element) ? element.wire : { kind: 'struct', fields: element },
  }
}

/**
 * Whether `element` is a single `Field` rather than the `Fields` of a struct. The test looks for
 * the property `wire`, so no schema may use `wire` as a field name.
 */
function isField(element: Element): element is Field<unknown> {
  return 'wire' in element && 'nullableSince' in element
}
