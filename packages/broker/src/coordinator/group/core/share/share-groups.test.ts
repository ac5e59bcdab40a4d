import { expect, test } from 'vitest'
import { TestShard } from '../../../testing/test-shard.ts'
import { groupCodec } from '../../group-codec.ts'
import { decodeShareGroupRecord } from '../../share-group-codec.ts'
import type { Failure } from '../consumer/types.ts'
import { retainedGroupBytes } from '../group-bytes.ts'
import { maxPairsPerTopic, sharedPartitions } from './assignor.ts'
import type { EmptyShareGroupRequest, ShareHeartbeatReply, ShareHeartbeatRequest } from './types.ts'

const settings = { sessionTimeoutMs: 10_000, heartbeatIntervalMs: 1_000, maxSize: 3 }

function heartbeat(shard: TestShard, fields: Partial<ShareHeartbeatRequest>, memory = {}) {
  const request = {
    groupId: 'g',
    memberId: 'a',
    memberEpoch: 0,
    rackId: undefined,
    topics: undefined,
    clientId: 'client',
    clientHost: '/host',
    runId: undefined,
    ...fields,
  }
  return shard.ask<ShareHeartbeatReply>(replyTo => ({
    kind: 'shareHeartbeat',
    request,
    settings,
    availableBytes: Infinity,
    ...memory,
    replyTo,
  }))
}

const join = (shard: TestShard, memberId = 'a', topics = ['t']) =>
  heartbeat(shard, { memberId, topics }).reply

function whenEmpty(shard: TestShard, action: EmptyShareGroupRequest['action'], isFull = false) {
  const request = { groupId: 'g', action }
  return shard.ask<Failure | undefined>(replyTo => ({
    kind: 'emptyShareGroup',
    request,
    availableBytes: Infinity,
    isFull,
    replyTo,
  })).reply?.error
}

function shardWithTopic(): TestShard {
  const shard = new TestShard()
  shard.context.setTopic('t', 2)
  return shard
}

const both = [{ topicId: 't', partitions: [0, 1] }]

test('every member gets every partition in its first response, sent after replication', () => {
  const shard = shardWithTopic()
  shard.commitsAtOnce = false
  const asked = heartbeat(shard, { topics: ['t'] })
  expect(asked.isAnswered).toBe(false)
  shard.commit()
  shard.commitsAtOnce = true
  expect(asked.reply).toMatchObject({
    memberEpoch: 1,
    heartbeatIntervalMs: 1_000,
    assignment: both,
  })
  expect(join(shard, 'b')).toMatchObject({ memberEpoch: 2, assignment: both })
})

test('an assignment is resent, without a write, until the member reports the group epoch', () => {
  const shard = shardWithTopic()
  join(shard)
  shard.context.setTopic('t', 3)
  const three = { memberEpoch: 2, assignment: [{ topicId: 't', partitions: [0, 1, 2] }] }
  expect(heartbeat(shard, { memberEpoch: 1 }).reply).toMatchObject(three)
  const next = shard.failOver({ compacts: true })
  const { endOffset } = next.log
  expect(heartbeat(next, { memberEpoch: 1 }).reply).toMatchObject(three)
  expect(heartbeat(next, { memberEpoch: 2 }).reply.assignment).toBeUndefined()
  expect(next.log.endOffset).toBe(endOffset)
})

test('a missing topic shortens the heartbeat interval, and is flagged if created later', () => {
  const shard = shardWithTopic()
  expect(join(shard, 'a', ['t', 'u'])).toMatchObject({ heartbeatIntervalMs: 50, assignment: both })
  shard.advance(5_000)
  expect(heartbeat(shard, { memberEpoch: 1 }).reply.heartbeatIntervalMs).toBe(1_000)
  shard.context.setTopic('u', 1)
  expect(join(shard, 'b', ['t', 'u']).assignedTopics).toMatchObject([
    { name: 't', isCreatedLater: false },
    { name: 'u', isCreatedLater: true },
  ])
})

test.each([
  ['check', true],
  ['forget', false],
] as const)('after %s, an empty group flags a topic that is created: %s', (action, isFlagged) => {
  const first = shardWithTopic()
  join(first, 'a', ['t', 'u'])
  heartbeat(first, { memberEpoch: -1 })
  const shard = first.failOver({ compacts: true })
  whenEmpty(shard, action)
  shard.context.setTopic('u', 1)
  expect(join(shard, 'b', ['u']).assignedTopics).toMatchObject([{ isCreatedLater: isFlagged }])
})

test('a member is removed when it leaves or its session expires, even after a failover', () => {
  const first = shardWithTopic()
  for (const memberId of ['a', 'b']) join(first, memberId)
  expect(heartbeat(first, { memberEpoch: -1 }).reply).toMatchObject({
    error: 'NONE',
    memberEpoch: -1,
  })
  const shard = first.failOver()
  shard.advance(9_999)
  expect(whenEmpty(shard, 'delete')).toBe('NON_EMPTY_GROUP')
  shard.advance(1)
  expect(heartbeat(shard, { memberId: 'b', memberEpoch: 2 }).reply.error).toBe('UNKNOWN_MEMBER_ID')
  shard.advance(8 * 86_400_000)
  expect(whenEmpty(shard, 'delete')).toBeUndefined()
  expect(whenEmpty(shard, 'check')).toBe('GROUP_ID_NOT_FOUND')
  expect(shard.groups.heldBytes).toBe(0)
})

test('the in-process members of an earlier run are removed immediately', () => {
  const first = new TestShard({ runId: 'first' })
  heartbeat(first, { topics: ['t'], runId: 'first' })
  const shard = first.failOver({ runId: 'second' })
  shard.runDue()
  expect(whenEmpty(shard, 'check')).toBeUndefined()
})

test('heartbeats that are invalid or exceed a limit store nothing', () => {
  const shard = shardWithTopic()
  for (const memberId of ['a', 'b', 'c']) join(shard, memberId)
  const { endOffset } = shard.log
  const many = Array.from({ length: 10_001 }, (_, i) => `${i}`)
  const errors = [
    heartbeat(shard, { topics: [] }),
    heartbeat(shard, { topics: ['t'], memberId: ' ' }),
    heartbeat(shard, { memberEpoch: -2 }),
    heartbeat(shard, { topics: many }),
    heartbeat(shard, { topics: ['t'.repeat(250)] }),
    heartbeat(shard, { memberEpoch: 4 }),
    heartbeat(shard, { memberId: 'd', topics: ['t'] }),
    heartbeat(shard, { groupId: 'h', topics: ['t'] }, { availableBytes: 100 }),
  ].map(({ reply }) => reply.error)
  expect(errors).toEqual([
    ...Array(5).fill('INVALID_REQUEST'),
    'FENCED_MEMBER_EPOCH',
    'GROUP_MAX_SIZE_REACHED',
    'COORDINATOR_NOT_AVAILABLE',
  ])
  expect(shard.log.endOffset).toBe(endOffset)
})

test('empty groups count toward the group limit, but not toward the members’ memory', () => {
  const shard = shardWithTopic()
  expect(whenEmpty(shard, 'create', true)).toBe('GROUP_MAX_SIZE_REACHED')
  join(shard)
  heartbeat(shard, { memberEpoch: -1 })
  const keptTopicBytes = 193
  const { heldBytes, retainedBytes } = shard.groups
  expect([heldBytes, retainedBytes]).toEqual([0, retainedGroupBytes('g') + keptTopicBytes])
  const joinFull = (groupId: string) =>
    heartbeat(shard, { groupId, topics: ['t'] }, { isFull: true }).reply
  expect(joinFull('new')).toMatchObject({
    error: 'GROUP_MAX_SIZE_REACHED',
    message: expect.stringContaining('Delete unused groups'),
  })
  expect(joinFull('g').error).toBe('NONE')
  heartbeat(shard, { memberEpoch: -1 })
  expect(whenEmpty(shard, 'delete', true)).toBeUndefined()
  expect(shard.groups.retainedBytes).toBe(0)
})

test('a share group cannot have the same id as a group of another type', () => {
  const shard = shardWithTopic()
  expect(whenEmpty(shard, 'create')).toBeUndefined()
  expect(shard.join({}).reply.error).toBe('INCONSISTENT_GROUP_PROTOCOL')
  const joining = { memberId: 'a', rebalanceTimeoutMs: 1, topics: ['t'], owned: [] }
  expect(shard.consumerHeartbeat(joining).reply.message).toBe('Group g is not a consumer group.')
  expect(shard.commitOffset(1).error).toBe('GROUP_ID_NOT_FOUND')
  shard.commitOffset(1, { groupId: 'offsets' })
  shard.consumerHeartbeat({ ...joining, groupId: 'consumer' })
  for (const groupId of ['offsets', 'consumer']) {
    expect(heartbeat(shard, { groupId, topics: ['t'] }).reply.message).toContain(
      'not a share group',
    )
  }
})

test("the records are stored with Kafka's key types, and read back unchanged", () => {
  const shard = new TestShard()
  shard.context.setTopic('t', 2, 'AAAAAAAAAAAAAAAAAAAABQ')
  heartbeat(shard, { topics: ['t', 'missing'], rackId: 'rack', runId: 'run' })
  heartbeat(shard, { memberEpoch: -1 })
  const records = shard.log.batches.flatMap(batch => batch.records)
  const stored = records.map(record => groupCodec.encode(record))
  expect(stored.map(({ key }) => key[1])).toEqual([10, 11, 10, 11])
  expect(stored.map(({ key, value }) => decodeShareGroupRecord(key[1] ?? 0, key, value))).toEqual(
    records,
  )
})

test.each([
  [1, 1000],
  [20, 200],
  [21, 200],
  [512, 9],
  [10_000, 3],
  [9_999, 1000],
])(
  '%i partitions among %i members: each has at least two members, the total is bounded',
  (partitionCount, memberCount) => {
    const counts = new Array<number>(partitionCount).fill(0)
    for (let position = 0; position < memberCount; position++) {
      const partitions = new Set(sharedPartitions(partitionCount, memberCount, position))
      for (const partition of partitions) counts[partition] = (counts[partition] ?? 0) + 1
    }
    const fits = partitionCount * memberCount <= maxPairsPerTopic
    expect(Math.min(...counts)).toBeGreaterThanOrEqual(fits ? memberCount : 2)
    const bound = Math.max(maxPairsPerTopic, 2 * (partitionCount + memberCount))
    expect(counts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(bound)
  },
)
