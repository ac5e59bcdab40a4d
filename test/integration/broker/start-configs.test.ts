// Tests that broker configs that limit sizes and rates take effect, and that the broker responds to
// admin requests with extreme values.

import { zeroUuid } from '@klamm/base'
import { execute } from '@klamm/base/fixture'
import type { Admin } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import {
  ApiVersions,
  CreateTopics,
  encodeRequest,
  errorCodes,
  errorNameOf,
  Fetch,
  IncrementalAlterConfigs,
  Metadata,
} from '@klamm/protocol'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { bundledApplication } from '../package/bundled.ts'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let admin: Admin
let server: string

beforeAll(async () => {
  const config = {
    'socket.request.max.bytes': 100_000,
    'fetch.max.bytes': 25_000,
    'max.incremental.fetch.session.cache.slots': 0,
    'quota.window.num': 3,
    'quota.window.size.seconds': 50,
    'controller.quota.window.num': 2,
    'controller.quota.window.size.seconds': 1_000,
  }
  cluster = await testCluster({ zones: 1, mode: 'inline', config })
  admin = cluster.client().admin()
  server = cluster.bootstrapServers[0] ?? ''
  await admin.createTopics({ topics: [{ topic: 'ten' }] })
  await using producer = cluster.client().producer()
  for (let i = 0; i < 10; i++) {
    await producer.send({ topic: 'ten', messages: [{ value: 'x'.repeat(10_000) }] })
  }
})

afterAll(async () => {
  await admin?.close()
  await cluster?.close()
})

async function fetchAll() {
  using client = new RawClient(server)
  const partition = {
    partition: 0,
    currentLeaderEpoch: -1,
    fetchOffset: 0,
    logStartOffset: -1,
    partitionMaxBytes: 1_000_000,
  }
  const topics = [{ topic: 'ten', topicId: zeroUuid, partitions: [partition] }]
  return await client.ask(Fetch, 11, { maxBytes: 1_000_000, sessionEpoch: 0, topics } as object)
}

async function setQuota(key: string, value?: number): Promise<void> {
  await admin.alterQuotas({ quotas: [{ entity: { clientId: 'raw' }, limits: { [key]: value } }] })
}

test('a request longer than socket.request.max.bytes closes the connection', async () => {
  using client = new RawClient(server)
  const request = (count: number) => {
    const topics = Array.from({ length: count }, () => ({
      name: 'x'.repeat(200),
      topicId: zeroUuid,
    }))
    return encodeRequest(Metadata, 4, 1, 'raw', { topics, allowAutoTopicCreation: false } as never)
  }
  expect(await client.send(...request(490))).toBeDefined()
  expect(await client.send(...request(500))).toBeUndefined()
})

test('a fetch returns at most fetch.max.bytes', async () => {
  const { responses } = await fetchAll()
  const chunks = responses[0]?.partitions[0]?.records ?? []
  const bytes = chunks.reduce((sum, chunk) => sum + chunk.byteLength, 0)
  expect(bytes).toBeGreaterThan(20_000)
  expect(bytes).toBeLessThanOrEqual(25_000)
})

test('creates no fetch session when the session cache has no slots', async () => {
  expect(await fetchAll()).toMatchObject({ errorCode: errorCodes.NONE, sessionId: 0 })
})

test('quota.window.* sets the burst that a quota allows and the longest throttle time', async () => {
  await setQuota('consumer_byte_rate', 300)
  expect((await fetchAll()).throttleTimeMs).toBe(0)
  await setQuota('consumer_byte_rate', 1)
  expect((await fetchAll()).throttleTimeMs).toBe(100_000)
  await setQuota('consumer_byte_rate')
})

test('controller.quota.window.* sets the allowed burst of partition mutations', async () => {
  await setQuota('controller_mutation_rate', 0.01)
  using client = new RawClient(server)
  const errors: unknown[] = []
  // The window allows 10 partitions. The request that crosses that limit is the last to succeed.
  for (const name of ['a', 'b', 'c', 'd']) {
    const topic = { name, numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] }
    const { topics } = await client.ask(CreateTopics, 6, { topics: [topic], timeoutMs: 10_000 })
    errors.push(errorNameOf(topics[0]?.errorCode ?? -1))
  }
  expect(errors).toEqual(['NONE', 'NONE', 'NONE', 'THROTTLING_QUOTA_EXCEEDED'])
  await setQuota('controller_mutation_rate')
})

test.each(['max.connections', 'max.connection.creation.rate'])(
  '%s with a listener prefix limits that listener',
  async name => {
    const config = { [`listener.name.plaintext.${name}`]: 1, 'quota.window.num': 2 }
    await using own = await testCluster({ zones: 1, mode: 'inline', config })
    const clients = Array.from({ length: 5 }, () => new RawClient(own.bootstrapServers[0] ?? ''))
    const outcomes = await Promise.allSettled(clients.map(each => each.ask(ApiVersions, 0, {})))
    for (const client of clients) client[Symbol.dispose]()
    expect(new Set(outcomes.map(({ status }) => status))).toEqual(
      new Set(['fulfilled', 'rejected']),
    )
  },
)

test('an in-memory broker describes its log directory with exact numbers', async () => {
  const [broker] = await admin.describeLogDirs()
  const { totalBytes = Number.NaN, usableBytes = Number.NaN } = broker?.logDirs[0] ?? {}
  expect([totalBytes, usableBytes].every(Number.isSafeInteger)).toBe(true)
  expect(totalBytes - usableBytes).toBeGreaterThan(100_000)
})

test('an error message that quotes a maximum-length name is truncated', async () => {
  using client = new RawClient(server)
  const resources = [{ resourceType: 2, resourceName: 'x'.repeat(32_767), configs: [] }]
  const { responses } = await client.ask(IncrementalAlterConfigs, 1, { resources })
  expect(responses[0]?.errorCode).toBe(errorCodes.INVALID_TOPIC_EXCEPTION)
})

test('klamm config get marks a config that has no effect', async () => {
  const set = await klamm(
    'config',
    'set',
    'broker',
    '',
    'num.io.threads=3',
    'num.partitions=2',
    '-b',
    server,
  )
  expect(set.code).toBe(0)
  const { out } = await klamm('config', 'get', 'broker', '-b', server, '--format', 'table')
  expect(out).toMatch(/num\.io\.threads .*no effect/)
  expect(out).toMatch(/num\.partitions .*broker\s*$/m)
})

test('a cluster of three brokers logs one warning about configs that have no effect', async () => {
  const program = `
    const { startCluster } = await import('klamm')
    const config = { 'num.io.threads': 3, 'num.partitions': 2 }
    await (await startCluster({ mode: 'inline', config })).close()`
  const args = ['--input-type=module', '-e', program]
  const { stdout, stderr } = await execute(process.execPath, args, {
    cwd: bundledApplication,
  })
  expect(stdout).toBe('')
  const warnings = stderr.split('\n').filter(line => line.includes('no effect'))
  expect(warnings.map(line => JSON.parse(line))).toMatchObject([
    { level: 'warn', configs: ['num.io.threads'] },
  ])
})
