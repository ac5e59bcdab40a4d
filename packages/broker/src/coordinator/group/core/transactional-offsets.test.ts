import { expect, test } from 'vitest'
import { rejoinAll, stableGroup } from '../../testing/form-group.ts'
import { TestShard } from '../../testing/test-shard.ts'
import { missedDeletions } from './offset-decisions.ts'
import type { DeletedGroup, OffsetCommitRequest, OffsetDeleteReply } from './types.ts'

function add(
  shard: TestShard,
  producerId: number,
  offset: number,
  request: Partial<OffsetCommitRequest> = {},
) {
  const producer = { producerId, producerEpoch: 0 }
  return shard.commitOffset(offset, { producer, ...request }).error ?? 'NONE'
}

function stable(shard: TestShard): number | 'unstable' | undefined {
  const found = shard.fetch(true).reply.topics[0]?.partitions[0]
  return found?.isUnstable ? 'unstable' : found?.offset
}

/** The distinct offsets returned by this coordinator and by new ones that load its log. */
function everywhere(shard: TestShard) {
  return [...new Set([shard, shard.failOver(), shard.failOver({ compacts: true })].map(stable))]
}

function ofTopic(topicId: string, offset: number) {
  const partitions = [{ partition: 0, offset, leaderEpoch: -1, metadata: '' }]
  return { topics: [{ topic: 't', topicId, partitions }] }
}

test.each([
  [true, 2],
  [false, 1],
])(
  'with a marker of commit=%s the offset becomes %i, and is unstable until then',
  (isCommit, offset) => {
    const shard = new TestShard()
    shard.commitOffset(1)
    add(shard, 7, 2)
    shard.endTransaction(8, true)
    expect([shard.committedOffsetOf(), everywhere(shard)]).toEqual([1, ['unstable']])
    shard.endTransaction(7, isCommit)
    shard.endTransaction(7, true)
    expect([shard.committedOffsetOf(), everywhere(shard)]).toEqual([offset, [offset]])
    expect(shard.groups.heldBytes).toBe(0)
  },
)

test('an offset is visible only after its commit marker is replicated', () => {
  const shard = new TestShard()
  add(shard, 7, 2)
  shard.commitsAtOnce = false
  const marker = shard.endTransaction(7, true)
  const fetch = shard.fetch(true)
  expect([marker.isAnswered, fetch.isAnswered, shard.committedOffsetOf()]).toEqual([
    false,
    false,
    -1,
  ])
  shard.commit()
  expect([marker.isAnswered, fetch.reply.topics[0]?.partitions[0]?.offset]).toEqual([true, 2])
})

test('the later record wins, regardless of the order of the markers', () => {
  const shard = new TestShard()
  add(shard, 7, 1)
  add(shard, 8, 2)
  shard.endTransaction(8, true)
  shard.endTransaction(7, true)
  expect(everywhere(shard)).toEqual([2])
  add(shard, 7, 3)
  shard.commitOffset(4)
  shard.endTransaction(7, true)
  expect(everywhere(shard)).toEqual([4])
})

test('TxnOffsetCommit validates group membership only if the request names a member', () => {
  const shard = new TestShard()
  expect(add(shard, 7, 1, { generationId: 1, knowsGroupIdNotFound: false })).toBe(
    'ILLEGAL_GENERATION',
  )
  stableGroup(shard, ['a'], { groupInstanceId: 'i' })
  rejoinAll(shard)
  const errors = [
    {},
    { memberId: 'a', generationId: 2 },
    { memberId: 'a', generationId: 1 },
    { memberId: 'x', generationId: 2 },
    { memberId: 'x', generationId: 2, groupInstanceId: 'i' },
  ].map(request => add(shard, 7, 1, request))
  expect(errors).toEqual([
    'NONE',
    'NONE',
    'ILLEGAL_GENERATION',
    'UNKNOWN_MEMBER_ID',
    'FENCED_INSTANCE_ID',
  ])
})

test('an offset does not expire while a transaction may replace it', () => {
  const config = { offsetsRetentionMs: 1_000, offsetsRetentionCheckIntervalMs: 1_000 }
  const shard = new TestShard({ config })
  shard.commitOffset(1)
  add(shard, 7, 2)
  shard.advance(5_000)
  expect([shard.committedOffsetOf(), stable(shard)]).toEqual([1, 'unstable'])
  shard.endTransaction(7, false)
  shard.advance(1_000)
  expect(shard.groups.groupIds().size).toBe(0)
})

const deletions: Record<string, (shard: TestShard) => unknown> = {
  DeleteGroups: shard => {
    return shard.ask<DeletedGroup>(replyTo => ({ kind: 'deleteGroup', request: 'g', replyTo }))
  },
  OffsetDelete: shard => {
    const request = { groupId: 'g', topics: [{ topic: 't', partitions: [0] }] }
    return shard.ask<OffsetDeleteReply>(replyTo => ({ kind: 'deleteOffsets', request, replyTo }))
  },
  'a missed topic deletion': shard => {
    const [operation] = missedDeletions(shard.groups.offsets, () => undefined)
    if (operation !== undefined) shard.schedule('deleted', operation)
    shard.runDue()
  },
}

test.each(Object.entries(deletions))('a marker does not undo %s', (_name, remove) => {
  const shard = new TestShard()
  add(shard, 7, 2, ofTopic('old', 2))
  remove(shard)
  shard.endTransaction(7, true)
  expect([everywhere(shard), shard.groups.heldBytes]).toEqual([[undefined], 0])
})

test('deleting a topic keeps a transaction’s offset for a new topic with the same name', () => {
  const shard = new TestShard()
  shard.commitOffset(1, ofTopic('old', 1))
  add(shard, 7, 2, ofTopic('new', 2))
  shard.schedule('deleted', { kind: 'topicDeleted', topic: 't', topicId: 'old' })
  shard.runDue()
  shard.endTransaction(7, true)
  expect(everywhere(shard)).toEqual([2])
})

test('offsets of open transactions count toward the memory limit until the marker arrives', () => {
  const shard = new TestShard()
  shard.maxHeldBytes = 1_100
  expect([1, 2, 3].map(id => add(shard, id, 1))).toEqual([
    'NONE',
    'NONE',
    'COORDINATOR_NOT_AVAILABLE',
  ])
  shard.endTransaction(1, false)
  expect(add(shard, 3, 1)).toBe('NONE')
})
