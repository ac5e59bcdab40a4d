// The messages and tokens that IAM authentication accepts, and the listeners that may use it.

import { silentLogger } from '@klamm/base/env'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { checkedListeners } from '../../config/listeners.ts'
import { httpRequestOf, iamMessageOf, iamTokenOf, signConnect } from './connect-request.ts'
import { IamAuthenticator } from './iam-authenticator.ts'
import { signatureOf } from './sigv4.ts'

const nowMs = Date.UTC(2026, 0, 2)
const key = { accessKeyId: 'KEY1', secretAccessKey: 'secret', user: 'alice' }
const signing = { ...key, region: 'eu-west-1', nowMs }
const authenticator = new IamAuthenticator(new Map([['KEY1', key]]), silentLogger)
const { checkIamMessage, checkToken } = authenticator.checks()
const alice = { user: 'alice', validMs: 900_000, isRevoked: expect.any(Function) }

test.each([
  { 'user-agent': 'other', unknown: 'field' },
  { 'x-amz-expires': 900 },
  { 'x-amz-security-token': null },
  { 'x-amz-security-token': '' },
])('a message with %j is accepted', async fields => {
  const message = { ...JSON.parse(iamMessageOf(signConnect(signing))), ...fields }
  expect(await checkIamMessage?.(JSON.stringify(message), nowMs)).toEqual(alice)
})

test.each([
  ['stays', key, false],
  ['is removed', undefined, true],
  ['gets another secret', { ...key, secretAccessKey: 'new' }, true],
  ['gets another principal', { ...key, user: 'bob' }, true],
])('a login whose key %s is revoked or not', async (_name, later, isRevoked) => {
  const keys = new Map([['KEY1', key]])
  const checks = new IamAuthenticator(keys, silentLogger).checks()
  const login = await checks.checkToken?.(iamTokenOf(signConnect(signing)), nowMs)
  keys.clear()
  if (later !== undefined) keys.set('KEY1', { ...later })
  expect(login?.isRevoked?.()).toBe(isRevoked)
})

test('with a region, signatures for other regions are rejected', async () => {
  for (const keys of [new Map([['KEY1', key]]), 'any' as const]) {
    const checks = new IamAuthenticator(keys, silentLogger, 'eu-west-1').checks()
    const [own, other] = [signConnect(signing), signConnect({ ...signing, region: 'us-east-1' })]
    expect(await checks.checkToken?.(iamTokenOf(own), nowMs)).toBeDefined()
    expect(await checks.checkToken?.(iamTokenOf(other), nowMs)).toBeUndefined()
    expect(await checks.checkIamMessage?.(iamMessageOf(other), nowMs)).toBeUndefined()
  }
})

test('a message with any signed field changed is rejected without an exception', async () => {
  const valid = JSON.parse(iamMessageOf(signConnect({ ...signing, sessionToken: 'token' })))
  const names = Object.keys(valid).filter(name => name !== 'user-agent')
  const values = fc.oneof(fc.jsonValue(), fc.constantFrom('\ud800', 'constructor', undefined))
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(...names), values, async (name, value) => {
      fc.pre(value !== valid[name] && value !== 900)
      const message = JSON.stringify({ ...valid, [name]: value })
      expect(await checkIamMessage?.(message, nowMs)).toBeUndefined()
    }),
  )
})

test.each(['', 'null', '[]', '{', 'a.b.c'])(
  '%j is rejected both as an IAM message and as a token',
  async text => {
    expect(await checkIamMessage?.(text, nowMs)).toBeUndefined()
    expect(await checkToken?.(text, nowMs)).toBeUndefined()
  },
)

test('a request over the size limit is rejected even if its signature is valid', async () => {
  const request = signConnect({ ...signing, sessionToken: 'x'.repeat(33_000) })
  expect(await checkIamMessage?.(iamMessageOf(request), nowMs)).toBeUndefined()
})

test.each([
  ['kafka-cluster', 'kafka-cluster:Connect', alice],
  ['kafka-cluster', 'GetCallerIdentity', undefined],
  ['rds-db', 'kafka-cluster:Connect', undefined],
])(
  'checks the scope of a URL presigned for the service %s and the action %s',
  async (service, action, expected) => {
    const request = signConnect(signing)
    const { query } = request
    query.set('Action', action)
    query.set('X-Amz-Credential', `KEY1/20260102/eu-west-1/${service}/aws4_request`)
    const scope = {
      date: '20260102T000000Z',
      region: 'eu-west-1',
      service,
      signedHeaders: ['host'],
    }
    query.set('X-Amz-Signature', signatureOf(httpRequestOf(request), scope, key.secretAccessKey))
    expect(await checkToken?.(iamTokenOf(request), nowMs)).toEqual(expected)
    const anyKey = new IamAuthenticator('any', silentLogger).checks()
    const unverified = await anyKey.checkToken?.(iamTokenOf(request), nowMs)
    expect(unverified?.validMs).toBe(expected?.validMs)
  },
)

test('with any key allowed, the user is the access key id and signatures still expire', async () => {
  const checks = new IamAuthenticator('any', silentLogger).checks()
  const token = iamTokenOf(signConnect({ ...signing, accessKeyId: 'test' }))
  expect(await checks.checkToken?.(token, nowMs)).toEqual({ ...alice, user: 'test' })
  expect(await checks.checkToken?.(token, nowMs + 900_000)).toBeUndefined()
})

const file = { 'sasl.iam.keys.location': 'keys' }
const anyKey = { 'sasl.iam.allow.any.key': 'true' }

test.each<[string, string, Record<string, string>, string | undefined]>([
  ['SASL_SSL://10.0.0.1:0', 'AWS_MSK_IAM', file, undefined],
  ['SASL_SSL://10.0.0.1:0', 'AWS_MSK_IAM', {}, 'needs a keys file'],
  ['SASL_SSL://10.0.0.1:0', 'SCRAM-SHA-512', file, 'no listener uses them'],
  ['PLAINTEXT://127.0.0.1:0', 'AWS_MSK_IAM', file, 'no listener uses them'],
  ['SASL_PLAINTEXT://127.0.0.1:0', 'AWS_MSK_IAM', file, 'needs TLS'],
  ['SASL_PLAINTEXT://127.0.0.1:0', 'OAUTHBEARER', file, 'needs TLS'],
  ['SASL_PLAINTEXT://127.0.0.1:0', 'OAUTHBEARER', {}, undefined],
  [
    'SASL_PLAINTEXT://10.0.0.1:0',
    'OAUTHBEARER',
    { ...file, 'sasl.iam.allow.plaintext': 'true' },
    undefined,
  ],
  ['SASL_SSL://127.0.0.1:0', 'AWS_MSK_IAM', anyKey, undefined],
  ['SASL_SSL://10.0.0.1:0', 'OAUTHBEARER', anyKey, 'must be on a loopback address'],
  ['SASL_SSL://127.0.0.1:0', 'AWS_MSK_IAM', { ...file, ...anyKey }, 'must not both be set'],
])('validates the listener %s with %s and %j: %s', (listeners, mechanisms, more, error) => {
  const config = { listeners, 'sasl.enabled.mechanisms': mechanisms, ...more }
  const check = () => checkedListeners(new Map(Object.entries(config)), false)
  if (error === undefined) expect(check()).toHaveLength(1)
  else expect(check).toThrow(error)
})
