// Busy partitions are asked for on their own, and come back to the others when they are idle.

import { silentLogger } from '@klamm/base/env'
import { errorCodes } from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import type { PeerChannel } from '../network/peer-channel.ts'
import type { Partition } from '../partition/partition.ts'
import { unthrottled } from '../partition/testing/unthrottled.ts'
import { sizeLimits } from '../size-limits.ts'
import { settled } from '../testing/turns.ts'
import { LeaderFetchers } from './leader-fetchers.ts'
import { follow, ledBatch, openReplicas, ScriptedLeader } from './testing/followed.ts'

async function following(count: number) {
  const { clock, partitions } = await openReplicas(count)
  const leader = new ScriptedLeader()
  const failures: unknown[] = []
  const fetchers = new LeaderFetchers({
    fetchLimits: sizeLimits(new Map()).replicaFetch,
    brokerId: 1,
    channel: leader as unknown as PeerChannel,
    clock,
    log: silentLogger,
    brokerEpoch: () => 10,
    hasDiskSpace: () => true,
    isBehind: () => false,
    throttle: unthrottled,
    onFailure: error => failures.push(error),
  })
  for (const partition of partitions) {
    follow(partition, 1)
    fetchers.add(partition, 1)
  }
  await settled()
  // The first answer of a session is for all.
  leader.answer(
    partitions.map(({ partitionIndex }) => ({ partitionIndex })),
    1,
  )
  await settled()
  /** The last request gets one record of partition 0, in a session of its own. */
  const feed = async (baseOffset: number) => {
    const { sessionId } = leader.lastBody
    const records = [ledBatch(baseOffset, 1)]
    leader.answer([{ records }], sessionId === 0 ? 2 : sessionId)
    await settled()
  }
  const wait = async (ms: number) => {
    clock.advance(ms)
    await settled()
  }
  return { partitions, leader, fetchers, failures, feed, wait }
}

/** Which session is asked for what, and for what no more. */
function asked(leader: ScriptedLeader, at: number) {
  const { sessionId, topics, forgottenTopicsData } = leader.asked.at(at)?.body ?? leader.lastBody
  return {
    sessionId,
    asks: topics.flatMap(({ partitions }) =>
      partitions.map(({ partition, fetchOffset }) => [partition, fetchOffset]),
    ),
    forgets: forgottenTopicsData.flatMap(({ partitions }) => partitions),
  }
}

test('who gets records again and again is asked for on its own, until it is idle', async () => {
  const { leader, feed, wait, failures } = await following(10)
  await feed(0)
  expect(asked(leader, -1)).toEqual({ sessionId: 1, asks: [[0, 1]], forgets: [] })
  await feed(1)
  expect(asked(leader, -2)).toEqual({ sessionId: 1, asks: [], forgets: [0] })
  expect(asked(leader, -1)).toEqual({ sessionId: 0, asks: [[0, 2]], forgets: [] })
  await feed(2)
  expect(asked(leader, -1)).toEqual({ sessionId: 2, asks: [[0, 3]], forgets: [] })
  // Nobody answers any more: all is asked for again, the idle one with the others.
  await wait(2_500)
  await wait(100)
  const last = [asked(leader, -1), asked(leader, -2)].map(({ asks }) => asks.length)
  expect([Math.max(...last), failures]).toEqual([10, []])
})

test('who gets some now and then stays with the others, and so does one of few', async () => {
  const { leader, feed, wait } = await following(10)
  await feed(0)
  await wait(200)
  await feed(1)
  expect(asked(leader, -1)).toEqual({ sessionId: 1, asks: [[0, 2]], forgets: [] })
  const few = await following(3)
  for (let i = 0; i < 5; i++) await few.feed(i)
  expect(asked(few.leader, -1)).toEqual({ sessionId: 1, asks: [[0, 5]], forgets: [] })
})

test('who begins anew for long is not taken back before that is done', async () => {
  const { partitions, leader, feed, wait } = await following(10)
  for (let i = 0; i < 3; i++) await feed(i)
  const { log } = partitions[0] as Partition
  const restart = log.restart.bind(log)
  const slowly = Promise.withResolvers<void>()
  vi.spyOn(log, 'restart').mockImplementation(async offset => {
    await restart(offset)
    await slowly.promise
  })
  const errorCode = errorCodes.OFFSET_OUT_OF_RANGE
  leader.answer([{ errorCode, logStartOffset: 100, highWatermark: 100 }], 2)
  await wait(1_500)
  leader.answerIdle(1)
  await wait(0)
  slowly.resolve()
  await wait(100)
  expect(asked(leader, -1).asks).toEqual([[0, 100]])
})

test('a partition that is not followed any more is asked for by neither', async () => {
  const { partitions, fetchers, feed } = await following(10)
  for (let i = 0; i < 3; i++) await feed(i)
  const [busy, idle] = partitions as [Partition, Partition]
  fetchers.remove(busy)
  fetchers.remove(idle)
  await feed(3)
  expect(busy.log.logEndOffset).toBe(3)
  await fetchers[Symbol.asyncDispose]()
})
