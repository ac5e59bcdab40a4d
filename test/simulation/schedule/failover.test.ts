// Due jobs reach their target exactly once, whichever broker fails at whichever step of their move,
// and every replica's index equals its log.

import { seeds } from '@klamm/base/testing'
import { afterEach, expect, test, vi } from 'vitest'
import type { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { SimLogger } from '../../../packages/sim/src/logger.ts'
import { indexProblem } from './index-checker.ts'
import { type Job, later, ScheduleCluster } from './schedule-cluster.ts'

afterEach(() => vi.restoreAllMocks())

/** Returns a check that no broker failed, found its index corrupt, or has a wrong one. */
function watch(site: ScheduleCluster): () => void {
  const warn = vi.spyOn(SimLogger.prototype, 'warn')
  return () => {
    expect(site.cluster.failures).toEqual([])
    expect(warn.mock.calls.filter(([message]) => message.includes('schedule index'))).toEqual([])
    expect(site.replicas(later).flatMap(replica => indexProblem(replica) ?? [])).toEqual([])
  }
}

/** Each returns a condition that becomes true at this step of the next move. */
const steps: Record<string, (from: Partition, to: Partition) => () => boolean> = {
  'the move is appended': ({ log }) => grows(() => log.logEndOffset),
  'the move is durable on its leader': ({ log }) => grows(() => log.durableEndOffset),
  'the move is committed': from => grows(() => from.highWatermark),
  'the target has appended the jobs': (_, { log }) => grows(() => log.logEndOffset),
  'the target has committed the jobs': (_, to) => grows(() => to.highWatermark),
  // The move's batch has three tombstones and the move record.
  'the move is deleted': ({ log }) => grows(() => log.logEndOffset, 4),
}

function grows(offset: () => number, by = 0): () => boolean {
  const before = offset()
  return () => offset() > before + by
}

const quickFailover = { 'broker.session.timeout.ms': '1500', 'broker.heartbeat.interval.ms': '300' }

const faults: Record<string, (site: ScheduleCluster, from: number, to: number) => unknown> = {
  'the leader loses power': ({ cluster }, from) => cluster.crash(from, 'power'),
  'the leader is killed': ({ cluster }, from) => cluster.crash(from, 'process'),
  'the leader stalls, and resumes after it was replaced': ({ cluster }, from) =>
    cluster.node(from).freeze(600_000),
  'the leader of the target loses power': ({ cluster }, _, to) => cluster.crash(to, 'power'),
  'all brokers lose power': ({ cluster }) => {
    for (const id of cluster.brokerIds) cluster.crash(id, 'power')
  },
}

test.for(Object.keys(faults))('each job moves once if %s', async fault => {
  const site = await ScheduleCluster.start({ brokers: 3, config: quickFailover })
  const check = watch(site)
  const expected: string[] = []
  for (const [step, conditionOf] of Object.entries(steps)) {
    const headers = { 'klamm.at': site.wallMs + 200 }
    const ids = [1, 2, 3].map(i => `${step} ${i}`)
    await site.produce(ids.map(id => ({ id, headers })))
    expected.push(...ids)
    const [from, to] = [site.leader(later)!, site.leader('q')!]
    await site.until(conditionOf(from, to))
    const epochs = () => [later, 'q'].map(topic => site.leader(topic)?.leader?.leaderEpoch)
    const epochsBefore = epochs()
    faults[fault]?.(site, from.brokerId, to.brokerId)
    const hasNewLeader = () => epochs().some((epoch = -1, i) => epoch > epochsBefore[i]!)
    if (site.cluster.running.length > 0) await site.until(hasNewLeader)
    await site.runFor(500)
    site.cluster.node(from.brokerId).wake()
    await site.recover()
    await site.until(() => site.values().length >= expected.length)
    await site.runFor(1_200)
    expect(site.values()).toEqual(expected)
    check()
  }
})

test('a follower takes over from its own index, without reading the log again', async () => {
  const site = await ScheduleCluster.start({ brokers: 3 })
  const headers = { 'klamm.at': site.wallMs + 3_600_000 }
  await site.produce(Array.from({ length: 1_000 }, (_, i) => ({ id: `${i}`, headers })))
  await site.produce([{ id: 'due', headers: { 'klamm.at': site.wallMs + 3_000 } }])
  await site.runFor(2_900)
  const reads = site.replicas(later).map(replica => vi.spyOn(replica, 'read'))
  await site.settle(site.cluster.stop(1, 5_000))
  await site.until(() => site.values().length > 0)
  expect(
    site.records()[0]!.timestamp - Number(site.records()[0]!.headers['klamm.at']),
  ).toBeLessThan(200)
  expect(reads.flatMap(({ mock }) => mock.calls).filter(([offset]) => offset < 1_000)).toEqual([])
})

const compactsAtOnce = {
  'min.compaction.lag.ms': '0',
  'segment.ms': '1',
  'delete.retention.ms': '0',
}

test.for(seeds(1))(
  'the index equals the log under random writes and faults (seed %i)',
  async seed => {
    const config = { 'log.cleaner.backoff.ms': '500' }
    const site = await ScheduleCluster.start({ seed, brokers: 3, config, configs: compactsAtOnce })
    const check = watch(site)
    const random = site.world.random('test')
    const producer = site.kafka.producer({ transactionalId: 'tx' })
    let count = 0
    const job = (): Job => ({
      id: `${random.below(30)}`,
      value: random.below(5) === 0 ? null : `${count++}`,
      headers: {
        'klamm.at': site.wallMs + random.below(8_000),
        ...(random.below(3) === 0 && { 'klamm.dedup': random.below(8_000) }),
      },
    })
    const transact = async (): Promise<void> => {
      await using tx = await producer.beginTransaction()
      const messages = [job(), job()].map(({ id, value = null }) => ({ key: id, value }))
      await tx.send({ topic: later, messages })
      await site.send([job(), job(), job()])
      await (random.below(3) === 0 ? tx.abort() : tx.commit())
    }
    for (let round = 0; round < 40; round++) {
      const brokerId = 1 + random.below(3)
      const isFaulty = round % 5 === 4
      if (isFaulty) {
        const kind = random.pick(['power', 'process'] as const)
        site.world.scheduler.after(random.below(30), () => site.cluster.crash(brokerId, kind))
      }
      await site.settle<unknown>(random.below(3) === 0 ? transact() : site.send([job(), job()]))
      await site.runFor(30 + random.below(400))
      check()
      if (isFaulty) await site.recover()
    }
    await site.runFor(9_000)
    check()
    const moved = site.records()
    expect(moved.length).toBeGreaterThan(20)
    expect(new Set(site.values()).size).toBe(moved.length)
    expect(
      moved.filter(({ timestamp, headers }) => timestamp < Number(headers['klamm.at'])),
    ).toEqual([])
    expect(await site.describe()).toMatchObject({ count: 0 })
    expect(site.leader(later)?.log.cleanEndOffset).toBeGreaterThan(0)
  },
)

test('a move that its target starts to reject is retried, and later jobs overtake it', async () => {
  const site = await ScheduleCluster.start({ brokers: 3 })
  await site.create('q.low', {}, [[3]])
  const headers = { 'klamm.priority': 'low' }
  const large = 'x'.repeat(5_000)
  site.world.network.block('broker-1', 'broker-3')
  site.cluster.crash(3, 'power')
  await site.produce([{ id: 'large', value: large, headers: { ...headers } }])
  await site.configure('q.low', { 'max.message.bytes': '1000' })
  site.world.network.heal()
  await site.recover()
  await site.produce([{ id: 'small', headers }])
  await site.runFor(20_000)
  expect(site.values('q.low')).toEqual(['small'])
  expect(site.cluster.broker(1)?.report().schedules?.[0]).toMatchObject({ jobs: 0 })
  await site.configure('q.low', { 'max.message.bytes': '10000' })
  await site.runFor(2_000)
  expect(site.values('q.low')).toEqual(['small', large])
})
