// A restart applies what has changed in `users`, and keeps what was changed at run time.

import { pbkdf2Sync } from 'node:crypto'
import { once } from 'node:events'
import { join } from 'node:path'
import type { Worker } from 'node:worker_threads'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startBroker, startCluster } from '@klamm/cluster'
import { AlterUserScramCredentials } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'

type Users = { name: string; password: string }[]

const mechanisms = ['scram-sha-256', 'scram-sha-512'] as const
const config = { 'super.users': 'User:root', 'connection.failed.authentication.delay.ms': 0 }
const usersOf = (logins: string[]): Users =>
  logins.map(login => login.split(':')).map(([name = '', password = '']) => ({ name, password }))

/** The logins that work, with both mechanisms alike. */
async function accepted(port: number, ...logins: string[]): Promise<string[]> {
  const found: string[] = []
  for (const { name: username, password } of usersOf(logins)) {
    const results = mechanisms.map(async mechanism => {
      const sasl = { mechanism, username, password }
      await using admin = new Kafka({
        brokers: [`127.0.0.1:${port}`],
        sasl,
        logger: 'silent',
      }).admin()
      return await admin.connect().then(
        () => 'accepted',
        ({ code }) => code,
      )
    })
    const [first, second] = await Promise.all(results)
    expect(second).toBe(first)
    if (first === 'accepted') found.push(`${username}:${password}`)
    else expect(first).toBe('SASL_AUTHENTICATION_FAILED')
  }
  return found
}

/** Sets one credential, as Kafka's tools do. */
async function setOverTheWire(kafka: Kafka, name: string, bits: 256 | 512, password: string) {
  const [salt, iterations] = [Buffer.from('salt'), 4_096]
  const saltedPassword = pbkdf2Sync(password, salt, iterations, bits / 8, `sha${bits}`)
  const upsertions = [{ name, mechanism: bits / 256, iterations, salt, saltedPassword }]
  await using core = kafka.core()
  const body = { deletions: [], upsertions, klammDeclared: [] }
  const { results } = await core.brokers.request('any', AlterUserScramCredentials, body)
  expect(results).toMatchObject([{ errorCode: 0 }])
}

const common = { config, logLevel: 'silent', durability: 'os' } as const
const starts = {
  startBroker: async (dataDirectory: string, port: number, users: Users) => {
    const clients = { listen: `127.0.0.1:${port}`, protocol: 'SASL_PLAINTEXT' } as const
    const broker = await startBroker({
      ...common,
      dataDirectory,
      clients,
      users,
      mode: 'inline',
      env: {},
    })
    await broker.ready()
    return broker
  },
  startCluster: async (dataDirectory: string, port: number, users: Users) => {
    const own = { ...config, listeners: `SASL_PLAINTEXT://127.0.0.1:${port}` }
    const cluster = await startCluster({
      ...common,
      mode: 'inline',
      dataDirectory,
      users,
      config: own,
    })
    await cluster.ready()
    return cluster
  },
}

test.each(Object.entries(starts))('%s applies the changes in users', async (_name, open) => {
  const directory = join(temporaryDirectory(), 'data')
  const port = await freePorts(3)
  const start = (...logins: string[]) => open(directory, port, usersOf(logins))
  await (await start()).close()
  {
    await using first = await start('root:1', 'rotated:1', 'deleted:1', 'removed:1')
    expect(await accepted(port, 'root:1', 'removed:1')).toHaveLength(2)
    await using admin = first.client().admin()
    const changes = Object.entries({ rotated: '2', deleted: null, added: '1' })
    await admin.alterScramUsers(
      changes.flatMap(([user, password]) =>
        mechanisms.map(mechanism => ({ user, mechanism, password })),
      ),
    )
  }
  const all = 'root:1 root:2 rotated:1 rotated:2 deleted:1 removed:1 added:1 new:1'.split(' ')
  const expected = ['root:2', 'rotated:2', 'added:1', 'new:1']
  {
    await using _second = await start('root:2', 'rotated:1', 'deleted:1', 'new:1')
    expect(await accepted(port, ...all)).toEqual(expected)
  }
  await using _withoutUsers = await start()
  expect(await accepted(port, ...expected)).toEqual(expected)
})

test('a change for one mechanism ends the old password of a declared user', async () => {
  const port = await freePorts(1)
  const logins = ['root:1', 'rotated:1', 'deleted:1', 'stepwise:1', 'gone:1']
  await using broker = await starts.startBroker(temporaryDirectory(), port, usersOf(logins))
  await using admin = broker.client().admin()
  const mechanism = 'scram-sha-512'
  await setOverTheWire(broker.client(), 'rotated', 512, '2')
  await admin.alterScramUsers([{ user: 'deleted', mechanism, password: null }])
  // Kafka's tools send one request for each mechanism.
  for (const [user, password] of Object.entries({ stepwise: '2', added: '1' }))
    for (const bits of [256, 512] as const)
      await setOverTheWire(broker.client(), user, bits, password)
  for (const mechanism of mechanisms)
    await admin.alterScramUsers([{ user: 'gone', mechanism, password: null }])
  expect(await accepted(port, ...logins, 'stepwise:2', 'added:1')).toEqual([
    'root:1',
    'stepwise:2',
    'added:1',
  ])
  expect(await admin.describeScramUsers(['rotated'])).toMatchObject([
    { credentials: [{ mechanism }] },
  ])

  const sasl = { mechanism, username: 'root', password: '1' } as const
  await using root = new Kafka({ brokers: [`127.0.0.1:${port}`], sasl, logger: 'silent' }).admin()
  await expect(
    root.alterScramUsers([{ user: 'root', mechanism, password: null }]),
  ).rejects.toMatchObject({ code: 'POLICY_VIOLATION' })
})

test('a change without a mechanism applies to all that a user has', async () => {
  const port = await freePorts(1)
  await using broker = await starts.startBroker(temporaryDirectory(), port, usersOf(['root:1']))
  await using admin = broker.client().admin()
  await admin.alterScramUsers([
    { user: 'rotated', password: '1' },
    { user: 'deleted', password: '1' },
    { user: 'single', mechanism: 'scram-sha-512', password: '1' },
  ])
  const changes = Object.entries({ rotated: '2', deleted: null, single: null })
  await admin.alterScramUsers(changes.map(([user, password]) => ({ user, password })))
  const logins = ['rotated:1', 'rotated:2', 'deleted:1', 'single:1']
  expect(await accepted(port, ...logins)).toEqual(['rotated:2'])
  await expect(admin.alterScramUsers([{ user: 'single', password: null }])).rejects.toMatchObject({
    code: 'RESOURCE_NOT_FOUND',
  })
})

test('a new password for one mechanism ends the old one of a user made at run time', async () => {
  const port = await freePorts(1)
  await using broker = await starts.startBroker(temporaryDirectory(), port, usersOf(['root:1']))
  await using admin = broker.client().admin()
  const [other, mechanism] = mechanisms
  await admin.alterScramUsers([
    { user: 'both', password: '1' },
    { user: 'other', mechanism: other, password: '1' },
    { user: 'moved', password: '1' },
    { user: 'wire', password: '1' },
  ])
  await admin.alterScramUsers([
    ...['both', 'other', 'new', 'moved'].map(user => ({ user, mechanism, password: '2' })),
    { user: 'moved', mechanism: other, password: null },
  ])
  const logins = ['both:1', 'both:2', 'other:1', 'other:2']
  expect(await accepted(port, ...logins)).toEqual(['both:2', 'other:2'])
  const single = { credentials: [{ mechanism }] }
  expect(await admin.describeScramUsers(['new', 'moved'])).toMatchObject([single, single])

  // For other clients, the request changes only the mechanism that it names.
  await setOverTheWire(broker.client(), 'wire', 512, '2')
  const sasl = { mechanism: other, username: 'wire', password: '1' }
  await using wire = new Kafka({ brokers: [`127.0.0.1:${port}`], sasl, logger: 'silent' }).admin()
  await wire.connect()
})

test('the first declaration that a cluster with users sees undoes no change', async () => {
  const directory = join(temporaryDirectory(), 'data')
  const port = await freePorts(1)
  const start = (...logins: string[]) => starts.startBroker(directory, port, usersOf(logins))
  {
    await using first = await start()
    await using admin = first.client().admin()
    await admin.alterScramUsers(
      mechanisms.map(mechanism => ({ user: 'root', mechanism, password: 'rotated' })),
    )
  }
  const all = ['root:leaked', 'root:rotated', 'root:new', 'deleted:1']
  {
    await using _second = await start('root:leaked', 'deleted:1')
    expect(await accepted(port, ...all)).toEqual(['root:rotated'])
  }
  await using _third = await start('root:new', 'deleted:1')
  expect(await accepted(port, ...all)).toEqual(['root:new'])
})

test("a broker that restarts inside its process does not undo another's newer list", async () => {
  const directory = temporaryDirectory()
  const port = await freePorts(4)
  const start = (id: number, mode: 'worker' | 'inline', login: string) =>
    startBroker({
      ...common,
      id,
      cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
      voters: `0@127.0.0.1:${port + 2}`,
      dataDirectory: join(directory, `${id}`),
      clients: { listen: `127.0.0.1:${port + id}` },
      peers: {
        secret: 'the secret of the brokers in this test',
        advertise: `127.0.0.1:${port + 2 + id}`,
      },
      users: usersOf([login]),
      mode,
      env: {},
    })
  const threads: Worker[] = []
  const onThread = (thread: Worker): void => void threads.push(thread)
  process.on('worker', onThread)
  await using stale = await start(0, 'worker', 'root:leaked')
  process.off('worker', onThread)
  await stale.ready()
  {
    await using newer = await start(1, 'inline', 'root:new')
    await newer.ready()
  }
  const restarted = once(process, 'worker')
  await Promise.all(threads.map(thread => thread.terminate()))
  await restarted
  await stale.ready()
  expect(await accepted(port, 'root:leaked', 'root:new')).toEqual(['root:new'])
})
