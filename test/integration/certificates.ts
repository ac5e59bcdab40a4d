// Certificates for tests, signed by a temporary certificate authority (CA).

import { generate } from 'selfsigned'

export interface Certificate {
  readonly cert: string
  readonly key: string
}

/** Default: a year from now. */
interface Validity {
  readonly notBeforeDate?: Date
  readonly notAfterDate?: Date
}

/** Creates a self-signed CA certificate. */
export async function authority(validity: Validity = {}, name = 'authority'): Promise<Certificate> {
  const extensions = [
    { name: 'basicConstraints' as const, cA: true, critical: true },
    { name: 'keyUsage' as const, keyCertSign: true, digitalSignature: true, critical: true },
  ]
  return certificate(name, { extensions, ...validity })
}

/** A certificate signed by `ca`: for `localhost` and 127.0.0.1, or for a client called `name`. */
export async function signed(
  ca: Certificate,
  name: string,
  validity: Validity = {},
): Promise<Certificate> {
  return certificate(name, { ca, ...validity })
}

async function certificate(
  name: string,
  options: Parameters<typeof generate>[1],
): Promise<Certificate> {
  const made = await generate([{ name: 'commonName', value: name }], {
    keyType: 'ec',
    algorithm: 'sha256',
    ...options,
  })
  return { cert: made.cert, key: made.private }
}
