// Types and validation of `KafkaOptions.sasl`, which uses KafkaJS's option names.

import { KafkaError } from '../errors.ts'

/** Username and password authentication. Without TLS, `plain` sends the password in cleartext. */
export interface PasswordSasl {
  readonly mechanism: 'plain' | 'scram-sha-256' | 'scram-sha-512'
  readonly username: string
  readonly password: string
}

/**
 * OAuth authentication. The provider is called for each authentication and should return a fresh
 * token.
 */
export interface BearerSasl {
  readonly mechanism: 'oauthbearer'
  readonly oauthBearerProvider: () => BearerToken | Promise<BearerToken>
}

/** An OAuth token for SASL/OAUTHBEARER. */
export interface BearerToken {
  readonly value: string
  /** SASL extensions to send with the token (KIP-342). */
  readonly extensions?: Readonly<Record<string, string>>
}

/** A custom SASL mechanism. */
export interface CustomSasl {
  readonly mechanism: string
  /**
   * Runs the exchange. `send` sends a token and resolves with the broker's reply, or rejects if the
   * broker returns an error.
   */
  readonly authenticate: (send: (token: Uint8Array) => Promise<Uint8Array>) => Promise<void>
}

/** How the client authenticates: with a password, a token or a custom mechanism. */
export type SaslOptions = PasswordSasl | BearerSasl | CustomSasl

/**
 * Validates the SASL options, and throws ERR_INVALID_ARGUMENT if they are invalid. The error
 * message never contains credentials.
 */
export function checkSasl(options: SaslOptions): void {
  const problem = problemWith(options)
  if (problem !== undefined) throw new KafkaError('ERR_INVALID_ARGUMENT', `sasl: ${problem}`)
}

function problemWith(options: SaslOptions): string | undefined {
  // The TypeError of `in` would quote a string, which may be the password.
  if (typeof options !== 'object' || options === null) return 'it must be an object'
  if ('authenticate' in options) return undefined
  switch (options.mechanism) {
    case 'oauthbearer':
      return typeof options.oauthBearerProvider === 'function'
        ? undefined
        : 'oauthBearerProvider must be a function that returns a token'
    case 'plain':
    case 'scram-sha-256':
    case 'scram-sha-512':
      if (typeof options.username !== 'string' || options.username === '') {
        return 'username must be a non-empty string'
      }
      return typeof options.password === 'string' ? undefined : 'password must be a string'
    default:
      return 'mechanism must be plain, scram-sha-256, scram-sha-512 or oauthbearer'
  }
}
