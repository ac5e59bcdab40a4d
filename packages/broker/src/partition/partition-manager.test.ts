// How a broker updates its replicas when the metadata changes.

import { expect, test } from 'vitest'
import { settled } from '../testing/turns.ts'
import { managed } from './testing/managed.ts'
import { appendTo } from './testing/replica.ts'

test('ignores metadata that applies to an earlier incarnation of the broker', async () => {
  const { cluster, publish, begin, partition } = await managed()
  cluster.createPartition('orders', [1, 2, 3])
  expect(publish()).toEqual([])
  expect(partition('orders')).toBeUndefined()
  // Registration fences the broker and moves leadership to broker 2. The broker then applies all
  // the metadata in one step.
  expect(begin()).toEqual(['follow orders 2 1'])
  expect(partition('orders')?.follower?.leaderEpoch).toBe(1)
})

test('becomes the leader, stays the leader when the ISR changes, then becomes a follower', async () => {
  const { cluster, publish, begin, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1, 2, 3])
  expect(publish()).toEqual(['unfollow orders', 'leads orders'])
  const { leader } = partition('orders') ?? {}
  cluster.proposeIsr('orders', [1, 2])
  expect(publish()).toEqual(['unfollow orders'])
  expect(partition('orders')?.leader).toBe(leader)
  expect(leader?.partition.isr).toEqual([1, 2])
  cluster.heartbeat(1, { fence: true })
  expect(publish()).toEqual(['led orders', 'follow orders 2 1'])
  expect(partition('orders')?.leader).toBeUndefined()
})

test('a running broker stops leading when unregistered, and follows after re-registering', async () => {
  const { cluster, publish, begin, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1, 2, 3])
  publish()
  cluster.commit(cluster.controller.unregisterBroker(1))
  expect(publish()).toEqual(['led orders', 'follow orders 2 1'])
  expect(partition('orders')?.leader).toBeUndefined()
  cluster.register(1, { incarnation: 99 })
  cluster.createPartition('invoices', [2, 1])
  expect(publish()).toEqual(['follow invoices 2 0'])
})

test('a broker whose id another process took stops its replicas until it re-registers', async () => {
  const { cluster, publish, begin, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1, 2, 3])
  cluster.createPartition('invoices', [2, 3, 1])
  cluster.proposeIsr('invoices', [2, 3])
  publish()
  cluster.kill([1])
  cluster.register(1, { incarnation: 100, logDirs: ['another-disk'] })
  expect(publish()).toEqual(['unfollow invoices', 'unfollow orders', 'led orders'])
  expect(partition('orders')?.leader).toBeUndefined()
  cluster.createPartition('later', [2, 1])
  expect(publish()).toEqual([])
  expect(begin().toSorted()).toEqual([
    'follow invoices 2 0',
    'follow later 2 0',
    'follow orders 2 1',
  ])
})

test('a replica of a leaderless partition does not lead, follow or serve reads', async () => {
  const { cluster, publish, begin, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1])
  expect(publish()).toEqual(['unfollow orders', 'leads orders'])
  const told: string[] = []
  const open = partition('orders')
  if (open === undefined) throw new Error('the partition is open')
  appendTo(open.log, 0)
  open.whenCommitted(1, error => told.push(error))
  cluster.heartbeat(1, { fence: true })
  expect(publish()).toEqual(['unfollow orders', 'led orders'])
  expect(told).toEqual(['NOT_LEADER_OR_FOLLOWER'])
  expect(open.readable()).toBeUndefined()
})

test('deleting a topic deletes its log and fails the requests that wait for a commit', async () => {
  const { cluster, store, publish, begin, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1, 2])
  publish()
  const told: string[] = []
  const open = partition('orders')
  if (open === undefined) throw new Error('the partition is open')
  open.whenCommitted(1, error => told.push(error))
  const id = open.topicId
  expect(store.logIds()).toEqual([`${id}-0`])
  cluster.commit(cluster.controller.deleteTopics([{ topicId: id, name: undefined }]))
  expect(publish()).toEqual(['unfollow orders', 'led orders'])
  expect(told).toEqual(['NOT_LEADER_OR_FOLLOWER'])
  await settled()
  expect(store.logIds()).toEqual([])
})

test('deletes stray logs, but only once the metadata includes this broker’s registration', async () => {
  const stray = 'c3RyYXktdG9waWMtMDAwMA-3'
  const { cluster, store, publish, begin } = await managed({ strays: [stray] })
  cluster.createPartition('orders', [1, 2])
  publish()
  expect(store.logIds()).toEqual([stray])
  begin()
  await settled()
  const { id } = cluster.image.topics.byName('orders') ?? {}
  expect(store.logIds()).toEqual([`${id}-0`])
})

test('applies topic configs to partitions', async () => {
  const { cluster, publish, begin, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1], [['max.message.bytes', '4000']])
  publish()
  expect(partition('orders')?.config.maxMessageBytes).toBe(4_000)
})

test('leaders check for lagging followers until the broker stops', async () => {
  const { clock, cluster, manager, publish, begin } = await managed()
  begin()
  cluster.createPartition('orders', [1, 2, 3])
  publish()
  clock.advance(31_000)
  clock.advance(15_000)
  expect(publish()).toContain('propose orders')
  await manager[Symbol.asyncDispose]()
  expect(clock.pendingTimers).toBe(0)
})
