import { expect, test } from 'vitest'
import { TestCluster } from '../testing/test-cluster.ts'

function cluster(brokerIds: readonly number[] = [1, 2, 3]): TestCluster {
  const c = new TestCluster()
  c.start(brokerIds)
  return c
}

test('a leader that has lost its log is replaced by another ISR member', () => {
  const c = cluster()
  c.createPartition('t', [1, 2, 3])
  expect(c.loseReplica(1, 't')).toBe('NONE')
  expect(c.partition('t')).toMatchObject({
    leader: 2,
    isr: [2, 3],
    elr: [],
    leaderEpoch: 1,
    leaderRecoveryState: 'recovered',
  })
})

test('a follower that has lost its log leaves the ISR, and the leader epoch is bumped', () => {
  const c = cluster()
  c.createPartition('t', [1, 2, 3], [['min.insync.replicas', '3']])
  const { leaderEpoch, partitionEpoch } = c.partition('t')
  expect(c.loseReplica(2, 't')).toBe('NONE')
  // Unlike a replica that leaves the ISR for another reason, it is not added to the ELR.
  expect(c.partition('t')).toMatchObject({ leader: 1, isr: [1, 3], elr: [], leaderEpoch: 1 })
  // An ISR proposal based on the follower's progress before the loss is fenced.
  const epochs = new Map([[2, c.brokerEpoch(2)]])
  const stale = { leaderEpoch, partitionEpoch, epochs }
  expect(c.proposeIsr('t', [1, 2, 3], stale).error).toBe('FENCED_LEADER_EPOCH')
})

test('a lost replica outside the ISR also bumps the epoch, as it may be about to join', () => {
  const c = cluster()
  c.createPartition('t', [1, 2, 3])
  c.proposeIsr('t', [1, 3])
  const before = c.partition('t')
  expect(c.loseReplica(2, 't')).toBe('NONE')
  expect(c.partition('t')).toMatchObject({ leader: 1, isr: [1, 3] })
  expect(c.partition('t').leaderEpoch).toBe(before.leaderEpoch + 1)
})

test('without a complete replica no leader is elected, not even the last leader', () => {
  const c = cluster()
  c.createPartition('t', [1, 2])
  c.proposeIsr('t', [1])
  expect(c.loseReplica(1, 't')).toBe('NONE')
  const offline = { leader: -1, isr: [], elr: [], lastKnownElr: [] }
  expect(c.partition('t')).toMatchObject(offline)
  c.kill([1, 2])
  c.heartbeat(1)
  c.heartbeat(2)
  expect(c.partition('t')).toMatchObject(offline)
})

test('a sole replica stops being the leader once its log is lost', () => {
  const c = cluster([1])
  c.createPartition('t', [1])
  expect(c.loseReplica(1, 't')).toBe('NONE')
  expect(c.partition('t')).toMatchObject({ leader: -1, isr: [], lastKnownElr: [] })
  c.kill([1])
  c.register(1, { previousBrokerEpoch: c.brokerEpoch(1) })
  c.heartbeat(1)
  expect(c.partition('t').leader).toBe(-1)
  // An operator can accept the data loss by requesting an unclean election.
  const request = { electionType: 'unclean', partitions: undefined } as const
  c.commit(c.controller.electLeaders(request))
  expect(c.partition('t')).toMatchObject({ leader: 1, leaderRecoveryState: 'recovering' })
})

test('a broker that reports a lost log while fenced is not elected once it is unfenced', () => {
  const c = cluster([1, 2])
  c.createPartition('t', [1, 2])
  c.proposeIsr('t', [1])
  c.kill([1])
  expect(c.partition('t')).toMatchObject({ leader: -1, elr: [1] })
  c.register(1, { previousBrokerEpoch: c.brokerEpoch(1) })
  expect(c.loseReplica(1, 't')).toBe('NONE')
  c.heartbeat(1)
  expect(c.partition('t')).toMatchObject({ leader: -1, elr: [] })
})

test('with unclean leader election enabled, an out-of-sync replica takes over', () => {
  const c = cluster([1, 2])
  c.createPartition('t', [1, 2], [['unclean.leader.election.enable', 'true']])
  c.proposeIsr('t', [1])
  c.loseReplica(1, 't')
  expect(c.partition('t')).toMatchObject({ leader: 2, leaderRecoveryState: 'recovering' })
})

test('rejects a loss report with a stale broker epoch or from a broker without the replica', () => {
  const c = cluster()
  const { topicId } = c.createPartition('t', [1, 2])
  const topics = [{ topicId, partitionIndexes: [0, 0] }]
  const stale = { brokerId: 1, brokerEpoch: c.brokerEpoch(1) + 1, topics }
  const refused = { error: 'STALE_BROKER_EPOCH', topics: [] }
  expect(c.commit(c.controller.lostReplicas(stale))).toEqual(refused)
  expect(c.loseReplica(3, 't')).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  expect(c.loseReplica(1, 't', 7)).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  const unknown = { topicId: 'AQAAAAAAAAAAAAAAAAAAAQ', partitionIndexes: [0] }
  const request = { brokerId: 1, brokerEpoch: c.brokerEpoch(1), topics: [unknown] }
  const { topics: replies } = c.commit(c.controller.lostReplicas(request))
  expect(replies[0]?.partitions[0]?.error).toBe('UNKNOWN_TOPIC_ID')
  expect(c.partition('t').partitionEpoch).toBe(0)
})
