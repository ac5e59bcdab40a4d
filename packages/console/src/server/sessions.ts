// Authenticates requests, using two independent cookies. The token cookie proves that the browser
// presented the console's token, and needs no server-side state. The login cookie identifies a
// login session, which has its own Kafka clients.

import { randomBytes } from 'node:crypto'
import type { Clock, Timer } from '@klamm/base/env'
import { Kafka, KafkaError, type KafkaOptions, type PasswordSasl } from '@klamm/client'
import { ApiError } from '@klamm/http/errors'
import { hostOf } from '@klamm/http/host'
import { hashOf, isSame } from '@klamm/http/token'
import type { Context } from 'hono'
import { getCookie, setCookie } from 'hono/cookie'
import { callTimeoutMs, loginMs, maxLogins, maxLoginsPerUser, maxPendingLogins } from './limits.ts'
import { registryOptionsOf, type Settings } from './options.ts'
import { type Access, User } from './user.ts'

/** A request's path, split at the point where the console is mounted in the host application. */
export interface Mount {
  /**
   * The path at which the console is mounted, without a trailing slash; empty if it is mounted at
   * the root.
   */
  readonly basePath: string
  readonly fullPath: string
  /** The part of the path after `basePath`. */
  readonly path: string
}

/**
 * A subset of Hono's `Context`. The full type is invariant in its route variables, so it would not
 * accept the contexts of all routes.
 */
type MountedContext = Pick<Context, 'req' | 'header'> & { readonly env: Mount }

interface Login {
  readonly user: User
  readonly expiry: Timer
}

const clientId = 'klamm-console'

export class Sessions {
  readonly #settings: Settings
  readonly #clock: Clock
  /** The user that all requests share if the console has no login. */
  readonly #shared: User | undefined
  /** Login sessions, keyed by the hash of their cookie, least recently used first. */
  readonly #logins = new Map<string, Login>()
  readonly #pending = new Set<User>()

  constructor(settings: Settings, clock: Clock) {
    this.#settings = settings
    this.#clock = clock
    if (settings.login === undefined) this.#shared = new User(null, this.#access(), clock)
  }

  /**
   * Whether the request proves that its sender knows the console's access token, through either the
   * token cookie or a Bearer header. Always true if the console has no token.
   */
  hasToken(c: MountedContext): boolean {
    const { token } = this.#settings
    if (token === undefined) return true
    const hasCookie = isSame(cookieOf(c, 'token'), tokenCookieValue(token))
    return hasCookie || isSame(c.req.header('authorization') ?? '', `Bearer ${token}`)
  }

  /** Checks the given console access token and, if it is correct, sets the token cookie. */
  acceptToken(c: MountedContext, given: string): boolean {
    const { token } = this.#settings
    if (token === undefined) return true
    if (!isSame(given, token)) return false
    setOwnCookie(c, 'token', tokenCookieValue(token))
    return true
  }

  /**
   * Returns the request's user, or undefined if a login is required and the request has no login
   * session. Does not check the console's access token; `requireToken` does that.
   */
  userOf(c: MountedContext): User | undefined {
    if (this.#shared !== undefined) return this.#shared
    const key = hashOf(cookieOf(c, 'login'))
    const login = this.#logins.get(key)
    if (login === undefined) return undefined
    this.#logins.delete(key)
    this.#logins.set(key, login)
    return login.user
  }

  requireToken(c: MountedContext): void {
    if (this.hasToken(c)) return
    const message = 'a token is required: open the URL that the console printed when it started'
    throw new ApiError('TOKEN_REQUIRED', message)
  }

  require(c: MountedContext): User {
    this.requireToken(c)
    const user = this.userOf(c)
    if (user === undefined) throw new ApiError('LOGIN_REQUIRED', 'log in as a user of the cluster')
    return user
  }

  /** Logs the user in. A broker checks the password, on a new connection. */
  async logIn(c: MountedContext, username: string, password: string): Promise<User> {
    const { login: mechanism } = this.#settings
    if (mechanism === undefined) throw new ApiError('INVALID_REQUEST', 'login is disabled')
    if (this.#pending.size >= maxPendingLogins) {
      throw new ApiError('TOO_MANY_REQUESTS', 'too many logins are in progress: try again')
    }
    const sasl = { mechanism, username, password }
    const user = new User(username, this.#access(sasl), this.#clock)
    this.#pending.add(user)
    try {
      await user.open().context.admin.connect({ timeoutMs: callTimeoutMs })
    } catch (error) {
      await user.close()
      if (!KafkaError.is(error) || error.code !== 'SASL_AUTHENTICATION_FAILED') throw error
      throw new ApiError('LOGIN_FAILED', 'the cluster rejected the user name or the password')
    } finally {
      this.#pending.delete(user)
    }
    const id = randomBytes(32).toString('base64url')
    // End this browser's previous session first, so that it does not count against the limits.
    const ended = [this.#end(hashOf(cookieOf(c, 'login'))), this.#evictLoginIfAtLimit(username)]
    const expiry = this.#clock.setTimer(loginMs, () => void this.#end(hashOf(id)))
    this.#logins.set(hashOf(id), { user, expiry })
    setOwnCookie(c, 'login', id)
    await Promise.all(ended)
    return user
  }

  /** Ends the request's login session. Returns false if it has none. */
  async logOut(c: MountedContext): Promise<boolean> {
    const key = hashOf(cookieOf(c, 'login'))
    if (!this.#logins.has(key)) return false
    setOwnCookie(c, 'login', '')
    await this.#end(key)
    return true
  }

  async close(): Promise<void> {
    const ended = [...this.#logins.keys()].map(key => this.#end(key))
    await Promise.all([...ended, ...[this.#shared, ...this.#pending].map(user => user?.close())])
  }

  /** Ends the least recently used login session if adding another would exceed a limit. */
  async #evictLoginIfAtLimit(username: string): Promise<void> {
    const all = [...this.#logins]
    const own = all.filter(([, { user }]) => user.name === username)
    const [oldest] = own.length >= maxLoginsPerUser ? own : all.length >= maxLogins ? all : []
    if (oldest !== undefined) await this.#end(oldest[0])
  }

  async #end(key: string): Promise<void> {
    const login = this.#logins.get(key)
    this.#logins.delete(key)
    login?.expiry.cancel()
    await login?.user.close()
  }

  #access(sasl?: PasswordSasl): Access {
    const credentials = sasl && { username: sasl.username, password: sasl.password }
    return {
      connect: () => this.#kafka(sasl && { sasl }),
      registryOptions: () => registryOptionsOf(this.#settings, credentials),
    }
  }

  #kafka(login?: Pick<KafkaOptions, 'sasl'>): Kafka {
    const { broker, cluster, kafka } = this.#settings
    // The page shows each failure.
    const own = { clientId, requestTimeoutMs: callTimeoutMs, logger: 'silent' } as const
    if (broker !== undefined) return broker.client(own)
    if (kafka !== undefined) {
      return 'brokers' in kafka ? new Kafka({ ...own, ...kafka, ...login }) : kafka
    }
    if (cluster !== undefined && login === undefined) return cluster.client(own)
    const options = cluster?.localAccess().login?.options
    if (options !== undefined) return new Kafka({ ...own, ...options, ...login })
    throw new ApiError('CONFLICT', 'no listener of the cluster accepts passwords any more')
  }
}

/** Browsers send a host's cookies to all of its ports, so cookie names include the port. */
function cookieName(c: MountedContext, kind: 'token' | 'login'): string {
  return `klamm_${kind}_${/:(\d+)$/.exec(hostOf(c))?.[1] ?? 'default'}`
}

function cookieOf(c: MountedContext, kind: 'token' | 'login'): string {
  return getCookie(c as Context, cookieName(c, kind)) ?? ''
}

/** An empty value deletes the cookie. */
function setOwnCookie(c: MountedContext, kind: 'token' | 'login', value: string): void {
  setCookie(c as Context, cookieName(c, kind), value, {
    // Hono's default is `/`; an empty path leaves the attribute out.
    path: cookiePathOf(c),
    httpOnly: true,
    sameSite: 'Strict',
    secure:
      c.req.url.startsWith('https:') || /^https\b/i.test(c.req.header('x-forwarded-proto') ?? ''),
    ...(value === '' && { maxAge: 0 }),
  })
}

/**
 * The console's path as the browser sees it, which is longer than `basePath` if a proxy or a
 * framework has removed a prefix. The page sends it. When a browser opens the URL with the token,
 * the result is empty, and the browser takes the directory of that URL (RFC 6265, 5.1.4).
 */
function cookiePathOf({ req, env }: MountedContext): string {
  if (req.method === 'GET' && req.header('accept')?.includes('text/html')) return ''
  const sent = req.header('klamm-console-path') ?? ''
  return /^\/[!-:<-~]*$/.test(sent) ? sent : env.basePath || '/'
}

function tokenCookieValue(token: string): string {
  return hashOf(`klamm console cookie ${token}`)
}
