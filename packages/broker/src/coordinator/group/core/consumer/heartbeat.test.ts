import { expect, onTestFinished, test, vi } from 'vitest'
import { formGroup, settle, TestMember } from '../../../testing/test-member.ts'
import { consumerHeartbeatDefaults, TestShard } from '../../../testing/test-shard.ts'
import type { ListedGroup } from '../types.ts'
import { assignors } from './assignors/index.ts'
import { ConsumerGroup } from './group.ts'
import { type ConsumerGroupConfig, defaultConsumerGroupConfig } from './types.ts'

function newShard(consumer: Partial<ConsumerGroupConfig> = {}): TestShard {
  const assignmentIntervalMs = { value: 0, min: 0, max: 15_000 }
  const shard = new TestShard({
    config: { consumer: { ...defaultConsumerGroupConfig, assignmentIntervalMs, ...consumer } },
  })
  shard.context.setTopic('t', 4)
  return shard
}

const groupOf = (shard: TestShard) => shard.groups.table.consumer.get('g')
const memberIds = (shard: TestShard) => [...(groupOf(shard)?.members.keys() ?? [])]
const all = 't-0 t-1 t-2 t-3'

function resolve(shard: TestShard): void {
  for (const operation of shard.takeResolutions()) shard.schedule('resolved', operation)
  shard.runDue()
}

test('a partition moves only after its owner has confirmed the revocation', () => {
  const shard = newShard()
  const [a] = formGroup(shard, 'a')
  const b = new TestMember(shard, 'b')
  expect(b.join()).toMatchObject({ memberEpoch: 2, assignment: [], heartbeatIntervalMs: 500 })
  const owned = a.assignment
  expect([a.send().memberEpoch, a.partitions]).toEqual([1, 't-0 t-1'])
  // A heartbeat does not confirm the revocation if it omits the owned partitions or still lists the
  // revoked ones.
  expect([a.send().memberEpoch, a.send({ owned }).memberEpoch]).toEqual([1, 1])
  expect(b.send().assignment).toBeUndefined()
  expect(groupOf(shard)?.state).toBe('Reconciling')
  expect(a.confirm().memberEpoch).toBe(2)
  expect(b.send()).toMatchObject({ memberEpoch: 2, heartbeatIntervalMs: 5_000 })
  expect([b.partitions, groupOf(shard)?.state]).toEqual(['t-2 t-3', 'Stable'])
})

test('a heartbeat without a change appends nothing and visits no other member', () => {
  const shard = newShard()
  const [a] = formGroup(shard, 'a', 'b', 'c')
  const request = { ...consumerHeartbeatDefaults, memberId: 'a', memberEpoch: a.epoch }
  const members = groupOf(shard)?.members ?? new Map()
  const spies = [
    ...(['keys', 'values', 'entries', Symbol.iterator] as const).map(name => {
      return vi.spyOn(members as Map<string, unknown>, name as 'keys')
    }),
    vi.spyOn(ConsumerGroup.prototype, 'subscribedTopics'),
  ]
  const operation = { kind: 'consumerHeartbeat', request, replyTo: { id: 0 } } as const
  const outcome = shard.groups.decide({ ...operation, availableBytes: 0 }, shard.at)
  const calls = spies.map(spy => spy.mock.calls.length)
  vi.restoreAllMocks()
  expect(calls).toEqual([0, 0, 0, 0, 0])
  expect(outcome).toMatchObject({ records: [], changes: [], waitsForAppended: false })
  expect(outcome.answers[0]?.reply).toMatchObject({ error: 'NONE', assignment: undefined })
})

test('a member that missed responses is not fenced, unless it owns other partitions', () => {
  const shard = newShard()
  const [a, b] = formGroup(shard, 'a', 'b')
  const { epoch: memberEpoch, assignment: owned } = a
  b.send({ memberEpoch: -1 })
  expect(a.send().memberEpoch).toBe(memberEpoch + 1)
  shard.context.setTopic('t', 5)
  const retry = a.send({ memberEpoch, owned })
  expect([retry.memberEpoch, a.partitions]).toEqual([memberEpoch + 2, `${all} t-4`])
  expect(a.send({ memberEpoch, owned }).assignment).toEqual(retry.assignment)
  const foreign = [{ topicId: 'x', partitions: [0] }]
  for (const fields of [{ memberEpoch }, { memberEpoch, owned: foreign }, { memberEpoch: 99 }]) {
    expect(a.send(fields).error).toBe('FENCED_MEMBER_EPOCH')
  }
  expect([a.join().error, a.partitions]).toEqual(['NONE', `${all} t-4`])
})

test.each([
  [{ groupId: ' ' }, 'INVALID_REQUEST'],
  [{ memberId: '' }, 'INVALID_REQUEST'],
  [{ instanceId: '' }, 'INVALID_REQUEST'],
  [{ rebalanceTimeoutMs: undefined }, 'INVALID_REQUEST'],
  [{ rebalanceTimeoutMs: -5 }, 'INVALID_REQUEST'],
  [{ owned: undefined }, 'INVALID_REQUEST'],
  [{ owned: [{ topicId: 't', partitions: [0] }] }, 'INVALID_REQUEST'],
  [{ topics: undefined }, 'INVALID_REQUEST'],
  [{ memberEpoch: -2 }, 'INVALID_REQUEST'],
  [{ memberEpoch: -3 }, 'INVALID_REQUEST'],
  [{ assignor: 'sticky' }, 'UNSUPPORTED_ASSIGNOR'],
  [{ memberEpoch: 1 }, 'GROUP_ID_NOT_FOUND'],
])('a join with %o fails with %s and stores nothing', (fields, error) => {
  const shard = newShard()
  const valid = { memberId: 'a', rebalanceTimeoutMs: 1, topics: ['t'], owned: [] }
  const { reply } = shard.consumerHeartbeat({ ...valid, ...fields })
  expect([reply.error, shard.log.endOffset]).toEqual([error, 0])
  expect(reply.message).toMatch(/\w/)
})

test('a response waits for replication, and a failed append changes nothing', () => {
  const shard = newShard()
  const join = { memberId: 'a', rebalanceTimeoutMs: 1, topics: ['t'], owned: [] }
  shard.refusal = 'NOT_ENOUGH_REPLICAS'
  expect(shard.consumerHeartbeat(join).error).toBe('NOT_ENOUGH_REPLICAS')
  expect([groupOf(shard), shard.groups.heldBytes]).toEqual([undefined, 0])
  shard.refusal = undefined
  shard.commitsAtOnce = false
  const [first, retry] = [shard.consumerHeartbeat(join), shard.consumerHeartbeat(join)]
  expect([first.isAnswered, retry.isAnswered]).toEqual([false, false])
  shard.commit()
  expect(retry.reply).toEqual(first.reply)
})

test('a new coordinator fences members that stay silent or do not revoke', () => {
  const old = newShard()
  const [a, b] = formGroup(old, 'a', 'b')
  const c = new TestMember(old, 'c')
  c.join()
  const stuck = [a, b].find(member => member.send().memberEpoch < c.epoch)
  const shard = old.failOver({ compacts: true })
  for (const member of [a, b, c]) member.shard = shard
  shard.advance(29_999)
  expect([stuck?.send().error, c.send().error]).toEqual(['NONE', 'NONE'])
  shard.advance(1)
  expect(stuck?.send().error).toBe('UNKNOWN_MEMBER_ID')
  shard.advance(15_000)
  expect([memberIds(shard), settle(c)]).toEqual([['c'], [all]])
})

test('the new coordinator detects a topic that changed during the failover', () => {
  const old = newShard()
  const [a] = formGroup(old, 'a')
  old.context.setTopic('t', 4, 'recreated')
  a.shard = old.failOver()
  expect(settle(a)).toEqual(['recreated-0 recreated-1 recreated-2 recreated-3'])
  old.context.deleteTopic('t')
  expect(settle(a)).toEqual([''])
})

test('assignments are computed once per interval, but unsubscribing revokes immediately', () => {
  const shard = newShard({ assignmentIntervalMs: { value: 1_000, min: 0, max: 1_000 } })
  const [a, b] = formGroup(shard, 'a', 'b')
  expect([b.partitions, groupOf(shard)?.state]).toEqual(['', 'Assigning'])
  expect(a.send({ topics: [] }).assignment).toEqual([])
  shard.advance(1_000)
  expect(settle(a, b)).toEqual(['', all])
})

test('a static member that is replaced passes on its partitions without a rebalance', () => {
  const shard = newShard()
  const [a] = formGroup(shard, 'a')
  const first = new TestMember(shard, 'first', { instanceId: 'i' })
  const second = new TestMember(shard, 'second', { instanceId: 'i' })
  first.join()
  settle(a, first)
  const { epoch, partitions } = first
  expect(second.join().error).toBe('UNRELEASED_INSTANCE_ID')
  expect(first.send({ memberEpoch: -2 }).memberEpoch).toBe(-2)
  expect(a.send()).toMatchObject({ memberEpoch: epoch, assignment: undefined })
  expect([second.join().memberEpoch, second.partitions]).toEqual([epoch, partitions])
  expect(first.send({ memberEpoch: epoch }).error).toBe('FENCED_INSTANCE_ID')
  second.send({ memberEpoch: -2 })
  shard.advance(44_000)
  a.send()
  shard.advance(1_000)
  expect(settle(a)).toEqual([all])
})

test('members from an earlier run of an embedded cluster do not delay a rebalance', () => {
  const old = newShard()
  old.context.runId = 'first'
  const fields = { runId: 'first' }
  const members = [
    new TestMember(old, 'dynamic', fields),
    new TestMember(old, 'x1', { ...fields, instanceId: 'x' }),
    new TestMember(old, 'y1', { ...fields, instanceId: 'y' }),
  ]
  for (const member of members) member.join()
  settle(...members)
  const shard = old.failOver({ runId: 'second' })
  shard.advance(0)
  expect(memberIds(shard)).toEqual(['x1', 'y1'])
  const successor = new TestMember(shard, 'x2', { runId: 'second', instanceId: 'x' })
  expect([successor.join().error, successor.partitions]).toEqual(['NONE', all])
})

test('a pattern matches the topics that its subscriber may describe, including new ones', () => {
  const shard = newShard()
  shard.context.setTopic('t-secret', 1)
  const mayDescribe = (topic: string) => !topic.includes('secret')
  const a = new TestMember(shard, 'a', { topics: undefined, pattern: 't.*', mayDescribe })
  expect(a.join()).toMatchObject({ assignment: [], heartbeatIntervalMs: 500 })
  a.send()
  resolve(shard)
  expect(settle(a)).toEqual([all])
  expect(shard.takeResolutions()).toEqual([])
  shard.context.setTopic('t2', 1)
  a.send({ mayDescribe })
  resolve(shard)
  expect(settle(a)).toEqual([`${all} t2-0`])
  a.send({ pattern: '' })
  expect([a.partitions, groupOf(shard)?.patterns.size]).toEqual(['', 0])
})

test('members with equal subscriptions share one list of topics in the assignor', () => {
  const shard = newShard()
  shard.context.setTopic('u', 1)
  const subscriptions = { a: [], b: [], c: ['u'] }
  const members = Object.entries(subscriptions).map(([memberId, topics]) => {
    return new TestMember(shard, memberId, { topics, pattern: 't.*' })
  })
  for (const member of members) member.join()
  resolve(shard)
  const uniform = vi.spyOn(assignors, 'uniform')
  onTestFinished(() => uniform.mockRestore())
  settle(...members)
  const [a, b, c] = uniform.mock.lastCall?.[0] ?? []
  expect([a, c].map(each => each?.topics.map(({ name }) => name))).toEqual([['t'], ['t', 'u']])
  expect(b?.topics).toBe(a?.topics)
})

test('the group uses the assignor that most members request', () => {
  const shard = newShard()
  const a = new TestMember(shard, 'a', { assignor: 'range' })
  a.join()
  const describe = () => shard.describeConsumerGroup('g')
  expect(describe()).toMatchObject({ assignor: 'range', state: 'Stable', groupEpoch: 1 })
  a.send({ assignor: 'uniform' })
  expect(describe()).toMatchObject({ assignor: 'uniform', groupEpoch: 2 })
})

test('group configs override the broker’s defaults, within the broker’s limits', () => {
  const shard = newShard()
  const overrides = {
    'consumer.heartbeat.interval.ms': '7000',
    'consumer.session.timeout.ms': '99000',
  }
  shard.context.overrides.set('g', new Map(Object.entries(overrides)))
  expect(new TestMember(shard, 'a').join().heartbeatIntervalMs).toBe(7_000)
  shard.advance(59_999)
  expect(memberIds(shard)).toEqual(['a'])
  shard.advance(1)
  expect(memberIds(shard)).toEqual([])
})

test('limits on size and memory reject new members but not existing ones', () => {
  const shard = newShard({ maxSize: 2 })
  const [a, b] = formGroup(shard, 'a', 'b')
  const c = new TestMember(shard, 'c')
  expect(c.join().error).toBe('GROUP_MAX_SIZE_REACHED')
  shard.context.setTopic('huge', 1_000_000)
  expect(a.send({ topics: ['huge'] }).error).toBe('GROUP_MAX_SIZE_REACHED')
  b.send({ memberEpoch: -1 })
  shard.maxHeldBytes = 0
  expect([c.join().error, a.join().error]).toEqual(['COORDINATOR_NOT_AVAILABLE', 'NONE'])
  a.send({ memberEpoch: -1 })
  expect(shard.groups.heldBytes).toBe(0)
})

test('ListGroups filters by the type and state of consumer groups', () => {
  const shard = newShard()
  formGroup(shard, 'a')
  shard.commitOffset(1, { groupId: 'other' })
  const list = (states: string[], types: string[]) => {
    const request = { states, types }
    return shard.ask<readonly ListedGroup[]>(replyTo => ({ kind: 'listGroups', request, replyTo }))
      .reply
  }
  const listed = { groupId: 'g', protocolType: 'consumer', state: 'Stable', type: 'consumer' }
  expect([list([], ['Consumer']), list(['stable'], [])]).toEqual([[listed], [listed]])
  expect(list([], ['classic']).map(({ groupId }) => groupId)).toEqual(['other'])
})
