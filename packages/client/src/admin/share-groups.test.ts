import {
  AlterShareGroupOffsets,
  DeleteShareGroupOffsets,
  DescribeShareGroupOffsets,
  type ErrorName,
  errorCodes,
  ShareGroupDescribe,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { Admin } from './admin.ts'

const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
const status = (error: ErrorName = 'NONE') => ({ errorCode: errorCodes[error], errorMessage: null })

test('an unknown share group fails without affecting the other described groups', async () => {
  await using fake = new FakeCluster()
  await using admin = new Admin(openCore(fake.options()))
  const member = { memberId: 'm', memberEpoch: 2, clientId: 'c', clientHost: '/h', rackId: null }
  const assignment = { topicPartitions: [{ topicId, topicName: 'a', partitions: [10, 2] }] }
  fake.on(ShareGroupDescribe, ({ groupIds }) => ({
    throttleTimeMs: 0,
    groups: groupIds.map(groupId => ({
      ...status(groupId === 'g' ? 'NONE' : 'GROUP_ID_NOT_FOUND'),
      groupId,
      groupState: 'Stable',
      groupEpoch: 3,
      assignmentEpoch: 2,
      assignorName: 'simple',
      members: [{ ...member, subscribedTopicNames: ['a'], assignment }],
      authorizedOperations: 0,
    })),
  }))
  const results = admin.describeShareGroups(['g', 'other'], { failures: 'return' })
  const members = [{ topics: ['a'], assignment: [{ topic: 'a', partitions: [2, 10] }] }]
  expect(await fake.settle(results)).toMatchObject([
    { value: { state: 'Stable', groupEpoch: 3, assignor: 'simple', members } },
    { error: { code: 'GROUP_ID_NOT_FOUND' } },
  ])
})

test('offsets are requested again while a coordinator moves or a partition loads', async () => {
  await using fake = new FakeCluster()
  await using admin = new Admin(openCore(fake.options()))
  fake.on(DescribeShareGroupOffsets, () => {
    const count = fake.requests(DescribeShareGroupOffsets).length
    const error = status(count === 2 ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'NONE')
    const partitions = [
      { partitionIndex: 1, startOffset: -1, leaderEpoch: 0, lag: -1, ...error },
      { partitionIndex: 0, startOffset: 7, leaderEpoch: 4, lag: 0, ...status() },
    ]
    const topics = [{ topicName: 'a', topicId, partitions }]
    const group = { groupId: 'g', topics, ...status(count === 1 ? 'NOT_COORDINATOR' : 'NONE') }
    return { throttleTimeMs: 0, groups: [group] }
  })
  const [offsets] = await fake.settle(admin.fetchShareOffsets({ groupId: 'g' }))
  expect(offsets?.partitions).toEqual([
    { partition: 0, startOffset: 7, leaderEpoch: 4, lag: 0 },
    { partition: 1, startOffset: -1, leaderEpoch: 0, lag: undefined },
  ])
  expect(fake.requests(DescribeShareGroupOffsets)).toHaveLength(3)
})

test('setting and deleting offsets report errors of the group and of each item', async () => {
  await using fake = new FakeCluster()
  await using admin = new Admin(openCore(fake.options()))
  fake.on(AlterShareGroupOffsets, () => {
    return { throttleTimeMs: 0, ...status('NON_EMPTY_GROUP'), responses: [] }
  })
  fake.on(DeleteShareGroupOffsets, ({ topics }) => ({
    throttleTimeMs: 0,
    ...status(),
    responses: topics.map(({ topicName }) => {
      const error = topicName === 'a' ? 'NONE' : 'TOPIC_AUTHORIZATION_FAILED'
      return { topicName, topicId, ...status(error) }
    }),
  }))
  const set = (offset: number) =>
    admin.setShareOffsets({ groupId: 'g', topic: 'a', partitions: [{ partition: 0, offset }] })
  expect(await fake.rejection(set(-1))).toMatchObject({ code: 'ERR_INVALID_ARGUMENT' })
  expect(await fake.rejection(set(5))).toMatchObject({ code: 'NON_EMPTY_GROUP' })
  const request = { groupId: 'g', topics: ['a', 'b'] }
  expect(
    await fake.settle(admin.deleteShareOffsets(request, { failures: 'return' })),
  ).toMatchObject([{ value: 'a' }, { error: { code: 'TOPIC_AUTHORIZATION_FAILED' } }])
})
