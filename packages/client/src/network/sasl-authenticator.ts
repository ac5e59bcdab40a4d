// SASL authentication with the configured mechanism (KIP-43, KIP-152). This code does not use the
// connection directly: it sends requests through a `SendRequest` function.

import { untilAborted } from '@klamm/base/env'
import {
  type ApiSchema,
  bearerMessage,
  DecodeError,
  errorCodes,
  errorNameOf,
  plainMessage,
  type RequestOf,
  type ResponseOf,
  SaslAuthenticate,
  SaslHandshake,
  ScramClient,
  type ScramMechanism,
  scramHashes,
} from '@klamm/protocol'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import type { BearerSasl, BearerToken, SaslOptions } from './sasl-options.ts'

export type SendRequest = <S extends ApiSchema>(
  schema: S,
  body: RequestOf<S>,
) => Promise<ResponseOf<S>>

/** Sends a SASL token and resolves with the broker's reply. */
type SendToken = (token: Uint8Array) => Promise<Uint8Array>

/** Length of the SCRAM nonce; the same as in Kafka's own clients. */
const nonceBytes = 24

export class SaslAuthenticator {
  hasSucceeded = false
  readonly #options: SaslOptions
  readonly #secrets: ClientEnv['secrets']
  /**
   * The salted SCRAM password. Cached because computing it is deliberately slow and every
   * connection needs the same result.
   */
  #salted: { readonly how: string; readonly password: Promise<Uint8Array> } | undefined
  /** The calls of `oauthBearerProvider` that a connection is waiting for. */
  #awaitedTokens = 0

  constructor(options: SaslOptions, { secrets }: Pick<ClientEnv, 'secrets'>) {
    this.#options = options
    this.#secrets = secrets
  }

  get isAwaitingToken(): boolean {
    return this.#awaitedTokens > 0
  }

  /**
   * Authenticates and resolves with the session lifetime in ms; 0 means unlimited. Rejects with
   * KafkaError: SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, or the error from `ask`.
   * The signal ends the wait for the application's callback, which may never settle.
   */
  async run(ask: SendRequest, signal: AbortSignal): Promise<number> {
    const mechanism = this.#options.mechanism.toUpperCase()
    const { errorCode, mechanisms } = await ask(SaslHandshake, { mechanism })
    if (errorCode === errorCodes.ILLEGAL_SASL_STATE && mechanisms.length === 0) {
      const what = 'the broker does not use SASL on this listener: remove the option `sasl`'
      throw new KafkaError('ILLEGAL_SASL_STATE', what)
    }
    if (errorCode !== errorCodes.NONE) {
      const offered = `it offers ${mechanisms.join(', ') || 'none'}`
      throw new KafkaError(
        errorNameOf(errorCode),
        `the broker does not accept SASL mechanism ${mechanism}: ${offered}`,
      )
    }
    let lifetimeMs = 0
    const send: SendToken = async token => {
      const answer = await ask(SaslAuthenticate, { authBytes: token })
      if (answer.errorCode !== errorCodes.NONE) {
        const message = answer.errorMessage ?? `SASL authentication with ${mechanism} failed`
        throw new KafkaError(errorNameOf(answer.errorCode), message)
      }
      lifetimeMs = answer.sessionLifetimeMs
      return answer.authBytes
    }
    try {
      await this.#exchange(send, signal)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      throw new KafkaError('SASL_AUTHENTICATION_FAILED', error.message, { cause: error })
    }
    this.hasSucceeded = true
    return lifetimeMs
  }

  async #exchange(send: SendToken, signal: AbortSignal): Promise<void> {
    const options = this.#options
    if ('authenticate' in options) {
      await untilAborted(Promise.resolve(options.authenticate(send)), signal)
    } else if (options.mechanism === 'plain') {
      await send(plainMessage({ user: options.username, password: options.password }))
    } else if (options.mechanism === 'oauthbearer') {
      const { value, extensions } = await this.#token(options, signal)
      const problem = await send(bearerMessage(value, extensions))
      if (problem.byteLength === 0) return
      // A non-empty reply describes an error. RFC 7628 section 3.2.3 requires the client to
      // acknowledge this reply, after which the broker fails the authentication.
      await send(Uint8Array.of(1))
      throw new DecodeError(new TextDecoder().decode(problem))
    } else {
      const mechanism = options.mechanism === 'scram-sha-256' ? 'SCRAM-SHA-256' : 'SCRAM-SHA-512'
      await this.#scramExchange(mechanism, options, send)
    }
  }

  async #token(options: BearerSasl, signal: AbortSignal): Promise<BearerToken> {
    this.#awaitedTokens += 1
    try {
      return await untilAborted(Promise.resolve(options.oauthBearerProvider()), signal)
    } finally {
      this.#awaitedTokens -= 1
    }
  }

  async #scramExchange(
    mechanism: ScramMechanism,
    { username, password }: { readonly username: string; readonly password: string },
    send: SendToken,
  ): Promise<void> {
    const nonce = base64url(this.#secrets.random(nonceBytes))
    const client = new ScramClient(mechanism, username, nonce)
    const how = client.challenged(await send(client.first()))
    const key = `${how.iterations} ${base64url(how.salt)}`
    if (this.#salted?.how !== key) {
      const salted = this.#secrets.salted(scramHashes[mechanism], password, how)
      this.#salted = { how: key, password: salted }
    }
    client.check(await send(client.answer(await this.#salted.password)))
  }
}

function base64url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64url')
}
