// The contents of a key store or trust store, whichever format it was read from.

import type { KeyObject, X509Certificate } from 'node:crypto'

export interface StoredCertificate {
  readonly certificate: X509Certificate
  /** Keeps the trust settings of OpenSSL's `TRUSTED CERTIFICATE`, which X509Certificate drops. */
  readonly pem: string
  /** Whether a trust store trusts it: Java does not trust the issuers in the chain of a key. */
  readonly isTrusted: boolean
}

export interface StoreContents {
  readonly certificates: readonly StoredCertificate[]
  /** Decrypts the first private key, or throws. Undefined: the store has no private key. */
  readonly privateKey: ((password: string | undefined) => KeyObject) | undefined
}

/** The store's checksum or encryption does not fit the password. */
export class StorePasswordError extends Error {}

export function stored(certificate: X509Certificate, isTrusted: boolean): StoredCertificate {
  return { certificate, pem: certificate.toString(), isTrusted }
}
