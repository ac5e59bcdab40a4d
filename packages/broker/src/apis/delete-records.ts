// DeleteRecords (21, KIP-107): deletes the records before an offset on all replicas. Sent by admin
// clients to partition leaders. The versions differ only in encoding.
//
// The response is sent once the deletion is durable on every live replica. The request's timeout
// applies to the followers only.

import {
  DeleteRecords,
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  type ErrorName,
  errorCodes,
} from '@klamm/protocol'
import { isInternalTopic } from '../metadata/index.ts'
import type { Partition } from '../partition/partition.ts'
import { type Handler, handler } from '../request/handler.ts'
import { deleteRecords as deleteFrom } from '../retention/retention-task.ts'
import { PendingResponses } from './pending-responses.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'clock' | 'partitions' | 'confirmNotFenced' | 'tiers'>
type PartitionResponse = DeleteRecordsResponse['topics'][number]['partitions'][number]

/** One partition's part of the response, while it is being built. */
type MutablePartitionResponse = { -readonly [K in keyof PartitionResponse]: PartitionResponse[K] }

/** An OFFSET_OUT_OF_RANGE result, and the partition's leader state at the time of the check. */
interface OutOfRangeResult {
  readonly draft: MutablePartitionResponse
  readonly partition: Partition
  readonly leader: Partition['leader']
}

export const deleteRecords: Handler<Needs, typeof DeleteRecords> = handler({
  schema: DeleteRecords,
  versions: [0, 2],
  async handle({ clock, partitions, confirmNotFenced, tiers }: Needs, { signal }, request) {
    const pending = new PendingResponses()
    const missing: OutOfRangeResult[] = []
    const topics = request.topics.map(({ name, partitions: asked }) => ({
      name,
      partitions: asked.map(({ partitionIndex, offset }) => {
        const draft: MutablePartitionResponse = {
          partitionIndex,
          lowWatermark: -1,
          errorCode: errorCodes.NONE,
        }
        const { partition, error } = partitions.find(undefined, name, partitionIndex)
        if (partition === undefined) draft.errorCode = errorCodes[error]
        // Deleting from an internal topic would destroy coordinator state.
        else if (isInternalTopic(name)) draft.errorCode = errorCodes.INVALID_TOPIC_EXCEPTION
        else startDeletion(partition, offset, draft, pending, tiers)
        if (partition !== undefined && draft.errorCode === errorCodes.OFFSET_OUT_OF_RANGE) {
          missing.push({ draft, partition, leader: partition.leader })
        }
        return draft
      }),
    }))
    await pending.settled(clock, request.timeoutMs, signal)
    // This broker may have lost leadership without knowing it, and the offset may be in range on
    // the new leader. So return OFFSET_OUT_OF_RANGE only after confirming that this broker is still
    // the leader (docs/internals/design/replication.md#stale-leaders).
    const isInDoubt = missing.length > 0 && !(await confirmNotFenced(signal))
    for (const { draft, partition, leader } of missing) {
      if (isInDoubt || partition.leader !== leader) {
        draft.errorCode = errorCodes.NOT_LEADER_OR_FOLLOWER
      }
    }
    return { throttleTimeMs: 0, topics }
  },
  refuse: refusal,
})

function startDeletion(
  partition: Partition,
  requested: number,
  draft: MutablePartitionResponse,
  pending: PendingResponses,
  tiers: Needs['tiers'],
): void {
  const deletion = deleteFrom(partition, requested)
  if (deletion.error !== 'NONE') {
    draft.errorCode = errorCodes[deletion.error]
    return
  }
  const { leader, offset } = deletion
  const settle = (error: ErrorName): void => {
    draft.errorCode = errorCodes[error]
    if (error !== 'NONE') return
    draft.lowWatermark = partition.tier ? partition.startOffset : leader.lowWatermark()
  }
  if (partition.config.localRetention !== undefined) {
    const done = pending.add(settle, () => false)
    tiers.deleteBefore(partition, offset, error => {
      if (error === 'NONE') pending.onCancel(partition.whenDeleted(offset, done))
      else done(error)
    })
    return
  }
  const done = pending.add(settle, () => leader.lowWatermark() < offset || !leader.minIsrSatisfied)
  pending.onCancel(partition.whenDeleted(offset, done))
}

function refusal({ topics }: DeleteRecordsRequest, errorCode: number): DeleteRecordsResponse {
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        return { partitionIndex, lowWatermark: -1, errorCode }
      }),
    })),
  }
}
