// The server side of each SASL mechanism: takes a client token and returns the next step. A
// malformed token throws DecodeError.

import { Buffer } from 'node:buffer'
import type { Clock, Secrets } from '@klamm/base/env'
import {
  isPasswordOf,
  readBearerMessage,
  readPlainMessage,
  type ScramMechanism,
  ScramServer,
  scramHashes,
} from '@klamm/protocol'
import type { UsersImage } from '../../metadata/index.ts'
import { mechanismOf, verifierFor } from './credentials.ts'

/** Whether the password or key of a login has been changed or deleted since it was checked. */
export type IsRevoked = () => boolean

export type Step =
  | { readonly kind: 'more'; readonly token: Uint8Array }
  | {
      readonly kind: 'authenticated'
      readonly token: Uint8Array
      readonly user: string
      /** How long the authentication is valid, in ms. Default: indefinitely. */
      readonly validMs?: number
      readonly isRevoked?: IsRevoked
    }
  | { readonly kind: 'failed' }

/** Handles the next token; the signal cancels the step. Not called after the exchange ends. */
export type Exchange = (token: Uint8Array, signal: AbortSignal) => Step | Promise<Step>

/** Resolves with the token's user and remaining validity in ms, or undefined if it is invalid. */
export type CheckToken = (
  token: string,
  wallMs: number,
) => Promise<
  { readonly user: string; readonly validMs: number; readonly isRevoked?: IsRevoked } | undefined
>

/**
 * The functions that validate login tokens on a listener. If a function is undefined, the listener
 * rejects every token of that mechanism.
 */
export interface TokenChecks {
  /** Validates the bearer tokens of the OAUTHBEARER mechanism. */
  readonly checkToken?: CheckToken | undefined
  /** Validates the tokens of the AWS_MSK_IAM mechanism. A token is the client's JSON message. */
  readonly checkIamMessage?: CheckToken | undefined
}

export interface ExchangeDependencies extends TokenChecks {
  readonly clock: Clock
  /** The users in the current metadata. */
  readonly users: () => UsersImage
  readonly secrets: Secrets
}

/**
 * The same nonce size as in Kafka. The nonce is encoded as base64url, which uses only characters
 * that SCRAM messages allow.
 */
const nonceBytes = 24

const noBytes = new Uint8Array()

export function scramExchange(
  mechanism: ScramMechanism,
  { users, secrets }: ExchangeDependencies,
): Exchange {
  const nonce = Buffer.from(secrets.random(nonceBytes)).toString('base64url')
  const server = new ScramServer(mechanism, nonce)
  let login: { readonly user: string; readonly isRevoked: IsRevoked } | undefined
  return message => {
    if (login === undefined) {
      const user = server.begin(message)
      login = { user, isRevoked: watchCredential(users, user, mechanism) }
      return { kind: 'more', token: server.challenge(verifierFor(users(), user, mechanism)) }
    }
    const token = server.finish(message)
    return token === undefined ? { kind: 'failed' } : { kind: 'authenticated', token, ...login }
  }
}

/** Call it in the turn that reads the verifier, so that a change during the login is noticed. */
function watchCredential(
  users: () => UsersImage,
  user: string,
  mechanism: ScramMechanism,
): IsRevoked {
  const storedKey = (): string | undefined => users().credentialOf(user, mechanism)?.storedKey
  const checked = storedKey()
  return () => storedKey() !== checked
}

/** Takes equally long for a user who does not exist. */
export async function isPasswordRight(
  users: UsersImage,
  secrets: Secrets,
  { user, password }: { readonly user: string; readonly password: string },
  signal?: AbortSignal,
): Promise<boolean> {
  const mechanism = mechanismOf(users, user)
  const verifier = verifierFor(users, user, mechanism)
  const salted = await secrets.salted(scramHashes[mechanism], password, verifier, signal)
  return isPasswordOf(mechanism, verifier, salted)
}

export function plainExchange({ users, secrets }: ExchangeDependencies): Exchange {
  return async (message, signal) => {
    const { user, password } = readPlainMessage(message)
    const mechanism = mechanismOf(users(), user)
    const hasChanged = watchCredential(users, user, mechanism)
    // A new credential of the preferred mechanism replaces the password too.
    const isRevoked = (): boolean =>
      hasChanged() || (mechanism !== 'SCRAM-SHA-512' && mechanismOf(users(), user) !== mechanism)
    const isRight = await isPasswordRight(users(), secrets, { user, password }, signal)
    return isRight ? { kind: 'authenticated', token: noBytes, user, isRevoked } : { kind: 'failed' }
  }
}

/**
 * The OAUTHBEARER exchange. An invalid token fails immediately, without the error challenge of RFC
 * 7628 section 3.2.3, because not all clients handle that challenge.
 */
export function bearerExchange({ checkToken, clock }: ExchangeDependencies): Exchange {
  return async message => {
    const found = await checkToken?.(readBearerMessage(message), clock.wallMs())
    return found === undefined
      ? { kind: 'failed' }
      : { kind: 'authenticated', token: noBytes, ...found }
  }
}

/**
 * The exchange of Amazon MSK's AWS_MSK_IAM mechanism. The response must have exactly the fields
 * `version` and `request-id`: AWS's Java client fails if it is empty or has other fields.
 */
export function iamExchange({ checkIamMessage, clock, secrets }: ExchangeDependencies): Exchange {
  return async message => {
    const found = await checkIamMessage?.(Buffer.from(message).toString(), clock.wallMs())
    if (found === undefined) return { kind: 'failed' }
    const requestId = Buffer.from(secrets.random(16)).toString('hex')
    const response = JSON.stringify({ version: '2020_10_22', 'request-id': requestId })
    return { kind: 'authenticated', token: Buffer.from(response), ...found }
  }
}
