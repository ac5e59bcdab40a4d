// Where the registry's state lives: backups, a test cluster's reset, the memory budget, and a topic
// that another registry has written.

import { temporaryDirectory } from '@klamm/base/fixture'
import { startBroker } from '@klamm/cluster'
import { expect, test } from 'vitest'
import { startTestCluster } from '../../../packages/testing/src/test-cluster/index.ts'
import { folderUrl } from '../backup/folder-url.ts'
import { freePorts } from '../free-ports.ts'
import { testCluster } from '../test-cluster.ts'
import { codeOf, record, restAt } from './rest.ts'

const root = temporaryDirectory()

const topic = '_schemas'
const post = 'POST /subjects/orders-value/versions'

test('an instance with a new disk gets its schemas and its highest id from the backup', async () => {
  const port = await freePorts(1)
  const rest = restAt(`http://127.0.0.1:${port}`)
  const start = async () => {
    const broker = await startBroker({
      mode: 'inline',
      logLevel: 'error',
      dataDirectory: temporaryDirectory(root),
      backup: { url: folderUrl(root, 'backup'), restoreIfEmpty: true },
      env: { KLAMM_BROKER_SCHEMA_REGISTRY: 'true', KLAMM_BROKER_SCHEMA_REGISTRY_PORT: `${port}` },
    })
    await broker.ready()
    return broker
  }
  {
    await using _first = await start()
    await rest(post, record('Order', 'a'))
    await rest(post, record('Order', 'a', 'b?'))
    await rest('DELETE /subjects/orders-value/versions/2')
    await rest('DELETE /subjects/orders-value/versions/2?permanent=true')
  }
  await using _second = await start()
  expect((await rest(post, record('Order', 'a'))).body).toEqual({ id: 1, version: 1 })
  expect((await rest(post, record('Order', 'a', 'c?'))).body).toEqual({ id: 3, version: 2 })
})

test('a reset returns the registry to the snapshot, at the same URL', async () => {
  await using cluster = await startTestCluster({ zones: 1, schemaRegistry: true })
  const rest = restAt(cluster.schemaRegistryUrl)
  await rest(post, record('Order', 'a'))
  const snapshot = await cluster.snapshot()
  await rest(post, record('Order', 'a', 'b?'))
  expect(codeOf(await rest('GET /schemas/ids/2'))).toBe(200)
  await cluster.reset(snapshot)
  expect(codeOf(await rest('GET /schemas/ids/2'))).toBe(40403)
  expect((await rest('GET /subjects/orders-value/versions')).body).toEqual([1])
})

test('a full registry refuses new schemas until some are deleted permanently', async () => {
  const spec = { zones: 1, schemaRegistry: true, memory: '192MiB', logLevel: 'silent' } as const
  await using cluster = await testCluster(spec)
  const rest = restAt(cluster.schemaRegistryUrl)
  const register = (i: number) => {
    const schema = { type: 'record', name: `R${i}`, doc: 'x'.repeat(400_000), fields: [] }
    return rest(`POST /subjects/s${i}/versions`, { schema: JSON.stringify(schema) })
  }
  let count = 0
  while (count < 20 && (await register(count)).status === 200) count += 1
  expect((await register(count)).body.message).toMatch(/memory limit.*delete unused subjects/)
  expect(codeOf(await register(0))).toBe(200)
  await rest('DELETE /subjects/s0')
  await rest('DELETE /subjects/s0?permanent=true')
  expect(codeOf(await register(count))).toBe(200)
})

test("another registry's topic stays its own until it is taken over", async () => {
  await using cluster = await testCluster({ zones: 1 })
  const admin = cluster.client().admin()
  const configure = (name: string, configs: Record<string, string>) =>
    admin.alterConfigs({ resources: [{ type: 'topic', name, configs }] })
  await admin.createTopics({ topics: [{ topic, configs: { 'cleanup.policy': 'compact' } }] })
  const oldKey = '{"subject":"orders-value","version":1,"magic":1,"keytype":"SCHEMA"}'
  const schema = JSON.stringify(JSON.parse(record('Order', 'a').schema), undefined, 1)
  const stored = { subject: 'orders-value', version: 1, id: 41, schema, guid: 'g' }
  const messages = [
    { key: oldKey, value: JSON.stringify(stored) },
    {
      key: '{"keytype":"CONFIG","subject":null,"magic":0}',
      value: '{"compatibilityLevel":"FULL"}',
    },
    { key: '{"keytype":"CONTEXT","magic":0}', value: '{}' },
    { key: 'not JSON', value: '1' },
  ]
  await cluster.client().producer().send({ topic, messages })
  const marked = { 'klamm.schema.registry': 'true' }
  await expect(configure(topic, marked)).rejects.toThrow(/"schemaRegistry" option/)

  cluster.reconfigure({ zones: 1, mode: 'inline', logLevel: 'error', schemaRegistry: true })
  await cluster.restart(1)
  const rest = restAt(cluster.schemaRegistryUrl)
  expect((await rest('GET /subjects')).body.message).toMatch(/belongs to another registry/)
  await configure(topic, marked)
  await expect
    .poll(async () => (await rest('GET /config')).body)
    .toEqual({ compatibilityLevel: 'FULL' })
  expect((await rest(post, record('Order', 'a'))).body).toEqual({ id: 41, version: 1 })
  expect((await rest(post, record('Order', 'a', 'b?'))).body).toEqual({ id: 42, version: 2 })

  const last = new Map<string, unknown>()
  await using consumer = cluster
    .client()
    .consumer({ groupId: 'g', topics: [topic], fromBeginning: true })
  void consumer.run({
    eachMessage: ({ key, value }) => void last.set(`${key}`, JSON.parse(`${value}`)),
  })
  const newKey = '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}'
  await expect.poll(() => last.get(newKey), { timeout: 30_000 }).toMatchObject(stored)
  expect(last.get(oldKey)).toBeNull()
})
