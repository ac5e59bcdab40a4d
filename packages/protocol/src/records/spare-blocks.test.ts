import { Buffer } from 'node:buffer'
import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { BatchBuilder, openRecords, readBatchHeader } from '../index.ts'
import { compressionNames } from './batch-header.ts'
import { releaseBlock, takeBlock } from './spare-blocks.ts'

test('a released block is reused once, and only for about its size', () => {
  const first = Buffer.allocUnsafeSlow(100_000)
  releaseBlock(first)
  const blocks = [100_001, 50_000, 90_000, 90_000].map(takeBlock)
  expect(blocks.map(({ buffer }) => buffer === first.buffer)).toEqual([false, false, true, false])
  expect(blocks.map(({ length }) => length)).toEqual([100_001, 50_000, 90_000, 90_000])
})

test('later batches never change an earlier one, also if it could not be compressed', () => {
  const random = seededRandom('blocks')
  const built = [...compressionNames, ...compressionNames].map(compression => {
    const builder = new BatchBuilder({ initialBytes: 20_000 })
    const values = [1, 2, 3].map(() => Buffer.alloc(15_000).map(() => random.below(256)))
    for (const value of values) builder.append({ key: null, value, timestamp: 0 })
    return { values, batch: builder.build({ compression }) }
  })
  for (const { values, batch } of built) {
    const cursor = openRecords(batch, readBatchHeader(batch), 100_000)
    const found = values.map(
      value => cursor.next() && Buffer.compare(value, cursor.value as Uint8Array) === 0,
    )
    expect(found).toEqual([true, true, true])
  }
})
