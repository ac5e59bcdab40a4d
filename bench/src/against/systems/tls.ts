// The certificate that the brokers of a cluster share, and how each kind of client trusts it.

import { execFileSync } from 'node:child_process'
import { appendFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The paths of PEM files in a cluster's directory. */
export function tlsFilesIn(directory: string): { keystore: string; truststore: string } {
  return { keystore: join(directory, 'key.pem'), truststore: join(directory, 'certificate.pem') }
}

export function writeCertificate(directory: string): void {
  const { keystore, truststore } = tlsFilesIn(directory)
  const args = [
    ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '365', '-subj', '/CN=127.0.0.1'],
    ...['-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', keystore, '-out', truststore],
  ]
  execFileSync('openssl', args, { stdio: 'pipe' })
  appendFileSync(keystore, readFileSync(truststore))
}

/** Kafka and Klamm take the same configs. */
export function brokerTlsConfigs(directory: string): Record<string, string> {
  const { keystore, truststore } = tlsFilesIn(directory)
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keystore,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': truststore,
  }
}

export function clientTlsConfigs(directory: string, client: 'java' | 'librdkafka'): string[] {
  const { truststore } = tlsFilesIn(directory)
  return client === 'java'
    ? ['security.protocol=SSL', 'ssl.truststore.type=PEM', `ssl.truststore.location=${truststore}`]
    : ['security.protocol=SSL', `ssl.ca.location=${truststore}`]
}
