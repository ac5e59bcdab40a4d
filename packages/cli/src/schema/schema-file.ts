// Reads a schema file, and notices the files that are easily taken for one.

import { extname } from 'node:path'
import { jsonIn, readTextFile } from '@klamm/base/node'
import { withoutComments } from '@klamm/client/internal/schema-registry'
import type { SchemaType } from '@klamm/client/schema-registry'
import { InvalidArgumentError } from 'commander'

export interface SchemaFile {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly warnings: readonly string[]
}

type Fields = Readonly<Record<string, unknown>>

const typeByExtension = new Map<string, SchemaType>([
  ['.avsc', 'AVRO'],
  ['.json', 'JSON'],
  ['.proto', 'PROTOBUF'],
])

/** A JSON Schema with none of these at its top allows every object. */
const topKeywords =
  /^(?:\$\w+|type|enum|const|not|if|items|required|(?:all|any|one)Of|\w*[pP]roperties|definitions)$/

export function readSchemaFile(file: string, type: string | undefined): SchemaFile {
  const named = type?.toUpperCase() as SchemaType | undefined
  const schemaType = named ?? typeByExtension.get(extname(file).toLowerCase())
  if (schemaType === undefined) {
    throw new InvalidArgumentError(`--type must be given for ${file}: avro, json or protobuf`)
  }
  const text = readTextFile(file)
  if (text.trim() === '') throw new InvalidArgumentError(`${file} is empty`)
  // Not every registry accepts comments in JSON.
  const plain = withoutComments(text)
  const json = jsonIn(plain)
  const mistake = mistakeIn(file, json, named === undefined && schemaType === 'JSON')
  const keys = schemaType === 'JSON' && isFields(json) ? Object.keys(json) : []
  const isVoid = keys.length > 0 && !keys.some(key => topKeywords.test(key))
  // Any such object is a valid JSON Schema, which a registry accepts.
  if (mistake !== undefined && !isVoid) throw new InvalidArgumentError(mistake)
  const warning = `${file} has no "type" or "properties", so it may allow every value. Is it data, and not a schema?`
  return {
    schemaType,
    schema: schemaType === 'PROTOBUF' ? text : plain,
    warnings: isVoid ? [mistake ?? warning] : [],
  }
}

function mistakeIn(file: string, json: unknown, mayBeAvro: boolean): string | undefined {
  const first: unknown = Array.isArray(json) ? json.find(isFields) : json
  if (typeof json === 'string' && /^\s*(?:[{[]|syntax\b)/.test(json)) {
    return `${file} has a schema inside a JSON string; unquote it with: jq -r . ${file}`
  }
  if (!isFields(first)) return undefined
  if (mayBeAvro && ['record', 'enum', 'fixed', 'map'].includes(first.type as string)) {
    return `${file} looks like Avro; give --type avro or --type json`
  }
  if (Object.keys(first).some(key => topKeywords.test(key))) return undefined
  if (typeof first.error_code === 'number') {
    return `${file} is an error response of a schema registry, not a schema`
  }
  if (first.schema === undefined) return undefined
  const [extension] = [...typeByExtension].find(([, each]) => each === first.schemaType) ?? [
    '.avsc',
  ]
  const references = Array.isArray(first.references) && first.references.length > 0
  return (
    `${file} is the body of a REST request or response, not a schema; extract the schema with: ` +
    `jq -r '${Array.isArray(json) ? '.[0]' : ''}.schema' ${file} > extracted${extension}` +
    (references ? ', and give its references with --reference' : '')
  )
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
