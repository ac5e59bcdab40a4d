import { describe, expect, test } from 'vitest'
import { assignBrokerId } from '../controller/broker-ids.ts'
import { PilotedCluster } from '../testing/piloted-cluster.ts'
import { randomScaling } from '../testing/random-scaling.ts'
import { maxCopiesPerBroker } from './layout.ts'
import { AutopilotReadiness, autopilotStatus } from './status.ts'

const replaceAfterMs = 300_000
const range = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

/** A cluster at rest with the brokers from 1 to `count`, and the topic `orders`. */
function clusterOf(
  count: number,
  configs: Record<string, string | number> = {},
  partitionCount = 1,
) {
  const cluster = new PilotedCluster(configs)
  cluster.up(range(count))
  cluster.run(2_000)
  expect(cluster.create('orders', { partitionCount }).error).toBe('NONE')
  return cluster
}

/** The replication factor and min ISR that the autopilot or a user has set for the cluster. */
function defaultsOf({ image }: PilotedCluster): string {
  const values = image.configs.of('broker', '')
  return `${values.get('default.replication.factor')}/${values.get('min.insync.replicas')}`
}

function stateOf(cluster: PilotedCluster) {
  const [replicas] = cluster.replicasOf('orders')
  return { replicas, voters: cluster.voterIds, defaults: defaultsOf(cluster) }
}

function reassign(cluster: PilotedCluster, topicName: string, replicas: readonly number[]): void {
  const request = [{ topicName, partitionIndex: 0, replicas }]
  expect(cluster.commit(cluster.controller.alterPartitionReassignments(request))[0]?.error).toBe(
    'NONE',
  )
}

function leave(cluster: PilotedCluster, ids: readonly number[]): string[] {
  for (const id of ids) cluster.set(id, { intent: 'leave' })
  cluster.run(4_000)
  return ids.map(id => cluster.controller.handOver(id))
}

const whole = { replicas: [1, 2, 3], voters: [1, 2, 3], defaults: '3/2' }

describe('growing', () => {
  test('replicas, voters and defaults follow the brokers, and a fourth stands by', () => {
    const cluster = clusterOf(1)
    const states = [2, 3, 4].map(id => {
      cluster.up([id])
      cluster.run(30_000)
      return stateOf(cluster)
    })
    expect(states).toEqual([{ replicas: [1, 2], voters: [1], defaults: '2/1' }, whole, whole])
    cluster.create('later', { partitionCount: 8 })
    const more = {
      topics: [{ name: 'later', partitionCount: 16, assignments: undefined }],
      validateOnly: false,
    }
    cluster.commit(cluster.controller.createPartitions(more, cluster.random))
    expect(cluster.replicasOf('later')).toEqual(Array(16).fill([1, 2, 3]))
    expect(cluster.create('wide', { replicationFactor: 4 }).message).toContain(
      'klamm.autopilot.data.brokers',
    )
  })

  test('min ISR rises only when the copies are in sync, and makes ISR proposals stale', () => {
    const cluster = clusterOf(2)
    cluster.isReplicating = false
    cluster.up([3])
    cluster.run(30_000)
    expect([defaultsOf(cluster), cluster.roles?.needed]).toEqual(['3/1', [3]])
    cluster.proposeIsr('orders', [1, 2, 3])
    const { partitionEpoch } = cluster.partition('orders')
    cluster.run(250)
    expect(defaultsOf(cluster)).toBe('3/2')
    const { leader } = cluster.partition('orders')
    expect(cluster.proposeIsr('orders', [leader], { partitionEpoch }).error).toBe(
      'INVALID_UPDATE_VERSION',
    )
  })

  test('topics from before the autopilot grow too, internal ones included', () => {
    const cluster = new PilotedCluster({ 'klamm.autopilot.enable': 'false' })
    cluster.up([1])
    cluster.createTopic('orders')
    cluster.createPartition('__share_group_state', [1], [['min.insync.replicas', '2']])
    const minIsr = () =>
      cluster.image.configs.of('topic', '__share_group_state').get('min.insync.replicas')
    cluster.up([2])
    cluster.run(1_000)
    expect([cluster.roles, cluster.replicasOf('orders')]).toEqual([undefined, [[1]]])
    cluster.alter('broker', '', { 'klamm.autopilot.enable': 'true' })
    cluster.run(2_000)
    expect(minIsr()).toBe('1')
    cluster.up([3])
    cluster.run(2_000)
    expect([stateOf(cluster), minIsr()]).toEqual([whole, '2'])
    expect(cluster.replicasOf('__share_group_state')).toEqual([[1, 2, 3]])
    cluster.alter('broker', '', { 'klamm.autopilot.enable': 'false' })
    cluster.run(250)
    expect(autopilotStatus(cluster.image, [])).toBeUndefined()
  })

  test('a new cluster creates no topic before the expected brokers serve', () => {
    const cluster = new PilotedCluster({ 'klamm.autopilot.expected.brokers': 5 })
    const errors = range(3).map(id => {
      cluster.up([id])
      cluster.run(250)
      return [cluster.create('orders').error, cluster.createTopic('__consumer_offsets').error]
    })
    const wait = ['NOT_CONTROLLER', 'NOT_CONTROLLER']
    expect(errors).toEqual([wait, wait, ['NONE', 'NONE']])
    expect(cluster.replicasOf('__consumer_offsets')).toEqual([[1, 2, 3]])
    const formed = clusterOf(1)
    formed.alter('broker', '', { 'klamm.autopilot.expected.brokers': '3' })
    formed.run(250)
    expect(formed.create('more').error).toBe('NONE')
  })

  test('a broker copies a bounded number of replicas at a time, and a full one none', () => {
    const cluster = clusterOf(1, {}, 100)
    cluster.isReplicating = false
    cluster.up([2, 3, 4])
    cluster.set(2, { isFull: true })
    cluster.run(2_000)
    const adding = cluster.image.topics
      .byName('orders')
      ?.partitions.flatMap(each => each.addingReplicas)
    const counts = [2, 3, 4].map(id => adding?.filter(each => each === id).length)
    expect(counts).toEqual([0, maxCopiesPerBroker, maxCopiesPerBroker])
  })

  test('more data brokers get even shares of replicas and leaders, with priority topics in step', () => {
    const cluster = clusterOf(1, { 'klamm.autopilot.data.brokers': 6 }, 12)
    const assignments = range(12).map(i => ({ partitionIndex: i - 1, brokerIds: [1] }))
    cluster.create('orders.high', {
      assignments,
      configs: [{ name: 'klamm.queue.group', value: 'orders' }],
    })
    cluster.up([2, 3, 4, 5, 6])
    cluster.run(30_000)
    const partitions = (name: string) => cluster.image.topics.byName(name)?.partitions ?? []
    const shares = range(6).map(id => [
      partitions('orders').filter(({ replicas }) => replicas.includes(id)).length,
      partitions('orders').filter(({ leader }) => leader === id).length,
    ])
    expect(shares).toEqual(Array(6).fill([6, 2]))
    expect(cluster.replicasOf('orders.high')).toEqual(cluster.replicasOf('orders'))
    const leaders = (name: string) => partitions(name).map(({ leader }) => leader)
    expect(leaders('orders.high')).toEqual(leaders('orders'))
    expect(cluster.voterIds).toEqual([1, 2, 3])
  })

  test('data and votes spread over the zones', () => {
    const cluster = clusterOf(3)
    cluster.up([4, 5], { zone: 'b' })
    cluster.up([6], { zone: 'c' })
    cluster.run(20_000)
    expect(stateOf(cluster)).toMatchObject({ replicas: [1, 4, 6], voters: [1, 4, 6] })
  })
})

describe("a user's choices", () => {
  test('a replication factor or an assignment is not raised, but moves off a leaving broker', () => {
    const cluster = clusterOf(1)
    cluster.create('single', { replicationFactor: 1 })
    cluster.createPartition('placed', [1])
    cluster.up([2, 3, 4])
    cluster.createPartition('aside', [4])
    cluster.run(30_000)
    const places = () => ['single', 'placed', 'aside'].map(name => cluster.replicasOf(name).flat())
    expect(places().map(each => each.length)).toEqual([1, 1, 1])
    expect(places().slice(1)).toEqual([[1], [4]])
    expect(leave(cluster, [1, 4])).toEqual(['done', 'done'])
    expect(places().map(each => each.length)).toEqual([1, 1, 1])
  })

  test('static and dynamic defaults stay, even with the value that the autopilot had set', () => {
    const cluster = clusterOf(1, { 'default.replication.factor': 2 })
    cluster.alter('broker', '', { 'min.insync.replicas': '1' })
    cluster.up([2, 3])
    cluster.run(5_000)
    expect([defaultsOf(cluster), cluster.replicasOf('orders')[0]?.length]).toEqual([
      'undefined/1',
      2,
    ])
    cluster.alter('broker', '', { 'min.insync.replicas': undefined })
    cluster.run(250)
    expect(defaultsOf(cluster)).toBe('undefined/2')
  })

  test('a reassignment runs to its end, and its result stays', () => {
    const cluster = clusterOf(4)
    cluster.isReplicating = false
    reassign(cluster, 'orders', [4, 2])
    cluster.run(30_000)
    expect(cluster.partition('orders').addingReplicas).toEqual([4])
    cluster.isReplicating = true
    cluster.run(30_000)
    expect(cluster.partition('orders').replicas).toEqual([4, 2])
  })

  test('a tool that replaces all configs keeps what the autopilot has set', () => {
    const cluster = clusterOf(3)
    cluster.createPartition('placed', [2])
    const resources = [
      { type: 'broker', name: '', configs: [] },
      { type: 'topic', name: 'placed', configs: [] },
    ] as const
    expect(cluster.controller.alterConfigs(resources, false).records).toEqual([])
  })
})

describe('shrinking', () => {
  test('brokers leave one by one and are forgotten at once, but the last cannot', () => {
    const cluster = clusterOf(3)
    const states = [1, 3].map(id => {
      expect(leave(cluster, [id])).toEqual(['done'])
      cluster.down([id], 'shutDown')
      cluster.run(250)
      return stateOf(cluster)
    })
    expect(states).toEqual([
      { replicas: [2, 3], voters: [2], defaults: '2/1' },
      { replicas: [2], voters: [2], defaults: '1/1' },
    ])
    expect([cluster.image.cluster.sortedIds(), leave(cluster, [2])]).toEqual([[2], ['last']])
  })

  test('if all leave at once, one keeps everything; those that change their mind grow back', () => {
    const cluster = clusterOf(4)
    cluster.failOver()
    expect(leave(cluster, [1, 2, 3, 4])).toEqual(['last', 'done', 'done', 'done'])
    expect(stateOf(cluster)).toEqual({ replicas: [1], voters: [1], defaults: '1/1' })
    for (const id of range(4)) cluster.set(id, { intent: 'stay' })
    cluster.run(4_000)
    expect(stateOf(cluster)).toEqual(whole)
  })

  test.each([
    ['exit', 0],
    ['vanish', 13_000],
  ] as const)('after a data broker does an %s, a standby takes over in %i ms', (how, waitMs) => {
    const cluster = clusterOf(4)
    cluster.down([2], how)
    cluster.run(waitMs - 250)
    expect([cluster.roles?.data, cluster.roles?.needed]).toEqual([[1, 2, 3], waitMs ? [4] : []])
    cluster.run(2_000)
    expect(stateOf(cluster)).toEqual({ replicas: [1, 3, 4], voters: [1, 3, 4], defaults: '3/2' })
  })

  test('a broker that returns before its replicas are copied keeps them', () => {
    const cluster = clusterOf(4)
    cluster.isReplicating = false
    cluster.down([2])
    cluster.run(2_000)
    expect(cluster.partition('orders').addingReplicas).toEqual([4])
    cluster.up([2])
    cluster.run(2_000)
    expect(stateOf(cluster)).toEqual(whole)
  })

  test('standbys that have just vanished get no vote', () => {
    const cluster = clusterOf(7)
    cluster.down([4, 5, 6, 7], 'vanish')
    cluster.set(3, { intent: 'stop' })
    cluster.run(2_000)
    expect(cluster.voterIds).toEqual([1, 2, 3])
  })

  test('when a second of three brokers stops, the vote goes to the one that stays', () => {
    const cluster = clusterOf(3)
    const voters = [3, 2].map(id => {
      cluster.set(id, { intent: 'stop' })
      cluster.run(2_000)
      expect(cluster.controller.handOver(id)).toBe('done')
      cluster.down([id], 'shutDown')
      return cluster.voterIds
    })
    expect(voters).toEqual([[1, 2, 3], [1]])
  })

  test('an absent broker is forgotten after the full time under one controller', () => {
    const cluster = clusterOf(3)
    cluster.alter('broker', '3', { 'max.partitions': '100' })
    cluster.down([3])
    cluster.run(replaceAfterMs - 1_000)
    cluster.failOver()
    cluster.run(replaceAfterMs - 1_000)
    expect(stateOf(cluster)).toEqual(whole)
    cluster.run(4_000)
    expect(stateOf(cluster)).toEqual({ replicas: [1, 2], voters: [1], defaults: '2/2' })
    expect([
      cluster.image.cluster.sortedIds(),
      cluster.image.configs.of('broker', '3').size,
    ]).toEqual([[1, 2], 0])
  })

  describe('two copies', () => {
    const expectConfig = 'klamm.autopilot.expected.brokers'
    const soon = { 'klamm.autopilot.replace.after.ms': 20_000 }
    const lose = (cluster: PilotedCluster, id: number, how: 'stop' | 'vanish') => {
      if (how === 'stop') {
        cluster.set(id, { intent: 'stop' })
        cluster.run(2_000)
        expect(cluster.controller.handOver(id)).toBe('done')
      }
      cluster.down([id], how === 'stop' ? 'shutDown' : how)
      cluster.run(5_000)
      cluster.failOver()
      cluster.run(30_000)
      return defaultsOf(cluster)
    }

    test.each([
      [3, 'vanish', '2/2'],
      [3, 'stop', '2/2'],
      [1, 'vanish', '2/2'],
      [2, 'stop', '2/1'],
    ] as const)('with expect %i, a %s of one of three leaves %s', (count, how, defaults) => {
      expect(lose(clusterOf(3, { ...soon, [expectConfig]: count }), 3, how)).toBe(defaults)
    })

    test('are needed after a second loss too, until an instance takes its place', () => {
      const cluster = clusterOf(3, { ...soon, [expectConfig]: 3 })
      expect([lose(cluster, 3, 'vanish'), lose(cluster, 2, 'vanish')]).toEqual(['2/2', '2/2'])
      expect(cluster.replicasOf('orders')).toEqual([[1, 2]])
      cluster.up([4])
      cluster.run(5_000)
      expect(stateOf(cluster)).toEqual({ replicas: [1, 4], voters: [1], defaults: '2/2' })
    })

    test('are given up for a lower expect', () => {
      const cluster = clusterOf(3, { ...soon, [expectConfig]: 3 })
      for (const id of [3, 2]) lose(cluster, id, 'vanish')
      cluster.alter('broker', '', { [expectConfig]: '1' })
      cluster.run(2_000)
      expect(stateOf(cluster)).toEqual({ replicas: [1], voters: [1], defaults: '1/1' })
    })

    test('are given up when all but one have shut down, and needed when a second runs', () => {
      const cluster = clusterOf(3, { ...soon, [expectConfig]: 3 })
      expect([lose(cluster, 3, 'stop'), lose(cluster, 2, 'stop')]).toEqual(['2/2', '1/1'])
      cluster.up([4])
      cluster.run(5_000)
      expect(defaultsOf(cluster)).toBe('2/2')
    })

    test('do not hold up the deploy of a service that expects two instances', () => {
      const cluster = clusterOf(3, { ...soon, [expectConfig]: 2 })
      expect(lose(cluster, 3, 'vanish')).toBe('2/2')
      cluster.set(2, { intent: 'stop' })
      cluster.run(250)
      expect(defaultsOf(cluster)).toBe('2/1')
    })

    test('are not needed after an instance has left', () => {
      const cluster = clusterOf(3, { [expectConfig]: 3 })
      expect([leave(cluster, [3]), defaultsOf(cluster)]).toEqual([['done'], '2/1'])
    })
  })

  test('a broker with the only copy of a partition is not forgotten, and that is said once', () => {
    const cluster = clusterOf(4, { 'klamm.autopilot.replace.after.ms': 1_000 })
    cluster.createPartition('single', [3])
    cluster.down([3])
    cluster.run(70_000)
    const refusal =
      'broker 3 is not released: single-0 has no leader, and only broker 3 has all its records'
    expect(cluster.decisions.filter(each => each.includes('not released'))).toEqual([refusal])
    expect([cluster.image.cluster.sortedIds(), cluster.replicasOf('single')]).toEqual([
      range(4),
      [[3]],
    ])
    cluster.up([3])
    cluster.run(1_000)
    expect(autopilotStatus(cluster.image, [])?.blocked).toEqual([])
  })

  test.each([
    { before: true, after: true, leader: 2 },
    { before: false, after: false, leader: -1 },
    { before: false, after: true, leader: -1 },
  ])(
    'if the only eligible leader vanishes, and the others crash with fsync $before and return with $after, the leader is $leader',
    ({ before, after, leader }) => {
      const cluster = new PilotedCluster()
      cluster.up([1, 2, 3], { fsync: before })
      cluster.run(2_000)
      cluster.createPartition('orders', [3, 1, 2])
      cluster.isReplicating = false
      cluster.down([3], 'vanish')
      cluster.up([1, 2], { fsync: after, hasCrashed: true })
      const partition = () => cluster.image.topics.byName('orders')?.partitions[0]
      cluster.run(5_000)
      expect(partition()).toMatchObject({ leader: -1, elr: [3] })
      cluster.isReplicating = true
      cluster.run(replaceAfterMs + 10_000)
      const remaining = leader === -1 ? [1, 2, 3] : [1, 2]
      expect([partition()?.leader, cluster.image.cluster.sortedIds()]).toEqual([leader, remaining])
    },
  )

  test('a broker that has been told that it may leave is given nothing when the other stops', () => {
    const cluster = clusterOf(2)
    expect(leave(cluster, [2])).toEqual(['done'])
    cluster.set(1, { intent: 'stop' })
    cluster.run(4_000)
    expect(stateOf(cluster)).toMatchObject({ replicas: [1], voters: [1] })
  })

  test('creating a topic while no data broker serves fails with an error that clients retry', () => {
    const cluster = clusterOf(1)
    cluster.down([1])
    expect(cluster.create('later').error).toBe('NOT_CONTROLLER')
    cluster.up([1])
    expect(cluster.create('later').error).toBe('NONE')
  })

  test('the configured id of a forgotten broker is not assigned to a new one', () => {
    const cluster = clusterOf(4, { 'klamm.autopilot.replace.after.ms': 1_000 })
    cluster.down([4])
    cluster.run(5_000)
    expect(cluster.image.cluster.sortedIds()).toEqual([1, 2, 3])
    expect(assignBrokerId(cluster.image, cluster.voterIds).reply).toBe(5)
  })

  test('a voter that returns with another disk votes again', () => {
    const cluster = clusterOf(3)
    cluster.down([3])
    cluster.up([3], { disk: 'new' })
    cluster.run(4_000)
    expect([stateOf(cluster), cluster.voters.at(-1)?.directoryId]).toEqual([whole, 'new'])
  })
})

test('during a repair, new brokers and those that copy are not ready, and the others are', () => {
  const cluster = clusterOf(5)
  const brokers = [1, 4, 5, 6].map(id => new AutopilotReadiness(id, { brokerEpoch: 0 }))
  cluster.onCommitted = () => {
    for (const each of brokers) each.publish({ after: cluster.image })
  }
  cluster.create('touch')
  cluster.isReplicating = false
  cluster.down([2])
  cluster.up([6])
  cluster.run(5_000)
  expect(brokers.map(({ reason }) => reason)).toEqual([
    undefined,
    'it has yet to receive replicas or a vote',
    undefined,
    'the autopilot is restoring redundancy on broker 4',
  ])
  cluster.isReplicating = true
  cluster.run(1_000)
  expect(brokers.map(({ reason }) => reason)).toEqual(Array(4).fill(undefined))
})

test('a move keeps the replica that was to go if writes depend on it', () => {
  const cluster = clusterOf(5)
  cluster.isReplicating = false
  cluster.set(1, { intent: 'leave' })
  cluster.run(2_000)
  cluster.down([2])
  cluster.run(2_000)
  cluster.down([3])
  cluster.proposeIsr('orders', [1, 4])
  cluster.plan()
  expect(cluster.partition('orders')).toMatchObject({ isr: [1, 4], removingReplicas: [] })
  expect(cluster.partition('orders').replicas).toHaveLength(3)
})

test.each(range(15))('random scaling keeps the invariants and comes to rest, seed %i', seed => {
  expect(() => randomScaling(seed)).not.toThrow()
})
