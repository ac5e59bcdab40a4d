// IAM authentication as in Amazon MSK: verifies a client's signed request with local access keys,
// and calls no AWS service. The session ends when the signature expires, or its key is removed.

import type { Logger } from '@klamm/base/env'
import type { CheckToken, TokenChecks } from '@klamm/broker'
import {
  type ConnectRequest,
  connectAction,
  connectService,
  httpRequestOf,
  readIamMessage,
  readIamToken,
} from './connect-request.ts'
import {
  type AccessKey,
  type AccessKeys,
  type Rejected,
  readSignature,
  rejected,
  remainingMs,
  type SignedRequest,
  type Verified,
  verifyRequest,
  wrongService,
} from './sigv4.ts'

/**
 * The maximum length of an IAM message or token. It is several times the length of a request with
 * the longest AWS session token.
 */
const maxTextLength = 32 * 1024

export class IamAuthenticator {
  readonly #keys: AccessKeys | 'any'
  readonly #log: Logger
  readonly #region: string | undefined
  /** The keys that the current task has looked up. */
  readonly #lookedUp = new Map<string, AccessKey | undefined>()

  /**
   * If `keys` is 'any', signatures are not verified, and the access key id is used as the user
   * name. With `region`, signatures for other regions are rejected.
   */
  constructor(keys: AccessKeys | 'any', log: Logger, region?: string) {
    this.#region = region
    this.#keys = keys
    this.#log = log
  }

  /** The token validators for a listener. `checkJwt` validates bearer tokens that are not IAM's. */
  checks(checkJwt?: CheckToken): TokenChecks {
    const checkIamToken = this.#check(readIamToken)
    return {
      checkIamMessage: this.#check(readIamMessage),
      // Tell the two token types apart: a JWT contains dots, and a base64url IAM token does not.
      checkToken: (token, wallMs) =>
        ((token.includes('.') && checkJwt) || checkIamToken)(token, wallMs),
    }
  }

  verify(request: SignedRequest, nowMs: number): Verified | Rejected {
    const result = this.#verifySignature(request, nowMs)
    if (!result.isValid || (this.#region ?? result.region) === result.region) return result
    return rejected('invalid', `the signature must be for the region ${this.#region}`)
  }

  #verifySignature(request: SignedRequest, nowMs: number): Verified | Rejected {
    const keys = this.#keys
    if (keys !== 'any') return verifyRequest(request, { keys, services: [connectService], nowMs })
    const signature = readSignature(request)
    if ('problem' in signature) return signature
    const { accessKeyId, region, service } = signature
    if (service !== connectService) return wrongService([connectService])
    const validMs = remainingMs(signature, nowMs)
    if (typeof validMs !== 'number') return validMs
    return { isValid: true, accessKeyId, user: accessKeyId, region, validMs }
  }

  #watch(accessKeyId: string): () => boolean {
    const keys = this.#keys
    if (keys === 'any') return () => false
    const checked = keys.get(accessKeyId)
    return () => {
      const key = this.#currentKey(keys, accessKeyId)
      return key?.secretAccessKey !== checked?.secretAccessKey || key?.user !== checked?.user
    }
  }

  /** A look-up asks the file system, so a check of all connections makes only one for each key. */
  #currentKey(keys: AccessKeys, accessKeyId: string): AccessKey | undefined {
    if (this.#lookedUp.size === 0) void Promise.resolve().then(() => this.#lookedUp.clear())
    if (!this.#lookedUp.has(accessKeyId)) this.#lookedUp.set(accessKeyId, keys.get(accessKeyId))
    return this.#lookedUp.get(accessKeyId)
  }

  #check(read: (text: string) => ConnectRequest | undefined): CheckToken {
    return async (text, wallMs) => {
      const request = text.length > maxTextLength ? undefined : read(text)
      const result =
        request?.query.get('Action') === connectAction
          ? this.verify(httpRequestOf(request), wallMs)
          : rejected('malformed', `the client did not send a signed ${connectAction} request`)
      if (result.isValid) {
        const { user, validMs, accessKeyId } = result
        return { user, validMs, isRevoked: this.#watch(accessKeyId) }
      }
      this.#log.warn('rejected an IAM signature', { reason: result.message })
      return undefined
    }
  }
}
