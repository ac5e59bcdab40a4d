// Finds buffers that a broker never gives back (RES-4). One that is released too early needs no
// checker: its views are detached, so the broker fails an assertion or a client misses records.

import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

/** Stops the brokers, after which nothing may have a reference. */
export async function checkReleasedBuffers(cluster: SimCluster): Promise<void> {
  const { scheduler } = cluster.world
  await scheduler.settle(Promise.all(cluster.running.map(broker => broker.stop(0))), 120_000)
  // The requests of the closed connections end in the next events.
  await scheduler.runFor(1)
  for (const { brokerId } of cluster.running) {
    const usedBytes = cluster.node(brokerId).buffers?.usedBytes
    demand('RES-4', usedBytes === 0, () => `broker ${brokerId} never released ${usedBytes} bytes`)
  }
}
