// The options of a `SchemaRegistry`, and their checks. No message shows a credential.

import { Buffer } from 'node:buffer'
import type { TlsConnectOptions } from '@klamm/base/node'
import type { ClientEnv } from '../env.ts'
import { invalid } from '../errors.ts'
import { checkOptions, checkSsl } from '../option-checks.ts'

/** The credentials for a schema registry: HTTP Basic, or a bearer token. */
export type SchemaRegistryAuth =
  | { readonly username: string; readonly password: string }
  | { readonly token: string | (() => string | Promise<string>) }

/** How to reach a schema registry. */
export interface SchemaRegistryOptions {
  /**
   * One or more URLs of the same registry, as an array or separated by commas. If one is
   * unavailable, the next is tried. A URL may contain `user:password@`.
   */
  readonly url: string | readonly string[]
  /** Overrides the credentials in the URLs. A token function is called for each request. */
  readonly auth?: SchemaRegistryAuth | undefined
  /** TLS options for `https:` URLs, such as `ca`, `cert` and `key`. */
  readonly ssl?: TlsConnectOptions | undefined
  /** How long one request to one URL may take, in ms. Default: 10 s. */
  readonly timeoutMs?: number | undefined
  /**
   * How often a method tries all URLs again before it rejects. Producers and consumers have their
   * own retries instead. Default: 2.
   */
  readonly retries?: number | undefined
  /** Aborts all requests, including later ones. */
  readonly signal?: AbortSignal | undefined
  /** @private Replaces time and HTTP, for tests in virtual time. */
  readonly env?: RegistryEnv | undefined
}

export interface RegistryRequest {
  readonly origin: URL
  readonly method: string
  /** Encoded, and with the query. */
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array | undefined
}

export interface RegistryEnv extends Pick<ClientEnv, 'clock' | 'random'> {
  send(request: RegistryRequest): Promise<{ readonly status: number; readonly body: Buffer }>
}

export interface Endpoint {
  /** Without credentials or a final slash. */
  readonly url: string
  readonly origin: URL
  readonly basePath: string
  readonly auth: SchemaRegistryAuth | undefined
}

/** Throws ERR_INVALID_ARGUMENT. */
export function endpointsOf(options: SchemaRegistryOptions): Endpoint[] {
  if (typeof options !== 'object' || options === null) {
    throw invalid("a SchemaRegistry needs options, such as { url: 'http://localhost:8081' }")
  }
  checkOptions('new SchemaRegistry', options)
  checkSsl(options.ssl)
  const { url, auth } = options
  const texts: unknown = typeof url === 'string' ? url.split(/,\s*(?=https?:\/\/)/i) : url
  if (!Array.isArray(texts) || texts.length === 0) {
    throw invalid(`url must be a schema registry's URL or an array of them, got ${typeof url}`)
  }
  if (auth !== undefined && !isAuth(auth)) {
    throw invalid('auth must be { username, password } or { token }, with strings as values')
  }
  return texts.map(text => endpointOf(String(text).trim(), auth))
}

export async function authorizationOf(auth: SchemaRegistryAuth): Promise<string> {
  if ('token' in auth) {
    return `Bearer ${typeof auth.token === 'string' ? auth.token : await auth.token()}`
  }
  return `Basic ${Buffer.from(`${auth.username}:${auth.password}`).toString('base64')}`
}

function isAuth(auth: SchemaRegistryAuth): boolean {
  if (typeof auth !== 'object' || auth === null) return false
  if ('token' in auth) return ['string', 'function'].includes(typeof auth.token)
  return typeof auth.username === 'string' && typeof auth.password === 'string'
}

function endpointOf(text: string, auth: SchemaRegistryAuth | undefined): Endpoint {
  const parsed = URL.canParse(text) ? new URL(text) : undefined
  // An `@` in the path is the rest of a password that has a slash. The text is never shown.
  const isClean = parsed?.search === '' && parsed.hash === '' && !parsed.pathname.includes('@')
  if (parsed === undefined || !isClean || !['http:', 'https:'].includes(parsed.protocol)) {
    const form = 'http[s]://[user:password@]host[:port][/path]'
    throw invalid(`a schema registry's URL must have the form ${form}, with percent-encoding`)
  }
  const basePath = parsed.pathname.replace(/\/+$/, '')
  const { username, password, origin } = parsed
  const own = { username: decoded(username), password: decoded(password) }
  return {
    url: `${origin}${basePath}`,
    origin: new URL(origin),
    basePath,
    auth: auth ?? (username === '' && password === '' ? undefined : own),
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
