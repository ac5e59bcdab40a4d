// Records with so many headers that the consumer and the share consumer keep them encoded.

import { zeroUuid } from '@klamm/base'
import { BatchBuilder, EncodedHeaders, RecordCursor } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { Headers } from '../../headers.ts'
import { kafkaBatch } from '../../kafkajs/messages.ts'
import { maxDecodedHeaders } from '../../limits.ts'
import { readAcquired } from '../../share/acquired-records.ts'
import { PartitionLocks } from '../../share/core/partition-locks.ts'
import { MessageBuilder } from '../../share/message-builder.ts'
import { resolveShareOptions } from '../../share/share-options.ts'
import { ConsumerBench } from '../testing/consumer-bench.ts'

/** A few KiB that hold three records. The second has more than a million headers. */
const batch = (() => {
  const builder = new BatchBuilder()
  for (const count of [1_000, maxDecodedHeaders + 1, 1]) {
    const headers = Array(count).fill({ key: '', value: null })
    headers[count - 1] = { key: 'last', value: Buffer.from(`${count}`) }
    builder.append({ key: null, value: null, timestamp: 1, headers })
  }
  return builder.build({ compression: 'gzip' })
})()

const summary = (headers: Headers) => [headers.size, `${headers.get('last')}`]
const summaries = [1_000, 1_000_001, 1].map(count => [count, `${count}`])

test('a consumer delivers records with many headers, and decodes only short lists in advance', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  bench.cluster.append('t', 0, new Uint8Array(batch))
  using decode = vi.spyOn(RecordCursor.prototype, 'headers')
  const seen: unknown[] = []
  const consumer = bench.consumer()
  void consumer.run({ eachMessage: ({ headers }) => void seen.push(summary(headers)) })
  await bench.cluster.settle(consumer.caughtUp())
  expect([seen, decode.mock.calls.length]).toEqual([summaries, 1])
})

test('headers that stay encoded read the same as decoded ones', async () => {
  const values = [null, Buffer.alloc(0), Buffer.from('v'), Buffer.alloc(20_000, 7)]
  const keys = ['', 'a', 'größe', 'k'.repeat(200), 'b']
  const headers = Array.from({ length: 100 }, (_, i) => ({
    key: keys[i % 5]!,
    value: values[i % 4]!,
  }))
  const builder = new BatchBuilder()
  for (const _ of [0, 1]) builder.append({ key: null, value: null, timestamp: 1, headers })
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  bench.cluster.append('t', 0, builder.build({}))
  const seen: Headers[] = []
  const consumer = bench.consumer()
  void consumer.run({ eachMessage: message => void seen.push(message.headers) })
  await bench.cluster.settle(consumer.caughtUp())
  const read = (each: Headers) => [
    [...each].map(([key, value]) => [key, value?.toString('base64')]),
    [...keys, 'absent'].map(key => [each.has(key), each.get(key)?.length, each.getAll(key).length]),
  ]
  const expected = read(new Headers(headers))
  using decode = vi.spyOn(EncodedHeaders.prototype, Symbol.iterator as never)
  expect(seen.map(read)).toEqual([expected, expected])
  expect(decode).toHaveBeenCalledTimes(seen.length)
})

test('a KafkaJS message with more than a million headers decodes them when they are read', () => {
  const list = Array(maxDecodedHeaders + 1).fill({ key: 'a', value: null })
  const headers = new Headers(list)
  using iterate = vi.spyOn(headers, Symbol.iterator as never)
  const [message] = kafkaBatch({ messages: [{ headers }] } as never).messages
  expect(iterate).not.toHaveBeenCalled()
  expect((message!.headers!.a as unknown[]).length).toBe(list.length)
})

test('eachBatch gets a batch with too many headers in parts', async () => {
  const builder = new BatchBuilder()
  for (const count of [maxDecodedHeaders / 2, maxDecodedHeaders / 2, 1]) {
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

test('a share consumer decodes only short lists of headers in advance', () => {
  using decode = vi.spyOn(RecordCursor.prototype, 'headers')
  const seen: unknown[] = []
  const builder = new MessageBuilder(
    {
      options: resolveShareOptions({ groupId: 'g', topics: ['t'] }),
      onMessage: ({ headers }) => seen.push(summary(headers)),
      onRecordError: ({ error }) => seen.push(error),
      retryLater: () => {},
      onAcknowledged: () => {},
    },
    new PartitionLocks({ topic: 't', topicId: zeroUuid, partition: 0 }, () => {}),
    { nowMs: 0, durationMs: 30_000, canRenew: false },
  )
  readAcquired(batch, [{ firstOffset: 0, lastOffset: 2, deliveryCount: 1 }], builder)
  expect([seen, decode.mock.calls.length]).toEqual([summaries, 1])
})
