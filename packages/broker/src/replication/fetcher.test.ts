// Which fetches a follower sends to its leader, when, and how it handles the responses.

import { NetworkError, silentLogger } from '@klamm/base/env'
import { DecodeError, errorCodes } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import type { PeerChannel } from '../network/peer-channel.ts'
import type { Partition } from '../partition/partition.ts'
import { batchOf, brokers, partitionImage } from '../partition/testing/replica.ts'
import { unthrottled } from '../partition/testing/unthrottled.ts'
import { appendProduced } from '../produce/append.ts'
import { sizeLimits } from '../size-limits.ts'
import { settled } from '../testing/turns.ts'
import { Fetcher } from './fetcher.ts'
import { ledBatch, openReplicas, ScriptedLeader } from './testing/followed.ts'

async function fetching(count = 1, throttle = unthrottled) {
  const { clock, partitions } = await openReplicas(count)
  const leader = new ScriptedLeader()
  const failures: unknown[] = []
  const disk = { hasDiskSpace: true, isBehind: false }
  const fetcher = new Fetcher({
    fetchLimits: sizeLimits(new Map()).replicaFetch,
    brokerId: 1,
    channel: leader as unknown as PeerChannel,
    clock,
    log: silentLogger,
    brokerEpoch: () => 10,
    hasDiskSpace: () => disk.hasDiskSpace,
    isBehind: () => disk.isBehind,
    replicaLagTimeMaxMs: () => 30_000,
    throttle,
    onFailure: error => failures.push(error),
  })
  const add = (partition: Partition, leaderEpoch = 1, isr = [2]) => {
    // A replica in the ISR that has caught up would ask for pushes.
    partition.follow(partitionImage({ leader: 2, leaderEpoch, isr }))
    fetcher.add(partition, leaderEpoch)
  }
  const wait = async (ms: number) => {
    clock.advance(ms)
    await settled()
  }
  const [partition] = partitions as [Partition]
  return { clock, partitions, partition, leader, fetcher, disk, failures, add, wait }
}

test('fetches each partition from its log end, with the follower’s id and broker epoch', async () => {
  const { partitions, leader, add } = await fetching(2)
  for (const partition of partitions) add(partition, 3)
  await settled()
  expect(leader.asked).toHaveLength(1)
  expect(leader.lastAsked).toEqual(['0@0/3', '1@0/3'])
  expect(leader.lastBody).toMatchObject({
    replicaState: { replicaId: 1, replicaEpoch: 10 },
    maxWaitMs: 500,
    minBytes: 1,
    sessionId: 0,
    sessionEpoch: 0,
  })
})

test('acknowledges fetched records with the next fetch, once they are durable', async () => {
  const { partition, leader, add, failures } = await fetching()
  add(partition)
  await settled()
  leader.answer([{ records: [ledBatch(0, 1, ['a', 'b'])], highWatermark: 2 }])
  let asksBefore = -1
  partition.whenDurable(1, () => {
    asksBefore = leader.asked.length
  })
  await settled()
  expect(asksBefore).toBe(1)
  expect(leader.lastAsked).toEqual(['0@2/1'])
  expect(leader.lastBody.topics[0]?.partitions[0]?.lastFetchedEpoch).toBe(1)
  expect(partition).toMatchObject({ highWatermark: 2, log: { durableEndOffset: 2 } })
  expect(failures).toEqual([])
})

test('a former leader starts fetching only once its own records are durable', async () => {
  const { partition, leader, add } = await fetching()
  partition.lead(partitionImage({ leaderEpoch: 1 }), brokers)
  appendProduced(partition, batchOf(), {
    acks: 1,
    origin: 'client',
    zstdIsAllowed: true,
    wallMs: 1_000,
  })
  expect(partition.log).toMatchObject({ logEndOffset: 1, durableEndOffset: 0 })
  add(partition, 2)
  expect(leader.asked).toEqual([])
  await settled()
  expect(leader.lastAsked).toEqual(['0@1/2'])
})

test('in a session, sends only changed partitions, and refetches after an empty response', async () => {
  const { partitions, leader, add } = await fetching(2)
  for (const partition of partitions) add(partition)
  await settled()
  leader.answer([{ partitionIndex: 0 }, { partitionIndex: 1 }], 77)
  await settled()
  expect(leader.lastBody).toMatchObject({ sessionId: 77, sessionEpoch: 1, topics: [] })
  leader.answer([{ partitionIndex: 1, records: [ledBatch(0, 1)] }], 77)
  await settled()
  const next = { sessionId: 77, sessionEpoch: 2, forgottenTopicsData: [] }
  expect(leader.lastBody).toMatchObject(next)
  expect(leader.lastAsked).toEqual(['1@1/1'])
})

test.each<[string, (leader: ScriptedLeader) => void]>([
  ['a lost connection', leader => leader.fail(new NetworkError('closed', 'lost'))],
  ['a malformed response', leader => leader.fail(new DecodeError('too short'))],
  ['an error response', leader => leader.answer([], 0, errorCodes.FETCH_SESSION_ID_NOT_FOUND)],
])('after %s, retries with a full fetch after a backoff', async (_what, break_) => {
  const { partition, leader, add, wait, failures } = await fetching()
  add(partition)
  await settled()
  leader.answer([{}], 77)
  await settled()
  break_(leader)
  await settled()
  await wait(99)
  expect(leader.asked).toHaveLength(2)
  await wait(1)
  expect(leader.lastAsked).toEqual(['0@0/1'])
  expect(leader.lastBody.sessionEpoch).toBe(0)
  expect(failures).toEqual([])
})

test('retries a fetch that times out', async () => {
  const { partition, leader, add, wait } = await fetching()
  add(partition)
  await settled()
  await wait(2_499)
  expect(leader.asked).toHaveLength(1)
  await wait(1)
  await wait(100)
  expect(leader.asked).toHaveLength(2)
})

test('does not append corrupt batches, and fetches them again', async () => {
  const { partition, leader, add, wait } = await fetching()
  add(partition)
  await settled()
  const damaged = ledBatch(0, 1)
  damaged[damaged.length - 1] = (damaged.at(-1) ?? 0) ^ 1
  leader.answer([{ records: [damaged] }])
  await settled()
  expect(partition.log.logEndOffset).toBe(0)
  expect(leader.asked).toHaveLength(1)
  await wait(100)
  expect(leader.lastAsked).toEqual(['0@0/1'])
})

test('adding a partition ends the pending long poll, so that it is fetched immediately', async () => {
  const { partitions, leader, add, failures } = await fetching(3)
  const [first, second, third] = partitions as [Partition, Partition, Partition]
  add(first)
  await settled()
  expect(leader.releases).toBe(0)
  add(second)
  add(third)
  await settled()
  // The long poll is ended only once: both new partitions are in the next request.
  expect(leader.releases).toBe(1)
  leader.answer([{}])
  await settled()
  expect(leader.lastAsked.toSorted()).toEqual(['0@0/1', '1@0/1', '2@0/1'])
  expect(leader.releases).toBe(1)
  expect(failures).toEqual([])
})

test('an error delays only its partition, whose retry does not wait for the long poll', async () => {
  const { partitions, leader, add, wait } = await fetching(2)
  for (const partition of partitions) add(partition)
  await settled()
  const errorCode = errorCodes.NOT_LEADER_OR_FOLLOWER
  leader.answer([{ partitionIndex: 0 }, { partitionIndex: 1, errorCode }])
  await settled()
  expect(leader.lastAsked).toEqual(['0@0/1'])
  await wait(99)
  expect(leader.releases).toBe(0)
  await wait(1)
  expect(leader.releases).toBe(1)
  leader.answer([{ partitionIndex: 0 }])
  await settled()
  expect(leader.lastAsked.toSorted()).toEqual(['0@0/1', '1@0/1'])
})

test('waits for the regular response if the request to end the long poll fails', async () => {
  const { partitions, leader, add, failures } = await fetching(2)
  const [first, second] = partitions as [Partition, Partition]
  add(first)
  await settled()
  const { request } = leader
  leader.request = () => Promise.reject(new NetworkError('closed', 'lost'))
  add(second)
  await settled()
  leader.request = request
  leader.answer([{}])
  await settled()
  expect(leader.lastAsked.toSorted()).toEqual(['0@0/1', '1@0/1'])
  expect(failures).toEqual([])
})

test('truncates where the logs diverge, and fetches from that offset', async () => {
  const { partition, leader, add, failures } = await fetching()
  add(partition)
  await settled()
  leader.answer([{ records: [ledBatch(0, 1)] }])
  await settled()
  leader.answer([{ records: [ledBatch(1, 1)] }])
  await settled()
  expect(leader.lastAsked).toEqual(['0@2/1'])
  leader.answer([{ divergingEpoch: { epoch: 1, endOffset: 1 } }])
  await settled()
  expect(partition.log.logEndOffset).toBe(1)
  expect(leader.lastAsked).toEqual(['0@1/1'])
  expect(failures).toEqual([])
})

test('resets the log to the leader’s log start offset after OFFSET_OUT_OF_RANGE', async () => {
  const { partition, leader, add } = await fetching()
  add(partition)
  await settled()
  leader.answer([{ errorCode: errorCodes.OFFSET_OUT_OF_RANGE, logStartOffset: 40 }])
  await settled()
  expect(partition.log).toMatchObject({ logStartOffset: 40, logEndOffset: 40 })
  expect(leader.lastAsked).toEqual(['0@40/1'])
})

test('stops fetching a replica that cannot follow its leader, and continues the others', async () => {
  const { partitions, leader, add, wait } = await fetching(2)
  for (const partition of partitions) add(partition, 1, [1, 2])
  await settled()
  const records = [ledBatch(0, 1)]
  leader.answer([{ partitionIndex: 0, records, highWatermark: 2 }, { partitionIndex: 1 }])
  await settled()
  // The leader lacks records that it had reported as committed.
  leader.answer([
    { partitionIndex: 0, divergingEpoch: { epoch: 0, endOffset: 0 } },
    { partitionIndex: 1 },
  ])
  await settled()
  expect(partitions[0]?.follower?.state).toBe('failed')
  await wait(1_000)
  expect(leader.lastAsked).toEqual(['1@0/1'])
})

test('discards the response to a fetch from an earlier leader epoch', async () => {
  const { partition, leader, fetcher, add } = await fetching()
  add(partition)
  await settled()
  fetcher.remove(partition)
  add(partition, 2)
  await settled()
  leader.answer([{ records: [ledBatch(0, 1)], highWatermark: 1 }])
  await settled()
  expect(partition.log.logEndOffset).toBe(0)
  expect(leader.lastAsked).toEqual(['0@0/2'])
})

test('appends nothing to a partition that is no longer followed', async () => {
  const { partition, leader, fetcher, add, failures } = await fetching()
  add(partition)
  await settled()
  fetcher.remove(partition)
  expect(fetcher.size).toBe(0)
  leader.answer([{ records: [ledBatch(0, 1)] }])
  await settled()
  expect(partition.log.logEndOffset).toBe(0)
  expect(leader.asked).toHaveLength(1)
  expect(failures).toEqual([])
})

test('on a full disk, appends nothing but still follows the leader’s log start offset', async () => {
  const { partition, leader, disk, add, wait, failures } = await fetching()
  add(partition)
  await settled()
  leader.answer([{ records: [ledBatch(0, 1, ['a', 'b'])], highWatermark: 2 }])
  await settled()
  disk.hasDiskSpace = false
  leader.answer([{ records: [ledBatch(2, 1)], highWatermark: 3, logStartOffset: 1 }])
  await settled()
  await wait(999)
  expect(partition.log).toMatchObject({ logStartOffset: 1, logEndOffset: 2 })
  expect(leader.asked).toHaveLength(2)
  await wait(1)
  expect([leader.lastAsked, leader.lastBody.maxBytes]).toEqual([['0@2/1'], 1])
  disk.hasDiskSpace = true
  leader.answer([{ records: [ledBatch(2, 1)], highWatermark: 3, logStartOffset: 1 }])
  await settled()
  expect(partition.log.logEndOffset).toBe(3)
  expect(failures).toEqual([])
})

test('pauses fetching while the disk has a backlog of replicated writes', async () => {
  const { partition, leader, disk, add, wait, failures } = await fetching()
  add(partition)
  await settled()
  disk.isBehind = true
  leader.answer([{ records: [ledBatch(0, 1)], highWatermark: 1 }])
  await settled()
  expect(partition.log.durableEndOffset).toBe(1)
  await wait(200)
  expect(leader.asked).toHaveLength(1)
  disk.isBehind = false
  await wait(20)
  expect(leader.lastAsked).toEqual(['0@1/1'])
  expect(failures).toEqual([])
})

test('an unexpected exception is fatal to the broker', async () => {
  const { partition, leader, add, failures } = await fetching()
  add(partition)
  await settled()
  const bug = new TypeError('of undefined')
  leader.fail(bug)
  await settled()
  expect(failures).toEqual([bug])
})

test('after shutdown, sends no fetches, leaves no timers and reports no failure', async () => {
  const { clock, partitions, leader, fetcher, add, wait, failures } = await fetching(2)
  for (const partition of partitions) add(partition)
  await settled()
  const errorCode = errorCodes.NOT_LEADER_OR_FOLLOWER
  leader.answer([{ partitionIndex: 0 }, { partitionIndex: 1, errorCode }])
  await settled()
  await fetcher[Symbol.asyncDispose]()
  expect(clock.pendingTimers).toBe(0)
  await wait(5_000)
  expect(leader.asked).toHaveLength(2)
  expect(failures).toEqual([])
})

test('omits a throttled partition from fetches until its throttle time has passed', async () => {
  const recordBytes = vi.fn()
  let heldUpMs = 0
  const throttle = {
    waitMs: ({ partitionIndex }: Partition) => (partitionIndex === 0 ? heldUpMs : 0),
    recordBytes,
  }
  const { partitions, leader, add, wait } = await fetching(2, throttle)
  for (const partition of partitions) add(partition)
  await settled()
  heldUpMs = 300
  const batch = ledBatch(0, 1)
  leader.answer([{ partitionIndex: 0, records: [batch] }, { partitionIndex: 1 }])
  await settled()
  expect(recordBytes).toHaveBeenCalledWith(partitions[0], 1, batch.byteLength)
  expect(leader.lastAsked).toEqual(['1@0/1'])
  heldUpMs = 0
  await wait(300)
  leader.answer([{ partitionIndex: 1 }])
  await settled()
  expect(leader.lastAsked).toEqual(['1@0/1', '0@1/1'])
})

test('when the throttle rate is exceeded, partitions that got no records pause too', async () => {
  let heldUpMs = 0
  const waitMs = ({ partitionIndex }: Partition) => (partitionIndex < 2 ? heldUpMs : 0)
  const { partitions, leader, add } = await fetching(3, { waitMs, recordBytes: vi.fn() })
  for (const partition of partitions) add(partition)
  await settled()
  leader.answer([{ partitionIndex: 0 }, { partitionIndex: 1 }, { partitionIndex: 2 }], 7)
  await settled()
  heldUpMs = 300
  leader.answer([{ partitionIndex: 0, records: [ledBatch(0, 1)] }], 7)
  await settled()
  expect(leader.lastBody.forgottenTopicsData).toMatchObject([{ partitions: [0, 1] }])
})

test('does not raise maxWaitMs for idle partitions while another partition is throttled', async () => {
  const waitMs = ({ partitionIndex }: Partition) => (partitionIndex === 0 ? 10_000 : 0)
  const { partitions, leader, add, wait } = await fetching(60, { waitMs, recordBytes: vi.fn() })
  for (const partition of partitions) add(partition)
  await settled()
  leader.answer(
    partitions.slice(1).map(({ partitionIndex }) => ({ partitionIndex })),
    7,
  )
  for (let answers = 0; answers < 4; answers++) {
    await settled()
    expect(leader.lastBody).toMatchObject({ sessionId: 7, topics: [], maxWaitMs: 500 })
    await wait(500)
    leader.answerIdle(7)
  }
})

test('fetches of idle partitions wait longer, until records arrive', async () => {
  const { partitions, leader, add, wait } = await fetching(3)
  for (const partition of partitions) add(partition)
  await settled()
  leader.answer(
    partitions.map(({ partitionIndex }) => ({ partitionIndex })),
    7,
  )
  await settled()
  for (const waitMs of [500, 3_000, 3_000]) {
    expect(leader.lastBody).toMatchObject({ sessionId: 7, topics: [], maxWaitMs: waitMs })
    await wait(waitMs)
    leader.answerIdle(7)
    await settled()
  }
  leader.answer([{ records: [ledBatch(0, 1)] }], 7)
  await settled()
  expect(leader.lastBody.maxWaitMs).toBe(500)
})
