// Small facts about Protobuf's descriptors that parsing, linking and printing share.

import { isFieldSet } from '@bufbuild/protobuf'
import {
  type DescriptorProto,
  type FieldDescriptorProto,
  FieldDescriptorProtoSchema,
  FieldDescriptorProto_Type as FieldType,
  type FileDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import { InvalidSchema } from '../format.ts'
import { shortened } from '../values.ts'

/** Text has no file name, and this is the one that Confluent's registry gives it. */
export const rootName = 'default'

export const maxFieldNumber = 2 ** 29 - 1

/** By the name in `.proto` text. */
export const scalarTypes: ReadonlyMap<string, FieldType> = new Map(
  Object.values(FieldType)
    .filter(type => typeof type === 'number')
    .filter(type => ![FieldType.GROUP, FieldType.MESSAGE, FieldType.ENUM].includes(type))
    .map(type => [scalarName(type), type]),
)

export function scalarName(type: FieldType): string {
  return String(FieldType[type]).toLowerCase()
}

export function has(
  field: FieldDescriptorProto,
  name: 'oneofIndex' | 'defaultValue' | 'jsonName',
): boolean {
  return isFieldSet(field, FieldDescriptorProtoSchema.field[name])
}

export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase())
}

/** The name of the message that holds an entry of a map field. */
export function entryNameOf(fieldName: string): string {
  return `${jsonNameOf(`_${fieldName}`)}Entry`
}

export function qualified(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`
}

/** Every message of the file by its full name, outer ones first. */
export function messagesOf(file: FileDescriptorProto): [string, DescriptorProto][] {
  const named = (scope: string, messages: DescriptorProto[]): [string, DescriptorProto][] =>
    messages.map(message => [qualified(scope, message.name), message])
  const all = named(file.package, file.messageType)
  for (const [name, { nestedType }] of all)
    for (const each of named(name, nestedType)) all.push(each)
  return all
}

/** Runs a library's code on a user's schema, and turns what it throws into `InvalidSchema`. */
export function checked<T>(context: string, run: () => T): T {
  try {
    return run()
  } catch (error) {
    if (error instanceof InvalidSchema) throw error
    throw new InvalidSchema(`${context}: ${shortened((error as Error).message, 300)}.`)
  }
}
