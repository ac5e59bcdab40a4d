// Reads Protobuf's binary format into plain objects, with the field names of the schema. A field
// that can be unset is absent then; any other has its zero value. Unknown fields are skipped.

import { type DescField, type DescFile, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { type CodecOptions, InvalidData } from '../format.ts'
import { exactInteger } from '../json-text.ts'
import { limits, maxValues } from '../limits.ts'
import { emptyMap, fieldOf, type MapForm, Position, setEntry, setField } from '../values.ts'
import {
  fieldsOf,
  isGroup,
  isImplicit,
  isRequired,
  methods,
  scalarWireType,
  wireTypeOf,
} from './fields.ts'
import { messageAt, remedy } from './indexes.ts'

type Fields = Record<string, unknown>

/** `extended` allows unknown fields, which a writer with a newer schema may have added. */
type Fit = 'exact' | 'extended'

/** The smallest first byte of a field's tag. As a count of indexes, it would mean four of them. */
const minTag = 8

export function protobufDecoder(
  file: DescFile,
  { countMapEntries, expectedMessage, warn, onAmbiguous }: CodecOptions,
  maps: MapForm = 'object',
): (payload: Uint8Array) => unknown {
  const warnedOf = new Set<DescMessage>()

  const isExpected = ({ typeName }: DescMessage): boolean =>
    typeName === expectedMessage || typeName === `${file.proto.package}.${expectedMessage}`

  /** Takes the message that the data fits best. */
  const either = (data: Uint8Array, counted: DescMessage, declared: DescMessage): unknown => {
    // Klamm has always written `counted`, and what it has stored must stay readable.
    const [likely, other] = isExpected(declared) ? [declared, counted] : [counted, declared]
    const isSettled = isExpected(likely) || (warnedOf.has(counted) && onAmbiguous === undefined)
    const doubt =
      `clients that count map fields mean ${counted.typeName} by its message indexes, ` +
      `and Confluent's Java and JavaScript clients may mean ${declared.typeName}`
    for (const fit of ['exact', 'extended'] as const) {
      const first = new Decoder(data, maps).fitting(likely, fit)
      if (first !== undefined && isSettled) return first
      const second = new Decoder(data, maps).fitting(other, fit)
      if (first !== undefined && second !== undefined) {
        onAmbiguous?.(likely.typeName, other.typeName, second)
        if (!warnedOf.has(counted))
          warn?.(
            `A record is ambiguous: ${doubt}. It fits both, and is read as the first. ${remedy}`,
          )
        warnedOf.add(counted)
      }
      if ((first ?? second) !== undefined) return first ?? second
    }
    throw new InvalidData(`Cannot decode the value: ${doubt}. It fits neither. ${remedy}`)
  }

  const indexed = (payload: Uint8Array): unknown => {
    const decoder = new Decoder(payload, maps)
    const indexes = decoder.indexes()
    const counted = messageAt(file, indexes, countMapEntries ?? true)
    const declared = messageAt(file, indexes, countMapEntries ?? false)
    if (counted && declared && counted !== declared)
      return either(decoder.rest(), counted, declared)
    const message = counted ?? declared
    if (message !== undefined) return decoder.all(message)
    const problem = `the schema has no message at the indexes [${indexes.join(', ')}]`
    throw new Position('decode').error(problem)
  }

  return payload => {
    try {
      return indexed(payload)
    } catch (error) {
      // Some JavaScript clients write no indexes. With one message in the file, none are needed.
      const only = file.messages.length === 1 ? file.messages[0] : undefined
      if (only === undefined || (payload[0] ?? minTag) < minTag) throw error
      return new Decoder(payload, maps).all(only)
    }
  }
}

class Decoder {
  readonly #at = new Position('decode')
  readonly #reader: BinaryReader
  readonly #payload: Uint8Array
  readonly #maps: MapForm
  #valuesLeft: number
  /** If set, a field of the wrong type is an error. */
  #fit: Fit | undefined

  constructor(payload: Uint8Array, maps: MapForm) {
    this.#payload = payload
    this.#maps = maps
    this.#reader = new BinaryReader(payload)
    this.#valuesLeft = maxValues(payload.length)
  }

  indexes(): number[] {
    try {
      const count = this.#reader.sint32()
      if (count < 0 || count > limits.valueDepth)
        throw this.#at.error(`it has ${count} message indexes`)
      return count === 0 ? [0] : Array.from({ length: count }, () => this.#reader.sint32())
    } catch (error) {
      throw this.#invalid(error)
    }
  }

  rest(): Uint8Array {
    return this.#payload.subarray(this.#reader.pos)
  }

  all(message: DescMessage): Fields {
    try {
      return this.#message(message, undefined, this.#reader.len)
    } catch (error) {
      throw this.#invalid(error)
    }
  }

  /** Undefined unless a writer of `message` could have written the data. */
  fitting(message: DescMessage, fit: Fit): Fields | undefined {
    this.#fit = fit
    try {
      return this.all(message)
    } catch {
      return undefined
    }
  }

  #invalid(error: unknown): InvalidData {
    return error instanceof InvalidData ? error : this.#at.error((error as Error).message)
  }

  #skip(wireType: WireType, number: number, isDeclared: boolean): void {
    if (this.#fit === 'exact' || (this.#fit !== undefined && isDeclared))
      throw this.#at.error(`it has the unknown field ${number}`)
    this.#reader.skip(wireType, number)
  }

  /** Reads up to `end`, or to the end of the group with that field number. */
  #message(message: DescMessage, earlier: unknown, end: number, group?: number): Fields {
    const reader = this.#reader
    const fields = fieldsOf(message)
    // A message that occurs twice is merged.
    const target = (earlier as Fields | undefined) ?? this.#empty(message)
    this.#count(message.fields.length)
    while (group !== undefined || reader.pos < end) {
      const [number, wireType] = reader.tag()
      if (wireType === WireType.EndGroup && number === group) break
      const field = fields.get(number)
      if (field !== undefined) this.#at.enter(field.name)
      if (field === undefined || !this.#field(field, wireType, target))
        this.#skip(wireType, number, field !== undefined)
      if (field !== undefined) this.#at.leave()
    }
    this.#check(end)
    const missing = message.fields.find(
      field => isRequired(field) && !Object.hasOwn(target, field.name),
    )
    if (missing !== undefined) throw this.#at.error(`it lacks the required field ${missing.name}`)
    return target
  }

  #empty({ fields }: DescMessage): Fields {
    const target = {}
    for (const field of fields) {
      if (field.fieldKind === 'list') setField(target, field.name, [])
      else if (field.fieldKind === 'map') setField(target, field.name, emptyMap(this.#maps))
      else if (isImplicit(field)) setField(target, field.name, this.#zero(field))
    }
    return target
  }

  #zero(field: DescField): unknown {
    if (field.message === undefined) return field.enum?.values[0]?.name ?? zeroOf(field.scalar)
    this.#count(field.message.fields.length)
    return this.#empty(field.message)
  }

  /** False if the field cannot have that wire type, which makes it an unknown field. */
  #field(field: DescField, wireType: WireType, target: Fields): boolean {
    const present = fieldOf(target, field.name)
    if (field.fieldKind === 'map') {
      if (wireType === WireType.LengthDelimited) this.#entry(field, field.mapKey, present as Fields)
      return wireType === WireType.LengthDelimited
    }
    if (wireType === wireTypeOf(field)) {
      if (field.fieldKind === 'list') (present as unknown[]).push(this.#value(field))
      else {
        this.#count(field.oneof?.fields.length ?? 0)
        for (const { name } of field.oneof?.fields ?? []) delete target[name]
        setField(target, field.name, this.#value(field, present))
      }
      return true
    }
    const isPacked =
      field.fieldKind === 'list' && !field.message && wireType === WireType.LengthDelimited
    if (!isPacked) return false
    const end = this.#end()
    while (this.#reader.pos < end) (present as unknown[]).push(this.#value(field))
    this.#check(end)
    return true
  }

  #entry(field: DescField, keyType: ScalarType, map: Fields): void {
    const reader = this.#reader
    const end = this.#end()
    let key = zeroOf(keyType)
    let value: unknown
    while (reader.pos < end) {
      const [number, wireType] = reader.tag()
      if (number === 1 && wireType === scalarWireType(keyType)) key = this.#scalar(keyType)
      else if (number === 2 && wireType === wireTypeOf(field)) value = this.#value(field, value)
      else this.#skip(wireType, number, true)
    }
    this.#check(end)
    setEntry(map, String(key), value ?? this.#zero(field))
  }

  #value(field: DescField, earlier?: unknown): unknown {
    if (field.message !== undefined) {
      if (isGroup(field))
        return this.#message(field.message, earlier, this.#reader.len, field.number)
      return this.#message(field.message, earlier, this.#end())
    }
    if (field.enum === undefined) return this.#scalar(field.scalar)
    const number = this.#reader.int32()
    return field.enum.value[number]?.name ?? number
  }

  #scalar(type: ScalarType): unknown {
    if (type === ScalarType.STRING) return this.#reader.string(true)
    const value = this.#reader[methods[type]]()
    if (type === ScalarType.BYTES) return Buffer.from(value as Uint8Array)
    return typeof value === 'bigint' ? exactInteger(value) : value
  }

  #end(): number {
    const length = this.#reader.uint32()
    const end = this.#reader.pos + length
    if (end > this.#reader.len) throw this.#at.error('the payload ends too early')
    return end
  }

  #check(end: number): void {
    if (this.#reader.pos > end) throw this.#at.error('it runs past its length')
  }

  #count(values: number): void {
    this.#valuesLeft -= values
    if (this.#valuesLeft >= 0) return
    throw this.#at.error(`the payload has more than ${maxValues(this.#reader.len)} values`)
  }
}

function zeroOf(type: ScalarType | undefined): unknown {
  if (type === ScalarType.STRING) return ''
  if (type === ScalarType.BYTES) return Buffer.alloc(0)
  return type === ScalarType.BOOL ? false : 0
}
