// Records with a schema, group records, exports and the schemas page, with a registry of another
// vendor that a small server imitates.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { startTestCluster, type TestCluster } from '@klamm/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Messages } from '../api/messages.ts'
import { createConsole } from '../index.ts'
import { maxExports } from './limits.ts'
import { type TestConsole, testConsole } from './testing/test-console.ts'

const fields = [
  { name: 'id', type: 'long' },
  { name: 'name', type: 'string' },
]
const schema = JSON.stringify({ type: 'record', name: 'Order', fields })
const version = { subject: 'a/b <i>', version: 2, id: 7, schema }
const answers: Readonly<Record<string, unknown>> = {
  '/schemas/ids/7': { schema },
  '/schemas/ids/7/versions': [version],
  '/subjects': [version.subject, 'hidden'],
  '/subjects/a/b <i>/versions': [2, 1],
  '/subjects/a/b <i>/versions/2': version,
  '/subjects/a/b <i>/versions/latest': version,
  '/config/a/b <i>': { compatibilityLevel: 'FULL' },
}

const requests: string[] = []
const registry = createServer(({ url = '', headers }, response) => {
  const path = decodeURIComponent(url.replace(/\?.*/, ''))
  requests.push(`${path} ${atob(headers.authorization?.slice(6) ?? '')}`)
  response.statusCode = path in answers ? 200 : path.includes('hidden') ? 403 : 404
  response.end(JSON.stringify(answers[path] ?? { error_code: 40403, message: 'no such schema' }))
})

const prefix = (id: number) => Buffer.of(0, 0, 0, 0, id)
const largeId = 2n ** 60n + 1n

let cluster: TestCluster
let web: TestConsole
let url: string

beforeAll(async () => {
  await once(registry.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`
  // The ids `largeId` and the next as zigzag varints, and names of three letters.
  const order = (id: string, name: string) =>
    Buffer.concat([prefix(7), Buffer.from(`${id}808080808080802006`, 'hex'), Buffer.from(name)])
  const orders = [order('82', 'Ada'), order('84', 'Bob'), prefix(9), prefix(7)]
  const mixed = ['{\n "n": 12345678901234567890\n}', 'two\nlines', Buffer.of(0xff), null]
  const many = Array.from({ length: 4_500 }, (_, i) => ({ value: `${i}`, partition: i % 2 }))
  cluster = await startTestCluster({
    zones: 1,
    logLevel: 'silent',
    topics: {
      orders: { numPartitions: 1, messages: orders.map(value => ({ key: 'k', value })) },
      mixed: { numPartitions: 1, messages: mixed.map(value => ({ value, headers: { h: 'v' } })) },
      many: { numPartitions: 2, messages: many },
    },
  })
  web = await testConsole({ cluster, schemaRegistry: url.replace('//', '//ops:secret@') })
})

afterAll(async () => {
  await web[Symbol.asyncDispose]()
  await cluster.close()
  registry.close()
})

const read = (query: object = {}, from = web, topic = 'orders') =>
  from.get<Messages>(`/topics/${topic}/messages`, { from: 'oldest', ...query })

async function exported(topic: string, query: object = {}): Promise<string[]> {
  const path = `/topics/${topic}/export`
  const search = new URLSearchParams({ from: 'oldest', ...query })
  return (await (await web.fetch(`api/v1${path}?${search}`)).text()).split('\n').slice(0, -1)
}

test('records are decoded by their schema id, or shown as hex with the reason', async () => {
  const { items, warnings, scanned } = await read()
  expect(items.map(({ value }) => value)).toMatchObject([
    { format: 'avro', schemaId: 7, text: `{"id":${largeId},"name":"Ada"}` },
    { format: 'avro' },
    { format: 'hex', text: '0000000009', problem: expect.stringContaining('no such schema') },
    { format: 'hex', problem: expect.stringContaining('cannot decode with schema 7') },
  ])
  expect([warnings, scanned.records]).toEqual([[], 4])
  expect((await web.get('/topics/orders/messages/0/1')).value.text).toContain('"Bob"')
  expect((await read({ valueFormat: 'hex' })).items[0]?.value?.format).toBe('hex')
  expect(requests.filter(each => each.includes('ids/7'))).toEqual(['/schemas/ids/7 ops:secret'])
})

test('filters see the decoded fields, and say if some records could not be decoded', async () => {
  const filters = [{ field: 'value', path: 'id', op: 'equals', value: `${largeId + 1n}` }]
  expect(await read({ filters, from: 'newest' })).toMatchObject({
    items: [{ offset: '1' }],
    warnings: [expect.stringContaining('may have missed them')],
  })
  expect((await exported('orders', { filters: JSON.stringify(filters) })).join('\n')).toMatch(
    new RegExp(`^{.*"valueSchemaId":7.*"value":{"id":${largeId + 1n},.*\n{"incomplete":.*$`),
  )
})

test('without a registry, or with one that is down, records are still listed', async () => {
  const stopped = createServer()
  await once(stopped.listen(0, '127.0.0.1'), 'listening')
  const schemaRegistry = `http://ops:secret@127.0.0.1:${(stopped.address() as AddressInfo).port}`
  await once(stopped.close(), 'close')
  await using none = await testConsole({ cluster })
  await using down = await testConsole({ cluster, schemaRegistry })
  expect((await read({}, none)).items[0]?.value?.problem).toContain('has no schema registry')
  expect(await none.get('/schemas')).toMatchObject({ hasRegistry: false, total: 0 })
  const found = await read({}, down)
  expect(found.items[0]?.value).toMatchObject({
    format: 'hex',
    problem: expect.stringContaining('cannot reach'),
  })
  const page = await down.request('GET', '/schemas')
  expect(page.status).toBe(503)
  expect(JSON.stringify([found, page.body])).not.toContain('secret')
})

test('an invalid registry option is refused at once, without its password', () => {
  expect(() => createConsole({ cluster, schemaRegistry: 'ops:secret@registry' })).toThrow(
    /^schemaRegistry must be an HTTP\(S\) URL such as [^@]*$/,
  )
  expect(() => createConsole({ cluster, schemaRegistry: { url, auth: 'login' } })).toThrow(
    /nobody logs in/,
  )
})

test('subjects are listed with their latest version, or by schema id', async () => {
  const { subject } = version
  const row = { subject, latest: { version: 2, id: 7, schemaType: 'AVRO' }, compatibility: 'FULL' }
  expect((await web.get('/schemas')).items).toMatchObject([
    row,
    { subject: 'hidden', latest: null, error: expect.any(String) },
  ])
  expect((await web.get('/schemas', { id: 7 })).items).toMatchObject([row])
  expect(await web.get('/schema', { subject })).toMatchObject({
    versions: [1, 2],
    shown: { schema, references: [] },
  })
  const statusOf = async (query: string) => (await web.request('GET', `/schema?${query}`)).status
  const queries = ['subject=hidden', 'subject=none', 'subject=x&version=0', '']
  expect(await Promise.all(queries.map(statusOf))).toEqual([403, 404, 400, 400])
})

test('the records of __consumer_offsets are decoded, and can be filtered by group', async () => {
  const kafka = cluster.client()
  for (const groupProtocol of ['classic', 'consumer'] as const) {
    await using consumer = kafka.consumer({
      groupId: groupProtocol,
      groupProtocol,
      fromBeginning: true,
    })
    await consumer.subscribe({ topics: ['mixed'] })
    await new Promise(seen => consumer.run({ eachMessage: async m => seen(m) }))
  }
  await kafka
    .admin()
    .setOffsets({ groupId: 'set', topic: 'many', partitions: [{ partition: 1, offset: 42 }] })
  const records = async (value: string) => {
    const filters = JSON.stringify([{ field: 'key', path: 'groupId', op: 'equals', value }])
    return (await exported('__consumer_offsets', { filters })).map(line => JSON.parse(line))
  }
  expect((await records('set')).at(-1)).toMatchObject({
    key: { type: 'OffsetCommit', topic: 'many', partition: 1 },
    value: { offset: 42 },
  })
  const members = (await records('classic')).flatMap(({ value }) => value?.members ?? [])
  expect(members[0].subscription.topics).toEqual(['mixed'])
  const types = (await records('consumer')).map(({ key }) => key.type)
  expect(types).toContain('ConsumerGroupMemberMetadata')
})

test('an export has one line for each result, whatever the records contain', async () => {
  const lines = await exported('mixed')
  expect(lines[0]).toContain('"value":{"n": 12345678901234567890}')
  expect(lines.map(line => JSON.parse(line))).toMatchObject([
    { offset: 0, key: null, valueFormat: 'json', headers: [{ name: 'h', value: 'v' }] },
    { value: 'two\nlines', valueFormat: 'text' },
    { value: 'ff', valueFormat: 'hex' },
    { value: null },
  ])
  for (const from of ['oldest', 'newest']) {
    const values = (await exported('many', { from })).map(line => JSON.parse(line).value)
    expect([values.length, new Set(values).size]).toEqual([4_500, 4_500])
  }
})

test('an export that fails at once gets an error status, and frees its place', async () => {
  for (let i = 0; i <= maxExports; i++) {
    expect((await web.request('GET', '/topics/none/export')).status).toBe(404)
    const { status, headers } = await web.fetch('api/v1/topics/mixed/export', { method: 'HEAD' })
    expect([status, headers.get('content-disposition')]).toEqual([
      200,
      'attachment; filename="mixed.jsonl"',
    ])
  }
})
