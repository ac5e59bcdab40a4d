// Checks the options of `findBugs`, and hides the passwords in them.

import { statSync } from 'node:fs'
import { unescape as percentDecoded } from 'node:querystring'
import { types } from 'node:util'
import { ConfigError } from '@klamm/base/env'
import { checkNotWindows } from '@klamm/base/node'
import { checkInteger, checkText, reject } from '@klamm/cluster/internal/faults/checks'
import { checkOptionNames } from '../test-cluster/option-names.ts'
import { type Dependency, dependenciesOf } from './dependencies.ts'
import { type Plan, parsePlan } from './plan.ts'
import type { FindBugsOptions } from './types.ts'

export interface Settings extends Omit<FindBugsOptions, 'dependencies' | 'only' | 'relayPorts'> {
  readonly dependencies: readonly Dependency[]
  readonly relayPorts: ReadonlyMap<string, readonly number[]>
  readonly only: Plan | undefined
  readonly instances: number
  readonly pairsForMs: number
  readonly timeoutMs: number
  readonly lateResultMs: number
  readonly startTimeoutMs: number
  /** Only the limits that the user has not given adapt to the service. */
  readonly given: FindBugsOptions
  readonly log: (line: string) => void
  readonly redact: (text: string) => string
}

export const clusterOptions = `topics config schemaRegistry zones brokersPerZone
  logLevel`.split(/\s+/)
const ownOptions = `command act check dependencies allowHosts env cwd instances ready only skip
  pairsForMs timeoutMs startTimeoutMs log signal relayPorts lateResultMs failOnGaps`.split(/\s+/)

export function settingsOf(options: FindBugsOptions): Settings {
  checkNotWindows('findBugs')
  checkOptionNames('findBugs', options, [...ownOptions, ...clusterOptions])
  const { command, act, check, cwd = '.', ready = '', allowHosts = [], skip = [] } = options
  const { instances = 1, pairsForMs = 30_000, timeoutMs = 15_000 } = options
  const { lateResultMs = timeoutMs } = options
  const { startTimeoutMs = 60_000, dependencies = {}, env = {} } = options
  const { log = (line: string) => void process.stderr.write(`${line}\n`) } = options
  const words = [command].flat()
  if (!isTexts(words) || !words[0]?.trim()) reject('command', "such as 'node service.js'", command)
  for (const [name, value] of Object.entries({ act, check, log }))
    if (typeof value !== 'function') reject(name, 'a function', value)
  for (const [name, value] of Object.entries({ allowHosts, skip }))
    if (!isTexts(value)) reject(name, 'an array of strings', value)
  for (const [name, value] of Object.entries({ dependencies, env })) {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw new ConfigError(`${name} must be an object of variables, such as { DATABASE_URL }`)
  }
  checkInteger('instances', instances, 1, 2)
  checkInteger('pairsForMs', pairsForMs, 0)
  checkInteger('timeoutMs', timeoutMs, 1)
  checkInteger('startTimeoutMs', startTimeoutMs, 1)
  checkInteger('lateResultMs', lateResultMs, 0)
  if (!types.isRegExp(ready)) checkText('ready', ready)
  checkText('cwd', cwd)
  if (!statSync(cwd, { throwIfNoEntry: false })?.isDirectory()) reject('cwd', 'a directory', cwd)
  if (options.only !== undefined) checkText('only', options.only)
  const only = options.only === undefined ? undefined : parsePlan(options.only)
  if (instances === 1 && only?.some(({ kind }) => kind === 'freeze'))
    reject('instances', '2 to freeze one', instances)
  const found = dependenciesOf(dependencies, { ...process.env, ...env }, allowHosts)
  return {
    ...options,
    ...{ only, instances, pairsForMs, timeoutMs, lateResultMs, startTimeoutMs, log },
    given: options,
    dependencies: found,
    relayPorts: relayPortsOf(options, found),
    redact: redactor({ ...process.env, ...env, ...dependencies }),
  }
}

function isTexts(value: unknown): boolean {
  return Array.isArray(value) && value.every(each => typeof each === 'string')
}

function relayPortsOf(
  { relayPorts = {}, instances }: FindBugsOptions,
  dependencies: readonly Dependency[],
): Settings['relayPorts'] {
  if (typeof relayPorts !== 'object' || relayPorts === null || Array.isArray(relayPorts))
    reject('relayPorts', 'an object, such as { Kafka: 9092 }', relayPorts)
  const entries = Object.entries(relayPorts).map(([name, given]): [string, number[]] => {
    const dependency = dependencies.find(each => Object.hasOwn(each.through(0), name))
    if (name !== 'Kafka' && dependency === undefined)
      reject('a name in relayPorts', 'Kafka or a variable of dependencies', name)
    const ports = [given].flat()
    for (const port of ports) checkInteger(`relayPorts.${name}`, port, 1, 65_535)
    if (dependency && ports.length !== 1) reject(`relayPorts.${name}`, 'one port', given)
    if (instances === 2) reject('instances', '1 with relayPorts, as each needs its own relays', 2)
    return [dependency?.variable ?? name, ports]
  })
  return new Map(entries)
}

/** Shorter values of variables are switches, such as `USE_TOKEN=1`. */
const minSecretLength = 4
const passwordInUrl =
  /:\/\/[^:/@\s]*:([^/\s]+)@|[?&;]\w*(?:password|secret|token|key)=([^&;\s]+)|^[^:/@\s]*:(\S+)@tcp\(|^jdbc:oracle:thin:\w+\/(\S+)@|(?:^|[ ;])(?:password|pwd)=(?:'([^']+)'|([^;\s]+))/gi

function redactor(variables: Readonly<Record<string, unknown>>): (text: string) => string {
  const secrets = Object.entries(variables).flatMap(([name, given]) => {
    const value = `${given ?? ''}`
    const found = [...value.matchAll(passwordInUrl)].map(match => match.slice(1).join(''))
    const isSecret = /PASS(WORD|WD)?$|SECRET|TOKEN$|_(KEY|PWD|AUTH)$/i.test(name)
    const whole = isSecret && value.length >= minSecretLength ? [value] : []
    return [...found, ...found.map(each => percentDecoded(each)), ...whole]
  })
  secrets.sort((a, b) => b.length - a.length)
  return text =>
    secrets
      .reduce((rest, secret) => rest.replaceAll(secret, '***'), text)
      .replace(/(:\/\/[^:/@\s]*:)[^/\s]+@/g, '$1***@')
}
