// The services of a broker that coordinates all groups, on an in-memory log, for tests of handlers.

import { defaultGroupConfig } from '../../coordinator/group/core/types.ts'
import { GroupService } from '../../coordinator/group/group-service.ts'
import { writeBatch } from '../../coordinator/runtime/testing/batch-writer.ts'
import { ManualClock } from '../../coordinator/runtime/testing/manual-clock.ts'
import { MemoryShardLog } from '../../coordinator/runtime/testing/memory-shard-log.ts'
import { testContext } from '../../coordinator/runtime/testing/test-context.ts'
import { imageAfter } from '../../metadata/index.ts'

export const idOfT = 'AAAAAAAAAAAAAAAAAAAABQ'
export const idOfSecret = 'AAAAAAAAAAAAAAAAAAAABg'

/** Has the topics `t`, with two partitions, and `secret`. Each of `features` is at level 1. */
export async function groupBroker(
  features: readonly string[] = ['group.version', 'transaction.version'],
) {
  const clock = new ManualClock()
  const topics = new Map([
    ['t', { id: idOfT, partitionCount: 2 }],
    ['secret', { id: idOfSecret, partitionCount: 1 }],
    ['__consumer_offsets', { id: 'offsets', partitionCount: 1 }],
  ])
  const context = testContext(clock, topics)
  const levels = features.map(name => ({ kind: 'featureLevel', name, level: 1 }) as const)
  const image = imageAfter(context.image(), levels, { offset: 2, epoch: 1 })
  const groups = new GroupService({ ...context, config: defaultGroupConfig })
  const log = new MemoryShardLog(writeBatch)
  log.commitsAtOnce = true
  groups.runtime.elected(0, log)
  while (groups.runtime.stateOf('g') === 'loading') await Promise.resolve()
  return { clock, log, groups, metadata: { image, controllerId: 1 }, hasCaughtUp: () => true }
}
