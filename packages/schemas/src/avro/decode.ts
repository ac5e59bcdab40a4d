// Reads a value from Avro's binary encoding, in the shape of the reader's schema. No length or
// count in the payload is trusted.

import { isUtf8 } from 'node:buffer'
import { exactInteger } from '../json-text.ts'
import { maxValues } from '../limits.ts'
import { emptyMap, type MapForm, Position, setEntry, setField } from '../values.ts'
import { defaultOf } from './defaults.ts'
import { changesMeaning, converted } from './logical.ts'
import { branchFor, fieldPlan, matches } from './resolution.ts'
import { type AvroType, described, type EnumType, type RecordType } from './types.ts'
import { wrapped } from './unions.ts'

export function decodeAvro(
  reader: AvroType,
  writer: AvroType,
  payload: Uint8Array,
  maps: MapForm = 'object',
): unknown {
  return new Decoder(payload, maps).all(reader, writer)
}

class Decoder {
  readonly #at = new Position('decode')
  readonly #buffer: Buffer
  readonly #maps: MapForm
  #offset = 0
  #valuesLeft: number

  constructor(payload: Uint8Array, maps: MapForm) {
    this.#maps = maps
    this.#buffer = Buffer.from(payload.buffer, payload.byteOffset, payload.length)
    this.#valuesLeft = maxValues(payload.length)
  }

  all(reader: AvroType, writer: AvroType): unknown {
    const value = this.#read(reader, writer)
    const rest = this.#buffer.length - this.#offset
    if (rest > 0) throw this.#at.error(`${rest} bytes follow it, so another schema wrote it`)
    return value
  }

  #read(reader: AvroType, writer: AvroType): unknown {
    if (writer.kind === 'union') {
      const branch = this.#oneOf(writer.branches, 'union branch')
      if (reader !== writer) return this.#read(reader, branch)
      return wrapped(writer, branch, this.#read(branch, branch))
    }
    if (reader.kind === 'union') {
      const branch = branchFor(reader, writer)
      if (branch !== undefined) return wrapped(reader, branch, this.#read(branch, writer))
    } else if (reader === writer || matches(reader, writer)) {
      if (reader.kind === 'record' && writer.kind === 'record') return this.#record(reader, writer)
      if (reader.kind === 'enum' && writer.kind === 'enum') return this.#enum(reader, writer)
      if ('items' in reader && 'items' in writer) {
        return reader.kind === 'array'
          ? this.#array(reader.items, writer.items)
          : this.#map(reader.items, writer.items)
      }
      if (reader.kind !== 'fixed' || (writer.kind === 'fixed' && writer.size === reader.size)) {
        if (reader === writer || !changesMeaning(reader, writer))
          return this.#scalar(reader, writer)
        return converted(reader, writer, this.#scalar(writer, writer), this.#at)
      }
    }
    throw this.#at.error(
      `it was written as ${described(writer)}, which the reader's ${described(reader)} cannot read`,
    )
  }

  #scalar({ kind: wanted }: AvroType, written: AvroType): unknown {
    switch (written.kind) {
      case 'fixed':
        return this.#bytes(written.size)
      case 'boolean': {
        const byte = this.#buffer[this.#take(1)]
        if (byte !== 0 && byte !== 1) throw this.#at.expected('a boolean', byte)
        return byte === 1
      }
      case 'int': {
        const value = this.#long()
        if (typeof value === 'number' && (value | 0) === value) return value
        throw this.#at.expected('an int', value)
      }
      case 'long':
        return wanted === 'long' ? this.#long() : Number(this.#long())
      case 'float':
        return this.#buffer.readFloatLE(this.#take(4))
      case 'double':
        return this.#buffer.readDoubleLE(this.#take(8))
      case 'string':
      case 'bytes':
        return wanted === 'string' ? this.#string() : this.#bytes(Number(this.#long()))
      default:
        return null
    }
  }

  #enum(reader: EnumType, writer: EnumType): string {
    const symbol = this.#oneOf(writer.symbols, 'symbol')
    const known = reader.indexes.has(symbol) ? symbol : reader.default
    if (known === undefined) throw this.#at.error(`the reader's enum lacks the symbol ${symbol}`)
    return known
  }

  #array(reader: AvroType, writer: AvroType): unknown[] {
    const items: unknown[] = []
    this.#blocks(() => items.push(this.#member(items.length, reader, writer)))
    return items
  }

  #map(reader: AvroType, writer: AvroType): object {
    const map = emptyMap(this.#maps)
    this.#blocks(() => {
      const key = this.#string()
      setEntry(map, key, this.#member(key, reader, writer))
    })
    return map
  }

  #record(reader: RecordType, writer: RecordType): object {
    const record = {}
    const { targets, missing } = fieldPlan(reader, writer)
    for (const [index, { name, type }] of writer.fields.entries()) {
      const target = targets[index]
      const value = this.#member(name, target?.type ?? type, type)
      if (target !== undefined) setField(record, target.name, value)
    }
    for (const field of missing) {
      const value = defaultOf(field, () => this.#count())
      if (value === undefined) {
        throw this.#at.error(`it lacks ${field.name}, which has no default in the reader's schema`)
      }
      setField(record, field.name, value)
    }
    return record
  }

  #member(step: string | number, reader: AvroType, writer: AvroType): unknown {
    this.#count()
    this.#at.enter(step)
    const value = this.#read(reader, writer)
    this.#at.leave()
    return value
  }

  #count(): void {
    if (--this.#valuesLeft >= 0) return
    throw this.#at.error(`the payload has more than ${maxValues(this.#buffer.length)} values`)
  }

  #bytes(size: number): Uint8Array {
    const start = this.#take(size)
    return Buffer.from(this.#buffer.subarray(start, this.#offset))
  }

  #blocks(readItem: () => void): void {
    for (let count = Number(this.#long()); count !== 0; count = Number(this.#long())) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) this.#long()
      for (let left = Math.abs(count); left > 0; left--) readItem()
    }
  }

  #oneOf<T>(choices: readonly T[], what: string): T {
    const index = this.#long()
    const choice = choices[Number(index)]
    if (choice === undefined) throw this.#at.error(`the schema has no ${what} ${index}`)
    return choice
  }

  #string(): string {
    const start = this.#take(Number(this.#long()))
    const text = this.#buffer.toString('utf8', start, this.#offset)
    if (!text.includes('\ufffd') || isUtf8(this.#buffer.subarray(start, this.#offset))) return text
    throw this.#at.error('it is not UTF-8')
  }

  #long(): number | bigint {
    let value = 0
    // Seven bytes hold 49 bits, which a number keeps exactly.
    for (let scale = 1; scale < 2 ** 49; scale *= 128) {
      const byte = this.#buffer[this.#take(1)] ?? 0
      value += (byte & 127) * scale
      if (byte < 128) return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    }
    let large = BigInt(value)
    for (let shift = 49n; shift < 64n; shift += 7n) {
      const byte = this.#buffer[this.#take(1)] ?? 0
      large |= BigInt(byte & 127) << shift
      if (byte < 128 && large >> 64n === 0n) return exactInteger((large >> 1n) ^ -(large & 1n))
    }
    throw this.#at.error('an integer has more than 64 bits')
  }

  /** Skips `size` bytes, and returns where they start. */
  #take(size: number): number {
    const start = this.#offset
    if (size < 0) throw this.#at.error(`its length is ${size}`)
    if (start + size > this.#buffer.length) throw this.#at.error('the payload ends too early')
    this.#offset += size
    return start
  }
}
