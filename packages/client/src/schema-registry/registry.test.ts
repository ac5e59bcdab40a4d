import { Buffer } from 'node:buffer'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { inspect } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { maxCachedSchemas } from './limits.ts'
import { RecordDecoder } from './record-decoder.ts'
import { SchemaRegistry } from './registry.ts'
import { avro, jsonSchema } from './serdes.ts'
import { framed } from './wire-format.ts'

type Answer = readonly [status: number, body: unknown] | 'hang'

async function serve(answer: (request: IncomingMessage) => Answer) {
  const requests: IncomingMessage[] = []
  const server = createServer((request, response) => {
    requests.push(request)
    const given = answer(request)
    if (given !== 'hang') response.writeHead(given[0]).end(JSON.stringify(given[1]))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    server.close()
    server.closeAllConnections()
  })
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

const context = { topic: 't', field: 'value' } as const

test('a request moves to the next URL after an error of the server, and stays there', async () => {
  const broken = await serve(() => [500, { error_code: 50001, message: 'store error' }])
  const good = await serve(() => [200, [1, 2]])
  const url = `http://${broken.host},http://al%40ice:p%2Cw@${good.host}/base/`
  const registry = new SchemaRegistry({ url })
  expect([await registry.versions('a/b c'), await registry.versions('d')]).toEqual([
    [1, 2],
    [1, 2],
  ])
  expect(broken.requests.map(({ headers }) => headers.authorization)).toEqual([undefined])
  expect(good.requests[0]).toMatchObject({
    url: '/base/subjects/a%2Fb%20c/versions',
    headers: { authorization: `Basic ${btoa('al@ice:p,w')}` },
  })
})

test('only an unavailable registry is asked again, and one that hangs times out', async () => {
  const { host, requests } = await serve(({ url }) => {
    if (url === '/config') return 'hang'
    return url === '/subjects' ? [503, 'busy'] : [404, { error_code: 40401, message: 'none' }]
  })
  const registry = new SchemaRegistry({ url: `http://${host}`, retries: 1 })
  await expect(registry.subjects()).rejects.toMatchObject({ status: 503, retriable: true })
  await expect(registry.versions('a')).rejects.toMatchObject({ errorCode: 40401, retriable: false })
  expect(requests).toHaveLength(3)
  const impatient = new SchemaRegistry({ url: `http://${host}`, retries: 0, timeoutMs: 20 })
  await expect(impatient.compatibility()).rejects.toThrow(/no .*response .* 20 ms/)
})

test('no error and no inspection shows a password', async () => {
  const { host } = await serve(() => [401, {}])
  const registry = new SchemaRegistry({ url: `http://alice:hunter2@${host}` })
  const error = await registry.subjects().catch(error => error)
  expect(error).toMatchObject({ status: 401 })
  expect(inspect([error, registry], { depth: 9, showHidden: true })).not.toContain('hunter2')
  const wrong = [`alice:hunter2@${host}`, 'http://alice:1/hunter2@host', 'http://h?key=hunter2']
  for (const url of wrong) {
    expect(() => new SchemaRegistry({ url })).toThrow(/^(?!.*hunter2).*must have the form/)
  }
})

test('invalid options are refused by name', () => {
  const registry = new SchemaRegistry({ url: 'http://registry.invalid' })
  expect(() => new SchemaRegistry({ host: 'x' } as never)).toThrow('host is not an option')
  expect(() => avro({ schema: '"int"' } as never)).toThrow('must be a SchemaRegistry')
  expect(() => avro(registry, { type: 'record' } as never)).toThrow('type is not an option')
  expect(() => avro(registry, { references: ['a'] as never })).toThrow('references must be')
})

test('concurrent records share one request, and the cache drops the least recently used', async () => {
  const { host, requests } = await serve(() => [200, { schema: '"int"' }])
  const serde = avro(new SchemaRegistry({ url: `http://${host}` }))
  const prepare = (id: number) => serde.prepareDeserialize?.(framed(id, Buffer.of(2)), context)
  await Promise.all([prepare(1), prepare(1)])
  expect(requests).toHaveLength(1)
  for (let id = 2; id <= maxCachedSchemas; id++) await prepare(id)
  expect(prepare(1)).toBeUndefined()
  await prepare(maxCachedSchemas + 1)
  expect(serde.deserialize(framed(1, Buffer.of(2)), context)).toBe(1)
  expect(() => serde.deserialize(framed(2, Buffer.of(2)), context)).toThrow('not been loaded')
})

test('a record of another format, without an id or with circular references is refused', async () => {
  const references = [{ name: 'a', subject: 'a', version: 1 }]
  const { host } = await serve(({ url }) => {
    if (url === '/schemas/ids/1') return [200, { schema: '"int"' }]
    return [200, { subject: 'a', version: 1, id: 2, schema: '"a"', references }]
  })
  const serde = jsonSchema(new SchemaRegistry({ url: `http://${host}` }))
  const [first, second] = [framed(1, Buffer.of(2)), framed(2, Buffer.of(2))]
  await serde.prepareDeserialize?.(first, context)
  expect(() => serde.deserialize(first, context)).toThrow('has the type AVRO')
  expect(() => serde.deserialize(Buffer.from('{"a":1}'), context)).toThrow('a zero byte')
  await expect(serde.prepareDeserialize?.(second, context)).rejects.toMatchObject({
    message: 'version 1 of a refers to itself',
    retriable: false,
  })
})

test('the decoder keeps longs exact, and tells an outage from an unknown id', async () => {
  const fields = ['long', 'bytes'].map(type => ({ name: `a_${type}`, type }))
  const schema = JSON.stringify({ type: 'record', name: 'R', fields })
  const { host } = await serve(({ url }) => {
    if (url === '/schemas/ids/1') return [200, { schema }]
    return url === '/schemas/ids/2' ? [404, { error_code: 40403, message: 'none' }] : [404, '']
  })
  const decoder = new RecordDecoder(new SchemaRegistry({ url: `http://${host}` }))
  const payload = Buffer.from('feffffffffffffffff01' + '02ff', 'hex')
  const decoded = await Promise.all([1, 2, 3].map(id => decoder.decode(framed(id, payload))))
  expect(decoded).toMatchObject([
    { id: 1, schemaType: 'AVRO', json: '{"a_long":9223372036854775807,"a_bytes":"/w=="}' },
    { id: 2, isOutage: false },
    { id: 3, isOutage: true },
  ])
  expect(await decoder.decode(Buffer.from('plain text'))).toBeUndefined()
})

test('the decoder refuses a few bytes that would become megabytes of JSON', async () => {
  const items = { type: 'record', name: 'R', fields: [{ name: 'n'.repeat(900), type: 'null' }] }
  const { host } = await serve(() => [200, { schema: JSON.stringify({ type: 'array', items }) }])
  const decoder = new RecordDecoder(new SchemaRegistry({ url: `http://${host}` }))
  const manyItems = Buffer.from('807d00', 'hex')
  expect(await decoder.decode(framed(1, manyItems))).toMatchObject({
    error: expect.stringContaining('its JSON would have more than'),
  })
})

test("a fault in a consumer's own schema is retried, and condemns no record", async () => {
  const { host } = await serve(({ url }) =>
    url === '/schemas/ids/1' ? [200, { schema: '"int"' }] : [404, { error_code: 40401 }],
  )
  const registry = new SchemaRegistry({ url: `http://${host}` })
  const references = [{ name: 'Later', subject: 'later', version: 1 }]
  for (const options of [{ schema: '"itn"' }, { schema: '"Later"', references }]) {
    const preparing = avro(registry, options).prepareDeserialize?.(framed(1, Buffer.of(2)), context)
    await expect(preparing).rejects.toMatchObject({
      retriable: true,
      message: expect.stringContaining('the option schema'),
    })
  }
})
