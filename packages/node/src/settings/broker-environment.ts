// Reads a broker's settings from environment variables. For example,
// KLAMM_BROKER_PEERS_PREVIOUS_SECRET sets `peers.previousSecret`, and
// KLAMM_BROKER_CONFIG_LOG_RETENTION_HOURS sets the Kafka config `log.retention.hours`. A variable
// with the suffix _FILE holds the path of a file that contains the value.

import { isIP } from 'node:net'
import { variableWarning } from '@klamm/base'
import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { excerpt, staticConfigNames, withoutListenerPrefix } from '@klamm/broker/config'
import { checkedConfig, unknownName } from '../config/config-names.ts'
import { markVariables, type PlatformMarks, platformMarks } from '../config/platform-marks.ts'
import { parseYamlDocument } from '../config/yaml/document.ts'
import { type JsonSchema, memberSchema, typedText } from '../config/yaml/schema-types.ts'
import { valuesOf } from '../config/yaml/values.ts'
import { brokerFileSchema } from './broker-schema.ts'

export type Variables = Readonly<Record<string, string | undefined>>

export interface BrokerEnvironment {
  /**
   * The settings from the environment, structured like the broker config file and not yet
   * validated.
   */
  readonly values: object
  /** `HOSTNAME`, which is the pod's name in Kubernetes. */
  readonly hostname: string | undefined
  /** Set for a preview or a one-off process. */
  readonly marks?: PlatformMarks | undefined
}

const prefix = 'KLAMM_BROKER_'
const configPrefix = `${prefix}CONFIG_`

/** Matches the variables that Kubernetes injects for a Service named `klamm-broker...`. */
const serviceLink = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)$/

interface Setting {
  readonly path: readonly string[]
  readonly schema: JsonSchema
}

export function variableOf(path: readonly string[]): string {
  const words = path.map(key => key.replaceAll(/[A-Z]/g, '_$&').replaceAll('.', '_'))
  return prefix + words.join('_').toUpperCase()
}

/**
 * Empty variables count as not set. Throws ConfigError that names the variable. `warn` is called
 * first, because a value in quotes is often the cause of that error.
 */
export function readEnvironment(
  variables: Variables,
  warn: (warning: string) => void = () => {},
): BrokerEnvironment {
  checkEncoding(variables)
  const checked = (name: string, text: string): string => {
    const warning = variableWarning(excerpt(name), text)
    if (warning !== undefined) warn(warning)
    return text
  }
  const own = Object.entries(variables).flatMap(([name, text = '']) => {
    return text !== '' && isBrokerVariable(name, text) ? [{ name, text: checked(name, text) }] : []
  })
  const settings = new Map(own.length === 0 ? [] : settingsIn(brokerFileSchema(), []))
  const values: Record<string, unknown> = {}
  for (const { name, text } of own) {
    try {
      const direct = settingOf(name, settings)
      const plainName = name.replace(/_FILE$/, '')
      const setting =
        direct ?? settingOf(plainName, settings) ?? throwUnknownVariable(plainName, settings)
      if (direct === undefined && own.some(other => other.name === plainName))
        throw new ConfigError(`${plainName} is also set; set only one of the two variables`)
      const value = direct === undefined ? checked(name, contentOf(text, setting)) : text
      setAt(values, setting.path, parsed(value, setting))
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      throw new ConfigError(`${excerpt(name)}: ${error.message}`, { cause: error })
    }
  }
  // Ignore HOSTNAME if it is an IP address. The setting `id: hostname` takes the broker id from a
  // number in the host name. Some container images, such as Next.js's, set HOSTNAME=0.0.0.0, which
  // would give every broker the id 0.
  const { HOSTNAME: name = '' } = variables
  const hostname = name === '' || isIP(name) !== 0 ? undefined : name
  const marks = platformMarks(variables)
  return { values, hostname, ...((marks.preview ?? marks.oneOff) && { marks }) }
}

/**
 * `node --env-file` takes a byte order mark for a part of the first name. Of a file in UTF-16, only
 * the mark and one letter remain.
 */
function checkEncoding(variables: Variables): void {
  const remedy = 'save the file as UTF-8 without a byte order mark (BOM)'
  for (const name of Object.keys(variables)) {
    if (/^\uFFFD{2}.?$/.test(name))
      throw new ConfigError(`an environment file in UTF-16 has set no variable: ${remedy}`)
    const meant = /^\uFEFF(?:.*\s)?(\w+)$/s.exec(name)?.[1]
    if (meant === undefined || variables[meant] !== undefined) continue
    if (!/^(KLAMM_|AWS_|NODE_ENV$)/.test(meant) && !markVariables.includes(meant)) continue
    throw new ConfigError(
      `${excerpt(meant)} is not set, because its environment file begins with a byte order mark: ${remedy}`,
    )
  }
}

/** The `klamm` command reads these. */
const commandVariable =
  /^KLAMM_(?:PEERS_SECRET(?:_FILE)?|METRICS_TOKEN|SCHEMA_REGISTRY|USERS_FILE)$/

/**
 * Returns a warning for each variable that would be a setting if it had the right prefix. A program
 * may read such a variable itself, and pass its value in `options`.
 */
export function misnamedVariables(variables: Variables, options: object = {}): string[] {
  let settings: ReadonlyMap<string, Setting> | undefined
  return Object.entries(variables).flatMap(([name, text]) => {
    const rest = /^KLAMM?_*(?:BROKERS?_*)?(.+)$/i.exec(name)?.[1]?.toUpperCase()
    if (!text || rest === undefined || name.startsWith(prefix)) return []
    const plain = prefix + rest.replace(/_FILE$/, '')
    if (commandVariable.test(name) || variables[plain] || variables[`${plain}_FILE`]) return []
    settings ??= new Map(settingsIn(brokerFileSchema(), []))
    const setting = settingOf(prefix + rest, settings) ?? settingOf(plain, settings)
    const key = setting?.path[0]
    if (key === undefined || Reflect.get(options, key) !== undefined) return []
    return `the broker ignores ${excerpt(name)}: did you mean ${excerpt(prefix + rest)}?`
  })
}

function isBrokerVariable(name: string, text: string): boolean {
  const isLink = serviceLink.test(name) || (name.endsWith('_PORT') && /^[a-z]+:\/\//.test(text))
  // These are accepted, and have no effect.
  const isIgnored = [`${prefix}DEFAULTS`, `${prefix}BACKUP_HISTORY`].includes(name)
  return name.startsWith(prefix) && !isLink && !isIgnored
}

function settingsIn(schema: JsonSchema, path: readonly string[]): [string, Setting][] {
  if (path[0] === 'config') return []
  if (schema.properties === undefined) return [[variableOf(path), { path, schema }]]
  return Object.keys(schema.properties).flatMap(key =>
    settingsIn(memberSchema(schema, key), [...path, key]),
  )
}

function settingOf(name: string, settings: ReadonlyMap<string, Setting>): Setting | undefined {
  if (name === `${prefix}BACKUP`) return settings.get(`${name}_URL`)
  if (name === `${prefix}SCHEMA_REGISTRY`) return settings.get(`${name}_ENABLED`)
  if (!name.startsWith(configPrefix)) return settings.get(name)
  const config = configOf(name)
  const isKnown = staticConfigNames().includes(withoutListenerPrefix(config))
  return isKnown ? { path: ['config', config], schema: { type: 'string' } } : undefined
}

/**
 * Converts a variable name to a config name. As in Apache Kafka's container image, `_` stands for a
 * dot, `__` for an underscore and `___` for a hyphen.
 */
function configOf(name: string): string {
  const words = name.slice(configPrefix.length).toLowerCase()
  return words.replaceAll(/_{1,3}/g, run => '._-'.charAt(run.length - 1))
}

function throwUnknownVariable(name: string, settings: ReadonlyMap<string, Setting>): never {
  // If the variable was meant to set a broker config, let `checkedConfig` throw. Its error suggests
  // the most similar config name.
  if (name.startsWith(configPrefix)) checkedConfig({ [configOf(name)]: '' })
  const problem = unknownName(name, [...settings.keys()], prefix)
  throw new ConfigError(`${problem} (see docs/reference/broker-file.md)`)
}

/**
 * Trims the file's text, because editors and `echo` add a line break that is not part of the value.
 * A YAML list is not trimmed, because its indentation matters.
 */
function contentOf(path: string, { schema }: Setting): string {
  const text = readTextFile(path)
  if (text.trim() === '') throw new ConfigError(`${path} is empty`)
  return schema.type === 'array' ? text : text.trim()
}

function parsed(text: string, { path: [first, config], schema }: Setting): unknown {
  if (first === 'config') checkedConfig({ [`${config}`]: text })
  if (first === 'join' || first === 'previewJoin') return text
  if (schema.type === 'array') return valuesOf(parseYamlDocument(text), schema)
  return typedText(text, schema)
}

function setAt(values: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const [key = '', ...rest] = path
  values[key] ??= rest.length === 0 ? value : {}
  if (rest.length > 0) setAt(values[key] as Record<string, unknown>, rest, value)
}
