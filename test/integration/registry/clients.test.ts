// Unmodified clients register and evolve schemas in Klamm's registry, and read each other's
// records.

import { SchemaRegistry, type SchemaType } from '@klamm/client/schema-registry'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import type { RegistryClient, Value } from './client.ts'
import { confluent, kafkajs, klamm, platformatic } from './node-clients.ts'
import { python } from './python-client.ts'

const stack = new AsyncDisposableStack()
const clients: RegistryClient[] = []
let cluster: Cluster

beforeAll(async () => {
  cluster = stack.use(await testCluster({ zones: 1, schemaRegistry: { port: 0 } }))
  const site = { url: cluster.schemaRegistryUrl, brokers: [...cluster.bootstrapServers] }
  clients.push(klamm(site), platformatic(site))
  clients.push(await kafkajs(site), await confluent(site), stack.use(await python(site)))
}, 900_000)

afterAll(() => stack.disposeAsync())

async function evolve(type: SchemaType, topic: string, writers: RegistryClient[]) {
  const registry = new SchemaRegistry({ url: cluster.schemaRegistryUrl })
  await using admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
  const written: Value[] = []
  const write = async (client: RegistryClient, fields: readonly string[]): Promise<void> => {
    const texts = fields.map(name => [name, `${name} by ${client.name} ✓`])
    const value = { id: written.length + 1, ...Object.fromEntries(texts) }
    await client.write(type, topic, { idType: 'int', fields }, value)
    written.push(value)
  }
  const fields = ['item']
  for (const client of writers) await write(client, fields)
  expect(await registry.versions(`${topic}-value`), 'one schema is one version').toEqual([1])
  for (const client of writers) {
    fields.push(client.name)
    await write(client, fields)
    const refused = client.write(type, topic, { idType: 'string', fields }, { id: 'x' })
    await expect(refused, client.name).rejects.toThrow(/incompatible/i)
  }
  expect(await registry.versions(`${topic}-value`)).toHaveLength(1 + writers.length)
  return written
}

test.each(['AVRO', 'JSON'] as const)(
  'every client reads what each wrote in %s',
  async type => {
    const written = await evolve(type, type, clients)
    for (const client of clients) {
      expect(await client.read(type, type, written.length), client.name).toEqual(written)
    }
  },
  300_000,
)

test.each([
  ['with', true],
  ['without', false],
])(
  'Protobuf %s message indexes is read by every client that knows that form',
  async (topic, has) => {
    const writers = clients.filter(({ indexes }) => indexes.writes === has)
    const written = await evolve('PROTOBUF', topic, writers)
    for (const client of clients.filter(({ indexes }) => indexes.reads.includes(has))) {
      expect(await client.read('PROTOBUF', topic, written.length), client.name).toEqual(written)
    }
  },
  300_000,
)
