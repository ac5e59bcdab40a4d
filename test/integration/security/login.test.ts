// Tests authentication of unmodified clients, with and without TLS.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type KafkaOptions, Kafka as OurKafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { authority, signed } from '../certificates.ts'
import { loginClients, type Place, wrongPassword } from '../login-clients.ts'
import { testCluster } from '../test-cluster.ts'

const directory = temporaryDirectory()
const issuer = await generateKeyPair('ES256')
const issuerKey = () => exportJWK(issuer.publicKey)

function token(audience: string): Promise<string> {
  return new SignJWT({ sub: 'alice' })
    .setProtectedHeader({ alg: 'ES256' })
    .setIssuer('issuer')
    .setAudience(audience)
    .setExpirationTime('1h')
    .sign(issuer.privateKey)
}

const alice = { username: 'alice', password: 'right' }
const ca = { path: join(directory, 'ca.pem'), ...(await authority()) }

let cluster: Cluster

beforeAll(async () => {
  writeFileSync(ca.path, ca.cert)
  writeFileSync(join(directory, 'keys.json'), JSON.stringify({ keys: [await issuerKey()] }))
  const { cert, key } = await signed(ca, 'localhost')
  writeFileSync(join(directory, 'server.pem'), key + cert)
  cluster = await testCluster({
    users: [{ name: alice.username, password: alice.password }],
    config: {
      listeners: ['SASL_PLAINTEXT', 'SASL_SSL', 'SSL', 'PLAINTEXT']
        .map(name => `${name}://localhost:0`)
        .join(','),
      'super.users': 'User:alice',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(join(directory, 'keys.json')).href,
      'sasl.oauthbearer.expected.issuer': 'issuer',
      'sasl.oauthbearer.expected.audience': 'klamm',
      'ssl.keystore.location': join(directory, 'server.pem'),
      'ssl.truststore.location': ca.path,
      'listener.name.ssl.ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:CN=(.*)/$1/',
    },
  })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic: 'orders' }] })
})

afterAll(async () => {
  await cluster?.close()
})

function brokersOf(listener: string): string[] {
  return cluster.brokers.flatMap(({ listeners }) =>
    listeners.filter(({ name }) => name === listener).map(({ host, port }) => `${host}:${port}`),
  )
}

for (const client of loginClients) {
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
    for (const protocol of ['SASL_PLAINTEXT', 'SASL_SSL']) {
      test(`${client.name} authenticates with ${mechanism} on ${protocol}`, async () => {
        const place: Place = {
          brokers: brokersOf(protocol),
          ca: protocol === 'SASL_SSL' ? ca : undefined,
        }
        expect(await client.topics(place, { mechanism, ...alice })).toContain('orders')
        const wrong = { mechanism, ...alice, password: wrongPassword }
        await expect(client.topics(place, wrong)).rejects.toThrow()
      })
    }
  }
}

for (const client of loginClients.filter(({ takesTokens }) => takesTokens)) {
  test(`${client.name} authenticates with an OAuth token`, async () => {
    const place = { brokers: brokersOf('SASL_SSL'), ca }
    const login = { mechanism: 'OAUTHBEARER', username: '' } as const
    expect(await client.topics(place, { ...login, password: await token('klamm') })).toContain(
      'orders',
    )
    const password = await token('mail')
    await expect(client.topics(place, { ...login, password })).rejects.toThrow()
  })
}

function kafkaJs(brokers: string[], options: object = {}): Kafka {
  return new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 }, ...options })
}

test('rejects the requests of an unauthenticated client', async () => {
  const admin = kafkaJs(brokersOf('SASL_PLAINTEXT')).admin()
  await expect(admin.connect().then(() => admin.listTopics())).rejects.toThrow()
  await admin.disconnect()
})

test('authenticates a client certificate (mTLS) only if a trusted CA has signed it', async () => {
  const clientOf = async (issuer: Parameters<typeof signed>[0]) =>
    kafkaJs(brokersOf('SSL'), { ssl: { ca: ca.cert, ...(await signed(issuer, 'alice')) } }).admin()
  const known = await clientOf(ca)
  await known.connect()
  expect(await known.listTopics()).toContain('orders')
  await known.disconnect()
  const unknown = await clientOf(await authority())
  await expect(unknown.connect()).rejects.toThrow()
  await unknown.disconnect()
})

test('advertises the addresses of the listener that the client connected to', async () => {
  const [first = '', ...others] = brokersOf('PLAINTEXT')
  const admin = kafkaJs([first]).admin()
  await admin.connect()
  const { brokers } = await admin.describeCluster()
  expect(brokers.map(({ host, port }) => `${host}:${port}`).sort()).toEqual(
    [first, ...others].sort(),
  )
  await admin.disconnect()
})

const scram = { mechanism: 'scram-sha-512', ...alice } as const
const trusting = { ca: ca.cert }
/**
 * Each row has a listener, a description of the client, its options, and the expected error text.
 */
const mismatches: readonly [string, string, Pick<KafkaOptions, 'ssl' | 'sasl'>, string][] = [
  ['SSL', 'without TLS', {}, 'set the option `ssl`'],
  ['SASL_SSL', 'with a login without TLS', { sasl: scram }, 'set the option `ssl`'],
  ['PLAINTEXT', 'with TLS', { ssl: trusting }, 'does not use TLS'],
  ['SASL_PLAINTEXT', 'with TLS', { ssl: trusting, sasl: scram }, 'does not use TLS'],
  ['SASL_PLAINTEXT', 'without a login', {}, 'PLAIN or SCRAM-SHA-256 or SCRAM-SHA-512 or OAUTH'],
  ['SASL_SSL', 'without a login', { ssl: trusting }, 'set the option `sasl`'],
  ['PLAINTEXT', 'with a login', { sasl: scram }, 'remove the option `sasl`'],
  ['SSL', 'without a certificate', { ssl: trusting }, 'certificate required'],
  ['SASL_SSL', 'without trusting the CA', { ssl: true, sasl: scram }, 'certificate'],
]

for (const [listener, how, options, reason] of mismatches) {
  test(`a client that connects ${how} to ${listener} fails immediately with the reason`, async () => {
    const kafka = new OurKafka({ brokers: brokersOf(listener), ...options })
    await using admin = kafka.admin()
    const error: unknown = await admin.connect().catch((thrown: unknown) => thrown)
    // The error must not be retriable, or the client would retry until its timeout.
    expect(error).toMatchObject({ retriable: false, message: expect.stringContaining(reason) })
  })
}
