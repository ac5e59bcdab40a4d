// Builds the encoder and decoder for one version of a message schema. The result is a tree of
// `Codec` objects, one per field, and is cached. For speed, a struct that is used often switches to
// generated JavaScript code, unless the runtime forbids code generation.

import { assert } from '@klamm/base'
import type { Codec } from './codec.ts'
import { DecodeError } from './decode-error.ts'
import { numbersPerItem } from './limits.ts'
import type { Reader } from './reader.ts'
import { ErrorMessageCodec, isNumber, scalarCodec } from './scalar-codecs.ts'
import {
  defaultsOf,
  type Field,
  type Fields,
  isCarried,
  type Message,
  type Wire,
} from './schema.ts'
import {
  generateStructCode,
  type Struct,
  type StructCode,
  type StructFields,
} from './struct-code.ts'
import type { Writer } from './writer.ts'

/**
 * Builds the codec of a schema for one version. Fields that the version lacks are read as their
 * defaults and are not written.
 */
export function compile<F extends Fields>(
  fields: F,
  version: number,
  flexible: boolean,
): Codec<Message<F>> {
  // The cast is safe: the struct codec reads exactly the fields that the schema declares.
  return structCodec(fields, version, flexible) as Codec<Message<F>>
}

const compiled = new WeakMap<Fields, Codec<unknown>[]>()

/** Like `compile`, but cached per schema and version. */
export function codecOf<F extends Fields>(
  fields: F,
  version: number,
  flexible: boolean,
): Codec<Message<F>> {
  const versions = compiled.getOrInsertComputed(fields, () => [])
  // APIs can share their fields, and become flexible in different versions.
  const slot = 2 * version + Number(flexible)
  let codec = versions[slot]
  if (codec === undefined) {
    codec = structCodec(fields, version, flexible)
    versions[slot] = codec
  }
  return codec as Codec<Message<F>>
}

function codecOfWire(
  wire: Wire,
  version: number,
  flexible: boolean,
  nullable: boolean,
): Codec<unknown> {
  switch (wire.kind) {
    case 'array': {
      const element = codecOfWire(wire.element, version, flexible, false)
      return new ArrayCodec(element, flexible, nullable, isNumber(wire.element.kind))
    }
    case 'struct': {
      const codec = structCodec(wire.fields, version, flexible)
      return nullable ? new NullableStructCodec(codec) : codec
    }
    default:
      return scalarCodec(wire.kind, flexible, nullable)
  }
}

function codecOfField(
  name: string,
  field: Field<unknown>,
  version: number,
  flexible: boolean,
): Codec<unknown> {
  const nullable = version >= field.nullableSince
  if (name === 'errorMessage') return new ErrorMessageCodec(flexible, nullable)
  if (nullable && field.tag !== undefined && field.wire.kind === 'struct') {
    return new NullableStructCodec(structCodec(field.wire.fields, version, flexible), 1)
  }
  return codecOfWire(field.wire, version, flexible, nullable)
}

function structCodec(fields: Fields, version: number, flexible: boolean): StructCodec {
  const names: string[] = []
  const codecs: (Codec<unknown> | undefined)[] = []
  const tagged: TaggedField[] = []
  for (const [name, field] of Object.entries(fields)) {
    const carried = isCarried(field, version)
    const codec = carried ? codecOfField(name, field, version, flexible) : undefined
    names.push(name)
    codecs.push(field.tag === undefined ? codec : undefined)
    if (field.tag === undefined || codec === undefined) continue
    assert(flexible, `field ${name} is tagged, but version ${version} is not flexible`)
    tagged.push({ name, tag: field.tag, codec, default: field.default })
  }
  tagged.sort((a, b) => a.tag - b.tag)
  const errorOf = (error: unknown, index: number): unknown =>
    error instanceof DecodeError ? error.within(names[index] ?? '') : error
  const defaults = defaultsOf(fields)
  return new StructCodec({ names, codecs, defaults, errorOf }, flexible ? tagged : undefined)
}

interface TaggedField {
  readonly name: string
  readonly tag: number
  readonly codec: Codec<unknown>
  readonly default: unknown
}

/** After this many reads and writes of a struct, generating code for it is worth the cost. */
export const usesBeforeGenerating = 200

class StructCodec implements Codec<Struct> {
  readonly minBytes: number
  readonly #fields: StructFields
  /** Sorted by tag. Undefined if the version is not flexible. */
  readonly #tagged: readonly TaggedField[] | undefined
  #useCount = 0
  #generated: StructCode | undefined

  constructor(fields: StructFields, tagged: readonly TaggedField[] | undefined) {
    this.#fields = fields
    this.#tagged = tagged
    let minBytes = tagged === undefined ? 0 : 1
    for (const codec of fields.codecs) minBytes += codec?.minBytes ?? 0
    this.minBytes = minBytes
  }

  read(reader: Reader): Struct {
    const code = this.#generated ?? this.#countUse()
    const struct = code === undefined ? readFields(this.#fields, reader) : code.read(reader)
    if (this.#tagged !== undefined) this.#readTagged(reader, struct, this.#tagged)
    return struct
  }

  write(writer: Writer, struct: Struct): void {
    const code = this.#generated ?? this.#countUse()
    if (code === undefined) writeFields(this.#fields, writer, struct)
    else code.write(writer, struct)
    if (this.#tagged !== undefined) writeTagged(writer, struct, this.#tagged)
  }

  #countUse(): StructCode | undefined {
    this.#useCount += 1
    if (this.#useCount === usesBeforeGenerating) this.#generated = generateStructCode(this.#fields)
    return this.#generated
  }

  #readTagged(reader: Reader, struct: Struct, tagged: readonly TaggedField[]): void {
    for (let count = reader.uvarint(); count > 0; count--) {
      const tag = reader.uvarint()
      const outerEnd = reader.enter(reader.uvarint())
      const field = tagged.find(candidate => candidate.tag === tag)
      // An unknown tag comes from a newer peer, and the protocol allows skipping it.
      if (field === undefined) reader.skip(reader.remaining)
      else readTaggedField(reader, struct, field)
      reader.leave(outerEnd)
    }
  }
}

function readFields({ names, codecs, defaults, errorOf }: StructFields, reader: Reader): Struct {
  // Set every field in schema order, so that all structs of a schema share one V8 hidden class.
  const struct: Struct = {}
  let i = 0
  try {
    for (; i < names.length; i++) {
      const name = names[i] as string
      const codec = codecs[i]
      struct[name] = codec === undefined ? defaults[name] : codec.read(reader)
    }
  } catch (error) {
    throw errorOf(error, i)
  }
  return struct
}

function writeFields({ names, codecs }: StructFields, writer: Writer, struct: Struct): void {
  for (let i = 0; i < names.length; i++) codecs[i]?.write(writer, struct[names[i] as string])
}

function readTaggedField(reader: Reader, struct: Struct, field: TaggedField): void {
  try {
    struct[field.name] = field.codec.read(reader)
  } catch (error) {
    throw error instanceof DecodeError ? error.within(field.name) : error
  }
}

/** Writes only the tagged fields that differ from their defaults. */
function writeTagged(writer: Writer, struct: Struct, tagged: readonly TaggedField[]): void {
  let count = 0
  for (const field of tagged) if (!isEqual(struct[field.name], field.default)) count += 1
  writer.uvarint(count)
  if (count === 0) return
  for (const field of tagged) {
    const value = struct[field.name]
    if (isEqual(value, field.default)) continue
    writer.uvarint(field.tag)
    const mark = writer.openPart()
    field.codec.write(writer, value)
    writer.closePart(mark)
  }
}

/**
 * Whether a tagged field equals its default. Handles scalars, empty arrays, and structs of these.
 */
function isEqual(value: unknown, expected: unknown): boolean {
  if (Object.is(value, expected)) return true
  if (typeof value !== 'object' || typeof expected !== 'object') return false
  if (value === null || expected === null) return false
  if (Array.isArray(value)) {
    return Array.isArray(expected) && value.length === 0 && expected.length === 0
  }
  if (value instanceof Uint8Array) {
    return expected instanceof Uint8Array && value.length === 0 && expected.length === 0
  }
  for (const name in expected) {
    if (!isEqual((value as Struct)[name], (expected as Struct)[name])) return false
  }
  return true
}

/** A struct prefixed with one byte: -1 for null, 1 otherwise. In a tagged field, 0 is null too. */
class NullableStructCodec implements Codec<Struct | null> {
  readonly minBytes = 1
  readonly #codec: Codec<Struct>
  readonly #leastPresent: number

  constructor(codec: Codec<Struct>, leastPresent = 0) {
    this.#codec = codec
    this.#leastPresent = leastPresent
  }

  read(reader: Reader): Struct | null {
    return reader.int8() < this.#leastPresent ? null : this.#codec.read(reader)
  }

  write(writer: Writer, value: Struct | null): void {
    writer.int8(value === null ? -1 : 1)
    if (value !== null) this.#codec.write(writer, value)
  }
}

class ArrayCodec implements Codec<readonly unknown[] | null> {
  readonly minBytes: number
  readonly #element: Codec<unknown>
  readonly #flexible: boolean
  readonly #nullable: boolean
  readonly #hasNumbers: boolean

  constructor(element: Codec<unknown>, flexible: boolean, nullable: boolean, hasNumbers: boolean) {
    this.#hasNumbers = hasNumbers
    this.#element = element
    this.#flexible = flexible
    this.#nullable = nullable
    this.minBytes = flexible ? 1 : 4
  }

  read(reader: Reader): readonly unknown[] | null {
    const start = reader.offset
    const count = this.#flexible ? reader.uvarint() - 1 : reader.int32()
    if (count < 0) {
      if (count === -1 && this.#nullable) return null
      throw new DecodeError(`invalid array length ${count}`, start)
    }
    const element = this.#element
    // Assume that each element takes at least one byte. Otherwise, for elements that are encoded in
    // zero bytes, a peer could declare an arbitrarily large count and still pass this check.
    if (count * Math.max(element.minBytes, 1) > reader.remaining) {
      throw new DecodeError(
        `array of ${count} elements exceeds the remaining ${reader.remaining} bytes`,
        start,
      )
    }
    reader.list(this.#hasNumbers ? count / numbersPerItem : count)
    const items: unknown[] = []
    try {
      for (let i = 0; i < count; i++) items.push(element.read(reader))
    } catch (error) {
      throw error instanceof DecodeError ? error.within(`[${items.length}]`) : error
    }
    return items
  }

  write(writer: Writer, items: readonly unknown[] | null): void {
    assert(items !== null || this.#nullable, 'cannot encode a non-nullable array as null')
    const count = items === null ? -1 : items.length
    if (this.#flexible) writer.uvarint(count + 1)
    else writer.int32(count)
    if (items === null) return
    const element = this.#element
    for (let i = 0; i < count; i++) element.write(writer, items[i])
  }
}
