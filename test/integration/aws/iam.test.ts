// IAM authentication over TLS, with AWS's own token signer in KafkaJS and in Klamm's client.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Kafka as OurKafka } from '@klamm/client'
import { generateAuthTokenFromCredentialsProvider } from 'aws-msk-iam-sasl-signer-js'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { authority, signed } from '../certificates.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { credentials, guardAws, guestCredentials, region } from './guard.ts'

type Credentials = typeof credentials & { sessionToken?: string; expiration?: Date }

const aws = await guardAws()
const path = (name: string): string => join(aws.directory, name)
const ca = await authority()
const server = await signed(ca, 'localhost')
const issuer = await generateKeyPair('ES256')
writeFileSync(path('ca.pem'), ca.cert)
writeFileSync(path('server.pem'), server.key + server.cert)
writeFileSync(path('jwks.json'), JSON.stringify({ keys: [await exportJWK(issuer.publicKey)] }))

const logged: unknown[] = []
const log = (...entry: unknown[]): void => void logged.push(entry)
const cluster = await testCluster({
  zones: 1,
  logLevel: 'debug',
  logger: { debug: log, info: log, warn: log, error: log },
  config: {
    listeners: 'SASL_SSL://localhost:0',
    'ssl.keystore.location': path('server.pem'),
    'sasl.enabled.mechanisms': 'AWS_MSK_IAM,OAUTHBEARER',
    'sasl.iam.keys.location': aws.keysFile,
    'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(path('jwks.json')).href,
    'sasl.oauthbearer.expected.issuer': 'issuer',
    'sasl.oauthbearer.expected.audience': 'klamm',
    'connection.failed.authentication.delay.ms': 0,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  },
})
const connection = { brokers: [...cluster.bootstrapServers], ssl: { ca: ca.cert } }

afterAll(async () => {
  await cluster.close()
  await aws[Symbol.asyncDispose]()
})

function iam(key: Credentials) {
  const oauthBearerProvider = async () => {
    const options = { region, awsCredentialsProvider: async () => key }
    return { value: (await generateAuthTokenFromCredentialsProvider(options)).token }
  }
  return { mechanism: 'oauthbearer', oauthBearerProvider } as const
}

async function createTopic(key: Credentials, topic: string): Promise<void> {
  await using admin = new OurKafka({ ...connection, sasl: iam(key) }).admin()
  await admin.createTopics({ topics: [{ topic }] })
}

test("KafkaJS produces with AWS's signer, and Klamm's client consumes with it", async () => {
  await createTopic(credentials, 'orders')
  const kafka = new Kafka({ ...connection, sasl: iam(credentials), logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  onTestFinished(() => producer.disconnect())
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'one' }] })
  // With credentials that expire soon, the signer sends a fractional X-Amz-Expires.
  const expiration = new Date(Date.now() + 600_123)
  const temporary = { ...credentials, sessionToken: 'a/session+token==', expiration }
  expect(await firstValue(new OurKafka({ ...connection, sasl: iam(temporary) }), 'orders')).toBe(
    'one',
  )
})

test("ACLs and the audit log apply to the key's principal", async () => {
  const denied = createTopic(guestCredentials, 'of-guest')
  await expect(denied).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' })
  await using admin = cluster.client().admin()
  const resource = { resourceType: 'topic', resourceName: 'of-guest' } as const
  await admin.createAcls([{ ...resource, principal: 'User:guest', operation: 'all' }])
  await createTopic(guestCredentials, 'of-guest')
  const event = await firstValue(cluster.client(), '__audit_log', '"of-guest","error":"NONE"')
  expect(JSON.parse(event)).toMatchObject({ user: 'User:guest', api: 'CreateTopics' })
})

test('a wrong secret and a removed key are rejected, and no secret is logged', async () => {
  const failure = { code: 'SASL_AUTHENTICATION_FAILED' }
  const wrong = { ...credentials, secretAccessKey: guestCredentials.secretAccessKey }
  await expect(createTopic(wrong, 'never')).rejects.toMatchObject(failure)
  const keys = readFileSync(aws.keysFile, 'utf8')
  onTestFinished(() => writeFileSync(aws.keysFile, keys))
  writeFileSync(aws.keysFile, keys.slice(keys.indexOf('[guest]')))
  await expect(createTopic(credentials, 'never')).rejects.toMatchObject(failure)
  expect(JSON.stringify(logged)).toContain('the signature does not match')
  expect(JSON.stringify(logged)).not.toMatch(/made-up|X-Amz-Signature|aHR0cHM6/i)
})

test('the same listener accepts OAuth tokens', async () => {
  const value = await new SignJWT({ sub: 'admin', iss: 'issuer', aud: 'klamm' })
    .setProtectedHeader({ alg: 'ES256' })
    .setExpirationTime('1h')
    .sign(issuer.privateKey)
  const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: () => ({ value }) } as const
  await using admin = new OurKafka({ ...connection, sasl }).admin()
  expect(await admin.createTopics({ topics: [{ topic: 'by-jwt' }] })).toHaveLength(1)
})

test.each([
  ['AWS_MSK_IAM', 'sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;'],
  [
    'OAUTHBEARER',
    'sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler',
  ],
])('the klamm command signs with the key in the environment: %s', async (mechanism, line) => {
  const security = `security.protocol=SASL_SSL\nssl.truststore.location=${path('ca.pem')}`
  writeFileSync(path('client.properties'), `${security}\nsasl.mechanism=${mechanism}\n${line}`)
  const options = [
    '--brokers',
    `${connection.brokers}`,
    '--command-config',
    path('client.properties'),
  ]
  const create = () => klamm('topic', 'create', mechanism.toLowerCase(), ...options)
  expect(await create()).toMatchObject({ code: 0 })
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', '')
  expect((await create()).err).toContain('needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY')
})

test('a missing keys file fails startup and leaves the data directory unlocked', async () => {
  const start = (keysFile: string) =>
    testCluster({
      zones: 1,
      dataDirectory: path('data'),
      config: {
        listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
        'sasl.enabled.mechanisms': 'AWS_MSK_IAM',
        'sasl.iam.allow.plaintext': true,
        'sasl.iam.keys.location': keysFile,
      },
    })
  await expect(start(path('missing'))).rejects.toThrow('missing: the file does not exist')
  await using started = await start(aws.keysFile)
  expect(started.bootstrapServers).toHaveLength(1)
})

async function firstValue(kafka: OurKafka, topic: string, part = ''): Promise<string> {
  await using consumer = kafka.consumer({ groupId: topic, topics: [topic], fromBeginning: true })
  for await (const { value } of consumer.messages()) {
    if (`${value}`.includes(part)) return `${value}`
  }
  throw new Error('the consumer stopped')
}
