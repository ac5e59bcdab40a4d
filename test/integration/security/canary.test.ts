// Searches all output and responses of a cluster and its clients for canary secrets (SEC-5).

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { pathToFileURL } from 'node:url'
import { inspect } from 'node:util'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { expect, test, vi } from 'vitest'
import { authority, signed } from '../certificates.ts'
import { klamm } from '../klamm-command.ts'
import { testConfig } from '../test-cluster.ts'

const canary = 'canary-7f3a'
const mechanisms = ['plain', 'scram-sha-512', 'oauthbearer'] as const

test('no password, key or token appears in a log, a response, a metric or an error', async () => {
  const directory = temporaryDirectory()
  const ca = await authority()
  const { cert, key } = await signed(ca, 'localhost')
  const keys = join(directory, 'keys.json')
  const token = await tokenOfAlice(keys)
  const secrets = [canary, key.split('\n')[1] ?? canary, token.split('.')[2] ?? canary]
  const written: string[] = []
  const note = (chunk: unknown): boolean => {
    written.push(`${chunk}`)
    return true
  }
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation(note)
  vi.spyOn(console, 'error').mockImplementation((...parts) => note(parts.join(' ')))
  try {
    await using cluster = await startCluster({
      mode: 'inline',
      zones: 1,
      logLevel: 'debug',
      slowRequestMs: 0.001,
      users: [{ name: 'alice', password: `${canary}-alice` }],
      config: {
        ...testConfig,
        listeners: 'SASL_SSL://localhost:0',
        'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512,OAUTHBEARER',
        'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(keys).href,
        'sasl.oauthbearer.expected.issuer': 'issuer',
        'sasl.oauthbearer.expected.audience': 'klamm',
        'super.users': 'User:alice',
        'ssl.keystore.certificate.chain': cert,
        'ssl.keystore.key': key,
      },
    })
    await cluster.ready()
    const place = {
      brokers: cluster.bootstrapServers,
      ssl: { ca: ca.cert },
      logger: 'debug',
    } as const
    const login = (...how: Parameters<typeof saslOf>) =>
      new Kafka({ ...place, sasl: saslOf(...how) }).admin()
    for (const mechanism of mechanisms) {
      await using admin = login(mechanism, mechanism === 'oauthbearer' ? token : `${canary}-alice`)
      const configs = await admin.describeConfigs({ resources: [{ type: 'broker', name: '1' }] })
      note(inspect(configs, { depth: 9 }))
      note(inspect(await admin.describeScramUsers(), { depth: 9 }))
      await using wrong = login(mechanism, `${canary}-wrong`)
      note(inspect(await wrong.connect().catch((error: unknown) => error), { depth: 9 }))
    }
    note(await cluster.metrics())
    const file = join(directory, 'client.properties')
    writeFileSync(file, propertiesOf(ca.cert))
    const input = new PassThrough()
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as never)
    input.end(`${canary}-bob\n`)
    const own = ['--brokers', cluster.bootstrapServers.join(','), '--command-config', file]
    for (const args of [['create', 'bob'], ['ls'], ['create', 'bob'], ['delete', 'bob']]) {
      const { code, out, err } = await klamm(...own, 'user', ...args)
      written.push(`${args.join(' ')} ended with ${code}`, out, err)
    }
  } finally {
    vi.restoreAllMocks()
  }
  const text = written.join('\n')
  // Confirm that the captured text includes the places where a secret could have leaked.
  expect(text).toContain('authentication failed')
  expect(text).toContain('SaslAuthenticate')
  expect(text).toContain('create bob ended with 0')
  expect(text).toContain('delete bob ended with 0')
  for (const secret of secrets) expect(text).not.toContain(secret)
})

function saslOf(mechanism: (typeof mechanisms)[number], secret: string) {
  if (mechanism !== 'oauthbearer') return { mechanism, username: 'alice', password: secret }
  return { mechanism, oauthBearerProvider: () => ({ value: secret }) }
}

/** Returns a JWT for alice, and writes the issuer's JWKS to the file `keys` for the brokers. */
async function tokenOfAlice(keys: string): Promise<string> {
  const { publicKey, privateKey } = await generateKeyPair('ES256')
  writeFileSync(keys, JSON.stringify({ keys: [await exportJWK(publicKey)] }))
  return new SignJWT({ sub: 'alice', iss: 'issuer', aud: 'klamm' })
    .setProtectedHeader({ alg: 'ES256' })
    .setExpirationTime('1h')
    .sign(privateKey)
}

/** A client properties file with credentials, in the format that Kafka's own tools use. */
function propertiesOf(authority: string): string {
  return [
    'security.protocol=SASL_SSL',
    'sasl.mechanism=SCRAM-SHA-512',
    `sasl.jaas.config=x required username="alice" password="${canary}-alice";`,
    `ssl.truststore.certificates=${authority.replaceAll('\n', '\\n')}`,
  ].join('\n')
}
