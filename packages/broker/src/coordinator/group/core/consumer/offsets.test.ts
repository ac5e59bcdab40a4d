import { expect, test } from 'vitest'
import { formGroup, settle, TestMember } from '../../../testing/test-member.ts'
import { TestShard } from '../../../testing/test-shard.ts'
import type {
  DeletedGroup,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetFetchReply,
} from '../types.ts'

function newShard(): TestShard {
  const config = { offsetsRetentionMs: 20_000, offsetsRetentionCheckIntervalMs: 1_000 }
  const shard = new TestShard({ config })
  shard.context.setTopic('t', 2)
  shard.context.overrides.set('g', new Map([['consumer.assignment.interval.ms', '0']]))
  return shard
}

function commit(shard: TestShard, partition: number, request: Partial<OffsetCommitRequest>) {
  const partitions = [{ partition, offset: 7, leaderEpoch: -1, metadata: '' }]
  const topics = [{ topic: 't', topicId: 't', partitions }]
  return shard.commitOffset(7, { memberId: 'a', topics, ...request }).error ?? 'NONE'
}

const producer = { producerId: 1, producerEpoch: 0 }

test('a member may commit with an older epoch for partitions it has owned since then', () => {
  const shard = newShard()
  const [a] = formGroup(shard, 'a')
  const b = new TestMember(shard, 'b')
  b.join()
  expect(settle(a, b)).toEqual(['t-0', 't-1'])
  const ofEpoch1 = (at: TestShard) => [0, 1].map(index => commit(at, index, { generationId: 1 }))
  expect(ofEpoch1(shard)).toEqual(['NONE', 'STALE_MEMBER_EPOCH'])
  b.send({ memberEpoch: -1 })
  expect(settle(a)).toEqual(['t-0 t-1'])
  // Member b may have committed partition 1 meanwhile.
  expect(ofEpoch1(shard.failOver())).toEqual(['NONE', 'STALE_MEMBER_EPOCH'])
  expect(commit(shard, 1, { generationId: 3 })).toBe('NONE')
})

test.each([
  [{ generationId: 2 }, 'STALE_MEMBER_EPOCH'],
  [{ generationId: 1, memberId: 'x' }, 'UNKNOWN_MEMBER_ID'],
  [{ memberId: '' }, 'UNKNOWN_MEMBER_ID'],
  [{ generationId: 1, knowsGroupIdNotFound: false }, 'UNSUPPORTED_VERSION'],
  [{ generationId: 1, knowsGroupIdNotFound: false, producer }, 'NONE'],
  [{ generationId: 2, knowsGroupIdNotFound: false, producer }, 'ILLEGAL_GENERATION'],
  [{ generationId: 2, producer }, 'STALE_MEMBER_EPOCH'],
  [{ memberId: '', producer }, 'NONE'],
])('a commit with %o to a group at epoch 1 gets %s', (request, error) => {
  const shard = newShard()
  formGroup(shard, 'a')
  expect(commit(shard, 0, request)).toBe(error)
})

test('an OffsetFetch that names a member must carry that member’s current epoch', () => {
  const shard = newShard()
  formGroup(shard, 'a')
  const fetch = (memberId: string, memberEpoch: number) => {
    const member = { memberId, memberEpoch }
    const request = { groupId: 'g', topics: undefined, requireStable: false, member }
    return shard.ask<OffsetFetchReply>(replyTo => ({ kind: 'fetchOffsets', request, replyTo }))
      .error
  }
  const errors = [fetch('a', 1), fetch('a', 2), fetch('x', 1), shard.fetch().error]
  expect(errors).toEqual([undefined, 'STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', undefined])
})

test('a group and its offsets expire only after it has been empty for the retention time', () => {
  const old = newShard()
  const [a] = formGroup(old, 'a')
  commit(old, 0, { generationId: 1 })
  old.advance(40_000)
  a.send({ memberEpoch: -1 })
  old.advance(10_000)
  const shard = old.failOver({ compacts: true })
  shard.advance(9_000)
  expect(shard.committedOffsetOf()).toBe(7)
  shard.advance(1_000)
  expect([shard.committedOffsetOf(), shard.groups.groupIds().size]).toEqual([-1, 0])
})

test('a group with members cannot be deleted, nor can the offsets of its topics', () => {
  const shard = newShard()
  const [a] = formGroup(shard, 'a')
  commit(shard, 0, { generationId: 1 })
  const topics = ['t', 'other'].map(topic => ({ topic, partitions: [0] }))
  const request = { groupId: 'g', topics }
  const { reply } = shard.ask<OffsetDeleteReply>(replyTo => ({
    kind: 'deleteOffsets',
    request,
    replyTo,
  }))
  const errors = reply.topics.map(({ partitions }) => partitions[0]?.error)
  expect(errors).toEqual(['GROUP_SUBSCRIBED_TO_TOPIC', 'NONE'])
  const remove = () => {
    return shard.ask<DeletedGroup>(replyTo => ({ kind: 'deleteGroup', request: 'g', replyTo }))
      .reply
  }
  expect(remove().error).toBe('NON_EMPTY_GROUP')
  a.send({ memberEpoch: -1 })
  expect(remove().error).toBe('NONE')
  expect(shard.failOver().groups.groupIds().size).toBe(0)
})
