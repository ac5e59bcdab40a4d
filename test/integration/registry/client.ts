// What the test of schema registry clients asks of each one, and the schemas that they share.

import type { SchemaType } from '@klamm/client/schema-registry'

/** The record `shop.Order`: a field `id`, and optional string fields with these names. */
export interface Shape {
  readonly idType: 'int' | 'string'
  readonly fields: readonly string[]
}

export type Value = Readonly<Record<string, unknown>>

export interface Site {
  readonly url: string
  readonly brokers: string[]
}

export interface RegistryClient {
  readonly name: string
  /** Whether it writes and reads the message indexes that precede Protobuf data. */
  readonly indexes: { readonly writes: boolean; readonly reads: readonly boolean[] }
  /** Registers the shape under the topic's subject, and produces one record. */
  write(type: SchemaType, topic: string, shape: Shape, value: Value): Promise<unknown>
  /** Reads from the start of the topic, with an empty cache. */
  read(type: SchemaType, topic: string, count: number): Promise<unknown[]>
}

export function schemaText(type: SchemaType, { idType, fields }: Shape): string {
  if (type === 'AVRO') {
    const added = fields.map(name => ({ name, type: 'string', default: '' }))
    const all = [{ name: 'id', type: idType }, ...added]
    return JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields: all })
  }
  if (type === 'JSON') {
    const id = { type: idType === 'int' ? 'integer' : 'string' }
    const properties = { id, ...Object.fromEntries(fields.map(name => [name, { type: 'string' }])) }
    const draft = 'http://json-schema.org/draft-07/schema#'
    const rules = { properties, required: ['id'], additionalProperties: false }
    return JSON.stringify({ $schema: draft, title: 'Order', type: 'object', ...rules })
  }
  const id = `${idType === 'int' ? 'int32' : 'string'} id = 1;`
  const added = fields.map((name, i) => `string ${name} = ${i + 2};`)
  return `syntax = "proto3";\npackage shop;\nmessage Order { ${[id, ...added].join(' ')} }\n`
}
