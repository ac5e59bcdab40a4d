// Converts between the values of the Avro codec and the JSON that tools show and people type, in
// which decimals, times and UUIDs are text.

import { exactInteger } from '../json-text.ts'
import {
  bytesIn,
  floatIn,
  integerIn,
  isNonFinite,
  LongNumber,
  unknownField,
} from '../typed-json.ts'
import { fieldOf, Position } from '../values.ts'
import { decimalBytes, decimalText, parseDecimal, rescaled, unscaledOf } from './decimals.ts'
import { type Decimal, type Logical, logicalOf } from './logical.ts'
import { exampleTime, parseTime, timeText } from './times.ts'
import { type AvroType, branchName, described, type RecordType, type UnionType } from './types.ts'
import { layoutOf, shapeOf, wrapped } from './unions.ts'

export const exampleUuid = '00000000-0000-4000-8000-000000000000'

const textBranches = new WeakMap<UnionType, readonly AvroType[]>()

/** The branches whose values are JSON strings. */
function textsOf(union: UnionType): readonly AvroType[] {
  const texts =
    textBranches.get(union) ??
    union.branches.filter(
      each => ['string', 'enum', 'bytes', 'fixed'].includes(each.kind) || logicalOf(each),
    )
  textBranches.set(union, texts)
  return texts
}

/** Puts a value under the name of its branch, if JSON could not tell the branch otherwise. */
export function wrappedJson(union: UnionType, branch: AvroType, json: unknown): unknown {
  const isText = typeof json === 'number' && !Number.isFinite(json)
  const isAmbiguous = layoutOf(union).isWrapped || textsOf(union).length > (isText ? 0 : 1)
  return json !== null && isAmbiguous ? new Map([[branchName(branch), json]]) : json
}

/** `value` is what the decoder returned, or a default. */
export function toJson(type: AvroType, value: unknown, at = new Position('decode')): unknown {
  const member = (step: string | number, inner: AvroType, each: unknown): unknown =>
    at.within(step, () => toJson(inner, each, at))
  switch (type.kind) {
    case 'union': {
      if (value === null) return null
      const { isWrapped, byName, byShape } = layoutOf(type)
      const [name = '', inner] = isWrapped
        ? (Object.entries(value as object)[0] ?? [])
        : ['', value]
      const index = isWrapped ? byName.get(name) : byShape.get(shapeOf(value))
      const branch = type.branches[index ?? -1] as AvroType
      return wrappedJson(type, branch, toJson(branch, inner, at))
    }
    case 'array':
      return (value as unknown[]).map((each, i) => member(i, type.items, each))
    case 'map': {
      const entries = value instanceof Map ? [...value] : Object.entries(value as object)
      return new Map(entries.map(([key, each]) => [key, member(key, type.items, each)]))
    }
    case 'record': {
      const record = value as Record<string, unknown>
      return new Map(
        type.fields.map(({ name, type }) => [name, member(name, type, fieldOf(record, name))]),
      )
    }
    default:
      return logicalJson(logicalOf(type), value, at)
  }
}

function logicalJson(logical: Logical | undefined, value: unknown, at: Position): unknown {
  if (logical === undefined || typeof value === 'string') return value
  if (logical.kind === 'decimal') {
    return decimalText({ unscaled: unscaledOf(value as Uint8Array, at), scale: logical.scale })
  }
  if (logical.kind !== 'uuid') return timeText(logical, BigInt(value as number | bigint)) ?? value
  const hex = Buffer.from(value as Uint8Array).toString('hex')
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/** `json` is from `parseTyped`. The encoder finds the mistakes that are not about JSON. */
export function fromJson(type: AvroType, typed: unknown, at = new Position('encode')): unknown {
  const logical = logicalOf(type)
  if (logical?.kind === 'decimal') return decimalValue(type, logical, typed, at)
  const json = typed instanceof LongNumber ? Number(typed.text) : typed
  if (logical !== undefined) return logicalValue(type, logical, json, at)
  const member = (step: string | number, inner: AvroType, each: unknown): unknown =>
    at.within(step, () => fromJson(inner, each, at))
  switch (type.kind) {
    case 'union': {
      const [branch, inner] = branchIn(type, json, at)
      return wrapped(type, branch, fromJson(branch, json === typed ? inner : typed, at))
    }
    case 'array':
      return Array.isArray(json) ? json.map((each, i) => member(i, type.items, each)) : json
    case 'map':
      if (!(json instanceof Map)) throw at.expected('an object', json)
      return new Map([...json].map(([key, each]) => [key, member(key, type.items, each)]))
    case 'record':
      return recordValue(type, json, at)
    case 'int':
    case 'long':
      return exactInteger(integerIn(json, type.kind === 'int' ? 32 : 64, true, at))
    case 'float':
    case 'double':
      return floatIn(json, type.kind === 'float' ? 32 : 64, at)
    case 'bytes':
    case 'fixed':
      return bytesIn(json, at)
    default:
      return json
  }
}

function recordValue({ name, fields }: RecordType, json: unknown, at: Position): object {
  if (!(json instanceof Map)) throw at.expected(`an object for ${name}`, json)
  const types = new Map(fields.map(field => [field.name, field.type]))
  const member = (key: string): unknown => {
    const type = types.get(key)
    // A misspelled field would otherwise get its default.
    if (type === undefined) throw unknownField(at, name, [...types.keys()])
    return fromJson(type, json.get(key), at)
  }
  return Object.fromEntries([...json.keys()].map(key => [key, at.within(key, () => member(key))]))
}

/** Takes a plain value where only one branch fits it, and Avro's `{ "branch": value }`. */
function branchIn(union: UnionType, json: unknown, at: Position): [AvroType, unknown] {
  const { branches } = union
  const { isWrapped, byName, byShape } = layoutOf(union)
  const texts = textsOf(union)
  const indexed = (index: number | undefined): AvroType | undefined => branches[index ?? -1]
  if (json instanceof Map && json.size === 1) {
    const [[name, inner]] = [...json] as [[string, unknown]]
    const named = indexed(byName.get(name))
    const isPlain = !isWrapped && texts.length < 2 && byShape.has('object')
    const isFloat = (name === 'float' || name === 'double') && isNonFinite(inner)
    if (named !== undefined && (!isPlain || isFloat)) return [named, inner]
  }
  const others = branches.filter(({ kind }) => kind !== 'null')
  let branch = indexed(byShape.get(shapeOf(json)))
  if (typeof json === 'string') {
    const number = texts.length === 0 ? indexed(byShape.get('number')) : undefined
    branch = texts.length === 1 ? texts[0] : number
  }
  if (json !== null && others.length === 1) branch = others[0]
  if (branch !== undefined) return [branch, json]
  const [first] = others
  const hint = first && others.length > 1 ? `, as in { "${branchName(first)}": … }` : ''
  throw at.expected(`one of ${described(union)}${hint}`, json)
}

function logicalValue(
  type: AvroType,
  logical: Exclude<Logical, Decimal>,
  json: unknown,
  at: Position,
): unknown {
  if (logical.kind === 'uuid') {
    if (typeof json !== 'string' || !/^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(json)) {
      throw at.expected(`a UUID such as "${exampleUuid}"`, json)
    }
    return type.kind === 'string' ? json : Buffer.from(json.replaceAll('-', ''), 'hex')
  }
  const bits = type.kind === 'int' ? 32 : 64
  if (typeof json === 'number' || typeof json === 'bigint') {
    return exactInteger(integerIn(json, bits, true, at))
  }
  const value = typeof json === 'string' ? parseTime(logical, json) : undefined
  if (value === undefined) {
    throw at.expected(`a ${logical.name} such as "${exampleTime(logical)}"`, json)
  }
  if (BigInt.asIntN(bits, value) === value) return exactInteger(value)
  throw at.error(`it is outside the range of a ${logical.name}`)
}

function decimalValue(type: AvroType, logical: Decimal, typed: unknown, at: Position): Uint8Array {
  const json = typed instanceof LongNumber ? typed.text : typed
  const isScalar = ['string', 'number', 'bigint'].includes(typeof json)
  const number = isScalar ? parseDecimal(String(json)) : undefined
  const { precision, scale } = logical
  if (number === undefined) {
    throw at.expected(`a decimal such as "${decimalText({ unscaled: 0n, scale })}"`, json)
  }
  const unscaled = rescaled(number, logical)
  const bytes = unscaled === undefined ? undefined : decimalBytes(unscaled, type)
  if (bytes !== undefined) return bytes
  throw at.expected(
    `a decimal with at most ${precision - scale} digits before the point and ${scale} after it`,
    json,
  )
}
