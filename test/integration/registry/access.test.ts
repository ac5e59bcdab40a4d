// The registry of a cluster with users: passwords, tokens, certificates, ACLs and the audit log.

import { writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Acl } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import {
  presenting,
  storePath,
  storeText,
} from '../../../packages/node/src/security/tls/testing/stores.ts'
import { testCluster } from '../test-cluster.ts'
import { codeOf, type Rest, record, restAt } from './rest.ts'

const directory = temporaryDirectory()
const patience = { timeout: 30_000 }
const order = record('Order', 'a')
const warnings: string[] = []
const note = (fields: object, message: string) => warnings.push(JSON.stringify([message, fields]))
let cluster: Cluster
let root: Rest
let alice: Rest
let ids: { readonly orders: number; readonly secret: number }

beforeAll(async () => {
  cluster = await testCluster({
    zones: 1,
    schemaRegistry: true,
    logLevel: 'warn',
    logger: { debug: note, info: note, warn: note, error: note },
    users: ['root', 'alice'].map(name => ({ name, password: `${name}:pw` })),
    config: {
      'super.users': 'User:root',
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
    },
  })
  root = restAt(cluster.schemaRegistryUrl, 'root:root:pw')
  alice = restAt(cluster.schemaRegistryUrl, 'alice:alice:pw')
  const acl: Acl = {
    resourceType: 'topic',
    resourceName: 'orders',
    principal: 'User:alice',
    operation: 'write',
  }
  await cluster.client().admin().createAcls([acl])
  await vi.waitUntil(
    async () => codeOf(await alice('GET /config/orders-value')) === 40408,
    patience,
  )
  ids = {
    orders: (await alice('POST /subjects/orders-value/versions', order)).body.id,
    secret: (await root('POST /subjects/secret-value/versions', record('Secret', 'a'))).body.id,
  }
})

afterAll(async () => {
  await cluster?.close()
})

test('one listener that authenticates closes the registry, cached schemas included', async () => {
  const line = `GET /schemas/ids/${ids.orders}`
  expect(codeOf(await alice(line))).toBe(200)
  for (const login of [undefined, 'alice:wrong', 'nobody:alice:pw', 'alice']) {
    expect(codeOf(await restAt(cluster.schemaRegistryUrl, login)(line))).toBe(40101)
  }
  expect(warnings.filter(each => each.includes('authentication failed'))).toHaveLength(3)
  expect(warnings.join()).not.toContain('alice')
})

test('a user sees and changes only the subjects of its topics', async () => {
  expect(codeOf(await root(`GET /schemas/ids/${ids.secret}`))).toBe(200)
  const references = [{ name: 'Secret', subject: 'secret-value', version: 1 }]
  const refused: [string, object?][] = [
    [`GET /schemas/ids/${ids.secret}`],
    [`GET /schemas/ids/${ids.secret}/schema`],
    ['GET /subjects/secret-value/versions/1'],
    ['GET /subjects/missing-value/versions'],
    ['POST /subjects/secret-value/versions', order],
    ['POST /subjects/orders-value/versions', { ...order, references }],
    ['PUT /config/orders-value', { compatibility: 'NONE' }],
    ['PUT /mode', { mode: 'READONLY' }],
    ['DELETE /subjects/orders-value'],
  ]
  for (const [line, body] of refused) expect(codeOf(await alice(line, body)), line).toBe(40301)
  await root('POST /subjects/hidden/versions', order)
  expect((await alice('GET /subjects')).body).toEqual(['orders-value'])
  expect((await alice('GET /schemas')).body).toMatchObject([{ subject: 'orders-value' }])
  expect((await alice(`GET /schemas/ids/${ids.orders}/subjects`)).body).toEqual(['orders-value'])
})

test('the audit log has changes and refused changes', async () => {
  await alice('DELETE /subjects/audited')
  const seen: string[] = []
  const topics = ['__audit_log']
  await using consumer = cluster
    .client()
    .consumer({ groupId: 'audit', topics, fromBeginning: true })
  void consumer.run({
    eachMessage({ value }) {
      const { user, api, items } = JSON.parse(`${value}`)
      seen.push(`${user} ${api} ${items[0].what} ${items[0].error}`)
    },
  })
  const expected = [
    'User:alice SchemaRegistry POST /subjects/orders-value/versions NONE',
    'User:alice SchemaRegistry DELETE /subjects/audited TOPIC_AUTHORIZATION_FAILED',
  ]
  await expect.poll(() => seen, patience).toEqual(expect.arrayContaining(expected))
})

test('a changed password ends the logins with the old one', async () => {
  expect(codeOf(await alice('GET /subjects'))).toBe(200)
  const mechanisms = ['scram-sha-256', 'scram-sha-512'] as const
  await cluster
    .client()
    .admin()
    .alterScramUsers(mechanisms.map(mechanism => ({ user: 'alice', mechanism, password: 'new' })))
  await expect.poll(async () => codeOf(await alice('GET /subjects')), patience).toBe(40101)
})

test("with mutual TLS the registry has the listener's certificate, and requires one", async () => {
  await using secured = await testCluster({
    zones: 1,
    schemaRegistry: true,
    config: {
      listeners: 'SSL://127.0.0.1:0',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:emailAddress=a@b,CN=alice',
      'ssl.client.auth': 'required',
      'ssl.keystore.location': storePath('server.jks'),
      'ssl.keystore.type': 'JKS',
      'ssl.keystore.password': 'store-secret',
      'ssl.key.password': 'key-secret',
      'ssl.truststore.location': storePath('trust.p12'),
      'ssl.truststore.type': 'pkcs12',
      'ssl.truststore.password': 'trust-secret',
    },
  })
  const statusWith = (identity: object) =>
    new Promise((resolve, reject) => {
      const options = { ...identity, ca: storeText('server-ca.crt'), agent: false }
      get(`${secured.schemaRegistryUrl}/config`, options, response =>
        resolve(response.resume().statusCode),
      ).on('error', reject)
    })
  expect(await statusWith(presenting('alice.pem'))).toBe(200)
  await expect(statusWith(presenting('bob.pem'))).rejects.toThrow()
  await expect(statusWith({})).rejects.toThrow()
})

test('a bearer token logs its user in, if the listener accepts it', async () => {
  const [issuer, stranger] = [await generateKeyPair('ES256'), await generateKeyPair('ES256')]
  const keys = join(directory, 'keys.json')
  writeFileSync(keys, JSON.stringify({ keys: [await exportJWK(issuer.publicKey)] }))
  await using secured = await testCluster({
    zones: 1,
    schemaRegistry: true,
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:root',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(keys).href,
      'sasl.oauthbearer.expected.issuer': 'issuer',
      'sasl.oauthbearer.expected.audience': 'klamm',
    },
  })
  const tokenOf = (claims: object, { privateKey } = issuer) =>
    new SignJWT({ sub: 'root', iss: 'issuer', aud: 'klamm', exp: 2 ** 32, ...claims })
      .setProtectedHeader({ alg: 'ES256' })
      .sign(privateKey)
  const statusWith = async (token: string | Promise<string>) => {
    const headers = { authorization: `Bearer ${await token}` }
    const response = await fetch(`${secured.schemaRegistryUrl}/config`, { headers })
    await response.text()
    return response.status
  }
  expect(await statusWith(tokenOf({}))).toBe(200)
  expect(await statusWith(tokenOf({ sub: 'alice' }))).toBe(403)
  const wrong = [tokenOf({ exp: 1 }), tokenOf({ aud: 'other' }), tokenOf({}, stranger), 'a.b.c', '']
  expect(await Promise.all(wrong.map(statusWith))).toEqual(wrong.map(() => 401))
})

test('allowed.connections applies to the port of the registry', async () => {
  await using closed = await testCluster({
    zones: 1,
    schemaRegistry: true,
    config: { 'allowed.connections': '127.0.0.1:1' },
  })
  expect((await restAt(closed.schemaRegistryUrl)('GET /subjects')).body).toEqual({
    error_code: 40301,
    message: 'Your address is not in allowed.connections',
  })
})
