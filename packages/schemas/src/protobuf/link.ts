// Resolves the type names of a descriptor, and checks the rules that its grammar does not cover.

import * as wkt from '@bufbuild/protobuf/wkt'
import { InvalidSchema } from '../format.ts'
import { shown } from '../values.ts'
import { has, jsonNameOf, maxFieldNumber, messagesOf, qualified } from './descriptors.ts'

type Kind = 'message' | 'enum' | 'extension'

const TYPE = wkt.FieldDescriptorProto_Type
/** Every type name and message repeats the full name. */
const maxNameLength = 500

/** The names of a file and of all that it imports. */
export class Symbols {
  readonly #kinds = new Map<string, Kind>()

  add(file: wkt.FileDescriptorProto): void {
    const own = new Set<string>()
    const define = (scope: string, named: readonly { name: string }[], kind?: Kind): void => {
      for (const { name } of named) {
        const full = qualified(scope, name)
        if (!/^[A-Za-z_]\w*$/.test(name) || full.length > maxNameLength) {
          throw new InvalidSchema(
            `The name ${shown(full)} is invalid. Use up to ${maxNameLength} letters, digits and underscores.`,
          )
        }
        if (own.has(full)) throw new InvalidSchema(`${full} is defined twice.`)
        own.add(full)
        if (kind !== undefined) this.#kinds.set(full, kind)
      }
    }
    if (!/^(?:\w+(?:\.\w+){0,31})?$/.test(file.package)) {
      throw new InvalidSchema(`The package ${shown(file.package)} is invalid.`)
    }
    const top = { ...file, nestedType: file.messageType, field: [], oneofDecl: [] }
    define(file.package, file.service)
    for (const [scope, each] of [[file.package, top] as const, ...messagesOf(file)]) {
      define(scope, each.nestedType, 'message')
      define(scope, each.enumType, 'enum')
      define(scope, each.extension, 'extension')
      define(scope, [...each.field, ...each.oneofDecl])
      for (const { name, value } of each.enumType) define(qualified(scope, name), value)
    }
  }

  /** The full name, looking from the innermost scope outwards. */
  resolve(name: string, scope: string, ...kinds: Kind[]): string | undefined {
    const scopes = name.startsWith('.') || scope === '' ? [] : scope.split('.')
    for (let depth = scopes.length; depth >= 0; depth--) {
      const full = qualified(scopes.slice(0, depth).join('.'), name.replace(/^\./, ''))
      const kind = this.#kinds.get(full)
      if (kind !== undefined && kinds.includes(kind)) return full
    }
    return undefined
  }

  isEnum(fullName: string): boolean {
    return this.#kinds.get(fullName) === 'enum'
  }
}

export function link(file: wkt.FileDescriptorProto, symbols: Symbols): void {
  const typeName = (name: string, scope: string, where: string, ...kinds: Kind[]): string => {
    const full = symbols.resolve(name, scope, 'message', ...kinds)
    if (full !== undefined) return `.${full}`
    throw new InvalidSchema(
      `${where} has the unknown type ${shown(name)}. Define it, or import its file and add that as a reference.`,
    )
  }
  const linkField = (field: wkt.FieldDescriptorProto, scope: string): void => {
    const where = `Field ${qualified(scope, field.name)}`
    const { number } = field
    if (number < 1 || number > maxFieldNumber || (number >= 19_000 && number < 20_000)) {
      throw new InvalidSchema(
        `${where} has the number ${number}. Use 1 to ${maxFieldNumber}, except 19000 to 19999.`,
      )
    }
    if (!has(field, 'jsonName')) field.jsonName = jsonNameOf(field.name)
    if (field.extendee !== '') field.extendee = typeName(field.extendee, scope, where)
    if (field.typeName === '') return
    field.typeName = typeName(field.typeName, scope, where, 'enum')
    if (symbols.isEnum(field.typeName.slice(1))) field.type = TYPE.ENUM
    else if (field.type !== TYPE.GROUP) field.type = TYPE.MESSAGE
  }
  for (const field of file.extension) linkField(field, file.package)
  for (const each of file.enumType) checkEnum(each, file.package, file)
  for (const [name, message] of messagesOf(file)) {
    for (const field of [...message.field, ...message.extension]) linkField(field, name)
    for (const each of message.enumType) checkEnum(each, name, file)
    checkReserved(name, message.field, message, 1)
    const used = new Set(
      message.field.filter(each => has(each, 'oneofIndex')).map(each => each.oneofIndex),
    )
    const empty = message.oneofDecl.find((_, index) => !used.has(index))
    if (empty !== undefined) throw new InvalidSchema(`Oneof ${name}.${empty.name} has no fields.`)
  }
  for (const method of file.service.flatMap(each => each.method)) {
    method.inputType = typeName(method.inputType, file.package, `Method ${method.name}`)
    method.outputType = typeName(method.outputType, file.package, `Method ${method.name}`)
  }
}

function checkEnum(
  type: wkt.EnumDescriptorProto,
  scope: string,
  file: wkt.FileDescriptorProto,
): void {
  const name = qualified(scope, type.name)
  const numbers = type.value.map(({ number }) => number)
  if (numbers.length === 0) throw new InvalidSchema(`Enum ${name} has no values.`)
  if (numbers.some(number => (number | 0) !== number)) {
    throw new InvalidSchema(`Enum ${name} has a value that is not a 32-bit integer.`)
  }
  if (file.syntax === 'proto3' && numbers[0] !== 0) {
    throw new InvalidSchema(`The first value of enum ${name} must be 0 in proto3.`)
  }
  if (new Set(numbers).size < numbers.length && type.options?.allowAlias !== true) {
    throw new InvalidSchema(
      `Enum ${name} uses a number twice. Set "option allow_alias = true" if that is meant.`,
    )
  }
  checkReserved(name, type.value, type, 0)
}

/** The end of a message's range is exclusive, and that of an enum's inclusive. */
function checkReserved(
  owner: string,
  members: readonly { name: string; number: number }[],
  { reservedName, reservedRange }: wkt.DescriptorProto | wkt.EnumDescriptorProto,
  endOffset: 0 | 1,
): void {
  const ranges = reservedRange.toSorted((a, b) => b.start - a.start)
  let last = Number.NEGATIVE_INFINITY
  for (const { name, number } of members.toSorted((a, b) => a.number - b.number)) {
    for (let range = ranges.at(-1); range && range.start <= number; range = ranges.at(-1)) {
      last = Math.max(last, range.end - endOffset)
      ranges.pop()
    }
    if (number <= last) {
      throw new InvalidSchema(`${owner}.${name} has the reserved number ${number}.`)
    }
  }
  const reserved = new Set(reservedName)
  const member = members.find(({ name }) => reserved.has(name))
  if (member !== undefined) throw new InvalidSchema(`${owner}.${member.name} has a reserved name.`)
}
