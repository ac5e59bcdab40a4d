// Batches that a broker stored without validating them: the consumer fails or skips them, and never
// delivers a record twice.

import { malformedRecords, rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'
import { Kafka, logLevel } from '../../kafkajs/index.ts'
import { ConsumerBench } from '../testing/consumer-bench.ts'

const wrongChecksum = rawBatch().fill(0xee, 17, 21)
const cases = [
  ...Object.entries(malformedRecords).map(([what, fields]) => [what, rawBatch(fields)] as const),
  ['a wrong checksum', wrongChecksum] as const,
]

/** Appends a record `first`, then `batch`, then a record `last`. Returns the offset of `last`. */
function fill(bench: ConsumerBench, batch: Uint8Array): number {
  bench.produce(0, ['first'])
  bench.cluster.append('t', 0, new Uint8Array(batch))
  return bench.produce(0, ['last'])
}

function expectIncreasing(offsets: readonly number[], lastOffset: number): void {
  expect(offsets).toEqual([...new Set(offsets)].sort((a, b) => a - b))
  expect([offsets[0], Math.max(lastOffset, ...offsets)]).toEqual([0, lastOffset])
}

test.each(cases)('a batch with %s is an error, or skipped on request', async (_what, batch) => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const lastOffset = fill(bench, batch)
  const failing = bench.consumer({ groupId: 'failing' }).run({ eachMessage: () => {} })
  expect(await cluster.rejection(failing)).toMatchObject({ fatal: true, topic: 't', partition: 0 })
  const offsets: number[] = []
  const skipping = bench.consumer({ onRecordError: 'skip' })
  void skipping.run({ eachMessage: ({ offset }) => void offsets.push(offset) })
  await cluster.until(() => offsets.includes(lastOffset))
  await cluster.run(2_000)
  expectIncreasing(offsets, lastOffset)
  await cluster.settle(skipping.close())
  expect(cluster.committed('g', 't', 0)).toBe(lastOffset + 1)
})

test.each(cases)('a KafkaJS consumer crashes once on a batch with %s', async (_what, batch) => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const lastOffset = fill(bench, batch)
  const kafka = new Kafka({
    brokers: cluster.bootstrap,
    env: cluster.env,
    logLevel: logLevel.NOTHING,
  })
  const consumer = kafka.consumer({ groupId: 'g' })
  const restarts: boolean[] = []
  const offsets: number[] = []
  consumer.on(consumer.events.CRASH, ({ payload }) => void restarts.push(payload.restart))
  await cluster.settle(consumer.connect())
  await cluster.settle(consumer.subscribe({ topics: ['t'], fromBeginning: true }))
  await cluster.settle(
    consumer.run({
      // Without commits a restart would deliver everything again.
      autoCommit: false,
      eachBatch: async ({ batch: { messages } }) => {
        offsets.push(...messages.map(({ offset }) => Number(offset)))
      },
    }),
  )
  await cluster.run(10_000)
  await cluster.settle(consumer.disconnect())
  expect(restarts).toEqual([false])
  expectIncreasing(offsets, lastOffset)
})

test('absent and extreme timestamps are delivered, rounded beyond 2^53', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const sent = [-1n, -2n, 0n, 2n ** 60n + 1n, 2n ** 63n - 1n, -(2n ** 63n)]
  for (const baseTimestamp of sent) bench.cluster.append('t', 0, rawBatch({ baseTimestamp }))
  const seen: number[] = []
  void bench.consumer().run({ eachMessage: ({ timestamp }) => void seen.push(timestamp) })
  await bench.cluster.until(() => seen.length === sent.length)
  expect(seen).toEqual(sent.map(Number))
})
