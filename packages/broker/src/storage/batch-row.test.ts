import { expect, test } from 'vitest'
import { checkedPart } from './batch-row.ts'
import { makeBatch } from './testing/batches.ts'

test('bytes that begin as the batch does and have another length are not that batch', () => {
  const { bytes, header } = makeBatch({ baseOffset: 7, sizeBytes: 100 })
  const expected = { baseOffset: 7, leaderEpoch: 0, size: 100, crc: header.crc }
  expect(checkedPart(bytes, expected, 'a log')).toHaveLength(79)
  for (const other of [bytes.subarray(0, 99), Uint8Array.of(...bytes, 0)]) {
    expect(() => checkedPart(other, expected, 'a log')).toThrow('offset 7 of a log is damaged')
  }
})
