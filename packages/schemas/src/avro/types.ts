// A parsed Avro schema. A named type is one object wherever it is used, so types can form cycles.

import type { JsonObject } from '../json-text.ts'

export const primitives = [
  'null',
  'boolean',
  'int',
  'long',
  'float',
  'double',
  'bytes',
  'string',
] as const

interface Annotated {
  /** The attributes that Avro itself does not define, and `logicalType`. */
  readonly properties: JsonObject
}

interface Named extends Annotated {
  /** With the namespace. */
  readonly name: string
  /** Those of a type are spelled by `aliasIn`. */
  readonly aliases: readonly string[]
  readonly doc: string | undefined
}

export interface Field extends Named {
  readonly type: AvroType
  /** As JSON; undefined if there is none. */
  readonly default: unknown
  readonly order: string | undefined
}

export interface RecordType extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: Field[]
}

export interface EnumType extends Named {
  readonly kind: 'enum'
  /** Each symbol's index. */
  readonly indexes: ReadonlyMap<string, number>
  readonly symbols: readonly string[]
  readonly default: string | undefined
}

export interface UnionType {
  readonly kind: 'union'
  readonly branches: readonly AvroType[]
}

export type NamedType =
  RecordType | EnumType | (Named & { readonly kind: 'fixed'; readonly size: number })

export type AvroType =
  | NamedType
  | UnionType
  | (Annotated & { readonly kind: (typeof primitives)[number] })
  | (Annotated & { readonly kind: 'array' | 'map'; readonly items: AvroType })

/** What identifies a type among the branches of a union. */
export function branchName(type: AvroType): string {
  return 'name' in type ? type.name : type.kind
}

export function described(type: AvroType): string {
  if (type.kind !== 'union') return 'name' in type ? `${type.kind} ${type.name}` : type.kind
  const names = type.branches.slice(0, 10).map(branchName)
  return `[${names.join(', ')}${type.branches.length > 10 ? ', …' : ''}]`
}

export function simpleName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1)
}

export function namespaceOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('.')))
}

/** The shortest spelling of a full name inside a namespace. */
export function nameIn(namespace: string, name: string): string {
  return namespaceOf(name) === namespace ? simpleName(name) : name
}

/** Like `nameIn`, but a name without a namespace starts with a dot if it needs one. */
export function aliasIn(namespace: string, name: string): string {
  return namespace !== '' && !name.includes('.') ? `.${name}` : nameIn(namespace, name)
}
