// The SASL authentication of one connection: drives the state machine with the mechanism's results.

import type { Clock, Logger } from '@klamm/base/env'
import {
  DecodeError,
  errorCodes,
  type SaslAuthenticateResponse,
  type SaslHandshakeResponse,
} from '@klamm/protocol'
import type { Principal } from '../principal.ts'
import type { Exchange, IsRevoked, Step } from './exchanges.ts'
import { SaslMachine } from './sasl-machine.ts'

export interface SaslSessionOptions {
  /** The listener's enabled mechanisms by name, in the order advertised to clients. */
  readonly mechanisms: ReadonlyMap<string, () => Exchange>
  /** Clients must reauthenticate after this time, in ms (KIP-368); Infinity for never. */
  readonly maxReauthMs: number
  /** The delay before responding to a failed authentication, in ms. */
  readonly failureDelayMs: number
  readonly clock: Clock
  readonly log: Logger
  readonly remoteAddress: string
  /** The request size limit before authentication. */
  readonly maxRequestBytes: number
}

const noBytes = new Uint8Array()

export class SaslSession {
  readonly #options: SaslSessionOptions
  readonly #machine = new SaslMachine()
  #mechanism = ''
  #exchange: Exchange | undefined
  #hasBareTokens = false
  #isRevoked: IsRevoked | undefined

  constructor(options: SaslSessionOptions) {
    this.#options = options
  }

  get maxRequestBytes(): number {
    return this.hasAuthenticated ? Number.POSITIVE_INFINITY : this.#options.maxRequestBytes
  }

  get principal(): Principal {
    return this.#machine.principal
  }

  /** Whether the client has ever authenticated. */
  get hasAuthenticated(): boolean {
    return this.#machine.hasAuthenticated
  }

  /** Whether authentication is in progress. If so, requests must be handled one at a time. */
  get isExchanging(): boolean {
    return this.#machine.phase !== 'open'
  }

  /** Authentication failed: the connection closes after the response is sent. */
  get hasFailed(): boolean {
    return this.#machine.phase === 'over'
  }

  /** Whether the next frame and its response are raw SASL tokens. */
  get expectsRawToken(): boolean {
    return this.#hasBareTokens && this.#machine.phase === 'exchange'
  }

  get isExpired(): boolean {
    return this.#machine.isExpired(this.#options.clock.monotonicMs())
  }

  /**
   * Whether the password or key of the latest login is no longer valid. If so, the session allows
   * no further request. Requests do not call this, so that they pay nothing for it.
   */
  checkRevoked(): boolean {
    const isRevoked = this.#isRevoked?.() === true
    if (isRevoked) this.#machine.expire()
    return isRevoked
  }

  allows(apiKey: number): boolean {
    return this.#machine.allows(apiKey, this.#options.clock.monotonicMs())
  }

  /** With `hasBareTokens`, frames are raw SASL tokens until authentication completes. */
  handshake(mechanism: string, { hasBareTokens = false } = {}): SaslHandshakeResponse {
    this.#hasBareTokens = hasBareTokens
    const mechanisms = [...this.#options.mechanisms.keys()]
    const begin = this.#options.mechanisms.get(mechanism)
    if (begin === undefined) {
      this.#machine.authenticationFailed()
      this.#logFailure('unsupported SASL mechanism')
      return { errorCode: errorCodes.UNSUPPORTED_SASL_MECHANISM, mechanisms }
    }
    this.#mechanism = mechanism
    if (!this.#machine.selectMechanism(mechanism)) {
      this.#logFailure('the mechanism changed during reauthentication')
      return { errorCode: errorCodes.ILLEGAL_SASL_STATE, mechanisms }
    }
    this.#exchange = begin()
    return { errorCode: errorCodes.NONE, mechanisms }
  }

  async authenticate(token: Uint8Array, signal: AbortSignal): Promise<SaslAuthenticateResponse> {
    const { maxReauthMs, failureDelayMs, clock } = this.#options
    const step = await this.#step(token, signal)
    if (step.kind === 'more') return answer({ authBytes: step.token })
    if (step.kind === 'authenticated' && step.isRevoked?.() !== true) {
      const principal = { type: 'User', name: step.user }
      const validMs = Math.floor(Math.min(maxReauthMs, step.validMs ?? Number.POSITIVE_INFINITY))
      if (this.#machine.authenticated({ principal, validMs }, clock.monotonicMs())) {
        this.#isRevoked = step.isRevoked
        const sessionLifetimeMs = Number.isSafeInteger(validMs) ? validMs : 0
        return answer({ authBytes: step.token, sessionLifetimeMs })
      }
      this.#logFailure('the principal changed during reauthentication')
    } else {
      this.#machine.authenticationFailed()
      this.#logFailure('invalid credentials')
    }
    if (failureDelayMs > 0) await clock.sleep(failureDelayMs, signal)
    // The wording is Apache Kafka's.
    const errorMessage =
      'Authentication failed during authentication due to invalid credentials ' +
      `with SASL mechanism ${this.#mechanism}`
    return answer({ errorCode: errorCodes.SASL_AUTHENTICATION_FAILED, errorMessage })
  }

  async #step(token: Uint8Array, signal: AbortSignal): Promise<Step> {
    try {
      return (await this.#exchange?.(token, signal)) ?? { kind: 'failed' }
    } catch (error) {
      if (error instanceof DecodeError) return { kind: 'failed' }
      throw error
    }
  }

  /** Never logs client input: users sometimes type a password as the user name. */
  #logFailure(reason: string): void {
    const { log, remoteAddress } = this.#options
    log.warn('authentication failed', { remote: remoteAddress, reason, mechanism: this.#mechanism })
  }
}

function answer(more: Partial<SaslAuthenticateResponse>): SaslAuthenticateResponse {
  return {
    errorCode: errorCodes.NONE,
    errorMessage: null,
    authBytes: noBytes,
    sessionLifetimeMs: 0,
    ...more,
  }
}
