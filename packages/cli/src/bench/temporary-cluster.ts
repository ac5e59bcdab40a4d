// The cluster of `klamm bench --cluster`. Each broker is a process, so that it shares no event loop
// with the load, and a kill is a real SIGKILL.

import { join } from 'node:path'
import { ConfigError, untilAborted, waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { type Cluster, type Durability, startCluster } from '@klamm/cluster'
import { TemporaryDirectory } from '@klamm/node/directory/temporary-directory'

interface ClusterSettings {
  readonly brokers: number
  readonly durability: Durability
  readonly config: Readonly<Record<string, string>>
}

/** How long the brokers have to become ready. */
const readyMs = 120_000

/** Resolves when the cluster is ready. Disposing of `stack` ends it and deletes its data. */
export async function startTemporaryCluster(
  { brokers, durability, config }: ClusterSettings,
  stack: AsyncDisposableStack,
  signal: AbortSignal,
): Promise<Cluster> {
  const directory = stack.use(await TemporaryDirectory.create())
  directory.removeAtExit()
  const cluster = await startCluster({
    mode: 'process',
    zones: brokers,
    durability,
    config,
    // The cluster locks its directory, and the temporary one is locked already.
    dataDirectory: join(directory.path, 'data'),
    logLevel: 'silent',
  })
  stack.use(cluster)
  // The data is not needed, and a graceful shutdown could wait for a hung disk or a lost quorum.
  stack.defer(async () => {
    await Promise.all(cluster.brokerIds.map(brokerId => cluster.kill(brokerId)))
  })
  await waitAtMost(untilAborted(cluster.ready(), signal), nodeClock, readyMs, () => {
    throw new ConfigError(`the temporary cluster was not ready within ${readyMs / 1_000} s`)
  })
  return cluster
}
