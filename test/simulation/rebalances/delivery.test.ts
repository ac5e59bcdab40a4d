// Batches by count and time, and fairness between partitions.

import type { Batch, Consumer, ConsumerBatchOptions, TopicPartition } from '@klamm/client'
import { describe, expect, test, vi } from 'vitest'
import { FetchPartition } from '../../../packages/client/src/consumer/fetch/core/fetch-partition.ts'
import { base, scene } from './scene.ts'

type Handle = (batch: Batch) => unknown

const ways = {
  run: (consumer: Consumer, options: ConsumerBatchOptions, eachBatch: Handle) =>
    consumer.run({ ...options, eachBatch }),
  async batches(consumer: Consumer, options: ConsumerBatchOptions, handle: Handle) {
    for await (const batch of consumer.batches(options)) await handle(batch)
  },
}

describe.each(Object.entries(ways))('%s', (_, consume) => {
  test('fills a batch across fetches until its first message has waited for maxWait', () =>
    scene(1, async ({ kafka, send, sleep }) => {
      const [consumer, sizes] = [kafka.consumer(base), [] as number[]]
      void consume(consumer, { size: 5, maxWait: '10s' }, ({ length }) => sizes.push(length))
      await consumer.joined()
      for (let n = 0; n < 4; n++) await Promise.all([send(0, 2), sleep(1_000)])
      await sleep(7_500)
      expect(sizes).toEqual([5])
      await sleep(1_000)
      expect(sizes).toEqual([5, 3])
    }))

  test('delivers partial batches before a revocation and on close', () =>
    scene(2, async ({ kafka, send, sleep, committed }) => {
      const [consumer, sizes] = [kafka.consumer(base), [] as number[]]
      const handle: Handle = ({ length }) => sleep(200).then(() => sizes.push(length))
      void consume(consumer, { size: 5, maxWait: '1h' }, handle)
      await Promise.all([send(0, 2), send(1, 3), sleep(10_000)])
      await Promise.all([kafka.consumer(base).joined(), sleep(10_000)])
      expect([sizes, await committed()]).toEqual([[3], { 1: 3 }])
      await consumer.close()
      expect([sizes, await committed()]).toEqual([[3, 2], { 0: 2, 1: 3 }])
    }))
})

test.each([
  [1_000_000, true],
  [100_000, false],
])('a batch can exceed a fetch, but not a buffer of %i bytes', (maxBufferedBytes, fits) =>
  scene(1, async ({ kafka, send, sleep }) => {
    await send(0, 2_000, 1_000)
    const sizes: number[] = []
    const consumer = kafka.consumer({ ...base, maxBytesPerPartition: 40_000, maxBufferedBytes })
    void ways.run(consumer, { size: 400, maxWait: '1h' }, ({ length }) => sizes.push(length))
    await sleep(10_000)
    if (fits) expect(sizes).toEqual(Array(5).fill(400))
    else expect([Math.max(...sizes) <= 100, consumer.health().lag! < 100]).toEqual([true, true])
  }),
)

test('the retries of a failed batch do not wait for maxWait again', () =>
  scene(1, async ({ kafka, send, sleep, committed }) => {
    await send(0, 6)
    const consumer = kafka.consumer({ ...base, attempts: 1, deadLetterTopic: 'dead' })
    void ways.run(consumer, { size: 8, maxWait: '1m' }, ({ messages }) => {
      if (messages.some(({ offset }) => offset === 3)) throw new Error('boom')
    })
    await sleep(80_000)
    expect(await committed()).toEqual({ 0: 6 })
  }))

test.each(['run', 'messages', 'batches', 'pipeline'] as const)(
  'with %s, a backlog does not starve another partition',
  way =>
    scene(2, async ({ kafka, send, sleep }) => {
      await send(0, 500)
      const seen = new Set<number>()
      const eachMessage = ({ partition }: TopicPartition) => seen.add(partition) && sleep(100)
      const consume = async (consumer: Consumer): Promise<void> => {
        if (way === 'run') await consumer.run({ eachMessage })
        else if (way === 'pipeline') await kafka.pipeline({ consumer: base }).run({ eachMessage })
        else if (way === 'batches') await ways.batches(consumer, { size: 1 }, eachMessage)
        else for await (const message of consumer.messages()) await eachMessage(message)
      }
      void consume(kafka.consumer(base))
      await sleep(8_000)
      await Promise.all([send(1, 1), sleep(2_000)])
      expect([...seen]).toEqual([0, 1])
    }),
)

test('a busy partition gets the buffer of 199 idle ones', () =>
  scene(200, async ({ kafka, send }) => {
    await send(0, 5_000, 1_000)
    const [consumer, sizes] = [kafka.consumer(base), [] as number[]]
    void ways.run(consumer, {}, ({ length }) => sizes.push(length))
    await consumer.caughtUp()
    expect(sizes.length).toBeLessThanOrEqual(6)
  }))

test.each([undefined, 1_000_000])('with defaults 0.8, fetches grow unless limited: %s', limit =>
  scene(1, async ({ world, send }) => {
    await send(0, 700, 10_000)
    const client = world.client()
    const consumer = client.consumer({ ...base, maxBytesPerPartition: limit })
    using fetched = vi.spyOn(FetchPartition.prototype, 'fetched')
    void consumer.run({ eachBatch: () => {} })
    await consumer.caughtUp()
    expect(fetched).toHaveBeenCalledTimes(limit === undefined ? 3 : 8)
  }),
)

test('blocked partitions that have borrowed leave buffer for the last one', () =>
  scene(12, async ({ kafka, send, sleep }) => {
    const consumer = kafka.consumer({ ...base, maxBufferedBytes: 1_200_000 })
    const seen: number[] = []
    const eachMessage = ({ partition }: TopicPartition) => seen.push(partition) && sleep(1e6)
    void consumer.run({ concurrency: 12, eachMessage })
    await consumer.joined()
    for (let n = 0; n < 12; n++) await Promise.all([send(n, 70, 10_000), sleep(2_000)])
    expect(seen).toHaveLength(12)
  }))

test('with defaults 0.8, keyless messages are spread, and added partitions are found', () =>
  scene(3, async ({ kafka, world, sleep }) => {
    const client = world.client()
    const [producer, consumer, counts] = [
      client.producer(),
      client.consumer(base),
      Array(6).fill(0),
    ]
    const send = (count = 1) =>
      producer.send({ topic: 't', messages: Array(count).fill({ value: 'x' }) })
    void consumer.run({ eachMessage: ({ partition }) => counts[partition]++ })
    await Promise.all([send(), consumer.joined()])
    await kafka.admin().createPartitions({ topicPartitions: [{ topic: 't', count: 6 }] })
    await sleep(7_000)
    counts.fill(0)
    for (let n = 0; n < 12; n++) await send()
    await consumer.caughtUp()
    expect(counts).toEqual(Array(6).fill(2))
    await send(1_000)
    await consumer.caughtUp()
    expect(Math.min(...counts)).toBeGreaterThan(50)
  }))
