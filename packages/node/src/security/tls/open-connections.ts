// Ends a connection when its peer's certificate expires or loses its trust (SEC-7). OpenSSL checks
// a certificate only in a full handshake. See docs/internals/design/security.md#the-end-of-a-login.

import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import type { Logger } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'

interface Admission {
  readonly certificate: X509Certificate
  untilMs: number
}

export class OpenConnections {
  readonly #open = new Map<TLSSocket, Admission>()
  readonly #log: Logger
  readonly #listener: string
  #trusted: readonly X509Certificate[] = []

  constructor(listener: string, log: Logger) {
    this.#listener = listener
    this.#log = log
  }

  /** Takes a socket after its handshake. Destroys one that has resumed an expired session. */
  add(socket: TLSSocket): void {
    // On an outgoing socket, `getPeerX509Certificate` works only once.
    const raw = socket.authorized ? socket.getPeerCertificate()?.raw : undefined
    if (raw === undefined) return
    const certificate = new X509Certificate(raw)
    const admission = {
      certificate,
      untilMs: this.#trustedUntilMs(certificate) ?? endOf(certificate),
    }
    this.#open.set(socket, admission)
    socket.once('close', () => this.#open.delete(socket))
    this.#check(socket, admission)
  }

  trust(trusted: readonly X509Certificate[]): void {
    const prints = new Set(trusted.map(each => each.fingerprint256))
    const hasLost = this.#trusted.some(each => !prints.has(each.fingerprint256))
    this.#trusted = trusted
    for (const each of this.#open.values())
      each.untilMs = this.#trustedUntilMs(each.certificate) ?? (hasLost ? -Infinity : each.untilMs)
  }

  endInvalid(): void {
    for (const [socket, admission] of this.#open) this.#check(socket, admission)
  }

  /** Undefined unless the trust store has the certificate or its issuer. */
  #trustedUntilMs(own: X509Certificate): number | undefined {
    const anchors = this.#trusted.filter(
      ca =>
        ca.fingerprint256 === own.fingerprint256 ||
        (own.checkIssued(ca) && own.verify(ca.publicKey)),
    )
    return anchors.length > 0 ? Math.min(endOf(own), Math.max(...anchors.map(endOf))) : undefined
  }

  #check(socket: TLSSocket, { certificate, untilMs }: Admission): void {
    if (nodeClock.wallMs() <= untilMs) return
    const reason =
      untilMs === -Infinity
        ? 'issuer is not in the changed trust store'
        : 'certificate or CA has expired'
    this.#log.warn(`closed a connection whose ${reason}`, {
      listener: this.#listener,
      remoteAddress: socket.remoteAddress,
      subject: certificate.subject?.replaceAll('\n', ','),
    })
    socket.destroy()
  }
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo)
}
