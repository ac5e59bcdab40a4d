// Certificates for tests, signed by a temporary certificate authority (CA).

import { generate } from 'selfsigned'

export interface Certificate {
  readonly cert: string
  readonly key: string
}

/** Creates a self-signed CA certificate. */
export async function authority(): Promise<Certificate> {
  const extensions = [
    { name: 'basicConstraints' as const, cA: true, critical: true },
    { name: 'keyUsage' as const, keyCertSign: true, digitalSignature: true, critical: true },
  ]
  return certificate('authority', { extensions })
}

/** A certificate signed by `ca`: for `localhost` and 127.0.0.1, or for a client called `name`. */
export async function signed(ca: Certificate, name: string): Promise<Certificate> {
  return certificate(name, { ca })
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

/** A certificate with these dates. Without `ca`, it is that of a new CA. */
export async function dated(
  name: string,
  dates: { readonly notBeforeDate: Date; readonly notAfterDate: Date },
  ca?: Certificate,
): Promise<Certificate> {
  const extensions = [{ name: 'basicConstraints' as const, cA: true, critical: true }]
  return certificate(name, { ...dates, ...(ca ? { ca } : { extensions }) })
}
