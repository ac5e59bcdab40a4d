import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { clusterOf } from '../apis/testing/cluster.ts'
import { changesBetween, MetadataImage } from '../metadata/index.ts'
import type { TestCluster } from '../metadata/testing/test-cluster.ts'
import { ReplicaThrottle, type ThrottleRole } from './replica-throttle.ts'

const mib = 1024 * 1024

/** Brokers 1 and 2 are the replicas of the partitions of `orders`. Broker 3 is not a replica. */
function throttling(role: ThrottleRole) {
  const cluster: TestCluster = clusterOf()
  const assignments = [0, 1].map(partitionIndex => ({ partitionIndex, brokerIds: [1, 2] }))
  cluster.createTopic('orders', { assignments })
  const clock = new TestClock()
  const throttle = new ReplicaThrottle({
    role,
    brokerId: 1,
    clock,
    staticConfigs: new Map(),
    windowSeconds: 1,
  })
  let known = MetadataImage.empty
  const publish = () => {
    throttle.publish(changesBetween(known, cluster.image))
    known = cluster.image
  }
  const set = (type: 'topic' | 'broker', name: string, config: string, value?: string) => {
    const operation = value === undefined ? 'delete' : 'set'
    const changes = [{ name: `${role}.replication.throttled.${config}`, operation, value } as const]
    const [reply] = cluster.commit(
      cluster.controller.incrementalAlterConfigs([{ type, name, changes }], false),
    )
    expect(reply?.error).toBe('NONE')
    publish()
  }
  publish()
  const topicId = cluster.image.topics.byName('orders')?.id ?? ''
  const partition = (partitionIndex: number) => ({ topicId, topicName: 'orders', partitionIndex })
  return { clock, throttle, set, partition }
}

test.each(['leader', 'follower'] as const)(
  'a %s throttles only replicas that are listed in the config and out of sync',
  role => {
    const { clock, throttle, set, partition } = throttling(role)
    const copy = (index: number, replicaId: number) => {
      throttle.recordBytes(partition(index), replicaId, 2 * mib)
      return throttle.waitMs(partition(index), replicaId)
    }
    set('broker', '', 'rate', `${mib}`)
    expect(copy(0, 3)).toBe(0)
    set('topic', 'orders', 'replicas', '0:1,1:2')
    expect(copy(1, 3)).toBe(0)
    expect(copy(0, 2)).toBe(0)
    // One second's worth of bytes may be copied immediately, and the rest takes another second.
    // `waitMs` returns at most 500 ms at a time.
    expect(copy(0, 3)).toBe(500)
    clock.advance(700)
    expect(throttle.waitMs(partition(0), 3)).toBeCloseTo(300)
    clock.advance(301)
    expect(throttle.waitMs(partition(0), 3)).toBe(0)
  },
)

test('a throttle can be changed and lifted, for one broker and for all', () => {
  const { clock, throttle, set, partition } = throttling('leader')
  set('topic', 'orders', 'replicas', '*')
  set('broker', '', 'rate', `${mib}`)
  set('broker', '1', 'rate', '0')
  expect(throttle.waitMs(partition(1), 3)).toBeGreaterThan(0)
  set('broker', '1', 'rate')
  clock.advance(1)
  expect(throttle.waitMs(partition(1), 3)).toBe(0)
  throttle.recordBytes(partition(1), 3, 100 * mib)
  expect(throttle.waitMs(partition(1), 3)).toBe(500)
  set('topic', 'orders', 'replicas')
  expect(throttle.waitMs(partition(1), 3)).toBe(0)
})
