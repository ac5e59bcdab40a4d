import { expect, test } from 'vitest'
import { rowDoubles } from './batch-row.ts'
import { IndexChunk, type PageSource } from './index-chunk.ts'

/** A chunk with one batch at each offset from `from` on, whose rows the test can see. */
function chunkOf(from: number, count: number) {
  const filled = new IndexChunk()
  for (let offset = from; offset < from + count; offset++) append(filled, offset)
  const rows = filled.pageRows()
  filled.restore(rows)
  return { chunk: filled, rows }
}

function append(chunk: IndexChunk, baseOffset: number): void {
  chunk.append({ baseOffset, lastOffsetDelta: 0, attributes: 0, sizeInBytes: 100, crc: 7 } as never)
}

const offsetsOf = (chunk: IndexChunk) =>
  Array.from({ length: chunk.size }, (_, row) => chunk.baseOffset(row))

test('frees the rows that it has outgrown', () => {
  const { chunk, rows } = chunkOf(0, 64)
  append(chunk, 64)
  expect(rows.length).toBe(0)
  expect(offsetsOf(chunk)).toEqual([...Array(65).keys()])
})

test('a saved chunk keeps no room for more rows, and an evicted one frees its rows', () => {
  const { chunk, rows } = chunkOf(0, 100)
  const page = rows.slice(0, 60 * rowDoubles)
  chunk.removeFrom(60)
  chunk.saved({ id: 1, rowCount: 60, crc: 0 })
  expect([rows.length, chunk.pageRows()]).toEqual([0, page])
  const loaded = page.slice()
  chunk.restore(loaded)
  chunk.evict({ load: () => page })
  expect(loaded.length).toBe(0)
  expect(offsetsOf(chunk)).toEqual([...Array(60).keys()])
})

test('frees the rows of merged chunks, and refuses to read them', () => {
  const [large, small] = [chunkOf(0, 100), chunkOf(100, 2)]
  const merged = IndexChunk.merged([large.chunk, small.chunk])
  expect(offsetsOf(merged)).toEqual([...Array(102).keys()])
  expect([large.rows.length, small.rows.length]).toEqual([0, 2 * rowDoubles])
  for (const { chunk } of [large, small]) {
    expect(() => chunk.baseOffset(0)).toThrow('after it was merged')
  }
})

test('a merge that cannot load a page leaves the other chunks as they were', () => {
  const [first, second] = [chunkOf(0, 100).chunk, chunkOf(100, 100).chunk]
  const unreadable: PageSource = {
    load() {
      throw new Error('EIO')
    },
  }
  second.saved({ id: 1, rowCount: 100, crc: 0 })
  second.evict(unreadable)
  expect(() => IndexChunk.merged([first, second])).toThrow('EIO')
  expect(offsetsOf(first)).toEqual([...Array(100).keys()])
})
