// A program for batch-index.test.ts: looks up batches in an index before and after a log reaches
// offset 2^31, where V8 stops representing numbers as small integers (Smis).

import { BatchIndex } from '../segments/batch-index.ts'

const rounds = 3_000
const batches = 300

const small = logFrom(0)
lookIn(small)
readAllOf(small)
const large = logFrom(2 ** 31)
readAllOf(large)
for (let round = 0; round < rounds; round++) lookIn(large)

function logFrom(offset: number): BatchIndex {
  const index = new BatchIndex()
  for (let i = 0; i < batches; i++) {
    index.append({
      baseOffset: offset + i,
      partitionLeaderEpoch: 0,
      attributes: 0,
      lastOffsetDelta: 0,
      maxTimestamp: i,
      producerId: -1,
      producerEpoch: -1,
      baseSequence: -1,
      recordCount: 1,
      crc: 0,
      sizeInBytes: 61,
    })
  }
  return index
}

function readAllOf(index: BatchIndex): void {
  for (let n = index.first; n < index.end; n = index.next(n)) index.expected(n)
}

function lookIn(index: BatchIndex): void {
  for (let n = index.first; n < index.end; n = index.next(n))
    index.findPosition(index.lastOffset(n))
}
