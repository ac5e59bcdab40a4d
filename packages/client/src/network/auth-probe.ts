// Detects brokers that require SASL when the client has none configured. Such a broker closes the
// connection on the first request without returning an error, so the client sends a SaslHandshake
// on its next connection to find out whether SASL is required.

import { SaslHandshake } from '@klamm/protocol'
import { KafkaError } from '../errors.ts'
import type { SendRequest } from './sasl-authenticator.ts'
import type { Versions } from './versions.ts'

/**
 * No broker offers this mechanism (RFC 4505), so the broker rejects a handshake that requests it,
 * and lists the enabled mechanisms in the response.
 */
const mechanism = 'ANONYMOUS'

export class AuthProbe {
  #isSuspect = false

  /** Records that a connection closed before it served any request. */
  closedEarly(): void {
    this.#isSuspect = true
  }

  /** Rejects with SASL_AUTHENTICATION_FAILED if the broker requires authentication. */
  async check(versions: Versions, ask: SendRequest): Promise<void> {
    if (!this.#isSuspect || versions.highest(SaslHandshake) < 0) return
    const { mechanisms } = await ask(SaslHandshake, { mechanism })
    if (mechanisms.length > 0) {
      const what = `the broker requires SASL authentication with ${mechanisms.join(' or ')}: set the option \`sasl\``
      throw new KafkaError('SASL_AUTHENTICATION_FAILED', what)
    }
    this.#isSuspect = false
  }
}
