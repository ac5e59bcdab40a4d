import { BatchBuilder } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { fetchedRecords } from '../../consumer/fetch/core/fetched-batches.ts'
import { pageOf } from './log-reader.ts'

test('a page ends early if its batches are large after decompression, and the next one continues there', () => {
  const value = Buffer.alloc(8 * 1024 * 1024)
  const batches = [0, 1, 2].map(baseOffset => {
    const builder = new BatchBuilder()
    builder.append({ key: null, value, timestamp: 0 })
    return builder.build({ baseOffset, compression: 'gzip' })
  })
  const read = (from: number) => {
    const { records, nextOffset } = pageOf(fetchedRecords(batches, from, null), from)
    return [records.map(({ offset }) => offset), nextOffset]
  }
  expect(read(0)).toEqual([[0, 1], 2])
  expect(read(2)).toEqual([[2], 3])
})
