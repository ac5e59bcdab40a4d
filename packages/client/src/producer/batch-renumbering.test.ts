import { readBatchHeader } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { Batch } from './accumulator/batch.ts'
import { BatchBytes } from './batch-bytes.ts'

test('a new sequence number leaves the bytes alone that a socket may still be sending', () => {
  const settings = { acks: 'all', compression: 'none' } as const
  const options = { settings, isIdempotent: true, createdAtMs: 0, deadlineMs: 1 }
  const batch = new Batch(new BatchBytes(0), options)
  batch.sink.append({ key: null, value: null, timestamp: 0 })
  const sent = [7, 0].map(baseSequence => {
    batch.identity = { producerId: 1, producerEpoch: batch.numbering++ }
    batch.baseSequence = baseSequence
    return batch.sink.finish(batch)
  })
  expect(sent.map(bytes => readBatchHeader(bytes).baseSequence)).toEqual([7, 0])
})
