// `klamm schema` and `klamm consume` against real registries.

import { Buffer } from 'node:buffer'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { avro, protobuf, SchemaRegistry } from '@klamm/client/schema-registry'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const directory = temporaryDirectory()
let cluster: Cluster
let registry: SchemaRegistry

function start(): Promise<Cluster> {
  return testCluster({ zones: 1, durability: 'memory', schemaRegistry: { port: 0 } })
}

beforeAll(async () => {
  cluster = await start()
  registry = new SchemaRegistry({ url: cluster.schemaRegistryUrl })
})

afterAll(async () => {
  await cluster?.close()
})

function schema(...args: string[]) {
  return klamm('schema', ...args, '--schema-registry', cluster.schemaRegistryUrl)
}

function file(name: string, content: string | object): string {
  const path = join(directory, name)
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content))
  return path
}

function recordOf(name: string, ...fields: object[]): object {
  return { type: 'record', name, fields: [{ name: 'id', type: 'long' }, ...fields] }
}

test('schema files are checked, registered, listed and printed', async () => {
  const first = file('first.avsc', recordOf('Order'))
  const broken = file('broken.avsc', recordOf('Order', { name: 'note', type: 'string' }))
  expect(await schema('check', 'orders-value', first)).toMatchObject({ code: 0 })
  const registered = JSON.parse((await schema('register', 'orders-value', first)).out)
  expect(registered).toMatchObject({ subject: 'orders-value', version: 1 })
  for (const verb of ['check', 'register']) {
    const refused = await schema(verb, 'orders-value', broken)
    expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('note') })
  }
  const money = 'syntax = "proto3"; message Money { int64 cents = 1; }'
  const payment = 'syntax = "proto3"; import "money.proto"; message Payment { Money sum = 1; }'
  await schema('register', 'a/b', file('money.proto', money))
  const reference = ['--reference', 'money.proto=a/b:1']
  const added = await schema('register', 'pay-value', file('pay.proto', payment), ...reference)
  expect(added).toMatchObject({ code: 0 })
  expect(JSON.parse((await schema('ls')).out)).toContainEqual({ ...registered, schemaType: 'AVRO' })
  expect((await schema('get', 'a/b', '1')).out).toBe(`${money}\n`)
  expect(JSON.parse((await schema('get', '--id', `${registered.id}`)).out).name).toBe('Order')
  expect(await schema('get', 'nothing')).toMatchObject({ code: 3 })
  expect(await schema('register', 'x', file('x.txt', '{}'))).toMatchObject({ code: 2 })
})

test('klamm consume prints records as JSON, and others as they are', async () => {
  const kafka = cluster.client()
  const key = avro(registry, { schema: '"string"' })
  const text = 'syntax = "proto3"; message A {} message B { int64 big = 1; }'
  const value = protobuf(registry, { schema: text, messageName: 'B' })
  await using typed = kafka.producer({ key, value })
  await using raw = kafka.producer()
  await typed.enqueue({ topic: 'mixed', key: 'k', value: { big: 2n ** 62n + 1n } })
  const unknown = Buffer.from('\0\0\0\x7f\x7fabc', 'latin1')
  await raw.send({ topic: 'mixed', messages: [{ value: 'plain' }, { value: unknown }] })
  const args = ['consume', 'mixed', '-b', cluster.bootstrapServers.join(), '--from', 'start', '-e']
  expect(await klamm(...args, '-K', '=', '--schema-registry', cluster.schemaRegistryUrl)).toEqual({
    code: 0,
    out: `"k"={"big":4611686018427387905}\n=plain\n=${unknown}\n`,
    err: expect.stringMatching(/offset 2 .* cannot be decoded with schema 32639/),
  })
  const down = `http://alice:hunter2@127.0.0.1:${await freePorts(1)}`
  const failed = await klamm(...args, '--timeout', '2', '--schema-registry', down)
  expect(failed).toMatchObject({ code: 1, out: '', err: expect.stringContaining('ECONNREFUSED') })
  const mistyped = await klamm('schema', 'ls', `--registry=${down}`)
  expect(mistyped.err).toContain('unknown option')
  expect(failed.err + mistyped.err).not.toContain('hunter2')
})

async function contents(of: SchemaRegistry): Promise<unknown[]> {
  const all: unknown[] = [await of.request('GET', '/config'), await of.subjects()]
  for (const subject of await of.subjects({ deleted: true })) {
    all.push(await of.versions(subject).catch(() => []), await of.compatibility(subject))
    for (const version of await of.versions(subject, { deleted: true })) {
      const path = `/subjects/${encodeURIComponent(subject)}/versions/${version}?deleted=true`
      all.push(await of.request('GET', path))
    }
  }
  return all
}

test('an import keeps ids, versions, references, deletions and configs, and can be repeated', async () => {
  await using other = await start()
  const target = new SchemaRegistry({ url: other.schemaRegistryUrl })
  const run = async () => {
    const urls = ['--from', cluster.schemaRegistryUrl, '--schema-registry', other.schemaRegistryUrl]
    const { code, out, err } = await klamm('schema', 'import', ...urls)
    return { code, err, ...JSON.parse(out) }
  }
  await registry.setCompatibility('FULL')
  await registry.setCompatibility('NONE', 'gaps')
  for (const name of ['A', 'B', 'C']) await registry.register('gaps', { schema: recordOf(name) })
  await registry.delete('gaps', { version: 1 })
  await registry.delete('gaps', { version: 1, permanent: true })
  await registry.delete('gaps', { version: 2 })
  const metadata = { properties: { owner: 'billing' } }
  const inner = { schema: JSON.stringify(recordOf('Inner')), metadata }
  await registry.request('POST', '/subjects/z-inner/versions', inner)
  const references = [{ name: 'Inner', subject: 'z-inner', version: 1 }]
  const outer = recordOf('Outer', { name: 'inner', type: 'Inner' })
  await registry.register('a-outer', { schema: outer, references })
  await registry.delete('a-outer')
  await registry.delete('z-inner')
  // As a killed import leaves it.
  await target.request('PUT', '/mode/gaps', { mode: 'IMPORT' })

  expect(await run()).toMatchObject({ code: 0, err: '', softDeletedVersions: 3 })
  expect(await contents(target)).toEqual(await contents(registry))
  expect(await run()).toMatchObject({ code: 0, copiedVersions: 0, changedConfigs: 0 })

  await registry.register('gaps', { schema: recordOf('D') })
  await registry.delete('gaps', { version: 3 })
  expect(await run()).toMatchObject({ code: 0, copiedVersions: 1, softDeletedVersions: 1 })
  expect(await contents(target)).toEqual(await contents(registry))

  // Both registries give their next id to another schema.
  await registry.register('gaps', { schema: recordOf('Theirs') })
  await target.register('gaps', { schema: recordOf('Ours') })
  const conflict = /version 5 of gaps: id \d+ is another schema/
  expect(await run()).toMatchObject({ code: 1, problems: 1, err: expect.stringMatching(conflict) })
})

test('the topic of the registry is protected until it is given up', async () => {
  await using own = await start()
  const topic = (...args: string[]) => klamm('-b', own.bootstrapServers.join(','), 'topic', ...args)
  await new SchemaRegistry({ url: own.schemaRegistryUrl }).register('a', { schema: recordOf('A') })
  const giveUp = 'klamm.schema.registry=false'
  expect((await topic('delete', '_schemas', '--yes')).err).toContain(`alter _schemas -c ${giveUp}`)
  expect((await topic('alter', '_schemas', '-c', giveUp)).code).toBe(0)
  expect((await topic('delete', '_schemas', '--yes')).code).toBe(0)
})

test('without a registry, _schemas is an ordinary topic', async () => {
  await using plain = await testCluster({ zones: 1, durability: 'memory' })
  const topic = (...args: string[]) => klamm('-b', `${plain.bootstrapServers}`, 'topic', ...args)
  expect(await topic('create', '_schemas')).toMatchObject({ code: 0 })
  expect(await topic('delete', '_schemas', '--yes')).toMatchObject({ code: 0 })
})
