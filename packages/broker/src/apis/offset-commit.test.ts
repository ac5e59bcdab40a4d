import { errorCodes, KafkaError } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { OffsetCommitRequest } from '../coordinator/group/core/types.ts'
import { offsetCommit } from './offset-commit.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { fakeGroups } from './testing/fake-groups.ts'
import { metadataOf } from './testing/metadata.ts'

const idOfT = 'AAAAAAAAAAAAAAAAAAAABQ'
const idOfNone = 'AAAAAAAAAAAAAAAAAAAABg'
const metadata = metadataOf([{ name: 't', id: idOfT, leaders: [1, 2] }])
const hasCaughtUp = () => true

/** A fake coordinator that always returns OFFSET_METADATA_TOO_LARGE for partition 1. */
function coordinator() {
  const asked: OffsetCommitRequest[] = []
  const groups = fakeGroups({
    async commitOffsets(request) {
      asked.push(request)
      const topics = request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition }) => ({
          partition,
          error: partition === 1 ? ('OFFSET_METADATA_TOO_LARGE' as const) : ('NONE' as const),
        })),
      }))
      return { topics }
    },
  })
  return { asked, needs: { groups, metadata, hasCaughtUp } }
}

function partition(partitionIndex: number, committedOffset = 5) {
  return {
    partitionIndex,
    committedOffset,
    committedLeaderEpoch: 2,
    commitTimestamp: -1,
    committedMetadata: null,
  }
}

function topic(name: string, topicId: string, ...partitions: number[]) {
  return { name, topicId, partitions: partitions.map(index => partition(index)) }
}

for (const apiVersion of versionsOf(offsetCommit)) {
  const isById = apiVersion >= 10

  test(`version ${apiVersion} reaches the coordinator and returns per-partition results`, async () => {
    const { asked, needs } = coordinator()
    const topics = [topic('t', idOfT, 0, 1, 2), topic('none', idOfNone, 0)]
    const request = { groupId: 'g', generationIdOrMemberEpoch: 3, memberId: 'a', topics }
    const response = await ask(offsetCommit, needs, { apiVersion }, request)
    expect(asked).toHaveLength(1)
    expect(asked[0]).toMatchObject({
      groupId: 'g',
      generationId: 3,
      memberId: 'a',
      groupInstanceId: undefined,
      retentionMs: undefined,
      knowsGroupIdNotFound: apiVersion >= 9,
    })
    const leaderEpoch = apiVersion >= 6 ? 2 : -1
    expect(asked[0]?.topics).toEqual([
      {
        topic: 't',
        topicId: idOfT,
        partitions: [
          { partition: 0, offset: 5, leaderEpoch, metadata: '' },
          { partition: 1, offset: 5, leaderEpoch, metadata: '' },
        ],
      },
    ])
    const unknown = isById ? 'UNKNOWN_TOPIC_ID' : 'UNKNOWN_TOPIC_OR_PARTITION'
    expect(response.topics).toMatchObject([
      {
        ...(isById ? { topicId: idOfT } : { name: 't' }),
        partitions: [
          { partitionIndex: 0, errorCode: errorCodes.NONE },
          { partitionIndex: 1, errorCode: errorCodes.OFFSET_METADATA_TOO_LARGE },
          { partitionIndex: 2, errorCode: errorCodes.UNKNOWN_TOPIC_OR_PARTITION },
        ],
      },
      { partitions: [{ partitionIndex: 0, errorCode: errorCodes[unknown] }] },
    ])
  })

  test(`version ${apiVersion} returns a coordinator error for every partition`, async () => {
    const groups = fakeGroups({
      commitOffsets: () => Promise.reject(new KafkaError('ILLEGAL_GENERATION', 'old')),
    })
    const topics = [topic('t', idOfT, 0, 1)]
    const request = { groupId: 'g', topics }
    const response = await ask(
      offsetCommit,
      { groups, metadata, hasCaughtUp },
      { apiVersion },
      request,
    )
    const codes = response.topics[0]?.partitions.map(({ errorCode }) => errorCode)
    expect(codes).toEqual([errorCodes.ILLEGAL_GENERATION, errorCodes.ILLEGAL_GENERATION])
  })
}

test('does not call the coordinator if none of the partitions exists', async () => {
  const needs = { groups: fakeGroups({}), metadata, hasCaughtUp }
  for (const topics of [[], [topic('none', idOfNone, 0)], [topic('t', idOfT, 7)]]) {
    const response = await ask(offsetCommit, needs, { apiVersion: 9 }, { groupId: 'g', topics })
    expect(response.topics).toHaveLength(topics.length)
  }
})

test('a broker that has just started returns NOT_COORDINATOR, not an unknown topic', async () => {
  const needs = { groups: fakeGroups({}), metadata: metadataOf([]), hasCaughtUp: () => false }
  const request = { groupId: 'g', topics: [topic('t', idOfT, 0)] }
  const response = await ask(offsetCommit, needs, { apiVersion: 9 }, request)
  expect(response.topics[0]?.partitions[0]?.errorCode).toBe(errorCodes.NOT_COORDINATOR)
})

test('passes retentionTimeMs to the coordinator only in versions 2 to 4', async () => {
  const { asked, needs } = coordinator()
  const request = { groupId: 'g', retentionTimeMs: 1_000, topics: [topic('t', idOfT, 0)] }
  for (const apiVersion of [2, 4, 5]) await ask(offsetCommit, needs, { apiVersion }, request)
  expect(asked.map(({ retentionMs }) => retentionMs)).toEqual([1_000, 1_000, undefined])
})

test('passes the offset metadata and the group instance id to the coordinator', async () => {
  const { asked, needs } = coordinator()
  const partitions = [{ ...partition(0), committedMetadata: 'note' }]
  const topics = [{ name: 't', topicId: idOfT, partitions }]
  await ask(offsetCommit, needs, { apiVersion: 9 }, { groupId: 'g', groupInstanceId: 'i', topics })
  expect(asked[0]).toMatchObject({
    groupInstanceId: 'i',
    topics: [{ partitions: [{ metadata: 'note' }] }],
  })
})
