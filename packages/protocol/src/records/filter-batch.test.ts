import { expect, test } from 'vitest'
import { BatchBuilder, type BatchOptions } from './batch-builder.ts'
import { batchField, compressionNames, hasDeleteHorizon, readBatchHeader } from './batch-header.ts'
import { readBatches, stampLogAppendTime, verifyCrc } from './batch-view.ts'
import { filterBatch } from './filter-batch.ts'
import { openRecords, readRecords } from './record-iterator.ts'
import { rawBatch } from './testing/raw-batch.ts'

const bytes = (text: string) => new TextEncoder().encode(text)

function batchOf(options: BatchOptions = {}): Uint8Array {
  const builder = new BatchBuilder()
  for (let i = 0; i < 5; i++) {
    const headers = [{ key: `h${i}`, value: i === 2 ? null : bytes('x') }]
    builder.append({ key: bytes(`k${i}`), value: bytes(`v${i}`), headers, timestamp: 1_000 - i })
  }
  return new Uint8Array(builder.build({ baseOffset: 2 ** 40, partitionLeaderEpoch: 3, ...options }))
}

test.each(compressionNames)('retained records are unchanged (%s)', compression => {
  const producer = { producerId: 7, producerEpoch: 2, baseSequence: 11 }
  const batch = batchOf({ compression, ...producer, isTransactional: true })
  const header = readBatchHeader(batch)
  const filtered = filterBatch(batch, header, { keeps: ({ offsetDelta }) => offsetDelta % 3 === 1 })
  const all = [...readRecords(batch)]
  expect([...readRecords(filtered)]).toEqual([all[1], all[4]])
  expect(verifyCrc(filtered)).toBe(true)
  expect(readBatches(filtered)).toHaveLength(1)
  const { crc, sizeInBytes, batchLength, ...same } = header
  expect(readBatchHeader(filtered)).toMatchObject({ ...same, recordCount: 2, maxTimestamp: 999 })
})

test('an emptied batch keeps its offset range and its producer fields', () => {
  const batch = batchOf({ compression: 'gzip', producerId: 7, producerEpoch: 2, baseSequence: 11 })
  const filtered = filterBatch(batch, readBatchHeader(batch), { keeps: () => false })
  expect(filtered).toHaveLength(61)
  expect(verifyCrc(filtered)).toBe(true)
  expect([...readRecords(filtered)]).toEqual([])
  const place = { baseOffset: 2 ** 40, lastOffsetDelta: 4, baseSequence: 11, maxTimestamp: -1 }
  // The empty batch is also uncompressed: a client would have nothing to decompress.
  const empty = { recordCount: 0, attributes: 0 }
  expect(readBatchHeader(filtered)).toMatchObject({ ...place, ...empty, producerId: 7 })
})

test('setting the delete horizon does not change any record’s timestamp', () => {
  const batch = batchOf()
  const deleteHorizonMs = 1_700_000_000_000
  const filtered = filterBatch(batch, readBatchHeader(batch), {
    keeps: () => true,
    deleteHorizonMs,
  })
  const header = readBatchHeader(filtered)
  expect([hasDeleteHorizon(header), header.baseTimestamp]).toEqual([true, deleteHorizonMs])
  expect([...readRecords(filtered)]).toEqual([...readRecords(batch)])
})

test('with LogAppendTime the records keep the append time', () => {
  const batch = batchOf()
  stampLogAppendTime(batch, 5_000)
  const filtered = filterBatch(batch, readBatchHeader(batch), {
    keeps: ({ offsetDelta }) => offsetDelta === 3,
    deleteHorizonMs: 9_000,
  })
  expect([...readRecords(filtered)].map(({ timestamp }) => timestamp)).toEqual([5_000])
})

test.each([undefined, 5_000, Number.MAX_SAFE_INTEGER])(
  'extreme timestamps stay exact, with the delete horizon %s',
  deleteHorizonMs => {
    const timestamps = [-(2n ** 63n), 2n ** 63n - 1n, 2n ** 53n + 1n, -(2n ** 53n) + 1n, -1n, 7n]
    const baseTimestamp = 2n ** 60n + 1n
    const records = timestamps.map((timestamp, offsetDelta) => {
      return { offsetDelta, timestampDelta: timestamp - baseTimestamp }
    })
    const batch = rawBatch({ baseTimestamp, records })
    const keeps = ({ offsetDelta }: { offsetDelta: number }) => offsetDelta !== 1
    const result = filterBatch(batch, readBatchHeader(batch), { keeps, deleteHorizonMs })
    const cursor = openRecords(result, readBatchHeader(result))
    const found = []
    while (cursor.next()) found.push(cursor.exactCreateTime)
    expect(found).toEqual(timestamps.toSpliced(1, 1))
    const maxTimestamp = new DataView(result.buffer).getBigInt64(batchField.maxTimestamp)
    expect(maxTimestamp).toBe(2n ** 53n + 1n)
  },
)
