import type { Claim } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { add, StoreCluster } from '../jobs/store-cluster.ts'
import {
  clockReasons,
  hourMs,
  leadersOf,
  preferred,
  runWrongClock,
  wrongClocks,
} from './wrong-clock.ts'

test.each(wrongClocks)(
  'a $who that is off by $offsetMs ms leads nothing until its clock is right (restart: $restarts)',
  async wrong => {
    const { site, wrongId } = await runWrongClock(wrong, 1 + wrongClocks.indexOf(wrong))
    site.cluster.node(wrongId).setWallOffset(0)
    await site.runFor(5_000)
    expect(await clockReasons(site)).toEqual([])
    await site.settle(site.admin.electLeaders(preferred))
    expect(leadersOf(site)).toContain(wrongId)
  },
)

test('clocks that jump together move no leader, and are followed', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.alter([add('later', { runAt: site.wallMs + hourMs / 2 })])
  const offsetOf = () => site.cluster.running[0]?.quorum.image.position.offset
  const before = offsetOf()
  for (const id of site.cluster.brokerIds) site.cluster.node(id).setWallOffset(hourMs)
  await site.runFor(15_000)
  expect(offsetOf()).toBe(before)
  expect((await site.claim('worker', { capacity: 1 })).jobs).toHaveLength(1)
})

test('a record with the new time is accepted as soon as a machine wakes', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.settle(site.admin.createTopics({ topics: [{ topic: 't' }] }))
  for (const id of site.cluster.brokerIds) site.cluster.node(id).setWallOffset(8 * hourMs)
  const messages = [{ value: 'a', timestamp: Math.floor(site.wallMs) + 8 * hourMs }]
  expect(await site.settle(site.kafka.producer().send({ topic: 't', messages }))).toHaveLength(1)
})

/** Fails a job with a back-off of a minute, right after the clocks of `brokersOf` have jumped. */
async function failAfterJump(brokersOf: (site: StoreCluster) => readonly number[]) {
  const group = {
    'klamm.backoff.type': 'fixed',
    'klamm.backoff.ms': 60_000,
    'klamm.backoff.jitter': 0,
  }
  const site = await StoreCluster.start({ brokers: 3, group })
  await site.alter([add('a')])
  const { jobs } = await site.claim('worker', { capacity: 1 })
  for (const id of brokersOf(site)) site.cluster.node(id).setWallOffset(8 * hourMs)
  await site.claim('worker', { outcomes: [{ claim: jobs[0]!.claim, is: 'failed', error: 'no' }] })
  return site
}

test.each([
  ['all clocks', (site: StoreCluster) => site.cluster.brokerIds],
  ["the leader's clock", (site: StoreCluster) => [site.leader()!.brokerId]],
])('a back-off that begins during a jump of %s keeps its length', async (_, brokersOf) => {
  const site = await failAfterJump(brokersOf)
  await site.runFor(55_000)
  expect(await site.counts()).toEqual({ delayed: 1 })
  await site.runFor(20_000)
  expect(await site.counts()).toEqual({ waiting: 1 })
})

const minuteWaits = {
  sleep: { kind: 'sleep', name: 'a', ms: 60_000, after: 0 },
  timeout: { kind: 'event', name: 'a', ms: 60_000, after: 0 },
  'back-off': { kind: 'stored', name: 'a' },
} as const

test.each([
  ['sleep', 'all clocks'],
  ['timeout', 'all clocks'],
  ['back-off', 'all clocks'],
  ['sleep', "the leader's clock"],
  ['back-off', "the leader's clock"],
] as const)("a step's %s that begins during a jump of %s keeps its length", async (kind, whose) => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.alter([add('a')])
  const claimOf = async () => (await site.claim('worker', { capacity: 1 })).jobs[0]?.claim
  const suspend = (claim: Claim) =>
    site.claim('worker', { outcomes: [{ claim, is: 'suspended', waits: [minuteWaits[kind]] }] })
  const claim = (await claimOf())!
  const jumping = whose === 'all clocks' ? site.cluster.brokerIds : [site.leader()!.brokerId]
  for (const id of jumping) site.cluster.node(id).setWallOffset(8 * hourMs)
  if (kind === 'back-off') {
    const failure = { error: 'no', backoff: { delayMs: 60_000, maxDelayMs: 60_000, jitter: 0 } }
    const step = { op: 'endStep', claim, name: 'a', kind: 'run', startedAt: 0, failure } as const
    expect(await site.alter([step])).toEqual([{ retryInMs: 60_000 }])
    const [job] = await site.ask({ op: 'find', ids: ['a'], parts: ['steps'] })
    expect(job?.steps?.[0]?.retryInMs).toBeLessThanOrEqual(60_000)
  }
  await suspend(claim)
  await site.runFor(50_000)
  // A job may be replayed at any time, and then waits again.
  const replayed = await claimOf()
  if (replayed !== undefined) await suspend(replayed)
  expect(await site.counts()).toEqual({ suspended: 1 })
  await site.runFor(12_000)
  expect(await site.counts()).toEqual({ waiting: 1 })
})

test('two brokers that disagree are reported, and go on leading', async () => {
  const site = await StoreCluster.start({ brokers: 2 })
  const before = leadersOf(site)
  site.cluster.node(2).setWallOffset(hourMs)
  await site.runFor(5_000)
  expect(await clockReasons(site)).toEqual([
    expect.stringMatching(/^the clock of broker 2 is 3600 s ahead of another's, and no majority/),
  ])
  expect(leadersOf(site)).toEqual(before)
  site.cluster.node(1).setWallOffset(hourMs)
  await site.runFor(5_000)
  expect(await clockReasons(site)).toEqual([])
})

test('a broker with a wrong clock leads a partition that has no other replica', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  site.cluster.node(2).setWallOffset(hourMs)
  await site.runFor(5_000)
  const topics = [{ topic: 'alone', replicaAssignment: [{ partition: 0, replicas: [2] }] }]
  await site.settle(site.admin.createTopics({ topics }))
  await site.runFor(5_000)
  expect(leadersOf(site).filter(id => id === 2)).toHaveLength(1)
})

test('a difference of a few seconds is tolerated', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  site.cluster.node(1).setWallOffset(8_000)
  await site.runFor(10_000)
  expect(await clockReasons(site)).toEqual([])
})
