// The broker process for all clients: a single in-memory broker, so that the clients are the
// bottleneck.

import { startCluster } from '@klamm/cluster'
import { partitions } from './load.ts'
import { serve } from './peer.ts'

serve(async () => {
  const cluster = await startCluster({
    mode: 'inline',
    durability: 'memory',
    zones: 1,
    logLevel: 'error',
    config: { 'num.partitions': partitions, 'group.initial.rebalance.delay.ms': 0 },
  })
  await cluster.ready()
  return cluster.bootstrapServers
})
