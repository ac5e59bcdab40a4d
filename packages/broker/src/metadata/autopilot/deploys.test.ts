import { describe, expect, test, vi } from 'vitest'
import { PilotedCluster, windowConfig } from '../testing/piloted-cluster.ts'
import { keptCopyNotices } from './kept-copies.ts'
import { standbyResource } from './standby-marks.ts'
import { AutopilotReadiness, autopilotStatus } from './status.ts'

const windowMs = 30_000
const range = (first: number, count: number) => Array.from({ length: count }, (_, i) => first + i)
const copying = expect.stringContaining('so that the older instances may stop')

/** Brokers from 1 to `count` at rest, with the topics `orders`, `single` and `placed`. */
function clusterOf(count: number, configs: Record<string, string | number | undefined> = {}) {
  const cluster = new PilotedCluster({
    [windowConfig]: windowMs,
    'klamm.autopilot.expected.brokers': count,
    ...configs,
  })
  cluster.up(range(1, count))
  cluster.run(2_000)
  cluster.create('orders', { partitionCount: 2 })
  cluster.create('single', { replicationFactor: 1 })
  cluster.createPartition('placed', [1])
  cluster.run(1_000)
  return cluster
}

const reasonsOf = (cluster: PilotedCluster, ids: readonly number[]) =>
  ids.map(id => cluster.running.get(id)?.readiness.reason)

const countsOf = (cluster: PilotedCluster) =>
  ['orders', 'single', 'placed'].map(name => cluster.replicasOf(name)[0]?.length)

function stop(cluster: PilotedCluster, ids: readonly number[]): string[] {
  for (const id of ids) cluster.set(id, { intent: 'stop' })
  cluster.run(4_000)
  return ids.map(id => cluster.controller.handOver(id))
}

describe.each([
  [1, 1],
  [3, 3],
  [5, 5],
  [3, 5],
  [5, 3],
])('%i brokers are replaced by %i', (oldCount, newCount) => {
  test.each([
    ['together', 'together'],
    ['together', 'one by one'],
    ['one by one', 'together'],
    ['one by one', 'one by one'],
  ])('that start %s, and stop %s, with no copying after readiness', (starts, stops) => {
    const cluster = clusterOf(oldCount)
    const groups = (ids: number[], how: string) =>
      how === 'together' ? [ids] : ids.map(id => [id])
    const fresh = range(oldCount + 1, newCount)
    for (const ids of groups(fresh, starts)) {
      cluster.isReplicating = false
      cluster.up(ids)
      cluster.run(12_000)
      expect(reasonsOf(cluster, ids)).not.toContain(undefined)
      cluster.isReplicating = true
      cluster.run(3_000)
      expect(reasonsOf(cluster, ids)).toEqual(ids.map(() => undefined))
    }
    cluster.isReplicating = false
    for (const ids of groups(range(1, oldCount), stops)) {
      expect(stop(cluster, ids)).not.toContain('last')
      cluster.down(ids, 'shutDown')
      cluster.run(1_000)
    }
    expect([cluster.hasQuorum, cluster.image.topics.hasLeaderless]).toEqual([true, false])
    expect(cluster.partition('orders').isr.length).toBeGreaterThanOrEqual(Math.min(3, newCount))
  })
})

test('if the old brokers stay, the standby replicas go when the window after the copy has ended', () => {
  const cluster = clusterOf(3)
  const before = ['orders', 'single', 'placed'].map(name => cluster.replicasOf(name))
  cluster.isReplicating = false
  cluster.up(range(4, 6))
  cluster.run(2 * windowMs)
  expect(reasonsOf(cluster, [1, 4, 9])).toEqual([undefined, copying, copying])
  cluster.isReplicating = true
  cluster.run(windowMs - 2_000)
  expect(cluster.replicasOf('orders')[0]).toEqual([1, 2, 3, 7, 8, 9])
  cluster.create('later')
  cluster.run(5_000)
  expect(['orders', 'single', 'placed'].map(name => cluster.replicasOf(name))).toEqual(before)
  expect(cluster.image.configs.of('broker', standbyResource).size).toBe(0)
})

test('by default the new brokers keep their copies, however long the old ones stay', () => {
  const cluster = clusterOf(3, { [windowConfig]: undefined })
  cluster.up([4, 5, 6])
  cluster.run(20_000)
  cluster.create('later')
  cluster.nowMs += 365 * 86_400_000
  cluster.run(20_000)
  expect(cluster.plan().wakeMs).toBeUndefined()
  for (const name of ['orders', 'later'])
    expect(cluster.partition(name).isr.toSorted()).toEqual([1, 2, 3, 4, 5, 6])
})

test('two hours after its copy, a broker that restarts does not wait for another to catch up', () => {
  const cluster = clusterOf(3, { [windowConfig]: undefined })
  cluster.up([4, 5, 6])
  cluster.run(20_000)
  const { wakeMs = 0 } = cluster.plan()
  expect((wakeMs - cluster.nowMs) / 3_600_000).toBeCloseTo(2, 1)
  cluster.nowMs = wakeMs
  cluster.run(1_000)
  cluster.failOver()
  cluster.isReplicating = false
  cluster.down([5, 6])
  cluster.up([5, 6], { hasCrashed: true })
  cluster.run(5_000)
  expect(cluster.roles?.copying).toEqual([5, 6])
  expect(reasonsOf(cluster, [5, 6])).toEqual([undefined, undefined])
  cluster.up([7])
  cluster.run(5_000)
  expect(reasonsOf(cluster, [7])).toEqual([copying])
})

test('health names the copies that have stayed for two hours, until its advice is followed', () => {
  const cluster = clusterOf(3, { [windowConfig]: undefined })
  const told = (id: number) => keptCopyNotices(cluster.image, id).map(({ message }) => message)
  cluster.up([4])
  cluster.run(20_000)
  expect(told(4)).toEqual([])
  cluster.nowMs = cluster.plan().wakeMs ?? 0
  cluster.run(1_000)
  expect(told(1)).toEqual([])
  expect(told(4)).toEqual([expect.stringMatching(/of 4 partitions.*deploy\.window\.ms=MS/)])
  const { topics, configs } = cluster.image
  const reads = [
    vi.spyOn(topics, 'values'),
    vi.spyOn(configs.of('broker', standbyResource), 'values'),
  ]
  told(4)
  expect(reads.map(({ mock }) => mock.calls.length)).toEqual([0, 0])
  cluster.alter('broker', '', { [windowConfig]: '3600000' })
  cluster.run(20_000)
  expect([told(4), countsOf(cluster)]).toEqual([[], [3, 1, 1]])
})

test('a broker is not ready before its metadata shows that it serves', () => {
  const readiness = new AutopilotReadiness(4, { brokerEpoch: 0 })
  readiness.publish({ after: clusterOf(3).image })
  expect(readiness.reason).toBeDefined()
})

test('a ready broker keeps its replicas until the newer ones have theirs', () => {
  const cluster = clusterOf(3)
  cluster.up([4])
  cluster.run(2_000)
  cluster.isReplicating = false
  cluster.up([5, 6, 7])
  cluster.run(2 * windowMs)
  expect(cluster.partition('single').isr).toContain(4)
  cluster.isReplicating = true
  cluster.run(2_000)
  expect(cluster.image.topics.holders.has(4)).toBe(false)
})

test('a crash of the old brokers does not cost the new ones their replicas', () => {
  const cluster = clusterOf(6)
  cluster.up([7, 8, 9])
  cluster.run(2_000)
  cluster.down([4, 5, 6])
  cluster.run(1_000)
  cluster.up([4, 5, 6], { hasCrashed: true })
  cluster.failOver()
  cluster.run(5_000)
  expect(cluster.replicasOf('orders')[0]).toEqual([1, 2, 3, 7, 8, 9])
})

test('a new broker that crashes keeps its replicas, and the old ones wait for it', () => {
  const cluster = clusterOf(3)
  cluster.up([4])
  cluster.run(2_000)
  cluster.down([4])
  expect(stop(cluster, [1, 2, 3])).toEqual(['waiting', 'waiting', 'waiting'])
  expect(cluster.replicasOf('orders')[0]).toContain(4)
  cluster.up([4], { hasCrashed: true })
  expect(stop(cluster, [1, 2, 3])).toEqual(['done', 'done', 'done'])
})

test('brokers that return in a rollback are new again, but not one that has kept its place', () => {
  const cluster = clusterOf(3)
  stop(cluster, [3])
  cluster.down([3], 'shutDown')
  cluster.up([3])
  cluster.run(2_000)
  expect(cluster.roles?.arrivals?.recent).toEqual([])
  cluster.up([4, 5, 6])
  cluster.run(2_000)
  expect(stop(cluster, [1, 2, 3])).toEqual(['done', 'done', 'done'])
  cluster.down([1, 2, 3], 'shutDown')
  cluster.run(1_000)
  cluster.isReplicating = false
  cluster.up([1, 2, 3])
  cluster.run(2_000)
  expect(reasonsOf(cluster, [1, 2, 3])).toEqual([copying, copying, copying])
})

test('new partitions and reassignments do not count the standby replicas', () => {
  const cluster = clusterOf(3)
  cluster.up([4, 5, 6])
  cluster.run(2_000)
  const topics = [{ name: 'single', partitionCount: 2, assignments: undefined }]
  cluster.commit(
    cluster.controller.createPartitions({ topics, validateOnly: false }, cluster.random),
  )
  expect(cluster.replicasOf('single')[1]).toHaveLength(1)
  const request = [{ topicName: 'placed', partitionIndex: 0, replicas: [1, 6] }]
  cluster.commit(cluster.controller.alterPartitionReassignments(request))
  cluster.run(2 * windowMs)
  expect(countsOf(cluster)).toEqual([3, 1, 2])
})

test('a standby replica that falls silent does not stop the writes of a single replica', () => {
  const cluster = clusterOf(3)
  cluster.up([4])
  cluster.run(2_000)
  cluster.down([4], 'vanish')
  cluster.run(3_500)
  expect(countsOf(cluster)).toEqual([4, 1, 1])
})

test('a new broker with a full disk is not ready, and says why', () => {
  const cluster = clusterOf(3)
  cluster.up([4])
  cluster.set(4, { isFull: true })
  cluster.run(2_000)
  expect(reasonsOf(cluster, [4])).toEqual([expect.stringContaining('disk of broker 4 is full')])
})

describe('a stopping broker with the last copy', () => {
  test('waits until a staying broker has it', () => {
    const cluster = clusterOf(3)
    cluster.isReplicating = false
    expect(stop(cluster, [1])).toEqual(['moving'])
    cluster.isReplicating = true
    expect(stop(cluster, [1])).toEqual(['done'])
    cluster.down([1], 'shutDown')
    expect(cluster.image.topics.hasLeaderless).toBe(false)
    cluster.up([1])
    cluster.run(3_000)
    expect(countsOf(cluster)).toEqual([3, 1, 1])
  })

  test('is told so if no broker has room', () => {
    const cluster = clusterOf(3)
    for (const id of [2, 3]) cluster.set(id, { isFull: true })
    expect(stop(cluster, [1])).toEqual(['last'])
  })

  test('is told so if the partition is offline, because the broker is still fenced', () => {
    const cluster = clusterOf(3)
    cluster.down([1])
    const brokerEpoch = cluster.brokerEpoch(1)
    const fenced = { brokerId: 1, brokerEpoch, currentMetadataOffset: -1, wantFence: true }
    const heartbeat = { ...fenced, wantShutDown: false, intent: 'stop' } as const
    cluster.commit(cluster.controller.heartbeat(heartbeat, cluster.nowMs))
    cluster.run(500)
    expect(cluster.partition('placed').leader).toBe(-1)
    expect(cluster.controller.handOver(1)).toBe('last')
  })

  test('may go at once if all brokers stop, also under a new controller', () => {
    const cluster = clusterOf(5)
    expect(stop(cluster, range(1, 5))).toEqual(Array(5).fill('done'))
    cluster.down([4, 5], 'shutDown')
    cluster.failOver()
    cluster.run(500)
    expect(cluster.controller.handOver(1)).toBe('done')
  })
})

describe('with three expected brokers', () => {
  const configs = { 'klamm.autopilot.replace.after.ms': 2_000 }
  const problemsOf = ({ image }: PilotedCluster) =>
    autopilotStatus(image, [])?.blocked.map(({ action }) => action)

  function threeBrokers() {
    const cluster = clusterOf(3, configs)
    cluster.commit(cluster.controller.deleteTopics([{ name: 'single', topicId: undefined }]))
    return cluster
  }

  test('one that is forgotten is reported until another has come', () => {
    const cluster = threeBrokers()
    cluster.down([3])
    cluster.run(5_000)
    cluster.failOver()
    cluster.run(1_000)
    expect(problemsOf(cluster)).toEqual(['only 2 of 3 expected instances store data'])
    cluster.up([4])
    cluster.run(1_000)
    expect(problemsOf(cluster)).toEqual([])
  })

  test('one that has left is not reported, but a second that vanishes is', () => {
    const cluster = threeBrokers()
    cluster.set(3, { intent: 'leave' })
    cluster.run(4_000)
    cluster.down([3], 'shutDown')
    cluster.run(5_000)
    expect(problemsOf(cluster)).toEqual([])
    cluster.down([2])
    cluster.run(5_000)
    expect(problemsOf(cluster)).toEqual(['only 1 of 2 expected instances store data'])
  })
})
