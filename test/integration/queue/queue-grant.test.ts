// The roles of `klamm queue grant` are enough for their queue, and open no other.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { afterAll, expect, test } from 'vitest'
import { createShareQueue } from '../../simulation/share/share-queue.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const users = { owner: 'all', api: 'add,results', worker: 'work', operator: 'manage' }
const cluster = await testCluster({
  zones: 1,
  durability: 'memory',
  users: ['root', ...Object.keys(users)].map(name => ({ name, password: 'secret' })),
  config: {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'super.users': 'User:root',
    'share.coordinator.state.topic.num.partitions': 1,
  },
})
const directory = temporaryDirectory()
const properties = join(directory, 'root.properties')
writeFileSync(
  properties,
  'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=root\nsasl.password=secret\n',
)

afterAll(async () => {
  await cluster.close()
})

function grant(queue: string, user: string, role: string, ...more: string[]) {
  const login = ['-b', cluster.bootstrapServers.join(), '--command-config', properties]
  return klamm('queue', 'grant', queue, '--user', user, '--role', role, ...more, ...login)
}

function as(username: string): Kafka {
  const sasl = { mechanism: 'scram-sha-256', username, password: 'secret' } as const
  return new Kafka({ brokers: cluster.bootstrapServers, sasl })
}

test.each([
  ['mail', false],
  ['shop:mail', false],
  ['migrated', true],
])('each role can do its work in the queue %s, and nothing in another', async (name, isOld) => {
  for (const [user, role] of Object.entries(users)) {
    expect(await grant(name, user, role)).toMatchObject({ code: 0 })
  }
  if (isOld) {
    await createShareQueue(as('root'), name, { priorities: true })
    for (const user of ['api', 'worker', 'operator']) {
      const refusal = `which this user may not do; open it once, or run klamm queue upgrade ${name}`
      await expect(as(user).queue(name)).rejects.toThrow(refusal)
    }
  }
  await using owned = await as('owner').queue(name, { attempts: 1, priorities: true })
  await using api = await as('api').queue<number>(name)
  await using work = await as('worker').queue<number>(name)
  await using operated = await as('operator').queue(name)
  const errors: unknown[] = []
  const worker = work.worker(({ data }) => data || Promise.reject(new Error('zero')))
  worker.on('error', error => errors.push(error))
  const options = { priority: 'high', delay: 1, jobId: 'j' } as const
  expect(await (await api.add('a', 1, options)).waitUntilFinished()).toBe(1)
  await expect((await api.add('a', 0)).waitUntilFinished()).rejects.toThrow('zero')
  expect(await api.cancel((await api.add('a', 3, { delay: 3_600_000 })).id)).toBe('removed')
  await expect.poll(() => operated.getJobCounts()).toMatchObject({ dead: 1 })
  await worker.close()
  expect([await operated.deadLetters.redrive({ all: true }), errors]).toEqual([1, []])
  await expect(work.add('a', 1)).rejects.toThrow('AUTHORIZATION_FAILED')
  await expect(api.worker(() => {}).waitUntilReady()).rejects.toThrow('AUTHORIZATION_FAILED')
  await using other = await as('root').queue(`${owned.name}.billing`)
  for (const user of Object.keys(users)) {
    await expect(as(user).queue(other.name)).rejects.toThrow('not authorized')
  }
})

test('a dry run, an unknown role and the topic of a queue grant nothing', async () => {
  expect((await grant('mail', 'eve', 'add', '--dry-run')).out).toContain('mail.later')
  expect((await grant('mail', 'eve', 'add,constructor')).code).toBe(2)
  expect((await grant('mail.later', 'eve', 'add')).err).toContain('is reserved')
  await using admin = as('root').admin()
  expect(await admin.describeAcls({ principal: 'User:eve' })).toEqual([])
})
