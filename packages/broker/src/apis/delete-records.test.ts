// Tests every version of DeleteRecords through its wire encoding.

import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { batchOf, brokers, followerFetches, partitionImage } from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { settled } from '../testing/turns.ts'
import { deleteRecords } from './delete-records.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { ledTopic } from './testing/led-topic.ts'

/** Creates a topic with five records. If there is a follower, only four are committed. */
async function filled(configs: Readonly<Record<string, string>> = {}, replicas = [1]) {
  const topic = await ledTopic(configs)
  const { partition } = topic
  if (replicas.length > 1) partition.lead(partitionImage({ replicas, leaderEpoch: 2 }), brokers)
  for (let i = 0; i < 5; i++) {
    const options = { acks: 1, origin: 'client', zstdIsAllowed: true, wallMs: 1_000 } as const
    expect(appendProduced(partition, batchOf({ key: 'k' }), options).error).toBe('NONE')
  }
  await settled()
  if (replicas.length > 1) await followerFetches(topic, 4)
  return topic
}

type Topic = Awaited<ReturnType<typeof filled>>

interface Asked {
  readonly apiVersion?: number
  readonly name?: string
  readonly index?: number
}

const notTiered = () => expect.unreachable('the topic is not tiered')
const tiers = { answer: notTiered, deleteBefore: notTiered }

async function deleteBefore({ services }: Topic, offset: number, asked: Asked = {}) {
  const { apiVersion = 2, name = 'orders', index = 0 } = asked
  const partitions = [{ partitionIndex: index, offset }]
  const request = { timeoutMs: 1_000, topics: [{ name, partitions }] }
  const { topics } = await ask(deleteRecords, { ...services, tiers }, { apiVersion }, request)
  return topics[0]?.partitions[0]
}

test.each(versionsOf(deleteRecords))(
  'v%i deletes the records before an offset',
  async apiVersion => {
    const topic = await filled()
    expect(await deleteBefore(topic, 3, { apiVersion })).toEqual({
      partitionIndex: 0,
      lowWatermark: 3,
      errorCode: 0,
    })
    expect(topic.partition.log).toMatchObject({ logStartOffset: 3, durableStartOffset: 3 })
    // The log start offset never moves backwards.
    expect(await deleteBefore(topic, 1, { apiVersion })).toMatchObject({ lowWatermark: 3 })
  },
)

test('offset -1 deletes up to the high watermark', async () => {
  const topic = await filled({}, [1, 2])
  const answer = deleteBefore(topic, -1)
  await settled()
  expect(topic.partition.log.logStartOffset).toBe(4)
  await followerFetches(topic, 4, 4)
  expect(await answer).toMatchObject({ lowWatermark: 4, errorCode: 0 })
})

test('a new leader with a lagging high watermark returns OFFSET_NOT_AVAILABLE (KIP-207)', async () => {
  const topic = await filled({}, [1, 2])
  topic.partition.lead(partitionImage({ replicas: [1, 2], leaderEpoch: 3 }), brokers)
  const later = { errorCode: errorCodes.OFFSET_NOT_AVAILABLE, lowWatermark: -1 }
  expect(await deleteBefore(topic, 5)).toMatchObject(later)
  expect(await deleteBefore(topic, -1)).toMatchObject(later)
  expect(await deleteBefore(topic, 6)).toMatchObject({ errorCode: errorCodes.OFFSET_OUT_OF_RANGE })
  expect(topic.partition.log.logStartOffset).toBe(0)
})

test.each([
  ['cannot reach the controller', false],
  ['learns from the controller that it was replaced', true],
])('a leader that %s does not return OFFSET_OUT_OF_RANGE', async (_what, hears) => {
  const topic = await filled({}, [1, 2])
  const confirmNotFenced = async () => {
    if (hears) topic.partition.follow(partitionImage({ leader: 2, leaderEpoch: 3 }))
    return hears
  }
  const answer = await deleteBefore(
    { ...topic, services: { ...topic.services, confirmNotFenced } },
    6,
  )
  expect(answer?.errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
})

test('responds only when every live or in-sync replica has deleted the records', async () => {
  const topic = await filled({}, [1, 2])
  let answer: Awaited<ReturnType<typeof deleteBefore>>
  const asked = deleteBefore(topic, 3).then(told => {
    answer = told
  })
  await settled()
  await followerFetches(topic, 4, 2)
  expect(answer).toBeUndefined()
  const without2 = { ...brokers, eligible: new Map([[1, 10]]) }
  topic.partition.brokersChanged(without2)
  await settled()
  // Broker 2 is fenced, but could become the next leader as long as it is in the ISR.
  expect(answer).toBeUndefined()
  const image = { replicas: [1, 2], isr: [1], leaderEpoch: 2, partitionEpoch: 2 }
  topic.partition.lead(partitionImage(image), without2)
  await asked
  expect(answer).toMatchObject({ lowWatermark: 3, errorCode: 0 })
})

test('returns REQUEST_TIMED_OUT if a replica does not delete the records in time', async () => {
  const topic = await filled({}, [1, 2])
  const answer = deleteBefore(topic, 3)
  await settled()
  topic.clock.advance(1_000)
  expect((await answer)?.errorCode).toBe(errorCodes.REQUEST_TIMED_OUT)
  expect(topic.clock.pendingTimers).toBe(0)
})

test('a waiting request fails when the broker loses leadership', async () => {
  const topic = await filled({}, [1, 2])
  const answer = deleteBefore(topic, 3)
  await settled()
  topic.partition.follow(partitionImage({ leader: 2, leaderEpoch: 3 }))
  expect((await answer)?.errorCode).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
})

test.each([
  ['an offset that is not committed', 6, {}, {}, 'OFFSET_OUT_OF_RANGE'],
  ['a negative offset', -2, {}, {}, 'OFFSET_OUT_OF_RANGE'],
  ['a topic that is only compacted', 1, {}, { 'cleanup.policy': 'compact' }, 'POLICY_VIOLATION'],
  ['an internal topic', 1, { name: '__consumer_offsets' }, {}, 'INVALID_TOPIC_EXCEPTION'],
  ['a partition with another leader', 1, { index: 1 }, {}, 'NOT_LEADER_OR_FOLLOWER'],
  ['an unknown topic', 1, { name: 'nothing' }, {}, 'UNKNOWN_TOPIC_OR_PARTITION'],
] as const)('rejects a request for %s', async (_what, offset, asked, configs, error) => {
  const topic = await filled(configs)
  const answer = await deleteBefore(topic, offset, asked)
  expect(answer).toMatchObject({ lowWatermark: -1, errorCode: errorCodes[error] })
  expect(topic.partition.log.logStartOffset).toBe(0)
})
