// The services of a broker that coordinates all groups, on an in-memory log, for tests of handlers.

import { defaultGroupConfig } from '../../coordinator/group/core/types.ts'
import { GroupService } from '../../coordinator/group/group-service.ts'
import { writeBatch } from '../../coordinator/runtime/testing/batch-writer.ts'
import { ManualClock } from '../../coordinator/runtime/testing/manual-clock.ts'
import { MemoryShardLog } from '../../coordinator/runtime/testing/memory-shard-log.ts'
import { testContext } from '../../coordinator/runtime/testing/test-context.ts'

export const idOfT = 'AAAAAAAAAAAAAAAAAAAABQ'
export const idOfSecret = 'AAAAAAAAAAAAAAAAAAAABg'

/** Has the topics `t`, with two partitions, and `secret`. */
export async function groupBroker() {
  const clock = new ManualClock()
  const topics = new Map([
    ['t', { id: idOfT, partitionCount: 2 }],
    ['secret', { id: idOfSecret, partitionCount: 1 }],
    ['__consumer_offsets', { id: 'offsets', partitionCount: 1 }],
  ])
  const context = testContext(clock, topics)
  const image = context.image()
  const groups = new GroupService({ ...context, config: defaultGroupConfig })
  const log = new MemoryShardLog(writeBatch)
  log.commitsAtOnce = true
  groups.runtime.elected(0, log)
  while (groups.runtime.stateOf('g') === 'loading') await Promise.resolve()
  return { clock, log, groups, metadata: { image, controllerId: 1 }, hasCaughtUp: () => true }
}
