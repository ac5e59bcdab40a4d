import { expect, test } from 'vitest'
import { makeBatch } from '../testing/batches.ts'
import { checkedPart, verifyBatch } from './batch-row.ts'

test('rejects bytes that start like the expected batch but have a different length', () => {
  const { bytes, header } = makeBatch({ baseOffset: 7, sizeBytes: 100 })
  const expected = { baseOffset: 7, leaderEpoch: 0, size: 100, crc: header.crc }
  expect(checkedPart(Uint8Array.of(0, ...bytes, 0), 1, expected, 'a log')).toEqual(
    bytes.subarray(21),
  )
  for (const other of [bytes.subarray(0, 99), Uint8Array.of(...bytes, 0)]) {
    expect(() => verifyBatch(other, expected, 'a log')).toThrow('offset 7 of a log is corrupt')
  }
})
