// The checks that the options of all clients are made of. Each throws ERR_INVALID_ARGUMENT with the
// option's name, its rule and the value received, so none of them is for a secret.

import type { TlsConnectOptions } from '@klamm/base/node'
import { type Call, type Listed, optionNamesOf, unknownOptionOf } from '@klamm/base/options'
import { invalid, type KafkaError } from './errors.ts'

/** The boolean options. The string 'false', as from an environment variable, would mean true. */
const flags: ReadonlySet<string> = new Set(
  `abortHandlers allowAutoTopicCreation allowKeylessReordering allowQueueTopics attempted autoAccept
  autoCommit deleted dryRun eachBatchAutoResolve failFast idempotent ifNotExists includeAutopilot
  includeDocumentation includeFenced includeInternal includeSynonyms permanent renewLocks
  requireStable validateOnly waitForLeaders`.split(/\s+/),
)

function nonBooleanOf(call: Call, options: unknown): string | undefined {
  if (typeof options !== 'object' || options === null) return undefined
  for (const name in options) {
    const value: unknown = flags.has(name) ? Reflect.get(options, name) : undefined
    if (value === undefined || typeof value === 'boolean') continue
    // An instance of a class may have such a field for its own use.
    if (!optionNamesOf(call).includes(name)) continue
    return `${name} must be true or false, got ${formatValue(value)}`
  }
  return undefined
}

/** Throws for an option that `call` does not have, and for a boolean one of another type. */
export function checkOptions<C extends Call, Options extends object>(
  call: C,
  options: Listed<C, Options> | undefined,
  last?: object,
): void {
  const problem = unknownOptionOf(call, options, last) ?? nonBooleanOf(call, options)
  if (problem !== undefined) throw invalid(problem)
}

/** Node ignores an unknown name. It reads no files, which other clients do for `caFile`. */
export function checkSsl(ssl: boolean | TlsConnectOptions | undefined): void {
  if (typeof ssl !== 'object') return
  for (const [name, value] of Object.entries(ssl ?? {})) {
    if (value === undefined || !/.(?:file|path|location)$/i.test(name)) continue
    throw invalid(`${name} is not an option of ssl; pass the file's contents as ca, cert or key`)
  }
  const problem = unknownOptionOf('ssl', ssl)
  if (problem !== undefined) throw invalid(problem)
}

/** `checkOptions` for a method that returns a promise, but is not `async`. */
export function refusal(call: Call, first: unknown, last?: unknown): Promise<never> | undefined {
  const problem = unknownOptionOf(call, first, last) ?? nonBooleanOf(call, first)
  return problem === undefined ? undefined : Promise.reject(invalid(problem))
}

export function mustBe(name: string, rule: string, value: unknown): KafkaError {
  return invalid(`${name} must be ${rule}, got ${formatValue(value)}`)
}

export function checkInteger(name: string, value: unknown, min: number, max: number): void {
  if (Number.isInteger(value) && (value as number) >= min && (value as number) <= max) return
  throw mustBe(name, `an integer from ${min} to ${max}`, value)
}

/** For a value that is sent in one of Kafka's 32-bit fields. */
export function positiveInt32(name: string, value: number): number {
  if (Number.isInteger(value) && value > 0 && value < 2 ** 31) return value
  throw mustBe(name, 'an integer between 1 and 2^31 - 1', value)
}

export function integerAtLeast(name: string, value: number, least: number): number {
  if (Number.isSafeInteger(value) && value >= least) return value
  throw mustBe(name, `an integer of at least ${least}`, value)
}

export function checkNonNegativeInteger(name: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw mustBe(name, 'a non-negative integer', value)
}

export function checkNumber(name: string, value: unknown, max: number, unit = ''): void {
  if (typeof value === 'number' && value >= 0 && value <= max) return
  throw mustBe(name, `a number${unit} from 0 to ${max}`, value)
}

/** Returns `otherwise` for undefined. */
export function positiveMs(name: string, value: number | undefined, otherwise: number): number {
  if (value === undefined) return otherwise
  if (typeof value === 'number' && value > 0 && value <= Number.MAX_SAFE_INTEGER) return value
  throw mustBe(name, 'a positive number of ms', value)
}

export function checkNonEmpty(name: string, value: unknown): void {
  if (typeof value !== 'string' || value === '') throw mustBe(name, 'a non-empty string', value)
}

/** Accepts undefined. */
export function checkOneOf(name: string, value: unknown, allowed: readonly unknown[]): void {
  if (value === undefined || allowed.includes(value)) return
  throw mustBe(name, allowed.map(formatValue).join(' or '), value)
}

/** Formats a value for use in an error message. */
export function formatValue(value: unknown): string {
  if (typeof value === 'string') return `'${value.length > 60 ? `${value.slice(0, 60)}…` : value}'`
  if (typeof value === 'function') return 'a function'
  const hasText = value instanceof Date || value instanceof RegExp
  if (typeof value !== 'object' || value === null || hasText) return String(value)
  try {
    return JSON.stringify(value).slice(0, 200)
  } catch {
    return 'an object'
  }
}

/** For an argument that holds a payload, or that a payload is often passed as by mistake. */
export function formatKind(value: unknown): string {
  if (value === null || value === undefined) return `${value}`
  if (typeof value !== 'object') return `a ${typeof value}`
  return Array.isArray(value) ? 'an array' : 'an object'
}
