// The definition of a config: its type, default, valid values and update mode. The config tables in
// this folder consist of such definitions.

export type ConfigType =
  'boolean' | 'string' | 'int' | 'short' | 'long' | 'double' | 'list' | 'class' | 'password'

/**
 * How a broker config can be set at run time. A config without a mode can only be set at start.
 * - `clusterWide`: for one broker or as the cluster default; a new value applies immediately.
 * - `clusterOnly`: like `clusterWide`, but only as the cluster default, because all brokers must
 *   use the same value.
 * - `storedOnly`: dynamic in Kafka. Klamm stores and describes the value, but it has no effect.
 * - `unchangedOnly`: dynamic in Kafka, but Klamm's listeners read it at start. A value is stored
 *   only if it would not change any running listener.
 */
export type UpdateMode = 'clusterWide' | 'clusterOnly' | 'storedOnly' | 'unchangedOnly'

/**
 * Marks a config as unsupported in Klamm, so that an attempt to set it fails. `allowed` and
 * `onlyIf` can exempt some values, which Klamm then accepts and ignores.
 */
export interface Rejection {
  /** Text for the error message: why Klamm does not support the config, and what to use instead. */
  readonly instead: string
  /**
   * Values that Klamm accepts although the config is unsupported, because they describe what Klamm
   * does anyway. The comparison ignores case.
   */
  readonly allowed?: readonly string[]
  /** If set, Klamm rejects a value only if it matches this pattern, and accepts all others. */
  readonly onlyIf?: RegExp
}

/**
 * A config takes effect unless it is marked `ignored` or `rejected`. scripts/configs.test.ts checks
 * that these two flags are set correctly.
 */
export interface ConfigDefinition {
  readonly type: ConfigType
  /** The default value as a client would write it. If absent, the default is null. */
  readonly default?: string
  /** The smallest valid value. */
  readonly min?: number
  /** The largest valid value. */
  readonly max?: number
  /** A special value that is valid although it is outside [min, max]. */
  readonly alsoAllowed?: number
  /** The valid values; for a list, the valid elements. */
  readonly oneOf?: readonly string[]
  readonly ignoreCase?: boolean
  /** If true, the list or string must not be empty. */
  readonly nonEmpty?: boolean
  /** If true, the value must be `*` or a list of `partition:broker` pairs. */
  readonly throttledReplicas?: boolean
  /** For a list: returns an error message for an invalid element, else undefined. */
  readonly problemWithElement?: (element: string) => string | undefined
  /** For a string: returns an error message for an invalid value, else undefined. */
  readonly problemWithText?: (text: string) => string | undefined
  /**
   * Set if the config names a topic that the brokers will write records to, such as a dead letter
   * topic. An empty value means no topic.
   */
  readonly isWrittenTopic?: true
  /** Described as read-only, so that MirrorMaker does not copy it to a cluster that rejects it. */
  readonly isMark?: true
  /** The config is accepted and DescribeConfigs reports it, but it has no effect. */
  readonly ignored?: true
  /** DescribeConfigs omits the config unless it is set. */
  readonly internal?: true
  readonly rejected?: Rejection
  /** The config cannot be set, but DescribeConfigs reports the value that Klamm actually uses. */
  readonly derived?: true
  /**
   * For broker configs: how the config can be changed at run time. If absent, it can be set only at
   * startup.
   */
  readonly update?: UpdateMode
  /**
   * Applies only if `update` is 'clusterOnly'. If set, a user may still give this config a value
   * for a single broker, as in Kafka. Klamm stores that value but does not use it.
   */
  readonly storedPerBroker?: true
  /** For topic configs: the broker configs that provide the default. */
  readonly synonyms?: readonly string[]
  readonly doc?: string
}

export interface ConfigTable {
  readonly [name: string]: ConfigDefinition
}

/**
 * Merges tables into a Map. Unlike a plain object, a Map has no inherited keys such as
 * `constructor`, so it is safe to look up names that a client supplied.
 */
export function definitionsOf(...tables: readonly ConfigTable[]): Map<string, ConfigDefinition> {
  const definitions = new Map<string, ConfigDefinition>()
  for (const table of tables) {
    for (const [name, definition] of Object.entries(table)) definitions.set(name, definition)
  }
  return definitions
}

export function isInEffect({ ignored, rejected }: ConfigDefinition): boolean {
  return ignored === undefined && rejected === undefined
}

/** The error message if Klamm rejects this config with this value. It never contains the value. */
export function rejectionOf(
  name: string,
  { rejected }: ConfigDefinition,
  value: string,
): string | undefined {
  if (rejected === undefined) return undefined
  const { instead, allowed = [], onlyIf } = rejected
  const text = value.trim()
  if (allowed.some(each => each.toLowerCase() === text.toLowerCase())) return undefined
  return onlyIf?.test(text) === false ? undefined : `${name} is not supported: ${instead}`
}

/** Whether the value is a secret that must not appear in messages. */
export function isSecret(definition: ConfigDefinition): boolean {
  return definition.type === 'password'
}

/** Shortens user input for quoting in an error message. */
export function excerpt(text: string): string {
  return text.length > maxExcerptLength ? `${text.slice(0, maxExcerptLength)}...` : text
}

const maxExcerptLength = 200

const bounds = {
  short: [-(2n ** 15n), 2n ** 15n - 1n],
  int: [-(2n ** 31n), 2n ** 31n - 1n],
  long: [-(2n ** 63n), 2n ** 63n - 1n],
} as const

/** Returns an error message for the client if `value` is invalid, else undefined. */
export function problemWith(definition: ConfigDefinition, value: string): string | undefined {
  switch (definition.type) {
    case 'boolean':
      return /^(true|false)$/i.test(value.trim()) ? undefined : 'must be true or false'
    case 'short':
    case 'int':
    case 'long':
      return problemWithInteger(definition, definition.type, value.trim())
    case 'double':
      return problemWithDouble(definition, value.trim())
    case 'list':
      return problemWithList(definition, listOf(value))
    default:
      return problemWithText(definition, value.trim())
  }
}

/** Splits a comma-separated list and trims each element. A blank value gives an empty list. */
export function listOf(value: string): string[] {
  const text = value.trim()
  return text === '' ? [] : text.split(',').map(element => element.trim())
}

function problemWithInteger(
  definition: ConfigDefinition,
  type: keyof typeof bounds,
  text: string,
): string | undefined {
  if (!/^[+-]?\d{1,30}$/.test(text)) return `must be an integer (${type})`
  const value = BigInt(text.startsWith('+') ? text.slice(1) : text)
  const [lowest, highest] = bounds[type]
  if (value < lowest || value > highest) return `must be an integer (${type})`
  return problemWithRange(definition, Number(value))
}

function problemWithDouble(definition: ConfigDefinition, text: string): string | undefined {
  const isNumber = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text)
  return isNumber ? problemWithRange(definition, Number(text)) : 'must be a number'
}

function problemWithRange(definition: ConfigDefinition, value: number): string | undefined {
  const { min, max, alsoAllowed } = definition
  if (value === alsoAllowed) return undefined
  if (min !== undefined && value < min) return `must be at least ${min}`
  if (max !== undefined && value > max) return `must be at most ${max}`
  return undefined
}

function problemWithList(
  definition: ConfigDefinition,
  elements: readonly string[],
): string | undefined {
  if (elements.includes('')) return 'must not have an empty element'
  if (definition.nonEmpty === true && elements.length === 0) return 'must not be empty'
  if (definition.throttledReplicas === true) return problemWithThrottled(elements)
  const { oneOf, problemWithElement } = definition
  if (problemWithElement !== undefined) {
    return elements.map(problemWithElement).find(problem => problem !== undefined)
  }
  if (oneOf === undefined) return undefined
  if (new Set(elements).size < elements.length) return 'must not have duplicate elements'
  const isKnown = elements.every(element => oneOf.includes(element))
  return isKnown ? undefined : `each element must be one of ${oneOf.join(', ')}`
}

function problemWithThrottled(elements: readonly string[]): string | undefined {
  if (elements.length === 1 && elements[0] === '*') return undefined
  const isValid = elements.every(element => /^\d+:\d+$/.test(element))
  return isValid ? undefined : 'must be * or a list of partition:broker pairs, such as 0:1,1:2'
}

function problemWithText(definition: ConfigDefinition, text: string): string | undefined {
  const { oneOf, ignoreCase = false, nonEmpty = false } = definition
  if (nonEmpty && text === '') return 'must not be empty'
  if (oneOf === undefined) return definition.problemWithText?.(text)
  const isKnown = oneOf.some(known =>
    ignoreCase ? known.toLowerCase() === text.toLowerCase() : known === text,
  )
  return isKnown ? undefined : `must be one of ${oneOf.map(known => known || "''").join(', ')}`
}
