// What clients see of a broker that listens, but is not ready yet.

import { once } from 'node:events'
import { createConnection } from 'node:net'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { ApiVersions, DescribeCluster, Metadata } from '@klamm/protocol'
import { Kafka as KafkaJs, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { klamm } from '../klamm-command.ts'
import { RawClient } from '../raw-client.ts'
import { testCluster } from '../test-cluster.ts'

const directory = temporaryDirectory()
let cluster: Cluster
/** The address of broker 3, which has restarted while the other voters are down. */
let starting: string
let restarted: Promise<void>

beforeAll(async () => {
  cluster = await testCluster({
    durability: 'os',
    dataDirectory: directory,
    logLevel: 'silent',
  })
  starting = cluster.bootstrapServers[2] ?? ''
  await Promise.all([1, 2, 3].map(brokerId => cluster.kill(brokerId)))
  restarted = cluster.restart(3)
  restarted.catch(() => undefined)
  await eventually(async () => {
    const socket = createConnection(Number(starting.split(':')[1]), '127.0.0.1')
    const isOpen = await once(socket, 'connect').catch(() => undefined)
    socket.destroy()
    return isOpen
  }, 'the listener of broker 3')
})
afterAll(async () => {
  await cluster.close()
})

test('a starting broker answers no request from its stale metadata', async () => {
  const software = (clientSoftwareName: string, clientSoftwareVersion: string) => {
    return { clientSoftwareName, clientSoftwareVersion }
  }
  const requests: ((client: RawClient) => Promise<unknown>)[] = [
    client => client.ask(ApiVersions, 3, software('librdkafka', '2.16.2')),
    client => client.ask(Metadata, 1, { topics: null }),
    client => client.ask(DescribeCluster, 0, {}),
  ]
  await Promise.all(
    requests.map(async request => {
      using client = new RawClient(starting)
      await expect(request(client)).rejects.toThrow('closed without a response')
    }),
  )
})

test("Klamm's client and `cluster health` say that the broker is not ready", async () => {
  await using admin = new Kafka({ brokers: starting }).admin()
  await expect(admin.connect({ failFast: true })).rejects.toMatchObject({
    retriable: true,
    message: expect.stringContaining(`the broker at ${starting} is not ready`),
  })
  const { code, err } = await klamm('cluster', 'health', '-b', starting, '--timeout', '3')
  expect(code).not.toBe(0)
  expect(err).toContain('is not ready: it is starting, and needs a majority of the voters')
})

test('clients move on from a starting broker to one that is ready', async () => {
  await using other = await testCluster({ zones: 1, durability: 'memory' })
  const brokers = [starting, ...other.bootstrapServers]
  const kafkaJs = new KafkaJs({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 10_000 })
  const foreign = kafkaJs.admin()
  try {
    await foreign.connect()
    expect((await foreign.describeCluster()).clusterId).toBe(other.clusterId)
  } finally {
    await foreign.disconnect()
  }
  // Klamm's client starts with a random address.
  const described = Array.from({ length: 8 }, async () => {
    await using admin = new Kafka({ brokers }).admin()
    return (await admin.describeCluster()).clusterId
  })
  expect(new Set(await Promise.all(described))).toEqual(new Set([other.clusterId]))
})

test('the first metadata of a starting broker names a broker and a controller', async () => {
  const first = eventually(async () => {
    using client = new RawClient(starting)
    return await client.ask(Metadata, 12, { topics: [] }).catch(() => undefined)
  }, 'metadata')
  await Promise.all([cluster.restart(1), cluster.restart(2), restarted])
  const { brokers, controllerId } = await first
  const ids = brokers.map(({ nodeId }) => nodeId)
  expect(ids).toContain(3)
  expect(ids).toContain(controllerId)
})
