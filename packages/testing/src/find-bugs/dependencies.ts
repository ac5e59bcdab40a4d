// Finds the address of each dependency in its variables, and puts a relay's address in its place.

import { ConfigError } from '@klamm/base/env'
import type { Address } from './sockets.ts'

export type Variables = Readonly<Record<string, string | undefined>>

export interface Dependency extends Address {
  /** Its name in reports. For a pair of variables, it is that of the host. */
  readonly variable: string
  readonly scheme?: string
  /** The service's variables for a relay with this port. */
  readonly through: (port: number) => Record<string, string>
}

interface Located extends Address {
  readonly scheme: string
  readonly replaced: (host: string, port: number) => string
}

const defaultPorts: Readonly<Record<string, number>> = {
  postgres: 5432,
  postgresql: 5432,
  redis: 6379,
  rediss: 6379,
  http: 80,
  https: 443,
  mysql: 3306,
  mariadb: 3306,
  mongodb: 27_017,
  amqp: 5672,
}

/** `URL` reads neither JDBC's URLs nor `host:port`, and would change the rest of the text. */
const url =
  /^((?:jdbc:|r2dbc:)?([a-z]+)[\w+.-]*:\/\/(?:[^/?#]*@)?)?([\w.-]+|\[[\da-f:]+\])(?::(\d+))?([/?;].*)?$/i
/** Go's MySQL driver, and Oracle's for JDBC. */
const dsn = /^((?:.*@)?tcp\(|jdbc:oracle:thin:.*@\/*)()([\w.-]+|\[[\da-f:]+\]):(\d+)([)/:].*)$/i
/** libpq and .NET. */
const hostKeyword = /(?<=(?:^|[\s;])(?:host|server)=)[\w.:-]+(?=$|[\s;])/i
const portKeyword = /(?<=(?:^|[\s;])port=)\d+(?=$|[\s;])/i

const expected = 'must be host:port, or a URL or connection string with one host and its port'
const needsPort = 'must be host:port, or have its port in a variable, as DB_HOST in DB_PORT'

const isPort = (value: unknown): boolean => /^\d+$/.test(`${value}`)
const isHost = (value: unknown): boolean => /^(?!\d+$)([\w.-]+|::1)$/.test(`${value ?? ''}`)
/** `DB_HOST` and `DB_PORT` have the same. */
const stemOf = (name: string): string => name.replace(/HOST(NAME)?|SERVER|ADDR(ESS)?|PORT/gi, '*')

export function isLoopback(host: string): boolean {
  return /^(localhost|::1|127(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3})$/.test(host)
}

export function locate(given: string): Located | undefined {
  const isLibpq = /(^|\s)dbname=/.test(given) && !portKeyword.test(given)
  const value = isLibpq ? `${given} port=${defaultPorts.postgres}` : given
  const [host, port] = [hostKeyword.exec(value)?.[0], portKeyword.exec(value)?.[0]]
  const match = url.exec(value) ?? dsn.exec(value)
  if (match === null && host && port && !/(^|\s)hostaddr=/.test(value)) {
    const replaced = (relay: string, own: number): string =>
      value.replace(hostKeyword, relay).replace(portKeyword, `${own}`)
    return { host, port: Number(port), scheme: '', replaced }
  }
  if (match === null) return undefined
  const [, before = '', word = '', name = '', digits, after = ''] = match
  const scheme = word.toLowerCase()
  const replaced = (relay: string, own: number): string => `${before}${relay}:${own}${after}`
  const bare = name.replace(/[[\]]/g, '')
  return { host: bare, port: Number(digits ?? defaultPorts[scheme]), scheme, replaced }
}

/** `env` has the service's other variables, in which a host may have its port, or the reverse. */
export function dependenciesOf(
  given: Variables,
  env: Variables,
  allowed: readonly string[],
): Dependency[] {
  const names = Object.keys(given)
  if (names.some(name => !/^[\w.-]+$/.test(name)))
    throw new ConfigError('a dependency must be named by its variable, such as DATABASE_URL')
  const all = { ...env, ...given }
  const partner = (name: string, fits: (value: unknown) => boolean): string | undefined =>
    [...names, ...Object.keys(env)].find(each => stemOf(each) === stemOf(name) && fits(all[each]))
  return names.flatMap(name => {
    if (!given[name]) return refuse(name, 'has no value')
    const value = `${given[name]}`
    if (!isHost(value) && !isPort(value)) return [inOneVariable(name, value, allowed)]
    const [hostName, portName] = isPort(value)
      ? [partner(name, isHost), name]
      : [name, partner(name, isPort)]
    if (hostName !== name && names.includes(hostName ?? '')) return []
    if (portName === undefined) return refuse(name, needsPort)
    const address = { host: all[hostName ?? ''] ?? 'localhost', port: Number(all[portName]) }
    const { relay, ...checked } = checkedAddress(name, address, allowed)
    const through = (port: number): Record<string, string> => ({
      ...(hostName && { [hostName]: relay }),
      [portName]: `${port}`,
    })
    return [{ variable: name, ...checked, through }]
  })
}

function inOneVariable(variable: string, value: string, allowed: readonly string[]): Dependency {
  const found = locate(value) ?? refuse(variable, expected)
  if (/[?&](host|hostaddr|port)=/i.test(value))
    refuse(variable, 'has a host or port in its query, by which the service would bypass the relay')
  const { relay, ...address } = checkedAddress(variable, found, allowed)
  const through: Dependency['through'] = port => ({ [variable]: found.replaced(relay, port) })
  return { variable, ...address, scheme: found.scheme, through }
}

function checkedAddress(
  variable: string,
  { host: name, port }: Address,
  allowed: readonly string[],
): Address & { relay: string } {
  if (!(port > 0 && port < 65_536)) refuse(variable, expected)
  const host = name.toLowerCase()
  if (!isLoopback(host) && !allowed.some(each => each.toLowerCase() === host)) {
    const why = `is on the host ${host}, and the search repeats and interrupts writes`
    refuse(variable, `${why}. If it is meant for tests, name it in allowHosts or --allow-host`)
  }
  // A certificate may be for this name.
  return { host, port, relay: host === 'localhost' ? host : '127.0.0.1' }
}

/** No error shows the value, which may have a password. */
function refuse(variable: string, why: string): never {
  throw new ConfigError(`the dependency ${variable} ${why}`)
}
