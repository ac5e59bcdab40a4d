// Writes a value in Avro's binary encoding.

import {
  entriesOf,
  fieldOf,
  hasFields,
  isBytes,
  isDate,
  kindOf,
  Position,
  shown,
} from '../values.ts'
import { defaultOf } from './defaults.ts'
import { type AvroType, branchName, described, type RecordType, type UnionType } from './types.ts'
import { layoutOf, shapeOf } from './unions.ts'

/** The logical types that take a `Date`. */
const fromMs = new Map<unknown, (ms: number) => number | bigint>([
  ['date', ms => Math.floor(ms / 86_400_000)],
  ['timestamp-millis', ms => ms],
  ['timestamp-micros', ms => BigInt(ms) * 1000n],
  ['timestamp-nanos', ms => BigInt(ms) * 1_000_000n],
])

const fieldNames = new WeakMap<RecordType, ReadonlySet<string>>()

export function encodeAvro(type: AvroType, value: unknown): Uint8Array {
  const encoder = new Encoder()
  encoder.write(type, value)
  return encoder.bytes()
}

class Encoder {
  readonly #at = new Position('encode')
  #buffer = Buffer.allocUnsafe(256)
  #length = 0

  bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length)
  }

  write(type: AvroType, value: unknown): void {
    if (!this.#tryWrite(type, value)) throw this.#at.expected(expectation(type), value)
  }

  #tryWrite(type: AvroType, value: unknown): boolean {
    switch (type.kind) {
      case 'null':
        return value === null || value === undefined
      case 'boolean':
        if (typeof value !== 'boolean') return false
        this.#reserve(1)
        this.#buffer[this.#length++] = Number(value)
        return true
      case 'int':
      case 'long': {
        const isTime = isDate(value) && !Number.isNaN(value.getTime())
        const integer = isTime ? fromMs.get(type.properties.logicalType)?.(value.getTime()) : value
        return fits(integer, type.kind === 'int' ? 32 : 64) && this.#long(integer)
      }
      case 'float':
      case 'double':
        if (typeof value !== 'number') return false
        if (type.kind === 'float' && overflowsFloat(value)) return false
        this.#reserve(8)
        this.#length =
          type.kind === 'float'
            ? this.#buffer.writeFloatLE(value, this.#length)
            : this.#buffer.writeDoubleLE(value, this.#length)
        return true
      case 'string':
        return typeof value === 'string' && this.#string(value)
      case 'bytes':
        return isBytes(value) && this.#long(value.length) && this.#raw(value)
      case 'fixed':
        return isBytes(value) && value.length === type.size && this.#raw(value)
      case 'enum': {
        const index = typeof value === 'string' ? type.indexes.get(value) : undefined
        return index !== undefined && this.#long(index)
      }
      case 'array':
        if (!Array.isArray(value)) return false
        if (value.length > 0) this.#long(value.length)
        for (let i = 0; i < value.length; i++) this.#member(i, type.items, value[i])
        return this.#long(0)
      case 'map':
        return this.#map(type.items, value)
      case 'record':
        return this.#record(type, value)
      case 'union':
        return this.#union(type, value)
    }
  }

  #member(step: string | number, type: AvroType, value: unknown): void {
    this.#at.enter(step)
    this.write(type, value)
    this.#at.leave()
  }

  #map(items: AvroType, value: unknown): boolean {
    const entries = entriesOf(value)
    if (entries === undefined) return false
    if (entries.length > 0) this.#long(entries.length)
    for (const [key, each] of entries) {
      if (typeof key !== 'string' || !this.#string(key))
        throw this.#at.error(`a key is ${kindOf(key)}`)
      this.#member(key, items, each)
    }
    return this.#long(0)
  }

  #record(type: RecordType, value: unknown): boolean {
    if (!hasFields(value)) return false
    const names = fieldNames.get(type) ?? new Set(type.fields.map(({ name }) => name))
    fieldNames.set(type, names)
    // A misspelled field would be lost without an error, and its default written.
    const stranger = Object.keys(value).find(key => !names.has(key) && value[key] !== undefined)
    if (stranger !== undefined) throw this.#at.error(`${type.name} has no field ${shown(stranger)}`)
    for (const field of type.fields) {
      const given = fieldOf(value, field.name)
      this.#member(field.name, field.type, given === undefined ? defaultOf(field) : given)
    }
    return true
  }

  #union(union: UnionType, value: unknown): boolean {
    const { isWrapped, byShape, byName } = layoutOf(union)
    const shape = shapeOf(value)
    let index = byShape.get(shape)
    let inner = value
    if (isWrapped && shape === 'object') {
      const [entry, ...more] = entriesOf(value) ?? []
      index = more.length === 0 ? byName.get(String(entry?.[0])) : undefined
      inner = entry?.[1]
    }
    const branch = union.branches[index ?? -1]
    if (index === undefined || branch === undefined) return false
    this.#long(index)
    this.write(branch, inner)
    return true
  }

  #long(value: number | bigint): true {
    this.#reserve(10)
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) {
      let rest = value < 0 ? -2 * value - 1 : 2 * value
      for (; rest > 127; rest = Math.floor(rest / 128)) {
        this.#buffer[this.#length++] = (rest % 128) | 128
      }
      this.#buffer[this.#length++] = rest
    } else {
      let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
      for (; rest > 127n; rest >>= 7n) this.#buffer[this.#length++] = Number(rest & 127n) | 128
      this.#buffer[this.#length++] = Number(rest)
    }
    return true
  }

  #string(text: string): boolean {
    if (!text.isWellFormed()) return false
    const size = Buffer.byteLength(text)
    this.#long(size)
    this.#reserve(size)
    this.#length += this.#buffer.write(text, this.#length)
    return true
  }

  #raw(bytes: Uint8Array): true {
    this.#reserve(bytes.length)
    this.#buffer.set(bytes, this.#length)
    this.#length += bytes.length
    return true
  }

  #reserve(size: number): void {
    if (this.#length + size <= this.#buffer.length) return
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#length, this.#length + size + 256))
    this.#buffer.copy(larger, 0, 0, this.#length)
    this.#buffer = larger
  }
}

function overflowsFloat(value: number): boolean {
  return Number.isFinite(value) && !Number.isFinite(Math.fround(value))
}

function fits(value: unknown, bits: 32 | 64): value is number | bigint {
  if (typeof value === 'bigint') return BigInt.asIntN(bits, value) === value
  if (typeof value !== 'number') return false
  return bits === 32 ? (value | 0) === value : Number.isSafeInteger(value)
}

function expectation(type: AvroType): string {
  switch (type.kind) {
    case 'int':
      return 'an int (a 32-bit integer)'
    case 'long':
      return 'a long (a safe integer, or a bigint of 64 bits)'
    case 'float':
      return 'a float (a number up to 3.4e38)'
    case 'bytes':
      return 'bytes (a Uint8Array)'
    case 'fixed':
      return `${type.size} bytes`
    case 'enum':
      return `one of ${type.symbols.slice(0, 10).join(', ')}${type.symbols.length > 10 ? ', …' : ''}`
    case 'union': {
      const example = type.branches.find(({ kind }) => kind !== 'null')
      if (example === undefined || !layoutOf(type).isWrapped) return `one of ${described(type)}`
      return `one of ${described(type)} under its name, as in { "${branchName(example)}": … }`
    }
    default:
      return described(type)
  }
}
