// When leaders push records, and when followers go back to fetching.

import { expect, onTestFinished, test } from 'vitest'
import { FollowerProgress } from '../../../packages/broker/src/partition/core/follower-progress.ts'
import { PartitionFollower } from '../../../packages/broker/src/partition/core/partition-follower.ts'
import { PushStream } from '../../../packages/broker/src/replication/core/push-stream.ts'
import { StoreCluster } from '../jobs/store-cluster.ts'
import { method, together } from '../mutations/patching.ts'

async function start(config: Record<string, string> = {}) {
  const counts = { fetched: 0, pushed: 0, inFlight: 0, maxInFlight: 0 }
  const undo = together(
    method(PartitionFollower.prototype, 'fetched', original => {
      return function (fetch, answer) {
        counts.fetched += answer.batches.length
        return original.call(this, fetch, answer)
      }
    }),
    method(PartitionFollower.prototype, 'pushed', original => {
      return function (fromOffset, highWatermark, batches) {
        counts.pushed += batches.length
        return original.call(this, fromOffset, highWatermark, batches)
      }
    }),
    method(PushStream.prototype, 'sent', original => {
      return function (endOffset, bytes) {
        counts.inFlight += bytes
        counts.maxInFlight = Math.max(counts.maxInFlight, counts.inFlight)
        original.call(this, endOffset, bytes)
      }
    }),
    method(PushStream.prototype, 'acknowledged', original => {
      return function (endOffset) {
        const bytes = original.call(this, endOffset)
        counts.inFlight -= bytes
        return bytes
      }
    }),
  )
  onTestFinished(undo)
  const site = await StoreCluster.start({ brokers: 3, config })
  // Both partitions have one leader, and the controller is not its first follower.
  const controller = site.cluster.running.find(each => each.quorum.controller.isActive)!.brokerId
  const [leaderId, followerId] = [1, 2, 3].filter(id => id !== controller) as [number, number]
  const replicaAssignment = [0, 1].map(partition => ({
    partition,
    replicas: [leaderId, followerId, controller],
  }))
  await site.settle(site.admin.createTopics({ topics: [{ topic: 't', replicaAssignment }] }))
  const producer = site.kafka.producer({ lingerMs: 0 })
  const send = async (count: number, { pauseMs = 0, bytes = 10, partition = 0 } = {}) => {
    for (let i = 0; i < count; i++) {
      const messages = [{ value: Buffer.alloc(bytes), partition }]
      await site.settle(producer.send({ topic: 't', messages }))
      await site.runFor(pauseMs)
    }
  }
  const replicas = () =>
    site.cluster.running
      .flatMap(({ partitions }) => partitions.all)
      .filter(each => each.topicName === 't' && each.partitionIndex === 0)
  await send(1, { partition: 1 })
  await send(1, { pauseMs: 1_000 })
  Object.assign(counts, { fetched: 0, pushed: 0 })
  const leader = replicas().find(each => each.leader !== undefined)!.leader!
  const link = [`broker-${followerId}`, `broker-${leaderId}`] as const
  return { site, send, counts, replicas, leader, followerId, link }
}

test('every write after the first is pushed, however long the pauses', async () => {
  const { send, counts, replicas } = await start()
  await send(100)
  await send(3, { pauseMs: 40_000 })
  await send(1, { pauseMs: 510 })
  expect(counts).toMatchObject({ fetched: 0, pushed: 208, inFlight: 0 })
  expect(replicas().map(each => each.highWatermark)).toEqual([105, 105, 105])
})

test('a high watermark travels with the next frame of any partition', async () => {
  const { send, replicas } = await start()
  await send(1, { pauseMs: 100 })
  expect(replicas().filter(each => each.highWatermark === 2)).toHaveLength(1)
  await send(1, { partition: 1 })
  expect(replicas().map(each => each.highWatermark)).toEqual([2, 2, 2])
})

test('a follower with consumers gets each high watermark at once', async () => {
  const { send, replicas, leader, followerId } = await start()
  leader.consumersSentTo(followerId)
  await send(1, { pauseMs: 20 })
  expect(replicas().find(each => each.brokerId === followerId)?.highWatermark).toBe(2)
})

test('a pause does not count as lag', async () => {
  const { site, send, leader, link } = await start({ 'replica.lag.time.max.ms': '2000' })
  const { partitionEpoch } = leader.partition
  await site.runFor(20_000)
  site.world.network.clog(...link, 1_200)
  await send(1, { pauseMs: 1_000 })
  expect(leader.partition.partitionEpoch).toBe(partitionEpoch)
})

test('a follower that was cut off during a pause leaves the ISR, and returns', async () => {
  const { site, send, counts, leader, followerId, link } = await start({
    'replica.lag.time.max.ms': '4000',
    'klamm.demotion.enable': 'false',
  })
  site.world.network.block(...link)
  await site.runFor(5_000)
  const startMs = site.wallMs
  await send(1)
  expect(site.wallMs - startMs).toBeLessThan(2_500)
  expect(leader.partition.isr).not.toContain(followerId)
  await site.runFor(20_000)
  site.world.network.heal()
  await site.until(() => leader.partition.isr.includes(followerId))
  await send(2, { pauseMs: 1_000 })
  const { fetched } = counts
  await send(1)
  expect(counts.fetched).toBe(fetched)
})

test('a partition that fills the window does not stall the others', async () => {
  const { site, send, replicas } = await start({ 'replica.fetch.response.max.bytes': '0' })
  for (const { follower } of replicas()) {
    const stuckAt = follower?.acknowledgement()
    if (follower !== undefined) follower.acknowledgement = () => stuckAt!
  }
  const producer = site.kafka.producer({ lingerMs: 0, acks: 1, idempotent: false })
  await site.settle(producer.send({ topic: 't', messages: [{ value: 'v', partition: 0 }] }))
  const startMs = site.wallMs
  await send(1, { partition: 1 })
  expect(site.wallMs - startMs).toBeLessThan(600)
})

test('deleting records reaches the followers of a busy partition', async () => {
  const { site, send, counts, replicas } = await start()
  await send(10)
  const partitions = [{ partition: 0, offset: 5 }]
  await site.settle(site.admin.deleteTopicRecords({ topic: 't', partitions }))
  expect(replicas().map(each => each.log.logStartOffset)).toEqual([5, 5, 5])
  const { pushed } = counts
  await send(10)
  expect(counts.pushed).toBeGreaterThan(pushed + 10)
})

test('a follower that does not acknowledge gets no more than its window', async () => {
  const windowBytes = 100_000
  const { site, send, counts, replicas } = await start({
    'replica.fetch.response.max.bytes': `${windowBytes}`,
  })
  await send(5)
  const [leader] = replicas().filter(each => each.leader !== undefined)
  const undo = method(PartitionFollower.prototype, 'acknowledgement', () => {
    return () => ({ fetchOffset: 6, lastFetchedEpoch: leader!.leader!.leaderEpoch })
  })
  const producer = site.kafka.producer({ lingerMs: 0, acks: 1, idempotent: false })
  for (let i = 0; i < 30; i++) {
    const messages = [{ value: Buffer.alloc(10_000), partition: 0 }]
    await site.settle(producer.send({ topic: 't', messages }))
  }
  undo()
  expect(counts.maxInFlight).toBeGreaterThanOrEqual(2 * windowBytes)
  expect(counts.maxInFlight).toBeLessThan(2 * (windowBytes + 11_000))
  // The followers leave the ISR, which ends their streams, and fetches bring the rest.
  await site.until(() => leader!.highWatermark === 36)
})

test('a window of 0 bytes lets one batch through at a time', async () => {
  const { send, counts } = await start({ 'replica.fetch.response.max.bytes': '0' })
  await send(20)
  expect(counts.pushed).toBeGreaterThan(30)
})

test('a follower stays caught up while several appends are always in flight', () => {
  const follower = new FollowerProgress(2, 0)
  const state = { brokerEpoch: 1, logStartOffset: 0, hasDiskSpace: true, isPushed: true }
  const acknowledge = (nowMs: number, fetchOffset: number) =>
    follower.fetched({ ...state, nowMs, fetchOffset, leaderEndOffset: nowMs + 5 })
  for (let nowMs = 0; nowMs < 1_000; nowMs++) acknowledge(nowMs, nowMs)
  expect(follower.isCaughtUp(1_005, 1_000, 100)).toBe(true)
  for (let nowMs = 1_000; nowMs < 2_000; nowMs++) acknowledge(nowMs, 500 + Math.floor(nowMs / 2))
  expect(follower.isCaughtUp(2_005, 2_000, 100)).toBe(false)
})
