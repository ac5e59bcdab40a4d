// Writes a descriptor as `.proto` text. Messages keep their order, because payloads index them;
// the hidden message of a map or a group counts in that order too.

import type { Registry } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import {
  entryNameOf,
  has,
  jsonNameOf,
  maxFieldNumber,
  qualified,
  scalarName,
} from './descriptors.ts'
import { defaultLiteralOf, quoted } from './literals.ts'
import type { ProtobufSchema } from './load.ts'
import { type Options, optionTexts } from './options.ts'

type Field = wkt.FieldDescriptorProto
type Message = wkt.DescriptorProto
type Lines = string[]

const { LABEL, TYPE } = {
  LABEL: wkt.FieldDescriptorProto_Label,
  TYPE: wkt.FieldDescriptorProto_Type,
}

/** Normalizing sorts imports, fields, enum values and what is reserved. */
export function printProtobuf({ file, registry }: ProtobufSchema, normalize: boolean): string {
  return new Printer(file.proto, registry, normalize).file()
}

function block(head: string, lines: Lines): Lines {
  return [`${head} {`, ...lines.map(line => `  ${line}`), '}']
}

class Printer {
  readonly #file: wkt.FileDescriptorProto
  readonly #registry: Registry
  readonly #normalize: boolean

  constructor(file: wkt.FileDescriptorProto, registry: Registry, normalize: boolean) {
    this.#file = file
    this.#registry = registry
    this.#normalize = normalize
  }

  file(): string {
    const file = this.#file
    const syntax =
      file.syntax === 'editions'
        ? `edition = "${String(wkt.Edition[file.edition]).replace('EDITION_', '')}";`
        : `syntax = ${quoted(file.syntax || 'proto2')};`
    const [publics, weaks] = [new Set(file.publicDependency), new Set(file.weakDependency)]
    const imports = file.dependency.map(
      (path, i) =>
        `import ${publics.has(i) ? 'public ' : weaks.has(i) ? 'weak ' : ''}${quoted(path)};`,
    )
    const sections = [
      [syntax, ...(file.package === '' ? [] : [`package ${file.package};`])],
      [
        ...this.#sorted(imports, String),
        ...file.optionDependency.map(path => `import option ${quoted(path)};`),
      ],
      this.#optionLines(file.options),
      this.#members(file.package, file.messageType, file.extension, []),
      file.enumType.flatMap(each => this.#enum(each)),
      file.service.flatMap(each => this.#service(each)),
    ]
    return `${sections
      .filter(lines => lines.length > 0)
      .map(lines => lines.join('\n'))
      .join('\n\n')}\n`
  }

  #sorted<T>(items: readonly T[], keyOf: (item: T) => string | number): readonly T[] {
    if (!this.#normalize) return items
    return items.toSorted((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)))
  }

  #optionLines(options: Options | undefined): Lines {
    return optionTexts(options, this.#registry).map(text => `option ${text};`)
  }

  #inlineOptions(options: Options | undefined, ...first: string[]): string {
    const texts = [...first, ...optionTexts(options, this.#registry)]
    return texts.length === 0 ? '' : ` [${texts.join(', ')}]`
  }

  #body(scope: string, message: Message): Lines {
    const name = qualified(scope, message.name)
    const hidden = message.field.filter(field => hiddenMessage(name, message.nestedType, field))
    const movesMessages = hidden.length > 0 && hidden.length < message.nestedType.length
    const fields = movesMessages ? message.field : this.#sorted(message.field, each => each.number)
    return [
      ...this.#optionLines(message.options),
      ...this.#ranges('reserved', message.reservedRange, 1),
      ...this.#reservedNames(message.reservedName),
      ...this.#members(
        name,
        message.nestedType,
        [...fields, ...message.extension],
        message.oneofDecl,
      ),
      ...message.enumType.flatMap(each => this.#enum(each)),
      ...this.#ranges('extensions', message.extensionRange, 1),
    ]
  }

  #members(
    scope: string,
    messages: readonly Message[],
    fields: readonly Field[],
    oneofs: readonly wkt.OneofDescriptorProto[],
  ): Lines {
    const hidden = new Map(fields.map(field => [field, hiddenMessage(scope, messages, field)]))
    const implied = new Set(hidden.values())
    let next = 0
    const messagesBefore = (end: number): Lines => {
      const due = messages.slice(next, Math.max(next, end)).filter(each => !implied.has(each))
      next = Math.max(next, end)
      return due.flatMap(each =>
        block(`${visibilityOf(each)}message ${each.name}`, this.#body(scope, each)),
      )
    }
    const oneofOf = (field: Field): wkt.OneofDescriptorProto | undefined =>
      has(field, 'oneofIndex') && !field.proto3Optional ? oneofs[field.oneofIndex] : undefined
    const groups = [...Map.groupBy(fields, field => oneofOf(field) ?? field).values()]
    const lines = groups.flatMap(group => {
      const [first] = group as [Field]
      const inner = group.map(field => hidden.get(field)).find(Boolean)
      const before = inner === undefined ? [] : messagesBefore(messages.indexOf(inner))
      const oneof = oneofOf(first)
      const own = group.flatMap(field =>
        this.#field(scope, field, hidden.get(field), oneof !== undefined),
      )
      if (oneof !== undefined) {
        return [
          ...before,
          ...block(`oneof ${oneof.name}`, [...this.#optionLines(oneof.options), ...own]),
        ]
      }
      return [...before, ...(first.extendee === '' ? own : block(`extend ${first.extendee}`, own))]
    })
    return [...lines, ...messagesBefore(messages.length)]
  }

  #field(scope: string, field: Field, hidden: Message | undefined, isInOneof: boolean): Lines {
    const options = this.#inlineOptions(
      field.options,
      ...(has(field, 'defaultValue') ? [`default = ${defaultLiteralOf(field)}`] : []),
      ...(field.jsonName === jsonNameOf(field.name)
        ? []
        : [`json_name = ${quoted(field.jsonName)}`]),
    )
    const tail = `= ${field.number}${options}`
    if (hidden?.options?.mapEntry)
      return [`map<${hidden.field.map(typeOf).join(', ')}> ${field.name} ${tail};`]
    const isProto2 = this.#file.syntax === '' || this.#file.syntax === 'proto2'
    const isLabelled =
      field.label !== LABEL.OPTIONAL || field.proto3Optional || (isProto2 && !isInOneof)
    const label = isLabelled ? `${String(LABEL[field.label]).toLowerCase()} ` : ''
    if (hidden !== undefined)
      return block(`${label}group ${hidden.name} ${tail}`, this.#body(scope, hidden))
    return [`${label}${typeOf(field)} ${field.name} ${tail};`]
  }

  #enum(type: wkt.EnumDescriptorProto): Lines {
    // The first value is the default.
    const values = [
      ...type.value.slice(0, 1),
      ...this.#sorted(type.value.slice(1), each => each.number),
    ]
    return block(`${visibilityOf(type)}enum ${type.name}`, [
      ...this.#optionLines(type.options),
      ...this.#ranges('reserved', type.reservedRange, 0),
      ...this.#reservedNames(type.reservedName),
      ...values.map(each => `${each.name} = ${each.number}${this.#inlineOptions(each.options)};`),
    ])
  }

  #service(service: wkt.ServiceDescriptorProto): Lines {
    const side = (isStream: boolean, type: string): string =>
      `(${isStream ? 'stream ' : ''}${type})`
    const methods = service.method.flatMap(method => {
      const input = side(method.clientStreaming, method.inputType)
      const head = `rpc ${method.name} ${input} returns ${side(method.serverStreaming, method.outputType)}`
      const options = this.#optionLines(method.options)
      return options.length === 0 ? [`${head};`] : block(head, options)
    })
    return block(`service ${service.name}`, [...this.#optionLines(service.options), ...methods])
  }

  #ranges(
    keyword: string,
    ranges: readonly { start: number; end: number }[],
    endOffset: 0 | 1,
  ): Lines {
    const max = endOffset === 1 ? maxFieldNumber : 2 ** 31 - 1
    return this.#sorted(ranges, each => each.start).map(({ start, end }) => {
      const last = end - endOffset
      return `${keyword} ${start}${last === start ? '' : ` to ${last >= max ? 'max' : last}`};`
    })
  }

  #reservedNames(names: readonly string[]): Lines {
    const literal = this.#file.syntax === 'editions' ? String : quoted
    return this.#sorted(names, String).map(name => `reserved ${literal(name)};`)
  }
}

function typeOf(field: Field): string {
  return field.typeName || scalarName(field.type)
}

function visibilityOf({ visibility }: { readonly visibility: wkt.SymbolVisibility }): string {
  if (visibility === wkt.SymbolVisibility.VISIBILITY_EXPORT) return 'export '
  return visibility === wkt.SymbolVisibility.VISIBILITY_LOCAL ? 'local ' : ''
}

/** The message that the text of a map or group field declares. */
function hiddenMessage(
  scope: string,
  messages: readonly Message[],
  field: Field,
): Message | undefined {
  const prefix = `.${qualified(scope, '')}`
  if (!field.typeName.startsWith(prefix)) return undefined
  const name = field.typeName.slice(prefix.length)
  const isMap = field.label === LABEL.REPEATED && name === entryNameOf(field.name)
  if (!isMap && field.type !== TYPE.GROUP) return undefined
  const message = messages.find(each => each.name === name)
  return field.type === TYPE.GROUP || message?.options?.mapEntry ? message : undefined
}
