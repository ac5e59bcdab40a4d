// Which topics may be tiered.

import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { clusterOptions, siteOn, startSite, tiered } from './site.ts'

test('a cluster without a store refuses tiering', async () => {
  const site = await siteOn(new SimCluster({ ...clusterOptions, world: new SimWorld({ seed: 1 }) }))
  const creation = site.admin.createTopics({ topics: [{ topic: 't', configs: tiered }] })
  await expect(site.settle(creation)).rejects.toThrow('start the brokers with the "backup" option')
})

test('compacted, internal and queue topics are refused, and so is a local limit above the total', async () => {
  const site = await startSite()
  await site.settle(site.kafka.queue('jobs'))
  await site.settle(site.admin.fetchOffsets({ groupId: 'g' }))
  await expect(site.configure(tiered, 'jobs')).rejects.toThrow('the topic of a queue')
  await expect(site.configure(tiered, '__consumer_offsets')).rejects.toThrow('internal topic')
  const refusals = [
    [{ 'cleanup.policy': 'compact,delete' }, 'cannot be combined with compaction'],
    [{ 'klamm.queue.group': 'g' }, 'the topic of a queue'],
    [{ 'retention.bytes': '999' }, 'local.retention.bytes must not exceed retention.bytes (999)'],
    [{ 'local.retention.ms': '-1' }, 'local.retention.ms must not exceed retention.ms'],
  ] as const
  for (const [configs, message] of refusals) {
    await expect(site.configure(configs)).rejects.toThrow(message)
  }
})
