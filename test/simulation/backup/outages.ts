// A run whose partitions have one replica, so that every crash leaves some without a leader. The
// other scenarios replicate everything, and rarely make an incomplete point.

import { seededRandom } from '@klamm/base'
import { newCluster, outcomeOf, Steps } from '../jobs/running.ts'
import { brokerIds, faultsOf } from '../jobs/scenario.ts'
import type { RunResult } from '../seeds.ts'
import { Load } from '../tier/load.ts'
import type { Extension } from '../workload/extension.ts'

/** Long enough for the broker to be fenced, and for several rounds after that. */
const outageMs = 7_000

export async function simulateOutages(
  seed: number,
  durationMs: number,
  backup: Extension,
  withText: boolean,
): Promise<RunResult> {
  const random = seededRandom(`outages ${seed}`)
  const config = {
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '2',
    'offsets.topic.replication.factor': random.pick(['1', '3']),
    'transaction.state.log.num.partitions': '2',
    'transaction.state.log.replication.factor': random.pick(['1', '3']),
  }
  const cluster = newCluster(faultsOf(random, seed, durationMs), withText, config, backup)
  const load = new Load(cluster.world.node('load').start())
  const steps = new Steps(cluster, () => backup.afterEvent(cluster))
  return await outcomeOf(cluster, withText, async () => {
    await steps.boot()
    await steps.done('LIV start', load.start({}, 1))
    await steps.runFor(2_000)
    backup.faultsBegan()
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += outageMs) {
      await steps.runFor(random.below(2_000))
      const id = random.pick(brokerIds)
      cluster.crash(id, 'process')
      await steps.runFor(outageMs)
      cluster.start(id)
    }
    await backup.healed(cluster)
    await steps.done('LIV load', load.stop())
    await steps.until('BAK-4', () => backup.unfinished(cluster))
  })
}
