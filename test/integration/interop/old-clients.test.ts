// Real clients that work on Kafka 3.9 but not on 4.0, because they send request versions that
// KIP-896 removed: Shopify/sarama 1.38.1 and segmentio/kafka-go 0.4.47, with default settings.

import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'

const program = join(temporaryDirectory(), 'old-clients')
const warnings: { message: string; fields: object }[] = []
let obstacle: string | undefined
let cluster: Cluster

function go(...args: string[]) {
  const options = { cwd: join(import.meta.dirname, 'old-clients') }
  return execute('go', args, { ...options, env: { ...process.env, CGO_ENABLED: '0' } })
}

async function findObstacle(): Promise<string | undefined> {
  const fails = (...args: string[]) => go(...args).then(() => false, Boolean)
  if (await fails('version')) return 'install Go'
  if (await fails('list', '-deps')) return 'Go cannot download sarama and kafka-go'
  return undefined
}

beforeAll(async () => {
  obstacle = await findObstacle()
  if (obstacle !== undefined) return
  await go('build', '-buildvcs=false', '-o', program)
  const ignore = () => {}
  const warn = (fields: object, message: string) => void warnings.push({ message, fields })
  cluster = await testCluster({
    logLevel: 'warn',
    logger: { debug: ignore, info: ignore, warn, error: warn },
    users: [{ name: 'admin', password: 'secret' }],
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
      'super.users': 'User:ANONYMOUS;User:admin',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512,PLAIN',
    },
  })
  await using admin = cluster.client().admin()
  const configured = {
    topic: 'configured',
    numPartitions: 2,
    configs: { 'retention.ms': '7200000' },
  }
  const plain = ['orders', 'events'].map(topic => ({ topic, numPartitions: 1 }))
  await admin.createTopics({ topics: [configured, ...plain] })
}, 600_000)

beforeEach(({ skip }) => skip(obstacle !== undefined, obstacle))

afterAll(() => cluster?.close())

async function linesOf(scenario: string, listener = 'PLAINTEXT'): Promise<string[]> {
  const port = cluster.brokers[0]?.listeners.find(({ name }) => name === listener)?.port
  const { stdout } = await execute(program, [scenario, `127.0.0.1:${port}`])
  return stdout.trim().split('\n')
}

test('sarama commits offsets, so that the next member continues after them', async () => {
  const lines = await linesOf('sarama-group')
  expect(lines).toEqual(['read first', 'read second', 'committed 2', 'consumer Empty'])
})

test('sarama lists topics with their own configs, and describes log directories', async () => {
  expect(await linesOf('sarama-topics')).toEqual([
    'listed 2 7200000 false',
    'retention.ms 7200000 false',
    'cleanup.policy delete true',
    'log directories 1',
  ])
})

test('sarama manages literal ACLs, and neither sees nor deletes prefixed ones', async () => {
  await using admin = cluster.client().admin()
  const prefixed = {
    resourceType: 'topic',
    resourceName: 'shared',
    patternType: 'prefixed',
    principal: 'User:carol',
    host: '*',
    operation: 'read',
    permission: 'allow',
  } as const
  await admin.createAcls([prefixed])
  const lines = await linesOf('sarama-acls', 'SASL_PLAINTEXT')
  expect(lines).toEqual(['listed shared User:bob', 'deleted shared User:bob'])
  await expect.poll(() => admin.describeAcls()).toEqual([prefixed])
})

test('kafka-go creates and deletes topics, and commits offsets', async () => {
  expect(await linesOf('kafka-go')).toEqual(['true', 'true', 'read first', 'read second'])
  await using admin = cluster.client().admin()
  await expect.poll(() => admin.listTopics()).toContain('made')
  await expect.poll(() => admin.listTopics()).not.toContain('gone')
})

test('a client with an old record format gets one warning of a broker, however it retries', async () => {
  expect(await linesOf('sarama-0.10')).toEqual(['refused true'])
  const refusals = () => warnings.filter(({ message }) => message.includes('is not supported'))
  await expect.poll(() => refusals().length).toBeGreaterThan(0)
  // Its retries may go to the leaders of both partitions.
  expect(refusals().length).toBeLessThanOrEqual(2)
  for (const { message, fields } of refusals()) {
    expect(message).toMatch(/Produce version 2 is not supported.*upgrade the client/)
    expect(fields).toMatchObject({ clientId: 'legacy', api: 'Produce', apiVersion: 2 })
  }
})
