// Whether one Avro schema reads the data of another: "Schema Resolution" in Avro's specification.

import type { Comparison } from '../comparison.ts'
import { shown } from '../values.ts'
import { defaultOf } from './defaults.ts'
import { branchFor, fieldPlan, matches } from './resolution.ts'
import {
  type AvroType,
  aliasIn,
  branchName,
  described,
  type EnumType,
  type Field,
  type NamedType,
  namespaceOf,
  type RecordType,
  type UnionType,
} from './types.ts'

export function compareAvro(
  comparison: Comparison,
  reader: AvroType,
  writer: AvroType,
  where = 'The schema',
): readonly string[] {
  comparison.spend()
  const { labels } = comparison
  if (writer.kind === 'union') {
    return writer.branches.flatMap(branch => compareAvro(comparison, reader, branch, where))
  }
  if (reader.kind === 'union') return compareUnion(comparison, reader, writer, where)
  if (reader.kind !== writer.kind) {
    if (matches(reader, writer)) return []
    return [
      `${where} is ${described(reader)} in ${labels.reader}, which cannot read ${described(writer)} from ${labels.writer}. ` +
        'Keep the type, or add a field with another name and a default.',
    ]
  }
  if ('items' in reader && 'items' in writer) {
    const inner = `${where}${reader.kind === 'array' ? '[]' : '{}'}`
    return comparison.pair(reader, writer, () =>
      compareAvro(comparison, reader.items, writer.items, inner),
    )
  }
  if (!('name' in reader && 'name' in writer)) return []
  comparison.spend(reader.aliases.length)
  if (!matches(reader, writer)) {
    return [
      `${where} is ${described(reader)} in ${labels.reader}, but ${writer.name} in ${labels.writer}. ` +
        `Keep the name, or list "${aliasIn(namespaceOf(reader.name), writer.name)}" in the "aliases" of ${reader.name}.`,
    ]
  }
  return comparison.pair(reader, writer, () => compareNamed(comparison, reader, writer))
}

function compareUnion(
  comparison: Comparison,
  reader: UnionType,
  writer: AvroType,
  where: string,
): readonly string[] {
  const branch = branchFor(reader, writer)
  if (branch === undefined || branchName(branch) !== branchName(writer)) {
    for (const each of reader.branches)
      comparison.spend('name' in each ? 1 + each.aliases.length : 1)
  }
  if (branch !== undefined) return compareAvro(comparison, branch, writer, where)
  const { labels } = comparison
  return [
    `${where} is ${described(reader)} in ${labels.reader}, which cannot read ${described(writer)} from ${labels.writer}. ` +
      'Have that branch in both unions.',
  ]
}

function compareNamed(comparison: Comparison, reader: NamedType, writer: NamedType): string[] {
  const { labels } = comparison
  if (reader.kind === 'record' && writer.kind === 'record') {
    return compareRecords(comparison, reader, writer)
  }
  if (reader.kind === 'enum' && writer.kind === 'enum')
    return compareEnums(comparison, reader, writer)
  if (reader.kind !== 'fixed' || writer.kind !== 'fixed' || reader.size === writer.size) return []
  return [
    `Fixed ${reader.name} has ${reader.size} bytes in ${labels.reader}, but ${writer.size} in ${labels.writer}. Keep the size.`,
  ]
}

function compareEnums(comparison: Comparison, reader: EnumType, writer: EnumType): string[] {
  comparison.spend(writer.symbols.length)
  const missing = writer.symbols.filter(symbol => !reader.indexes.has(symbol))
  if (missing.length === 0 || reader.default !== undefined) return []
  const { labels } = comparison
  return [
    `Enum ${reader.name} lacks ${missing.slice(0, 10).join(', ')} in ${labels.reader}, which ${labels.writer} can write. ` +
      'Keep the symbols the same, or give the enum a "default" before they differ.',
  ]
}

function compareRecords(comparison: Comparison, reader: RecordType, writer: RecordType): string[] {
  for (const { aliases } of [...reader.fields, ...writer.fields])
    comparison.spend(1 + aliases.length)
  const { labels } = comparison
  const { targets, missing } = fieldPlan(reader, writer)
  const sources = new Map<Field, Field>()
  const changed = writer.fields.flatMap((source, index) => {
    const field = targets[index]
    if (field === undefined) return []
    const where = `Field ${reader.name}.${field.name}`
    const other = sources.get(field)
    sources.set(field, source)
    if (other === undefined) return compareAvro(comparison, field.type, source.type, where)
    return `${where} of ${labels.reader} matches both ${other.name} and ${source.name} of ${labels.writer}. Remove the alias.`
  })
  const unreadable = missing
    .filter(field => defaultOf(field, () => comparison.spend()) === undefined)
    .map(
      field =>
        `Field ${reader.name}.${field.name} is missing from ${labels.writer}, and ` +
        (field.default === undefined
          ? `has no default in ${labels.reader}. Give a field a "default" when you add it, and before you remove it.`
          : `its default in ${labels.reader}, ${shown(field.default)}, does not fit ${described(field.type)}. Correct the default.`),
    )
  return [...changed, ...unreadable]
}
