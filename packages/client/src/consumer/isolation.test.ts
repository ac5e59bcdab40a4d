// Tests which transactional records a consumer sees, and which replica it reads from.

import { BatchBuilder, errorCodes, Fetch, markerBatch } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from './testing/consumer-bench.ts'

/** Builds a transactional batch with one record. */
function transactional(value: string, producerId: number, baseSequence: number): Uint8Array {
  const builder = new BatchBuilder({ initialBytes: 100 })
  builder.append({ key: null, value: new TextEncoder().encode(value), timestamp: 1_000 })
  return builder.build({ producerId, producerEpoch: 0, baseSequence, isTransactional: true })
}

/** Builds a commit or abort marker. */
function marker(producerId: number, isCommit: boolean): Uint8Array {
  return markerBatch({ producerId, producerEpoch: 0, isCommit, coordinatorEpoch: 0, timestamp: 1 })
}

function watch(bench: ConsumerBench, ...options: Parameters<ConsumerBench['consumer']>) {
  const consumer = bench.consumer(...options)
  const seen: (string | null)[] = []
  void consumer.run({
    eachMessage: ({ value }) => {
      seen.push(value)
    },
  })
  return { consumer, seen }
}

test('by default, a consumer sees no records of open or aborted transactions', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const append = (batch: Uint8Array): number => cluster.append('t', 0, batch)
  append(transactional('committed', 1, 0))
  append(transactional('aborted', 2, 0))
  bench.produce(0, ['plain'])
  append(marker(1, true))
  append(marker(2, false))
  append(transactional('open', 1, 1))
  bench.produce(0, ['behind'])
  const committed = watch(bench, { groupId: 'a' })
  const partitions = [{ topic: 't', partition: 0 }]
  const all = watch(bench, { groupId: undefined, partitions, isolationLevel: 'read_uncommitted' })
  await cluster.until(() => all.seen.length === 5)
  await cluster.run(2_000)
  expect(all.seen).toEqual(['committed', 'aborted', 'plain', 'open', 'behind'])
  expect(committed.seen).toEqual(['committed', 'plain'])
  // The lag is 0, because the remaining records are beyond the last stable offset.
  expect(committed.consumer.health()).toMatchObject({ lag: 0 })
  await cluster.settle(committed.consumer.caughtUp())
  append(marker(1, true))
  await cluster.until(() => committed.seen.length === 4)
  expect(committed.seen.slice(2)).toEqual(['open', 'behind'])
  await cluster.settle(committed.consumer.close())
  expect(cluster.committed('a', 't', 0)).toBe(8)
})

test('a read_committed consumer that starts at the end sees a transaction open at the time', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  cluster.append('t', 0, transactional('open', 1, 0))
  const isolation = { fromBeginning: false, isolationLevel: 'read_committed' } as const
  const { consumer, seen } = watch(bench, isolation)
  await cluster.settle(consumer.joined())
  cluster.append('t', 0, marker(1, true))
  await cluster.until(() => seen.length === 1)
})

const racks = ['a', 'b', 'c']

/** The brokers fetched from since `sinceMs`, in order, without consecutive repeats. */
function readFrom({ cluster }: ConsumerBench, sinceMs: number): number[] {
  const asked = cluster.requests(Fetch).filter(({ atMs }) => atMs >= sinceMs)
  return asked.map(({ brokerId }) => brokerId).filter((id, i, ids) => id !== ids[i - 1])
}

test('records are read from the replica in the rack of the consumer (KIP-392)', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 }, racks })
  const { cluster } = bench
  bench.produce(0, ['a'])
  const { seen } = watch(bench, { rackId: 'c' }, { metadataMaxAgeMs: 5_000 })
  await cluster.until(() => seen.length === 1)
  bench.produce(0, ['b'])
  await cluster.until(() => seen.length === 2)
  expect(readFrom(bench, 0)).toEqual([1, 3])
  // After `metadataMaxAgeMs`, the consumer asks the leader for the preferred replica again.
  const laterMs = cluster.nowMs
  await cluster.run(6_000)
  expect(readFrom(bench, laterMs)).toEqual([3, 1, 3])
})

test('falls back to the leader when the preferred read replica is unreachable', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 }, racks })
  const { cluster } = bench
  bench.produce(0, ['a'])
  cluster.on(Fetch, (_, { brokerId }) => (brokerId === 3 ? 'close' : undefined))
  const { seen } = watch(bench, { rackId: 'c' })
  await cluster.until(() => seen.length === 1, 5_000)
  bench.produce(0, ['b'])
  await cluster.until(() => seen.length === 2, 5_000)
  expect(readFrom(bench, 0)).toEqual([1, 3, 1])
})

test('falls back to the leader when a lagging replica returns OFFSET_OUT_OF_RANGE', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 }, racks })
  const { cluster } = bench
  bench.produce(0, ['a'])
  cluster.on(Fetch, ({ topics }, { brokerId }) => {
    if (brokerId !== 3) return undefined
    const errorCode = errorCodes.OFFSET_OUT_OF_RANGE
    const responses = topics.map(({ topic, topicId }) => {
      const partition = { partitionIndex: 0, errorCode, ...nothing }
      return { topic, topicId, partitions: [partition] }
    })
    return { throttleTimeMs: 0, errorCode: 0, sessionId: 0, responses, nodeEndpoints: [] }
  })
  const { seen } = watch(bench, { rackId: 'c' })
  await cluster.until(() => seen.length === 1, 5_000)
})

const nothing = {
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  divergingEpoch: { epoch: -1, endOffset: -1 },
  currentLeader: { leaderId: -1, leaderEpoch: -1 },
  snapshotId: { endOffset: -1, epoch: -1 },
  abortedTransactions: null,
  preferredReadReplica: -1,
  records: [],
}
