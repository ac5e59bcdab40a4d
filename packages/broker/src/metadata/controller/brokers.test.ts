import { expect, test } from 'vitest'
import { TestCluster, testId } from '../testing/test-cluster.ts'
import type { RegisterBrokerRequest } from './types.ts'

function request(c: TestCluster, given: Partial<RegisterBrokerRequest>): RegisterBrokerRequest {
  return {
    brokerId: 1,
    clusterId: c.options.clusterId,
    incarnationId: testId(99),
    endpoints: [],
    features: [],
    zone: undefined,
    logDirs: ['d'],
    previousBrokerEpoch: -1,
    ...given,
  }
}

function register(c: TestCluster, given: Partial<RegisterBrokerRequest> = {}) {
  return c.commit(c.controller.registerBroker(request(c, given), c.nextOffset, c.nowMs))
}

test('the epoch of a broker is the offset of its registration', () => {
  const c = new TestCluster()
  expect(register(c).brokerEpoch).toBe(0)
  expect(register(c, { brokerId: 2, incarnationId: testId(2), logDirs: ['e'] }).brokerEpoch).toBe(1)
  expect(c.image.cluster.broker(1)).toMatchObject({ epoch: 0, fenced: true })
})

test('the same process can update its registration, and keeps its epoch and state', () => {
  const c = new TestCluster()
  register(c)
  c.heartbeat(1)
  c.createPartition('t', [1])
  const before = c.partition('t')
  expect(register(c, { zone: 'a' })).toMatchObject({ error: 'NONE', brokerEpoch: 0 })
  expect(c.image.cluster.broker(1)).toMatchObject({ epoch: 0, fenced: false, zone: 'a' })
  expect(c.partition('t')).toBe(before)
})

test('rejects a registration by another process with the id of a live broker', () => {
  const c = new TestCluster()
  register(c)
  c.heartbeat(1)
  const other = { incarnationId: testId(2), logDirs: ['other'] }
  expect(register(c, other)).toMatchObject({
    error: 'DUPLICATE_BROKER_REGISTRATION',
    brokerEpoch: -1,
  })
  c.nowMs += c.options.sessionTimeoutMs
  expect(register(c, other).error).toBe('NONE')
})

test('rejects a registration with the wrong cluster id or another broker’s log directory', () => {
  const c = new TestCluster()
  expect(register(c, { clusterId: 'other' }).error).toBe('INCONSISTENT_CLUSTER_ID')
  expect(register(c, { brokerId: -1 }).error).toBe('INVALID_REQUEST')
  expect(register(c, { logDirs: ['d', 'd'] }).error).toBe('INVALID_REGISTRATION')
  expect(register(c).error).toBe('NONE')
  expect(register(c, { brokerId: 2 }).error).toBe('INVALID_REGISTRATION')
})

test('rejects a broker that does not support a finalized feature level', () => {
  const c = new TestCluster()
  const level = { kind: 'featureLevel', name: 'group.version', level: 1 } as const
  c.commit({ records: [level], reply: undefined })
  const knows = (minLevel: number, maxLevel: number) => ({
    features: [{ name: 'group.version', minLevel, maxLevel }],
  })
  expect(register(c).error).toBe('UNSUPPORTED_VERSION')
  expect(register(c, knows(0, 0)).error).toBe('UNSUPPORTED_VERSION')
  expect(register(c, knows(2, 3)).error).toBe('UNSUPPORTED_VERSION')
  expect(register(c, knows(0, 2)).error).toBe('NONE')
})

test('an unregistered broker is removed from the cluster, and from every ISR and ELR', () => {
  const c = new TestCluster()
  c.start([1, 2])
  c.createPartition('t', [1, 2], [['min.insync.replicas', '2']])
  c.createPartition('u', [1, 2])
  c.proposeIsr('u', [1])
  // Broker 1 is the only in-sync replica of `u`.
  expect(c.commit(c.controller.unregisterBroker(1)).error).toBe('INVALID_REQUEST')
  expect(c.partition('u')).toMatchObject({ leader: 1, isr: [1] })
  c.kill([1])
  expect(c.commit(c.controller.unregisterBroker(1)).error).toBe('NONE')
  expect(c.image.cluster.broker(1)).toBe(undefined)
  expect(c.partition('t')).toMatchObject({ leader: 2, isr: [2], elr: [] })
  // A broker that returns with the same id may have no data, so it must not be eligible.
  expect(c.partition('u')).toMatchObject({ leader: -1, isr: [], elr: [], lastKnownElr: [] })
  expect(c.commit(c.controller.unregisterBroker(1)).error).toBe('BROKER_ID_NOT_REGISTERED')
})

test('a heartbeat of a former incarnation changes nothing', () => {
  const c = new TestCluster()
  c.start([1])
  const stale = {
    brokerId: 1,
    brokerEpoch: c.brokerEpoch(1) - 1,
    currentMetadataOffset: 0,
    wantFence: true,
    wantShutDown: false,
  }
  for (const wrong of [stale, { ...stale, brokerId: 7 }]) {
    const outcome = c.controller.heartbeat(wrong, c.nowMs)
    expect(outcome.records).toEqual([])
    expect(outcome.reply).toMatchObject({ error: 'STALE_BROKER_EPOCH', isFenced: true })
  }
})

test('a broker that stops sending heartbeats is fenced only when its session expires', () => {
  const c = new TestCluster()
  c.start([1, 2])
  expect(c.wait(c.options.sessionTimeoutMs - 1, [2])).toEqual([])
  expect(c.wait(2, [2])).toEqual([1])
  expect(c.image.cluster.isUnfenced(1)).toBe(false)
  expect(c.image.cluster.isUnfenced(2)).toBe(true)
})

test('nextDeadlineMs() schedules session checks only while there are live brokers', () => {
  const c = new TestCluster({ sessionTimeoutMs: 8_000 })
  expect(c.controller.nextDeadlineMs()).toBe(undefined)
  c.start([1])
  expect(c.controller.nextDeadlineMs()).toBe(3_000)
  c.nowMs = 3_000
  c.commit(c.controller.expireSessions(c.nowMs))
  expect(c.controller.nextDeadlineMs()).toBe(5_000)
  c.kill([1])
  expect(c.controller.nextDeadlineMs()).toBe(undefined)
})

test('time during which the controller was paused does not count against sessions', () => {
  const c = new TestCluster()
  c.start([1, 2])
  // After a pause, the timer fires before the heartbeats queued in the socket are read.
  c.nowMs += 60_000
  expect(c.commit(c.controller.expireSessions(c.nowMs))).toEqual([])
  expect(c.wait(c.options.sessionTimeoutMs + 1, [2])).toEqual([1])
})

test('a new controller gives every broker a full session timeout, starting at failover', () => {
  const c = new TestCluster()
  c.start([1, 2])
  c.wait(c.options.sessionTimeoutMs - 10, [2])
  c.failOver()
  expect(c.wait(c.options.sessionTimeoutMs - 10, [2])).toEqual([])
  expect(c.wait(20, [2])).toEqual([1])
})

test('producer id blocks never overlap, across brokers and controller failovers', () => {
  const c = new TestCluster()
  c.start([1, 2])
  const ask = (id: number) =>
    c.commit(c.controller.allocateProducerIds(id, c.brokerEpoch(id))).producerIdStart
  expect([ask(1), ask(2)]).toEqual([0, 1000])
  c.failOver()
  expect(ask(1)).toBe(2000)
  const stale = c.commit(c.controller.allocateProducerIds(1, 77))
  expect(stale.error).toBe('STALE_BROKER_EPOCH')
})

test('leader balancing elects only in-sync preferred leaders, up to a limit per call', () => {
  const c = new TestCluster()
  c.start([1, 2])
  for (const name of ['a', 'b', 'c', 'd']) c.createPartition(name, [1, 2])
  c.kill([1])
  c.heartbeat(1)
  expect(c.commit(c.controller.balanceLeaders(10))).toBe(0)
  for (const name of ['a', 'b', 'c']) c.proposeIsr(name, [2, 1])
  expect(c.commit(c.controller.balanceLeaders(2))).toBe(2)
  expect(c.commit(c.controller.balanceLeaders(2))).toBe(1)
  expect(c.commit(c.controller.balanceLeaders(2))).toBe(0)
  expect(c.partition('d').leader).toBe(2)
})

test('an election for all partitions omits those that need no election', () => {
  const c = new TestCluster()
  c.start([1, 2])
  for (const name of ['a', 'b', 'c']) c.createPartition(name, [1, 2])
  c.kill([1])
  c.heartbeat(1)
  c.proposeIsr('b', [2, 1])
  c.createPartition('d', [1, 2])
  const request = { electionType: 'preferred', partitions: undefined } as const
  const reply = c.commit(c.controller.electLeaders(request))
  expect(reply.map(({ topicName, error }) => [topicName, error])).toEqual([
    ['a', 'PREFERRED_LEADER_NOT_AVAILABLE'],
    ['b', 'NONE'],
    ['c', 'PREFERRED_LEADER_NOT_AVAILABLE'],
  ])
})

test('AlterPartition rejects stale broker epochs, and unknown or duplicate partitions', () => {
  const c = new TestCluster()
  c.start([1, 2])
  const { topicId } = c.createPartition('t', [1, 2])
  const proposed = {
    partitionIndex: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    newIsr: [{ brokerId: 1, brokerEpoch: -1 }],
    leaderRecoveryState: 'recovered',
  } as const
  const ask = (brokerEpoch: number, id: string, indexes: readonly number[]) => {
    const partitions = indexes.map(partitionIndex => ({ ...proposed, partitionIndex }))
    const topics = [{ topicId: id, partitions }]
    const reply = c.commit(c.controller.alterPartition({ brokerId: 1, brokerEpoch, topics }))
    return [reply.error, reply.topics[0]?.partitions.map(({ error }) => error)]
  }
  const epoch = c.brokerEpoch(1)
  expect(ask(epoch - 1, topicId, [0])).toEqual(['STALE_BROKER_EPOCH', undefined])
  expect(ask(epoch, testId(1), [0])).toEqual(['NONE', ['UNKNOWN_TOPIC_ID']])
  expect(ask(epoch, topicId, [1])).toEqual(['NONE', ['UNKNOWN_TOPIC_OR_PARTITION']])
  expect(ask(epoch, topicId, [0, 0])).toEqual(['NONE', ['NONE', 'INVALID_REQUEST']])
})

test.each([
  ['is known to have exited', Number.NEGATIVE_INFINITY, 0],
  ['was last seen long ago', 0, 3_000],
  ['was last seen 2 s ago', 98_000, 7_000],
  ['was last seen just now', 100_000, 9_000],
])(
  'a previous controller that %s is fenced when its remaining session ends',
  (_how, lastContactMs, leftMs) => {
    const c = new TestCluster({ sessionTimeoutMs: 9_000 })
    for (const id of [1, 2, 3]) c.register(id)
    for (const id of [1, 2, 3]) c.heartbeat(id)
    c.nowMs = 100_000
    c.failOver({ brokerId: 1, lastContactMs })
    const fencedAt = new Map<number, number>()
    for (let ms = 0; ms <= 9_000; ms += 1_000) {
      for (const id of c.commit(c.controller.expireSessions(100_000 + ms))) fencedAt.set(id, ms)
    }
    // The last contact with the other brokers is unknown, so each gets a full session timeout.
    expect([...fencedAt]).toEqual(
      leftMs === 9_000
        ? [1, 2, 3].map(id => [id, 9_000])
        : [
            [1, leftMs],
            [2, 9_000],
            [3, 9_000],
          ],
    )
  },
)

test('a previous controller that sends a heartbeat gets a full session timeout again', () => {
  const c = new TestCluster({ sessionTimeoutMs: 9_000 })
  c.register(1)
  c.heartbeat(1)
  c.failOver({ brokerId: 1, lastContactMs: c.nowMs - 60_000 })
  const startMs = c.nowMs
  const fencedAt: number[] = []
  for (; c.nowMs <= startMs + 12_000; c.nowMs += 1_000) {
    if (c.nowMs === startMs + 2_000) c.heartbeat(1)
    const fenced = c.commit(c.controller.expireSessions(c.nowMs))
    if (fenced.length > 0) fencedAt.push(c.nowMs - startMs)
  }
  expect(fencedAt).toEqual([11_000])
})

test('a broker whose process has exited is fenced immediately, but its next process is not', () => {
  const c = new TestCluster()
  c.start([1, 2])
  c.createPartition('t', [1, 2])
  const ended = c.brokerEpoch(1)
  expect(c.commit(c.controller.brokerEnded(1, ended))).toBe(true)
  expect(c.image.cluster.isUnfenced(1)).toBe(false)
  expect(c.partition('t')).toMatchObject({ leader: 2, isr: [2] })
  expect(c.commit(c.controller.brokerEnded(1, ended))).toBe(false)
  expect(register(c, { incarnationId: testId(7), logDirs: [] }).error).toBe('NONE')
  c.heartbeat(1)
  expect(c.image.cluster.isUnfenced(1)).toBe(true)
  expect(c.commit(c.controller.brokerEnded(1, ended))).toBe(false)
  expect(c.image.cluster.isUnfenced(1)).toBe(true)
})

test('a controlled shutdown completes under a new controller while the metadata changes', () => {
  const c = new TestCluster()
  c.start([1, 2])
  c.createPartition('t', [1, 2])
  expect(c.heartbeat(1, { shutDown: true }).shouldShutDown).toBe(false)
  c.failOver()
  const known = c.nextOffset - 1
  c.createPartition('u', [2])
  c.heartbeat(2, { offset: known })
  expect(c.heartbeat(1, { shutDown: true }).shouldShutDown).toBe(true)
})

test.each([
  { minIsr: 2, leader: 2 },
  { minIsr: 1, leader: -1 },
])(
  'a new partition’s only ISR member loses its disk: min ISR $minIsr, leader $leader',
  ({ minIsr, leader }) => {
    const c = new TestCluster()
    c.start([1, 2, 3])
    c.kill([2, 3])
    c.createPartition('t', [1, 2, 3], [['min.insync.replicas', `${minIsr}`]])
    c.kill([1])
    c.start([2, 3])
    expect(c.partition('t').leader).toBe(-1)
    c.register(1, { logDirs: ['new-disk'] })
    c.heartbeat(1)
    expect(c.partition('t').leader).toBe(leader)
  },
)

test('a broker that resumes from a snapshot goes on leading in a new epoch, but only once', () => {
  const resumption = { incarnationIds: new Set([testId(99)]), firstProducerId: 5_000 }
  const c = new TestCluster({ resumption })
  register(c)
  c.heartbeat(1)
  c.createPartition('t', [1])
  const { leaderEpoch } = c.partition('t')
  const { brokerEpoch } = register(c, { incarnationId: testId(2) })
  expect(c.image.cluster.broker(1)).toMatchObject({ epoch: brokerEpoch, fenced: false })
  expect(c.partition('t')).toMatchObject({ leader: 1, isr: [1], leaderEpoch: leaderEpoch + 1 })
  const allocate = () => c.commit(c.controller.allocateProducerIds(1, brokerEpoch)).producerIdStart
  expect([allocate(), allocate()]).toEqual([5_000, 6_000])
  register(c, { incarnationId: testId(3) })
  expect(c.image.cluster.broker(1)).toMatchObject({ fenced: true })
  expect(c.partition('t')).toMatchObject({ leader: -1, isr: [] })
})
