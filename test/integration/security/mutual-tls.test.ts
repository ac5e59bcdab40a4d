// Tests mutual TLS with Java key stores on both sides, and ACLs that name a certificate's subject
// in Kafka's or in OpenSSL's form.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type Cluster, startCluster } from '@klamm/cluster'
import { CreateTopics } from '@klamm/protocol'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  presenting,
  storePath,
  storeText,
} from '../../../packages/node/src/security/tls/testing/stores.ts'
import { eventually } from '../eventually.ts'
import { klamm } from '../klamm-command.ts'
import { RawClient } from '../raw-client.ts'

const directory = temporaryDirectory()
const properties = join(directory, 'client.properties')
const kafkaForm = 'User:1.2.840.113549.1.9.1=#1603614062,CN=alice'
const opensslForm = 'User:emailAddress=a@b,CN=alice'
let cluster: Cluster

beforeAll(async () => {
  const lines = [
    'security.protocol=SSL',
    `ssl.truststore.location=${storePath('server-ca.crt')}`,
    `ssl.keystore.location=${storePath('alice.p12')}`,
    'ssl.keystore.password=gehéim',
  ]
  writeFileSync(properties, lines.join('\r\n'))
  cluster = await startCluster({
    mode: 'inline',
    durability: 'memory',
    logLevel: 'silent',
    config: {
      listeners: 'SSL://127.0.0.1:0',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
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
  await cluster.ready()
})

afterAll(async () => {
  await cluster?.close()
})

/** Sends CreateTopics to each broker: all but the controller forward it in an Envelope. */
async function mayCreate(name: string): Promise<boolean[]> {
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  const tls = { ...presenting('alice.pem'), ca: storeText('server-ca.crt') }
  const asked = cluster.bootstrapServers.map(async server => {
    using client = new RawClient(server, tls)
    const answer = await client.ask(CreateTopics, 5, {
      topics,
      timeoutMs: 9_000,
      validateOnly: true,
    })
    return answer.topics[0]?.errorCode === 0
  })
  return await Promise.all(asked)
}

async function expectEverywhere(name: string, isAllowed: boolean): Promise<void> {
  const agree = async () => (await mayCreate(name)).every(may => may === isAllowed) || undefined
  await eventually(agree, `creating ${name} is ${isAllowed ? 'allowed' : 'denied'}`, 20_000)
}

test('the command line connects with a PKCS12 key store and a password that is not ASCII', async () => {
  const brokers = cluster.bootstrapServers.join(',')
  const ended = await klamm('--brokers', brokers, '--command-config', properties, 'topic', 'ls')
  expect(ended).toMatchObject({ code: 0 })
})

test.each([
  ['kafka', kafkaForm, opensslForm],
  ['openssl', opensslForm, kafkaForm],
])('ALLOW in the %s form matches, and DENY in the other form wins', async (topic, allow, deny) => {
  await using admin = cluster.client().admin()
  const acl = { resourceType: 'topic', resourceName: topic, operation: 'create' } as const
  expect(await mayCreate(topic)).toEqual([false, false, false])
  await admin.createAcls([{ ...acl, principal: allow, permission: 'allow' }])
  await expectEverywhere(topic, true)
  await admin.createAcls([{ ...acl, principal: deny, permission: 'deny' }])
  await expectEverywhere(topic, false)
})

test('super.users matches a subject in Kafka’s or OpenSSL’s form', async () => {
  await using admin = cluster.client().admin()
  for (const user of [opensslForm, 'User:CN=alice', kafkaForm]) {
    await admin.alterConfigs({
      resources: [{ type: 'broker', name: '', configs: { 'super.users': user } }],
    })
    await expectEverywhere('any', user !== 'User:CN=alice')
  }
})
