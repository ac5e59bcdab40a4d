// Merges the sources of a broker's settings key by key, and expands the short forms of `id`,
// `voters`, `join`, `data`, `backup` and `schemaRegistry`. `validated` checks the result.

import { hostname } from 'node:os'
import { ConfigError } from '@klamm/base/env'
import { excerpt } from '@klamm/broker/config'
import type { z } from 'zod'
import { withBackupUrl } from '../config/backup-option.ts'
import { marksFor } from '../config/platform-marks.ts'
import { validationError } from '../config/yaml/validation-error.ts'
import { type BrokerEnvironment, variableOf } from './broker-environment.ts'
import { brokerFileSchema } from './broker-schema.ts'

/** The sources of a broker's settings. Later properties override earlier ones. */
export interface BrokerSources {
  readonly file?: object
  readonly environment?: BrokerEnvironment
  /** The options of `startBroker`. */
  readonly options?: object
}

type Values = Readonly<Record<string, unknown>>

/** Throws ConfigError. */
export function combineSources(sources: BrokerSources): Values {
  const { file = {}, environment, options = {} } = sources
  const layers = [file, environment?.values ?? {}, options].map(withoutAlias).map(withLongForms)
  const values = layers.reduce(merged, {})
  const { id, voters, join, previewJoin } = values
  return {
    ...values,
    join: listOf(join),
    previewJoin: listOf(previewJoin),
    id: id === 'hostname' ? ordinalOf(environment?.hostname ?? hostname()) : id,
    voters: typeof voters === 'string' ? votersOf(voters, labelOf(['voters'], sources)) : voters,
  }
}

/**
 * The settings with which this process starts. A preview inherits production's variables, and
 * nothing shows whose cluster they name, so it joins only `previewJoin`. Throws ConfigError.
 */
export function startValues(sources: BrokerSources): Values {
  const values = combineSources(sources)
  const { preview } = marksFor(Object(values.backup), sources.environment?.marks) ?? {}
  if (preview === undefined) return values
  if (values.previewJoin !== undefined) return { ...values, join: values.previewJoin }
  if (values.join === undefined && Object.keys(Object(values.voters)).length <= 1) return values
  const name = values.join === undefined ? 'voters' : 'join'
  throw new ConfigError(
    `this preview (${preview}) may have inherited production's ${name}, and would then run its ` +
      'jobs. Set previewJoin (KLAMM_BROKER_PREVIEW_JOIN) to a cluster for previews, or omit ' +
      `${name} to run a broker of its own`,
  )
}

function listOf(value: unknown): unknown {
  return typeof value === 'string' ? value.split(/[,\s]+/).filter(each => each !== '') : value
}

/** Parses values that were merged from `sources`, or throws a `ConfigError`. */
export function validated<T>(schema: z.ZodType<T>, values: Values, sources: BrokerSources): T {
  // Zod's JIT compilation does not pay off for a single parse.
  const parsed = schema.safeParse(values, { jitless: true })
  if (parsed.success) return parsed.data
  const label = (path: readonly PropertyKey[]) => labelOf(path, sources)
  throw validationError(parsed.error.issues, values, brokerFileSchema(), label)
}

/**
 * Returns the environment variable to mention in an error message about a setting: the variable
 * that set it or, if the setting is missing and there is no config file, the variable that could
 * set it. Returns undefined otherwise.
 */
function labelOf(path: readonly PropertyKey[], sources: BrokerSources): string | undefined {
  const { file, environment, options } = sources
  if (environment === undefined || valueAt(options, path) !== undefined) return undefined
  const keys = path.map(String)
  const isFromFile = file !== undefined && valueAt(environment.values, path) === undefined
  if (isFromFile || keys.length === 0) return undefined
  // A single variable holds the whole list of voters, users or addresses.
  const [first = ''] = keys
  return variableOf(['voters', 'users', 'join', 'previewJoin'].includes(first) ? [first] : keys)
}

function valueAt(values: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>((part, key) => Object(part)[key], values)
}

function withLongForms(layer: Values): Values {
  const { schemaRegistry: given } = layer
  const schemaRegistry = typeof given === 'boolean' ? { enabled: given } : given
  return { ...layer, backup: withBackupUrl(layer.backup), schemaRegistry }
}

function withoutAlias(layer: object): Values {
  const { data, ...others } = layer as Values
  if (data === undefined) return others
  if (others.dataDirectory !== undefined)
    throw new ConfigError('data and dataDirectory are the same setting and must not both be set')
  return { ...others, dataDirectory: data }
}

/**
 * Merges the settings in `above` over those in `below`, recursively. An undefined value counts as
 * not set. `voters` is replaced as a whole, like a list.
 */
function merged(below: Values, above: Values): Values {
  const entries = Object.entries(above).flatMap(([key, value]): [string, unknown][] => {
    if (value === undefined) return []
    if (key === 'voters' || !isMapping(value)) return [[key, value]]
    const other = Object.hasOwn(below, key) ? below[key] : undefined
    return [[key, merged(isMapping(other) ? other : {}, value)]]
  })
  return { ...below, ...Object.fromEntries(entries) }
}

/**
 * Whether `value` is a plain object. Checks the `toString` tag, which also works for objects from
 * another VM context, such as under Jest.
 */
function isMapping(value: unknown): value is Values {
  return Object.prototype.toString.call(value) === '[object Object]'
}

/** The number at the end of the host name's first DNS label: a StatefulSet pod's ordinal. */
function ordinalOf(name: string): number {
  const digits = /^[^.]*?(\d+)(?:\.|$)/.exec(name)?.[1]
  if (digits !== undefined) return Number(digits)
  throw new ConfigError(
    "with 'id: hostname', the host name must end in a number, such as orders-2, " +
      `got '${excerpt(name)}'`,
  )
}

/** Parses a list of voters in the format of Kafka's `controller.quorum.voters`. */
function votersOf(text: string, variable: string | undefined): Values {
  const name = variable === undefined ? 'voters' : `voters (${variable})`
  const voters = new Map<number, string>()
  for (const entry of text.split(/[,\s]+/).filter(each => each !== '')) {
    const [, id, address = ''] = /^(\d+)[@=](.+)$/.exec(entry) ?? []
    if (id === undefined) {
      throw new ConfigError(
        `${name} must have entries of the form id@host:port, such as 0@orders-0:9192, got '${excerpt(entry)}'`,
      )
    }
    if (voters.has(Number(id))) throw new ConfigError(`${name} lists broker ${id} more than once`)
    voters.set(Number(id), address)
  }
  return Object.fromEntries(voters)
}
