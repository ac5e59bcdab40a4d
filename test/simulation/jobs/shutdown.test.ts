// A broker stops promptly while the tasks of its job stores wait for commits that cannot come.

import type { ClaimedJob } from '@klamm/protocol/jobs'
import { expect, test } from 'vitest'
import { add, StoreCluster } from './store-cluster.ts'

function cutOff({ world, cluster }: StoreCluster, brokerId: number): void {
  for (const other of cluster.brokerIds) {
    if (other !== brokerId) world.network.block(`broker-${brokerId}`, `broker-${other}`)
  }
}

async function msToStop(site: StoreCluster, brokerId: number): Promise<number> {
  const startMs = site.wallMs
  expect(await site.settle(site.cluster.stop(brokerId, 0))).toBe(true)
  return site.wallMs - startMs
}

test('while the outbox waits for the commit of a dead letter', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  await site.alter([add('a', { rules: { attempts: 1 } })])
  const [{ claim }] = (await site.claim('w', { capacity: 1 })).jobs as [ClaimedJob]
  const { brokerId } = site.leader()!
  cutOff(site, brokerId)
  void site.claiming('w', { outcomes: [{ claim, is: 'failed', error: 'no' }] })
  await site.runFor(100)
  expect(await msToStop(site, brokerId)).toBeLessThan(5_000)
})

test('while another topic of the queue is forwarded to a store on the same broker', async () => {
  const site = await StoreCluster.start({ brokers: 3 })
  const { brokerId } = site.leader()!
  const replicas = [brokerId, ...site.cluster.brokerIds.filter(id => id !== brokerId)]
  const topics = [{ topic: 'q.job-events', replicaAssignment: [{ partition: 0, replicas }] }]
  await site.settle(site.admin.createTopics({ topics }))
  await site.runFor(1_000)
  cutOff(site, brokerId)
  site.leader('q.job-events')!.hooks.onConsumer!()
  await site.runFor(100)
  expect(await msToStop(site, brokerId)).toBeLessThan(5_000)
})
