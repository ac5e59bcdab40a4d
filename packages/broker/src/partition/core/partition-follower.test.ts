import { InvariantError } from '@klamm/base'
import { expect, test } from 'vitest'
import { EpochCache } from '../../log/core/epoch-cache.ts'
import {
  type FetchedPartition,
  PartitionFollower,
  type ReplicatedBatch,
} from './partition-follower.ts'

const answer: FetchedPartition = {
  error: 'NONE',
  highWatermark: 8,
  logStartOffset: 0,
  divergingEpoch: undefined,
  batches: [],
}

const offsets = { logStartOffset: 0, highWatermark: 2, durableEndOffset: 10, logEndOffset: 10 }

function follower(epochs = new EpochCache([{ epoch: 1, startOffset: 0 }])) {
  return new PartitionFollower({ leaderEpoch: 4, offsets, epochs, lossIsAccepted: false })
}

function ask(machine: PartitionFollower) {
  const fetch = machine.nextFetch()
  if (fetch === undefined) throw new Error('the follower has no fetch to send')
  return fetch
}

test('does not fetch until the unflushed records of an earlier epoch are durable', () => {
  const machine = new PartitionFollower({
    leaderEpoch: 4,
    offsets: { ...offsets, durableEndOffset: 6 },
    epochs: new EpochCache([{ epoch: 1, startOffset: 0 }]),
    lossIsAccepted: false,
  })
  expect(machine.nextFetch()).toBeUndefined()
  machine.durable(10)
  expect(ask(machine)).toMatchObject({ fetchOffset: 10, lastFetchedEpoch: 1 })
})

test('ignores a response that belongs to a different fetch', () => {
  const machine = follower()
  const fetch = ask(machine)
  for (const other of [
    { ...fetch, fetchOffset: 9 },
    { ...fetch, lastFetchedEpoch: 0 },
    { ...fetch, currentLeaderEpoch: 3 },
  ]) {
    expect(machine.fetched(other, answer)).toEqual({ kind: 'ignored' })
  }
  expect(machine.highWatermark).toBe(2)
})

test('applies a duplicate response only once', () => {
  const machine = follower()
  const fetch = ask(machine)
  const batches = [{ baseOffset: 10, lastOffsetDelta: 1, partitionLeaderEpoch: 4 }]
  expect(machine.fetched(fetch, { ...answer, batches }).kind).toBe('append')
  expect(machine.fetched(fetch, { ...answer, batches }).kind).toBe('ignored')
})

test('a response without a high watermark or log start offset has no effect', () => {
  const machine = follower()
  machine.fetched(ask(machine), { ...answer, highWatermark: -1, logStartOffset: -1 })
  expect(machine.takeEffects()).toEqual([])
})

test('retries the fetch if a diverging epoch would truncate nothing', () => {
  const machine = follower()
  const divergingEpoch = { leaderEpoch: 1, endOffset: 10 }
  expect(machine.fetched(ask(machine), { ...answer, divergingEpoch }).kind).toBe('retry')
})

test('throws if the driver truncates the log but not the epoch cache', () => {
  const epochs = new EpochCache([
    { epoch: 1, startOffset: 0 },
    { epoch: 3, startOffset: 6 },
  ])
  const machine = follower(epochs)
  const divergingEpoch = { leaderEpoch: 1, endOffset: 6 }
  expect(machine.fetched(ask(machine), { ...answer, divergingEpoch })).toEqual({
    kind: 'truncate',
    toOffset: 6,
  })
  expect(() => machine.truncated(6)).toThrow(
    'the epoch cache must be truncated together with the log',
  )
})

test('throws if the log is truncated below the high watermark', () => {
  const epochs = new EpochCache([{ epoch: 1, startOffset: 0 }])
  const machine = follower(epochs)
  machine.fetched(ask(machine), { ...answer, divergingEpoch: { leaderEpoch: 1, endOffset: 6 } })
  expect(() => machine.truncated(1)).toThrow(InvariantError)
})

test('throws on appends and truncations that the state machine did not request', () => {
  const machine = follower()
  expect(() => machine.appended(11)).toThrow(InvariantError)
  expect(() => machine.truncated(9)).toThrow(InvariantError)
  expect(() => machine.restarted(10)).toThrow(InvariantError)
  expect(() => machine.durable(9)).toThrow(InvariantError)
})

test.each([
  ['from before this leader', 4, { kind: 'restart', logStartOffset: 0 }],
  ['fetched from this leader', 10, { kind: 'append', batchCount: 1, restartAt: undefined }],
  ['none', undefined, { kind: 'append', batchCount: 1, restartAt: undefined }],
])(
  'handles an offset gap that may hide a transaction marker (open transaction: %s)',
  (_what, firstOffset, action) => {
    let firstOpenOffset: number | undefined = 4
    const machine = new PartitionFollower({
      leaderEpoch: 4,
      offsets,
      epochs: new EpochCache([{ epoch: 1, startOffset: 0 }]),
      lossIsAccepted: true,
      firstOpenOffset: () => firstOpenOffset,
    })
    const [next, afterGap] = [10, 20].map(baseOffset => {
      return { baseOffset, lastOffsetDelta: 0, partitionLeaderEpoch: 1 }
    }) as [ReplicatedBatch, ReplicatedBatch]
    // The batch before the gap may be the transaction marker.
    const first = machine.fetched(ask(machine), { ...answer, batches: [next, afterGap] })
    expect(first).toMatchObject({ kind: 'append', batchCount: 1 })
    machine.appended(11)
    machine.durable(11)
    firstOpenOffset = firstOffset
    expect(machine.fetched(ask(machine), { ...answer, batches: [afterGap] })).toEqual(action)
  },
)
