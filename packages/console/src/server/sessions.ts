// Authenticates requests. A browser proves two things independently: that it has presented the
// console's token, which needs no server-side state, and that it has a login session, which has its
// own Kafka clients.
//
// Each proof has two halves. One is a cookie, which browsers also send to every other port of the
// host. The other is a part of the page's key, which only the console's own origin can read, but
// which appears in the URLs of downloads. Neither opens anything alone.

import type { Clock, Timer } from '@klamm/base/env'
import { Kafka, KafkaError, type KafkaOptions, type PasswordSasl } from '@klamm/client'
import { hashOf, hostOf, isSame, newToken } from '@klamm/cluster/http/access'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { Context } from 'hono'
import { getCookie, setCookie } from 'hono/cookie'
import type { KeyParameter } from '../api/session.ts'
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

/** What a browser has proved. The page's key has one part for each, in this order. */
const proofs = ['token', 'login'] as const

type Proof = (typeof proofs)[number]

const clientId = 'klamm-console'

export const keyParameter: KeyParameter = 'consoleKey'

export class Sessions {
  readonly #settings: Settings
  readonly #clock: Clock
  /** The user that all requests share if the console has no login. */
  readonly #shared: User | undefined
  /** Login sessions, keyed by `loginIdOf`, least recently used first. */
  readonly #logins = new Map<string, Login>()
  readonly #pending = new Set<User>()

  constructor(settings: Settings, clock: Clock) {
    this.#settings = settings
    this.#clock = clock
    if (settings.login === undefined) this.#shared = new User(null, this.#access(), clock)
  }

  /**
   * Whether the request proves that its sender knows the console's access token, through either the
   * cookie and the key, or a Bearer header. Always true if the console has no token.
   */
  hasToken(c: MountedContext): boolean {
    const { token } = this.#settings
    if (token === undefined) return true
    const { cookie, key } = halvesOfToken(token)
    const hasBoth = isSame(`${cookieOf(c, 'token')} ${keyOf(c, 'token')}`, `${cookie} ${key}`)
    return hasBoth || isSame(c.req.header('authorization') ?? '', `Bearer ${token}`)
  }

  /** Sets the cookie and returns the page's new key, or undefined if the token is wrong. */
  acceptToken(c: MountedContext, given: string): string | undefined {
    const { token } = this.#settings
    if (token === undefined) return keyWith(c, 'token', '')
    if (!isSame(given, token)) return undefined
    const { cookie, key } = halvesOfToken(token)
    setOwnCookie(c, 'token', cookie)
    return keyWith(c, 'token', key)
  }

  /**
   * Returns the request's user, or undefined if a login is required and the request has no login
   * session. Does not check the console's access token; `requireToken` does that.
   */
  userOf(c: MountedContext): User | undefined {
    if (this.#shared !== undefined) return this.#shared
    const id = loginIdOf(c)
    const login = this.#logins.get(id)
    if (login === undefined) return undefined
    this.#logins.delete(id)
    this.#logins.set(id, login)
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
  async logIn(
    c: MountedContext,
    username: string,
    password: string,
  ): Promise<{ readonly user: User; readonly key: string }> {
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
    const [cookie, key] = [newToken(), newToken()]
    const id = hashOf(`${cookie} ${key}`)
    // End this browser's previous session first, so that it does not count against the limits.
    const ended = [this.#end(loginIdOf(c)), this.#evictLoginIfAtLimit(username)]
    const expiry = this.#clock.setTimer(loginMs, () => void this.#end(id))
    this.#logins.set(id, { user, expiry })
    setOwnCookie(c, 'login', cookie)
    await Promise.all(ended)
    return { user, key: keyWith(c, 'login', key) }
  }

  /** Ends the request's login session. Returns false if it has none. */
  async logOut(c: MountedContext): Promise<boolean> {
    const id = loginIdOf(c)
    if (!this.#logins.has(id)) return false
    setOwnCookie(c, 'login', '')
    await this.#end(id)
    return true
  }

  async close(): Promise<void> {
    const ended = [...this.#logins.keys()].map(id => this.#end(id))
    await Promise.all([...ended, ...[this.#shared, ...this.#pending].map(user => user?.close())])
  }

  /** Ends the least recently used login session if adding another would exceed a limit. */
  async #evictLoginIfAtLimit(username: string): Promise<void> {
    const all = [...this.#logins]
    const own = all.filter(([, { user }]) => user.name === username)
    const [oldest] = own.length >= maxLoginsPerUser ? own : all.length >= maxLogins ? all : []
    if (oldest !== undefined) await this.#end(oldest[0])
  }

  async #end(id: string): Promise<void> {
    const login = this.#logins.get(id)
    this.#logins.delete(id)
    login?.expiry.cancel()
    await login?.user.close()
  }

  #access(sasl?: PasswordSasl): Access {
    const credentials = sasl && { username: sasl.username, password: sasl.password }
    return {
      // A retry would outlast the check of the login, which then could not end it.
      connect: () => this.#kafka(sasl && { sasl, authenticationRetryMs: 0 }),
      registryOptions: () => registryOptionsOf(this.#settings, credentials),
    }
  }

  #kafka(login?: Pick<KafkaOptions, 'sasl' | 'authenticationRetryMs'>): Kafka {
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
function cookieName(c: MountedContext, kind: Proof): string {
  return `klamm_${kind}_${/:(\d+)$/.exec(hostOf(c))?.[1] ?? 'default'}`
}

function cookieOf(c: MountedContext, kind: Proof): string {
  return getCookie(c as Context, cookieName(c, kind)) ?? ''
}

/** Links and EventSource cannot send a header, so they have the key in their URL. */
function keyOf({ req }: MountedContext, kind: Proof): string {
  const key = req.header('klamm-console-key') ?? req.query(keyParameter) ?? ''
  return key.split('.')[proofs.indexOf(kind)] ?? ''
}

function keyWith(c: MountedContext, kind: Proof, part: string): string {
  return proofs.map(each => (each === kind ? part : keyOf(c, each))).join('.')
}

function loginIdOf(c: MountedContext): string {
  return hashOf(`${cookieOf(c, 'login')} ${keyOf(c, 'login')}`)
}

/** An empty value deletes the cookie. */
function setOwnCookie(c: MountedContext, kind: Proof, value: string): void {
  setCookie(c as Context, cookieName(c, kind), value, {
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
 * framework has removed a prefix. The page sends it.
 */
function cookiePathOf({ req, env }: MountedContext): string {
  const sent = req.header('klamm-console-path') ?? ''
  return /^\/[!-:<-~]*$/.test(sent) ? sent : env.basePath || '/'
}

function halvesOfToken(token: string): Record<'cookie' | 'key', string> {
  const half = (name: string): string => hashOf(`klamm console ${name} ${token}`)
  return { cookie: half('cookie'), key: half('key') }
}
