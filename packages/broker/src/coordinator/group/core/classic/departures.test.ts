import { expect, test } from 'vitest'
import { joinAll, rejoinAll, stableGroup, syncAll } from '../../../testing/form-group.ts'
import { TestShard } from '../../../testing/test-shard.ts'

function summary(shard: TestShard): string {
  const group = shard.groups.groups.get('g')
  return `${group?.state} ${[...(group?.members.keys() ?? [])]}`.trim()
}

function groupOf(...memberIds: string[]): TestShard {
  const shard = new TestShard()
  stableGroup(shard, memberIds)
  return shard
}

/** Member `a` joins over a socket, `b` from within the first run of an embedded cluster. */
function embedded(groupInstanceId?: string): TestShard {
  const shard = new TestShard({ runId: 'first' })
  shard.join({ groupInstanceId, runId: 'first' }, 'b')
  joinAll(shard, ['a'])
  syncAll(shard)
  return shard
}

test('after a leave and a fail-over the remaining members rebalance without waiting', () => {
  const shard = groupOf('a', 'b')
  shard.leave([{ memberId: 'b' }])
  const next = shard.failOver()
  expect(next.heartbeat({ memberId: 'a' })).toBe('REBALANCE_IN_PROGRESS')
  expect(next.heartbeat({ memberId: 'b' })).toBe('UNKNOWN_MEMBER_ID')
  rejoinAll(next)
  expect(summary(next)).toBe('stable a')
  expect(summary(next.failOver())).toBe('stable a')
})

test('a leave and its retry get responses only when the departure is committed', () => {
  const shard = groupOf('a', 'b')
  shard.commitsAtOnce = false
  const leaves = [shard.leave([{ memberId: 'b' }]), shard.leave([{ memberId: 'b' }])]
  expect(leaves.map(({ isAnswered }) => isAnswered)).toEqual([false, false])
  shard.commit()
  expect(leaves.map(({ reply }) => reply.members[0]?.error)).toEqual(['NONE', 'UNKNOWN_MEMBER_ID'])
})

test('a departure is stored as a session timeout of zero, which any coordinator expires', () => {
  const shard = groupOf('a', 'b')
  shard.leave([{ memberId: 'b' }])
  const stored = shard.groups.table.logged.get('g')?.members
  expect(stored?.map(({ sessionTimeoutMs }) => sessionTimeoutMs)).toEqual([10_000, 0])
})

test('leaves during a rebalance survive several fail-overs', () => {
  const shard = groupOf('a', 'b', 'c')
  shard.join({}, 'd')
  shard.leave([{ memberId: 'b' }])
  const next = shard.failOver()
  next.leave([{ memberId: 'c' }])
  expect(summary(next.failOver())).toBe('preparingRebalance a')
})

test('a member whose session has expired is not restored', () => {
  const shard = groupOf('a', 'b')
  shard.advance(9_000)
  shard.heartbeat({ memberId: 'a' })
  shard.advance(1_000)
  expect(summary(shard.failOver())).toBe('preparingRebalance a')
})

test('a static member is restored after its restart, but not after an administrator removed it', () => {
  const shard = new TestShard()
  shard.join({ groupInstanceId: 'i' }, 'b')
  stableGroup(shard, ['a'])
  shard.join({}, 'c')
  shard.join({ groupInstanceId: 'i' }, 'b2')
  expect(summary(shard.failOver())).toBe('stable b,a')
  shard.leave([{ groupInstanceId: 'i' }])
  expect(summary(shard.failOver())).toBe('preparingRebalance a')
})

test('the group becomes empty when its last stored member has left during a rebalance', () => {
  const shard = groupOf('a')
  shard.join({}, 'b')
  shard.leave([{ memberId: 'a' }])
  const next = shard.failOver()
  next.advance(0)
  expect(summary(next)).toBe('empty')
  expect(next.groups.table.logged.get('g')?.members).toEqual([])
})

test('in-process members survive a fail-over only within one run of the cluster', () => {
  expect(summary(embedded().failOver({ runId: 'first' }))).toBe('stable b,a')
  expect(summary(embedded().failOver({ runId: 'second' }))).toBe('preparingRebalance a')
})

test('a static in-process member gets its partitions back in the next run without a rebalance', () => {
  const next = embedded('i').failOver({ runId: 'second' })
  expect(next.join({ groupInstanceId: 'i', runId: 'second' }, 'b2').reply.generationId).toBe(1)
  next.join({}, 'c')
  expect(summary(next)).toBe('preparingRebalance b2,a,c')
})

test('a rebalance does not wait for a static in-process member of an earlier run', () => {
  const next = embedded('i').failOver({ runId: 'second' })
  const joined = next.join({ groupInstanceId: 'other', runId: 'second' }, 'c')
  next.join({ memberId: 'a' })
  expect(joined.isAnswered).toBe(true)
  expect(summary(next)).toBe('completingRebalance a,c')
})
