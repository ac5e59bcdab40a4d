// What the Protobuf encoder and decoder both need to know about fields.

import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { WireType } from '@bufbuild/protobuf/wire'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'

export function isRequired({ presence }: DescField): boolean {
  return presence === FeatureSet_FieldPresence.LEGACY_REQUIRED
}

/** Whether the field is left out when it is zero or empty. */
export function isImplicit({ presence }: DescField): boolean {
  return presence === FeatureSet_FieldPresence.IMPLICIT
}

export function isGroup(field: DescField): boolean {
  return 'delimitedEncoding' in field && field.delimitedEncoding
}

export function wireTypeOf(field: DescField): WireType {
  if (field.message === undefined) return scalarWireType(field.scalar ?? ScalarType.INT32)
  return isGroup(field) ? WireType.StartGroup : WireType.LengthDelimited
}

export function scalarWireType(type: ScalarType): WireType {
  switch (type) {
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return WireType.LengthDelimited
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return WireType.Bit64
    case ScalarType.FLOAT:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return WireType.Bit32
    default:
      return WireType.Varint
  }
}

/** The method of `BinaryReader` and `BinaryWriter` for each type. */
export const methods = {
  [ScalarType.DOUBLE]: 'double',
  [ScalarType.FLOAT]: 'float',
  [ScalarType.INT64]: 'int64',
  [ScalarType.UINT64]: 'uint64',
  [ScalarType.INT32]: 'int32',
  [ScalarType.FIXED64]: 'fixed64',
  [ScalarType.FIXED32]: 'fixed32',
  [ScalarType.BOOL]: 'bool',
  [ScalarType.STRING]: 'string',
  [ScalarType.BYTES]: 'bytes',
  [ScalarType.UINT32]: 'uint32',
  [ScalarType.SFIXED32]: 'sfixed32',
  [ScalarType.SFIXED64]: 'sfixed64',
  [ScalarType.SINT32]: 'sint32',
  [ScalarType.SINT64]: 'sint64',
} as const

const indexes = new WeakMap<DescMessage, ReadonlyMap<number | string, DescField>>()

/** The fields by number, name and JSON name. */
export function fieldsOf(message: DescMessage): ReadonlyMap<number | string, DescField> {
  const index =
    indexes.get(message) ??
    new Map(
      (['jsonName', 'name', 'number'] as const).flatMap(key =>
        message.fields.map(field => [field[key], field] as const),
      ),
    )
  indexes.set(message, index)
  return index
}
