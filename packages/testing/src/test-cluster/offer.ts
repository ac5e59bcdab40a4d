// Makes a test cluster the default of queue definitions, `defaultClient` and `defaultBroker`.

import type { Kafka } from '@klamm/client'
import type { Cluster, ServiceBroker } from '@klamm/cluster'
import { brokerOver } from '@klamm/cluster/internal/service/client-member'
import { offerTestCluster } from '@klamm/cluster/internal/service/process-defaults'
import { routeOf, type ServiceClientOptions } from '@klamm/cluster/internal/service/service-client'

/** The offer lasts until the cluster has closed, or the result is called. */
export function offerToDefinitions<Snapshot>(
  cluster: Cluster & { reset(snapshot?: Snapshot): Promise<void> },
): () => Promise<void> {
  const { close, reset, clusterId } = cluster
  let shared: Kafka | undefined
  let started: Promise<ServiceBroker> | undefined
  const client = (options?: ServiceClientOptions): Kafka => {
    if (options !== undefined) return cluster.client(options)
    shared ??= cluster.client()
    return shared
  }
  const broker = async (): Promise<ServiceBroker> => {
    // The application of an earlier test may have closed it.
    if (started !== undefined && (await started).isClosed) started = undefined
    const facts = { name: 'the test cluster', clusterId, metrics: () => cluster.metrics() }
    started ??= brokerOver(routeOf(client()), facts)
    return await started
  }
  const endOffer = offerTestCluster(Object.assign(client, { clusterId, broker }))
  const withdraw = async (): Promise<void> => {
    endOffer()
    await (await started)?.close()
  }
  cluster.close = options => close(options).finally(withdraw)
  // A reset closes the queues. With a new client, definitions open theirs again.
  cluster.reset = async snapshot => {
    await reset(snapshot)
    shared = undefined
  }
  return withdraw
}
