// How the values of a union look in JavaScript. They are plain if JavaScript can tell the branches
// apart. Otherwise all but null are wrapped, as in Avro's JSON encoding: `{ 'shop.Paid': value }`.

import { isBytes, isDate } from '../values.ts'
import { type AvroType, branchName, type UnionType } from './types.ts'

const shapes: Readonly<Record<AvroType['kind'], string>> = {
  null: 'null',
  boolean: 'boolean',
  int: 'number',
  long: 'number',
  float: 'number',
  double: 'number',
  string: 'string',
  enum: 'string',
  bytes: 'bytes',
  fixed: 'bytes',
  array: 'array',
  map: 'object',
  record: 'object',
  union: 'union',
}

export interface UnionLayout {
  readonly isWrapped: boolean
  /** The index of the branch for each shape, or -1 if there are several. */
  readonly byShape: ReadonlyMap<string, number>
  readonly byName: ReadonlyMap<string, number>
}

const layouts = new WeakMap<UnionType, UnionLayout>()

export function layoutOf(union: UnionType): UnionLayout {
  const known = layouts.get(union)
  if (known !== undefined) return known
  const byShape = new Map<string, number>()
  for (const [index, { kind }] of union.branches.entries()) {
    byShape.set(shapes[kind], byShape.has(shapes[kind]) ? -1 : index)
  }
  const byName = new Map(union.branches.map((branch, index) => [branchName(branch), index]))
  const layout = { isWrapped: byShape.size < union.branches.length, byShape, byName }
  layouts.set(union, layout)
  return layout
}

export function wrapped(union: UnionType, branch: AvroType, value: unknown): unknown {
  return value !== null && layoutOf(union).isWrapped ? { [branchName(branch)]: value } : value
}

export function shapeOf(value: unknown): string {
  if (value === null || value === undefined) return 'null'
  if (typeof value !== 'object') return typeof value === 'bigint' ? 'number' : typeof value
  if (Array.isArray(value)) return 'array'
  if (isBytes(value)) return 'bytes'
  return isDate(value) ? 'number' : 'object'
}
