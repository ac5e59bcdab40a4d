// Which part of a reader's schema receives each part of a writer's. The comparison and the decoder
// share these rules, so what one accepts the other reads.

import {
  type AvroType,
  aliasIn,
  branchName,
  type Field,
  namespaceOf,
  type RecordType,
  simpleName,
  type UnionType,
} from './types.ts'
import { layoutOf } from './unions.ts'

/** The other types that each type can read. */
const promotions: Partial<Record<AvroType['kind'], readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  string: ['bytes'],
  bytes: ['string'],
}

/** Whether kinds and names fit; what is inside the types may still differ. */
export function matches(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) return promotions[reader.kind]?.includes(writer.kind) === true
  if (!('name' in reader && 'name' in writer) || reader.name === writer.name) return true
  if (simpleName(reader.name) === simpleName(writer.name)) return true
  return reader.aliases.includes(aliasIn(namespaceOf(reader.name), writer.name))
}

/** The branch of the same name, or else the first that matches. */
export function branchFor(reader: UnionType, writer: AvroType): AvroType | undefined {
  const same = reader.branches[layoutOf(reader).byName.get(branchName(writer)) ?? -1]
  return same?.kind === writer.kind ? same : reader.branches.find(each => matches(each, writer))
}

export interface FieldPlan {
  /** The reader's field for each of the writer's. */
  readonly targets: readonly (Field | undefined)[]
  /** The reader's fields that take their defaults. */
  readonly missing: readonly Field[]
}

const plans = new WeakMap<RecordType, WeakMap<RecordType, FieldPlan>>()

export function fieldPlan(reader: RecordType, writer: RecordType): FieldPlan {
  const ofReader = plans.get(reader) ?? new WeakMap<RecordType, FieldPlan>()
  const known = ofReader.get(writer)
  if (known !== undefined) return known
  const byName = new Map([
    ...reader.fields.flatMap(field => field.aliases.map(alias => [alias, field] as const)),
    ...reader.fields.map(field => [field.name, field] as const),
  ])
  const targets = writer.fields.map(({ name }) => byName.get(name))
  const written = new Set(targets)
  const plan = { targets, missing: reader.fields.filter(field => !written.has(field)) }
  plans.set(reader, ofReader.set(writer, plan))
  return plan
}
