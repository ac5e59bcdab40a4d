// A JSON Schema of any draft, in the keywords of draft 2020-12 and with its `$ref`s resolved.

export const jsonTypes = [
  'null',
  'boolean',
  'integer',
  'number',
  'string',
  'array',
  'object',
] as const

export type JsonType = (typeof jsonTypes)[number]

export const numberKeywords = [
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
] as const

export const countKeywords = [
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'minContains',
  'maxContains',
  'minProperties',
  'maxProperties',
] as const

export const schemaKeywords = [
  'additionalProperties',
  'unevaluatedProperties',
  'propertyNames',
  'items',
  'unevaluatedItems',
  'contains',
  'not',
  'if',
  'then',
  'else',
] as const

export const listKeywords = ['allOf', 'anyOf', 'oneOf', 'prefixItems'] as const
export const mapKeywords = ['properties', 'patternProperties', 'dependentSchemas'] as const

export type NumericKeyword = (typeof numberKeywords)[number] | (typeof countKeywords)[number]

/** The keywords that contain no schema. The schema `false` has an empty `type`. */
export type Assertions = { [K in NumericKeyword]?: number } & {
  type?: readonly JsonType[]
  enum?: readonly unknown[]
  pattern?: string
  format?: string
  uniqueItems?: boolean
  required?: readonly string[]
  dependentRequired?: Readonly<Record<string, readonly string[]>>
}

export interface Node {
  readonly path: string
  readonly assertions: Assertions
  readonly one: { [K in (typeof schemaKeywords)[number] | '$ref']?: Node }
  readonly lists: { [K in (typeof listKeywords)[number]]?: readonly Node[] }
  readonly maps: { [K in (typeof mapKeywords)[number]]?: ReadonlyMap<string, Node> }
  hasDefault: boolean
}

export function nodeOf(path: string, assertions: Assertions = {}): Node {
  return { path, assertions, one: {}, lists: {}, maps: {}, hasDefault: false }
}

export function typeOfValue(value: unknown): JsonType {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'bigint' || Number.isInteger(value)) return 'integer'
  return typeof value as JsonType
}

export function allows(types: readonly JsonType[] | undefined, type: JsonType): boolean {
  if (types === undefined || types.includes(type)) return true
  return type === 'integer' && types.includes('number')
}

/** The nodes with all that they require through `allOf` and `$ref`. */
export function flattened(nodes: readonly Node[]): Node[] {
  const all = new Set(nodes)
  for (const { one, lists } of all) {
    if (one.$ref !== undefined) all.add(one.$ref)
    for (const part of lists.allOf ?? []) all.add(part)
  }
  return [...all]
}

/** The lists of alternatives. */
export function choicesOf({ lists }: Node): (readonly Node[])[] {
  return [lists.anyOf, lists.oneOf].filter(each => each !== undefined)
}
