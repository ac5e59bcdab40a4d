import { expect, test } from 'vitest'
import { SchemaDecoder } from './schema-records.ts'

/** Loads the schemas of 1,000 records with different ids. Each takes `loadMs`. */
async function decodeMany(loadMs: number) {
  let loads = 0
  const forId = async (id: number) => {
    loads += 1
    return () => ({ id, schemaType: 'JSON', json: '1' }) as const
  }
  const decoder = new SchemaDecoder({ forId }, { monotonicMs: () => loads * loadMs }, ['value'])
  const records = Array.from({ length: 1_000 }, (_, i) => {
    const value = Buffer.alloc(6)
    value.writeInt32BE(i + 1, 1)
    return { offset: i, timestamp: 0, key: null, value, headers: [] }
  })
  for (const record of records) decoder.isReady(record)
  await decoder.load()
  expect(records.every(record => decoder.isReady(record))).toBe(true)
  return { loads, found: records.map(record => decoder.decode(record, 'value')) }
}

test('a search loads at most 200 schemas', async () => {
  const { loads, found } = await decodeMany(0)
  expect([loads, found[199], found[200]]).toEqual([
    200,
    { format: 'json-schema', text: '1', schemaId: 200 },
    { problem: expect.stringContaining('at most 200 schemas') },
  ])
})

test('a search stops asking a slow registry', async () => {
  const { loads, found } = await decodeMany(1_000)
  expect([loads, found[3]]).toEqual([3, { problem: expect.stringContaining('too slowly') }])
})
