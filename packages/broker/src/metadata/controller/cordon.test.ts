import { expect, test } from 'vitest'
import { TestCluster } from '../testing/test-cluster.ts'

/** Three brokers. The first replica of each topic is its leader. */
function started(): TestCluster {
  const c = new TestCluster()
  c.start([1, 2, 3])
  c.createPartition('a', [1, 2, 3])
  c.createPartition('b', [1, 3, 2])
  c.createPartition('alone', [1])
  return c
}

/** Sends heartbeats from all brokers for `forMs`, in which `brokerIds` report a full disk. */
function full(c: TestCluster, brokerIds: readonly number[], forMs: number): void {
  for (let ms = 0; ms <= forMs; ms += 2_000) {
    for (const id of [1, 2, 3]) c.heartbeat(id, { isFull: brokerIds.includes(id) })
    c.nowMs += 2_000
  }
}

const leaders = (c: TestCluster) => ['a', 'b', 'alone'].map(name => c.partition(name).leader)

test('leadership moves from a broker with a full disk to other ISR members after a delay', () => {
  const c = started()
  full(c, [1], 4_000)
  expect(leaders(c)).toEqual([1, 1, 1])
  full(c, [1], 2_000)
  expect(leaders(c)).toEqual([2, 3, 1])
  expect(c.partition('a')).toMatchObject({ isr: [2, 3], leaderEpoch: 1 })
})

test('a full broker is removed from the ISR unless the ISR would fall below its minimum', () => {
  const c = started()
  c.createPartition('needy', [1, 2, 3], [['min.insync.replicas', '3']])
  full(c, [2], 10_000)
  expect(c.partition('a')).toMatchObject({ leader: 1, isr: [1, 3], leaderEpoch: 0 })
  expect(c.partition('needy').isr).toEqual([1, 2, 3])
})

test('a full broker that rejoins the ISR is removed again only after it has had free space', () => {
  const c = started()
  full(c, [2], 10_000)
  c.proposeIsr('a', [1, 2, 3])
  full(c, [2], 10_000)
  expect(c.partition('a').isr).toEqual([1, 2, 3])
  full(c, [], 0)
  full(c, [2], 10_000)
  expect(c.partition('a').isr).toEqual([1, 3])
})

test('leadership does not move to another broker with a full disk', () => {
  const c = started()
  full(c, [1, 2], 20_000)
  expect(leaders(c)).toEqual([3, 3, 1])
  const all = started()
  full(all, [1, 2, 3], 20_000)
  expect(leaders(all)).toEqual([1, 1, 1])
})

test('leadership moves back only once the broker has free disk space again', () => {
  const c = started()
  full(c, [1], 12_000)
  expect(c.commit(c.controller.balanceLeaders(10))).toBe(0)
  full(c, [], 0)
  for (const topic of ['a', 'b']) c.proposeIsr(topic, [1, 2, 3])
  expect(c.commit(c.controller.balanceLeaders(10))).toBe(2)
  expect(leaders(c)).toEqual([1, 1, 1])
})

test('new partitions avoid full brokers, unless there are too few other brokers', () => {
  const placed = (brokerIds: readonly number[], replicationFactor: number) => {
    const c = started()
    full(c, brokerIds, 0)
    c.createTopic('new', { partitionCount: 12, replicationFactor })
    const partitions = c.image.topics.byName('new')?.partitions ?? []
    return [...new Set(partitions.flatMap(({ replicas }) => replicas))].sort()
  }
  expect(placed([1], 2)).toEqual([2, 3])
  expect(placed([1], 3)).toEqual([1, 2, 3])
  expect(placed([1, 2, 3], 1)).toEqual([1, 2, 3])
})
