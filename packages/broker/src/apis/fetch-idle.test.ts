// Fetch sessions skip idle partitions, and their clients still see every change.

import { zeroUuid } from '@klamm/base'
import { errorCodes, type FetchRequest } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { MetadataImage } from '../metadata/index.ts'
import type { Partition } from '../partition/partition.ts'
import { brokers, followerFetches, partitionImage, topicId } from '../partition/testing/replica.ts'
import { Access, type AccessRules } from '../security/authorization/access.ts'
import { settled } from '../testing/turns.ts'
import { fetch } from './fetch.ts'
import { ask } from './testing/ask.ts'
import { produce, replicatedTopic } from './testing/replicated-topic.ts'

type Topic = Awaited<ReturnType<typeof replicatedTopic>>

/**
 * Opens a consumer's fetch session at the high watermark of every partition. Returns a function
 * that sends the session's next fetch.
 */
async function consuming({ services, led }: Topic, access?: Access) {
  const options = { apiVersion: 13, ...(access && { access }) }
  const limits = { maxWaitMs: 0, minBytes: 1, maxBytes: 1_000_000 }
  const topics = topicsOf(led)
  const { sessionId } = await ask(fetch, services, options, { ...limits, sessionEpoch: 0, topics })
  let sessionEpoch = 0
  return async (more: Partial<FetchRequest> = {}) => {
    sessionEpoch += 1
    const request = { ...limits, sessionId, sessionEpoch, topics: [], ...more }
    const { responses } = await ask(fetch, services, options, request)
    return responses.flatMap(({ partitions }) => partitions)
  }
}

function topicsOf(replicas: readonly Partition[]): FetchRequest['topics'] {
  const partitions = replicas.map(({ partitionIndex, highWatermark }) => ({
    partition: partitionIndex,
    currentLeaderEpoch: -1,
    fetchOffset: highWatermark,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1_000_000,
    replicaDirectoryId: zeroUuid,
    highWatermark: 0,
  }))
  return [{ topic: '', topicId, partitions }]
}

/** The leader's ISR after a lag check, or the smaller ISR that it proposes as a result. */
function isrAfterLagCheck({ leader: { leader }, services }: Topic): readonly number[] {
  leader?.tick(services.clock.monotonicMs())
  const proposal = leader?.takeEffects().find(effect => effect.kind === 'proposeIsr')
  return proposal?.isr.map(({ brokerId }) => brokerId) ?? leader?.maximalIsr ?? []
}

test('replicating and consuming a record visits as many partitions among 2,500 as among 5', async () => {
  const visitsAmong = async (count: number) => {
    const topic = await replicatedTopic(count)
    const { led, followed, visits, wait } = topic
    const next = await consuming(topic)
    Object.assign(visits, { leader: 0, follower: 0 })
    await produce(led.at(-1))
    // No time has passed, so no fetch can have waited for its timeout.
    expect(await next()).toMatchObject([{ partitionIndex: count - 1, highWatermark: 1 }])
    await next({ topics: topicsOf(led.slice(-1)) })
    await wait(500)
    expect(followed.at(-1)?.highWatermark).toBe(1)
    const forRecord = { ...visits }
    await wait(10_000)
    expect(await next()).toEqual([])
    expect(visits).toEqual(forRecord)
    return forRecord
  }
  const few = await visitsAmong(5)
  expect(Math.min(few.leader, few.follower)).toBeGreaterThan(0)
  expect(await visitsAmong(2_500)).toEqual(few)
})

test('a leader without sessions still replicates every partition without delay', async () => {
  const { led } = await replicatedTopic(2_100, 0)
  await produce(led.at(-1))
  await produce(led[0])
  expect([led[0]?.highWatermark, led.at(-1)?.highWatermark]).toEqual([1, 1])
})

test('an idle follower learns a new log start offset immediately', async () => {
  const { leader, replica, wait } = await replicatedTopic(3)
  await produce(leader)
  await wait(2_000)
  leader.startAt(leader.leader!, 1)
  await settled()
  expect(replica.log.logStartOffset).toBe(1)
  expect(leader.leader?.lowWatermark()).toBe(1)
})

test('an idle follower learns of a new leader epoch immediately and resumes fetching', async () => {
  const { leader, replica, fetcher, wait } = await replicatedTopic(3)
  const image = partitionImage({ leaderEpoch: 2, partitionEpoch: 2 })
  leader.lead(image, brokers)
  await settled()
  replica.follow(image)
  fetcher.add(replica, 2)
  await settled()
  await produce(leader)
  await wait(500)
  expect([leader.highWatermark, replica.highWatermark]).toEqual([1, 1])
})

test('skipped fetches keep a follower in the ISR, until it stops fetching for the max lag time', async () => {
  const topic = await replicatedTopic(3)
  const { leader, follower, wait } = topic
  await wait(100_000)
  follower.isReachable = false
  await wait(20_000)
  await produce(leader)
  await wait(9_000)
  expect(isrAfterLagCheck(topic)).toEqual([1, 2])
  await wait(2_000)
  expect(isrAfterLagCheck(topic)).toEqual([1])
})

test('a follower leaves a partition’s ISR if it fetches only other partitions', async () => {
  const topic = await replicatedTopic(3)
  const { leader, replica, fetcher, wait } = topic
  fetcher.remove(replica)
  await produce(leader)
  await wait(31_000)
  expect(isrAfterLagCheck(topic)).toEqual([1])
})

test('a follower that is removed from the ISR while idle is proposed again', async () => {
  const { leader, follower, wait } = await replicatedTopic(3)
  await wait(60_000)
  // The follower was fenced and registers again without a restart.
  leader.brokersChanged({ ...brokers, eligible: new Map([[1, 10]]) })
  leader.lead(partitionImage({ isr: [1], partitionEpoch: 2 }), brokers)
  follower.brokerEpoch = 21
  await wait(60_000)
  expect(leader.leader?.maximalIsr).toEqual([1])
  leader.brokersChanged({ ...brokers, eligible: new Map([...brokers.eligible, [2, 21]]) })
  expect(leader.leader?.maximalIsr).toEqual([1, 2])
})

test('leaders of idle partitions learn of a follower’s new broker epoch and full disk', async () => {
  const { leader, follower, wait } = await replicatedTopic(3)
  follower.brokerEpoch = 21
  await wait(1_000)
  expect(leader.leader?.followers.get(2)?.brokerEpoch).toBe(21)
  follower.hasDiskSpace = false
  await wait(3_000)
  expect(leader.leader?.followers.get(2)?.hasDiskSpace).toBe(false)
})

test('the session restores a follower’s offset after a delayed older fetch rewinds it', async () => {
  const { leader, services, wait } = await replicatedTopic(3)
  await produce(leader)
  await wait(2_000)
  await followerFetches({ partition: leader, clock: services.clock }, 0)
  expect(leader.leader?.followers.get(2)?.logEndOffset).toBe(0)
  await wait(3_000)
  expect(leader.leader?.followers.get(2)?.logEndOffset).toBe(1)
})

test('a parked consumer fetch completes when an idle partition gets a record', async () => {
  const topic = await replicatedTopic(3)
  const next = await consuming(topic)
  const waiting = next({ maxWaitMs: 10_000 })
  await settled()
  await produce(topic.led[1])
  expect(await waiting).toMatchObject([{ partitionIndex: 1, records: [expect.anything()] }])
})

test('an idle consumer sees a new log start offset and the broker’s loss of leadership', async () => {
  const topic = await replicatedTopic(3)
  const { leader } = topic
  await produce(leader)
  const next = await consuming(topic)
  leader.startAt(leader.leader!, 1)
  expect(await next()).toMatchObject([{ partitionIndex: 0, logStartOffset: 1 }])
  leader.stop('NOT_LEADER_OR_FOLLOWER')
  expect(await next()).toMatchObject([{ errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER }])
})

test('an idle consumer gets an authorization error when it loses its permission', async () => {
  const source = {
    rules: undefined as AccessRules | undefined,
    topicName: () => 'orders',
    onCached: () => {},
  }
  const access = new Access({ principal: 'User:alice', host: '' }, source)
  const next = await consuming(await replicatedTopic(1), access)
  expect(await next()).toEqual([])
  const policy = { superUsers: new Set<string>(), allowsWithoutAcl: false }
  source.rules = { acls: MetadataImage.empty.acls, policy }
  expect(await next()).toMatchObject([{ errorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED }])
})

test('skipped fetches count in the metrics, until the partition leaves the session', async () => {
  const topic = await replicatedTopic(3)
  const { leader } = topic
  const counted = (): number => {
    leader.idleFetches.countSkipped()
    return leader.traffic.fetchRequests
  }
  const next = await consuming(topic)
  await next()
  expect(counted()).toBe(2)
  await next()
  await produce(leader)
  await next()
  await next({ topics: topicsOf([leader]) })
  await next()
  await next({ forgottenTopicsData: [{ topic: '', topicId, partitions: [0] }] })
  expect(counted()).toBe(6)
})

test('a closed session is detached from its replicas', async () => {
  const topic = await replicatedTopic(3)
  const next = await consuming(topic)
  await next({ sessionEpoch: -1 })
  expect(topic.leader.idleFetches.wakeConsumers()).toBe(false)
})
