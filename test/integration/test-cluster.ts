// A cluster for tests with real clients: three brokers in three zones, on free ports. They run
// inline unless the spec sets a mode, because each thread or process loads and compiles the broker
// again. Threads and processes run the bundled code.

import { type Cluster, type ClusterSpec, startCluster } from '@klamm/cluster'

/** Shorter delays and timeouts than Kafka's defaults, which are too slow for tests. */
export const testConfig = {
  'group.initial.rebalance.delay.ms': 0,
  'group.consumer.assignment.interval.ms': 0,
  'group.consumer.min.heartbeat.interval.ms': 500,
  'group.consumer.heartbeat.interval.ms': 500,
  'group.consumer.min.session.timeout.ms': 10_000,
  'group.consumer.session.timeout.ms': 10_000,
  'offsets.topic.num.partitions': 5,
  'transaction.state.log.num.partitions': 5,
  'share.coordinator.state.topic.num.partitions': 3,
  'broker.session.timeout.ms': 2_000,
  'broker.heartbeat.interval.ms': 200,
  'replica.lag.time.max.ms': 5_000,
}

export async function testCluster(spec: ClusterSpec = {}): Promise<Cluster> {
  const cluster = await startInMode({
    logLevel: 'error',
    ...spec,
    mode: spec.mode ?? 'inline',
    config: { ...testConfig, ...spec.config },
  })
  try {
    await cluster.ready()
    return cluster
  } catch (error) {
    await cluster.close()
    throw error
  }
}

/** `startCluster` without the test config, and without waiting until the cluster is ready. */
export async function startInMode(spec: ClusterSpec): Promise<Cluster> {
  if (spec.mode === 'inline') return await startCluster(spec)
  const { requireBundled } = await import('./package/bundled.ts')
  return await (requireBundled('klamm') as { startCluster: typeof startCluster }).startCluster(spec)
}
