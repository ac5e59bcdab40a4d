// Tests users and ACLs with real clients: a user without permission can neither write nor read, and
// cannot see which topics exist.

import { json } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { klamm as klammCommand } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({
    users: [{ name: 'bob', password: 'secret' }],
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0',
      'super.users': 'User:ANONYMOUS',
    },
  })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: ['orders', 'wages'].map(topic => ({ topic })) })
})

afterAll(() => cluster?.close())

/** Runs the CLI as the anonymous super user, through the listener without authentication. */
function klamm(...args: string[]) {
  const [broker] = cluster.brokers
  const open = broker?.listeners.find(({ name }) => name === 'PLAINTEXT')
  return klammCommand('--brokers', `127.0.0.1:${open?.port}`, '--format', 'json', ...args)
}

function bob(): Kafka {
  const sasl = { mechanism: 'scram-sha-256', username: 'bob', password: 'secret' } as const
  const brokers = [...cluster.bootstrapServers]
  return new Kafka({ brokers, sasl, logLevel: logLevel.NOTHING, retry: { retries: 2 } })
}

async function send(topic: string): Promise<void> {
  const producer = bob().producer()
  await producer.connect()
  try {
    await producer.send({ topic, messages: [{ value: 'v' }] })
  } finally {
    await producer.disconnect()
  }
}

async function read(topic: string): Promise<string> {
  const consumer = bob().consumer({ groupId: 'billing' })
  await consumer.connect()
  try {
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    return await new Promise((resolve, reject) => {
      consumer.on('consumer.crash', ({ payload }) => reject(payload.error))
      consumer
        .run({ eachMessage: async ({ message }) => resolve(`${message.value}`) })
        .catch(reject)
    })
  } finally {
    await consumer.disconnect()
  }
}

test('a user can perform only the operations that its ACLs allow', async () => {
  const admin = bob().admin()
  await admin.connect()
  expect(await admin.listTopics()).toEqual([])
  await expect(send('orders')).rejects.toThrow('Not authorized to access topics')

  await klamm('acl', 'create', '--user', 'bob', '--allow', 'write', '--topic', 'ord*')
  await send('orders')
  await expect(send('wages')).rejects.toThrow('Not authorized to access topics')
  expect(await admin.listTopics()).toEqual(['orders'])
  await expect(read('orders')).rejects.toThrow('Failed to find group coordinator')

  await klamm(
    'acl',
    'create',
    '--user',
    'bob',
    '--allow',
    'read',
    '--topic',
    'ord*',
    '--group',
    '*',
  )
  expect(await read('orders')).toBe('v')
  await klamm('acl', 'create', '--user', 'bob', '--deny', 'write', '--topic', 'orders')
  await expect(send('orders')).rejects.toThrow('Not authorized to access topics')
  await klamm('acl', 'delete', '--user', 'bob')
  expect(await admin.listTopics()).toEqual([])
  await admin.disconnect()
})

test('klamm acl creates, lists and deletes ACLs', async () => {
  const about = ['--user', 'alice', '--topic', 'orders-*']
  expect((await klamm('acl', 'create', ...about)).code).toBe(2)
  expect((await klamm('acl', 'create', ...about, '--allow', 'eat')).err).toContain(
    "argument 'eat' is invalid",
  )
  const options = [
    '--group',
    'billing',
    '--allow',
    'read',
    '--deny',
    'delete',
    '--deny',
    'describe',
  ]
  expect((await klamm('acl', 'create', ...about, ...options, '--host', '10.0.0.0/8')).err).toBe(
    '6 ACLs created\n',
  )
  const listed = async (...args: string[]) => JSON.parse((await klamm('acl', 'ls', ...args)).out)
  expect(await listed()).toHaveLength(6)
  expect(await listed('--user', 'bob')).toEqual([])
  const reading = {
    resourceType: 'topic',
    resourceName: 'orders-',
    patternType: 'prefixed',
    principal: 'User:alice',
    host: '10.0.0.0/8',
    operation: 'read',
    permission: 'allow',
  }
  expect(await listed('--topic', 'orders-eu')).toContainEqual(reading)
  expect(await listed('--topic', 'orders-*')).toHaveLength(3)
  expect((await klamm('acl', 'delete')).code).toBe(2)
  expect((await klamm('acl', 'delete', ...about)).err).toBe('3 ACLs deleted\n')
  expect((await klamm('acl', 'delete', '--user', 'alice')).err).toBe('3 ACLs deleted\n')
  expect(await listed()).toEqual([])
})

test('changes are recorded in the audit log topic, to which clients cannot produce', async () => {
  await klamm('topic', 'create', 'audited')
  await using consumer = cluster.client().consumer({
    groupId: 'auditors',
    topics: ['__audit_log'],
    fromBeginning: true,
    value: json<{ user: string; api: string; items: readonly { what: string; error: string }[] }>(),
  })
  for await (const { value } of consumer.messages()) {
    if (value?.items[0]?.what !== 'audited') continue
    const items = [{ what: 'audited', error: 'NONE' }]
    expect(value).toMatchObject({ user: 'User:ANONYMOUS', api: 'CreateTopics', items })
    break
  }
  await using producer = cluster.client().producer()
  const forged = producer.send({ topic: '__audit_log', messages: [{ value: '{}' }] })
  await expect(forged).rejects.toThrow('clients cannot produce to an internal topic')
})

test('a command without SASL credentials fails immediately and explains how to pass them', async () => {
  const brokers = cluster.bootstrapServers.join(',')
  const { code, err } = await klammCommand('--brokers', brokers, '--timeout', '600', 'topic', 'ls')
  expect(code).toBe(1)
  expect(err).toContain('the broker requires SASL authentication')
  expect(err).toContain('--command-config')
})
