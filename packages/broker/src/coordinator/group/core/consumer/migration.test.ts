import { decodeAssignment, encodeAssignment } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { claim, partitionsOf } from '../../../testing/simulation/assignment.ts'
import { formGroup, settle, TestMember } from '../../../testing/test-member.ts'
import { TestShard } from '../../../testing/test-shard.ts'
import type { JoinRequest } from '../types.ts'
import { type ConsumerGroupConfig, defaultConsumerGroupConfig } from './types.ts'

function newShard(consumer: Partial<ConsumerGroupConfig> = {}): TestShard {
  const shard = new TestShard({
    config: { consumer: { ...defaultConsumerGroupConfig, ...consumer } },
  })
  shard.context.setTopic('t', 4)
  shard.context.overrides.set('g', new Map([['consumer.assignment.interval.ms', '0']]))
  return shard
}

const owning = (owned: readonly number[]) => [{ name: 'range', metadata: claim(1, owned) }]
const typeOf = (shard: TestShard) => shard.groups.table.handleOf('g').listed().type

/** A classic group whose member `old` owns all partitions in generation 1. */
function classicGroup(shard: TestShard, join: Partial<JoinRequest> = {}, userData = 0): void {
  shard.join({ protocols: owning([]), ...join }, 'old')
  shard.advance(0)
  const assignedPartitions = [{ topic: 't', partitions: [0, 1, 2, 3] }]
  const assignment = encodeAssignment({ assignedPartitions, userData: new Uint8Array(userData) })
  shard.sync({ memberId: 'old', assignments: [{ memberId: 'old', assignment }] })
}

/** Sends JoinGroup and SyncGroup as a follower. Returns the member's generation and partitions. */
function rejoin(shard: TestShard, owned: readonly number[], memberId = 'old') {
  const { generationId } = shard.join({ memberId, protocols: owning(owned) }).reply
  const { assignment } = shard.sync({ memberId, generationId }).reply
  return [generationId, partitionsOf(assignment)] as const
}

test('a classic group converts in one batch, and its member keeps consuming and committing', () => {
  const shard = newShard()
  classicGroup(shard)
  shard.commitOffset(5, { memberId: 'old', generationId: 1 })
  const batchCount = shard.log.batches.length
  const a = new TestMember(shard, 'a')
  expect(a.join().assignment).toEqual([])
  expect([shard.log.batches.length, typeOf(shard.failOver())]).toEqual([batchCount + 1, 'consumer'])
  expect(shard.committedOffsetOf()).toBe(5)
  expect(shard.heartbeat({ memberId: 'old' })).toBe('REBALANCE_IN_PROGRESS')
  expect(rejoin(shard, [0, 1, 2, 3])).toEqual([1, [0, 1]])
  expect(shard.commitOffset(6, { memberId: 'old', generationId: 1 }).error).toBeUndefined()
  expect(settle(a)).toEqual([''])
  expect(rejoin(shard, [0, 1])).toEqual([a.epoch, [0, 1]])
  expect(settle(a)).toEqual(['t-2 t-3'])
  expect(shard.heartbeat({ memberId: 'old', generationId: a.epoch })).toBe('NONE')
})

test('a group reverts to classic without KIP-848 members, and rebalances after failover', () => {
  const shard = newShard()
  classicGroup(shard)
  const a = new TestMember(shard, 'a')
  a.join()
  const [generationId] = rejoin(shard, [])
  a.send({ memberEpoch: -1 })
  for (const coordinator of [shard.failOver({ compacts: true }), shard]) {
    expect(typeOf(coordinator)).toBe('classic')
    expect(coordinator.heartbeat({ memberId: 'old', generationId })).toBe('REBALANCE_IN_PROGRESS')
    const { reply } = coordinator.join({ memberId: 'old', protocols: owning([]) })
    expect(reply).toMatchObject({ leader: 'old', generationId: generationId + 1 })
    expect(reply.members).toHaveLength(1)
  }
  expect(a.send({ memberEpoch: 3 }).error).toBe('UNKNOWN_MEMBER_ID')
})

test('a member whose group converts back between its JoinGroup and SyncGroup rejoins', () => {
  const shard = newShard()
  classicGroup(shard)
  const a = new TestMember(shard, 'a')
  a.join()
  const protocols = [{ name: 'sticky', metadata: claim(1, []) }, ...owning([])]
  const { generationId, protocolName } = shard.join({ protocols }, 'second').reply
  rejoin(shard, [])
  a.send({ memberEpoch: -1 })
  expect([typeOf(shard), protocolName]).toEqual(['classic', 'sticky'])
  const { reply } = shard.sync({ memberId: 'second', generationId, protocolName: 'sticky' })
  expect(reply.error).toBe('REBALANCE_IN_PROGRESS')
})

test('a group converts back only when all classic members have the latest epoch', () => {
  const shard = newShard()
  classicGroup(shard)
  const a = new TestMember(shard, 'a')
  a.join()
  rejoin(shard, [], 'second')
  a.send({ memberEpoch: -1 })
  expect(shard.heartbeat({ memberId: 'old' })).toBe('REBALANCE_IN_PROGRESS')
  rejoin(shard, [])
  expect(typeOf(shard)).toBe('consumer')
  rejoin(shard, [], 'second')
  expect(typeOf(shard)).toBe('classic')
})

test.each([
  ['the policy forbids it', { mayUpgrade: false }, {}, 0, /migration\.policy/],
  ['it is full', { maxSize: 1 }, {}, 0, /max\.size/],
  ['its protocol type is not consumer', {}, { protocolType: 'connect' }, 0, /not consumers/],
  [
    'its member metadata is malformed',
    {},
    { protocols: [{ name: 'x', metadata: new Uint8Array(1) }] },
    0,
    /malformed/,
  ],
  ['its assignor has user data', {}, {}, 3, /user data/],
])('a classic group is not converted if %s', (_why, config, join, userData, message) => {
  const shard = newShard(config)
  classicGroup(shard, join, userData)
  const { endOffset } = shard.log
  const reply = new TestMember(shard, 'a').join()
  expect(reply).toMatchObject({
    error: 'GROUP_ID_NOT_FOUND',
    message: expect.stringMatching(message),
  })
  expect([shard.log.endOffset, shard.heartbeat({ memberId: 'old' })]).toEqual([endOffset, 'NONE'])
})

test('an empty group changes its type under any migration policy, and keeps its offsets', () => {
  const shard = newShard({ mayUpgrade: false, mayDowngrade: false })
  classicGroup(shard)
  shard.commitOffset(5, { memberId: 'old', generationId: 1 })
  shard.leave([{ memberId: 'old' }])
  const [a] = formGroup(shard, 'a')
  expect([typeOf(shard), a.partitions]).toEqual(['consumer', 't-0 t-1 t-2 t-3'])
  a.send({ memberEpoch: -1 })
  shard.join({ protocolType: 'connect' })
  const next = shard.failOver({ compacts: true })
  expect([typeOf(shard), typeOf(next), next.committedOffsetOf()]).toEqual(['classic', 'classic', 5])
})

test('members whose requests are pending when a classic group converts must rejoin', () => {
  const shard = newShard()
  classicGroup(shard)
  const parked = shard.join({ protocols: owning([]) }, 'waiting')
  new TestMember(shard, 'a').join()
  expect(parked.reply).toMatchObject({ error: 'REBALANCE_IN_PROGRESS', memberId: 'waiting' })
  expect(shard.join({ memberId: 'waiting', protocols: owning([]) }).reply.error).toBe('NONE')
})

test('a classic member that does not rejoin is fenced, and learns that it lost its partitions', () => {
  const shard = newShard()
  classicGroup(shard, { rebalanceTimeoutMs: 8_000 })
  const a = new TestMember(shard, 'a')
  a.join()
  for (let i = 0; i < 2; i++) {
    expect(shard.heartbeat({ memberId: 'old' })).toBe('REBALANCE_IN_PROGRESS')
    shard.advance(4_000)
  }
  expect(settle(a)).toEqual(['t-0 t-1 t-2 t-3'])
  expect(shard.join({ memberId: 'old', protocols: owning([0]) }).reply.error).toBe(
    'UNKNOWN_MEMBER_ID',
  )
})

test('a classic member gets its assignment in the version of its subscription', () => {
  const shard = newShard()
  const [a] = formGroup(shard, 'a')
  const version0 = new Uint8Array([0, 0, 0, 0, 0, 1, 0, 1, 116, 0, 0, 0, 0])
  const join = (request: Partial<JoinRequest>) => {
    return shard.join({ protocols: [{ name: 'own', metadata: version0 }], ...request }, 'k').reply
  }
  expect(join({ protocolType: 'connect' }).error).toBe('INCONSISTENT_GROUP_PROTOCOL')
  expect(join({ requiresKnownMemberId: true })).toMatchObject({ error: 'MEMBER_ID_REQUIRED' })
  expect(join({ memberId: 'k' })).toMatchObject({ leader: '', protocolName: 'own' })
  settle(a)
  const { generationId } = join({ memberId: 'k' })
  const { assignment } = shard.sync({ memberId: 'k', generationId }).reply
  expect([assignment[0], assignment[1]]).toEqual([0, 0])
  expect(decodeAssignment(assignment).assignedPartitions).toEqual([
    { topic: 't', partitions: [2, 3] },
  ])
})

test('an administrator can remove a static KIP-848 member with LeaveGroup', () => {
  const shard = newShard()
  const member = new TestMember(shard, 'a', { instanceId: 'i' })
  member.join()
  const { members } = shard.leave([{ groupInstanceId: 'i' }, { groupInstanceId: 'j' }]).reply
  expect(members.map(({ error }) => error)).toEqual(['NONE', 'UNKNOWN_MEMBER_ID'])
  expect(member.send().error).toBe('UNKNOWN_MEMBER_ID')
})
