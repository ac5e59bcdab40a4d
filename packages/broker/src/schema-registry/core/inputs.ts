// Checks what a request brings: path segments, query parameters and bodies.

import { excerpt } from '../../config/definition.ts'
import { invalidSchema, RegistryError } from './errors.ts'
import {
  type Config,
  type Definition,
  levels,
  type Mode,
  maxNumber,
  modes,
  policies,
  type Reference,
  schemaTypes,
} from './types.ts'

export type Fields = Readonly<Record<string, unknown>>

/** Enough for a topic's name and a record's name. It also limits the name of a reference. */
const maxNameLength = 1_000
const maxReferences = 1_000
/** Limits the nesting of `metadata` and `ruleSet`, which have three levels in Confluent's API. */
const maxAnnotationDepth = 16

/** The query parameters of a request. */
export class Query {
  readonly #entries: readonly (readonly [string, string])[]
  readonly #values: ReadonlyMap<string, string>

  constructor(entries: Iterable<readonly [string, string]>) {
    this.#entries = [...entries]
    this.#values = new Map(this.#entries)
  }

  /** The values of a parameter that may be repeated. */
  all(name: string): string[] {
    return this.#entries.flatMap(([key, value]) => (key === name ? [value] : []))
  }

  text(name: string): string | undefined {
    return this.#values.get(name) || undefined
  }

  flag(name: string): boolean {
    return this.text(name)?.toLowerCase() === 'true'
  }

  /** Applies `offset` and `limit`. A negative limit means none. */
  page<T>(items: readonly T[]): readonly T[] {
    const [offset, limit] = [Math.max(0, this.#integer('offset', 0)), this.#integer('limit', -1)]
    return items.slice(offset, limit < 0 ? undefined : offset + limit)
  }

  #integer(name: string, otherwise: number): number {
    const text = this.text(name)
    if (text === undefined) return otherwise
    if (/^-?\d{1,10}$/.test(text)) return Number(text)
    throw new RegistryError('badRequest', `${name} must be an integer, got ${excerpt(text)}`)
  }
}

export function subjectOf(text: string): string {
  if (isName(text)) return text
  throw new RegistryError(
    'invalidSubject',
    `The specified subject '${excerpt(text)}' is not valid: it must have 1 to ${maxNameLength} ` +
      'characters and no control characters',
  )
}

function isName(value: unknown): value is string {
  if (typeof value !== 'string') return false
  return value.length > 0 && value.length <= maxNameLength && !/\p{Cc}/u.test(value)
}

/** Returns -1 for the latest version. */
export function versionOf(text: string): number {
  if (text.toLowerCase() === 'latest' || text === '-1') return -1
  if (/^\d{1,10}$/.test(text) && isNumber(Number(text))) return Number(text)
  throw new RegistryError(
    'invalidVersion',
    `The specified version '${excerpt(text)}' is not a valid version id. Allowed values are ` +
      'between [1, 2^31-1] and the string "latest"',
  )
}

export function isNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value > 0 && value <= maxNumber
}

export function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function fieldsOf(body: string): Fields {
  let value: unknown
  try {
    value = JSON.parse(body)
  } catch {
    value = undefined
  }
  if (isFields(value)) return value
  throw new RegistryError('badRequest', 'The request body must be a JSON object')
}

/** A reference may have version -1, for the latest. Null stands for an absent field. */
export function definitionOf(fields: Fields): Definition {
  const { schema, metadata, ruleSet } = fields
  const type = fields.schemaType ?? 'AVRO'
  const schemaType = schemaTypes.find(each => each === type)
  if (schemaType === undefined) {
    throw invalidSchema(`schemaType must be ${schemaTypes.join(', ')}, got ${shown(type)}`)
  }
  if (typeof schema !== 'string' || (schema.trim() === '' && schemaType !== 'PROTOBUF')) {
    throw invalidSchema('the field "schema" must be a string with the text of the schema')
  }
  const annotations = JSON.stringify({
    metadata: annotationOf('metadata', metadata),
    ruleSet: annotationOf('ruleSet', ruleSet),
  })
  const references = referencesOf(fields.references ?? [])
  return {
    schemaType,
    schema,
    references,
    annotations: annotations === '{}' ? undefined : annotations,
  }
}

function annotationOf(name: string, value: unknown): unknown {
  if (value === undefined || value === null) return undefined
  if (!isFields(value)) throw invalidSchema(`${name} must be an object or null`)
  const sorted = withSortedKeys(value, name, 0)
  return JSON.stringify(sorted) === '{}' ? undefined : sorted
}

/** Also drops the fields that are null, so that equal values have equal JSON. */
function withSortedKeys(value: unknown, name: string, depth: number): unknown {
  if (depth > maxAnnotationDepth) {
    throw invalidSchema(`${name} must be nested at most ${maxAnnotationDepth} levels deep`)
  }
  if (Array.isArray(value)) return value.map(each => withSortedKeys(each, name, depth + 1))
  if (!isFields(value)) return value
  const keys = Object.keys(value).filter(key => value[key] !== null)
  return Object.fromEntries(keys.sort().map(k => [k, withSortedKeys(value[k], name, depth + 1)]))
}

function referencesOf(value: unknown): Reference[] {
  if (!Array.isArray(value) || value.length > maxReferences) {
    throw invalidSchema(`references must be a list of at most ${maxReferences} entries`)
  }
  return value.map((each: unknown, i) => {
    const { name, subject, version } = isFields(each) ? each : ({} as Fields)
    if (isName(name) && isName(subject) && (isNumber(version) || version === -1)) {
      return { name, subject, version }
    }
    throw invalidSchema(`references[${i}] must have a name, a subject and a version`)
  })
}

/** The `id` or `version` of a registration. Clients send 0, -1 or null for none. */
export function givenNumber(fields: Fields, name: 'id' | 'version'): number | undefined {
  const value = fields[name] ?? 0
  if (value === 0 || value === -1) return undefined
  if (isNumber(value)) return value
  const reason = name === 'id' ? 'invalidSchema' : 'invalidVersion'
  throw new RegistryError(reason, `${name} must be between 1 and 2^31-1, got ${shown(value)}`)
}

/** Confluent's settings that would change what is registered, if they had an effect. */
const unsupportedConfigs = [
  'alias',
  'compatibilityGroup',
  'defaultMetadata',
  'overrideMetadata',
  'defaultRuleSet',
  'overrideRuleSet',
]

/** The settings that a request changes. */
export function configOf(fields: Fields): Config {
  const unsupported = unsupportedConfigs.find(name => (fields[name] ?? '') !== '')
  if (unsupported !== undefined) {
    throw new RegistryError('notPermitted', `This registry does not support ${unsupported}`)
  }
  const level = fields.compatibility ?? fields.compatibilityLevel ?? undefined
  const policy = fields.compatibilityPolicy ?? undefined
  const normalize = fields.normalize ?? undefined
  if (normalize !== undefined && typeof normalize !== 'boolean') {
    throw new RegistryError('badRequest', `normalize must be a boolean, got ${shown(normalize)}`)
  }
  const isEmpty = policy === undefined && normalize === undefined
  return {
    ...((level !== undefined || isEmpty) && {
      compatibilityLevel: oneOf(levels, level, 'invalidLevel', 'compatibility level'),
    }),
    ...(policy !== undefined && {
      compatibilityPolicy: oneOf(policies, policy, 'invalidLevel', 'compatibilityPolicy'),
    }),
    ...(normalize !== undefined && { normalize }),
  }
}

export function modeOf({ mode }: Fields): Mode {
  return oneOf(modes, mode, 'invalidMode', 'mode')
}

function oneOf<T extends string>(
  choices: readonly T[],
  value: unknown,
  reason: RegistryError['reason'],
  what: string,
): T {
  const found = choices.find(each => typeof value === 'string' && each === value.toUpperCase())
  if (found !== undefined) return found
  const valid = choices.join(', ')
  throw new RegistryError(reason, `Invalid ${what} ${shown(value)}. Valid values are ${valid}`)
}

function shown(value: unknown): string {
  if (value === undefined || value === null) return '(none)'
  return typeof value === 'object' ? '(an object or list)' : excerpt(String(value))
}
