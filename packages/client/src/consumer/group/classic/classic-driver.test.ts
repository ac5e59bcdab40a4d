// Tests a classic group member against the fake cluster: the changes that it reacts to, and the
// errors that are fatal to it.

import {
  DescribeGroups,
  encodeAssignment,
  encodeSubscription,
  errorCodes,
  Heartbeat,
  JoinGroup,
  type JoinGroupRequest,
  LeaveGroup,
  SyncGroup,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { ConsumerBench } from '../../testing/consumer-bench.ts'
import type { Assignor, AssignorInput } from '../assignors/assignor.ts'
import { range } from '../assignors/range.ts'
import type { PatientAssignor } from './leader.ts'

test('the group leader triggers a rebalance when a topic gains partitions', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({}, { metadataMaxAgeMs: 1_000 })
  await cluster.settle(consumer.joined())
  expect(consumer.assignment()).toHaveLength(1)
  cluster.addPartitions('t', 3)
  await cluster.until(() => consumer.assignment().length === 3)
})

test('new partitions discovered during a rebalance do not cause a second one', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  const consumer = bench.consumer()
  await cluster.settle(consumer.joined())
  cluster.addPartitions('t', 4)
  const { generationId } = group
  group.rebalance()
  await cluster.run(20_000)
  expect(consumer.assignment()).toHaveLength(4)
  expect(group.generationId).toBe(generationId + 1)
})

test('partitions added while a slow assignor is running are assigned afterwards', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  let isGrown = false
  const slow: PatientAssignor = {
    ...range,
    name: 'slow',
    async assign(input) {
      if (!isGrown) cluster.addPartitions('t', 3)
      isGrown = true
      await cluster.env.clock.sleep(5_000)
      return range.assign(input)
    },
  }
  const consumer = bench.consumer({ assignors: [slow as Assignor] }, { metadataMaxAgeMs: 1_000 })
  await cluster.settle(consumer.joined())
  await cluster.until(() => consumer.assignment().length === 3)
})

test('a static leader that rejoins with skipAssignment still detects new partitions', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  // The coordinator's response to a known static member: the assignment is unchanged (KIP-814).
  cluster.once(JoinGroup, ({ protocols }) => {
    const [{ name = '', metadata = new Uint8Array(0) } = {}] = protocols
    const members = [{ memberId: 'i-1', groupInstanceId: 'i', metadata }]
    const me = { memberId: 'i-1', leader: 'i-1', members }
    const protocol = { protocolType: 'consumer', protocolName: name }
    return {
      throttleTimeMs: 0,
      errorCode: 0,
      generationId: 5,
      skipAssignment: true,
      ...me,
      ...protocol,
    }
  })
  const standing = encodeAssignment({
    assignedPartitions: [{ topic: 't', partitions: [0] }],
    userData: null,
  })
  cluster.once(SyncGroup, {
    throttleTimeMs: 0,
    errorCode: 0,
    protocolType: 'consumer',
    protocolName: null,
    assignment: standing,
  })
  cluster.on(Heartbeat, () => ({ throttleTimeMs: 0, errorCode: 0 }))
  const consumer = bench.consumer({ groupInstanceId: 'i' }, { metadataMaxAgeMs: 1_000 })
  await cluster.settle(consumer.joined())
  await cluster.run(5_000)
  expect(cluster.requests(JoinGroup)).toHaveLength(1)
  cluster.addPartitions('t', 2)
  await cluster.until(() => cluster.requests(JoinGroup).length === 2)
})

/** A JoinGroup response for the group leader, with a second member that claims t-0 and t-1. */
function leading(memberId: string, { protocols }: JoinGroupRequest, skipAssignment: boolean) {
  const [{ name = '', metadata = new Uint8Array(0) } = {}] = protocols
  const other = encodeSubscription({
    topics: ['t'],
    userData: null,
    ownedPartitions: [{ topic: 't', partitions: [0, 1] }],
    generationId: 4,
    rackId: null,
  })
  const members = [
    { memberId, groupInstanceId: 'i', metadata },
    { memberId: 'other', groupInstanceId: 'o', metadata: other },
  ]
  const protocol = { protocolType: 'consumer', protocolName: name }
  const place = { memberId, leader: memberId, members, generationId: 5 }
  return { throttleTimeMs: 0, errorCode: 0, skipAssignment, ...place, ...protocol }
}

test.each([
  ['computed the assignment', false, [0], true],
  ['rejoins with an incomplete assignment', true, [0], true],
  ['rejoins with a complete assignment', true, [0, 1], false],
  ['rejoins and cannot read the assignment', true, undefined, true],
])('a leader that %s starts the second cooperative round only if needed', async (...row) => {
  const [, isBack, assigned, joinsAgain] = row
  await using bench = new ConsumerBench({ topics: { t: 2 } })
  const { cluster } = bench
  const assignment = (partitions: readonly number[]) =>
    encodeAssignment({ assignedPartitions: [{ topic: 't', partitions }], userData: null })
  const none = { throttleTimeMs: 0, errorCode: 0 }
  cluster.once(JoinGroup, request => leading('i-1', request, isBack))
  const protocol = { protocolType: 'consumer', protocolName: null }
  cluster.once(SyncGroup, { ...none, ...protocol, assignment: assignment([]) })
  cluster.on(Heartbeat, () => none)
  cluster.on(DescribeGroups, ({ groups: [groupId = ''] }) => {
    const client = { clientId: 'c', clientHost: 'h', memberMetadata: new Uint8Array() }
    const member = { memberId: 'other', groupInstanceId: 'o', ...client }
    const members = [{ ...member, memberAssignment: assignment(assigned ?? []) }]
    const state = { groupState: 'Stable', protocolType: 'consumer', protocolData: '' }
    const errorCode = assigned === undefined ? errorCodes.NOT_COORDINATOR : 0
    const group = { errorCode, errorMessage: null, groupId, ...state, members }
    return { throttleTimeMs: 0, groups: [{ ...group, authorizedOperations: 0 }] }
  })
  const consumer = bench.consumer({ groupInstanceId: 'i', rebalanceTimeoutMs: 20_000 })
  await cluster.settle(consumer.joined())
  await cluster.run(19_000)
  expect(cluster.requests(JoinGroup)).toHaveLength(1)
  await cluster.run(5_000)
  expect(cluster.requests(JoinGroup).length > 1).toBe(joinsAgain)
})

test('an assignor receives the racks of members and replicas (KIP-881)', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 }, racks: ['a', 'b', 'c'] })
  const { cluster } = bench
  const inputs: AssignorInput[] = []
  const assignor: Assignor = {
    ...range,
    assign(input) {
      inputs.push(input)
      return range.assign(input)
    },
  }
  const consumer = bench.consumer({ assignors: [assignor], rackId: 'b' })
  await cluster.settle(consumer.joined())
  expect(inputs[0]?.members).toMatchObject([{ rackId: 'b' }])
  expect(inputs[0]?.partitionRacks).toEqual(new Map([['t', [['a', 'b', 'c']]]]))
})

test('topics that match a pattern are subscribed to when they are created', async () => {
  await using bench = new ConsumerBench({ topics: { 'orders-a': 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({ topics: [/^orders-/] }, { metadataMaxAgeMs: 1_000 })
  await cluster.settle(consumer.joined())
  cluster.createTopic('orders-b', 1)
  cluster.createTopic('users', 1)
  await cluster.until(() => consumer.assignment().length === 2)
  expect(consumer.assignment().map(({ topic }) => topic)).toEqual(['orders-a', 'orders-b'])
})

test('two cooperative members split the partitions evenly and never share one', async () => {
  await using bench = new ConsumerBench({ topics: { t: 4 } })
  const { cluster } = bench
  const [a, b] = [bench.consumer(), bench.consumer()]
  await cluster.settle(a.joined())
  expect(a.assignment()).toHaveLength(4)
  void b.joined()
  await cluster.until(() => {
    const all = [...a.assignment(), ...b.assignment()].map(({ partition }) => partition)
    expect(new Set(all).size).toBe(all.length)
    return a.assignment().length === 2 && b.assignment().length === 2
  })
})

test('fencing is fatal to a static member, and closing one sends no LeaveGroup', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({ groupInstanceId: 'i' })
  const running = consumer.run({ eachMessage: () => {} })
  await cluster.settle(consumer.joined())
  const errorCode = errorCodes.FENCED_INSTANCE_ID
  cluster.once(Heartbeat, { throttleTimeMs: 0, errorCode })
  expect(await cluster.rejection(running)).toMatchObject({
    code: 'FENCED_INSTANCE_ID',
    fatal: true,
  })
  expect(consumer.health().state).toBe('failed')
  const other = bench.consumer({ groupId: 'h', groupInstanceId: 'j' })
  void other.joined().catch(() => {})
  await cluster.run(1_000)
  await cluster.settle(other.close())
  expect(cluster.requests(LeaveGroup)).toHaveLength(0)
})

test('a coordinator that cannot be reached stalls heartbeats, then delivery, and both resume', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster } = bench
  const consumer = bench.consumer({ sessionTimeoutMs: 20_000 })
  const stalls: number[] = []
  consumer.on('heartbeat.stalled', ({ lateMs }) => stalls.push(lateMs))
  const seen: unknown[] = []
  void consumer.run({
    eachMessage: ({ value }) => {
      seen.push(value)
    },
  })
  await cluster.settle(consumer.joined())
  let isSilent = true
  cluster.on(Heartbeat, () => (isSilent ? 'close' : { throttleTimeMs: 0, errorCode: 0 }))
  await cluster.until(() => consumer.health().state === 'suspended')
  expect(stalls).toHaveLength(1)
  bench.produce(0, ['a'])
  await cluster.run(5_000)
  expect(seen).toEqual([])
  isSilent = false
  await cluster.until(() => seen.length === 1)
  expect(consumer.health()).toMatchObject({ state: 'running', lag: 0 })
})

test('the join event names the leader and assignor, and rebalancing precedes a rejoin', async () => {
  await using bench = new ConsumerBench({ topics: { t: 1 } })
  const { cluster, group } = bench
  const consumer = bench.consumer()
  const events: unknown[] = []
  consumer.on('join', ({ leaderId, protocolName, unsubscribed }) => {
    events.push({ leaderId, protocolName, unsubscribed })
  })
  consumer.on('rebalancing', ({ memberId }) => events.push(memberId))
  await cluster.settle(consumer.joined())
  group.rebalance()
  await cluster.until(() => events.length === 3)
  const joined = { leaderId: 'member-1', protocolName: 'cooperative-sticky', unsubscribed: [] }
  expect(events).toEqual([joined, 'member-1', joined])
})

test("a custom assignor may be asynchronous, and receives the members' user data", async () => {
  await using bench = new ConsumerBench({ topics: { t: 2 } })
  const { cluster } = bench
  const reported: string[] = []
  const assignor: PatientAssignor = {
    name: 'patient',
    isCooperative: false,
    userData: (_owned, _generationId, topics) => new TextEncoder().encode(topics.join()),
    assign: async ({ members }) => {
      await cluster.env.clock.sleep(5_000)
      for (const { userData } of members) reported.push(new TextDecoder().decode(userData))
      return new Map(members.map(({ memberId }) => [memberId, new Map([['t', [1]]])]))
    },
  }
  const consumer = bench.consumer({ assignors: [assignor] })
  await cluster.settle(consumer.joined())
  expect(reported).toEqual(['t'])
  expect(consumer.assignment()).toEqual([{ topic: 't', partition: 1 }])
})
