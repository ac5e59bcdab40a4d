// The state of a follower's log after each action that its state machine can return.

import { StorageError } from '@klamm/base/env'
import { readBatchHeader } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type {
  FollowerAction,
  FollowerFetch,
  PartitionFollower,
} from '../partition/core/partition-follower.ts'
import type { Partition } from '../partition/partition.ts'
import { batchOf, brokers, partitionImage } from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { settled } from '../testing/turns.ts'
import { applyFetched } from './apply-fetched.ts'
import { follow, ledBatch, openReplicas } from './testing/followed.ts'

async function following(leaderEpoch = 1) {
  const { partitions } = await openReplicas(1)
  const [partition] = partitions as [Partition]
  follow(partition, leaderEpoch)
  return partition
}

interface Answer {
  readonly batches?: readonly Uint8Array[]
  readonly error?: 'OFFSET_OUT_OF_RANGE'
  readonly highWatermark?: number
  readonly logStartOffset?: number
  readonly divergingEpoch?: { readonly leaderEpoch: number; readonly endOffset: number }
}

/** Passes the leader's response to the follower state machine, and applies the resulting action. */
function apply(partition: Partition, answer: Answer) {
  const follower = partition.follower as PartitionFollower
  const { batches = [], error = 'NONE', divergingEpoch } = answer
  const action = follower.fetched(follower.nextFetch() as FollowerFetch, {
    error,
    highWatermark: answer.highWatermark ?? 0,
    logStartOffset: answer.logStartOffset ?? 0,
    divergingEpoch,
    batches: batches.map(batch => readBatchHeader(batch)),
  })
  const bytes = Buffer.concat(batches)
  return {
    action,
    done: applyFetched(
      partition,
      follower,
      action as Exclude<FollowerAction, { reason: string } | { kind: 'retry' }>,
      bytes,
    ),
  }
}

test('appends batches unchanged, and resolves when they are durable', async () => {
  const partition = await following()
  const batches = [ledBatch(0, 1, ['a', 'b']), ledBatch(2, 1)]
  const { done } = apply(partition, { batches, highWatermark: 3 })
  expect(partition.log).toMatchObject({ logEndOffset: 3, durableEndOffset: 0 })
  expect(partition.highWatermark).toBe(0)
  await done
  expect(partition.log.durableEndOffset).toBe(3)
  expect(partition.highWatermark).toBe(3)
  expect(Buffer.concat(partition.log.read(0, 10_000, 3, true).chunks)).toEqual(
    Buffer.concat(batches),
  )
})

test('appends only the leading batches that validly continue the log', async () => {
  const partition = await following()
  const { action, done } = apply(partition, { batches: [ledBatch(0, 1), ledBatch(7, 9)] })
  expect(action).toMatchObject({ kind: 'append', batchCount: 1 })
  await done
  expect(partition.log.logEndOffset).toBe(1)
})

test('an empty log accepts a batch that starts before it, and keeps its log start offset', async () => {
  const partition = await following()
  await apply(partition, { error: 'OFFSET_OUT_OF_RANGE', logStartOffset: 5 }).done
  expect(partition.log).toMatchObject({ logStartOffset: 5, logEndOffset: 5 })
  const { action, done } = apply(partition, {
    batches: [ledBatch(3, 1, ['a', 'b', 'c', 'd'])],
    logStartOffset: 5,
  })
  expect(action).toMatchObject({ kind: 'append', restartAt: 3 })
  await done
  const offsets = { logStartOffset: 5, durableStartOffset: 5, logEndOffset: 7 }
  expect(partition.log).toMatchObject(offsets)
})

test('a truncation resolves when it is durable, and only then is the next fetch available', async () => {
  const partition = await following()
  await apply(partition, { batches: [ledBatch(0, 1), ledBatch(1, 1)] }).done
  const { done } = apply(partition, { divergingEpoch: { leaderEpoch: 1, endOffset: 1 } })
  expect(partition.follower?.nextFetch()).toBeUndefined()
  await done
  expect(partition.log.logEndOffset).toBe(1)
  expect(partition.follower?.nextFetch()).toMatchObject({ fetchOffset: 1 })
})

test('a response without records can still advance the high watermark', async () => {
  const partition = await following()
  await apply(partition, { batches: [ledBatch(0, 1)] }).done
  expect(partition.highWatermark).toBe(0)
  const { done } = apply(partition, { highWatermark: 1 })
  expect(done).toBeUndefined()
  expect(partition.highWatermark).toBe(1)
})

test('waits for a new log start offset to be durable before reporting it to the leader', async () => {
  const partition = await following()
  await apply(partition, { batches: [ledBatch(0, 1), ledBatch(1, 1)], highWatermark: 1 }).done
  const moved = apply(partition, { highWatermark: 2, logStartOffset: 1 })
  expect(partition.log).toMatchObject({ logStartOffset: 1, durableStartOffset: 0 })
  await moved.done
  expect(partition.log.durableStartOffset).toBe(1)
  // The high watermark that allows the deletion arrives together with the next records.
  const batches = [ledBatch(2, 1)]
  const { done } = apply(partition, { batches, highWatermark: 3, logStartOffset: 3 })
  await done
  expect(partition.log).toMatchObject({ logStartOffset: 3, durableStartOffset: 3 })
  expect(apply(partition, { highWatermark: 3, logStartOffset: 3 }).done).toBeUndefined()
})

test.each<[string, Answer]>([
  ['a truncation', { divergingEpoch: { leaderEpoch: 1, endOffset: 2 } }],
  ['a log reset', { error: 'OFFSET_OUT_OF_RANGE', logStartOffset: 9 }],
])(
  'completes %s that arrives while a new log start offset is being flushed',
  async (_what, answer) => {
    const partition = await following()
    const batches = [ledBatch(0, 1), ledBatch(1, 1), ledBatch(2, 1)]
    await apply(partition, { batches, highWatermark: 1 }).done
    const moved = apply(partition, { highWatermark: 2, logStartOffset: 1 })
    const { done } = apply(partition, answer)
    await Promise.all([moved.done, done])
    const { logStartOffset, logEndOffset, durableEndOffset } = partition.log
    expect(partition.follower?.nextFetch()).toMatchObject({ fetchOffset: logEndOffset })
    expect(durableEndOffset).toBe(logEndOffset)
    expect(partition.follower?.logStartOffset).toBe(logStartOffset)
  },
)

test.each<[string, Answer]>([
  ['a truncation', { divergingEpoch: { leaderEpoch: 1, endOffset: 0 } }],
  ['a log reset', { error: 'OFFSET_OUT_OF_RANGE', logStartOffset: 9 }],
])(
  '%s that completes in a later leader epoch does not affect the new follower',
  async (_what, answer) => {
    const partition = await following()
    await apply(partition, { batches: [ledBatch(0, 1)] }).done
    const { done } = apply(partition, answer)
    follow(partition, 2)
    const { follower } = partition
    await done
    await settled()
    expect(partition.follower).toBe(follower)
    expect(follower?.state).toBe('fetching')
    expect(follower?.nextFetch()).toMatchObject({
      currentLeaderEpoch: 2,
      fetchOffset: partition.log.logEndOffset,
    })
  },
)

test.each<[string, Answer]>([
  ['a truncation', { divergingEpoch: { leaderEpoch: 1, endOffset: 0 } }],
  ['a log reset', { error: 'OFFSET_OUT_OF_RANGE', logStartOffset: 9 }],
])(
  '%s that completes after the replica becomes leader does not affect later appends',
  async (_what, answer) => {
    const partition = await following()
    await apply(partition, { batches: [ledBatch(0, 1)] }).done
    const { done } = apply(partition, answer)
    partition.lead(partitionImage({ leaderEpoch: 2 }), brokers)
    const { logEndOffset } = partition.log
    appendProduced(partition, batchOf(), {
      acks: 1,
      origin: 'client',
      zstdIsAllowed: true,
      wallMs: 1_000,
    })
    await done
    await settled()
    expect(partition.log.durableEndOffset).toBe(logEndOffset + 1)
    expect(partition.leader?.durableEndOffset).toBe(logEndOffset + 1)
  },
)

test('a failed log reset does not cause an unhandled promise rejection', async () => {
  const partition = await following()
  await apply(partition, { error: 'OFFSET_OUT_OF_RANGE', logStartOffset: 5 }).done
  const { log } = partition
  Object.assign(log, {
    restart: () => Promise.reject(new StorageError('io', 'a test says so')),
  })
  // An unhandled rejection would fail this test run.
  expect(() => apply(partition, { batches: [ledBatch(3, 1, ['a', 'b', 'c'])] })).toThrow()
  await settled()
})

test('the leader epoch may change before a log that starts inside a batch is durable', async () => {
  const partition = await following()
  await apply(partition, { error: 'OFFSET_OUT_OF_RANGE', logStartOffset: 5 }).done
  apply(partition, { batches: [ledBatch(3, 1, ['a', 'b', 'c', 'd'])], logStartOffset: 5 })
  follow(partition, 2)
  expect(partition.follower?.nextFetch()).toBeUndefined()
  await settled()
  expect(partition.follower?.nextFetch()).toMatchObject({ fetchOffset: 7, logStartOffset: 5 })
})

test('a replica outside the ISR truncates committed records lost in an unclean election', async () => {
  const partition = await following()
  const batches = [ledBatch(0, 1), ledBatch(1, 1), ledBatch(2, 1)]
  await apply(partition, { batches, highWatermark: 3 }).done
  // The partition has already recovered from the election, and the ISR is now brokers 2 and 3.
  const isr = [2, 3]
  partition.follow(partitionImage({ replicas: [1, 2, 3], isr, leader: 2, leaderEpoch: 3 }))
  const cut = apply(partition, { divergingEpoch: { leaderEpoch: 1, endOffset: 1 } })
  expect(cut.action).toEqual({ kind: 'truncate', toOffset: 1 })
  // This replica becomes the leader before the truncation is durable.
  partition.lead(partitionImage({ leaderEpoch: 4 }), brokers)
  expect(partition).toMatchObject({ highWatermark: 1, leader: { highWatermark: 1 } })
  await cut.done
  expect(partition.log.durableEndOffset).toBe(1)
})
