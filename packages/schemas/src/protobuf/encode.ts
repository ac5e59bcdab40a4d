// Writes a plain object in Protobuf's binary format. A key is a field's name or its JSON name.

import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { entriesOf, fieldOf, hasFields, isBytes, isDate, Position, shown } from '../values.ts'
import {
  fieldsOf,
  isGroup,
  isImplicit,
  isRequired,
  methods,
  scalarWireType,
  wireTypeOf,
} from './fields.ts'

export function encodeProtobuf(
  message: DescMessage,
  indexes: readonly number[],
  value: unknown,
): Uint8Array {
  const writer = new BinaryWriter()
  // The usual path, [0], is written as an empty one.
  const path = indexes.length === 1 && indexes[0] === 0 ? [] : indexes
  for (const each of [path.length, ...path]) writer.sint32(each)
  new Encoder(writer).message(message, value)
  return writer.finish()
}

class Encoder {
  readonly #at = new Position('encode')
  readonly #writer: BinaryWriter

  constructor(writer: BinaryWriter) {
    this.#writer = writer
  }

  message(message: DescMessage, given: unknown): void {
    const isTime = message.typeName === 'google.protobuf.Timestamp' && isDate(given)
    const value = isTime ? timestampOf(given.getTime()) : given
    if (!hasFields(value)) throw this.#at.expected(`an object for ${message.typeName}`, value)
    const fields = fieldsOf(message)
    // Every field may be absent, so a misspelled one would be lost without an error.
    const stranger = Object.keys(value).find(
      key => !fields.has(key) && value[key] !== undefined && key !== '$typeName',
    )
    if (stranger !== undefined)
      throw this.#at.error(`${message.typeName} has no field ${shown(stranger)}`)
    const chosen = new Map<unknown, string>()
    for (const field of message.fields) {
      const alias = fields.get(field.jsonName) === field ? field.jsonName : field.name
      const member = fieldOf(value, field.name) ?? fieldOf(value, alias) ?? undefined
      if (member === undefined && !isRequired(field)) continue
      this.#at.enter(field.name)
      if (field.oneof !== undefined) {
        const rival = chosen.get(field.oneof)
        if (rival !== undefined)
          throw this.#at.error(`${rival} is set too, in the oneof ${field.oneof.name}`)
        chosen.set(field.oneof, field.name)
      }
      this.#field(field, member)
      this.#at.leave()
    }
  }

  #field(field: DescField, value: unknown): void {
    const writer = this.#writer
    if (field.fieldKind === 'map') {
      const entries = entriesOf(value)
      if (entries === undefined) throw this.#at.expected('an object or a Map', value)
      for (const [key, each] of entries) {
        this.#at.enter(String(key))
        writer
          .tag(field.number, WireType.LengthDelimited)
          .fork()
          .tag(1, scalarWireType(field.mapKey))
        this.#scalar(field.mapKey, keyOf(field.mapKey, key))
        this.#tagged(field, 2, each)
        writer.join()
        this.#at.leave()
      }
    } else if (field.fieldKind === 'list') {
      if (!Array.isArray(value)) throw this.#at.expected('an array', value)
      const isPacked = field.packed && value.length > 0
      if (isPacked) writer.tag(field.number, WireType.LengthDelimited).fork()
      for (const [index, each] of value.entries()) {
        this.#at.enter(index)
        if (isPacked) this.#untagged(field, each)
        else this.#tagged(field, field.number, each)
        this.#at.leave()
      }
      if (isPacked) writer.join()
    } else if (!isImplicit(field) || !isZero(field, value)) this.#tagged(field, field.number, value)
  }

  #tagged(field: DescField, number: number, value: unknown): void {
    const writer = this.#writer.tag(number, wireTypeOf(field))
    if (field.message === undefined) {
      this.#untagged(field, value)
      return
    }
    if (!isGroup(field)) writer.fork()
    this.message(field.message, value)
    if (isGroup(field)) writer.tag(number, WireType.EndGroup)
    else writer.join()
  }

  #untagged({ scalar, enum: type }: DescField, value: unknown): void {
    const number =
      typeof value === 'string' ? type?.values.find(({ name }) => name === value)?.number : value
    if (type !== undefined && typeof number !== 'number') {
      const names = type.values.slice(0, 10).map(({ name }) => name)
      throw this.#at.expected(
        `one of ${names.join(', ')}${type.values.length > 10 ? ', …' : ''}`,
        value,
      )
    }
    this.#scalar(scalar ?? ScalarType.INT32, type === undefined ? value : number)
  }

  #scalar(type: ScalarType, value: unknown): void {
    const method = methods[type]
    if (!fits(method, value)) {
      const hint = method.endsWith('64')
        ? ' (a safe integer or a bigint)'
        : method === 'bytes'
          ? ' (a Uint8Array)'
          : ''
      throw this.#at.expected(`${method}${hint}`, value)
    }
    this.#writer[method]((method.endsWith('32') ? Number(value) : value) as never)
  }
}

function fits(method: string, value: unknown): boolean {
  if (method === 'string') return typeof value === 'string' && value.isWellFormed()
  if (method === 'bytes') return isBytes(value)
  if (method === 'bool') return typeof value === 'boolean'
  if (method === 'double') return typeof value === 'number'
  if (method === 'float') {
    return (
      typeof value === 'number' &&
      (!Number.isFinite(value) || Math.abs(value) <= 3.4028234663852886e38)
    )
  }
  if (typeof value !== 'bigint' && !Number.isSafeInteger(value)) return false
  const integer = BigInt(value as number | bigint)
  const bits = method.endsWith('64') ? 64 : 32
  return (
    (/^[uf]/.test(method) ? BigInt.asUintN(bits, integer) : BigInt.asIntN(bits, integer)) ===
    integer
  )
}

function isZero(field: DescField, value: unknown): boolean {
  if (field.enum !== undefined) return value === 0 || value === field.enum.values[0]?.name
  if (field.scalar === undefined || !fits(methods[field.scalar], value)) return false
  return isBytes(value)
    ? value.length === 0
    : [0, 0n, '', false].some(zero => Object.is(zero, value))
}

/** The keys of an object are strings, whatever the map's key type. */
function keyOf(type: ScalarType, key: unknown): unknown {
  if (type === ScalarType.STRING || typeof key !== 'string') return key
  if (key === 'true' || key === 'false') return key === 'true'
  return /^-?\d{1,20}$/.test(key) ? BigInt(key) : key
}

function timestampOf(ms: number): object {
  const seconds = Math.floor(ms / 1000)
  return { seconds, nanos: (ms - seconds * 1000) * 1_000_000 }
}
