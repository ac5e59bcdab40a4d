// Builds the error message for settings that do not match their schema. The message names the key,
// the rule that was violated and the value.

import { ConfigError } from '@klamm/base/env'
import type { z } from 'zod'
import { unknownName } from '../config-names.ts'
import { type JsonSchema, memberSchema } from './schema-types.ts'

/** A file of the wrong kind has a problem on every line, so only the first few are reported. */
const maxProblems = 5

/** The maximum number of characters of a key or value that a message quotes. */
const maxQuoted = 80

const typeNames: Readonly<Record<string, string>> = {
  object: 'a map of keys and values',
  record: 'a map of keys and values',
  array: 'a list',
  string: 'a string',
  number: 'a number',
  int: 'an integer',
  boolean: 'true or false',
}

/** Settings whose values may be, or contain, a secret. */
const secretKeys = new Set<PropertyKey>([
  'users',
  'backup',
  'config',
  'metricsToken',
  'secret',
  'previousSecret',
  'keystorePassword',
  'keyPassword',
  'truststorePassword',
])

/** Maps whose secret may be given in their place by mistake. Their other members are shown. */
const secretHolders = new Set(['peers', 'peers.tls'])

/**
 * Matches text such as `password=hunter2`. If the user mistypes the `: ` after a YAML key, the
 * secret can become part of a key or of another value. An error message must not print it.
 */
const secretAssignment = /((?:password|secret|token|jaas\.config|\.key) ?[:=]).+/is

/**
 * Returns a ConfigError with a one-line message. `input` is the value that was validated against
 * `schema`. `sourceOf` returns where the setting at a given path was set, such as an environment
 * variable.
 */
export function validationError(
  issues: readonly z.core.$ZodIssue[],
  input: unknown,
  schema: JsonSchema,
  sourceOf: (path: readonly PropertyKey[]) => string | undefined = () => undefined,
): ConfigError {
  const problems = issues.flatMap((issue): (() => string)[] => {
    if (issue.code !== 'unrecognized_keys')
      return [() => invalidValue(issue, input, sourceOf(issue.path))]
    return issue.keys.map(key => () => unknownKey(key, issue.path, schema))
  })
  const shown = problems.slice(0, maxProblems).map(describe => describe())
  const more = problems.length - shown.length
  return new ConfigError([...shown, ...(more > 0 ? [`and ${more} more problems`] : [])].join('; '))
}

function unknownKey(key: string, path: readonly PropertyKey[], schema: JsonSchema): string {
  const { properties = {} } = path.reduce(memberSchema, schema)
  const problem = unknownName(shortened(key), Object.keys(properties))
  return path.length === 0 ? problem : `${pathText(path)}: ${problem}`
}

function invalidValue(issue: z.core.$ZodIssue, input: unknown, source: string | undefined): string {
  const at = pathText(issue.path) + (source === undefined ? '' : ` (${source})`)
  const value = issue.path.reduce<unknown>((part, key) => Object(part)[key], input)
  if (value === undefined) return `${at} is required`
  if (value === null) return `${at} has no value`
  const isSecret =
    issue.path.some(key => secretKeys.has(key)) || secretHolders.has(pathText(issue.path))
  const isShown = typeof value !== 'object' && !isSecret
  const got = isShown && issue.code !== 'invalid_key' ? `, got '${shortened(`${value}`)}'` : ''
  return `${at} ${ruleOf(issue)}${got}`
}

/**
 * Describes the rule that was violated. A message that begins with "must" is a custom message from
 * the schema, and is used unchanged.
 */
function ruleOf(issue: z.core.$ZodIssue): string {
  if (issue.message.startsWith('must')) return issue.message
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${typeNames[issue.expected] ?? issue.expected}`
    case 'invalid_value':
      return `must be one of ${issue.values.map(String).join(', ')}`
    case 'too_small':
      if (issue.origin === 'string') return `must have a length of at least ${issue.minimum}`
      if (issue.origin === 'array') return 'must not be empty'
      return `must be ${issue.inclusive ? 'at least' : 'greater than'} ${issue.minimum}`
    case 'too_big':
      return `must be at most ${issue.maximum}`
    case 'invalid_key':
      return `is not a valid key: it ${issue.issues.map(ruleOf).join(' and ')}`
    default:
      return `is invalid (${issue.message})`
  }
}

function pathText(path: readonly PropertyKey[]): string {
  return path.length === 0 ? 'the configuration' : path.map(key => shortened(String(key))).join('.')
}

function shortened(text: string): string {
  const line = text.replace(secretAssignment, '$1…').replaceAll('\n', '\\n')
  return line.length > maxQuoted ? `${line.slice(0, maxQuoted)}…` : line
}
