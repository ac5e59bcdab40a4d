// The SASL authentication state of a connection, and the requests allowed in each phase (KIP-43,
// KIP-152, KIP-368). Independent of the mechanism: `SaslSession` reports success or failure.
//
//   greeting ──SaslHandshake──▶ exchange ──success──▶ open ──SaslHandshake──▶ exchange …
//       └───────────failure────────┴──failure──▶ over ◀───────failure────────────┘

import { assert } from '@klamm/base'
import { anonymous, type Principal } from '../principal.ts'

export type SaslPhase = 'greeting' | 'exchange' | 'open' | 'over'

const transitions: Readonly<Record<SaslPhase, readonly SaslPhase[]>> = {
  greeting: ['exchange', 'over'],
  exchange: ['open', 'over'],
  open: ['exchange', 'over'],
  over: [],
}

const saslHandshake = 17
const apiVersions = 18
const saslAuthenticate = 36

export interface Authentication {
  readonly principal: Principal
  /** How long the authentication is valid, in ms; Infinity for no expiry. */
  readonly validMs: number
}

/**
 * Invariant: the principal is anonymous until the first successful authentication. From then on,
 * the principal and the SASL mechanism never change.
 */
export class SaslMachine {
  #phase: SaslPhase = 'greeting'
  #mechanism: string | undefined
  #principal: Principal | undefined
  #expiresMs = Number.POSITIVE_INFINITY

  get phase(): SaslPhase {
    return this.#phase
  }

  get principal(): Principal {
    return this.#principal ?? anonymous
  }

  /** Whether the client has ever authenticated, even if the session has expired. */
  get hasAuthenticated(): boolean {
    return this.#principal !== undefined
  }

  isExpired(nowMs: number): boolean {
    return nowMs >= this.#expiresMs
  }

  /** Ends the session before its time. The client may still authenticate again. */
  expire(): void {
    this.#expiresMs = Number.NEGATIVE_INFINITY
  }

  /** Whether the request is allowed now. A disallowed request closes the connection. */
  allows(apiKey: number, nowMs: number): boolean {
    switch (this.#phase) {
      case 'greeting':
        return apiKey === apiVersions || apiKey === saslHandshake
      case 'exchange':
        return apiKey === saslAuthenticate
      case 'open':
        if (apiKey === saslHandshake) return true
        return apiKey !== saslAuthenticate && nowMs < this.#expiresMs
      case 'over':
        return false
    }
  }

  /**
   * Call when the client has chosen a supported mechanism. Returns false if the client chose a
   * different mechanism earlier on this connection.
   */
  selectMechanism(mechanism: string): boolean {
    this.#enter('exchange')
    const isSame = this.#mechanism === undefined || this.#mechanism === mechanism
    if (!isSame) this.#enter('over')
    this.#mechanism ??= mechanism
    return isSame
  }

  /**
   * Call when the client has authenticated. Returns false, and fails the session, if the client has
   * reauthenticated as a different principal.
   */
  authenticated({ principal, validMs }: Authentication, nowMs: number): boolean {
    const before = this.#principal ?? principal
    if (before.type !== principal.type || before.name !== principal.name) {
      this.#enter('over')
      return false
    }
    this.#enter('open')
    this.#principal = before
    this.#expiresMs = nowMs + validMs
    return true
  }

  authenticationFailed(): void {
    this.#enter('over')
  }

  #enter(phase: SaslPhase): void {
    assert(transitions[this.#phase].includes(phase), 'invalid SASL state transition', () => {
      return `${this.#phase} to ${phase}`
    })
    this.#phase = phase
  }
}
