// When leaders push records, and when followers go back to fetching.

import { expect, onTestFinished, test } from 'vitest'
import { FollowerProgress } from '../../packages/broker/src/partition/core/follower-progress.ts'
import { PartitionFollower } from '../../packages/broker/src/partition/core/partition-follower.ts'
import { PushStream } from '../../packages/broker/src/replication/core/push-stream.ts'
import { StoreCluster } from './jobs/store-cluster.ts'
import { method, together } from './mutations/patching.ts'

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
  await site.settle(site.admin.createTopics({ topics: [{ topic: 't', replicationFactor: 3 }] }))
  const producer = site.kafka.producer({ lingerMs: 0 })
  const send = async (count: number, { pauseMs = 0, bytes = 10 } = {}) => {
    for (let i = 0; i < count; i++) {
      const messages = [{ value: Buffer.alloc(bytes), partition: 0 }]
      await site.settle(producer.send({ topic: 't', messages }))
      await site.runFor(pauseMs)
    }
  }
  const replicas = () =>
    site.cluster.running
      .flatMap(({ partitions }) => partitions.all)
      .filter(each => each.topicName === 't' && each.partitionIndex === 0)
  await send(1, { pauseMs: 1_000 })
  Object.assign(counts, { fetched: 0, pushed: 0 })
  return { site, send, counts, replicas }
}

test('a busy partition is pushed, and a quiet one fetched', async () => {
  const { site, send, counts, replicas } = await start()
  await send(5, { pauseMs: 400 })
  expect(counts).toMatchObject({ fetched: 10, pushed: 0 })
  await send(100)
  expect(counts).toMatchObject({ fetched: 14, pushed: 196 })
  await site.runFor(600)
  expect(replicas().map(each => each.highWatermark)).toEqual([106, 106, 106])
  await send(1)
  expect(counts).toMatchObject({ fetched: 16, pushed: 196, inFlight: 0 })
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
  // The silent streams end, and fetches bring the rest.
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
