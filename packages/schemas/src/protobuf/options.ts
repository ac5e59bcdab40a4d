// Converts options between text and descriptors. Like Confluent's registry, it accepts a custom
// option that fits no imported definition; that stays text, as an `uninterpreted_option`.

import {
  clone,
  create,
  type DescMessage,
  type Message,
  type MessageShape,
  mergeFromBinary,
  type Registry,
  toBinary,
} from '@bufbuild/protobuf'
import { fromText, toText } from '@bufbuild/protobuf/txtpb'
import * as wkt from '@bufbuild/protobuf/wkt'
import { InvalidSchema } from '../format.ts'
import { shortened } from '../values.ts'
import { checked, messagesOf } from './descriptors.ts'
import type { OptionText } from './outline.ts'

export type Options = Message & { uninterpretedOption: wkt.UninterpretedOption[] }

const schemas = new Map(
  wkt.file_google_protobuf_descriptor.messages.map(each => [each.typeName, each]),
)

/** Interprets the options that need none of the file's imports. */
export function optionsOf<T extends DescMessage>(
  schema: T,
  texts: readonly OptionText[],
): MessageShape<T> | undefined {
  if (texts.length === 0) return undefined
  const options = create(schema) as MessageShape<T> & Options
  for (const { path, value } of texts) {
    if (path.some(isExtension) || merge(options, path, value) !== undefined) {
      options.uninterpretedOption.push(uninterpreted(path, value))
    }
  }
  return options
}

function isExtension(part: string): boolean {
  return part.startsWith('(')
}

function uninterpreted(path: readonly string[], value: string): wkt.UninterpretedOption {
  return create(wkt.UninterpretedOptionSchema, {
    name: path.map(part => ({
      namePart: part.replace(/[()]/g, ''),
      isExtension: isExtension(part),
    })),
    ...(value.startsWith('{')
      ? { aggregateValue: value.slice(1, -1).trim() }
      : { identifierValue: value }),
  })
}

function literalOf({ aggregateValue, identifierValue }: wkt.UninterpretedOption): string {
  return identifierValue === '' ? `{ ${aggregateValue} }` : identifierValue
}

/** Returns why the option cannot be set, if it cannot. */
function merge(
  options: Options,
  path: readonly string[],
  value: string,
  registry?: Registry,
): string | undefined {
  const schema = schemaOf(options)
  const text = `${path.join(' { ')}: ${value}${' }'.repeat(path.length - 1)}`
  try {
    mergeFromBinary(schema, options, toBinary(schema, fromText(schema, text, { registry })))
    return undefined
  } catch (error) {
    return shortened((error as Error).message, 300)
  }
}

function schemaOf({ $typeName }: Options): DescMessage {
  return schemas.get($typeName) as DescMessage
}

/** Every set of options in the file, with the scope in which its names are looked up. */
export function allOptions(file: wkt.FileDescriptorProto): [string, Options][] {
  const inEnums = (enums: wkt.EnumDescriptorProto[]): { options?: Options | undefined }[] =>
    enums.flatMap(each => [each, ...each.value])
  const services = file.service.flatMap(each => [each, ...each.method])
  const scopes: [string, { options?: Options | undefined }[]][] = [
    [file.package, [file, ...file.extension, ...inEnums(file.enumType), ...services]],
  ]
  for (const [name, each] of messagesOf(file)) {
    scopes.push([
      name,
      [each, ...each.field, ...each.extension, ...each.oneofDecl, ...inEnums(each.enumType)],
    ])
  }
  return scopes.flatMap(([scope, owners]) =>
    owners.flatMap(({ options }): [string, Options][] => (options ? [[scope, options]] : [])),
  )
}

/** Stores each custom option that `registry` defines as protoc does, in the binary format. */
export function interpret(
  options: Options,
  registry: Registry,
  resolve: (name: string) => string | undefined,
): void {
  const bracketed = (name: string): string => `[${resolve(name) ?? name}]`
  options.uninterpretedOption = options.uninterpretedOption.filter(option => {
    if (option.name.length === 0) throw new InvalidSchema('An option has no name.')
    const path = option.name.map(part =>
      part.isExtension ? bracketed(part.namePart) : part.namePart,
    )
    const value = literalOf(option).replace(
      /"[^"\\]*(?:\\.[^"\\]*)*"|'[^'\\]*(?:\\.[^'\\]*)*'|\[ ([\w.]+) \](?= [:{])/g,
      (whole, extension?: string) => (extension === undefined ? whole : bracketed(extension)),
    )
    const problem = merge(options, path, value, registry)
    if (problem !== undefined && schemaOf(options).fields.some(({ name }) => name === path[0])) {
      throw new InvalidSchema(`The option ${path[0]} is invalid: ${problem}.`)
    }
    return problem !== undefined
  })
}

/** Each option as `name = value`, on one line. */
export function optionTexts(options: Options | undefined, registry: Registry): string[] {
  if (options === undefined) return []
  const known = clone(schemaOf(options), options) as Options
  known.uninterpretedOption = []
  const text = checked('An option is invalid', () => toText(schemaOf(options), known, { registry }))
  const entries = text.split(/\n(?=[^\s}])/).filter(entry => entry.trim() !== '')
  return [
    ...entries.map(entry =>
      entry
        .trim()
        .replace(/\n */g, ' ')
        .replace(
          /^(?:\[([^\]]+)\]|(\w+)):? /,
          (_, extension, name) => `${name ?? `(${extension})`} = `,
        ),
    ),
    ...options.uninterpretedOption.map(option => {
      const path = option.name.map(part =>
        part.isExtension ? `(${part.namePart})` : part.namePart,
      )
      return `${path.join('.')} = ${literalOf(option)}`
    }),
  ]
}
