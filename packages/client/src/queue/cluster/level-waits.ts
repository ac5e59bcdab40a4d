// Tells the brokers what a queue cannot do until `klamm.version` is raised, for their health.

import { DescribeCluster } from '@klamm/protocol'
import { levelWaitRepeatMs } from '@klamm/protocol/cluster-health'
import { levels } from '@klamm/protocol/levels'
import type { ClusterLevel } from '../common/cluster-level.ts'
import type { QueueContext } from './stored-queue.ts'

/** The effects that each open queue reports. */
const reported = new WeakMap<ClusterLevel, Set<string>>()

/** Reports it until the cluster has the level, or the queue is closed. */
export function reportLevelWait(
  { core, level, topics }: Pick<QueueContext, 'core' | 'level' | 'topics'>,
  needed: keyof typeof levels,
  effect: string,
  isOpen: () => boolean = () => true,
): void {
  if (level.current === 0 || level.has(needed) || core.scope.signal.aborted) return
  const effects = reported.get(level) ?? new Set()
  if (effects.has(effect)) return
  reported.set(level, effects.add(effect))
  const body = {
    includeClusterAuthorizedOperations: false,
    endpointType: 1,
    includeFencedBrokers: false,
    klammIncludeAutopilot: false,
    klammLevelWait: { topic: topics.normal, level: levels[needed], effect },
  }
  const { clock } = core.env
  core.scope.spawn('reporting a missing feature level', async signal => {
    // A broker that misses a report gets the next one.
    const send = (to: number | 'any') =>
      core.brokers.request(to, DescribeCluster, body, { signal }).catch(() => undefined)
    while (isOpen() && !level.has(needed)) {
      const brokers = (await send('any'))?.brokers ?? []
      await Promise.all(brokers.map(({ brokerId }) => send(brokerId)))
      await (clock.background ?? clock).sleep(levelWaitRepeatMs, signal)
    }
  })
}
