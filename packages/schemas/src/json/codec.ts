// Writes JSON after validating it, and reads it. Reading does not validate: a schema's patterns
// would then run on other people's data.

import { type OutputUnit, type Schema, Validator } from '@cfworker/json-schema'
import { type Codec, InvalidData, type TextCodec } from '../format.ts'
import { hasRoundedNumber, jsonText, parseJson, syntaxProblem } from '../json-text.ts'
import { limits, maxValues } from '../limits.ts'
import { checkedJson, shownJson } from '../typed-json.ts'
import { entriesOf, isBytes, isDate, Position, shortened } from '../values.ts'
import { exampleOf } from './example.ts'
import type { Node } from './node.ts'

/** The formats that are checked. Any other is an annotation. */
const formats = new Set([
  'date',
  'date-time',
  'duration',
  'email',
  'hostname',
  'ipv4',
  'ipv6',
  'time',
  'uri',
  'uuid',
])

export function jsonCodec(nodes: readonly [Node, ...Node[]]): Codec {
  let check: ((text: string) => void) | undefined
  return {
    encode(value) {
      const text = stringified(value, new Position('encode'))
      check ??= validator(nodes)
      check(text)
      return Buffer.from(text)
    },
    decode(payload) {
      const [value, text] = parsed(payload)
      if (!hasRoundedNumber(text)) return value
      throw new InvalidData(
        'Cannot decode the value: a number has more digits than a double holds.',
      )
    },
  }
}

function parsed(payload: Uint8Array): [value: unknown, text: string] {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(payload)
    return [parseJson(text, limits.valueDepth), text]
  } catch (error) {
    throw new InvalidData(`Cannot decode the value as JSON: ${syntaxProblem(error)}.`)
  }
}

/** Keeps the text as it is, with the spelling of its numbers, unless it has several lines. */
export function jsonTextCodec(nodes: readonly [Node, ...Node[]]): TextCodec {
  const oneLine = (text: string): string =>
    /[\t\r\n]/.test(text) ? text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, '$1') : text
  let check: ((text: string) => void) | undefined
  return {
    encode(json) {
      checkedJson(json)
      check ??= validator(nodes)
      check(json)
      return Buffer.from(oneLine(json.trim()))
    },
    decode(payload, maxLength) {
      if (payload.length > maxLength) throw new InvalidData(`it has more than ${maxLength} bytes`)
      return oneLine(parsed(payload)[1].trim())
    },
    example: () => shownJson(exampleOf(nodes[0]), limits.schemaLength),
    messageNames: [],
  }
}

/** Like `JSON.stringify`, but writes a `bigint`, and refuses what that would silently change. */
function stringified(given: unknown, at: Position): string {
  const isInvalidDate = isDate(given) && Number.isNaN(given.getTime())
  if (isBytes(given) || isInvalidDate) throw at.expected('a JSON value', given)
  const { toJSON } = Object(given) as { toJSON?: unknown }
  const value: unknown =
    typeof toJSON === 'function' && typeof given === 'object' ? toJSON.call(given) : given
  const member = (step: string | number, each: unknown): string => {
    at.enter(step)
    const text = stringified(each, at)
    at.leave()
    return text
  }
  if (Array.isArray(value)) return `[${Array.from(value, (each, i) => member(i, each)).join(',')}]`
  const members = entriesOf(value)?.map(
    ([key, each]) => `${JSON.stringify(String(key))}:${member(String(key), each)}`,
  )
  if (members !== undefined) return `{${members.join(',')}}`
  const isScalar =
    value === null ||
    Number.isFinite(value) ||
    ['string', 'boolean', 'bigint'].includes(typeof value)
  if (!isScalar) throw at.expected('a JSON value', value)
  // A reader gets a bigint, which must be equal. The shortest digits of a large number are not.
  const isLarge = Number.isInteger(value) && Math.abs(value as number) < 1e21
  return jsonText(isLarge ? BigInt(value as number) : value)
}

function validator(nodes: readonly [Node, ...Node[]]): (text: string) => void {
  const schemas = new Map(nodes.map(node => [node, {} as Record<string, unknown>]))
  const indexes = new Map(nodes.map((node, index) => [node, index]))
  let refsLeft = Number.POSITIVE_INFINITY
  for (const [{ one }, schema] of schemas) {
    if (one.$ref === undefined) continue
    const pointer = `#/$defs/${indexes.get(one.$ref)}`
    // Only `$ref`s can make the work grow faster than the schema and the value. The library's
    // `maxEvaluations` counts all schemas, and cannot depend on the value.
    const get = (): string => {
      if (--refsLeft < 0) throw new RangeError('its schema has too many $refs to follow')
      return pointer
    }
    Object.defineProperty(schema, '$ref', { get })
  }
  // The library indexes each schema by its whole path, so it gets them side by side and empty.
  const $defs = Object.fromEntries([...schemas.values()].entries())
  const checker = new Validator({ $id: 'klamm:/', $defs } as Schema, { formats: { hostname } })
  for (const [node, schema] of schemas) fill(schema, node, each => schemas.get(each))
  return text => {
    refsLeft = maxValues(text.length)
    let errors: OutputUnit[]
    try {
      errors = checker.validateAt(JSON.parse(text), $defs[0] as Schema).errors
    } catch (error) {
      // A cycle of `$ref`s overflows the stack, and a pattern may be malformed.
      throw new InvalidData(
        `Cannot validate the value: ${shortened((error as Error).message, 200)}.`,
      )
    }
    if (errors.length > 0) throw refusal(errors, $defs)
  }
}

function fill(
  schema: Record<string, unknown>,
  node: Node,
  schemaOf: (node: Node) => unknown,
): void {
  const { format, pattern, enum: values, ...rest } = node.assertions
  Object.assign(schema, rest)
  if (format !== undefined && formats.has(format)) schema.format = format
  if (pattern !== undefined) schema.pattern = strictPattern(pattern)
  if (values !== undefined) schema.enum = JSON.parse(jsonText(values))
  for (const [keyword, each] of Object.entries(node.one))
    if (keyword !== '$ref') schema[keyword] = schemaOf(each)
  for (const [keyword, list] of Object.entries(node.lists)) schema[keyword] = list.map(schemaOf)
  for (const [keyword, map] of Object.entries(node.maps)) {
    const keyOf = keyword === 'patternProperties' ? strictPattern : String
    schema[keyword] = Object.fromEntries(
      [...map].map(([key, each]) => [keyOf(key), schemaOf(each)]),
    )
  }
}

/** By RFC 1123. The library's check would refuse `db--primary`, by the rules of IDNA. */
function hostname(text: string): boolean {
  const name = text.replace(/\.$/, '')
  return (
    name.length <= 253 && name.split('.').every(label => /^(?!-)[a-z\d-]{1,63}(?<!-)$/i.test(label))
  )
}

/** Java allows a backslash before any punctuation, as in `\-`; the `u` flag does not. */
function strictPattern(pattern: string): string {
  return pattern.replace(/\\(.)/gs, (whole, character: string) =>
    /[ !"#%&',:;<=>@_`~-]/.test(character) ? `\\x${character.charCodeAt(0).toString(16)}` : whole,
  )
}

/** The deepest error is the cause; the others only say that a part had errors. */
function refusal(errors: readonly OutputUnit[], $defs: object): InvalidData {
  const depth = ({ instanceLocation, keyword }: OutputUnit): number =>
    instanceLocation.split('/').length +
    (/^(?:\$ref|allOf|anyOf|oneOf|if)$/.test(keyword) ? 0 : 0.5)
  const cause = errors.reduce((deepest, each) => (depth(each) > depth(deepest) ? each : deepest))
  const at = new Position('encode')
  for (const key of keysIn(cause.instanceLocation)) at.enter(/^\d+$/.test(key) ? Number(key) : key)
  const path = cause.keyword === 'enum' ? keysIn(cause.absoluteKeywordLocation ?? '') : []
  const values = path.reduce((parent: unknown, key) => Object(parent)[key], { $defs })
  if (Array.isArray(values))
    return at.error(shortened(`it does not match any of ${JSON.stringify(values)}`, 300))
  const isForbidden = cause.keyword === 'type' && cause.error.endsWith('Expected "".')
  const text = shortened(
    cause.error.replace(/^(?:Instance|-?\d\S*(?= is ))/, 'it').replace(/\.$/, ''),
    300,
  )
  return at.error(
    isForbidden ? 'the schema does not allow it' : text.replace(/^it type/, 'the type'),
  )
}

/** The keys of the JSON pointer in a URI's fragment. */
function keysIn(uri: string): string[] {
  // Half a surrogate pair cannot be decoded.
  const pointer = uri.slice(uri.indexOf('#')).replace(/%ED%[AB].%../gi, '\ufffd')
  return pointer
    .split('/')
    .slice(1)
    .map(step => decodeURIComponent(step).replaceAll('~1', '/').replaceAll('~0', '~'))
}
