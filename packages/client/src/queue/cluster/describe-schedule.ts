// Asks the leader of a queue's schedule topic, `Q.later`, which records wait there.

import {
  DescribeSchedule,
  type DescribeScheduleRequest,
  type DescribeScheduleResponse,
  type ItemOf,
  scheduleLists,
} from '@klamm/protocol'
import { partitionError, requestLeader } from './log-reader.ts'
import type { QueueContext } from './stored-queue.ts'

type Query = Partial<Omit<ItemOf<DescribeScheduleRequest['partitions']>, 'partitionIndex'>>

export type Schedule = ItemOf<DescribeScheduleResponse['partitions']>

export const firstPage = { dueMs: -1, offset: -1 }

export function describeSchedule(
  { core, topics }: QueueContext,
  list: keyof typeof scheduleLists,
  query: Query,
): Promise<Schedule> {
  const at = { topic: topics.later, partition: 0 }
  const partitions = [{ partitionIndex: 0, maxEntries: 0, from: firstPage, ids: [], ...query }]
  const body = { topic: at.topic, list: scheduleLists[list], partitions }
  return requestLeader(core, at, {}, async (brokerId, { remainingMs }) => {
    const options = { timeoutMs: remainingMs() }
    const response = await core.brokers.request(brokerId, DescribeSchedule, body, options)
    const [schedule] = response.partitions
    return partitionError(at, 'describing', schedule) ?? (schedule as Schedule)
  })
}
