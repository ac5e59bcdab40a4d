// Loads a Protobuf schema with its imports, each from text or from a base64 descriptor.

import {
  create,
  createFileRegistry,
  type DescFile,
  fromBinary,
  type Registry,
} from '@bufbuild/protobuf'
import {
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
} from '@bufbuild/protobuf/wkt'
import { InvalidSchema, type SchemaSource } from '../format.ts'
import { limits } from '../limits.ts'
import { inReference, referencesOf } from '../references.ts'
import { shown } from '../values.ts'
import { checked, messagesOf, rootName } from './descriptors.ts'
import { fileFromText } from './from-text.ts'
import { link, Symbols } from './link.ts'
import { allOptions, interpret } from './options.ts'
import { compiledFiles, textFiles } from './well-known.ts'

export interface ProtobufSchema {
  readonly file: DescFile
  readonly registry: Registry
}

export function isDescriptor(schema: string): boolean {
  return /^[A-Za-z0-9+/]{4}[A-Za-z0-9+/=\r\n]*$/.test(schema.trim())
}

export function loadProtobuf(source: SchemaSource): ProtobufSchema {
  const referenced = new Map(referencesOf(source).map(each => [each.name, each.source.schema]))
  const symbols = new Symbols()
  const files: FileDescriptorProto[] = []
  const states = new Map<string, 'loading' | 'loaded'>()
  const add = (file: FileDescriptorProto, name: string, around: typeof inReference): void => {
    states.set(name, 'loading')
    for (const each of [...file.dependency, ...file.optionDependency]) load(each)
    around(name, () => {
      symbols.add(file)
      if (compiledFiles.get(name) === file) return
      file.name = name
      link(file, symbols)
    })
    files.push(file)
    states.set(name, 'loaded')
  }
  const load = (name: string): void => {
    if (states.get(name) === 'loading') throw new InvalidSchema(`${shown(name)} imports itself.`)
    if (states.has(name)) return
    const text = referenced.get(name) ?? textFiles.get(name)
    const file = compiledFiles.get(name) ?? (text && inReference(name, () => fileOf(text)))
    if (!file) {
      throw new InvalidSchema(
        `The import ${shown(name)} is unknown. Register that file, and add it as a reference with this name.`,
      )
    }
    add(file, name, inReference)
  }
  const root = fileOf(source.schema)
  const custom = allOptions(root).filter(
    ([, each]) => each.uninterpretedOption.length > 0 || each.$unknown,
  )
  // Kafka Connect's converter writes Confluent's options without importing them.
  if (custom.length > 0) load('confluent/meta.proto')
  add(root, rootName, (_, run) => run())
  const registry = checked('The schema is not valid Protobuf', () =>
    createFileRegistry(create(FileDescriptorSetSchema, { file: files })),
  )
  for (const [scope, options] of custom) {
    interpret(options, registry, name => symbols.resolve(name, scope, 'extension'))
  }
  return { file: registry.getFile(rootName) as DescFile, registry }
}

function fileOf(schema: string): FileDescriptorProto {
  if (schema.trim() === '') throw new InvalidSchema('The schema is empty.')
  if (!isDescriptor(schema)) return fileFromText(schema)
  const context = 'The schema is neither .proto text nor a base64 FileDescriptorProto'
  const file = checked(context, () =>
    fromBinary(FileDescriptorProtoSchema, Buffer.from(schema, 'base64')),
  )
  const messages = messagesOf(file)
  if (file.name === '' && messages.length + file.enumType.length === 0) {
    throw new InvalidSchema(`${context}.`)
  }
  const sizes = messages.map(([, { field, nestedType }]) => field.length + nestedType.length)
  const total = sizes.reduce((sum, size) => sum + size, file.messageType.length)
  if (
    total > limits.protobufDeclarations ||
    sizes.some(size => size > 2 * limits.protobufMembers)
  ) {
    throw new InvalidSchema(
      `The schema has more than ${limits.protobufDeclarations} declarations, or ${limits.protobufMembers} in one message.`,
    )
  }
  return file
}
