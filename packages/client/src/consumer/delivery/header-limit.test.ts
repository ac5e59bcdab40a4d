// Records with more headers than the consumer and the share consumer decode.

import { zeroUuid } from '@klamm/base'
import { BatchBuilder, RecordCursor } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { maxRecordHeaders } from '../../limits.ts'
import { readAcquired } from '../../share/acquired-records.ts'
import { PartitionLocks } from '../../share/core/partition-locks.ts'
import { MessageBuilder } from '../../share/message-builder.ts'
import { resolveShareOptions } from '../../share/share-options.ts'
import { ConsumerBench } from '../testing/consumer-bench.ts'

/** A few KiB that hold three records. The second has one header too many. */
const batch = (() => {
  const builder = new BatchBuilder()
  for (const count of [1_000, maxRecordHeaders + 1, 1]) {
    const headers = Array(count).fill({ key: '', value: null })
    builder.append({ key: null, value: null, timestamp: 1, headers })
  }
  return builder.build({ compression: 'gzip' })
})()

const tooMany = {
  code: 'MESSAGE_TOO_LARGE',
  message: expect.stringContaining(
    't-0 at offset 1 must have at most 1000000 headers, got 1000001',
  ),
}

test('a record with too many headers stops a consumer by default', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  bench.cluster.append('t', 0, new Uint8Array(batch))
  const running = bench.consumer().run({ eachMessage: () => {} })
  expect(await bench.cluster.rejection(running)).toMatchObject({ ...tooMany, fatal: true })
})

test('a consumer skips only that record, without decoding its headers', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  bench.cluster.append('t', 0, new Uint8Array(batch))
  using decode = vi.spyOn(RecordCursor.prototype, 'headers')
  const sizes: number[] = []
  const consumer = bench.consumer({ onRecordError: 'skip' })
  void consumer.run({ eachMessage: ({ headers }) => void sizes.push(headers.size) })
  await bench.cluster.settle(consumer.caughtUp())
  expect([sizes, decode.mock.calls.length]).toEqual([[1_000, 1], 2])
})

test('eachBatch gets a batch with too many headers in parts', async () => {
  const builder = new BatchBuilder()
  for (const count of [maxRecordHeaders / 2, maxRecordHeaders / 2, 1]) {
    const headers = Array(count).fill({ key: '', value: null })
    builder.append({ key: null, value: null, timestamp: 1, headers })
  }
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  bench.cluster.append('t', 0, builder.build({ compression: 'gzip' }))
  const parts: number[][] = []
  const consumer = bench.consumer()
  void consumer.run({ eachBatch: ({ messages }) => void parts.push(messages.map(m => m.offset)) })
  await bench.cluster.settle(consumer.caughtUp())
  expect(parts).toEqual([[0, 1], [2]])
})

test('a share consumer reports that record and delivers the others', () => {
  const seen: unknown[] = []
  const builder = new MessageBuilder(
    {
      options: resolveShareOptions({ groupId: 'g', topics: ['t'] }),
      onMessage: ({ headers }) => seen.push(headers.size),
      onRecordError: ({ error }) => seen.push(error),
      onAcknowledged: () => {},
    },
    new PartitionLocks({ topic: 't', topicId: zeroUuid, partition: 0 }, () => {}),
    { nowMs: 0, durationMs: 30_000, canRenew: false },
  )
  readAcquired(batch, [{ firstOffset: 0, lastOffset: 2, deliveryCount: 1 }], builder)
  expect(seen).toMatchObject([1_000, tooMany, 1])
})
