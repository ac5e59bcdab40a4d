// The registry's REST API, its topic, and topics that require schema ids.

import { get } from 'node:http'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { codeOf, framed, type Rest, record, restAt } from './rest.ts'

let cluster: Cluster
let brokers: Rest[]
let turn = 0

/** Each request goes to the next broker. */
const rest: Rest = (line, body) => (brokers[turn++ % brokers.length] as Rest)(line, body)
const code = async (line: string, body?: unknown) => codeOf(await rest(line, body))

async function ok(line: string, body?: unknown) {
  const answer = await rest(line, body)
  expect(answer, line).toMatchObject({ status: 200 })
  return answer.body
}

const register = (subject: string, body: object) => ok(`POST /subjects/${subject}/versions`, body)

beforeAll(async () => {
  cluster = await testCluster({ schemaRegistry: true })
  brokers = cluster.schemaRegistryUrls.map(url => restAt(url))
})

afterAll(async () => {
  expect(cluster.failures).toEqual([])
  await cluster.close()
})

test('a schema has one id in all subjects and spellings, and reads back from every broker', async () => {
  const order = record('Order', 'a')
  const spaced = { schema: JSON.stringify(JSON.parse(order.schema), undefined, 2) }
  const nulls = { ...order, schemaType: null, references: null, metadata: null, ruleSet: null }
  const answers = await Promise.all([order, spaced, nulls].map(each => register('a%2Fb', each)))
  const [{ id }] = answers
  expect(answers).toEqual(Array(3).fill({ id, version: 1 }))
  expect(await register('other', order)).toEqual({ id, version: 1 })
  for (const broker of brokers) {
    const { body } = await broker(`GET /schemas/ids/${id}?subject=x`)
    expect(JSON.parse(body.schema)).toEqual(JSON.parse(order.schema))
  }
  expect(await ok('POST /subjects/a%2Fb', spaced)).toMatchObject({ subject: 'a/b', id, version: 1 })
  expect(await ok(`GET /schemas/ids/${id}/subjects`)).toEqual(['a/b', 'other'])
  expect(await ok(`GET /schemas/ids/${id}/versions?limit=1`)).toEqual([
    { subject: 'a/b', version: 1 },
  ])
  expect(await ok('GET /subjects/other/versions/-1/schema')).toMatchObject({ name: 'Order' })
  expect(await ok('GET /subjects?subjectPrefix=oth')).toEqual(['other'])
  expect(await ok('GET /schemas?subjectPrefix=a/')).toMatchObject([{ subject: 'a/b', id }])
  const metadata = { properties: { owner: 'shop' } }
  const annotated = await register('other', { ...order, metadata })
  expect(annotated).toEqual({ id: id + 1, version: 2 })
  expect(await ok('GET /subjects/other/versions/latest')).toMatchObject({ metadata })
  const owned = 'GET /subjects/other/metadata?key=owner&value=shop'
  expect(await ok(owned)).toMatchObject({ version: 2 })
  expect(await code(`${owned}&key=team&value=a`)).toBe(40403)
})

test('the level of the subject, or else the global one, decides what may be registered', async () => {
  await register('level', record('L', 'a'))
  const breaking = record('L', 'a', 'total')
  const refusal = await rest('POST /subjects/level/versions', breaking)
  expect(refusal).toMatchObject({
    status: 409,
    body: { message: expect.stringContaining('total') },
  })
  const check = 'POST /compatibility/subjects/level/versions'
  expect(await ok(`${check}/1`, breaking)).toEqual({ is_compatible: false })
  expect((await ok(`${check}?verbose=true`, breaking)).messages).toHaveLength(1)
  expect(await code('GET /config/level')).toBe(40408)
  expect(await ok('GET /config/level?defaultToGlobal=true')).toEqual({
    compatibilityLevel: 'BACKWARD',
  })
  await register('level', record('L', 'a', 'total?'))
  expect(await ok('PUT /config/level', { compatibility: 'backward_transitive' })).toEqual({
    compatibility: 'BACKWARD_TRANSITIVE',
  })
  expect(await code('POST /subjects/level/versions', breaking)).toBe(409)
  await ok('DELETE /config/level')
  expect(await register('level', breaking)).toMatchObject({ version: 3 })
})

test('a deletion is soft first, and the id of a deleted schema is not given out again', async () => {
  const first = await register('gone', record('Gone', 'a'))
  const second = await register('gone', record('Gone', 'a', 'b?'))
  expect(await code('DELETE /subjects/gone/versions/2?permanent=true')).toBe(40407)
  expect(await ok('DELETE /subjects/gone/versions/latest')).toBe(2)
  expect(await code('DELETE /subjects/gone/versions/2')).toBe(40406)
  expect(await code('GET /subjects/gone/versions/2')).toBe(40402)
  expect(await ok('GET /subjects/gone/versions?deleted=true')).toEqual([1, 2])
  expect(await code('DELETE /subjects/gone?permanent=true')).toBe(40405)
  expect(await ok('DELETE /subjects/gone')).toEqual([1])
  expect(await code('DELETE /subjects/gone')).toBe(40404)
  expect(await ok('GET /subjects?deletedOnly=true&subjectPrefix=gone')).toEqual(['gone'])
  await ok(`GET /schemas/ids/${first.id}`)
  expect(await ok('DELETE /subjects/gone?permanent=true')).toEqual([1, 2])
  expect(await code(`GET /schemas/ids/${second.id}`)).toBe(40403)
  expect(await register('gone', record('Gone', 'c'))).toEqual({ id: second.id + 1, version: 1 })
})

test('a referenced version stays until its referrer is gone', async () => {
  const fields = [{ name: 'part', type: 'Part' }]
  const schema = JSON.stringify({ type: 'record', name: 'Whole', fields })
  const whole = { schema, references: [{ name: 'Part', subject: 'part', version: -1 }] }
  expect(await code('POST /subjects/whole/versions', whole)).toBe(42201)
  await register('part', record('Part', 'a'))
  const { id } = await register('whole', whole)
  expect((await ok(`GET /schemas/ids/${id}`)).references).toMatchObject([{ version: 1 }])
  expect(await ok('GET /subjects/part/versions/1/referencedby')).toEqual([id])
  expect(await code('DELETE /subjects/part')).toBe(42206)
  await ok('DELETE /subjects/whole')
  await ok('DELETE /subjects/part')
  expect(await code('DELETE /subjects/part?permanent=true')).toBe(42206)
  await ok('DELETE /subjects/whole?permanent=true')
  await ok('DELETE /subjects/part?permanent=true')
})

test('an import keeps ids and versions, and a read-only subject does not change', async () => {
  const path = 'POST /subjects/moved/versions'
  const moved = { ...record('Moved', 'a'), id: 5_000, version: 7 }
  expect(await code(path, moved)).toBe(42205)
  expect(await code('PUT /mode', { mode: 'IMPORT' })).toBe(42205)
  await ok('PUT /mode/moved', { mode: 'IMPORT' })
  expect(await ok(path, moved)).toEqual({ id: 5_000, version: 7 })
  expect(await ok(path, moved)).toEqual({ id: 5_000, version: 7 })
  expect(await code(path, { ...record('Moved', 'b'), id: 5_000 })).toBe(42205)
  expect(await code(path, { ...record('Moved', 'b'), id: 4_000, version: 7 })).toBe(42207)
  await ok('PUT /mode/moved', { mode: 'READONLY' })
  expect(await code(path, record('Moved', 'a', 'b?'))).toBe(42205)
  expect(await code('DELETE /subjects/moved')).toBe(42205)
  expect(await ok('DELETE /mode/moved')).toEqual({ mode: 'READONLY' })
  expect(await ok(path, record('Moved', 'a', 'b?'))).toEqual({ id: 5_001, version: 8 })
})

const nested = `{"schema":"\\"int\\"","metadata":${'{"a":'.repeat(50_000)}1${'}'.repeat(50_001)}`

test.each<[string, unknown, number]>([
  ['GET /associations/resources/-/orders', undefined, 404],
  ['PUT /subjects', {}, 405],
  ['GET /subjects/nothing/versions', undefined, 40401],
  ['GET /subjects/%E0/versions', undefined, 400],
  ['GET /subjects/a%00/versions', undefined, 42208],
  ['GET /subjects/a/versions/0', undefined, 42202],
  ['GET /subjects?limit=x', undefined, 400],
  ['GET /schemas/ids/99999999999999', undefined, 40403],
  ['GET /mode/nothing', undefined, 40409],
  ['PUT /mode', { mode: 'x' }, 42204],
  ['PUT /config', { compatibility: 'x' }, 42203],
  ['PUT /config/a', { alias: 'b' }, 42205],
  ['POST /subjects/a/versions', '{', 400],
  ['POST /subjects/a/versions', { schema: '{"type":"x"}' }, 42201],
  ['POST /subjects/a/versions', { schema: '"int"', schemaType: 'XML' }, 42201],
  ['POST /subjects/nested/versions', nested, 42201],
  ['POST /subjects/large/versions', { schema: ' '.repeat(3_000_000) }, 413],
])('%s is refused with an error code (%#)', async (line, body, expected) => {
  expect((await rest(line, body)).body).toEqual({
    error_code: expected,
    message: expect.any(String),
  })
})

test('a web page can neither change an open registry nor read it under another name', async () => {
  const url = `${cluster.schemaRegistryUrl}/subjects/page/versions`
  const headers = { origin: 'http://example.com', 'content-type': 'application/json' }
  const body = JSON.stringify(record('Page'))
  expect((await fetch(url, { method: 'POST', headers, body })).status).toBe(403)
  const status = new Promise(resolve => {
    get(url, { headers: { host: 'example.com' } }, each => resolve(each.resume().statusCode))
  })
  expect(await status).toBe(403)
})

test('clients cannot write to, delete or expire the topic of the registry', async () => {
  await ok('GET /subjects')
  const topic = '_schemas'
  const admin = cluster.client().admin()
  const messages = [{ key: 'a', value: 'b' }]
  await expect(cluster.client().producer().send({ topic, messages })).rejects.toThrow(/registry/)
  await expect(admin.deleteTopics({ topics: [topic] })).rejects.toThrow(/schema registry/)
  const partitions = [{ partition: 0, offset: 1 }]
  await expect(admin.deleteTopicRecords({ topic, partitions })).rejects.toThrow(/POLICY/)
  const resources = [
    { type: 'topic', name: topic, configs: { 'cleanup.policy': 'delete' } },
  ] as const
  await expect(admin.alterConfigs({ resources })).rejects.toThrow(/retention would delete/)
})

test('a topic that requires ids takes only those of its subject, and tombstones', async () => {
  const topic = 'checked'
  const configs = { 'confluent.value.schema.validation': 'true' }
  await cluster
    .client()
    .admin()
    .createTopics({ topics: [{ topic, configs }] })
  const send = (...values: readonly (Buffer | null)[]) =>
    cluster
      .client()
      .producer({ compression: 'gzip' })
      .send({ topic, messages: values.map(value => ({ partition: 0, value })) })
  const { id } = await register('elsewhere', record('Checked', 'a'))
  await expect(send(Buffer.from('{"a":1}'))).rejects.toThrow(/does not start with a schema id/)
  await expect(send(framed(id))).rejects.toThrow(/not registered under the subject checked-value/)
  await expect(send(framed(-1))).rejects.toThrow(/not registered/)
  await register('checked-value', record('Checked', 'a'))
  expect(await send(framed(id), null)).toMatchObject([{ offset: 0 }, { offset: 1 }])
})

test('a topic that the brokers write jobs to cannot require ids', async () => {
  const configs = { 'confluent.key.schema.validation': 'true', 'klamm.queue.group': 'jobs' }
  const created = cluster
    .client()
    .admin()
    .createTopics({ topics: [{ topic: 'jobs', configs }] })
  await expect(created).rejects.toThrow(/topic for jobs or dead letters/)
})

test('the registry keeps its schemas and ports when its brokers restart', async () => {
  const urls = cluster.schemaRegistryUrls
  const { id } = await register('kept', record('Kept', 'a'))
  const before = await ok('GET /schemas?deleted=true')
  for (const brokerId of cluster.brokerIds) await cluster.restart(brokerId)
  expect(cluster.schemaRegistryUrls).toEqual(urls)
  expect(await ok('GET /schemas?deleted=true')).toEqual(before)
  expect(await register('kept', record('Kept', 'a'))).toEqual({ id, version: 1 })
})
