// Checks the options of `findBugs`, reads the addresses of dependencies, and hides their passwords.

import { statSync } from 'node:fs'
import { unescape as percentDecoded } from 'node:querystring'
import { types } from 'node:util'
import { ConfigError } from '@klamm/base/env'
import { checkNotWindows } from '@klamm/base/node'
import { checkInteger, checkText, reject } from '@klamm/cluster/internal/faults/checks'
import { checkOptionNames } from '../test-cluster/option-names.ts'
import { type Plan, parsePlan } from './plan.ts'
import type { FindBugsOptions } from './types.ts'

export interface Dependency {
  readonly variable: string
  readonly host: string
  readonly port: number
  /** The variable's value with a relay's port. */
  readonly through: (port: number) => string
}

export interface Settings extends Omit<FindBugsOptions, 'dependencies' | 'only'> {
  readonly dependencies: readonly Dependency[]
  readonly only: Plan | undefined
  readonly instances: number
  readonly pairsForMs: number
  readonly timeoutMs: number
  readonly startTimeoutMs: number
  readonly log: (line: string) => void
  readonly redact: (text: string) => string
}

export const clusterOptions = 'topics config schemaRegistry zones brokersPerZone logLevel'.split(
  ' ',
)
const ownOptions = `command act check dependencies allowHosts env cwd instances ready only skip
  pairsForMs timeoutMs startTimeoutMs log signal`.split(/\s+/)

const defaultPorts: Readonly<Record<string, number>> = {
  postgres: 5432,
  postgresql: 5432,
  redis: 6379,
  rediss: 6379,
  http: 80,
  https: 443,
  mysql: 3306,
  mongodb: 27_017,
  amqp: 5672,
}

export function settingsOf(options: FindBugsOptions): Settings {
  checkNotWindows('findBugs')
  checkOptionNames('findBugs', options, [...ownOptions, ...clusterOptions])
  const { command, act, check, cwd = '.', ready = '', allowHosts = [], skip = [] } = options
  const { instances = 1, pairsForMs = 30_000, timeoutMs = 15_000 } = options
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
  if (!types.isRegExp(ready)) checkText('ready', ready)
  checkText('cwd', cwd)
  if (!statSync(cwd, { throwIfNoEntry: false })?.isDirectory()) reject('cwd', 'a directory', cwd)
  if (options.only !== undefined) checkText('only', options.only)
  const only = options.only === undefined ? undefined : parsePlan(options.only)
  if (instances === 1 && only?.some(({ kind }) => kind === 'freeze'))
    reject('instances', '2 to freeze one', instances)
  return {
    ...options,
    ...{ only, instances, pairsForMs, timeoutMs, startTimeoutMs, log },
    dependencies: Object.entries(dependencies).map(each => dependencyOf(...each, allowHosts)),
    redact: redactor({ ...process.env, ...env, ...dependencies }),
  }
}

function isTexts(value: unknown): boolean {
  return Array.isArray(value) && value.every(each => typeof each === 'string')
}

/** `URL` reads neither JDBC's URLs nor `host:port`, and would change the rest of the text. */
const address =
  /^((?:jdbc:)?([a-z]+)[\w+.-]*:\/\/(?:[^/?#]*@)?)?([\w.-]+|\[[\da-f:]+\])(?::(\d+))?([/?;].*)?$/i

/** No error shows the value, which may have a password. */
function dependencyOf(variable: string, value: unknown, allowed: readonly string[]): Dependency {
  const refuse = (why: string): never => {
    throw new ConfigError(`the dependency ${variable} ${why}`)
  }
  if (!/^[\w.-]+$/.test(variable))
    throw new ConfigError('a dependency must be named by its variable, such as DATABASE_URL')
  if (!value) refuse('has no value')
  const [, before = '', scheme = '', name = '', digits, after = ''] = address.exec(`${value}`) ?? []
  const port = Number(digits ?? defaultPorts[scheme.toLowerCase()])
  if (!(port > 0 && port < 65_536)) refuse('must be host:port, or a URL with one host and its port')
  if (/[?&](host|hostaddr|port)=/i.test(after))
    refuse('has a host or port in its query, by which the service would bypass the relay')
  const host = name.replace(/[[\]]/g, '').toLowerCase()
  const isLocal = /^(localhost|::1|127(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3})$/.test(host)
  if (!isLocal && !allowed.some(each => each.toLowerCase() === host)) {
    const advice = 'If it is meant for tests, name it in allowHosts or --allow-host'
    refuse(`is on the host ${host}, and the search repeats and interrupts writes. ${advice}`)
  }
  // A certificate may be for this name.
  const relay = host === 'localhost' ? host : '127.0.0.1'
  return { variable, host, port, through: own => `${before}${relay}:${own}${after}` }
}

/** Shorter values of variables are switches, such as `USE_TOKEN=1`. */
const minSecretLength = 4
const passwordInUrl = /:\/\/[^:/@\s]*:([^/\s]+)@|[?&;]\w*(?:password|secret|token|key)=([^&;\s]+)/gi

function redactor(variables: Readonly<Record<string, unknown>>): (text: string) => string {
  const secrets = Object.entries(variables).flatMap(([name, given]) => {
    const value = `${given ?? ''}`
    const found = [...value.matchAll(passwordInUrl)].map(match => match[1] ?? match[2] ?? '')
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
