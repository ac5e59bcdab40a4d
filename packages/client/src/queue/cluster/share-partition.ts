// Asks a partition's leader for the state of a share group in it. Only Klamm's brokers report that.

import { DescribeSharePartitions } from '@klamm/protocol'
import type { TopicPartition } from '../../admin/leaders.ts'
import type { ClientCore } from '../../core.ts'
import { partitionError, requestLeader } from './log-reader.ts'

interface SharePartitionState {
  readonly startOffset: number
  readonly endOffset: number
  readonly waiting: number
  readonly active: number
  readonly backingOff: number
  /** Undefined if the broker does not report them. */
  readonly outcomes: RecentOutcomes | undefined
}

/**
 * How the latest deliveries of a share partition ended, since its leader loaded it. Times are in ms
 * since the epoch, or -1.
 */
interface RecentOutcomes {
  readonly accepted: number
  readonly lastAcceptedMs: number
  readonly failuresInARow: number
  readonly lastFailureMs: number
  readonly lastError: string | null
}

export function describeSharePartition(
  { core, name: groupId }: { readonly core: ClientCore; readonly name: string },
  at: TopicPartition,
): Promise<SharePartitionState> {
  return requestLeader(core, at, {}, async (brokerId, { send }) => {
    const { topicId } = await core.metadata.topic(at.topic)
    const body = { groupId, topics: [{ topicId, partitions: [at.partition] }] }
    const response = await send(brokerId, DescribeSharePartitions, body)
    const state = response.topics[0]?.partitions[0]
    const error = partitionError(at, 'describing the jobs in', state)
    if (error !== undefined || state === undefined) return error as NonNullable<typeof error>
    const { waiting, backingOff, startOffset, endOffset } = state
    const { accepted, lastAcceptedMs, failuresInARow, lastFailureMs, lastError } = state
    const outcomes = { accepted, lastAcceptedMs, failuresInARow, lastFailureMs, lastError }
    // A record counts as active while the broker copies it to the dead letter or back-off topic.
    const active = state.active + state.deadLettering
    return {
      startOffset,
      endOffset,
      waiting,
      active,
      backingOff,
      outcomes: accepted < 0 ? undefined : outcomes,
    }
  })
}
