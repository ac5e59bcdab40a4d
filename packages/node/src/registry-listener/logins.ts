// Authenticates the registry's clients: by a user's password, an OAuth token or a certificate.
// Checking a password is slow by design, so a success is remembered for a while.

import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock, Logger } from '@klamm/base/env'
import { verifiedSubject } from '@klamm/base/node'
import type { ListenerOptions } from '@klamm/broker'
import {
  anonymous,
  type Principal,
  RegistryError,
  type RegistryFront,
} from '@klamm/broker/schema-registry'

export interface LoginOptions {
  readonly needsLogin: boolean
  readonly listener: ListenerOptions | undefined
  readonly clock: Clock
  readonly log: Logger
}

interface Login {
  readonly principal: Principal
  readonly untilMs: number
}

const rememberMs = 60_000
const maxRemembered = 1_000

/** Leaves the password checks of Kafka clients their turn. */
const maxChecking = 64

/** Slows down guessing, like `connection.failed.authentication.delay.ms`. */
const failureDelayMs = 100

export class Logins {
  readonly #front: RegistryFront
  readonly #options: LoginOptions
  /** By the hash of the Authorization header. */
  readonly #remembered = new Map<string, Login>()
  /** The same for the checks in progress, which concurrent requests of a client share. */
  readonly #checking = new Map<string, Promise<Principal>>()
  /** The cluster's users when the remembered logins were checked. */
  #users: object | undefined
  readonly #certified = new WeakMap<Socket, Principal | undefined>()

  constructor(front: RegistryFront, options: LoginOptions) {
    this.#front = front
    this.#options = options
  }

  /** The request's principal, if it is known without waiting. */
  known({ headers: { authorization }, socket }: IncomingMessage): Principal | undefined {
    const { needsLogin, clock } = this.#options
    // Like an open Kafka listener, an open registry of a cluster without users checks nothing.
    const isIgnored = !needsLogin && !this.#front.users.hasEverHadUsers
    if (authorization === undefined || isIgnored) return this.#withoutHeader(socket)
    if (this.#users !== this.#front.users) return undefined
    const login = this.#remembered.get(hashOf(authorization))
    return login !== undefined && clock.monotonicMs() < login.untilMs ? login.principal : undefined
  }

  /** Rejects with RegistryError. */
  async check({ headers: { authorization }, socket }: IncomingMessage): Promise<Principal> {
    if (authorization === undefined) throw unauthenticated('send a user name and a password')
    const key = hashOf(authorization)
    let checking = this.#checking.get(key)
    if (checking === undefined) {
      if (this.#checking.size >= maxChecking) {
        throw new RegistryError('tooManyRequests', 'Too many logins are in progress; try again')
      }
      checking = this.#check(authorization, socket.remoteAddress).finally(() =>
        this.#checking.delete(key),
      )
      this.#checking.set(key, checking)
    }
    return await checking
  }

  async #check(authorization: string, remote: string | undefined): Promise<Principal> {
    const { clock, log } = this.#options
    const { users } = this.#front
    const found = await this.#userOf(authorization)
    if (found === undefined) {
      log.warn('authentication failed', { remote, reason: 'wrong credentials', mechanism: 'HTTP' })
      await clock.sleep(failureDelayMs)
      throw unauthenticated('wrong credentials')
    }
    if (this.#users !== users || this.#remembered.size >= maxRemembered) this.#remembered.clear()
    this.#users = users
    const principal = { type: 'User', name: found.user }
    const untilMs = clock.monotonicMs() + Math.min(rememberMs, found.validMs)
    this.#remembered.set(hashOf(authorization), { principal, untilMs })
    return principal
  }

  async #userOf(authorization: string) {
    const { listener, clock } = this.#options
    const [, scheme = '', token = ''] = /^(\w+) +(\S+)$/.exec(authorization) ?? []
    if (scheme.toLowerCase() === 'bearer')
      return await listener?.checkToken?.(token, clock.wallMs())
    const [user = '', ...rest] = Buffer.from(token, 'base64').toString().split(':')
    if (scheme.toLowerCase() !== 'basic' || rest.length === 0) return undefined
    const isRight = await this.#front.isPasswordRight(user, rest.join(':'))
    return isRight ? { user, validMs: rememberMs } : undefined
  }

  #withoutHeader(socket: Socket): Principal | undefined {
    const { needsLogin, listener } = this.#options
    const nobody = needsLogin ? undefined : anonymous
    if (listener?.protocol !== 'SSL') return nobody
    if (!this.#certified.has(socket)) {
      const subject = verifiedSubject(socket)
      const user = subject && (listener.userOf === undefined ? subject : listener.userOf(subject))
      this.#certified.set(
        socket,
        subject === undefined ? nobody : user && { type: 'User', ...user },
      )
    }
    return this.#certified.get(socket)
  }
}

function unauthenticated(problem: string): RegistryError {
  return new RegistryError('unauthenticated', `Unauthorized: ${problem}`)
}

function hashOf(authorization: string): string {
  return createHash('sha256').update(authorization).digest('base64')
}
