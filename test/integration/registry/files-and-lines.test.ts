// Schema files as people save them, warnings about schemas, and `klamm produce` with a schema.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { temporaryDirectory } from '@klamm/base/fixture'
import { avro, SchemaRegistry } from '@klamm/client/schema-registry'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const directory = temporaryDirectory()
let cluster: Cluster
let registry: SchemaRegistry

beforeAll(async () => {
  cluster = await testCluster({ zones: 1, durability: 'memory', schemaRegistry: { port: 0 } })
  registry = new SchemaRegistry({ url: cluster.schemaRegistryUrl })
})

afterAll(async () => {
  await cluster?.close()
})

function run(...args: string[]) {
  const brokers = ['-b', cluster.bootstrapServers.join()]
  return klamm(...brokers, ...args, '--schema-registry', cluster.schemaRegistryUrl)
}

async function produce(input: string, ...args: string[]) {
  const stdin = Readable.from([Buffer.from(input)]) as typeof process.stdin
  using _stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin)
  return await run('produce', ...args)
}

function file(name: string, content: unknown): string {
  const path = join(directory, name)
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content))
  return path
}

const recordOf = (...fields: object[]) => ({ type: 'record', name: 'Order', fields })
const at = (unit: string) => ({
  name: 'at',
  type: { type: 'long', logicalType: `timestamp-${unit}` },
})
const plain = JSON.stringify({ ...recordOf(), doc: 'http://a/*b*/' })

test.each([
  ['ORDER.AVSC', plain],
  ['licence.avsc', `/*\r\n * Licensed "as is".\r\n */\r\n${plain}`],
  ['lines.avsc', `\ufeff// Copyright\n${plain} // the end`],
])('%s is read', async (name, text) => {
  const { code, out, err } = await run('schema', 'register', 'read', file(name, text))
  expect({ code, err, ...JSON.parse(out) }).toMatchObject({ code: 0, err: '', version: 1 })
  expect(JSON.parse((await registry.version('read')).schema).doc).toBe('http://a/*b*/')
  expect(await registry.lookup('read', { schema: text.replace('\ufeff', '') })).toMatchObject({
    version: 1,
  })
})

test.each([
  ['saved.avsc', { subject: 's', version: 1, id: 1, schema: plain }, /body of a REST/],
  [
    'list.json',
    [{ schemaType: 'PROTOBUF', schema: '', references: [{}] }],
    /\[0].*proto, and give/,
  ],
  ['quoted.avsc', JSON.stringify(plain), /inside a JSON string/],
  ['enum.json', { symbols: ['A'], name: 'E', type: 'enum' }, /looks like Avro/],
  ['empty.avsc', '\n', /is empty/],
])('%s gets a hint, and nothing is registered', async (name, content, hint) => {
  const refused = await run('schema', 'register', 'hinted', file(name, content))
  expect(refused).toMatchObject({ code: 2, err: expect.stringMatching(hint) })
  expect(await registry.subjects()).not.toContain('hinted')
})

test.each([
  ['body.json', { schema: plain }, /jq -r '.schema' .*body.json > extracted.avsc$/m],
  ['error.json', { error_code: 40401, message: 'Subject not found' }, /an error response/],
])('%s is a valid JSON Schema, and is registered with a hint', async (name, content, hint) => {
  const ended = await run('schema', 'register', name, file(name, content))
  expect(ended).toMatchObject({ code: 0, err: expect.stringMatching(hint) })
})

test('data in place of a JSON Schema gets a warning, and a property called schema none', async () => {
  const check = (content: object) => run('schema', 'check', 'new', file('a.json', content))
  expect((await check({ id: 7 })).err).toContain('may allow every value')
  const described = await check({ properties: { schema: { type: 'string' } } })
  expect(described).toMatchObject({ code: 0, err: 'the schema is compatible with new\n' })
})

test('a changed unit and a default that does not fit are accepted with warnings', async () => {
  await registry.register('warned', { schema: recordOf(at('millis')) })
  const next = file(
    'next.avsc',
    recordOf(at('micros'), { name: 'n', type: ['int', 'null'], default: null }),
  )
  for (const verb of ['check', 'register']) {
    const { code, err } = await run('schema', verb, 'warned', next)
    expect(code).toBe(0)
    expect(err).toContain(
      'warning: Field Order.at is timestamp-micros in the new schema, but timestamp-millis in version 1',
    )
    expect(err).toMatch(/warning: Field Order.n has the default null.*\["null", "int"]/)
  }
})

test('the serde warns once of a default that does not fit, and still writes', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const schema = recordOf({ name: 'note', type: 'string', default: null })
  await using producer = cluster.client().producer({ value: avro(registry, { schema }) })
  for (const topic of ['notes', 'more-notes'])
    await producer.enqueue({ topic, value: { note: 'a' } })
  expect(warn.mock.calls).toEqual([
    [
      expect.stringMatching(/notes-value: Field Order.note .*\["null", "string"]/),
      { code: 'KLAMM_SCHEMA' },
    ],
  ])
})

test('what klamm consume prints, klamm produce turns into the same bytes', async () => {
  const price = { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 }
  const schema = recordOf(at('micros'), { name: 'price', type: ['null', price] })
  const serdes = { key: avro(registry, { schema: '"long"' }), value: avro(registry, { schema }) }
  await using producer = cluster.client().producer(serdes)
  const value = { at: new Date('2026-01-31T12:30Z'), price: Buffer.of(4, 226) }
  await producer.enqueue({ topic: 'orders', key: 2n ** 53n + 1n, value })
  const consume = (topic: string) => ['consume', topic, '--from', 'start', '-e', '-K', '=']
  const underlying = await run(...consume('orders'))
  expect(underlying.out).toBe('9007199254740993={"at":1769862600000000,"price":"BOI="}\n')
  const { out } = await run(...consume('orders'), '--logical-types')
  expect(out).toBe('9007199254740993={"at":"2026-01-31T12:30:00.000000Z","price":"12.50"}\n')

  const schemas = ['-K', '=', '--key-schema', 'orders-key', '--value-schema', 'orders-value:1']
  const failed = await produce(`${out}\n1={"at":0,"price":"0.001"}\n${out}`, 'copy', ...schemas)
  expect(failed.code).toBe(1)
  expect(failed.err).toMatch(
    /line 3: the value does not fit version 1 of orders-value: .*field price/,
  )
  const bytesOf = async (topic: string) =>
    JSON.parse(
      (
        await klamm(
          '-b',
          cluster.bootstrapServers.join(),
          'consume',
          topic,
          '--from',
          'start',
          '-e',
          '--print',
          'json',
        )
      ).out,
    )
  const [{ key, value: bytes }, copy] = [await bytesOf('orders'), await bytesOf('copy')]
  expect(copy).toMatchObject({ key, value: bytes })
})

test('the example of a Protobuf message can be produced, and mistakes in the options are named', async () => {
  const schema = 'syntax = "proto3"; message A {} message B { repeated string tags = 1; }'
  await registry.register('a:b', { schemaType: 'PROTOBUF', schema })
  const { out } = await run('schema', 'example', 'a:b', '--message', 'B')
  expect(out).toBe('{"tags":[""]}\n')
  const chosen = ['tags', '--value-schema', 'a:b']
  expect((await produce(`\n${out}`, ...chosen, '--value-message', 'B')).code).toBe(0)
  expect((await run('consume', 'tags', '--from', 'start', '-e')).out).toBe(out)
  for (const [args, code, problem] of [
    [[...chosen, '--value-message', 'C'], 1, 'no message "C"; it has A, B'],
    [['tags', '--value-schema', 'a:b:9'], 3, 'Version 9 not found'],
    [['tags', '--key-schema', 'a:b'], 2, 'give -K or -k'],
    [['tags'], 2, 'needs --value-schema'],
  ] as const) {
    expect(await produce(out, ...args)).toMatchObject({
      code,
      err: expect.stringContaining(problem),
    })
  }
})
