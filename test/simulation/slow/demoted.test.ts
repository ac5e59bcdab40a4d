// What is reported about a demoted broker, and which jobs its workers get.

import { expect, test } from 'vitest'
import { explain } from '../../../packages/inspect/src/explain/explain.ts'
import { brokerHealth, clusterHealth } from '../../../packages/node/src/metrics/health.ts'
import type { NodeReport } from '../../../packages/node/src/metrics/node-report.ts'
import { ownMetrics } from '../../../packages/node/src/metrics/own-metrics.ts'
import { add, StoreCluster } from '../jobs/store-cluster.ts'
import { runQuiet } from './quiet.ts'
import { config, runWorkers, withDemotedFollower } from './workers.ts'

function stateOf({ cluster }: StoreCluster, brokerId: number) {
  return {
    brokerId,
    report: cluster.broker(brokerId)!.report() as NodeReport,
    hasApplication: true,
  }
}

test.each([
  ['frozen', 'controller'],
  ['frozen', 'follower'],
  ['cutLink', 'controller'],
  ['cutLink', 'follower'],
] as const)('the fault %s of a %s is found while nobody writes', async (name, role) => {
  for (const seed of [1, 2, 3]) await runQuiet(name, role, seed)
})

test('health, a metric and explain name the host and the cause', async () => {
  const { site, slowId, healthyId } = await withDemotedFollower()
  const state = stateOf(site, healthyId)
  const named = expect.stringContaining(`${slowId} on broker-${slowId} is demoted because its disk`)
  expect(clusterHealth([state])).toEqual({
    status: 'degraded',
    reasons: [named, expect.stringContaining('replicas not in sync')],
  })
  expect(ownMetrics.klamm_demoted_broker?.samples([state.report])).toMatchObject([
    { labels: { demoted: slowId, demoted_host: `broker-${slowId}`, cause: 'disk' }, value: 1 },
  ])
  await site.settle(site.kafka.queue('mail', { replicationFactor: 3 }))
  for (const [kind, name] of [
    ['queue', 'mail'],
    ['topic', 'dlq.q'],
  ] as const) {
    const { diagnosis, others } = await site.settle(
      explain(site.kafka.core(), { kind, name, windowMs: 1_000 }),
    )
    expect([diagnosis, ...others].find(({ code }) => code === 'slow_broker')?.summary).toEqual(
      named,
    )
  }
})

test('a demoted broker stays ready only if it has an application', async () => {
  const { site, slowId } = await withDemotedFollower()
  const alone = brokerHealth({ ...stateOf(site, slowId), hasApplication: false })
  expect(alone.reasons.join()).toMatch(/is demoted.*not in sync/)
  site.cluster.node(slowId).disk.set({ minFlushMs: 0.5 })
  const { quorum } = site.cluster.broker(slowId)!
  const isInSync = () => site.leader()?.leader?.partition.isr.length === 3
  while (!isInSync()) {
    const { image } = quorum
    expect(brokerHealth(stateOf(site, slowId)).reasons).toEqual([])
    await site.until(() => quorum.image !== image || isInSync())
  }
})

test('an instance whose disk hangs stays ready, and does not call the cluster healthy', async () => {
  const { site, slowId } = await withDemotedFollower(1, 'hungDisk')
  await site.runFor(20_000)
  const state = stateOf(site, slowId)
  expect(brokerHealth(state).reasons).toEqual([])
  expect(clusterHealth([state]).reasons.join()).toContain('is demoted because its disk')
})

test('a new process that is demoted before it is in sync does not let a deploy go on', async () => {
  const site = await StoreCluster.start({ brokers: 3, config })
  const { cluster, world } = site
  const { controllerId } = cluster.running[0]!.quorum
  const [peerId, slowId] = cluster.brokerIds.filter(id => id !== controllerId) as [number, number]
  const replicaAssignment = [{ partition: 0, replicas: [peerId, slowId, controllerId] }]
  await site.settle(site.admin.createTopics({ topics: [{ topic: 't', replicaAssignment }] }))
  await site.settle(cluster.stop(slowId, 10_000))
  world.network.partition([[`broker-${peerId}`], [`broker-${slowId}`]])
  await site.runFor(5_000)
  cluster.start(slowId)
  await site.runFor(15_000)
  expect(brokerHealth(stateOf(site, slowId)).reasons.join()).toMatch(/is demoted.*not in sync/)
  world.network.heal()
  await site.until(() => brokerHealth(stateOf(site, slowId)).reasons.length === 0)
})

test('the workers of a demoted instance get only what the others cannot take', () => runWorkers())

test('a job that may have killed a process runs on the demoted instance, not on a needed one', async () => {
  const { site, slowId, healthyId } = await withDemotedFollower()
  const claim = async (worker: string) =>
    (await site.claim(worker, { capacity: 5 })).jobs.map(({ id }) => id)
  await site.alter([add('a')])
  await claim('killed')
  site.disconnect('killed')
  await site.runFor(8_000)
  await site.alter([add('b')])
  expect(await claim(`healthy@${healthyId}`)).toEqual(['b'])
  expect(await claim(`slow@${slowId}`)).toEqual(['a'])
})
