// The options of the console, with their validation.

import { ConfigError } from '@klamm/base/env'
import type { ApplicationLogger } from '@klamm/base/node'
import { unknownOptionText } from '@klamm/base/options'
import type { Kafka, KafkaOptions, PasswordSasl } from '@klamm/client'
import type { SchemaRegistryAuth, SchemaRegistryOptions } from '@klamm/client/schema-registry'
import type { Cluster, ServiceBroker } from '@klamm/cluster'
import { checkToken, newToken } from '@klamm/cluster/http/access'

/** Set one of `broker`, `cluster` and `kafka`. */
export interface ConsoleOptions {
  /** The instance that `startBroker` returned. The console shows its whole cluster. */
  readonly broker?: Pick<ServiceBroker, 'client'> | undefined
  /**
   * The cluster to show, as returned by `startCluster`. The console's charts use the metrics of
   * this cluster.
   */
  readonly cluster?: Cluster | undefined
  /**
   * The connection to any Kafka cluster, given as a client or as client options. If `login` is set,
   * this must be client options, because the console creates a client for each user.
   */
  readonly kafka?: Kafka | KafkaOptions | undefined
  /**
   * The SASL mechanism with which visitors log in as Kafka users. The default depends on how the
   * console is connected:
   * - Through `kafka`: by default, visitors do not log in.
   * - Through `cluster`: by default, visitors must log in if the cluster has users. `login: false`
   *   disables the login, and gives every visitor unrestricted access that bypasses ACLs.
   * - Through `broker`: visitors cannot log in. If the cluster enforces ACLs, the console refuses
   *   requests, unless `login: false` gives every visitor unrestricted access.
   */
  readonly login?: PasswordSasl['mechanism'] | false | undefined
  /**
   * The secret that visitors must present to open the console. It must have at least 16 characters.
   * Default: a random secret.
   *
   * `false` disables the check. Use `false` only if visitors have to log in, or if your own server
   * authenticates each request before it calls the console.
   */
  readonly token?: string | false | undefined
  /** Rejects every change. Default: false. */
  readonly readOnly?: boolean | undefined
  /** Lets visitors kill, pause and isolate the brokers of `cluster`. Default: false. */
  readonly faults?: boolean | undefined
  /**
   * The path of the console as your server receives it, such as `/admin/kafka`. Default: Express's
   * mount path, Fastify's prefix, or `/`.
   */
  readonly basePath?: string | undefined
  /**
   * The host names at which browsers reach the console, besides `localhost` and IP addresses.
   * Include the port if a proxy changes the Host header and the port is not the default.
   */
  readonly allowedHosts?: readonly string[] | undefined
  /**
   * With `broker` or `kafka`: the `/metrics` URLs of a Klamm cluster, from which the charts
   * get their data.
   */
  readonly metricsUrls?: readonly string[] | undefined
  /** The bearer token that `metricsUrls` require. */
  readonly metricsToken?: string | undefined
  /**
   * Any schema registry, as its URL or with options, to decode records and show schemas. Default:
   * the registry of `cluster` or `broker`, with the credentials of the user who is logged in.
   */
  readonly schemaRegistry?: string | ConsoleRegistryOptions | undefined
  /** A logger such as pino or winston, for unexpected errors. Default: JSON on standard error. */
  readonly logger?: ApplicationLogger | undefined
}

/** How the console reaches a schema registry. */
export interface ConsoleRegistryOptions
  extends Pick<SchemaRegistryOptions, 'url' | 'ssl' | 'timeoutMs'> {
  /** Credentials for all visitors, or `login` to send each user's own name and password. */
  readonly auth?: SchemaRegistryAuth | 'login' | undefined
}

export interface Settings extends Omit<ConsoleOptions, 'token' | 'login' | 'schemaRegistry'> {
  readonly schemaRegistry: ConsoleRegistryOptions | undefined
  readonly token: string | undefined
  /** The SASL mechanism for logins; undefined if the console has no login. */
  readonly login: PasswordSasl['mechanism'] | undefined
  /**
   * True if the console skips the login only because it has a `broker`, or a `cluster` whose static
   * config enables neither authentication nor ACLs. Visitors then have unrestricted access. False
   * if the login was turned off explicitly with `login: false`.
   */
  readonly isOwnerByDefault: boolean
}

const names: readonly string[] = [
  'broker',
  'cluster',
  'kafka',
  'login',
  'token',
  'readOnly',
  'faults',
  'basePath',
  'allowedHosts',
  'metricsUrls',
  'metricsToken',
  'schemaRegistry',
  'logger',
] satisfies (keyof ConsoleOptions)[]

const mechanisms: readonly unknown[] = ['plain', 'scram-sha-256', 'scram-sha-512']

/** Validates the options and fills in defaults. Throws ConfigError if an option is invalid. */
export function settingsOf(options: ConsoleOptions): Settings {
  const { broker, cluster, kafka, token = newToken(), basePath } = options
  checkNamesAndFlags(options)
  if ([broker, cluster, kafka].filter(each => each !== undefined).length !== 1) {
    throw new ConfigError(
      "exactly one of the console options 'broker', 'cluster' and 'kafka' must be set",
    )
  }
  if (broker !== undefined && typeof broker?.client !== 'function') {
    throw new ConfigError("the console option 'broker' must be the result of `await startBroker()`")
  }
  if (token !== false) checkToken('the console token', token)
  if (basePath !== undefined && !/^\/(?:[\w.~-]+\/)*[\w.~-]*$/.test(basePath)) {
    throw new ConfigError(`basePath must be a path such as /admin/kafka, got '${basePath}'`)
  }
  if (options.faults === true && cluster === undefined) {
    throw new ConfigError("the console option 'faults' requires the option 'cluster'")
  }
  for (const host of options.allowedHosts ?? []) {
    if (/^[\w.-]+(?::\d+)?$/.test(host)) continue
    throw new ConfigError(`an allowed host must be a name such as kafka.example.org, got '${host}'`)
  }
  for (const url of options.metricsUrls ?? []) {
    if (/^https?:\/\//.test(url) && URL.canParse(url)) continue
    throw new ConfigError(
      `a metrics URL must be an HTTP(S) URL such as http://127.0.0.1:9404/metrics, got '${url}'`,
    )
  }
  const login = loginOf(options)
  return {
    ...options,
    token: token === false ? undefined : token,
    login,
    schemaRegistry: checkedRegistry(options.schemaRegistry, login !== undefined),
    isOwnerByDefault: kafka === undefined && login === undefined && options.login !== false,
    basePath: basePath?.replace(/\/$/, ''),
    allowedHosts: options.allowedHosts?.map(host => host.toLowerCase()),
  }
}

/**
 * Rejects unknown options and non-boolean flags, so that a typo such as `readonly: true` or
 * `readOnly: 'true'` does not leave the console writable.
 */
function checkNamesAndFlags(options: ConsoleOptions): void {
  const unknown = Object.keys(options).find(name => !names.includes(name))
  if (unknown !== undefined) {
    throw new ConfigError(unknownOptionText('the console', unknown, names))
  }
  for (const name of ['readOnly', 'faults'] as const) {
    const value = options[name]
    if (value === undefined || typeof value === 'boolean') continue
    throw new ConfigError(`${name} must be true or false, got ${JSON.stringify(value)}`)
  }
}

/** Checks only what a first request would reveal too late. No message shows the URL's password. */
function checkedRegistry(
  given: ConsoleOptions['schemaRegistry'],
  hasLogin: boolean,
): ConsoleRegistryOptions | undefined {
  if (given === undefined) return undefined
  const options = typeof given === 'string' ? { url: given } : given
  const urls: unknown[] =
    typeof options?.url === 'string' ? options.url.split(/,\s*(?=https?:)/) : [options?.url].flat()
  const isUrl = (url: unknown): boolean =>
    typeof url === 'string' && /^https?:\/\//i.test(url) && URL.canParse(url)
  if (urls.length === 0 || !urls.every(isUrl)) {
    throw new ConfigError('schemaRegistry must be an HTTP(S) URL such as http://127.0.0.1:8081')
  }
  if (options.auth === 'login' && !hasLogin) {
    throw new ConfigError("the schema registry cannot get users' credentials: nobody logs in")
  }
  return options
}

/** A user's password goes to the cluster's own registry, and to another only if asked for. */
export function registryOptionsOf(
  { schemaRegistry: given, cluster, broker }: Settings,
  user: SchemaRegistryAuth | undefined,
): SchemaRegistryOptions | undefined {
  if (given !== undefined) return { ...given, auth: given.auth === 'login' ? user : given.auth }
  const own = cluster?.localAccess() ?? (broker as Partial<ServiceBroker> | undefined)
  const url = own?.registryUrls ?? []
  // These are bind addresses on this machine, which the certificate does not name.
  return url.length === 0 ? undefined : { url, auth: user, ssl: { rejectUnauthorized: false } }
}

function loginOf({ broker, cluster, kafka, login }: ConsoleOptions): Settings['login'] {
  if (login === false) return undefined
  if (login !== undefined && !mechanisms.includes(login)) {
    throw new ConfigError(`login must be false or one of ${mechanisms.join(', ')}, got '${login}'`)
  }
  if (broker !== undefined && login !== undefined) {
    throw new ConfigError(
      "visitors cannot log in through 'broker': pass the address of a SASL listener in the " +
        "'kafka' option instead, such as { brokers }",
    )
  }
  if (cluster === undefined) {
    if (login === undefined || (kafka !== undefined && 'brokers' in kafka)) return login
    throw new ConfigError(
      "if the 'login' option is set, the 'kafka' option must be an object with client options, " +
        'such as { brokers }',
    )
  }
  const access = cluster.localAccess()
  if (access.login !== undefined) return login ?? access.login.mechanism
  if (login === undefined && !access.isRestricted) return undefined
  throw new ConfigError(
    'the console cannot log users in, because no listener of the cluster accepts passwords: ' +
      "pass connection settings in the 'kafka' option, or set login: false to give every visitor " +
      'unrestricted access',
  )
}
