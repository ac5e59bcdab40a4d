// Elections, shutdowns and new connections while a broker is demoted or frozen (SLOW-1 to SLOW-3).

import { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { demotedBrokers } from '../../../packages/broker/src/metadata/index.ts'
import { readHealthFacts } from '../../../packages/inspect/src/health/read-health.ts'
import { healthOf } from '../../../packages/inspect/src/health/rule.ts'
import { add, StoreCluster } from '../jobs/store-cluster.ts'
import { longestMs } from './latency.ts'
import { config } from './workers.ts'

type Machine = ReturnType<StoreCluster['cluster']['node']>
type Fault = (machine: Machine, site: StoreCluster) => void

function flushesIn(minFlushMs: number): Fault {
  return ({ disk }) => disk.set({ minFlushMs })
}

function hangsFor(ms: number): Fault {
  return ({ disk }) => disk.stall(ms)
}

const pauses: Fault = (machine, { world }) => {
  for (let ms = 0; ms < 30_000; ms += 405) world.scheduler.after(ms, () => machine.freeze(400))
}

/** The slow broker has the lower id of the two followers, so it would campaign first. */
async function start(more = {}) {
  const site = await StoreCluster.start({ brokers: 3, config: { ...config, ...more } })
  const { cluster } = site
  // A broker is not judged in its first seconds.
  await site.runFor(5_000)
  const { controllerId } = cluster.running[0]!.quorum
  const [slowId, otherId] = cluster.brokerIds.filter(id => id !== controllerId) as [number, number]
  return { site, cluster, controllerId, slowId, otherId, quorum: cluster.broker(otherId)!.quorum }
}

async function demoted(fault: Fault, more = {}) {
  const started = await start(more)
  const { site, cluster, slowId, quorum } = started
  fault(cluster.node(slowId), site)
  const producer = site.kafka.producer()
  for (const endMs = site.wallMs + 10_000; site.wallMs < endMs; await site.runFor(200))
    await site.settle(producer.send({ topic: 'dlq.q', messages: [{ value: 'a' }] }))
  expect(demotedBrokers(quorum.image)).toEqual([slowId])
  return started
}

test.each([
  ['flushes in 300 ms', flushesIn(300), longestMs],
  ['pauses', pauses, longestMs],
  // Longer than the election timeout. The vote, three commits and the job need a flush each.
  ['flushes in 2.5 s', flushesIn(2_500), 8 * 2_500],
])('one election replaces the controller while a voter %s', async (_, fault, limitMs) => {
  const { site, cluster, controllerId, otherId, quorum } = await demoted(fault)
  const [{ term }, startMs] = [quorum.status, site.wallMs]
  cluster.crash(controllerId, 'process')
  await site.alter([add('a')])
  expect(quorum.status).toMatchObject({ term: term + 1, leader: { nodeId: otherId } })
  expect(site.wallMs - startMs).toBeLessThan(limitMs)
})

test('a demoted voter campaigns at once if only it has the whole log', async () => {
  const { site, cluster, controllerId, slowId, otherId, quorum } = await demoted(flushesIn(100))
  site.world.network.setLink(`broker-${controllerId}`, `broker-${otherId}`, { minDelayMs: 5_000 })
  await site.settle(cluster.broker(controllerId)!.quorum.assignBrokerId())
  cluster.crash(controllerId, 'process')
  const startMs = site.wallMs
  quorum.leaderStalled()
  await site.until(() => quorum.controllerId === slowId)
  expect(site.wallMs - startMs).toBeLessThan(1_000)
})

test('a split vote is repeated before the election timeout', async () => {
  const { site, cluster, controllerId, slowId, otherId, quorum } = await start()
  const { term } = quorum.status
  // Each stores its own vote before the other's request arrives.
  for (const id of [slowId, otherId]) cluster.node(id).disk.set({ minFlushMs: 50 })
  cluster.node(controllerId).freeze(10_000)
  await site.runFor(10)
  quorum.leaderStalled()
  await site.runFor(30)
  cluster.broker(slowId)!.quorum.leaderStalled()
  await site.runFor(500)
  expect(quorum.status).toMatchObject({ term: term + 2, leader: { nodeId: slowId } })
})

test('a controller that resigns passes over the demoted voter', async () => {
  const { site, cluster, controllerId, slowId, otherId, quorum } = await demoted(flushesIn(300))
  // Among equal logs, the latest response would decide.
  site.world.network.setLink(`broker-${controllerId}`, `broker-${slowId}`, { minDelayMs: 3 })
  await site.runFor(1_000)
  const { term } = quorum.status
  cluster.broker(controllerId)!.quorum.resign()
  await site.runFor(2_000)
  expect(quorum.status).toMatchObject({ term: term + 1, leader: { nodeId: otherId } })
})

test.each([
  ['flushes in 2.5 s', flushesIn(2_500), {}],
  ['hangs for a while', hangsFor(22_000), {}],
  ['hangs, with the autopilot', hangsFor(22_000), { 'klamm.autopilot.enable': 'true' }],
])('a rolling restart keeps two in-sync replicas while a disk %s', async (_, fault, more) => {
  const { site, cluster, controllerId, otherId } = await demoted(fault, more)
  const facts = await site.settle(readHealthFacts(site.admin, () => ({ timeoutMs: 10_000 })))
  expect(healthOf(facts).reasons.map(({ problem }) => problem)).toContain('demoted')
  for (const [id, stayingId] of [
    [controllerId, otherId],
    [otherId, controllerId],
  ] as const) {
    const isrs = () =>
      [...cluster.broker(stayingId)!.quorum.image.topics.values()].flatMap(({ partitions }) =>
        partitions.map(({ isr }) => isr),
      )
    const stopped = cluster.stop(id, 25_000)
    await site.until(() => isrs().every(isr => !isr.includes(id)))
    expect(isrs().map(({ length }) => length)).toEqual([2, 2])
    await site.settle(stopped)
    cluster.start(id)
    await site.until(() => isrs().every(isr => isr.includes(id)))
  }
})

test('a broker whose time is up moves its leaderships without the demoted one', async () => {
  const { site, cluster } = await demoted(hangsFor(60_000))
  const [{ brokerId }, startMs] = [site.leader()!, site.wallMs]
  await site.settle(cluster.stop(brokerId, 10_000))
  expect(site.wallMs - startMs).toBeGreaterThan(8_000)
  expect(site.wallMs - startMs).toBeLessThan(10_000)
  await site.runFor(100)
  expect(site.leader()?.leader?.partition.isr).toHaveLength(1)
})

test.each(['frozen', 'unreachable'])(
  'no call waits for a new connection to a broker that is %s',
  async how => {
    const { site, cluster, controllerId, slowId, otherId } = await start({
      'offsets.topic.num.partitions': '3',
      'transaction.state.log.num.partitions': '3',
    })
    const topic = 't'
    const replicaAssignment = [{ partition: 0, replicas: [slowId, otherId, controllerId] }]
    await site.settle(site.admin.createTopics({ topics: [{ topic, replicaAssignment }] }))
    const records = { topic, messages: [{ value: 'a' }] }
    const partitions = [{ partition: 0, offset: 0 }]
    // Each broker coordinates one of these ids.
    const calls = ['a', 'b', 'c'].flatMap((id): ((kafka: Kafka) => Promise<unknown>)[] => [
      kafka => kafka.producer().send(records),
      kafka => kafka.producer({ transactionalId: id }).transaction(each => each.send(records)),
      kafka => kafka.admin().setOffsets({ groupId: id, topic, partitions }),
    ])
    await site.settle(Promise.all(calls.map(call => call(site.kafka))))
    await site.runFor(500)
    const env = site.world.node('new').start()
    const others = ['new', `broker-${controllerId}`, `broker-${otherId}`]
    if (how === 'frozen') cluster.node(slowId).freeze(30_000)
    else site.world.network.partition([[`broker-${slowId}`], others])
    const startMs = site.wallMs
    const timed = calls.map(async call => {
      await call(new Kafka({ brokers: [`broker-${otherId}:9092`], env }))
      return site.wallMs - startMs
    })
    const tookMs = await site.settle(Promise.all(timed))
    expect(Math.max(...tookMs), `${tookMs}`).toBeLessThan(longestMs)
  },
)

test.each([0, 500, 3_000])(
  'a consumer goes on if its coordinator freezes after %i ms',
  async ms => {
    const { site, cluster, slowId, otherId } = await start({
      'offsets.topic.num.partitions': '3',
      'group.initial.rebalance.delay.ms': '1000',
    })
    const topic = 'dlq.q'
    const partitions = [{ partition: 0, offset: 0 }]
    await site.settle(site.admin.setOffsets({ groupId: 'a', topic, partitions }))
    const env = site.world.node('new').start()
    let received = 0
    for (const groupId of ['a', 'b', 'c']) {
      const kafka = new Kafka({ brokers: [`broker-${otherId}:9092`], env })
      const consumer = kafka.consumer({ groupId, topics: [topic], fromBeginning: true })
      void consumer.run({ eachMessage: () => void received++ })
    }
    await site.runFor(ms)
    cluster.node(slowId).freeze(100_000)
    const startMs = site.wallMs
    await site.settle(site.kafka.producer().send({ topic, messages: [{ value: 'a' }] }))
    await site.until(() => received === 3)
    expect(site.wallMs - startMs).toBeLessThan(longestMs + 1_000)
  },
)
