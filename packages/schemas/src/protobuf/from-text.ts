// Turns `.proto` text into the descriptor that protoc would make. Type names are not resolved yet,
// and custom options are not interpreted.

import { create } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import protobuf from 'protobufjs'
import { InvalidSchema } from '../format.ts'
import { checked, entryNameOf, scalarTypes } from './descriptors.ts'
import { defaultValueOf, unquoted } from './literals.ts'
import { optionsOf } from './options.ts'
import { type Declaration, type Outline, outlineOf } from './outline.ts'

const { LABEL, TYPE } = {
  LABEL: wkt.FieldDescriptorProto_Label,
  TYPE: wkt.FieldDescriptorProto_Type,
}

type Ranges = readonly (number[] | string)[] | undefined

/** A plain root looks for the target of every extension at each declaration: minutes for 9,000. */
class UnlinkedRoot extends protobuf.Root {
  _handleAdd(): void {}
}

export function fileFromText(source: string): wkt.FileDescriptorProto {
  const outline = outlineOf(source)
  const root = checked('The schema is not valid Protobuf', () => {
    try {
      return protobuf.parse(outline.text, new UnlinkedRoot(), { keepCase: true }).root
    } catch (error) {
      const nameOf = (whole: string, index: string): string =>
        outline.declarations[Number(index)]?.name ?? whole
      throw new Error((error as Error).message.replace(/\bN(\d+)\b/g, nameOf))
    }
  })
  return new Converter(outline).file(root)
}

/** The place of a declaration in the text. */
function indexOf({ name }: { readonly name: string }): number {
  return Number(name.slice(1))
}

function isSynthetic(field: protobuf.Field | undefined): boolean {
  return field?.options?.proto3_optional === true
}

class Converter {
  readonly #outline: Outline

  constructor(outline: Outline) {
    this.#outline = outline
  }

  file(root: protobuf.Root): wkt.FileDescriptorProto {
    const { imports, declarations } = this.#outline
    const imported = imports.filter(({ modifier }) => modifier !== 'option')
    const indexes = (modifier: string): number[] =>
      imported.flatMap((each, index) => (each.modifier === modifier ? [index] : []))
    const { nestedType: messageType, enumType, extension } = this.#nested(root, [])
    return create(wkt.FileDescriptorProtoSchema, {
      ...this.#syntax(),
      ...(declarations[0]?.name && { package: declarations[0].name }),
      dependency: imported.map(({ literal }) => unquoted(literal)),
      optionDependency: imports
        .filter(each => each.modifier === 'option')
        .map(each => unquoted(each.literal)),
      publicDependency: indexes('public'),
      weakDependency: indexes('weak'),
      messageType,
      enumType,
      extension,
      service: root.nestedArray
        .filter(each => each instanceof protobuf.Service)
        .map(each => this.#service(each)),
      options: optionsOf(wkt.FileOptionsSchema, declarations[0]?.options ?? []),
    })
  }

  #syntax(): { syntax?: string; edition?: wkt.Edition } {
    const { keyword = 'syntax', literal = '"proto2"' } = this.#outline.syntax ?? {}
    switch (`${keyword} ${unquoted(literal)}`) {
      case 'syntax proto2':
        return {}
      case 'syntax proto3':
        return { syntax: 'proto3' }
      case 'edition 2023':
        return { syntax: 'editions', edition: wkt.Edition.EDITION_2023 }
      case 'edition 2024':
        return { syntax: 'editions', edition: wkt.Edition.EDITION_2024 }
      default:
        throw new InvalidSchema(
          `The ${keyword} must be proto2, proto3, or the edition 2023 or 2024.`,
        )
    }
  }

  #declared(object: { readonly name: string }): Declaration {
    const declaration = /^[Nn]\d+$/.test(object.name)
      ? this.#outline.declarations[indexOf(object)]
      : undefined
    if (declaration !== undefined) return declaration
    throw new InvalidSchema('The schema is not valid Protobuf: a declaration is incomplete.')
  }

  #nested(
    scope: protobuf.NamespaceBase,
    fields: readonly protobuf.Field[],
  ): Pick<wkt.DescriptorProto, 'nestedType' | 'enumType' | 'extension'> {
    const nested = scope.nestedArray
    const messages = [...nested, ...fields.filter(({ map }) => map)].sort(
      (a, b) => indexOf(a) - indexOf(b),
    )
    return {
      nestedType: messages.flatMap(each => {
        if (each instanceof protobuf.MapField) return this.#entry(each)
        return each instanceof protobuf.Type ? this.#message(each) : []
      }),
      enumType: nested.filter(each => each instanceof protobuf.Enum).map(each => this.#enum(each)),
      extension: nested
        .filter(each => each instanceof protobuf.Field)
        .map(each => this.#field(each)),
    }
  }

  #message(type: protobuf.Type): wkt.DescriptorProto {
    const { name, options } = this.#declared(type)
    const fields = type.fieldsArray.toSorted((a, b) => indexOf(a) - indexOf(b))
    const real = type.oneofsArray.filter(({ fieldsArray }) => !isSynthetic(fieldsArray[0]))
    const oneofs = [
      ...real,
      ...type.oneofsArray.filter(({ fieldsArray }) => isSynthetic(fieldsArray[0])),
    ]
    const taken = new Set([...fields, ...real].map(each => this.#declared(each).name))
    return create(wkt.DescriptorProtoSchema, {
      name,
      field: fields.map(each => {
        const field = this.#field(each)
        if (each.partOf) field.oneofIndex = oneofs.indexOf(each.partOf)
        return field
      }),
      ...this.#nested(type, fields),
      oneofDecl: oneofs.map(oneof => {
        const [first] = oneof.fieldsArray
        if (first && isSynthetic(first))
          return { name: syntheticName(this.#declared(first).name, taken) }
        const declared = this.#declared(oneof)
        return { name: declared.name, options: optionsOf(wkt.OneofOptionsSchema, declared.options) }
      }),
      extensionRange: rangesOf(type.extensions, 1),
      reservedRange: rangesOf(type.reserved, 1),
      reservedName: namesOf(type.reserved),
      ...visibilityOf(type),
      options: optionsOf(wkt.MessageOptionsSchema, 'group' in type && type.group ? [] : options),
    })
  }

  #field(field: protobuf.Field): wkt.FieldDescriptorProto {
    const { name, options, type = field.type } = this.#declared(field)
    // protobufjs names a group's field after the group, in lower case.
    const isGroup = field.name.startsWith('n')
    const { rule } = field as { rule?: string }
    const special = (key: string): string | undefined =>
      options.find(({ path }) => path.join() === key)?.value
    const [jsonName, defaultText] = [special('json_name'), special('default')]
    const proto = create(wkt.FieldDescriptorProtoSchema, {
      name: isGroup ? name.toLowerCase() : name,
      number: field.id,
      label:
        field.map || field.repeated
          ? LABEL.REPEATED
          : rule === 'required'
            ? LABEL.REQUIRED
            : LABEL.OPTIONAL,
      ...(isGroup
        ? { type: TYPE.GROUP, typeName: name }
        : typeOf(field.map ? entryNameOf(name) : type)),
      ...(field.extend && { extendee: field.extend }),
      ...(isSynthetic(field) && { proto3Optional: true }),
      ...(jsonName && { jsonName: unquoted(jsonName) }),
      options: optionsOf(
        wkt.FieldOptionsSchema,
        options.filter(({ path }) => path[0] !== 'json_name' && path[0] !== 'default'),
      ),
    })
    if (defaultText !== undefined) proto.defaultValue = defaultValueOf(proto, defaultText)
    return proto
  }

  #entry(map: protobuf.MapField): wkt.DescriptorProto {
    return create(wkt.DescriptorProtoSchema, {
      name: entryNameOf(this.#declared(map).name),
      field: [
        { name: 'key', number: 1, label: LABEL.OPTIONAL, ...typeOf(map.keyType) },
        { name: 'value', number: 2, label: LABEL.OPTIONAL, ...typeOf(map.type) },
      ],
      options: { mapEntry: true },
    })
  }

  #enum(type: protobuf.Enum): wkt.EnumDescriptorProto {
    const { name, options } = this.#declared(type)
    return create(wkt.EnumDescriptorProtoSchema, {
      name,
      value: Object.entries(type.values).map(([masked, number]) => {
        const value = this.#declared({ name: masked })
        return {
          name: value.name,
          number,
          options: optionsOf(wkt.EnumValueOptionsSchema, value.options),
        }
      }),
      reservedRange: rangesOf(type.reserved, 0),
      reservedName: namesOf(type.reserved),
      ...visibilityOf(type),
      options: optionsOf(wkt.EnumOptionsSchema, options),
    })
  }

  #service(service: protobuf.Service): wkt.ServiceDescriptorProto {
    const { name, options } = this.#declared(service)
    return create(wkt.ServiceDescriptorProtoSchema, {
      name,
      method: service.methodsArray.map(method => ({
        name: this.#declared(method).name,
        inputType: method.requestType,
        outputType: method.responseType,
        ...(method.requestStream && { clientStreaming: true }),
        ...(method.responseStream && { serverStreaming: true }),
        options: optionsOf(wkt.MethodOptionsSchema, this.#declared(method).options),
      })),
      options: optionsOf(wkt.ServiceOptionsSchema, options),
    })
  }
}

function typeOf(name: string): { type: wkt.FieldDescriptorProto_Type } | { typeName: string } {
  const type = scalarTypes.get(name)
  return type === undefined ? { typeName: name } : { type }
}

/** The end of a message's range is exclusive, and that of an enum's inclusive. */
function rangesOf(ranges: Ranges, endOffset: 0 | 1): { start: number; end: number }[] {
  return (ranges ?? [])
    .filter(range => typeof range !== 'string')
    .map(([start = 0, end = 0]) => ({ start, end: end + endOffset }))
}

function namesOf(ranges: Ranges): string[] {
  return (ranges ?? []).filter(range => typeof range === 'string').map(name => name.slice(1))
}

function visibilityOf(type: object): { visibility?: wkt.SymbolVisibility } {
  const { visibility } = type as { visibility?: string }
  if (visibility === 'export') return { visibility: wkt.SymbolVisibility.VISIBILITY_EXPORT }
  return visibility === 'local' ? { visibility: wkt.SymbolVisibility.VISIBILITY_LOCAL } : {}
}

/** The name that protoc gives the oneof of an `optional` field in proto3. */
function syntheticName(fieldName: string, taken: Set<string>): string {
  let name = fieldName.startsWith('_') ? fieldName : `_${fieldName}`
  while (taken.has(name)) name = `X${name}`
  taken.add(name)
  return name
}
