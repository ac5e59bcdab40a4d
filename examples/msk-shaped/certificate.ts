// A self-signed certificate for all brokers of the example. In production, use your own CA.

import { writeFile } from 'node:fs/promises'
import { generate } from 'selfsigned'

/**
 * Writes the certificate and its key to `path`; resolves with the certificate that clients must
 * trust.
 */
export async function makeCertificate(path: string, hosts: readonly string[]): Promise<string> {
  const altNames = hosts.map(ip => ({ type: 7 as const, ip }))
  const { cert, private: key } = await generate([{ name: 'commonName', value: 'shop' }], {
    keyType: 'ec',
    algorithm: 'sha256',
    extensions: [{ name: 'subjectAltName', altNames }],
  })
  await writeFile(path, `${key}\n${cert}`, { mode: 0o600 })
  return cert
}
