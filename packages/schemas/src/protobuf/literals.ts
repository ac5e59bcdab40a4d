// Converts the literals of `.proto` text to and from what a descriptor stores.

import { fromText } from '@bufbuild/protobuf/txtpb'
import * as wkt from '@bufbuild/protobuf/wkt'
import { shortened } from '../values.ts'
import { checked } from './descriptors.ts'

const TYPE = wkt.FieldDescriptorProto_Type

export function unquoted(literal: string): string {
  const read = (): string => fromText(wkt.StringValueSchema, `value: ${literal}`).value
  return checked(`${shortened(literal)} is not a string`, read)
}

/** JSON's escapes are also Protobuf's. */
export function quoted(text: string): string {
  return JSON.stringify(text)
}

export function defaultValueOf(field: wkt.FieldDescriptorProto, literal: string): string {
  const text = `value: ${literal}`
  return checked(`The default of ${field.name} does not fit its type`, () => {
    if (field.typeName !== '') return literal
    switch (field.type) {
      case TYPE.STRING:
        return unquoted(literal)
      case TYPE.BYTES:
        return Array.from(fromText(wkt.BytesValueSchema, text).value, escapedByte).join('')
      case TYPE.BOOL:
        return String(fromText(wkt.BoolValueSchema, text).value)
      case TYPE.FLOAT:
      case TYPE.DOUBLE:
        return String(fromText(wkt.DoubleValueSchema, text).value)
          .replace('Infinity', 'inf')
          .toLowerCase()
      case TYPE.UINT32:
      case TYPE.FIXED32:
        return String(fromText(wkt.UInt32ValueSchema, text).value)
      case TYPE.UINT64:
      case TYPE.FIXED64:
        return String(fromText(wkt.UInt64ValueSchema, text).value)
      case TYPE.INT32:
      case TYPE.SINT32:
      case TYPE.SFIXED32:
        return String(fromText(wkt.Int32ValueSchema, text).value)
      default:
        return String(fromText(wkt.Int64ValueSchema, text).value)
    }
  })
}

export function defaultLiteralOf({ type, defaultValue }: wkt.FieldDescriptorProto): string {
  if (type === TYPE.STRING) return quoted(defaultValue)
  // A descriptor keeps bytes with their escapes.
  return type === TYPE.BYTES ? `"${defaultValue}"` : defaultValue
}

function escapedByte(byte: number): string {
  const character = String.fromCharCode(byte)
  return /[ !#-&(-[\]-~]/.test(character) ? character : `\\${byte.toString(8).padStart(3, '0')}`
}
