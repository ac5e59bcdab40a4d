// Options of the `Kafka` constructor, with their defaults and validation.

import { type Address, hostProblem, type Logger } from '@klamm/base/env'
import type { ApplicationLogger, LogLevel, TlsConnectOptions } from '@klamm/base/node'
import type { ClientEnv } from './env.ts'
import { invalid } from './errors.ts'
import type { ConnectionSettings } from './network/channel.ts'
import { defaultRetry } from './network/retry.ts'
import { checkSasl, type SaslOptions } from './network/sasl-options.ts'
import { checkNumber, checkSsl, positiveMs } from './option-checks.ts'

/** Options of the `Kafka` constructor, which all of its clients share. */
export interface KafkaOptions {
  /** Identifies the application in the brokers' logs and quotas. Default: `klamm`. */
  readonly clientId?: string
  /**
   * Bootstrap servers, as an array or a comma-separated string: `host:port` (default port 9092),
   * `[::1]:9092` or `unix:/path`. They are tried in random order and used to discover the cluster.
   */
  readonly brokers: string | readonly string[]
  /**
   * Enables TLS: `true` to trust Node's default CAs, or options for `tls.connect` (`ca`, `cert`,
   * `key`, `servername`).
   */
  readonly ssl?: boolean | TlsConnectOptions
  /** SASL mechanism and credentials. Default: no SASL authentication. */
  readonly sasl?: SaslOptions
  /** How long a refused login is retried if an earlier one has succeeded, in ms. Default: 2 s. */
  readonly authenticationRetryMs?: number
  /** Timeout of one connection attempt, in ms. Default: 10 s. */
  readonly connectionTimeoutMs?: number
  /** How long to wait for a response, in ms. Default: 30 s. */
  readonly requestTimeoutMs?: number
  /** Backoff between retries, in ms. Default: 100, growing to 1,000. */
  readonly retry?: { readonly initialMs?: number; readonly maxMs?: number }
  /**
   * How long cached metadata is used before it is refreshed, in ms. Default: 5 min, and 5 s for the
   * topics of producers and consumers, so that they notice new partitions.
   */
  readonly metadataMaxAgeMs?: number
  /**
   * A logger such as pino, winston or `console`, or a log level. With a level, messages of at least
   * that level are written to standard error. Default: `warn`. `silent` turns logging off.
   */
  readonly logger?: Logger | ApplicationLogger | LogLevel
  /**
   * Overrides parts of the client's runtime environment, for example to use an in-process network
   * or a simulated clock. `env.network` cannot be combined with `ssl`.
   */
  readonly env?: Partial<ClientEnv>
  /** Aborting this signal closes every producer, consumer and admin client of this `Kafka`. */
  readonly signal?: AbortSignal
  /** @internal Has no effect. */
  readonly defaults?: string | undefined
}

/** `KafkaOptions` after validation, with defaults applied. */
export interface ResolvedOptions extends ConnectionSettings {
  readonly bootstrap: readonly Address[]
  readonly sasl: SaslOptions | undefined
  readonly metadataMaxAgeMs: number
  readonly signal: AbortSignal | undefined
}

const defaultPort = 9092

/**
 * The largest timeout that a request's int32 field can hold, in ms (24 days). A larger value would
 * overflow and become negative.
 */
export const maxRequestTimeoutMs = 2 ** 31 - 1

/**
 * Validates the options and applies the defaults. If an option is invalid, throws
 * ERR_INVALID_ARGUMENT with a message that names the option.
 */
export function resolveOptions(options: KafkaOptions): ResolvedOptions {
  const { brokers, clientId = 'klamm', retry = {}, authenticationRetryMs = 2_000 } = options
  const texts = entriesOf(brokers)
    .map(text => `${text}`.trim())
    .filter(text => text !== '')
  if (texts.length === 0) throw invalid('brokers must list at least one `host:port`')
  if (options.env?.network !== undefined && options.ssl !== undefined && options.ssl !== false) {
    throw invalid('ssl must not be combined with env.network, which has to handle TLS itself')
  }
  checkSsl(options.ssl)
  if (typeof clientId !== 'string')
    throw invalid(`clientId must be a string, got ${typeof clientId}`)
  if (options.sasl !== undefined) checkSasl(options.sasl)
  checkNumber('authenticationRetryMs', authenticationRetryMs, Infinity, ' of ms')
  const initialMs = positiveMs('retry.initialMs', retry.initialMs, defaultRetry.initialMs)
  const maxMs = positiveMs('retry.maxMs', retry.maxMs, Math.max(initialMs, defaultRetry.maxMs))
  if (maxMs < initialMs)
    throw invalid(`retry.maxMs must be at least retry.initialMs (${initialMs}), got ${maxMs}`)
  const requestTimeoutMs = positiveMs('requestTimeoutMs', options.requestTimeoutMs, 30_000)
  return {
    clientId,
    bootstrap: texts.map(parseAddress),
    sasl: options.sasl,
    authenticationRetryMs,
    connectionTimeoutMs: positiveMs('connectionTimeoutMs', options.connectionTimeoutMs, 10_000),
    requestTimeoutMs: Math.min(requestTimeoutMs, maxRequestTimeoutMs),
    retry: { initialMs, maxMs },
    metadataMaxAgeMs: positiveMs('metadataMaxAgeMs', options.metadataMaxAgeMs, 300_000),
    signal: options.signal,
  }
}

/**
 * Splits the `brokers` option into its entries. A JavaScript caller may pass a number by mistake.
 * The number is converted to a string, so that the address parser can suggest a correct address.
 */
function entriesOf(brokers: unknown): readonly unknown[] {
  if (Array.isArray(brokers)) return brokers
  if (typeof brokers === 'function') {
    throw invalid('brokers must be a string or an array of strings, got a function: call it first')
  }
  if (typeof brokers !== 'object' || brokers === null) return `${brokers ?? ''}`.split(',')
  throw invalid('brokers must be a string or an array of strings, got an object')
}

/**
 * Parses a broker address in one of these forms: `host:port`, `host`, `[v6]:port`, `[v6]`, an IPv6
 * address without brackets, or `unix:/path`.
 */
export function parseAddress(text: string): Address {
  if (text.startsWith('unix:')) {
    const path = text.slice('unix:'.length)
    if (path === '') throw invalid('brokers: `unix:` must be followed by a socket path')
    return { kind: 'unix', path }
  }
  const shown = text.replace(/^([a-z_]+:\/\/)?.*@/i, '$1***@')
  if (/^[a-z_]+:\/\//i.test(text)) {
    throw invalid(`brokers: ${shown} is a URL; write host:port (for TLS, set the option \`ssl\`)`)
  }
  // Detect an IPv6 address without brackets, because its last colon does not introduce a port. Such
  // an address either contains `::` or is written out in full.
  const isBareV6 = /^(?!\[)[^@]*::[^@]*$|^(?:[\da-f]+:){6}[^@]+$/i.test(text)
  const match = isBareV6 ? [text, text] : /^(?:\[([^\]]+)\]|([^:[\]@]*))(?::(\d+))?$/.exec(text)
  const host = match?.[1] ?? match?.[2]
  if (host === undefined) throw invalid(`brokers: ${shown} must have the form host:port`)
  const port = match?.[3] === undefined ? undefined : Number(match[3])
  if (port === 0 || (port ?? 0) > 65_535)
    throw invalid(`brokers: ${shown}: the port must be between 1 and 65535`)
  const problem = hostProblem(host, port)
  if (problem !== undefined) throw invalid(`brokers: invalid address '${shown}': ${problem}`)
  return { kind: 'tcp', host, port: port ?? defaultPort }
}
