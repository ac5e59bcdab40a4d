// A fault that delays no write of any broker, so that only the silence on a link shows it (SLOW-1).

import { demotedBrokers } from '../../../packages/broker/src/metadata/index.ts'
import { StoreCluster } from '../jobs/store-cluster.ts'
import { demand } from '../violation.ts'
import { slownesses } from './slowness.ts'
import { config } from './workers.ts'

/** The time until the demotion is committed, in ms. For a controller it includes the election. */
const limitMs = 1_200

export async function runQuiet(
  name: 'frozen' | 'cutLink',
  role: 'controller' | 'follower',
  seed = 1,
): Promise<void> {
  const site = await StoreCluster.start({ seed, brokers: 3, config })
  const { cluster, world } = site
  // A broker is not judged in its first seconds.
  await site.runFor(6_000 + 1_000 * world.random('start').float())
  const { controllerId } = cluster.running[0]!.quorum
  const [otherId, peerId] = cluster.brokerIds.filter(id => id !== controllerId) as [number, number]
  const [brokerId, thirdId] =
    role === 'controller' ? [controllerId, otherId] : [otherId, controllerId]
  slownesses[name].begin({ cluster, brokerId, peerId, durationMs: 10_000 })
  await site.runFor(limitMs)
  const demoted = demotedBrokers(cluster.broker(thirdId)!.quorum.image)
  const isFound = demoted.includes(brokerId) || (name === 'cutLink' && demoted.includes(peerId))
  demand('SLOW-1', isFound, () => `after ${limitMs} ms, (${demoted}) are demoted`)
}
