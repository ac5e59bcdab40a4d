// Tests fetches by consumers and followers: size limits, long polling and wake-ups.

import { expect, test, vi } from 'vitest'
import { metadataOf } from '../apis/testing/metadata.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { ResponseMemory } from '../network/response-memory.ts'
import { PartitionLookup } from '../partition/lookup.ts'
import {
  batchOf,
  brokers,
  damage,
  followerFetches,
  openReplica,
  partitionImage,
  type Replica,
  topicId,
} from '../partition/testing/replica.ts'
import { unthrottled } from '../partition/testing/unthrottled.ts'
import { appendProduced } from '../produce/append.ts'
import { settled } from '../testing/turns.ts'
import { FetchReader } from './fetch-reader.ts'
import type { FetchedData, FetchReaderOptions } from './fetch-types.ts'
import { ParkedFetches } from './parked-fetches.ts'

function imageWith(leader: number): MetadataImage {
  return metadataOf([{ name: 'orders', id: topicId, leaders: [leader] }]).image
}

async function leading(): Promise<Replica> {
  const replica = await openReplica()
  replica.partition.lead(partitionImage(), brokers)
  return replica
}

function produce({ partition }: Replica, value = 'a'): void {
  appendProduced(partition, batchOf({ values: [value] }), {
    acks: 1,
    origin: 'client',
    zstdIsAllowed: true,
    wallMs: 1_000,
  })
}

const follower = { replicaId: 2, brokerEpoch: 20, hasDiskSpace: true }

interface Asked extends Partial<FetchReaderOptions> {
  readonly fetchOffset?: number
  readonly partitionIndex?: number
  readonly currentLeaderEpoch?: number
  readonly minBytes?: number
  /** The partition's leader according to the metadata. */
  readonly leader?: number
}

function reading({ partition, clock }: Replica, asked: Asked = {}) {
  const { fetchOffset = 0, partitionIndex = 0, currentLeaderEpoch = 1, ...rest } = asked
  const { minBytes = 1, leader = 1, ...options } = rest
  const reader = new FetchReader({
    clock,
    lookup: new PartitionLookup({
      image: () => imageWith(leader),
      partition: (_id, index) => (index === 0 ? partition : undefined),
    }),
    fetch: {
      partitions: [
        {
          topicId,
          topicName: undefined,
          partitionIndex,
          fetchOffset,
          partitionMaxBytes: 1_000_000,
          currentLeaderEpoch,
          lastFetchedEpoch: -1,
          logStartOffset: 0,
        },
      ],
    },
    replicaLagTimeMaxMs: () => 30_000,
    confirmNotFenced: async () => true,
    refusal: () => undefined,
    throttle: unthrottled,
    limits: {
      minBytes,
      maxBytes: 1_000_000,
      isolation: options.follower === undefined ? 'readUncommitted' : 'replica',
    },
    maxWaitMs: 500,
    follower: undefined,
    parkedFetches: new ParkedFetches(),
    leaderOnly: false,
    consumerZone: undefined,
    memory: undefined,
    signal: new AbortController().signal,
    ...options,
  })
  const result: { answer: FetchedData | undefined } = { answer: undefined }
  void reader.answer().then(([first]) => {
    result.answer = first
  })
  return result
}

test('returns available records immediately', async () => {
  const replica = await leading()
  produce(replica)
  await settled()
  await followerFetches(replica, 1)
  const fetch = reading(replica)
  await settled()
  expect(fetch.answer).toMatchObject({ error: 'NONE', highWatermark: 1, logStartOffset: 0 })
  expect(fetch.answer?.chunks).toHaveLength(1)
  expect(replica.clock.pendingTimers).toBe(0)
})

test('a corrupt log returns KAFKA_STORAGE_ERROR, and the corruption is reported', async () => {
  const replica = await leading()
  produce(replica)
  await settled()
  await followerFetches(replica, 1)
  damage(replica)
  const fetch = reading(replica)
  await settled()
  expect(fetch.answer).toMatchObject({ error: 'KAFKA_STORAGE_ERROR', chunks: [] })
  expect(replica.damages).toHaveLength(1)
})

test('a consumer’s fetch is woken by a commit, not by an append', async () => {
  const replica = await leading()
  const fetch = reading(replica)
  produce(replica)
  await settled()
  expect(fetch.answer).toBeUndefined()
  await followerFetches(replica, 1)
  expect(fetch.answer?.chunks).toHaveLength(1)
  expect(replica.clock.pendingTimers).toBe(0)
})

test('the wait is capped at a tenth of the maximum lag time for followers, not consumers', async () => {
  const replica = await leading()
  const following = reading(replica, { follower, maxWaitMs: 10_000 })
  const consuming = reading(replica, { maxWaitMs: 10_000 })
  replica.clock.advance(2_999)
  await settled()
  expect(following.answer).toBeUndefined()
  replica.clock.advance(1)
  await settled()
  expect(following.answer).toMatchObject({ error: 'NONE', chunks: [] })
  expect(consuming.answer).toBeUndefined()
})

test.each([
  ['has no disk space', { follower: { ...follower, hasDiskSpace: false } }, 0],
  ['is not in sync', { follower: { replicaId: 3, brokerEpoch: 30, hasDiskSpace: true } }, 0],
  ['has uncommitted records', { follower, fetchOffset: 1 }, 1],
])('a follower that %s waits at most 500 ms', async (_, asked, records) => {
  const replica = await openReplica()
  replica.partition.lead(partitionImage({ replicas: [1, 2, 3, 4], isr: [1, 2, 4] }), brokers)
  if (records > 0) produce(replica)
  const fetch = reading(replica, { ...asked, maxWaitMs: 10_000 })
  await settled()
  expect(fetch.answer).toBeUndefined()
  replica.clock.advance(500)
  await settled()
  expect(fetch.answer).toMatchObject({ error: 'NONE', chunks: [] })
})

test('a follower is woken by an append, before it is durable', async () => {
  const replica = await leading()
  const { partition } = replica
  const durableEnds: number[] = []
  partition.subscribe('follower', () => durableEnds.push(partition.log.durableEndOffset))
  const fetch = reading(replica, { follower })
  await settled()
  expect(fetch.answer).toBeUndefined()
  produce(replica)
  expect(durableEnds).toEqual([0])
  await settled()
  expect(fetch.answer?.chunks).toHaveLength(1)
})

test('releasing one follower’s parked fetch completes it, and leaves the others waiting', async () => {
  const replica = await openReplica()
  replica.partition.lead(partitionImage({ replicas: [1, 2, 3] }), brokers)
  const parkedFetches = new ParkedFetches()
  const mine = reading(replica, { follower, parkedFetches })
  const others = reading(replica, {
    follower: { replicaId: 3, brokerEpoch: 30, hasDiskSpace: true },
    parkedFetches,
  })
  await settled()
  parkedFetches.release(2)
  await settled()
  expect(mine.answer).toMatchObject({ error: 'NONE', chunks: [] })
  parkedFetches.release(2)
  await settled()
  expect(others.answer).toBeUndefined()
  expect(replica.clock.pendingTimers).toBe(1)
})

test('a consumer is redirected to a replica in its zone once that replica has the records', async () => {
  const replica = await leading()
  produce(replica)
  await settled()
  const zoneOf = new Map([
    [1, 'a'],
    [2, 'b'],
  ])
  const near = (name: string) => reading(replica, { consumerZone: { name, zoneOf } })
  const early = near('b')
  await settled()
  expect(early.answer).toBeUndefined()
  await followerFetches(replica, 1)
  expect(early.answer).toMatchObject({ preferredReadReplica: 2, chunks: [], error: 'NONE' })
  for (const zone of ['a', 'c']) {
    const own = near(zone)
    await settled()
    expect(own.answer?.preferredReadReplica).toBe(-1)
    expect(own.answer?.chunks).toHaveLength(1)
  }
})

test('a follower’s waiting fetch returns immediately when the log start offset advances', async () => {
  const replica = await leading()
  const { partition } = replica
  produce(replica)
  await settled()
  await followerFetches(replica, 1)
  const fetch = reading(replica, { follower, fetchOffset: 1 })
  const consumer = reading(replica, { fetchOffset: 1 })
  await settled()
  expect(fetch.answer).toBeUndefined()
  if (partition.leader !== undefined) partition.startAt(partition.leader, 1)
  await settled()
  expect(fetch.answer).toMatchObject({ error: 'NONE', logStartOffset: 1, chunks: [] })
  expect(consumer.answer).toBeUndefined()
})

test('returns fewer than minBytes when maxWaitMs expires', async () => {
  const replica = await leading()
  produce(replica)
  await settled()
  await followerFetches(replica, 1)
  const fetch = reading(replica, { minBytes: 100_000 })
  await settled()
  replica.clock.advance(499)
  await settled()
  expect(fetch.answer).toBeUndefined()
  replica.clock.advance(1)
  await settled()
  expect(fetch.answer?.chunks).toHaveLength(1)
})

test('new records that do not reach minBytes do not extend the wait', async () => {
  const replica = await leading()
  const fetch = reading(replica, { minBytes: 100_000 })
  for (let i = 1; i <= 4; i++) {
    replica.clock.advance(120)
    produce(replica)
    await settled()
    await followerFetches(replica, i)
    expect(fetch.answer).toBeUndefined()
  }
  replica.clock.advance(20)
  await settled()
  expect(fetch.answer?.chunks).toHaveLength(4)
  expect(replica.clock.pendingTimers).toBe(0)
})

test('a fetch with maxWaitMs 0 gets an empty response immediately', async () => {
  const replica = await leading()
  const fetch = reading(replica, { maxWaitMs: 0 })
  await settled()
  expect(fetch.answer).toMatchObject({ error: 'NONE', sizeInBytes: 0, highWatermark: 0 })
})

test('a waiting fetch fails when the broker loses leadership', async () => {
  const replica = await leading()
  const [consumer, other] = [reading(replica), reading(replica, { follower })]
  await settled()
  replica.partition.stop('NOT_LEADER_OR_FOLLOWER')
  await settled()
  expect(consumer.answer?.error).toBe('NOT_LEADER_OR_FOLLOWER')
  expect(other.answer?.error).toBe('NOT_LEADER_OR_FOLLOWER')
})

test('a waiting fetch is fenced when the leader epoch changes', async () => {
  const replica = await leading()
  const fetch = reading(replica, { follower })
  await settled()
  replica.partition.lead(partitionImage({ leaderEpoch: 2, partitionEpoch: 2 }), brokers)
  await settled()
  expect(fetch.answer?.error).toBe('FENCED_LEADER_EPOCH')
})

test('a follower’s fetch updates its replication progress only once, on arrival', async () => {
  const replica = await leading()
  produce(replica)
  await settled()
  expect(replica.partition.highWatermark).toBe(0)
  reading(replica, { follower, fetchOffset: 1 })
  expect(replica.partition.highWatermark).toBe(1)
  const { followers } = replica.partition.leader ?? {}
  const before = followers?.get(2)?.lastFetchMs
  replica.clock.advance(100)
  produce(replica)
  await settled()
  // The fetch was just answered, which gives no new information about the follower's log.
  expect(followers?.get(2)?.lastFetchMs).toBe(before)
  expect(replica.partition.highWatermark).toBe(1)
})

test('rejects a follower’s fetch with a stale broker epoch', async () => {
  const replica = await leading()
  reading(replica, { follower })
  const stale = reading(replica, {
    follower: { replicaId: 2, brokerEpoch: 19, hasDiskSpace: true },
  })
  await settled()
  expect(stale.answer?.error).toBe('STALE_BROKER_EPOCH')
})

test('a waiting fetch completes and leaves no timer when its client disconnects', async () => {
  const replica = await leading()
  const abort = new AbortController()
  const fetch = reading(replica, { signal: abort.signal })
  await settled()
  abort.abort(new Error('closed'))
  await settled()
  expect(replica.clock.pendingTimers).toBe(0)
  expect(fetch.answer).toBeDefined()
})

test('a follower serves consumers, unless their fetch is leader-only', async () => {
  const replica = await leading()
  produce(replica)
  await settled()
  await followerFetches(replica, 1)
  replica.partition.follow(partitionImage({ leader: 2, leaderEpoch: 2 }))
  const known = reading(replica, { currentLeaderEpoch: -1 })
  const old = reading(replica, { currentLeaderEpoch: -1, leaderOnly: true })
  await settled()
  expect(known.answer).toMatchObject({ error: 'NONE', highWatermark: 1 })
  expect(known.answer?.chunks).toHaveLength(1)
  expect(old.answer).toMatchObject({ error: 'NOT_LEADER_OR_FOLLOWER', chunks: [] })
})

test.each([
  ['a partition that does not exist', { partitionIndex: 1 }, 'UNKNOWN_TOPIC_OR_PARTITION'],
  ['an offset beyond the log', { fetchOffset: 5 }, 'OFFSET_OUT_OF_RANGE'],
  ['an offset below the log start', { fetchOffset: -1 }, 'OFFSET_OUT_OF_RANGE'],
])('%s fails the fetch immediately', async (_what, asked, error) => {
  const replica = await leading()
  const fetch = reading(replica, asked)
  await settled()
  expect(fetch.answer?.error).toBe(error)
})

test('a possibly stale leader repeats the read after confirming that it is not fenced', async () => {
  const replica = await leading()
  const { promise: confirmed, resolve } = Promise.withResolvers<boolean>()
  const fetch = reading(replica, {
    ...{ fetchOffset: 1, currentLeaderEpoch: -1, leader: 2 },
    confirmNotFenced: () => confirmed,
  })
  replica.partition.follow(partitionImage({ leader: 2, leaderEpoch: 2 }))
  resolve(true)
  await settled()
  expect(fetch.answer).toMatchObject({ error: 'NONE', preferredReadReplica: 2 })
})

async function committed(count: number): Promise<Replica> {
  const replica = await leading()
  for (let i = 1; i <= count; i++) produce(replica)
  await settled()
  await followerFetches(replica, count)
  return replica
}

test('at the response memory limit, a fetch gets one batch and does not wait', async () => {
  const replica = await committed(3)
  const memory = new ResponseMemory(10_000, replica.clock)
  memory.changed(10_000)
  const fetch = reading(replica, { memory, minBytes: 100_000 })
  await settled()
  expect(fetch.answer?.chunks).toHaveLength(1)
  expect(memory.takenBytes).toBe(10_000 + (fetch.answer?.sizeInBytes ?? 0))
})

test('a fetch gets as many whole batches as fit in the remaining response memory', async () => {
  const replica = await committed(3)
  const batchBytes = batchOf({ values: ['a'] }).byteLength
  const memory = new ResponseMemory(10_000, replica.clock)
  memory.changed(10_000 - 2.5 * batchBytes)
  const fetch = reading(replica, { memory })
  await settled()
  expect(fetch.answer?.sizeInBytes).toBe(2 * batchBytes)
})

test('at twice the response memory limit, a fetch waits up to maxWaitMs for memory', async () => {
  const replica = await committed(1)
  const memory = new ResponseMemory(10_000, replica.clock)
  memory.changed(20_000)
  const [first, second] = [reading(replica, { memory }), reading(replica, { memory })]
  await settled()
  expect(first.answer).toBeUndefined()
  memory.changed(-1)
  await settled()
  expect(first.answer?.chunks).toHaveLength(1)
  expect(second.answer).toBeUndefined()
  // The client of the first fetch does not read its response.
  memory.changed(first.answer?.sizeInBytes ?? 0)
  replica.clock.advance(500)
  await settled()
  expect(second.answer).toMatchObject({ error: 'NONE', sizeInBytes: 0 })
})

test('a throttled follower gets its records as soon as the throttle allows', async () => {
  const replica = await leading()
  const { partition, clock } = replica
  produce(replica)
  await settled()
  const waits = [300, 20]
  const recordBytes = vi.fn()
  const fetch = reading(replica, {
    follower,
    throttle: { waitMs: () => waits.shift() ?? 0, recordBytes },
  })
  await settled()
  clock.advance(300)
  await settled()
  expect(fetch.answer).toBeUndefined()
  clock.advance(20)
  await settled()
  expect(fetch.answer?.chunks).toHaveLength(1)
  expect(recordBytes).toHaveBeenCalledExactlyOnceWith(partition, 2, fetch.answer?.sizeInBytes)
})

test('a follower that has not yet seen a new log start offset waits at most 500 ms', async () => {
  const replica = await committed(2)
  const { partition, clock } = replica
  partition.startAt(partition.leader!, 1)
  const fetch = reading(replica, { follower, fetchOffset: 2, maxWaitMs: 3_000 })
  await settled()
  clock.advance(500)
  await settled()
  expect(fetch.answer?.logStartOffset).toBe(1)
})

test('committed batches stay cached only while consumers wait or have fetched recently', async () => {
  const replica = await leading()
  const { log } = replica.partition
  const nextStays = async (): Promise<boolean> => {
    const offset = log.logEndOffset
    const read = () => log.read(offset, 1, offset + 1, true).chunks[0]
    produce(replica)
    await settled()
    const cached = read()
    expect(read()).toBe(cached)
    await followerFetches(replica, offset + 1)
    expect(read()).toEqual(cached)
    return read() === cached
  }
  expect(await nextStays()).toBe(false)
  reading(replica, { fetchOffset: 1 })
  expect(await nextStays()).toBe(true)
  replica.clock.advance(4_999)
  expect(await nextStays()).toBe(true)
  replica.clock.advance(1)
  expect(await nextStays()).toBe(false)
})
