// What opening and deleting a queue must ask of its job store.

import { DescribeJobs } from '@klamm/protocol'
import type { StoreSummary } from '@klamm/protocol/jobs'
import { settleOne } from '../../admin/retry-loop.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { hasCode } from '../errors/errors.ts'
import { Groups } from '../store/groups.ts'
import { Leaders } from '../store/leaders.ts'
import { Operations } from '../store/operations.ts'
import { Polls } from '../store/polls.ts'

/** Asks the queue's leader, which needs no permission to read configs. */
export async function isJobStore(context: QueueContext, signal?: AbortSignal): Promise<boolean> {
  if (!context.isKlamm) return false
  using leaders = await leadersOf(context)
  return await settleOne(context.core, `opening queue ${context.name}`, { signal }, async () => {
    try {
      await leaders.send(DescribeJobs, 0, () => JSON.stringify({ op: 'summary' }))
      return true
    } catch (error) {
      if (hasCode(error, 'INVALID_TOPIC_EXCEPTION', 'ERR_UNSUPPORTED_VERSION')) return false
      throw error
    }
  })
}

export async function summariesOf(context: QueueContext): Promise<StoreSummary[]> {
  using leaders = await leadersOf(context)
  return await leaders.each(partition => leaders.query(partition, { op: 'summary' }))
}

/** Call after partitions were added to the first `count`. */
export async function copyRules(context: QueueContext, count: number): Promise<void> {
  using leaders = await leadersOf(context)
  await new Groups(leaders, new Operations(leaders)).copyRules(count)
}

export async function leadersOf(context: QueueContext): Promise<Leaders> {
  await context.core.metadata.topic(context.topics.normal)
  return new Leaders(context, new Polls())
}
