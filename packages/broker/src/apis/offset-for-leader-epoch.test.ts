// Tests every version of OffsetForLeaderEpoch through its wire encoding.

import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { batchOf, brokers, partitionImage } from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { settled } from '../testing/turns.ts'
import { offsetForLeaderEpoch } from './offset-for-leader-epoch.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { ledTopic } from './testing/led-topic.ts'

/** Creates a log with two records in epoch 1 and one in the current epoch, 3. */
async function filled() {
  const { partition, services } = await ledTopic()
  const append = (values: readonly string[]) =>
    appendProduced(partition, batchOf({ values }), {
      acks: 1,
      origin: 'client',
      zstdIsAllowed: true,
      wallMs: 1_000_000,
    })
  append(['a', 'b'])
  await settled()
  partition.lead(partitionImage({ replicas: [1], isr: [1], leaderEpoch: 3 }), brokers)
  append(['c'])
  await settled()
  return services
}

async function endOf(
  leaderEpoch: number,
  changes: { apiVersion?: number; topic?: string; partition?: number; current?: number } = {},
) {
  const { apiVersion = 4, topic = 'orders', partition = 0, current = -1 } = changes
  const partitions = [{ partition, currentLeaderEpoch: current, leaderEpoch }]
  const request = { replicaId: -1, topics: [{ topic, partitions }] }
  const answer = await ask(offsetForLeaderEpoch, await filled(), { apiVersion }, request)
  const told = answer.topics[0]?.partitions[0]
  return [told?.errorCode, told?.leaderEpoch, told?.endOffset]
}

test.each(versionsOf(offsetForLeaderEpoch))(
  'v%i returns the end offset of the epoch, or of the closest earlier epoch',
  async apiVersion => {
    expect(await endOf(1, { apiVersion })).toEqual([0, 1, 2])
    expect(await endOf(2, { apiVersion })).toEqual([0, 1, 2])
    expect(await endOf(3, { apiVersion })).toEqual([0, 3, 3])
  },
)

test('returns end offset -1 for an undefined or future epoch', async () => {
  expect(await endOf(-1)).toEqual([0, -1, -1])
  expect(await endOf(9)).toEqual([0, -1, -1])
})

test.each([
  ['a stale leader epoch', { current: 2 }, 'FENCED_LEADER_EPOCH'],
  ['a future leader epoch', { current: 4 }, 'UNKNOWN_LEADER_EPOCH'],
  ['a partition with another leader', { partition: 1 }, 'NOT_LEADER_OR_FOLLOWER'],
  ['an unknown topic', { topic: 'nothing' }, 'UNKNOWN_TOPIC_OR_PARTITION'],
] as const)('rejects a request for %s', async (_what, changes, error) => {
  expect(await endOf(1, changes)).toEqual([errorCodes[error], -1, -1])
})
