// Whether one Protobuf schema reads the data of another, by the rules of Confluent's registry.

import { type DescField, type DescFile, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import type { Comparison } from '../comparison.ts'
import { rootName } from './descriptors.ts'
import { fieldsOf, isGroup, isRequired, methods } from './fields.ts'

/** Types of one group have the same encoding. An enum is an int32. */
const groups: readonly (readonly ScalarType[])[] = [
  [ScalarType.INT32, ScalarType.UINT32, ScalarType.INT64, ScalarType.UINT64, ScalarType.BOOL],
  [ScalarType.SINT32, ScalarType.SINT64],
  [ScalarType.FIXED32, ScalarType.SFIXED32],
  [ScalarType.FIXED64, ScalarType.SFIXED64],
  [ScalarType.STRING, ScalarType.BYTES],
]

/** A field, or the key or value of a map, as far as the wire format cares. */
interface Slot {
  readonly type: ScalarType | DescMessage
  readonly isRepeated: boolean
  readonly isGroup: boolean
}

export function compareProtobuf(
  comparison: Comparison,
  reader: DescFile,
  writer: DescFile,
): string[] {
  const { labels } = comparison
  const [read, written] = [reader.proto.package, writer.proto.package]
  if (read !== written) {
    return [
      `The package is "${read}" in ${labels.reader}, but "${written}" in ${labels.writer}. Keep the package.`,
    ]
  }
  const compareAll = (
    readers: readonly DescMessage[],
    writers: readonly DescMessage[],
  ): string[] => {
    const byName = new Map(readers.map(message => [message.name, message]))
    return writers.flatMap(message => {
      const match = byName.get(message.name)
      if (match === undefined) {
        return `Message ${message.typeName} of ${labels.writer} is missing from ${labels.reader}. Have it in both, even if nothing uses it.`
      }
      return [
        ...compareMessages(comparison, match, message),
        ...compareAll(match.nestedMessages, message.nestedMessages),
      ]
    })
  }
  return compareAll(reader.messages, writer.messages)
}

function compareMessages(
  comparison: Comparison,
  reader: DescMessage,
  writer: DescMessage,
): readonly string[] {
  return comparison.pair(reader, writer, () => {
    comparison.spend(reader.fields.length + writer.fields.length)
    const { labels } = comparison
    const [read, written] = [fieldsOf(reader), fieldsOf(writer)]
    const problems = reader.fields.flatMap(field => {
      const source = written.get(field.number)
      const changes = source === undefined ? [] : compareFields(comparison, field, source)
      if (!isRequired(field) || (source !== undefined && isRequired(source))) return changes
      return [
        ...changes,
        `${named(field)} is required in ${labels.reader}, but data of ${labels.writer} may lack it. Make it optional.`,
      ]
    })
    for (const field of writer.fields.filter(each => isRequired(each) && !read.has(each.number))) {
      problems.push(
        `${named(field)} is required in ${labels.writer}, but missing from ${labels.reader}. Have it in both, or make it optional first.`,
      )
    }
    return [...problems, ...compareOneofs(comparison, reader, writer)]
  })
}

function compareFields(
  comparison: Comparison,
  reader: DescField,
  writer: DescField,
): readonly string[] {
  const { labels } = comparison
  const mismatch = [
    `${named(reader)} is ${typeText(reader)} in ${labels.reader}, which cannot read ${typeText(writer)} from ${labels.writer}. ` +
      'Keep the type, or reserve the number and use a new one.',
  ]
  const compareSlots = (read: Slot | undefined, written: Slot | undefined): readonly string[] => {
    if (read === undefined || written === undefined) return []
    const [a, b] = [read.type, written.type]
    if (typeof a === 'object' && typeof b === 'object') {
      const isSame = localName(a) === localName(b) && read.isGroup === written.isGroup
      if (!isSame) return mismatch
      // The file's own messages are all compared by name.
      const isOwn = a.file.proto.name === rootName && b.file.proto.name === rootName
      return isOwn ? [] : compareMessages(comparison, a, b)
    }
    if (typeof a === 'object' || typeof b === 'object') return mismatch
    if (a !== b && !groups.some(group => group.includes(a) && group.includes(b))) return mismatch
    // Repeated numbers are packed, which a single field cannot read.
    const isNumeric = a !== ScalarType.STRING && a !== ScalarType.BYTES
    return isNumeric && read.isRepeated !== written.isRepeated ? mismatch : []
  }
  if (reader.fieldKind !== 'map' && writer.fieldKind !== 'map')
    return compareSlots(slotOf(reader), slotOf(writer))
  const [read, written] = [entryOf(reader), entryOf(writer)]
  if (read === undefined || written === undefined) return mismatch
  return [...compareSlots(read[0], written[0]), ...compareSlots(read[1], written[1])]
}

function compareOneofs({ labels }: Comparison, reader: DescMessage, writer: DescMessage): string[] {
  const [read, written] = [fieldsOf(reader), fieldsOf(writer)]
  const names = new Set(reader.oneofs.map(({ name }) => name))
  const merged = reader.oneofs.flatMap(oneof => {
    const sources = oneof.fields.flatMap(({ number }) => written.get(number) ?? [])
    const [first] = sources
    const other = sources.find(each => (each.oneof ?? each) !== (first?.oneof ?? first))
    if (first === undefined || other === undefined) return []
    return (
      `Oneof ${reader.typeName}.${oneof.name} of ${labels.reader} holds ${first.name} and ${other.name}, which ${labels.writer} can set together. ` +
      'Move at most one existing field into a oneof, and only into a new one.'
    )
  })
  const removed = writer.oneofs.flatMap(oneof => {
    const gone = oneof.fields.filter(({ number }) => !read.has(number))
    if (gone.length === oneof.fields.length && !names.has(oneof.name)) return []
    return gone.map(
      field =>
        `${named(field)} is in the oneof ${oneof.name} of ${labels.writer}, but missing from ${labels.reader}. Have it in both; it can be marked as deprecated.`,
    )
  })
  return [...merged, ...removed]
}

function slotOf(field: DescField): Slot {
  return {
    type: field.message ?? field.scalar ?? ScalarType.INT32,
    isRepeated: field.fieldKind === 'list',
    isGroup: isGroup(field),
  }
}

/** The key and the value, if the field is a map or is written like one. */
function entryOf(field: DescField): (Slot | undefined)[] | undefined {
  if (field.fieldKind === 'map') return [{ ...slotOf(field), type: field.mapKey }, slotOf(field)]
  if (field.fieldKind !== 'list' || field.message === undefined || field.delimitedEncoding)
    return undefined
  const { fields } = field.message
  const isEntry = fields.every(
    each => each.number <= 2 && each.fieldKind !== 'map' && !isRequired(each),
  )
  if (!isEntry) return undefined
  return [1, 2].map(number => fields.filter(each => each.number === number).map(slotOf)[0])
}

/** Without the package: a type may move to another file, if it can still read its data. */
function localName({ typeName, file }: DescMessage): string {
  return file.proto.package === '' ? typeName : typeName.slice(file.proto.package.length + 1)
}

function named({ parent, name, number }: DescField): string {
  return `Field ${parent.typeName}.${name} (number ${number})`
}

function typeText(field: DescField): string {
  const type = (field.message ?? field.enum)?.typeName ?? methods[field.scalar ?? ScalarType.INT32]
  if (field.fieldKind === 'map') return `map<${methods[field.mapKey]}, ${type}>`
  return field.fieldKind === 'list' ? `repeated ${type}` : type
}
